// Package testkit has helpers for the tests of the core and of the packages around it. Parsed and Compiled build a
// plan, and BatchOf builds a batch of rows without a decoder. Shapes provides sample records in each format, with every
// shape of value that the format can hold.
package testkit

import (
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// CompiledFor compiles a plan of windows of 1 s with mean and median.
func CompiledFor(t *testing.T, o planner.Options) *planner.Plan {
	t.Helper()
	plan, err := planner.Compile(Sample(func(p *spec.Pipeline) {
		p.Operations, p.Window.Size = []string{"mean", "median"}, time.Second
	}), o)
	if err != nil {
		t.Fatal(err)
	}
	return plan
}

// Event is one record: numbers and texts by path.
type Event struct {
	At      int64
	Numbers map[string]float64
	Rests   map[string]float64 // what Numbers lose of whole numbers
	Texts   map[string]string
	Arrays  map[string][]float64 // by a path with [*]
	// ArrayRests has what the elements of Arrays lose of whole numbers. An array that it lacks loses nothing.
	ArrayRests map[string][]float64
}

// BatchOf makes a batch of events of one partition, from an offset on, as a
// decoder of schemas that have the named fields would. The name of an array ends in [*], and the plan has to list it.
func BatchOf(plan *planner.Plan, id stream.Partition, offset int64, events []Event, fields ...string) *stream.Batch {
	source, _ := plan.SourceOf(id.Topic)
	l := plan.NewLayout(source)
	var all []stream.Field
	for _, f := range fields {
		if !stream.HasEvery(f) {
			all = append(all, stream.Field{Path: f, Name: f})
		}
	}
	findArray := func(path string) (stream.Field, bool) {
		return stream.Field{Path: path}, stream.HasEvery(path) && slices.Contains(fields, path)
	}
	for _, f := range plan.Select(source, all, findArray) {
		if err := l.Add(f); err != nil {
			panic(err)
		}
	}
	b := &stream.Batch{Partition: id, Next: offset + int64(len(events)), Fields: l.Fields, Numbers: make([][]float64, l.Numbers), Texts: make([][][]byte, l.Texts)}
	for i, e := range events {
		b.Offsets, b.Times, b.Schemas = append(b.Offsets, offset+int64(i)), append(b.Times, e.At), append(b.Schemas, 1)
		if slot := plan.Sources[source].Stamps; slot != planner.Absent { // An event has no Kafka timestamp.
			b.Numbers[slot] = append(b.Numbers[slot], math.NaN())
		}
		for _, c := range l.Columns {
			if c.Array != nil && c.Form == stream.Rest {
				rests := make([]float64, len(e.Arrays[c.Path]))
				copy(rests, e.ArrayRests[c.Path])
				b.Texts[c.Slot] = append(b.Texts[c.Slot], elementsOf(rests, c.Form))
				continue
			}
			if stream.HasEvery(c.Path) {
				b.Texts[c.Slot] = append(b.Texts[c.Slot], elementsOf(e.Arrays[c.Path], c.Form))
				continue
			}
			n, isNumber := e.Numbers[c.Path]
			text, isText := e.Texts[c.Path]
			switch c.Form {
			case stream.Presence:
				n = math.NaN()
				if isNumber || isText {
					n = 1
				}
				b.Numbers[c.Slot] = append(b.Numbers[c.Slot], n)
			case stream.Float:
				b.Numbers[c.Slot] = append(b.Numbers[c.Slot], 0)
			case stream.Number, stream.Boolean, stream.Seconds:
				if !isNumber {
					n = math.NaN()
				}
				b.Numbers[c.Slot] = append(b.Numbers[c.Slot], n)
			case stream.Rest:
				b.Numbers[c.Slot] = append(b.Numbers[c.Slot], e.Rests[c.Path])
			case stream.Text:
				var v []byte
				if isText {
					v = []byte(text)
				}
				b.Texts[c.Slot] = append(b.Texts[c.Slot], v)
			case stream.Key:
				var v []byte
				switch {
				case isText:
					v = stream.AppendKeyText(nil, text)
				case isNumber && e.Rests[c.Path] != 0:
					v = stream.AppendKeySum(nil, n, e.Rests[c.Path])
				case isNumber:
					v = stream.AppendKeyNumber(nil, n)
				}
				b.Texts[c.Slot] = append(b.Texts[c.Slot], v)
			}
		}
	}
	return b
}

// elementsOf writes numbers as a row of a column of elements, of the form Number or Key.
func elementsOf(numbers []float64, form stream.Form) (row []byte) {
	for _, v := range numbers {
		switch {
		case form != stream.Key:
			row = stream.AppendElementNumber(row, v)
		case v != v:
			row = stream.AppendElementText(row, nil)
		default:
			row = stream.AppendElementText(row, stream.AppendKeyNumber(nil, v))
		}
	}
	return row
}

// P0 is a partition of the sample's topic.
var P0 = stream.Partition{Topic: "mount-az", ID: 0}

// P1 is another one.
var P1 = stream.Partition{Topic: "mount-az", ID: 1}

// Sample is a valid spec, changed by f.
func Sample(f func(*spec.Pipeline)) spec.Pipeline {
	p := spec.Pipeline{
		Name:       "telemetry",
		Sources:    []spec.Source{{Path: "source", Topics: []string{"mount-*"}, Registry: "source"}},
		Start:      spec.Start{Kind: spec.StartEarliest},
		Window:     spec.Window{Size: time.Second},
		Operations: []string{"mean"}, MinSample: 2, SmallSample: spec.FirstValue,
		Idle: 10 * time.Second, MaxFuture: 5 * time.Minute, MaxReplay: 50_000_000, MaxGroups: 10_000,
		Late: spec.LateDrop, OnError: spec.OnErrorDeadLetter,
		Sink: spec.Sink{Topic: "{topic}-aggregated", Partitions: 4, Replication: -1, Create: true, Nulls: spec.NullsUnion},
	}
	if f != nil {
		f(&p)
	}
	return p
}

// Compiled compiles the sample, as f changes it.
func Compiled(t testing.TB, f func(*spec.Pipeline)) *planner.Plan {
	t.Helper()
	p, err := planner.Compile(Sample(f), planner.Options{})
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// FirstWork are the operations that most benchmarks compute.
var FirstWork = []string{"count", "min", "max", "mean", "stdev"}

// OfTopics changes a plan to that of topics t0, t1 and so on.
func OfTopics(change func(*spec.Pipeline)) func(*spec.Pipeline) {
	return func(p *spec.Pipeline) {
		p.Operations, p.Sources[0].Topics, p.MaxFuture = FirstWork, []string{"t*"}, math.MaxInt64/4
		if change != nil {
			change(p)
		}
	}
}

// Lay gives a batch the columns of a shard whose topic has n fields.
func Lay(plan *planner.Plan, b *stream.Batch, n int) {
	l := plan.NewLayout(0)
	for i := range n {
		if err := l.Add(stream.Field{Path: fmt.Sprint("v", i), Name: fmt.Sprint("v", i)}); err != nil {
			panic(err)
		}
	}
	b.Fields, b.Numbers, b.Texts = l.Fields, make([][]float64, l.Numbers), make([][][]byte, l.Texts)
}

// Bits tells results so that two texts are equal where all bits are.
func Bits(rs []stream.Result) string {
	var s strings.Builder
	for _, r := range rs {
		fmt.Fprint(&s, r.Start, r.End, r.Count, r.Sink, r.Key)
		for _, v := range slices.Concat(slices.Concat(r.Fields...), r.Aggregates) {
			fmt.Fprintf(&s, " %x", math.Float64bits(v))
		}
		for i, text := range r.Strings {
			if text != nil {
				fmt.Fprintf(&s, " %d:%q", i, text)
			}
		}
		for _, a := range r.Arrays {
			fmt.Fprintf(&s, " %d/%d:%x", a.Source, a.Index, a.Values)
		}
		if r.Lists != nil {
			fmt.Fprint(&s, " ", r.Lists)
		}
		s.WriteByte('\n')
	}
	return s.String()
}

// SteadyBatches gives a batch of so many rows of so many keys for each partition of a
// topic, at rate a second. They have ten fields, v0 and on.
func SteadyBatches(plan *planner.Plan, topic string, partitions, rows, keys int, rate int64) (all []stream.Batch) {
	r := rand.New(rand.NewPCG(1, 2))
	var fields []string
	for i := range 10 {
		fields = append(fields, fmt.Sprint("v", i))
	}
	for p := range partitions {
		var events []Event
		for i := range int64(rows) {
			e := Event{At: i * 1e9 / rate, Numbers: map[string]float64{"key": float64(r.IntN(max(keys, 1)))}}
			for _, f := range fields {
				e.Numbers[f] = r.NormFloat64()
			}
			events = append(events, e)
		}
		all = append(all, *BatchOf(plan, stream.Partition{Topic: topic, ID: int32(p)}, 0, events, fields...))
	}
	return all
}

// Parsed compiles the first pipeline of a spec in YAML.
func Parsed(t testing.TB, text string) *planner.Plan {
	t.Helper()
	p, ok := loaded.Load(text)
	if !ok {
		p, _ = loaded.LoadOrStore(text, load(t, text))
	}
	plan, err := planner.Compile(p.(spec.Pipeline), planner.Options{})
	if err != nil {
		t.Fatal(err)
	}
	return plan
}

// loaded has the pipelines of Parsed by text, because tests run the same specs again and again.
var loaded sync.Map

func load(t testing.TB, text string) spec.Pipeline {
	t.Helper()
	name := filepath.Join(t.TempDir(), "a.yaml")
	if err := os.WriteFile(name, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
	s, err := spec.Load([]string{name}, spec.Options{})
	if err != nil {
		t.Fatal(err)
	}
	return s.Pipelines[0]
}

// UnlessLate returns the error of a run with --until-end, or nil if that run has only dropped late records. Many tests
// send such records on purpose, and judge the results.
func UnlessLate(err error) error {
	if err == nil {
		return nil
	}
	for line := range strings.Lines(err.Error()) {
		if !strings.Contains(line, "came too late for windows that were already written") {
			return err
		}
	}
	return nil
}
