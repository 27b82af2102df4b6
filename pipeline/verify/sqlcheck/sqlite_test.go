//go:build sqlite

// Package sqlcheck tests the expression language by running random queries through both aggrun and SQLite and comparing
// the results. It needs Python, so it is behind the build tag sqlite. Run it with `make check NAME=expressions`.
//
//	seed -> query -> spec -> plan -> decoder -> worker -> results
//	              -> SQL  -> testdata/answer.py        -> rows
//
// Each expression is generated in both languages at once (draw_test.go). The SQL is kept as plain as possible, so that
// SQLite, and not this test, decides how missing values behave. The cases that need more than plain SQL are collected
// in differences_test.go.
package sqlcheck

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"math"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
)

// shown is how many cases that differ are printed. They are the shortest ones.
const shown = 5

// TestAgainstSQLite compares AGGRUN_SEEDS cases, from AGGRUN_FIRST_SEED on. A case is a pipeline
// on one table of records, with both evaluators. Every other seed has a second case, with lookups, having and top.
// Every fourth seed has one with a list, and every tenth one with ranks.
func TestAgainstSQLite(t *testing.T) {
	tables := drawTables(t)
	queries := make([]query, setting(t, "AGGRUN_SEEDS", 10_000))
	first := setting(t, "AGGRUN_FIRST_SEED", 0)
	for i := range queries {
		queries[i] = drawQuery(first+uint64(i), tables)
	}
	for _, q := range slices.Clone(queries) {
		if q.seed%2 == 0 {
			queries = append(queries, drawJoinedQuery(q.seed, tables))
		}
		if q.seed%4 == 1 {
			queries = append(queries, drawListQuery(q.seed, tables))
		}
		if q.seed%10 == 1 {
			queries = append(queries, drawRankedQuery(q.seed, tables))
		}
	}
	wrong, results := compare(t, queries, startSQLite(t, tables, queries))
	slices.SortStableFunc(wrong, func(a, b string) int { return cmp.Compare(len(a), len(b)) })
	for _, text := range wrong[:min(len(wrong), shown)] {
		t.Error(text)
	}
	t.Logf("%d cases with %d results; %d differ", len(queries), results, len(wrong))
}

// compare returns the reports of the cases that differ, and the number of results of all.
func compare(t *testing.T, queries []query, from answers) (wrong []string, results int) {
	t.Helper()
	aggrun, reports := newAggrun(t), make([]string, len(queries))
	var wg sync.WaitGroup
	defer wg.Wait()
	running := make(chan struct{}, runtime.GOMAXPROCS(0))
	for i, q := range queries {
		want := from.next(t)
		results += len(want)
		running <- struct{}{}
		wg.Go(func() {
			defer func() { <-running }()
			reports[i] = aggrun.check(t.Context(), q, want)
		})
	}
	wg.Wait()
	return slices.DeleteFunc(reports, func(text string) bool { return text == "" }), results
}

// check returns a report if one of the evaluators has other results.
func (a aggrun) check(ctx context.Context, q query, want []result) string {
	for _, vm := range []bool{false, true} {
		if got, err := a.run(ctx, q, vm); err != nil || !slices.EqualFunc(got, want, result.equal) {
			return report(q, vm, got, want, err)
		}
	}
	return ""
}

func setting(t *testing.T, name string, standard uint64) uint64 {
	t.Helper()
	n, err := strconv.ParseUint(cmp.Or(os.Getenv(name), fmt.Sprint(standard)), 10, 64)
	if err != nil {
		t.Fatalf("%s: %v", name, err)
	}
	return n
}

// report shows a case, and the first result that differs.
func report(q query, vm bool, got, want []result, err error) string {
	text := fmt.Sprintf("seed %d, %s, vm=%v\n%s\n%s\n", q.seed, q.table.format, vm, q.describe(), q.sql())
	if err != nil {
		return text + err.Error()
	}
	i := 0
	for i < min(len(got), len(want)) && got[i].equal(want[i]) {
		i++
	}
	got, want = got[i:min(i+1, len(got))], want[i:min(i+1, len(want))]
	text += fmt.Sprintf("aggrun has %+v, SQLite has %+v", got, want)
	for _, r := range slices.Concat(got, want) {
		var id int
		if _, err := fmt.Sscan(r.group, &id); err == nil && slices.Index(q.groupBy, "id") == 0 {
			text += fmt.Sprintf("\n%s", q.table.rows[id].json())
		}
	}
	return text
}

// result is a group with its number of records and its aggregate.
type result struct {
	group string
	count int64
	value any // nil, float64, string, or a slice of the last two
}

// equal allows for the last digits: sums are rounded at other points, and sin and its like come
// from other libraries.
func (r result) equal(other result) bool {
	return r.group == other.group && r.count == other.count && sameValue(r.value, other.value)
}

func sameValue(x, y any) bool {
	if list, isList := x.([]any); isList {
		other, isToo := y.([]any)
		return isToo && slices.EqualFunc(list, other, sameValue)
	}
	a, isNumber := x.(float64)
	b, isToo := y.(float64)
	near := isNumber && isToo && math.Abs(a-b) <= 1e-9*max(1, min(math.Abs(a), math.Abs(b)))
	return near || x == y
}

// groupOf names a group by its values. Numbers that are equal have the same name.
func groupOf(values []any) string {
	names := make([]string, len(values))
	for i, v := range values {
		if f, ok := v.(float64); ok && f == math.Trunc(f) && math.Abs(f) < 1<<63 {
			v = int64(f)
		}
		names[i] = fmt.Sprintf("%#v", v)
	}
	return strings.Join(names, " ")
}

func byGroup(all []result) []result {
	slices.SortFunc(all, func(a, b result) int { return cmp.Compare(a.group, b.group) })
	return all
}

// answers are the rows of one statement after the other.
type answers struct{ lines *json.Decoder }

// startSQLite loads the tables, and begins to answer the queries.
func startSQLite(t *testing.T, tables []*table, queries []query) answers {
	t.Helper()
	setup := slices.Concat(setupSQL(tables), meters.setupSQL(), tariffs.setupSQL())
	in, to := io.Pipe()
	go func() {
		defer to.Close()
		fmt.Fprintln(to, strings.Join(setup, "\n"))
		for _, q := range queries {
			fmt.Fprintln(to, q.sql())
		}
	}()
	cmd := exec.CommandContext(t.Context(), "python3", "-X", "utf8", "testdata/answer.py")
	cmd.Stdin, cmd.Stderr = in, os.Stderr
	out, err := cmd.StdoutPipe()
	if err = cmp.Or(err, cmd.Start()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { in.Close(); cmd.Wait() })
	a := answers{json.NewDecoder(out)}
	a.lines.UseNumber()
	for range setup {
		a.next(t)
	}
	return a
}

// next reads rows that have the count, the aggregate, and then the values of the group.
func (a answers) next(t *testing.T) (all []result) {
	t.Helper()
	var rows [][]any
	if err := a.lines.Decode(&rows); err != nil {
		t.Fatalf("SQLite does not answer: %v", err)
	}
	for _, row := range rows {
		for i, v := range row {
			if list, ok := v.([]any); ok {
				row[i] = listOfAnswer(list)
			}
			if n, ok := v.(json.Number); ok {
				row[i], _ = n.Float64() // an infinity is out of range, and right
				if whole, err := n.Int64(); err == nil && i != 1 {
					row[i] = whole
				}
			}
		}
		all = append(all, result{groupOf(row[2:]), row[0].(int64), row[1]})
	}
	return byGroup(all)
}
