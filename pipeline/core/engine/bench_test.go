package engine

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/windows"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/spec"
)

// The cost of a record in the core, from columns to windows, with 10 doubles at 1 kHz in one
// partition: BenchmarkApply/WORK, ns a record.
func BenchmarkApply(b *testing.B) {
	first := []string{"count", "min", "max", "mean", "stdev"}
	for _, c := range []struct {
		name   string
		rate   int64 // records a second
		keys   int
		change func(*spec.Pipeline)
	}{
		{"first", 1000, 0, func(p *spec.Pipeline) { p.Operations = first }},
		{"small", 10, 0, func(p *spec.Pipeline) { p.Operations = first }},
		{"quartiles", 1000, 0, func(p *spec.Pipeline) {
			p.Operations = []string{"min", "q1", "mean", "median", "stdev", "q3", "max"}
		}},
		{"groups", 10_000, 100, func(p *spec.Pipeline) { p.Operations, p.GroupBy = first, []string{"key"} }},
		{"hopping", 1000, 0, func(p *spec.Pipeline) {
			p.Operations, p.Window = first, spec.Window{Size: 10 * time.Second, Advance: time.Second}
		}},
		{"where", 1000, 0, func(p *spec.Pipeline) {
			p.Operations = first
			p.Sources[0].Where = "v0 > -50"
			p.Sources[0].Derive = []spec.Named{{Name: "norm", Text: "hypot(v0, v1)"}}
			p.Aggregates = []spec.Named{{Name: "spread", Text: "max(v0) - min(v0)"}}
		}},
	} {
		b.Run(c.name, func(b *testing.B) { benchmarkApply(b, testkit.Compiled(b, c.change), c.rate, c.keys) })
	}
}

func benchmarkApply(b *testing.B, plan *planner.Plan, rate int64, keys int) {
	const rows = 10_000
	events, fields := noise(rows, 1e9/rate, keys, 0)
	id := stream.Partition{Topic: "mount-az", ID: 0}
	batch := testkit.BatchOf(plan, id, 0, events, fields...)
	sh := newShard(newCommon(plan, windows.NewStore(plan)), "s", "s")
	sh.restore(checkpoint.Position{Partition: id, Stop: stream.None, Checkpoint: checkpoint.Checkpoint{Largest: stream.None, CommittedThrough: stream.None, Skipped: stream.None, Forgotten: stream.None}}, 0)
	b.ReportAllocs()
	rounds := rounds{}
	for b.Loop() {
		rounds.next()
		if err := sh.applyBatch(sh.partitions[0], batch, 1e18); err != nil {
			b.Fatal(err)
		}
		sh.advanceClosedThrough(0)
		sh.closeByWatermark(sh.partitions[0].progress.largestTime)
		sh.store.ResetResults()
		sh.commitAll()
		for i := range batch.Offsets {
			batch.Offsets[i] += rows
			batch.Times[i] += rows * 1e9 / rate
		}
		batch.Next += rows
	}
	rounds.report(b, rows)
}

// rounds measures the rounds of a benchmark. On a busy machine the fastest one tells more than
// their mean, since other work can only make a round slower.
type rounds struct {
	began time.Time
	least time.Duration
}

func (r *rounds) next() {
	now := time.Now()
	if took := now.Sub(r.began); !r.began.IsZero() && (r.least == 0 || took < r.least) {
		r.least = took
	}
	r.began = now
}

// report gives the mean and the least time for each of the records of a round.
func (r *rounds) report(b *testing.B, records int) {
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*records), "ns/record")
	b.ReportMetric(float64(r.least.Nanoseconds())/float64(records), "least-ns/record")
}

// noise makes events every step ns, with ten fields about an offset, and as many keys as keys
// says; 0 means no key.
func noise(rows, step int64, keys int, offset float64) (events []testkit.Event, fields []string) {
	r := rand.New(rand.NewPCG(1, 2))
	for i := range 10 {
		fields = append(fields, fmt.Sprint("v", i))
	}
	for i := range rows {
		e := testkit.Event{At: i * step, Numbers: map[string]float64{}}
		for _, f := range fields {
			e.Numbers[f] = offset + r.NormFloat64()
		}
		if keys > 0 {
			e.Numbers["key"] = float64(r.IntN(keys))
		}
		events = append(events, e)
	}
	return events, fields
}

// The cost of a record if each of four partitions, at 2.5 kHz, has 100 groups. The pieces are as
// a client reads them, and every hundred records give a result of four group states. The noise
// is about 0, or about an offset: BenchmarkGroups/OFFSET, ns a record.
func BenchmarkGroups(b *testing.B) {
	const rows, step = 4000, 400_000
	for _, offset := range []float64{0, 20} {
		b.Run(fmt.Sprint(offset), func(b *testing.B) {
			plan := testkit.Compiled(b, func(p *spec.Pipeline) { p.Operations, p.GroupBy = testkit.FirstWork, []string{"key"} })
			events, fields := noise(rows, step, 100, offset)
			applyToFourPartitions(b, plan, events, fields, step)
		})
	}
}

// The cost of a record if a window of 1 s has ten of them, from four partitions, ns.
func BenchmarkSmall(b *testing.B) {
	const rows, step = 4000, 400_000_000
	plan := testkit.Compiled(b, func(p *spec.Pipeline) { p.Operations = testkit.FirstWork })
	events, fields := noise(rows, step, 0, 20)
	applyToFourPartitions(b, plan, events, fields, step)
}

// applyToFourPartitions measures a shard whose partitions each get the same events, which are step nanoseconds apart.
func applyToFourPartitions(b *testing.B, plan *planner.Plan, events []testkit.Event, fields []string, step int64) {
	rows := int64(len(events))
	sh := emptyShard(plan, 4)
	batch := testkit.BatchOf(plan, sh.partitions[0].ID, 0, events, fields...)
	b.ReportAllocs()
	rounds := rounds{}
	for b.Loop() {
		rounds.next()
		for _, p := range sh.partitions {
			if err := sh.applyBatch(p, batch, 1e18); err != nil {
				b.Fatal(err)
			}
		}
		sh.closeByWatermark(sh.partitions[0].progress.largestTime)
		sh.store.ResetResults()
		sh.commitAll()
		for i := range batch.Offsets {
			batch.Offsets[i] += rows
			batch.Times[i] += rows * step
		}
		batch.Next += rows
	}
	rounds.report(b, 4*len(events))
}
