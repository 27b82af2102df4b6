package simulation

import (
	"fmt"
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/assign"
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file judges a spec that takes over from another one. Windows that end at or before
// committed-through belong to the old spec. All windows that end later belong to the new one. They
// contain every record that was read, whatever its fate under the old spec.

// takeOver rebuilds the open windows of a shard by the new spec, at its first commit.
// That commit has to include all partitions of the shard, if their offsets fit in it.
func (j *judge) takeOver(s *session, l *shardModel, before *script, offsets []engine.Offset) {
	j.noteChange(l, before)
	j.forgetHistory(l, before)
	// A topic that joins with this commit only adds rows, whatever the old spec would have made of them.
	readBefore := &shardModel{books: slices.DeleteFunc(slices.Clone(l.books), func(b *partitionModel) bool { return !b.committed })}
	if j.basis(readBefore, j.s) != j.basis(readBefore, before) {
		l.eras = append(l.eras, era{l.closed, before})
	}
	counted := l.openRecords()
	l.windows = nil
	l.searched = l.closed
	for _, b := range l.books {
		if !b.begun {
			continue
		}
		if !j.w.script.takesOverInParts() && !slices.ContainsFunc(offsets, func(o engine.Offset) bool { return o.Partition == b.id }) {
			j.violate("%v: the first commit of another spec leaves it out", b.id)
		}
		j.takeOverPartition(s, l, b, before, counted)
	}
	if len(l.windows) == 0 {
		j.w.reached[tookOverIdle]++
	}
}

// takeOverRest is for the partitions that the split commits of a new spec have not reached. If another worker takes them,
// it decides anew whether to read them again, by what their logs have by then.
func (j *judge) takeOverRest(s *session, l *shardModel) {
	for _, b := range l.books {
		pos := s.taken[b.id]
		isLeft := b.begun && pos.Committed && !pos.Added && b.lastScript != nil && b.lastScript != j.s
		if !isLeft || pos.Takeover == nil || pos.Takeover == b.takeover {
			continue
		}
		counted := l.openRecords()
		l.takeOut(func(x sample) bool { return x.from == b.index })
		b.largest = b.lastLargest
		j.takeOverPartition(s, l, b, b.lastScript, counted)
	}
}

// replayKeptRows is for the partitions that have lost a snapshot with rows of an earlier spec. Their replay treats these
// records by the present one.
func (j *judge) replayKeptRows(s *session, l *shardModel) {
	for _, b := range l.books {
		pos, isTaken := s.taken[b.id]
		from := pos.Checkpoint.Replay
		if !isTaken || !pos.Committed || pos.Snapshot != nil || from >= b.keptBefore {
			continue
		}
		b.keptBefore = 0
		l.takeOut(func(x sample) bool { return x.from == b.index && x.offset >= from })
		clear(b.groups)
		for o := from; o < b.done; o++ {
			j.again(l, b, o, from)
		}
	}
}

// takeOverPartition puts the records of one partition into the windows of the new spec. counted has those that the open
// windows had before.
func (j *judge) takeOverPartition(s *session, l *shardModel, b *partitionModel, before *script, counted map[*entry]sample) {
	b.takeover = s.taken[b.id].Takeover
	b.keptBefore = 0
	continues := j.s.snapshots != nil && j.s.snapshots.expires // Such a rollout keeps the rows of the windows.
	if b.committed && b.lastScript == j.s {
		// The other spec is rolled back before its split commits have reached this partition. The checkpoint is
		// still that of the spec which returns, and so its event times are valid.
		b.largest = b.lastLargest
	} else if j.forgetsTimes(before, s.taken[b.id], b.id.Topic) {
		b.largest = none
	}
	clear(b.groups)
	from := rebuiltFrom(s.taken[b.id]) // a snapshot has records that the log may have lost
	first := min(b.begin(j.w.now), from)
	pos := s.taken[b.id]
	if j.w.keepsOldRows(&pos) {
		first = pos.Checkpoint.Replay
		b.keptBefore = first
		j.keepCounted(l, b, counted, first)
	}
	// What an old table without since has filtered out is not read again, and no revision may add it.
	if j.w.keepsOldCells(&pos) && j.w.scripts[1].hasEditedUndated() {
		l.eras = append(l.eras, era{through: max(l.otherBasis(), pos.Takeover.OpenThrough)})
	}
	for o := first; o < b.done; o++ {
		_, hasCounted := counted[&b.entries[o]]
		// If the windows continue, a duplicate that is not read again stays out, although its originals are gone.
		notReadAgain := continues && o < s.taken[b.id].Checkpoint.Replay
		if notReadAgain && b.entries[o].wasDuplicate && !hasCounted {
			continue
		}
		// Nor do such windows take back a record that was refused for its schema, even if a new rollup can read it now.
		wasUnknown := b.entries[o].schema >= firstUnknown && slices.Contains(b.refused, o) && !hasCounted
		if o < from && wasUnknown && pos.Takeover != nil && pos.Takeover.Outcome == checkpoint.Continued {
			continue
		}
		j.again(l, b, o, from)
		j.between(l, b, o, before)
	}
}

// openRecords returns the records that are in the open windows of a shard.
func (l *shardModel) openRecords() map[*entry]sample {
	var all []sample
	for _, w := range l.windows {
		all = append(all, w.samples...)
	}
	return byRecord(all)
}

// takeOut removes some records from the open windows of a shard.
func (l *shardModel) takeOut(isGone func(sample) bool) {
	for _, w := range l.windows {
		w.samples = slices.DeleteFunc(w.samples, isGone)
		clear(w.first)
		for _, x := range w.samples {
			if first, ok := w.first[x.from]; !ok || x.offset < first {
				w.first[x.from] = x.offset
			}
		}
	}
	l.windows = slices.DeleteFunc(l.windows, func(w *window) bool { return len(w.samples) == 0 })
}

// keepCounted puts the records of a partition before an offset back into their windows, as they have counted so far.
func (j *judge) keepCounted(l *shardModel, b *partitionModel, counted map[*entry]sample, end int64) {
	for offset := range end {
		e := &b.entries[offset]
		old, hasCounted := counted[e]
		if !hasCounted {
			continue
		}
		pane := j.s.pane(old.at)
		if b.groups[pane] == nil {
			b.groups[pane] = map[string]bool{}
		}
		if limited := j.limitedIn(old.group, b.id, e); limited != "" {
			b.groups[pane][limited] = true
		}
		j.fill(l, b, offset, pane, old.group)
	}
}

// skipLacking accepts that the new spec skips windows. checkCuts has judged that when the partitions were located.
func (j *judge) skipLacking(s *session, l *shardModel) {
	skipped := none
	if !j.s.followsSeries() { // Such a spec has no use for the windows of a lead-in.
		skipped = l.skipped
	}
	for _, b := range l.books {
		if pos, ok := s.taken[b.id]; ok && pos.Takeover != nil {
			skipped = max(skipped, pos.Incomplete)
		}
	}
	if skipped <= l.closed {
		return
	}
	if l.closed > l.skipped {
		l.written = l.closed
	}
	l.skipped, l.closed, l.covered = max(l.skipped, skipped), skipped, max(l.covered, skipped)
	l.windows = slices.DeleteFunc(l.windows, func(w *window) bool { return w.start+j.size() <= skipped })
	clear(l.history)
}

// basis describes the rows, groups and windows that a spec gives the topics which a shard has read.
func (j *judge) basis(l *shardModel, s *script) string {
	p := s.spec
	text := fmt.Sprint(p.GroupBy, p.Series, p.Window.Size, s.advance(), p.Window.Offset)
	for _, b := range l.books {
		if source := p.Sources[s.of(b.id.Topic)]; b.begun {
			text += fmt.Sprint(";", source.Where, source.Time == nil, s.hasEditedUndated())
			if source.Unique != nil {
				text += fmt.Sprint(source.Unique.By)
			}
		}
	}
	return text
}

// sameTimes reports whether the records of all sources have the same event times under both specs.
func (j *judge) sameTimes(before *script) bool {
	for i, src := range j.s.spec.Sources {
		if (src.Time == nil) != (before.spec.Sources[i].Time == nil) {
			return false
		}
	}
	return true
}

// forgetsTimes reports whether a partition forgets its largest event time when the new spec takes over. It has to
// if time has changed in its own source. A change in another source must not matter, unless the windows or the
// groups change with it. Then a commit cannot tell which source has changed, and the worker may choose.
func (j *judge) forgetsTimes(before *script, pos checkpoint.Position, topic string) bool {
	if j.s.timed(topic) != before.timed(topic) {
		return true
	}
	return !j.sameTimes(before) && j.s.frame() != before.frame() && pos.Checkpoint.Largest == none
}

// frame returns a text that identifies the groups, the series and the windows of a spec.
func (s *script) frame() string {
	p := s.spec
	return fmt.Sprint(p.GroupBy, p.Series, p.Window.Size, s.advance(), p.Window.Offset, p.Window.Session, p.Window.Max)
}

// again puts a record that was read before into the windows of the new spec. The new spec
// reads again from the offset from.
func (j *judge) again(l *shardModel, b *partitionModel, o, from int64) {
	e := &b.entries[o]
	at := j.s.when(b.id.Topic, e)
	if e.what != record || j.refusedAgain(b, e) {
		return
	}
	if o < from && j.s.mayMissAhead(b.id.Topic, e) {
		return // Its windows lack it, so they have to carry a warning.
	}
	pane, group := j.s.pane(at), j.group(b.id, e)
	passes := j.passes(b.id.Topic, e) && !j.repeats(b, o)
	if passes && (pane+j.size() <= l.closed || !j.admit(b, pane, j.limited(b.id, e))) {
		return
	}
	if o >= from {
		end := pane + j.size()
		b.beginning.note(b.largest, end <= l.closed && !l.skips(b, end)) // A record that where leaves out can be late too.
		b.largest = max(b.largest, at)
	}
	if !passes {
		return
	}
	if o < from {
		j.violate("%v: read again from %d, though window %s of the new spec needs %d", b.id, from, j.w.clockTime(pane), o)
	}
	if slices.Contains(b.refused, o) {
		j.w.reached[toldAgain]++
	}
	if first := pane + j.s.advance() - j.size(); first < l.closed {
		j.w.reached[straddled]++
	}
	j.fill(l, b, o, pane, group)
}

// between checks that no record falls between the specs. This would happen if the new
// spec's window ended at or before committed-through, and so counted as decided, while the old spec's
// window was still open.
func (j *judge) between(l *shardModel, b *partitionModel, o int64, before *script) {
	e := &b.entries[o]
	if e.what != record || j.s.timed(b.id.Topic) != before.timed(b.id.Topic) {
		return
	}
	if at := j.s.when(b.id.Topic, e); j.s.pane(at)+j.size() <= l.closed && at >= l.covered {
		j.violate("%v: offset %d, of %s, is in no window of either spec: committed-through is %s", b.id, o, j.w.clockTime(at), j.w.clockTime(l.closed))
	}
}

// refusedAgain reports whether a record is refused under the new spec. In schedules with
// two specs, the answer depends on when the record is read only if readings are noted.
func (j *judge) refusedAgain(b *partitionModel, e *entry) bool {
	return j.s.mayLackSchema(e) || j.s.beyondMaxFuture(b.id.Topic, e)
}

// checkPrint checks that the metadata of commits distinguishes the two specs.
func (j *judge) checkPrint(s *session, id stream.Partition, text string) {
	v := slices.Index(j.scripts[:], s.script)
	if j.prints[v] == "" {
		j.prints[v] = text
	}
	if j.prints[v] != text || j.prints[0] == j.prints[1] {
		j.violate("%v: a commit of spec %d tells of another one", id, v)
	}
}

// noteTakeover counts from where a new spec reads again.
func (j *judge) noteTakeover(b *partitionModel, pos checkpoint.Position) {
	l := j.ledger(b.id)
	if l.script == j.s {
		return
	}
	if l.tried == j.s && l.seen[b.id] {
		j.w.reached[tookOverTwice]++
		clear(l.seen)
	}
	if l.tried != j.s || l.seen == nil {
		l.tried, l.seen = j.s, map[stream.Partition]bool{}
	}
	l.seen[b.id] = true
	m, err := readMetadata(pos.Metadata, pos.Offset)
	switch {
	case err != nil:
		panic(fmt.Sprintf("metadata of %v: %v", b.id, err))
	case pos.Checkpoint.Replay < m.replay:
		j.w.reached[lookedBack]++
	case m.replay < pos.Offset && pos.Checkpoint.Replay == m.replay:
		j.w.reached[keptReplay]++
	}
}

// noteChange counts which spec takes over, and what has changed.
func (j *judge) noteChange(l *shardModel, before *script) {
	clear(l.seen)
	if j.s == j.w.scripts[0] {
		j.w.reached[rolledBack]++
	} else {
		j.w.reached[rolledOut]++
	}
	p, q := j.s.spec, before.spec
	groups := func(s *script) string { return fmt.Sprintf("%q %d", s.spec.GroupBy, s.spec.MaxGroups) }
	records := func(s *script) (text string) {
		for _, src := range s.spec.Sources {
			text += fmt.Sprintf("%q %q;", src.Where, src.Derive)
		}
		return text
	}
	results := func(s *script) string {
		return fmt.Sprintf("%q %q %d %s", s.spec.Operations, s.spec.Aggregates, s.spec.MinSample, s.spec.SmallSample)
	}
	for mark, changed := range map[mark]bool{
		changedWindow:     p.Window.Size != q.Window.Size || j.s.advance() != before.advance() || p.Window.Offset != q.Window.Offset,
		changedGrace:      p.Window.Grace != q.Window.Grace,
		changedWhere:      records(j.s) != records(before),
		changedTime:       !j.sameTimes(before),
		changedGroups:     groups(j.s) != groups(before),
		changedOperations: results(j.s) != results(before),
		changedFuture:     p.MaxFuture != q.MaxFuture,
	} {
		if changed {
			j.w.reached[mark]++
		}
	}
}

// noteStandby counts members that get nothing because another member has a newer spec,
// and shards that such members hand over.
func (g *group) noteStandby(plan assign.Assignment, said []assign.Member) {
	for _, m := range said {
		if m.Version == plan.Version {
			continue
		}
		g.w.reached[stoodBy]++
		if len(m.Owned) > 0 {
			g.w.reached[handedOver]++
		}
		if len(plan.Members[m.ID]) > 0 {
			g.w.judge.violate("%s stands by, and is given %v", m.ID, plan.Members[m.ID])
		}
	}
}

// noteUnmet counts rounds in which only part of a shard is assigned. This happens when
// the group has committed a topic of the shard that no member with the new spec has seen
// yet.
func (g *group) noteUnmet(plan assign.Assignment) {
	shard := g.w.plan.Shard
	for id := range g.offsets {
		for _, ids := range plan.Members {
			if plan.Counts[id.Topic] == 0 && slices.ContainsFunc(ids, func(other stream.Partition) bool { return shard(other) == shard(id) }) {
				g.w.reached[unmet]++
				return
			}
		}
	}
}
