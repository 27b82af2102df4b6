package simulation

import (
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/verify/allowance"
	"github.com/aggrun/aggrun/spec"
)

// This file judges source.unique. For each record it goes through the whole log before it, and remembers nothing.

// repeating is how a schedule's records repeat each other, and what has come of it.
type repeating struct {
	block int64 // offsets
	reach int64 // for how many offsets a row is remembered that arrives more than within behind, and how many such rows
	// searched says that a worker may begin in the middle of a log, with no commit to tell what it has to remember.
	// Whether a record that is in no window is a duplicate then depends on where it began.
	searched bool
	seen     map[string]int `stored:"-"`
	// cuts has the partitions whose filters have lost rows to retention, with where they went on.
	cuts map[stream.Partition]cutFilter
}

// cutFilter is a filter that has seen nothing before an offset, and only knows the event time that its commit had.
type cutFilter struct {
	offset, time int64
	committed    int64 // the committed offset of the partition when its filter first lost rows
}

// What many schedules have to reach.
const (
	repeatFound     = "duplicates"
	repeatChained   = "of duplicates alone"
	repeatForgotten = "repeats of forgotten rows"
	repeatStraggler = "repeats of stragglers"
	repeatTooFar    = "repeats of stragglers that are too many offsets back"
	repeatOverdue   = "repeats of rows that are remembered because they arrived late"
	repeatRefused   = "repeats of refused rows"
	filterRebuilt   = "filters rebuilt from the log"
	filterRestored  = "filters from snapshots"
	filterCut       = "filters that lack rows which retention has removed"
	repeatMissed    = "repeats of removed rows, which count"
)

// forget drops what is known of the filter of a partition whose topic is deleted.
func (r *repeating) forget(id stream.Partition) {
	if r != nil {
		delete(r.cuts, id)
	}
}

// shorten gives a plan blocks that fit the short logs.
func (r *repeating) shorten(plan *planner.Plan) *planner.Plan {
	if r == nil || plan == nil {
		return plan
	}
	for _, size := range plan.Sizes() {
		for _, s := range size.Sources {
			s.Unique.Block = r.block
			s.Unique.Reach = r.reach
		}
	}
	return plan
}

// alike returns counts without the differences that a schedule allows.
func (r *repeating) alike(c engine.Counts) engine.Counts {
	if r != nil && r.searched {
		c.Late, c.Filtered, c.Skipped, c.Duplicate = c.Late+c.Skipped+c.Duplicate, c.Filtered-c.Duplicate, 0, 0
	}
	return c
}

// acceptLargest takes the largest event time of a commit, if only records in no window make it differ. The replay
// of a changed spec raises it by those of them that are duplicates.
func (j *judge) acceptLargest(l *shardModel, b *partitionModel, claimed int64) {
	other := max(claimed, b.largest)
	if j.s.repeating != nil && j.s.repeating.searched && other != none && j.s.pane(other)+j.size() <= l.closed {
		b.largest = claimed
	}
}

// noteFilters counts where filters get their rows from, and judges those whose rows retention has removed.
func (w *world) noteFilters(s *session, positions []checkpoint.Position) {
	for i := range positions {
		pos, src := &positions[i], w.source(positions[i].Partition)
		r, begin := w.script.repeating, src.begin(w.now)
		if r == nil {
			return
		}
		cut, wasCut := r.cuts[src.id]
		hasLostRows := begin > src.begin(src.born)
		maySearch := slices.ContainsFunc(pos.Sizes(), func(size *checkpoint.Position) bool { return size.Takeover != nil || size.Added })
		w.noteOldTables(s, pos)
		switch from := pos.Earliest(); {
		case from.HasUniqueState() && wasCut && from.Snapshot.Offset <= cut.committed:
			// The snapshot of a rollup is older than the cut, and has the lost rows after all. Both verdicts on their
			// repeats are right, and the judge cannot tell which windows have which.
			w.allow(allowance.RowsComeBack)
			w.over = true
		case from.HasUniqueState():
			r.seen[filterRestored]++
		case hasLostRows && (pos.First() == begin || maySearch || wasCut):
			r.seen[filterCut]++
			w.forgetRemoved(s, pos)
		case pos.First() < from.Checkpoint.Replay:
			r.seen[filterRebuilt]++
		}
	}
}

// noteOldTables notes which rows of a partition's filter stay as where had decided with the tables before an edit.
func (w *world) noteOldTables(s *session, pos *checkpoint.Position) {
	entries, from := w.source(pos.Partition).entries, pos.Earliest()
	for o := range entries {
		switch e := &entries[o]; {
		case !from.HasUniqueState() || int64(o) >= from.Snapshot.Offset:
			e.filteredBy = nil
		case e.filteredBy == nil && w.keepsOldCells(from):
			e.filteredBy = w.scripts[1-s.version]
		}
	}
}

// passedWhere reports whether where had let the record at an offset pass when deduplication saw it.
func (j *judge) passedWhere(b *partitionModel, o int64) bool {
	e := &b.entries[o]
	if e.filteredBy != nil {
		j = &judge{s: e.filteredBy}
	}
	return j.passes(b.id.Topic, e)
}

