// Package trial runs some records through a plan, with the real decoders and the real engine but
// without a broker. It writes nothing, and asks registries only for writer schemas.
//
//	plan, records -> Run -> Outcome: what happened to the records, and the results of each sink
//
// All records arrive at once, and then every window closes. So no record is late, and the first
// and the last windows may have fewer records than in a real run.
package trial

import (
	"context"
	"log/slog"
	"slices"
	"time"

	"github.com/aggrun/aggrun/pipeline/internal/engine"
	"github.com/aggrun/aggrun/pipeline/internal/planner"
	"github.com/aggrun/aggrun/pipeline/internal/stream"
	"github.com/aggrun/aggrun/pipeline/records"
	"github.com/aggrun/aggrun/pipeline/registry"
	"github.com/aggrun/aggrun/spec"
	"github.com/twmb/franz-go/pkg/kgo"
)

// Input is what a plan is tried on.
type Input struct {
	Topics     []Topic
	Registries []*registry.Client // by source of the plan; nil for plain JSON
	Keys       *registry.Client   // of Avro keys beside plain JSON; may be nil
	Now        time.Time          // the clock, for max_future
}

// Topic is a source topic of the plan, and some of its records.
type Topic struct {
	Name       string
	Partitions int
	Records    []*kgo.Record // those of each partition in offset order; they are not changed
}

// Outcome is what a plan made of the records. A record without a value is in none of the counts.
type Outcome struct {
	Used     int64 // records in at least one window
	Filtered int64 // left out by where, or deletions
	Bad      int64 // cannot be used, whatever on_error does with them

	FirstBad stream.DeadLetter // without its record; set if Bad is not 0
	Sinks    map[string]*Sink
}

// Records is the number of records that were tried.
func (o *Outcome) Records() int64 { return o.Used + o.Filtered + o.Bad }

// Results is the number of results in all sinks.
func (o *Outcome) Results() (n int) {
	for _, s := range o.Sinks {
		n += len(s.Results)
	}
	return n
}

// Run tries a plan. The error is a stream.Stop if the records would stop the pipeline for another
// reason than on_error: fail. Any other error is a registry's.
func Run(ctx context.Context, plan *planner.Plan, in Input) (*Outcome, error) {
	lenient := *plan
	lenient.Spec.OnError = spec.OnErrorDeadLetter
	batches, err := decode(ctx, &lenient, in)
	if err != nil {
		return nil, err
	}
	o := &Outcome{Sinks: newSinks(plan, batches)}
	if len(batches) == 0 {
		return o, nil
	}
	worker, err := drive(&lenient, in.Now.UnixNano(), batches, o.take)
	if err != nil {
		return nil, err
	}
	for _, counts := range worker.Totals() {
		fates := counts.Records()
		o.Used, o.Filtered, o.Bad = o.Used+fates.Aggregated, o.Filtered+fates.Filtered+fates.Deleted, o.Bad+fates.Bad
	}
	return o, nil
}

// take keeps what a commit would write.
func (o *Outcome) take(c *engine.Commit) {
	for i := range c.Results {
		o.Sinks[c.Results[i].Sink].add(&c.Results[i])
	}
	if len(c.DeadLetters) > 0 && o.FirstBad.Reason == "" {
		o.FirstBad = c.DeadLetters[0]
		o.FirstBad.Record = nil
	}
}

// batchRecords is the most records in a batch. A records.Buffer holds no more.
const batchRecords = 4096

func decode(ctx context.Context, plan *planner.Plan, in Input) (batches []stream.Batch, err error) {
	serde := records.New(plan, in.Registries, nil, slog.New(slog.DiscardHandler))
	serde.PlainKeys = in.Keys
	partitions := map[string]int{}
	for _, t := range in.Topics {
		partitions[t.Name] = t.Partitions
	}
	serde.Count = func(topic string) int { return partitions[topic] }
	for _, t := range in.Topics {
		for id, all := range byPartition(t.Records) {
			for some := range slices.Chunk(all, batchRecords) {
				var to records.Buffer
				to.Reserve(len(some))
				if err := serde.Decode(ctx, stream.Partition{Topic: t.Name, ID: int32(id)}, some, &to); err != nil {
					return nil, err
				}
				batches = append(batches, to.Batches...)
			}
		}
	}
	return batches, nil
}

// byPartition returns the records of each partition, by its number.
func byPartition(all []*kgo.Record) (parts [][]*kgo.Record) {
	for _, r := range all {
		for int(r.Partition) >= len(parts) {
			parts = append(parts, nil)
		}
		parts[r.Partition] = append(parts[r.Partition], r)
	}
	return parts
}
