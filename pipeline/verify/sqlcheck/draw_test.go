//go:build sqlite

package sqlcheck

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
)

// This file has the grammar from which expressions are drawn.

// term is an expression in both languages.
type term struct{ text, sql string }

// rule says how a term is made, in both languages. <x> in the text is a part that is drawn from
// the rules named x. $1, $2 and so on in the SQL are these parts, in their order.
type rule struct{ text, sql string }

// grammar has rules by name. A name in small letters leads deeper. If the term is deep enough,
// the name in capitals is used instead.
type grammar map[string][]rule

// same returns rules that are the same in both languages.
func same(texts ...string) (all []rule) {
	for _, text := range texts {
		all = append(all, rule{text, literal(text)})
	}
	return all
}

// calls returns the rules of functions of one argument that SQLite has by the same name.
func calls(argument string, names ...string) (all []rule) {
	for _, name := range names {
		all = append(all, rule{name + "(<" + argument + ">)", name + "($1)"})
	}
	return all
}

// choices returns the rules that choose between values of a type.
func choices(of string) []rule {
	x := "<" + of + ">"
	return []rule{
		{"<" + strings.ToUpper(of) + ">", "$1"},
		{"(" + x + " ?? " + x + ")", "COALESCE($1, $2)"},
		{"(" + x + " ?? <constant " + of + ">)", "COALESCE($1, $2)"},
		{"(<condition> ? " + x + " : " + x + ")", "CASE WHEN $1 THEN $2 ELSE $3 END"},
		{"(<condition> ? <constant " + of + "> : " + x + ")", "CASE WHEN $1 THEN $2 ELSE $3 END"},
		{"(<condition> ? " + x + " : nil)", "CASE WHEN $1 THEN $2 ELSE NULL END"},
		{"(<condition> ? nil : " + x + ")", "CASE WHEN $1 THEN NULL ELSE $2 END"},
	}
}

// operators are the rules that hold for records and for windows. A divisor is a <SIMPLE> number,
// which is never -0: SQLite does not keep that sign.
var operators = grammar{
	"constant number":    same("0", "1", "2", "2.5", "0.5", "7", "20.1", "(-1)"),
	"constant string":    same(`"api"`, `"db"`, `"a"`, `""`, `"-"`, `"12"`, `"2.50"`, `"true"`, `"日"`),
	"constant condition": same("true", "false"),
	"digit":              same("0", "1", "2", "3"),
	"separator":          same(`"-"`, `" "`, `"a"`),
	"pattern":            same(`"^a"`, `"[0-9]+"`, `"([A-Z]+) /"`, `"-(b|a)"`),
	"compare":            same("==", "!=", "<", "<=", ">", ">="),
	"order":              same("<", "<=", ">", ">="),
	"plus":               same("+", "-", "*"),
	"any":                {{"<number>", "$1"}, {"<condition>", "$1"}, {"<string>", "$1"}},
	"number": slices.Concat(choices("number"), calls("number", "abs", "sign", "ceil", "floor", "round", "trunc", "sqrt"), []rule{
		{"(<number> <plus> <number>)", "($1 $2 $3)"},
		{"(<number> <plus> <constant number>)", "($1 $2 $3)"},
		{"(-<number>)", "(- $1)"},
		{"(<number> / <SIMPLE>)", differences["division"].sql},
		{"(<number> / <constant number>)", differences["division"].sql},
		{"(<number> % <number>)", differences["remainder"].sql},
		{"(<SIMPLE> ^ <digit>)", "pow($1, $2)"},
		{"min(<number>, <number>)", "min($1, $2)"},
		{"max(<number>, <constant number>, <number>)", "max($1, $2, $3)"},
		{"round(<number>, <digit>)", "round_numeric($1, $2)"},
		{"round(<number>, -<digit>)", "round_numeric($1, - $2)"},
		{"round(<SIMPLE> * 0.145, 2)", "round_numeric($1 * 0.145, 2)"}, // For 3, this falls just short of a half.
		{"round(<SIMPLE>, <digit>)", "round($1, $2)"},
		{"clamp(<number>, 0, 2.5)", "min(max($1, 0), 2.5)"},
		{"len(<string>)", "length($1)"},
		{"(hash(lower(<string>)) % 7)", "(hash(lower($1)) % 7)"},
		{"(hash(upper(<string>), <digit>, (not <condition>)) % 7)", "(hash(upper($1), $2, CASE NOT $3 WHEN 1 THEN 'true' WHEN 0 THEN 'false' END) % 7)"},
		{"indexOf(<string>, <constant string>)", "(instr($1, $2) - 1)"},
	}),
	"condition": append(choices("condition"), []rule{
		{"(<condition> and <condition>)", "($1 AND $2)"},
		{"(<condition> && <condition>)", "($1 AND $2)"},
		{"(<condition> or <condition>)", "($1 OR $2)"},
		{"(<condition> || <condition>)", "($1 OR $2)"},
		{"(not <condition>)", "(NOT $1)"},
		{"(!<condition>)", "(NOT $1)"},
		{"(<any> == nil)", "($1 IS NULL)"},
		{"(<any> != nil)", "($1 IS NOT NULL)"},
		{"(<condition> == <condition>)", "($1 = $2)"},
		{"(<number> <compare> <number>)", "($1 $2 $3)"},
		{"(<number> <compare> <constant number>)", "($1 $2 $3)"},
		{"(<constant number> <= <number> <= <number>)", "($2 BETWEEN $1 AND $3)"},
		{"(<number> in [1, 2.5, <constant number>])", "($1 IN (1, 2.5, $2))"},
		{"(<number> not in [0, <constant number>])", "($1 NOT IN (0, $2))"},
		{"(<string> <compare> <constant string>)", "($1 $2 $3)"},
		{"(<string> == <string>)", "($1 = $2)"},
		{"(lower(<string>) <order> <string>)", "(lower($1) $2 $3)"},
		{`(<string> in ["api", <constant string>])`, "($1 IN ('api', $2))"},
		{`(<string> not in ["db", <constant string>])`, "($1 NOT IN ('db', $2))"},
		{"(<string> contains <string>)", "(instr($1, $2) > 0)"},
		{"(<string> startsWith <constant string>)", "(instr($1, $2) = 1)"},
		{"(<string> endsWith <constant string>)", "($1 GLOB '*' || $2)"},
		{"(<string> matches <pattern>)", "($1 REGEXP $2)"},
	}...),
	"string": slices.Concat(choices("string"), calls("string", "lower", "upper", "trim"), []rule{
		{"(<string> + <constant string> + <string>)", "($1 || $2 || $3)"},
		{"substring(<string>, <digit>)", "substr($1, $2 + 1)"},
		{"substring(<string>, <digit>, <digit>)", "substr($1, $2 + 1, $3)"},
		{"replace(<string>, <separator>, <constant string>)", "replace($1, $2, $3)"},
		{"split(<string>, <separator>)[<digit>]", "split_part($1, $2, $3)"},
		{"extract(<string>, <pattern>)", "regexp_extract($1, $2)"},
		{`replace_regex(<string>, <pattern>, <constant string>)`, "regexp_replace($1, $2, $3)"},
		{`replace_regex(<string>, "([a-z])(-)?", "$2$1_x")`, `regexp_replace($1, '([a-z])(-)?', '\2\1_x')`},
		{"string(<SIMPLE>)", differences["string"].sql},
		{"concat(<string>, <constant string>, <string>)", "($1 || $2 || $3)"},
		{"concat(<SIMPLE>, <string>)", "(" + differences["string"].sql + " || $2)"},
		{"string(not <condition>)", "CASE NOT $1 WHEN 1 THEN 'true' WHEN 0 THEN 'false' END"},
	}),
	// The last digit of these may differ, so nothing is decided by them.
	"rounded": slices.Concat(calls("number", "exp", "sin", "cos", "atan", "asin", "acos", "tanh"), []rule{
		{"log(<number>)", differences["logarithm"].sql},
		{"pow(<SIMPLE>, <SIMPLE>)", "pow($1, $2)"},
		{"(pow(<SIMPLE>, 0.5) ?? <number>)", "COALESCE(pow($1, 0.5), $2)"},
		{"atan2(<SIMPLE>, <SIMPLE>)", "atan2($1, $2)"},
	}),
}

