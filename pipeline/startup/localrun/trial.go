// Package localrun runs records through plans with the real decoders and the real engine, but without a broker. It writes
// nothing to a cluster. There are two ways to use it:
//
//	plan, records -> Run -> Outcome: what happened to the records, and the results for each sink
//	plans -> NewRig; records -> Rig.Arrive or Rig.Feed -> encoded results, and late and bad records
//
// Run, in this file, tries a plan on recent records of its topics, for `aggrun plan` and for the check of a new version
// at startup. It asks registries only for writer schemas. All records arrive at once, and then every window is closed.
// As a result, records can only be late for session windows, and the first and last windows may have fewer records than
// in a real run.
//
// A Rig (rig.go) is for `aggrun test` and `aggrun eval`. Its records arrive one after another on a virtual clock, and
// its schema registry is in memory. It also passes the results of one pipeline on to the pipelines that read its sink.
package localrun

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/core/conversions"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format/records"
	"github.com/aggrun/aggrun/spec"
	"github.com/twmb/franz-go/pkg/kgo"
)

// Input is what a plan is tried on.
type Input struct {
	Topics []Topic
	Serde  *records.Serde // a new one of the plan, for this trial alone; it needs no registry for sinks
	Now    time.Time      // the clock, for max_future

	// OnResult, if it is not nil, gets each result that would be written, with its record. Both are valid during the call.
	// Serde then needs a registry for sinks.
	OnResult func(*stream.Result, *kgo.Record)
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
	Sinks    map[string]*Sink  // with all results, whatever having and top say
	LeftOut  int               // how many of these results having and top leave out
	Symptoms []finding.Finding // of event times, counters, gauges, lookups, conversions, missing operands and small samples

	// Stragglers counts, by topic, the used records that are too far behind an earlier one for a live run (disorder.go).
	Stragglers map[string]int64
}

// Counts say what happened to records. A record without a value is in none of them.
type Counts struct {
	Used      int64 // in at least one window
	Filtered  int64 // left out by where, or deletions
	Bad       int64 // cannot be used, whatever on_error does with them
	Late      int64 // for sessions, which the order in a partition decides
	Duplicate int64 // by source.unique
}

// Records is the number of records that were tried.
func (c Counts) Records() int64 { return c.Used + c.Filtered + c.Bad + c.Late + c.Duplicate }

func (c Counts) plus(f engine.Outcomes) Counts {
	return Counts{c.Used + f.Aggregated + f.Outside, c.Filtered + f.Filtered + f.Deleted, c.Bad + f.Bad, c.Late + f.Late, c.Duplicate + f.Duplicate}
}

// Results is the number of results that would be written to all sinks.
func (o *Outcome) Results() (n int) {
	for _, s := range o.Sinks {
		n += len(s.Results)
	}
	return n - o.LeftOut
}

// Run tries a plan. The error is a stream.Stop if the records would stop the pipeline for another
// reason than on_error: fail. Any other error is a registry's.
func Run(ctx context.Context, plan *planner.Plan, in Input) (*Outcome, error) {
	lenient := plan.With(func(size *planner.Plan) { size.Spec.OnError = spec.OnErrorDeadLetter })
	var ancient ancientTimes
	in.Serde.Problems = &ancient
	batches, err := decode(ctx, in)
	if err != nil {
		return nil, err
	}
	o := &Outcome{Topics: map[string]Counts{}, Sinks: newSinks(plan, batches)}
	if len(batches) == 0 {
		return o, nil
	}
	o.Stragglers = map[string]int64{}
	allowed := max(plan.Spec.Window.Grace, plan.Spec.Updates.Revise)
	witness := &stragglers{allowed: allowed, now: in.Now, newest: Newest{}, byTopic: o.Stragglers}
	w, err := driveWitnessed(withAllResults(lenient), in.Now.UnixNano(), batches, witness, func(c *engine.Commit) {
		o.take(c)
		if !plan.LeavesOutResults() { // Otherwise, countLeftOut shows those that remain.
			in.show(ctx, c.Results)
		}
	})
	if err != nil {
		return nil, err
	}
	o.Symptoms = slices.Concat(ancient, w.FinalSymptoms())
	o.Symptoms = append(o.Symptoms, becameStrings(plan, batches)...)
	converted := conversions.New(plan)
	for i := range batches {
		o.Symptoms = append(o.Symptoms, plan.CheckDismissed(&batches[i])...)
		for _, c := range converted.Look(&batches[i]) {
			o.Symptoms = append(o.Symptoms, c.Finding())
		}
		converted.CountLeftOut(&batches[i])
	}
	o.Symptoms = append(o.Symptoms, converted.LeftOutNotes()...)
	for id, counts := range w.Totals() {
		o.Counts, o.Topics[id.Topic] = o.plus(counts.Records()), o.Topics[id.Topic].plus(counts.Records())
	}
	if err := o.countLeftOut(ctx, lenient, in); err != nil {
		return nil, err
	}
	return o, nil
}

// show encodes results for OnResult. It skips those that cannot be encoded, since the checks of startup report why.
func (in Input) show(ctx context.Context, results []stream.Result) {
	var out records.Outgoing
	for i := 0; i < len(results) && in.OnResult != nil; i++ { // One at a time, because hundreds may have a megabyte each.
		if in.Serde.Encode(ctx, results[i:i+1], &out) == nil {
			in.OnResult(&results[i], out.All[0])
		}
	}
}

// ancientTimes collects the warnings of a serde about event times that seem to be unset. The serde only mentions times
// that may be historical, and its other warnings are left to the checks of startup.
type ancientTimes []finding.Finding

func (a *ancientTimes) Observe(found ...finding.Finding) {
	for _, f := range found {
		if f.Code == finding.TimesAncient {
			f.Message = f.Text() // The formats of plan print only the message.
			f.Action = ""
			*a = append(*a, f)
		}
	}
}

func (*ancientTimes) Mention(...finding.Finding) {}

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

// BatchRecords is the most records in a batch. A records.Buffer holds no more.
const BatchRecords = 4096

func decode(ctx context.Context, in Input) (batches []stream.Batch, err error) {
	partitions := map[string]int{}
	var all []*kgo.Record
	for _, t := range in.Topics {
		partitions[t.Name], all = t.Partitions, append(all, t.Records...)
	}
	in.Serde.Count = func(topic string) int { return partitions[topic] }
	return decodeAll(ctx, in.Serde, all, nil)
}

// decodeAll adds batches with memory of their own, for records of any partitions.
func decodeAll(ctx context.Context, serde *records.Serde, all []*kgo.Record, batches []stream.Batch) ([]stream.Batch, error) {
	parts := map[stream.Partition][]*kgo.Record{}
	for _, r := range all {
		id := stream.Partition{Topic: r.Topic, ID: r.Partition}
		parts[id] = append(parts[id], r)
	}
	for _, id := range slices.SortedFunc(maps.Keys(parts), stream.Partition.Compare) {
		for some := range slices.Chunk(parts[id], BatchRecords) {
			var to records.Buffer
			to.Reserve(len(some))
			if err := serde.Decode(ctx, id, some, &to); err != nil {
				return nil, err
			}
			batches = append(batches, to.Batches...)
		}
	}
	return batches, nil
}
