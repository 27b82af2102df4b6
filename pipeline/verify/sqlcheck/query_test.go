//go:build sqlite

package sqlcheck

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"strings"

	"github.com/aggrun/aggrun/spec"
)

// This file puts expressions into a pipeline, and into a SELECT.

// query is a case. Its derived field is named d.
type query struct {
	seed                     uint64
	table                    *table
	numbers                  bool // the mixed fields are read as numbers
	where, derive, aggregate term
	groupBy                  []string

	joins         bool // the source has lookups
	having, topBy term
	top           int // top.n, or 0

	// These are set only in the cases of ranking_test.go.
	per  []string
	rank string
	ties spec.Ties
}

// forms are the ways in which expressions are used.
var forms = []func(q *query, record, window *drawer, depth int){
	func(q *query, record, _ *drawer, depth int) { // which records pass
		q.where, q.groupBy = record.draw("condition", depth), []string{"id"}
	},
	func(q *query, record, _ *drawer, depth int) { // each record's value
		name := "group"
		if record.grammar["own"] != nil {
			name = pick(record.rng, name, "own")
		}
		q.derive, q.groupBy = record.draw(name, depth), []string{"id", "d"}
	},
	func(q *query, record, _ *drawer, depth int) { // the same, as an argument
		q.derive, q.groupBy = record.draw(pick(record.rng, "number", "rounded", "condition"), depth), []string{"id"}
		q.aggregate = term{"max(d)", "max(d)"}
	},
	func(q *query, record, _ *drawer, depth int) { // a derived field in where
		q.derive, q.groupBy = record.draw("condition", depth), []string{"id"}
		other := record.draw("condition", depth-1)
		q.where = term{"not d or " + other.text, "NOT d OR " + other.sql}
	},
	func(q *query, record, window *drawer, depth int) { // groups by a derived field
		q.derive, q.groupBy = record.draw("group", depth-1), []string{"d"}
		q.aggregate = window.draw(pick(window.rng, "number", "rounded"), 0)
	},
	func(q *query, record, window *drawer, depth int) { // expressions over aggregates
		q.where, q.groupBy = record.draw("condition", 1), pick(record.rng, nil, []string{"p"}, []string{"s"})
		q.aggregate = window.draw(pick(window.rng, "number", "rounded", "condition", "picked"), depth)
	},
}

// dialect is the rules for the records of a format, with one use of the mixed fields.
type dialect struct {
	grammar grammar
	numbers bool
}

func dialectsOf(format grammar, uses ...use) (all []dialect) {
	for _, u := range uses {
		all = append(all, dialect{operators.with(typed, format, u.grammar), u.numbers})
	}
	return all
}

// dialects are by format. The schema of Avro says that a string is no number.
var dialects = map[spec.Format][]dialect{
	spec.FormatJSON: dialectsOf(inJSON, unused, asNumbers, asStrings, asTheyAre),
	spec.FormatAvro: dialectsOf(inAvro, unused, asStrings, asTheyAre),
}

var ofWindows = operators.afterAggregation().with(aggregated)

func drawQuery(seed uint64, tables []*table) query {
	rng := rand.New(rand.NewPCG(seed, 0))
	q := query{seed: seed, table: pick(rng, tables...), aggregate: term{"count()", "count(*)"}}
	d := pick(rng, dialects[q.table.format]...)
	q.numbers = d.numbers
	record := &drawer{rng: rng, grammar: d.grammar}
	pick(rng, forms...)(&q, record, &drawer{rng, ofWindows, record}, 1+rng.IntN(3))
	return q
}

// pipeline returns a template with the query's expressions.
func (q query) pipeline(p spec.Pipeline) spec.Pipeline {
	s := p.Sources[0]
	s.Format, s.Where = q.table.format, q.where.text
	if q.derive.text != "" {
		s.Derive = []spec.Named{{Name: "d", Text: q.derive.text}}
	}
	if q.joins {
		s.Lookups = lookups()
	}
	p.Having = q.having.text
	if q.top > 0 {
		p.Top = &spec.Top{N: q.top, By: q.topBy.text, Per: q.per, Rank: q.rank, Ties: q.ties}
	}
	p.Sources, p.GroupBy, p.Aggregates = []spec.Source{s}, q.groupBy, []spec.Named{{Name: "x", Text: q.aggregate.text}}
	return p
}

func (q query) describe() string {
	return fmt.Sprintf("where: %s\nderive d: %s\ngroup_by: %v\naggregate: %s\nhaving: %s\ntop %d by: %s, per %v, ties %q",
		q.where.text, q.derive.text, q.groupBy, q.aggregate.text, q.having.text, q.top, q.topBy.text, q.per, q.ties)
}

var mixedField = regexp.MustCompile(`\b[mw]\b`)

// sql returns a statement whose rows have the count, the aggregate and the values of the group.
// grp is the group as one value.
func (q query) sql() string {
	if q.rank != "" {
		return q.rankedSQL()
	}
	where := fmt.Sprintf("batch = %d", q.table.number)
	if q.numbers {
		for _, name := range mixedField.FindAllString(q.describe(), -1) {
			where += " AND NOT " + strings.ReplaceAll(differences["bad record"].sql, "$1", name)
		}
	}
	if q.where.sql != "" {
		where += " AND (" + q.where.sql + ")"
	}
	derived, group := "NULL", "NULL"
	if q.derive.sql != "" {
		derived = q.derive.sql
	}
	if len(q.groupBy) > 0 {
		group = q.groupBy[0] // if there is a second value, the first is the id
	}
	from := "r"
	if q.joins {
		from = joinedSQL
	}
	groups := fmt.Sprintf("WITH kept AS (SELECT *, %s AS grp FROM (SELECT *, %s AS d FROM %s) WHERE %s) SELECT %s FROM kept GROUP BY grp",
		group, derived, from, where, strings.Join(append([]string{"count(*)", q.aggregate.sql}, q.groupBy...), ", "))
	return q.chosenSQL(groups)
}
