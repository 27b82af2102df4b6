//go:build sqlite

package sqlcheck

import (
	"fmt"
	"math/rand/v2"
	"strings"

	"github.com/aggrun/aggrun/internal/files/lookup"
	"github.com/aggrun/aggrun/spec"
)

// This file draws the cases with lookups, having and top. In SQL, these are left joins, a condition on the groups, and
// rank(). A record finds its meter by the fields k and s, and its tariff by the meter's plan and the event time.

// joinedTable is a lookup table. Its cells are SQL literals.
type joinedTable struct {
	name    string
	columns []string
	rows    [][]string
}

var meters, tariffs = drawJoinedTables()

func drawJoinedTables() (meters, tariffs joinedTable) {
	rng := rand.New(rand.NewPCG(3, 4))
	cell := func(values ...string) string {
		if rng.IntN(6) == 0 {
			return "NULL"
		}
		return pick(rng, values...)
	}
	meters = joinedTable{name: "meter", columns: []string{"line", "name", "site", "tier", "factor"}}
	for _, line := range []string{"'0'", "'1'", "'2'", "'3'", "'007'", "'-4'"} {
		for _, name := range []string{"'api'", "'db'", "'a-b-c'", "'日本-a'", "'GET /a'"} {
			site := cell("'api'", "'db'", "'2.50'", "'a-b'")
			meters.rows = append(meters.rows, []string{line, name, site, cell("'day'", "'7'", "'day'", "'7'", "'07'"), cell(doubles...)})
		}
	}
	tariffs = joinedTable{name: "tariff", columns: []string{"tier", "since", "price"}}
	for _, tier := range []string{"'day'", "'7'"} {
		for _, second := range []int64{6, 1, 9, 3} {
			tariffs.rows = append(tariffs.rows, []string{tier, fmt.Sprint(begin.Unix() + second), cell(doubles...)})
		}
	}
	return meters, tariffs
}

func (t joinedTable) setupSQL() []string {
	all := []string{fmt.Sprintf("CREATE TABLE %s (%s)", t.name, strings.Join(t.columns, ", "))}
	for _, row := range t.rows {
		all = append(all, fmt.Sprintf("INSERT INTO %s VALUES (%s)", t.name, strings.Join(row, ", ")))
	}
	return all
}

func (t joinedTable) lookup(since string, key ...spec.LookupKey) spec.Lookup {
	rows := make([][]string, len(t.rows))
	for i, row := range t.rows {
		for _, cell := range row {
			rows[i] = append(rows[i], strings.Trim(strings.TrimPrefix(cell, "NULL"), "'"))
		}
	}
	return spec.Lookup{Name: t.name, Key: key, Since: since, Table: lookup.Of(t.name+".csv", t.columns, rows...)}
}

func lookups() []spec.Lookup {
	return []spec.Lookup{
		meters.lookup("", spec.LookupKey{Column: "line", Field: "k"}, spec.LookupKey{Column: "name", Field: "s"}),
		tariffs.lookup("since", spec.LookupKey{Column: "tier", Field: "meter.tier"}),
	}
}

// joinedSQL selects the records with the columns of both tables.
var joinedSQL = "(SELECT r.*, site, factor, (SELECT price FROM tariff WHERE tariff.tier = meter.tier AND since <= " + eventTime +
	" ORDER BY since DESC LIMIT 1) AS price FROM r LEFT JOIN meter ON line = CAST(k AS TEXT) AND name = s)"

// ofColumns are the rules that read columns.
var ofColumns = grammar{
	"SIMPLE":    {{"(<column> * 1)", "$1"}},
	"NUMBER":    {{"(<column> * <SIMPLE>)", "($1 * $2)"}, {"((<column> ?? 1) - 2)", "(COALESCE($1, 1) - 2)"}},
	"STRING":    {{"meter.site", "site"}},
	"CONDITION": {{"(<column> <compare> <constant number>)", "($1 $2 $3)"}, {"(<column> == nil)", "($1 IS NULL)"}},
}

// numericColumns are the two ways to read a cell as a number. As with fields, one expression cannot mix them.
var numericColumns = []grammar{
	{"column": {{"meter.factor", "factor"}, {"tariff.price", "price"}}},
	{"column": {{"number(meter.factor)", "factor"}, {"number(tariff.price)", "price"}}},
}

// ofResults are the rules of having and top.by, for results with the aggregate x and the group d, which is a string.
var ofResults = operators.afterAggregation().with(grammar{
	"SIMPLE":    {{"count", "n"}, {"len(d)", "length(d)"}},
	"NUMBER":    {{"x", "x"}, {"x", "x"}, {"count", "n"}},
	"STRING":    {{"d", "d"}},
	"CONDITION": {{"(<NUMBER> <compare> <constant number>)", "($1 $2 $3)"}, {"(d != <constant string>)", "(d != $1)"}},
})

// drawJoinedQuery returns the second case of a seed, which has random numbers of its own.
func drawJoinedQuery(seed uint64, tables []*table) query {
	rng := rand.New(rand.NewPCG(seed, 1))
	q := query{seed: seed, table: pick(rng, tables...), aggregate: term{"count()", "count(*)"}, joins: true}
	columns := ofColumns.with(pick(rng, numericColumns...))
	record := &drawer{rng: rng, grammar: dialects[q.table.format][0].grammar.with(columns, columns, columns)} // Three copies make them frequent.
	window := &drawer{rng, ofWindows, record}
	if rng.IntN(2) == 0 {
		pick(rng, forms...)(&q, record, window, 1+rng.IntN(3))
		return q
	}
	q.derive = record.draw("string", rng.IntN(2))
	q.groupBy = []string{"d"}
	q.aggregate = window.draw("number", 0)
	result := &drawer{rng: rng, grammar: ofResults}
	q.top = rng.IntN(3)
	if q.top > 0 {
		q.topBy = result.draw("number", rng.IntN(3))
	}
	if q.top == 0 || rng.IntN(2) == 0 {
		q.having = result.draw("condition", rng.IntN(3))
	}
	return q
}

// chosenSQL applies having and top to the statement that gives all groups.
func (q query) chosenSQL(groups string) string {
	if q.having.sql != "" {
		groups = fmt.Sprintf("WITH every (n, x, d) AS (%s) SELECT * FROM every WHERE %s", groups, q.having.sql)
	}
	if q.top > 0 {
		groups = fmt.Sprintf("WITH passed (n, x, d) AS (%s) SELECT n, x, d FROM (SELECT *, rank() OVER (ORDER BY score DESC) AS place "+
			"FROM (SELECT *, %s AS score FROM passed) WHERE score IS NOT NULL) WHERE place <= %d", groups, q.topBy.sql, q.top)
	}
	return groups
}
