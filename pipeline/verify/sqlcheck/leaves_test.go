//go:build sqlite

package sqlcheck

import (
	"fmt"
	"slices"
)

// This file has the rules that read fields, and those of aggregate functions.

// eventTime is the timestamp of a row in SQL, in seconds.
var eventTime = fmt.Sprint(begin.Unix(), " + id")

// typed are the rules of the fields that have one type.
var typed = grammar{
	"SIMPLE": same("a", "b", "k"),
	"NUMBER": append(same("a", "b", "k", "a", "b", "k", "a", "b"), []rule{
		{"(<long> % 10)", "($1 % 10)"},
		{"(f * <SIMPLE>)", "(f * $1)"},
		{"epoch(at)", "unixepoch(at)"},
		{"<clock>", "$1"},
		{"(up <plus> <SIMPLE>)", "(up $1 $2)"},
		{"(ended - began)", differences["time"].sql},
	}...),
	"clock": {
		{"hour(<moment>)", "CAST(strftime('%H', $1) AS INTEGER)"},
		{"minute(<moment>)", "CAST(strftime('%M', $1) AS INTEGER)"},
		{"weekday(<moment>)", "((strftime('%w', $1) + 6) % 7 + 1)"},
		{"day(<moment>)", "CAST(strftime('%d', $1) AS INTEGER)"},
		{"month(<moment>)", "CAST(strftime('%m', $1) AS INTEGER)"},
		{`hour(<moment>, "Asia/Kolkata")`, "CAST(strftime('%H', $1, '+330 minutes') AS INTEGER)"},
		{`day(<moment>, "Asia/Tokyo")`, "CAST(strftime('%d', $1, '+9 hours') AS INTEGER)"},
		{"($time % 60)", "((" + eventTime + ") % 60)"},
	},
	"moment": {
		{"began", "began"}, {"(ended ?? began)", "COALESCE(ended, began)"}, {"epoch(at)", "at"},
		{"$time", eventTime + ", 'unixepoch'"}, {"($time * 1.25)", "(" + eventTime + ") * 5 / 4, 'unixepoch'"},
	},
	"STRING": same("s", "t"),
	"string": {{"string(<long>)", "CAST($1 AS TEXT)"}},
	"CONDITION": append(same("p", "q", "p", "q"), []rule{
		{"(<SIMPLE> <compare> <constant number>)", "($1 $2 $3)"},
		{"(<SIMPLE> <compare> <SIMPLE>)", "($1 $2 $3)"},
		{"(<STRING> == <constant string>)", "($1 = $2)"},
		{"(s <compare> t)", "(s $1 t)"},
		{"(<long> <compare> <long>)", "($1 $2 $3)"},
		{"(<long> <compare> <constant long>)", "($1 $2 $3)"},
		{"(<long> in [<constant long>, <constant long>])", "($1 IN ($2, $3))"},
		{"((i - j) <compare> <constant number>)", "((i - j) $1 $2)"},
		{"(began <order> ended)", "(" + differences["time"].sql + " * -1 $1 0)"},
		{"(<of f> <compare> <float>)", "($1 $2 $3)"},
		{"(f in [<float>, <float>])", "(f IN ($1, $2))"},
	}...),
	"long":           {{"i", "i"}, {"j", "j"}, {"(i ?? j)", "COALESCE(i, j)"}, {"(j ?? 7)", "COALESCE(j, 7)"}, {"(-i)", "(- i)"}, {"(p ? i : j)", "CASE WHEN p THEN i ELSE j END"}},
	"rounded":        {{"(<long> - <long>)", "($1 - $2)"}},
	"of f":           {{"f", "f"}, {"abs(f)", "abs(f)"}, {"(-f)", "(- f)"}, {"(p ? f : nil)", "CASE WHEN p THEN f END"}},
	"constant long":  same(longs...),
	"constant float": same(floats...),
	"group":          {{"<any>", "$1"}, {"<any>", "$1"}, {"<any>", "$1"}, {"<long>", "$1"}},
}

// A JSON number is a double, whatever its field is in Avro.
var (
	inJSON = grammar{"float": {{"<constant float>", "$1"}}}
	inAvro = grammar{"float": {{"<constant float>", differences["float"].sql}}}
)

// use is how an entire pipeline uses the mixed fields m and w.
type use struct {
	grammar grammar
	numbers bool // a string that holds no number makes a record bad
}

