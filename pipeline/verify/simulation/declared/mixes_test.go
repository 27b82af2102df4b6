package declared

import (
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// This file adds further features of the spec, and mishaps, to a schedule. It has dice of its own, so that a part
// of the seeds keeps a plain schedule.

type mixes struct {
	byPartition bool  // shard: partition
	follows     bool  // an aggregate follows series
	drops       bool  // late: drop
	oneUnique   bool  // only the first version of the spec has unique
	start       int64 // the time at which the pipeline starts, or 0
	offsets     int   // about how many bytes the offsets of a commit have; 0: any number
	lossAt      int64 // when the group loses its offsets, or 0
	anewAt      int64 // when topic a is deleted and created again, or 0
}

const (
	offsetsLost = "lost offsets"
	startGiven  = "lost offsets under shard: partition"
	recreated   = "recreated topics"
	truncated   = "spans that are skipped because a log is truncated"
	beforeStart = "spans before the start"
	deltas      = "results with functions of series"
)

// mix draws the features and mishaps. Under shard: partition, the time at which the offsets are lost comes from separate
// dice, so that the seeds which have failed keep their other draws.
func (w *world) mix(d, separate dice) {
	if d.oneIn(3) {
		return
	}
	// The spec refuses shard: partition with window.empty.
	w.byPartition = d.oneIn(4) && !w.empty
	if d.oneIn(5) {
		when := d
		if w.byPartition {
			when = separate
		}
		w.lossAt = epoch + when.upTo(w.end-epoch)
	}
	if d.oneIn(5) {
		w.anewAt = epoch + d.upTo(w.end-epoch)
	}
	if d.oneIn(5) {
		w.start = epoch + d.upTo(30*second)
	}
	if d.oneIn(4) {
		w.offsets = 1 + d.IntN(1000)
	}
	w.follows = d.oneIn(3)
	w.drops = d.oneIn(4)
	w.oneUnique = d.oneIn(3) && w.within > 0
	if id := w.ids[d.IntN(len(w.ids))]; d.oneIn(5) {
		w.removed[id] = d.Int64N(int64(len(w.logs[id])/3 + 1))
		w.markDuplicates()
	}
}

func (m *mixes) applyTo(p *spec.Pipeline, version int) {
	if m.byPartition {
		p.Shard = spec.ShardPartition
		p.GroupBy = append(p.GroupBy, "$topic", "$partition")
	}
	if m.follows {
		p.Series = []string{"p"}
		p.Aggregates = append(p.Aggregates, spec.Named{Name: "moved", Text: "delta(x)"})
	}
	if m.drops {
		p.Late = spec.LateDrop
	}
	if m.oneUnique && version > 0 {
		p.Sources[0].Unique = nil
	}
	if m.start != 0 {
		p.Start = spec.Start{Kind: spec.StartTime, Time: time.Unix(0, m.start)}
	}
}

// lastRemoved returns when the last record that retention has removed was appended.
func (w *world) lastRemoved() (at int64) {
	for id, n := range w.removed {
		if n > 0 {
			at = max(at, w.logs[id][n-1].appended)
		}
	}
	return at
}

// suffer makes the mishaps happen whose time has come. Both workers start again after each.
func (s *schedule) suffer() error {
	switch {
	case s.lossAt != 0 && s.now >= s.lossAt:
		s.lossAt = 0
		s.seen[offsetsLost]++
		if err := s.loseOffsets(); err != nil {
			return err
		}
	case s.anewAt != 0 && s.now >= s.anewAt:
		s.anewAt = 0
		s.seen[recreated]++
		if err := s.recreate("a"); err != nil {
			return err
		}
	default:
		return nil
	}
	s.disturbed = true
	return errors.Join(s.restart(0), s.restart(1))
}

// loseOffsets deletes the group. The pipeline continues after the last result in each sink.
func (s *schedule) loseOffsets() error {
	s.logf("the offsets of the group are gone")
	clear(s.committed)
	if s.byPartition {
		return s.startAfterResults()
	}
	s.written = map[string]int64{}
	for _, r := range slices.Concat(s.earlier, s.results) {
		s.written[r.Sink] = max(s.written[r.Sink], r.End)
	}
	return nil
}

// startAfterResults moves the start of the pipeline to the end of its last result. An operator has to do that under
// shard: partition, which --resume-from-sink refuses.
func (s *schedule) startAfterResults() (err error) {
	s.seen[startGiven]++
	for _, r := range slices.Concat(s.earlier, s.results) {
		s.start = max(s.start, r.End)
	}
	s.plan, err = s.world.plan(s.version, s.options)
	if err != nil {
		return err
	}

	// The checks of such a start look for topics that begin at offset 0, and yet after the first result.
	firstResults := s.firstResults()
	bounds, _ := s.Bounds(s.ids) // The model of the broker never fails.
	for id, b := range bounds {
		if b.Start > 0 {
			delete(firstResults, id.Topic)
		}
	}
	s.young, err = s.plan.FindYoungTopics(firstResults, bounds, s.searchable())
	return err
}

// firstResults returns the earliest span with records in the sink of each topic.
func (b *broker) firstResults() map[string]checkpoint.ResultWindow {
	all := map[string]checkpoint.ResultWindow{}
	for _, r := range slices.Concat(b.earlier, b.results) {
		for _, id := range b.ids {
			known, isKnown := all[id.Topic]
			if r.Count > 0 && r.Sink == b.plan.Sink(id.Topic) && (!isKnown || r.End < known.End) {
				all[id.Topic] = checkpoint.ResultWindow{Start: r.Start, End: r.End}
			}
		}
	}
	return all
}

// recreate replaces a topic by one that has what is appended from now on. The results so far are judged first,
// since the records that they are made of will be gone.
func (s *schedule) recreate(topic string) error {
	s.logf("%s is deleted and created again", topic)
	if err := judgeWritten(s.broker, s.seen); err != nil {
		return err
	}
	s.earlier = append(s.earlier, s.results...)
	s.results = nil
	for _, id := range s.ids {
		if id.Topic == topic {
			s.doubted = max(s.doubted, s.doubtedBy(id))
			s.deleted[id] = s.logs[id][:s.broker.end(id).High]
			s.logs[id] = s.logs[id][s.broker.end(id).High:]
			s.marks[id]++
			delete(s.removed, id)
			delete(s.expired, id)
			delete(s.searched, id)
			maps.DeleteFunc(s.doubts, func(cut place, _ int64) bool { return cut.id == id })
		}
	}
	s.markDuplicates()
	return nil
}

// commits returns the group's commits, with the topics that have their names now.
func (b *broker) commits() map[stream.Partition]checkpoint.Committed {
	all := map[stream.Partition]checkpoint.Committed{}
	for _, id := range b.ids {
		c, ok := b.committed[id]
		if !ok {
			c.Offset = -1
		}
		c.Topic = 1 + b.marks[id]
		all[id] = c
	}
	return all
}

// offsetOf returns the committed offset of a partition, or 0 if the group has none of the topic that is there now.
func (b *broker) offsetOf(id stream.Partition) int64 {
	if c := b.committed[id]; c.Topic == 1+b.marks[id] {
		return c.Offset
	}
	return 0
}

// doubtedBy returns the latest event time that a reader cannot rule out for the removed records of a partition. It
// knows them only by the first records that are left, or by the clock while there are none.
func (b *broker) doubtedBy(id stream.Partition) (latest int64) {
	if b.isSampled {
		return b.doubtedAtCuts(id)
	}
	log, n := b.logs[id], b.removed[id]
	for _, first := range b.searched[id] {
		n = max(n, first)
	}
	if n == 0 {
		return 0
	}
	const evidence = 8 // records
	for _, r := range log[:min(n+evidence, int64(len(log)))] {
		latest = max(latest, r.appended)
		for _, row := range r.rows {
			latest = max(latest, row.at)
		}
	}
	return latest + clocksDiffer
}

// clocksDiffer is how far a right clock may be ahead of a worker's.
const clocksDiffer = 5 * second
