package months

import (
	"errors"
	"fmt"
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/state"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/startup/openwindows"
	"github.com/aggrun/aggrun/pipeline/verify/simulation/invariants"
	"github.com/aggrun/aggrun/pipeline/verify/simulation/trace"
)

// This file has the broker, and the process that runs a worker on it.

// Kafka's default for offsets, and aggrun's for the state topic.
const offsetRetention, stateRetention = 7 * day, 14 * day

// broker has the source, the group's commits and the state topic. It hands results to the judge.
type broker struct {
	savedTables map[state.Pointer]*tablesInUse // by snapshot

	*source
	dice
	*diary
	judge     *judge
	retention int64 // of the source
	faulty    bool
	mark      checkpoint.TopicMark // of the source topics
	commits   map[stream.Partition]checkpoint.Committed
	used      map[string]int64 // when a worker last ran with each topic
	state.Memory
	stateEnds []stateEnd

	runsOlderRelease bool
	byOlderRelease   map[string]bool // the metadata that such a release has committed

	invariants *invariants.Monitor
}

// stateEnd is where the state topic ended at a time.
type stateEnd struct{ at, offset int64 }

// expire removes old state and offsets, and reports whether there were such offsets.
func (b *broker) expire() (offsets bool) {
	for len(b.stateEnds) > 0 && b.stateEnds[0].at < b.now-stateRetention {
		b.Trim(b.stateEnds[0].offset)
		b.stateEnds = b.stateEnds[1:]
	}
	for id := range b.commits {
		if b.used[id.Topic] < b.now-offsetRetention {
			delete(b.commits, id)
			offsets = offsets || id.Topic == firstTopic
		}
	}
	return offsets
}

// committed returns the group's commits of some partitions.
func (b *broker) committed(ids []stream.Partition) map[stream.Partition]checkpoint.Committed {
	all := map[stream.Partition]checkpoint.Committed{}
	for _, id := range ids {
		c, ok := b.commits[id]
		if !ok {
			c.Offset = -1
		}
		c.Topic = b.mark
		all[id] = c
	}
	return all
}

// process is the client of one worker, which owns all partitions.
type process struct {
	tables tablesInUse

	*broker
	*deployment
	origin       checkpoint.Origin
	worker       *engine.Worker
	layouts      []*planner.Layout // by source
	described    bool              // the layout of the first topic has the fields of the schema
	owned        []stream.Partition
	events       []engine.Event
	next         map[stream.Partition]int64
	reading      map[stream.Partition]bool
	active       bool // the last step has read or written something
	hasCommitted bool
}

var errKilled = errors.New("killed")

func (b *broker) newProcess(d *deployment, origin checkpoint.Origin) *process {
	p := &process{broker: b, deployment: d, origin: origin, next: map[stream.Partition]int64{}, reading: map[stream.Partition]bool{}}
	for source := range d.plan.Spec.Sources {
		p.layouts = append(p.layouts, d.plan.NewLayout(source))
	}
	p.worker = engine.NewWorker(d.plan, p, false)
	return p
}

func (d *deployment) sourceOf(topic string) int {
	source, _ := d.plan.SourceOf(topic)
	return source
}

func (p *process) layout(topic string) *planner.Layout { return p.layouts[p.sourceOf(topic)] }

// logsOnly is a broker whose state topic cannot be read.
type logsOnly struct {
	*source
	checkpoint.Retainer
}

// check asks what a start asks before it joins the group. It loads no state.
func (p *process) check() error {
	ids, origin := p.partitions(p.topics()...), p.origin
	origin.State = new(p.Extent())
	if err := p.plan.CheckTakeover(ids, p.committed(ids), origin, logsOnly{p.source, p.broker}); err != nil {
		return err
	}
	ids = slices.DeleteFunc(ids, func(id stream.Partition) bool { _, ok := p.commits[id]; return !ok })
	positions, err := p.plan.Locate(ids, p.committed(ids), origin, logsOnly{p.source, p.broker})
	if err != nil {
		return err
	}
	p.invariants.CheckPositions(positions)
	return nil
}

// assign gives the worker the partitions that it does not have yet, and returns their positions.
func (p *process) assign() ([]checkpoint.Position, error) {
	all, counts := p.partitions(p.topics()...), map[string]int32{}
	for _, id := range all {
		counts[id.Topic]++
	}
	added := slices.DeleteFunc(slices.Clone(all), func(id stream.Partition) bool { return slices.Contains(p.owned, id) })
	positions, err := p.plan.Locate(added, p.committed(all), p.origin, p.broker)
	if err != nil {
		return nil, err
	}
	reads := func(topic string) bool { return counts[topic] > 0 }
	openwindows.WarnOfLeavers(p.plan, openwindows.Start{Positions: positions, Commits: p.commits, Reads: reads})
	p.invariants.CheckPositions(positions)
	p.tables.own = &p.table
	p.judge.tables = &p.tables
	for i := range positions {
		p.next[positions[i].Partition] = positions[i].First()
		for size, pos := range positions[i].Sizes() {
			p.restoreTables(size, pos)
			if err := p.restore(pos); err != nil {
				return nil, err
			}
		}
	}
	p.owned, p.events = all, append(p.events, engine.Synced{Owned: all, Counts: counts}, engine.Assigned{Positions: positions})
	return positions, nil
}