// with returns a grammar that also has the rules of others.
func (g grammar) with(others ...grammar) grammar {
	all := grammar{}
	for _, other := range append(others, g) {
		for name, rules := range other {
			all[name] = append(all[name], rules...)
		}
	}
	return all
}

// afterAggregation returns the same rules for aggregated values, which round(x, n) treats differently.
func (g grammar) afterAggregation() grammar {
	all := grammar{}
	for name, rules := range g {
		for _, r := range rules {
			r.sql = strings.ReplaceAll(r.sql, "round_numeric(", "round_aggregated(")
			all[name] = append(all[name], r)
		}
	}
	return all
}

var (
	partOfText = regexp.MustCompile(`<[A-Za-z][A-Za-z ]*>`)
	partOfSQL  = regexp.MustCompile(`\$\d`)
)

// drawer draws terms. The arguments of aggregate functions, <record x>, come from a second one.
type drawer struct {
	rng     *rand.Rand
	grammar grammar
	record  *drawer
}

func (d *drawer) draw(name string, depth int) term {
	if inner, ok := strings.CutPrefix(name, "record "); ok {
		return d.record.draw(inner, d.rng.IntN(3))
	}
	if leaf := strings.ToUpper(name); d.grammar[leaf] != nil {
		if depth--; depth < 0 {
			name = leaf
		}
	}
	if d.grammar[name] == nil {
		panic(fmt.Sprintf("no rule is named %q", name))
	}
	r := pick(d.rng, d.grammar[name]...)
	var parts []string
	text := partOfText.ReplaceAllStringFunc(r.text, func(part string) string {
		t := d.draw(strings.Trim(part, "<>"), depth-d.rng.IntN(2))
		parts = append(parts, t.sql)
		return t.text
	})
	return term{text, partOfSQL.ReplaceAllStringFunc(r.sql, func(part string) string { return parts[part[1]-'1'] })}
}
