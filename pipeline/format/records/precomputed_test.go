package records

import (
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"
	"weak"

	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format/registry"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/twmb/franz-go/pkg/kgo"
)

// decodeInBatches decodes records into one buffer, as batches of at most the given size.
func decodeInBatches(t *testing.T, plan *planner.Plan, all []*kgo.Record, size int) []stream.Batch {
	t.Helper()
	s := New(plan, []*registry.Client{nil}, nil, slog.New(slog.DiscardHandler))
	s.Count = func(string) int { return 1 }
	var to Buffer
	to.Reserve(len(all))
	for from := 0; from < len(all); from += size {
		if err := s.Decode(t.Context(), stream.Partition{Topic: "t"}, all[from:min(from+size, len(all))], &to); err != nil {
			t.Fatal(err)
		}
	}
	return to.Batches
}

// derivedRows describes each row by its time, by all columns that expressions can read, and by whether it passes.
func derivedRows(plan *planner.Plan, batches ...stream.Batch) (rows []string) {
	d := plan.Sources[0].NewDeriver()
	for _, b := range batches {
		d.Derive(&b)
		passes := d.Pass()
		for row, offset := range b.Offsets {
			values := []any{offset, b.Times[row], passes[row]}
			for _, column := range d.In.Numbers {
				if column != nil {
					values = append(values, column[row])
				}
			}
			for _, column := range d.In.Texts {
				if column != nil {
					values = append(values, column[row] != nil, string(column[row]))
				}
			}
			rows = append(rows, fmt.Sprintln(values...))
		}
	}
	return rows
}

func sameRows(t *testing.T, what string, got, want []string) {
	t.Helper()
	if len(got) != len(want) || len(got) == 0 {
		t.Fatalf("%s: got %d rows, want %d", what, len(got), len(want))
	}
	for i := range got {
		if got[i] != want[i] {
			t.Fatalf("%s: row %d is\n%swant\n%s", what, i, got[i], want[i])
		}
	}
}

// messyLines returns records of one or several objects. Some objects have no time, and some an x that is no number.
// Neighbours often have the same time without a year, and timestamps that give it different years.
func messyLines(n int) (all []*kgo.Record) {
	r := rand.New(rand.NewPCG(1, 2))
	pick := func(from ...string) string { return from[r.IntN(len(from))] }
	for offset := range int64(n) {
		var objects []string
		for range max(1, r.IntN(8)-4) {
			at, x := pick("Dec 24 18:00:00", "Dec 24 18:00:00", "Dec 24 03:00:01"), "1"
			switch r.IntN(20) {
			case 0:
				at = "never"
			case 1:
				x = `"on"`
			}
			objects = append(objects, fmt.Sprintf(`{"x":%s,"sep":%q,"line":"%s;%s;/users/%d n=%d;%d"}`,
				x, pick(";", " "), at, pick("a", "b", "skip"), r.IntN(2000), r.IntN(200), offset))
		}
		value := objects[0]
		if len(objects) > 1 {
			value = "[" + strings.Join(objects, ",") + "]"
		}
		stamp := time.Date(2024+r.IntN(2), 12, 25, 0, 0, 0, 0, time.UTC)
		all = append(all, &kgo.Record{Topic: "t", Offset: offset, Value: []byte(value), Timestamp: stamp})
	}
	return all
}