// restore tells the layout of the fields that stored state has.
func (p *process) restore(pos *checkpoint.Position) error {
	layout := p.layout(pos.Topic)
	if pos.Carry != nil {
		if err := layout.Remember(pos.Carry.Table.Fields(p.sourceOf(pos.Topic))); err != nil {
			return err
		}
	}
	if pos.Fields = slices.Clip(layout.Fields); pos.Snapshot == nil {
		return nil
	}
	_, err := layout.Restore(pos.Snapshot.Layout)
	pos.Snapshot.Fields = slices.Clip(layout.Fields)
	return err
}

func (p *process) Poll(r engine.Request) (engine.Fetch, error) {
	if p.faulty && p.oneIn(20) {
		return engine.Fetch{}, errKilled
	}
	f := engine.Fetch{Now: p.now, Events: p.events, Saves: true, Ends: map[stream.Partition]stream.End{}}
	for _, u := range r.Save {
		pointer, links := u.Links(p.layout(u.Partition.Topic).Stored(), p.Extent(), p.now)
		p.Append(links...)
		p.savedTables[pointer] = &p.tables
		trace.State(p.trace, links)
		f.Saved = append(f.Saved, engine.Saved{Upload: u, Pointer: pointer})
	}
	for _, id := range r.Resume {
		p.reading[id] = true
	}
	for _, id := range r.Pause {
		p.reading[id] = false
	}
	for _, id := range r.Ends {
		f.Ends[id] = p.end(id)
	}
	err := p.fetch(&f)
	f.State, p.events, p.active = p.Extent(), nil, len(f.Batches)+len(f.Saved)+len(f.Events) > 0
	return f, err
}

func (p *process) fetch(f *engine.Fetch) error {
	for _, id := range p.owned {
		from, to := p.next[id], p.end(id).High
		if !p.reading[id] || from >= to {
			continue
		}
		if from < p.logs[id].start {
			return fmt.Errorf("%v is read from offset %d, and begins at %d", id, from, p.logs[id].start)
		}
		if p.faulty {
			to -= p.Int64N(to - from)
		}
		if err := p.describe(); err != nil {
			return err
		}
		f.Batches, p.next[id] = append(f.Batches, p.batch(id, from, to)), to
	}
	return nil
}

// describe adds the fields that have operations to the layout, as the first record's schema does.
func (p *process) describe() (err error) {
	if p.described {
		return nil
	}
	p.described = true
	for _, o := range p.outputs {
		if o.ofField {
			err = errors.Join(err, p.layout(firstTopic).Add(stream.Field{Path: o.field, Name: o.field}))
		}
	}
	return err
}

const leadingRows = "a row whose time field is ahead of its timestamp"

// batch decodes the records in [from, to).
func (p *process) batch(id stream.Partition, from, to int64) stream.Batch {
	l := p.layout(id.Topic)
	records := slices.DeleteFunc(slices.Clone(p.logs[id].records[from:to]), (*record).isRowless)
	b := stream.Batch{
		Partition: id, Next: to, End: p.end(id), Fields: slices.Clip(l.Fields), Numbers: make([][]float64, l.Numbers), Texts: make([][][]byte, l.Texts),
		Schemas: make([]int32, len(records)), Record: func(int) any { return nil },
	}
	for offset := from; offset < to; offset++ {
		r := p.logs[id].records[offset]
		p.noteFaultOfRecord(r)
		if r.isRowless() {
			b.Bad = append(b.Bad, p.decodeRowless(r, offset))
		} else {
			b.Offsets = append(b.Offsets, offset)
			b.Times = append(b.Times, r.eventTime(p.timed))
		}
	}
	for row, r := range records {
		if p.timed && stream.Leads(r.measured, r.stamp) {
			b.Leading = append(b.Leading, row)
			p.seen[leadingRows]++
		}
	}
	for _, c := range l.Columns {
		if c.Form == stream.Key {
			for _, r := range records {
				b.Texts[c.Slot] = append(b.Texts[c.Slot], stream.AppendKeyNumber(nil, r.field(c.Path)))
			}
			continue
		}
		if b.Numbers[c.Slot] = make([]float64, len(records)); c.Form != stream.Rest && c.Form != stream.Float {
			for i, r := range records {
				b.Numbers[c.Slot][i] = r.field(c.Path)
			}
		}
	}
	return b
}

func (p *process) Commit(c *engine.Commit) (bool, error) {
	p.note("tries a commit")
	trace.Commit(p.trace, c)
	p.invariants.CheckCommit(c)
	p.Append(c.State...)
	switch p.active = true; {
	case p.faulty && p.oneIn(6):
		p.count("an aborted commit")
		return false, nil
	case p.faulty && p.oneIn(12):
		return false, errKilled
	}
	for _, o := range c.Offsets {
		p.store(o.Partition, o.At, o.Metadata)
		for i, records := o.At-1, p.logs[o.Partition].records; i >= 0 && !records[i].read; i-- {
			records[i].read = true
		}
	}
	p.hasCommitted = true
	if err := p.judge.take(p.deployment, p.layout(firstTopic).Fields, c.Results); err != nil {
		return false, err
	}
	if err := p.judgeUpdates(c); err != nil {
		return false, err
	}
	if p.faulty && p.oneIn(12) {
		return false, errKilled
	}
	return true, nil
}

// Retention makes the broker a checkpoint.Retainer, as the logs of a real cluster are.
func (b *broker) Retention(string) int64 { return b.retention }