// forgetRemoved takes the identities from the records of a partition that retention has removed, because no filter
// will see them again. Their repeats count from now on, also those that a replay meets for the second time. Their
// windows are not exact then, and have to carry a warning.
func (w *world) forgetRemoved(s *session, pos *checkpoint.Position) {
	src, sizes := w.source(pos.Partition), w.referee.sizesOf(s)
	first := sizes[0].ledger(src.id).book(src.id)
	begin := src.begin(w.now)
	if w.keepsOldCells(pos) { // A removed record that the old table has filtered out never counts, so it is no original.
		old := &judge{s: sizes[0].ledger(src.id).script}
		for o := range begin {
			if !old.passes(src.id.Topic, &src.entries[o]) {
				src.entries[o].loseIdentity()
			}
		}
	}
	wasDuplicate := func(o int64) bool {
		return sizes[0].usable(first, o) && sizes[0].passes(src.id.Topic, &src.entries[o]) && len(sizes[0].originals(first, o, false)) > 0
	}
	var repeats, counted []int64
	for o := begin; o < int64(len(src.entries)); o++ {
		if wasDuplicate(o) {
			repeats = append(repeats, o)
		} else if o < first.done {
			counted = append(counted, o)
		}
	}
	for o := range first.done {
		if o < int64(len(src.entries)) && wasDuplicate(o) {
			src.entries[o].wasDuplicate = true
		}
	}
	for o := range begin {
		src.entries[o].loseIdentity()
	}
	cut, wasCut := w.script.repeating.cuts[src.id]
	if !wasCut {
		cut.committed = pos.Offset
	}
	cut.offset = pos.First()
	cut.time = pos.Earliest().Checkpoint.UniqueStart().Time
	w.script.repeating.cuts[src.id] = cut
	for _, o := range slices.DeleteFunc(repeats, wasDuplicate) {
		for i, j := range sizes {
			j.countRepeat(*pos.Sizes()[i], o)
		}
	}
	// The time of a filter that begins at the cut lags behind, so it can also find a duplicate that the first reading missed.
	for _, o := range counted {
		for i, j := range sizes {
			if l := j.ledger(src.id); j.s == l.script && o >= pos.Sizes()[i].Checkpoint.Replay && wasDuplicate(o) {
				l.takeOut(func(x sample) bool { return x.e == &src.entries[o] })
			}
		}
	}
}

// loseIdentity makes a record no original of later ones, except in truth.
func (e *entry) loseIdentity() {
	e.lostN = e.identity()
	e.n = 0
}

// countRepeat is given a record that is no longer known as a duplicate. If it is committed already and has an open
// window, it is put there now, as the replay will do.
func (j *judge) countRepeat(pos checkpoint.Position, o int64) {
	l := j.ledger(pos.Partition)
	b := l.book(pos.Partition)
	e := &b.entries[o]
	if o < pos.Checkpoint.Replay {
		return
	}
	if j.s.hasSessions() {
		// Such a record can also make others late, so the judge of sessions goes through the whole replay again.
		b.lostOriginals = b.lostOriginals || o < b.done
		return
	}
	pane := j.s.pane(j.s.when(b.id.Topic, e))
	if pane+j.size() <= max(l.closed, pos.Checkpoint.CommittedThrough) {
		return
	}
	j.s.repeating.seen[repeatMissed]++
	// Another spec may never commit. If it does, takeOver rebuilds the windows.
	if o < b.done && j.s == l.script && j.admit(b, pane, j.limited(b.id, e)) {
		j.fill(l, b, o, pane, j.group(b.id, e))
	}
}

// isDuplicate reports whether the record at an offset, which where passes, has to count as a duplicate.
//
// A filter that searches for its start only makes sure of the open windows. Whether it finds the original of a
// record of an earlier window is left open, so a dead letter decides there.
func (j *judge) isDuplicate(l *shardModel, b *partitionModel, o int64, letters *letterBox) bool {
	end := j.s.pane(j.s.when(b.id.Topic, &b.entries[o])) + j.size()
	if end <= min(l.closed, max(l.searched, l.skipped)) && j.mayRepeat(b, o) {
		j.w.allow(allowance.DuplicateOrLate)
		return letters.index(b.id, o, tooLate) < 0
	}
	return j.repeats(b, o)
}

// mayRepeat reports whether some filter, wherever it has started, could take a record for a duplicate.
func (j *judge) mayRepeat(b *partitionModel, o int64) bool {
	u, e := j.s.spec.Sources[j.s.of(b.id.Topic)].Unique, &b.entries[o]
	if u == nil || e.n == 0 || !j.s.repeating.searched {
		return false
	}
	at := j.s.when(b.id.Topic, e)
	return slices.ContainsFunc(b.entries[:o], func(first entry) bool {
		t := j.s.when(b.id.Topic, &first)
		return first.what == record && first.n == e.n && max(t-at, at-t) <= int64(u.Within)
	})
}