var (
	unused    = use{}
	asNumbers = use{numbers: true, grammar: grammar{
		"mixed": {
			{"m", "m_number"}, {"w", "w_number"},
			{"(m ?? w)", "COALESCE(m_number, w_number)"},
			{"(<CONDITION> ? m : w)", "CASE WHEN $1 THEN m_number ELSE w_number END"},
		},
		"NUMBER":    {{"(<mixed> <plus> <constant number>)", "($1 $2 $3)"}, {"abs(<mixed>)", "abs($1)"}, {"(m <plus> w)", "(m_number $1 w_number)"}},
		"CONDITION": {{"(<mixed> <compare> <constant number>)", "($1 $2 $3)"}, {"(<mixed> in [1, 12])", "($1 IN (1, 12))"}},
	}}
	asStrings = use{grammar: grammar{
		"mixed":     {{"m", "m_string"}, {"w", "w_string"}, {"(m ?? w)", "COALESCE(m_string, w_string)"}},
		"NUMBER":    {{"len(<mixed>)", "length($1)"}, {"number(m)", differences["number"].sql}},
		"STRING":    {{"trim(<mixed>)", "trim($1)"}, {`(<mixed> + "")`, "($1 || '')"}},
		"CONDITION": {{"(<mixed> <compare> <constant string>)", "($1 $2 $3)"}, {`(<mixed> in ["12", "2.50", "true"])`, "($1 IN ('12', '2.50', 'true'))"}},
	}}
	asTheyAre = use{grammar: grammar{
		"CONDITION": {
			{"(m == w)", differences["equality"].sql},
			{"(m != w)", "(NOT " + differences["equality"].sql + ")"},
			{"(m <order> w)", differences["order"].sql},
			{"(m == nil)", "(m IS NULL)"},
		},
		"own": {
			{"(m ?? w)", "COALESCE(m, w)"},
			{"(m ?? 0)", "COALESCE(m, 0)"},
			{"(m ?? s)", "COALESCE(m, s)"},
			{"(<condition> ? m : w)", "CASE WHEN $1 THEN m ELSE w END"},
			{"(<condition> ? m : nil)", "CASE WHEN $1 THEN m END"},
		},
	}}
)

// ofFirst selects a value from the first of a group's rows that have it. SQLite has no first.
func ofFirst(value, where, order string) string {
	return "(SELECT " + value + " FROM kept AS o WHERE o.grp IS kept.grp AND " + where + " " + order + " LIMIT 1)"
}

// picks returns the rules of aggregate functions that give one of their values.
func picks(of string) []rule {
	x := "<record " + of + ">"
	return []rule{
		{"first(" + x + ")", ofFirst("$1", one, "ORDER BY id")},
		{"last(" + x + ")", ofFirst("$1", one, "ORDER BY id DESC")},
		{"mode(" + x + ")", ofFirst("$1 AS x", "x IS NOT NULL", "GROUP BY x ORDER BY count(*) DESC, x")},
		{"min_by(" + x + ", <record number>)", ofFirst("$1", two, "ORDER BY $2, id")},
		{"max_by(" + x + ", <record number>)", ofFirst("$1", two, "ORDER BY $2 DESC, id")},
	}
}

// covariation returns n times the sum of the products of deviations, over the rows that
// meet a condition. It is exact for <SIMPLE> numbers.
func covariation(x, y, where string) string {
	only := " FILTER (WHERE " + where + ")"
	return "(1.0 * count(*)" + only + " * sum(" + x + " * " + y + ")" + only + " - sum(" + x + ")" + only + " * sum(" + y + ")" + only + ")"
}

// These hold for the rows that have one argument, or two.
const (
	one = "$1 IS NOT NULL"
	two = "$1 IS NOT NULL AND $2 IS NOT NULL"
)

// aggregated are the rules of a window. Its leaves are aggregate functions.
var aggregated = grammar{
	"SIMPLE": {{"count(<record any>)", "count($1)"}, {"min(<record SIMPLE>)", "min($1)"}, {"max(<record SIMPLE>)", "max($1)"}},
	"NUMBER": slices.Concat(picks("number"), []rule{
		{"count()", "count(*)"},
		{"count(<record any>)", "count($1)"},
		{"count_if(<record condition>)", "count(*) FILTER (WHERE $1)"},
		{"count_distinct(<record any>)", "count(DISTINCT $1)"},
		{"count_distinct(i)", "count(DISTINCT i)"},
		{"count_distinct(i ?? j)", "count(DISTINCT COALESCE(i, j))"},
		{"approx_count_distinct(<record any>)", "count(DISTINCT $1)"},
		{"min(<record number>)", "min($1)"},
		{"max(<record number>)", "max($1)"},
		{"range(<record number>)", "(max($1) - min($1))"},
		{"sum(<record condition>)", "sum($1)"},
	}),
	"CONDITION": {
		{"(<NUMBER> <compare> <constant number>)", "($1 $2 $3)"},
		{"(mean(<record number>) == nil)", "(avg($1) IS NULL)"},
		{"(max(f) <compare> <record float>)", "(max(f) $1 $2)"},
	},
	"STRING": {{"<constant string>", "$1"}},
	"picked": picks("string"),
	"rounded": {
		{"sum(<record number>)", "sum(1.0 * $1)"},
		{"mean(<record number>)", "avg($1)"},
		{"mean(<record condition>)", "avg($1)"},
		{"max(<record rounded>)", "max($1)"},
		{"(mean(<record number>) ?? <number>)", "COALESCE(avg($1), $2)"},
		{"(<condition> ? sum(<record SIMPLE>) : mean(<record SIMPLE>))", "CASE WHEN $1 THEN sum($2) ELSE avg($3) END"},
		{"rms(<record SIMPLE>)", "sqrt(avg($1 * $1))"},
		{"var_pop(<record SIMPLE>)", "(avg($1 * $1) - avg($1) * avg($1))"},
		{"var_samp(<record SIMPLE>)", "((sum($1 * $1) - sum($1) * avg($1)) / (count($1) - 1))"},
		{"corr(<record SIMPLE>, <record SIMPLE>)", covariation("$1", "$2", two) + " / sqrt(" + covariation("$1", "$1", two) + " * " + covariation("$2", "$2", two) + ")"},
		// 0 * sum($1) is NULL if a value is infinite: its deviation from the mean is no number.
		{"slope(<record SIMPLE>)", "0 * sum($1) + " + covariation("$1", "id", one) + " / " + covariation("id", "id", one)},
	},
}