// TestBatchesChangeNoDerivedValue compares large batches and their precomputed values with records that the virtual machine
// evaluates one at a time. That shares no work between rows, fields or goroutines.
func TestBatchesChangeNoDerivedValue(t *testing.T) {
	table := filepath.Join(t.TempDir(), "kinds.csv")
	if err := os.WriteFile(table, []byte("kind,price\na,2\nb,3\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	all := messyLines(2500)
	for _, c := range []struct{ time, where string }{
		{"at", `not (kind matches "^s")`},
		{"seconds", `kind != "skip" && seconds > 0`},
		{"at", "cost > 2"},
		{"seconds", "hours > 12"},
	} {
		plan := testkit.Parsed(t, fmt.Sprintf(`pipelines: {p: {window: 1s, rollups: [1m], group_by: route, aggregates: {y: sum(x * cost)},
  source: {topics: t, format: json, time: %s, where: '%s', lookup: {m: {file: %q, key: kind}}, derive: {
    at: 'split(line, ";", 0)', seconds: epoch(at), kind: 'split(line, ";", 1)', day: 'split(line, " ", 1)',
    any: 'split(line, sep, 2)', last: 'number(csv(line, 3, ";"))', pair: 'word(line, 3) + logfmt(line, "n")',
    route: 'replace_regex(split(line, ";", 2), "/([0-9])[0-9]*", "/$1")', place: $topic,
    cost: x * m.price, twice: 2 * cost, hours: hour($time)}}}}`, c.time, c.where, table))
		plain, err := planner.Compile(plan.Spec, planner.Options{VM: true})
		if err != nil {
			t.Fatal(err)
		}
		single := decodeInBatches(t, plain, all, 1)
		for i := range single {
			single[i].Precomputed = stream.Precomputed{}
		}
		want := derivedRows(plain, single...)

		batches := decodeInBatches(t, plan, all, 1200)
		for _, size := range plan.Sizes() {
			sameRows(t, c.where, derivedRows(size, batches...), want)
		}

		// The engine cuts batches short, and a backfill changes their times.
		changed := batches[1]
		changed.Offsets = changed.Offsets[:100]
		clear(changed.Times)
		sameRows(t, c.where+", changed", derivedRows(plan, changed), derivedRows(plain, changed))
	}
}

// TestOnlyTheDecoderTakesLinesApart changes a line after it was decoded. Only another plan notices that.
func TestOnlyTheDecoderTakesLinesApart(t *testing.T) {
	const text = `pipelines: {p: {window: 1s, rollups: [1m], group_by: id, aggregates: {n: count()},
  source: {topics: t, format: text, where: 'value matches "^a"', derive: {id: 'extract(value, "[0-9]+")'}}}}`
	plan := testkit.Parsed(t, text)
	b := &decodeInBatches(t, plan, []*kgo.Record{{Topic: "t", Value: []byte("a 1"), Timestamp: time.Unix(100, 0)}}, 1)[0]
	b.Texts[0][0] = []byte("b 2")
	f := func(p *planner.Plan, want string) {
		t.Helper()
		source := p.Sources[0]
		d := source.NewDeriver()
		d.Derive(b)
		if got := fmt.Sprintf("%s %v", d.GroupValue(source.Groups[0], b.Partition, 0).Text(), d.Pass()); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
	f(plan, "1 [1]")
	f(plan.Sizes()[1], "1 [1]")
	f(testkit.Parsed(t, text), "2 [0]")
}

// TestDerivedFieldsKeepNoRecordAlive checks that nothing points into a fetch once its buffer has been reset.
func TestDerivedFieldsKeepNoRecordAlive(t *testing.T) {
	plan := testkit.Parsed(t, `pipelines: {p: {window: 1s, group_by: id, aggregates: {n: count()},
  source: {topics: t, format: text, time: at, where: 'word(value, 1) != at',
    derive: {at: 'word(value, 0)', id: 'split(word(value, 1), "/", 1)'}}}}`)
	s := New(plan, []*registry.Client{nil}, nil, slog.New(slog.DiscardHandler))
	s.Count = func(string) int { return 1 }
	line := []byte("2026-01-01T00:00:00Z users/42")
	fetched := weak.Make(&line[0])
	to := &Buffer{}
	to.Reserve(1)
	err := s.Decode(t.Context(), stream.Partition{Topic: "t"}, []*kgo.Record{{Topic: "t", Value: line}}, to)
	if err != nil || to.Batches[0].Precomputed.Rows != 1 {
		t.Fatalf("got %+v, %v", to.Batches, err)
	}
	to.Reset()
	runtime.GC()
	if fetched.Value() != nil {
		t.Error("the record's memory is still in use")
	}
	runtime.KeepAlive(s)
	runtime.KeepAlive(to)
}
