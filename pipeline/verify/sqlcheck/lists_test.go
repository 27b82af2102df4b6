//go:build sqlite

package sqlcheck

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"strconv"

	"github.com/aggrun/aggrun/functions"
)

// This file has the cases whose aggregate is a list. Both sides give a list as a slice of float64 and string.

// drawListQuery returns a case with collect_list or collect_set. It has dice of its own, so that the other cases of the
// seed stay the same.
func drawListQuery(seed uint64, tables []*table) query {
	rng := rand.New(rand.NewPCG(seed, 39))
	q := query{seed: seed, table: pick(rng, tables...), groupBy: pick(rng, nil, []string{"p"}, []string{"s"})}
	d := pick(rng, dialects[q.table.format]...)
	q.numbers = d.numbers
	record := &drawer{rng: rng, grammar: d.grammar}
	kinds := []string{"number", "string", "condition"}
	if d.grammar["own"] != nil {
		kinds = append(kinds, "own") // numbers and strings in one list
	}
	x := record.draw(pick(rng, kinds...), rng.IntN(3))
	limit := pick(rng, 1, 2, 3, 5, 20)

	function, selection, order := "collect_list", "SELECT", "id"
	if rng.IntN(2) == 0 {
		function, selection, order = "collect_set", "SELECT DISTINCT", "item"
	}
	items := fmt.Sprintf("%s %s AS item FROM kept AS o WHERE o.grp IS kept.grp AND item IS NOT NULL ORDER BY %s LIMIT %d",
		selection, x.sql, order, limit)
	q.aggregate = term{fmt.Sprintf("%s(%s, %d)", function, x.text, limit), "(SELECT list(item) FROM (" + items + "))"}
	return q
}

func listOfResult(items []functions.Item) (list []any) {
	for _, item := range items {
		if item.Text != nil {
			list = append(list, string(item.Text))
		} else {
			list = append(list, item.Number)
		}
	}
	return list
}

// listOfAnswer converts the numbers in a list that testdata/answer.py has printed.
func listOfAnswer(list []any) []any {
	for i, item := range list {
		if n, ok := item.(json.Number); ok {
			list[i], _ = strconv.ParseFloat(string(n), 64) // An infinity is out of range, and right.
		}
	}
	return list
}
