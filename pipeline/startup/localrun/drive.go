package localrun

import (
	"math"
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stages"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/windows/spans"
)

// This file plays the broker for one worker.

// driver gives a worker its partitions and batches. Every commit succeeds. It ignores requests to
// pause, which a worker allows.
type driver struct {
	*engine.Worker
	take    func(*engine.Commit) error
	fetch   engine.Fetch   // for the next poll
	marks   []stages.Mark  // for the next call of feed
	untiled []string       // for Fetch.Untiled
	instead []stream.Batch // what the worker got in place of the batches of fetch, since it reads records again
	next    map[stream.Partition]int64
	ends    map[stream.Partition]stream.End
	again   func([]engine.Offset) ([]stream.Batch, error) // reads records that have waited for their spans
}

// newDriver starts a worker. A shard must be whole, so it gets all partitions of the topics, which
// counts has. If it is not live, it begins in a backlog.
func newDriver(plan *planner.Plan, counts map[string]int32, ledger *spans.Ledger, now int64, live bool, take func(*engine.Commit) error) (*driver, error) {
	d := &driver{take: take, next: map[stream.Partition]int64{}, ends: map[stream.Partition]stream.End{}}
	d.Worker = engine.NewWorker(plan, d, true)
	synced, assigned := engine.Synced{Counts: counts}, engine.Assigned{}
	for topic, n := range counts {
		for i := range n {
			id := stream.Partition{Topic: topic, ID: i}
			d.next[id], synced.Owned = 0, append(synced.Owned, id)
			assigned.Positions = append(assigned.Positions, checkpoint.Position{
				Partition: id, Stop: stream.None, End: endAt(0, now, live), Incomplete: stream.None,
				CompleteFrom: new(int64(stream.None)), // Nothing came before the records of a rig.
				Checkpoint:   checkpoint.Checkpoint{Fingerprint: plan.Fingerprint, Largest: stream.None, CommittedThrough: stream.None, Skipped: stream.None, Forgotten: stream.None},
			})
		}
	}
	d.fetch = engine.Fetch{Now: now, Events: []engine.Event{synced, assigned}, Spans: spans.News{Ledger: ledger}}
	return d, d.Step()
}

// endAt returns where a partition ends that is read up to next: there if it is live, else far ahead.
func endAt(next, now int64, live bool) stream.End {
	if !live {
		next = math.MaxInt64 / 2
	}
	return stream.End{Stable: next, High: next, Asked: now}
}

// feed lets the worker poll once. It commits if that is due.
func (d *driver) feed(now int64, live bool, batches []stream.Batch, news spans.News) error {
	for id, next := range d.next {
		d.ends[id] = endAt(next, now, live)
	}
	for i := range batches {
		b := &batches[i]
		b.End, d.next[b.Partition] = endAt(b.Next, now, live), b.Next
	}
	d.fetch, d.instead = engine.Fetch{Now: now, Ends: d.ends, Batches: batches, Spans: news, Marks: d.marks, Untiled: d.untiled}, nil
	d.marks = nil
	err := d.Step()
	for i := range d.instead {
		copyDuplicates(&d.instead[i], batches)
	}
	return err
}

// copyDuplicates gives some batches the duplicates of another one with the same records.
func copyDuplicates(from *stream.Batch, to []stream.Batch) {
	for _, row := range from.Duplicates {
		first, _ := slices.BinarySearch(from.Offsets, from.Offsets[row])
		for i := range to {
			if at, found := slices.BinarySearch(to[i].Offsets, from.Offsets[row]); found && to[i].Partition == from.Partition {
				to[i].Duplicates = append(to[i].Duplicates, row+int32(at-first))
			}
		}
	}
}

// finish closes the windows that are open, and commits everything.
func (d *driver) finish() error {
	d.fetch = engine.Fetch{Now: d.fetch.Now, Events: []engine.Event{engine.Ended{}}}
	if err := d.Step(); err != nil {
		return err
	}
	return d.Worker.Flush()
}

// Poll implements engine.Client.
func (d *driver) Poll(r engine.Request) (engine.Fetch, error) {
	if len(r.Again) == 0 {
		return d.fetch, nil
	}
	f := d.fetch
	again, err := d.again(r.Again)
	f.Batches = append(slices.DeleteFunc(slices.Clone(f.Batches), func(b stream.Batch) bool {
		return slices.ContainsFunc(r.Again, func(o engine.Offset) bool { return o.Partition == b.Partition })
	}), again...)
	d.instead = f.Batches
	return f, err
}

// Commit implements engine.Client.
func (d *driver) Commit(c *engine.Commit) (bool, error) {
	err := d.take(c)
	return err == nil, err
}

// drive runs a worker over batches that all arrive at once, and then closes every window.
func drive(plan *planner.Plan, now int64, batches []stream.Batch, take func(*engine.Commit)) (*engine.Worker, error) {
	return driveWitnessed(plan, now, batches, nil, take)
}

// driveWitnessed is like drive, and shows the rows to a witness unless that is nil.
func driveWitnessed(
	plan *planner.Plan, now int64, batches []stream.Batch, witness engine.Witness, take func(*engine.Commit),
) (*engine.Worker, error) {
	counts := map[string]int32{}
	for _, b := range batches {
		counts[b.Partition.Topic] = max(counts[b.Partition.Topic], b.Partition.ID+1)
	}
	d, err := newDriver(plan, counts, oneSpan(plan, batches), now, false, func(c *engine.Commit) error { take(c); return nil })
	if err == nil && witness != nil {
		d.Worker.SetWitness(witness)
	}
	if err == nil {
		err = d.feed(now, false, batches, spans.News{})
	}
	if err == nil {
		err = d.finish()
	}
	return d.Worker, err
}