// repeats reports whether the record at an offset, which where passes, is a duplicate.
func (j *judge) repeats(b *partitionModel, o int64) bool {
	originals := j.originals(b, o, true)
	if len(originals) > 0 {
		j.s.repeating.seen[repeatFound]++
		if !slices.ContainsFunc(originals, func(o int64) bool { return len(j.originals(b, o, false)) == 0 }) {
			j.s.repeating.seen[repeatChained]++
		}
	}
	return len(originals) > 0
}

// originals returns the earlier offsets that a record repeats.
func (j *judge) originals(b *partitionModel, o int64, note bool) (all []int64) {
	u, e := j.s.spec.Sources[j.s.of(b.id.Topic)].Unique, &b.entries[o]
	if u == nil || e.n == 0 {
		return nil
	}
	at, within, now := j.s.when(b.id.Topic, e), int64(u.Within), j.filterTime(b, o)
	for k := b.begin(b.born); k < o; k++ {
		first := &b.entries[k]
		t := j.s.when(b.id.Topic, first)
		switch {
		case first.what != record || first.n != e.n || max(t-at, at-t) > within || !j.passedWhere(b, k):
		case slices.Contains(u.By, spec.OwnTime) && t != at:
		case j.isUnseenAhead(b, k):
		case !j.usable(b, k):
			j.s.repeating.count(repeatRefused, note)
		case min(t, at)+within >= now:
			all = append(all, k)
		default:
			event := j.fateOfOldRow(b, k, o)
			j.s.repeating.count(event, note)
			if event == repeatOverdue || event == repeatStraggler {
				all = append(all, k)
			}
		}
	}
	return all
}

// fateOfOldRow says whether the record at offset k is known to its repeat at offset o, if one of the two is more than
// within behind by then. It returns one of the events above.
func (j *judge) fateOfOldRow(b *partitionModel, k, o int64) string {
	topic := b.id.Topic
	within := int64(j.s.spec.Sources[j.s.of(topic)].Unique.Within)
	t, at := j.s.when(topic, &b.entries[k]), j.s.when(topic, &b.entries[o])
	now := j.filterTime(b, o)
	isRecent := max(t, j.filterTime(b, k))+within >= now
	if !j.isStraggler(b, k) {
		period := func(t int64) uint64 { return (uint64(t) + 1<<63) / uint64(within) }
		isCompared := at+within >= now || period(t) <= period(at)
		if isRecent && isCompared {
			return repeatOverdue
		}
		return repeatForgotten
	}
	laterStragglers := int64(0)
	for between := k + 1; between < o; between++ {
		if j.isStraggler(b, between) {
			laterStragglers++
		}
	}
	if reach := j.s.repeating.reach; laterStragglers < reach && (isRecent || o-k <= reach) {
		return repeatStraggler
	}
	return repeatTooFar
}

// isStraggler reports whether a record with an identity was more than within behind when it arrived.
func (j *judge) isStraggler(b *partitionModel, o int64) bool {
	topic, e := b.id.Topic, &b.entries[o]
	within := int64(j.s.spec.Sources[j.s.of(topic)].Unique.Within)
	return e.n != 0 && j.usable(b, o) && j.passedWhere(b, o) && j.s.when(topic, e)+within < j.filterTime(b, o)
}

func (r *repeating) count(event string, note bool) {
	if note {
		r.seen[event]++
	}
}

// usable reports whether a record was not refused for its time or its schema id.
func (j *judge) usable(b *partitionModel, o int64) bool {
	return j.s.isUsable(b.id.Topic, &b.entries[o])
}

// isUsable is like usable for an entry of any log of a topic.
func (s *script) isUsable(topic string, e *entry) bool {
	unknown := e.schema >= firstUnknown && s.learned[e.schema-firstUnknown] == never
	return e.what == record && !unknown && !e.lettered && !e.wasAhead && !s.beyondMaxFuture(topic, e)
}

// filterTime returns the largest median event time of the blocks before that of an offset.
func (j *judge) filterTime(b *partitionModel, o int64) int64 {
	now, first, block := none, b.begin(b.born), j.s.repeating.block
	if cut, ok := j.s.repeating.cuts[b.id]; ok {
		now, first = cut.time, cut.offset
	}
	for end := block; end <= o; end += block {
		var all, passed []int64
		for k := max(end-block, first); k < end; k++ {
			if e := &b.entries[k]; j.usable(b, k) {
				if all = append(all, j.s.when(b.id.Topic, e)); j.passedWhere(b, k) {
					passed = append(passed, j.s.when(b.id.Topic, e))
				}
			}
		}
		if len(passed) > 0 { // blocks have 8 offsets at most
			all = passed
		}
		if slices.Sort(all); len(all) > 0 {
			now = max(now, all[(len(all)-1)/2])
		}
	}
	return now
}

// noteLetter notes that a record was refused for its time or its schema id. If a spec is rolled out, the record
// itself says whether it is refused, and that can differ between the specs.
func (j *judge) noteLetter(b *partitionModel, o int64) {
	e := &b.entries[o]
	switch {
	case j.s.nearFuture: // The readings have told already.
	case j.s.repeating == nil || j.s.next != nil:
	case e.decided: // The readings have told whether it was refused for its schema id.
		e.wasAhead = !e.lettered
	default:
		e.lettered = true
	}
}
