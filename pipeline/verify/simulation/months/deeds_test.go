package months

import (
	"cmp"
	"maps"
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file has what the operator does, and what happens while time passes.

type deed struct {
	name   string
	weight int
	do     func(*operator) error
}

var deeds = []deed{
	{"a new version", 48, (*operator).edit},
	{"a new partition", 4, (*operator).grow},
	{"a short outage", 4, func(o *operator) error { return o.stop(o.Int64N(day)) }},
	{"an outage of days", 1, func(o *operator) error { return o.stop(day + o.Int64N(3*day)) }},
	{"an outage of weeks", 1, (*operator).leave},
	{"a failover", 1, (*operator).failOver},
	{"offsets are set back", 1, (*operator).rewind},
	{"records are deleted", 2, (*operator).deleteRecords},
}

// edit deploys a version with a change or a few. Some operators give flags before they are told to.
func (o *operator) edit() error {
	v := o.wanted.version
	for more := true; more; more = o.oneIn(4) {
		o.makeChange(&v, o.dice, changes)
	}
	o.editOptions(&v)
	if !v.second && o.wanted.second && o.oneIn(3) {
		o.count("a topic leaves no offsets")
		o.suffered = o.now
		maps.DeleteFunc(o.commits, func(id stream.Partition, _ checkpoint.Committed) bool { return id.Topic == secondTopic })
	}
	o.flags.accept, o.flags.keep = o.flags.accept || o.oneIn(12), o.flags.keep || o.oneIn(5)
	return o.deploy(v)
}

// makeChange makes one of some changes.
func (o *operator) makeChange(v *version, d dice, of []change) {
	c := pick(d, of, func(c change) int { return c.weight })
	o.count("a change of " + c.name)
	c.edit(v, d)
}

// grow adds a partition, to which one of the meters moves.
func (o *operator) grow() error {
	m := &o.meters[o.IntN(meters)]
	m.partition = o.addPartition(m.partition.Topic)
	if o.wanted.byPartition {
		m.restarts = true // The meter begins a new series in its new shard.
	}
	had := int(m.partition.ID)
	if stop := o.wanted.plan.CheckPartitions(m.partition.Topic, had, had+1); stop != nil {
		return o.followMovedKeys()
	}
	p := o.running
	if p == nil || !slices.Contains(p.topics(), m.partition.Topic) {
		return nil
	}
	p.origin.AcceptOffsets = false
	positions, err := p.assign()
	return cmp.Or(err, o.read(positions))
}

func (o *operator) stop(span int64) error {
	o.running, o.down = nil, max(o.down, o.now+span)
	return nil
}

// leave stops the worker until the offsets have expired. A careful operator has the source keep its records.
func (o *operator) leave() error {
	span := offsetRetention + day + o.Int64N(8*day)
	if o.oneIn(2) {
		o.keeps = o.now + span + 2*day
	}
	return o.stop(span)
}

// cluster is what it takes to go back after a failover.
type cluster struct {
	commits map[stream.Partition]checkpoint.Committed
	before  map[stream.Partition][]*record // that the mirror lacks
}

// failOver moves to a mirror of the source, which has the records that are left. Offsets are copied with their
// metadata. Some mirrors keep the offsets of records, and others number them from 0.
func (o *operator) failOver() error {
	if o.causes&mishap != 0 || o.now < o.down { // the mirror would hide that unread records are gone
		return nil
	}
	o.home, o.mark = &cluster{maps.Clone(o.commits), map[stream.Partition][]*record{}}, o.mark+1
	o.mirrored = o.now
	o.suffer("the source has another id")
	if o.oneIn(2) {
		return o.stop(0)
	}
	for id, l := range o.logs {
		if c, ok := o.commits[id]; ok {
			c.Offset = max(c.Offset-l.start, 0)
			o.commits[id] = c
		}
		o.home.before[id] = l.renumber()
	}
	return o.stop(0)
}

func (o *operator) goBack() error {
	for id, before := range o.home.before {
		for _, r := range before {
			r.isMissingFromMirror = false
		}
		l := o.logs[id]
		l.records, l.start = append(before, l.records...), l.start+int64(len(before))
	}
	o.commits, o.mark, o.home = o.home.commits, o.mark-1, nil
	return nil
}

// rewind sets the offsets back to a time, as kafka-consumer-groups does: without metadata.
func (o *operator) rewind() error {
	to := o.now - o.Int64N(2*o.retention)
	for _, id := range o.partitions(o.wanted.topics()...) {
		o.commits[id] = checkpoint.Committed{Offset: max(o.logs[id].search(to), o.logs[id].start)}
		o.used[id.Topic] = o.now
	}
	o.suffer("the offsets have no metadata")
	return o.stop(0)
}

// deleteRecords deletes records by hand, and deploys a new version at once.
func (o *operator) deleteRecords() error {
	before := o.now - day - o.Int64N(o.retention)
	// On a source that promises to keep them, open days rely on their records, and have no snapshots.
	hasOpenDay := func(s *shard) bool { return before > s.writtenThrough(days) }
	if o.retention > 4*day && slices.ContainsFunc(o.judge.runningShards(), hasOpenDay) {
		o.suffer("records of an open day are deleted")
	}
	o.remove(before)
	return o.edit()
}

// pass lets time pass. Kafka removes whole segments, so records often stay for longer than the retention.
func (o *operator) pass(span int64) {
	o.stateEnds = append(o.stateEnds, stateEnd{o.now, o.Extent().End})
	topics := o.judge.current().topics()
	produced := o.produce(o.dice, span)
	for _, r := range slices.Concat(produced, o.writeDamaged()) {
		if slices.Contains(topics, r.partition.Topic) {
			r.owed = r.arrived
		}
	}
	if o.expire() {
		o.suffer("the offsets expire")
	}
	if o.now > o.keeps && !o.oneIn(4) {
		o.remove(o.now - o.retention)
	}
}

func (o *operator) remove(before int64) {
	isUnread := func(r *record) bool { return r.owed > o.unsaved || o.hasToReadAgain(r) || o.isInOpenHalfDay(r) }
	if slices.ContainsFunc(o.trim(before), isUnread) {
		o.suffer("unread records are removed")
	}
}

// hasToReadAgain reports whether a record was read once, but is ahead of its partition's commit now. That happens when
// a topic returns to the spec after its offsets have expired.
func (o *operator) hasToReadAgain(r *record) bool {
	c, committed := o.commits[r.partition]
	inSpec := slices.Contains(o.judge.current().topics(), r.partition.Topic)
	if !r.read || !committed || !inSpec || c.IsForeign() {
		return false
	}
	return int64(slices.Index(o.logs[r.partition].records, r)) >= c.Offset
}

// isInOpenHalfDay reports whether a record belongs to a half day that is neither written nor skipped. Even the short
// retention is four times as long as these windows, so they rely on their records, and need not have snapshots.
func (o *operator) isInOpenHalfDay(r *record) bool {
	s := o.judge.shardOf(r.partition)
	return o.judge.current().halves && r.owed != 0 && r.at >= max(s.writtenThrough(days), s.named[days].skipped)
}

func (o *operator) suffer(what string) {
	o.count(what)
	o.suffered = o.now
	o.causes, o.deeds = o.causes|mishap, o.deeds+1
}
