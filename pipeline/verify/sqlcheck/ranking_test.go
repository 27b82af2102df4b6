//go:build sqlite

package sqlcheck

import (
	"fmt"
	"math/rand/v2"
	"strings"

	"github.com/aggrun/aggrun/spec"
)

// This file draws the cases with top.per, top.rank and top.ties. In SQL, these are PARTITION BY, and rank or row_number.
// The rank is compared as if it were a further value of the group.

// The groups are of all types, with negative numbers, strings of different lengths, large integers and nulls. The scores
// take few values, so that there are many ties.
var (
	rankedGroups     = []string{"a", "k", "i", "s", "t", "p"}
	rankedAggregates = []term{{"count()", "count(*)"}, {"max(k)", "max(k)"}, {"min(b)", "min(b)"}}
	scores           = []term{{"x", "x"}, {"-x", "-x"}, {"count", "n"}, {"count % 2", "n % 2"}}
	rankedHavings    = []term{{}, {}, {"x != 1", "x != 1"}}
)

// drawRankedQuery returns the third case of a seed, which has random numbers of its own.
func drawRankedQuery(seed uint64, tables []*table) query {
	rng := rand.New(rand.NewPCG(seed, 2))
	q := query{seed: seed, table: pick(rng, tables...), aggregate: pick(rng, rankedAggregates...)}
	for _, i := range rng.Perm(len(rankedGroups))[:1+rng.IntN(3)] {
		q.groupBy = append(q.groupBy, rankedGroups[i])
	}
	for _, i := range rng.Perm(len(q.groupBy))[:rng.IntN(len(q.groupBy))] {
		q.per = append(q.per, q.groupBy[i])
	}
	q.having = pick(rng, rankedHavings...)
	q.top = 1 + rng.IntN(5)
	q.topBy = pick(rng, scores...)
	q.ties = pick(rng, spec.TiesKeep, spec.TiesBreak)
	q.rank = "place"
	return q
}

// rankedSQL returns the statement of such a case, in the form that the manual gives.
func (q query) rankedSQL() string {
	groups := strings.Join(q.groupBy, ", ")
	passes := q.topBy.sql + " IS NOT NULL"
	if q.having.sql != "" {
		passes += " AND " + q.having.sql
	}
	function := "rank"
	over := "ORDER BY " + q.topBy.sql + " DESC"
	if q.ties == spec.TiesBreak {
		function = "row_number"
		over += ", " + strings.Join(q.groupBy, " NULLS LAST, ") + " NULLS LAST"
	}
	if len(q.per) > 0 {
		over = "PARTITION BY " + strings.Join(q.per, ", ") + " " + over
	}
	every := fmt.Sprintf("SELECT count(*) AS n, %s AS x, %s FROM r WHERE batch = %d GROUP BY %[2]s", q.aggregate.sql, groups, q.table.number)
	return fmt.Sprintf("SELECT * FROM (SELECT *, %s() OVER (%s) AS place FROM (%s) WHERE %s) WHERE place <= %d",
		function, over, every, passes, q.top)
}
