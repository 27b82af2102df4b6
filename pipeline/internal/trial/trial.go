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
	"slices"
	"time"

	"github.com/aggrun/aggrun/pipeline/internal/engine"
	"github.com/aggrun/aggrun/pipeline/internal/planner"
	"github.com/aggrun/aggrun/pipeline/internal/stream"
	"github.com/aggrun/aggrun/pipeline/records"
	"github.com/aggrun/aggrun/spec"
	"github.com/twmb/franz-go/pkg/kgo"
)

// Input is what a plan is tried on.
type Input struct {
	Topics []Topic
	Serde  *records.Serde // a new one of the plan, for this trial alone; it needs no registry for sinks
	Now    time.Time      // the clock, for max_future
}

// Topic is a source topic of the plan, and some of its records.
type Topic struct {
	Name       string
	Partitions int
	Records    []*kgo.Record // those of each partition in offset order; they are not changed
}

// Outcome is what a plan made of the records.
type Outcome struct {
	Counts                     // of all topics
	Topics   map[string]Counts // of each
	FirstBad stream.DeadLetter // without its record; set if Bad is not 0
	Sinks    map[string]*Sink
}

// Counts say what happened to records. A record without a value is in none of them.
type Counts struct {
	Used     int64 // in at least one window
	Filtered int64 // left out by where, or deletions
	Bad      int64 // cannot be used, whatever on_error does with them
}

// Records is the number of records that were tried.
func (c Counts) Records() int64 { return c.Used + c.Filtered + c.Bad }

func (c Counts) plus(f engine.Fates) Counts {
	return Counts{c.Used + f.Aggregated, c.Filtered + f.Filtered + f.Deleted, c.Bad + f.Bad}
}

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
	batches, err := decode(ctx, in)
	if err != nil {
		return nil, err
	}
	o := &Outcome{Topics: map[string]Counts{}, Sinks: newSinks(plan, batches)}
	if len(batches) == 0 {
		return o, nil
	}
	worker, err := drive(&lenient, in.Now.UnixNano(), batches, o.take)
	if err != nil {
		return nil, err
	}
	for id, counts := range worker.Totals() {
		o.Counts, o.Topics[id.Topic] = o.plus(counts.Records()), o.Topics[id.Topic].plus(counts.Records())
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

func decode(ctx context.Context, in Input) (batches []stream.Batch, err error) {
	serde, partitions := in.Serde, map[string]int{}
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
