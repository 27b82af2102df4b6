package simulation

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/verify/allowance"
	"github.com/aggrun/aggrun/spec"
)

// sessionJudge finds sessions the plain way: at each commit it sorts all records that have ever counted, and
// divides them at pauses and cuts.
type sessionJudge struct {
	*judge
	exact  bool // the logs and any readings tell which records are late by their own partition
	shards map[*shardModel]*sessionShard
	seen   map[string]int

	sawFastClock bool // a record was so far ahead of the clock that the leeway had to grow
	sawTakeover  bool // a shard was committed by both specs
}

func newSessionJudge(w *world, exact bool, seen map[string]int) *sessionJudge {
	return &sessionJudge{judge: w.judge, exact: exact, shards: map[*shardModel]*sessionShard{}, seen: seen}
}

// sessionEvents are what many schedules have to reach.
var sessionEvents = []string{"sessions", "cut", "over partitions", "late by own log", "late by committed-through alone", "too many groups", "replays", "caught up", "takeovers",
	"sessions found again by a new spec", "with functions of series", "truncated logs", "recreated topics"}

// sessionShard is what the judge knows of a shard beside its shardModel.
type sessionShard struct {
	samples  []sample
	filtered int64         // the largest time of a record that where has left out
	catchUp  int64         // records before this committed-through are not late while it is committed
	unread   map[int]int64 // by partition: records before this time are not needed to catch up
	leftOut  map[int]int64 // by partition: the offset before which no record was ever in a session
	// lateByClosed has the records that only committed-through made late when they were first read.
	lateByClosed map[*entry]bool
	bars         map[int]*sessionBar // by partition
}

// wanted is one session.
type wanted struct {
	samples []sample
	closes  int64
	cut     bool
}

func (j *sessionJudge) shard(l *shardModel) *sessionShard {
	if j.shards[l] == nil {
		j.shards[l] = &sessionShard{catchUp: none, unread: map[int]int64{}, leftOut: map[int]int64{}, lateByClosed: map[*entry]bool{}, bars: map[int]*sessionBar{}}
	}
	return j.shards[l]
}

func (j *sessionJudge) window() (gap, most, grace int64) {
	w := j.s.spec.Window
	return int64(w.Session), int64(w.Max), int64(w.Grace)
}

func (j *sessionJudge) located(_ *session, positions []checkpoint.Position) {
	for _, pos := range positions {
		if pos.Checkpoint.Replay < pos.Offset {
			j.seen["replays"]++
		}
		if pos.Committed && pos.Takeover != nil {
			j.seen["takeovers"]++
		}
	}
}

func (j *sessionJudge) lose() {
	j.judge.lose()
	clear(j.shards)
}

func (j *sessionJudge) commit(s *session, c *engine.Commit) map[stream.Partition]engine.Counts {
	j.s = s.script
	j.settings = &s.script.spec
	j.readings = s.readings
	counts, letters, results := map[stream.Partition]engine.Counts{}, letterBox{letters: slices.Clone(c.DeadLetters)}, 0
	for _, l := range j.ledgers {
		share := j.shareOf(l, c)
		if len(share.offsets) == 0 {
			continue
		}
		if l.begun() && l.script != s.script {
			j.sawTakeover = true
			if j.exact && !sameContent(l.script.spec, s.script.spec) {
				j.findAgain(s, l, l.books)
			}
		} else if left := j.leftToTakeOver(s, l); len(left) > 0 {
			j.findAgain(s, l, left)
		}
		l.script = s.script
		for _, b := range l.books {
			if b.lostOriginals && b.begun {
				j.replayRepeats(l, b, s.taken[b.id])
			}
		}
		for _, o := range share.offsets {
			j.begin(s, l, l.book(o.Partition))
		}
		for _, o := range share.offsets {
			counts[o.Partition] = j.readTo(l, l.book(o.Partition), o.At, &letters)
		}
		m, _ := readMetadata(share.offsets[0].Metadata, share.offsets[0].At)
		j.checkC(s, l, m.closed)
		j.checkResults(l, share.results, m.closed)
		j.checkMaxReplay(l, share.offsets)
		l.closed, results = m.closed, results+len(share.results)
		for _, o := range share.offsets {
			j.checkBound(l, o)
			own, _ := readMetadata(o.Metadata, o.At)
			l.book(o.Partition).delay = own.delay
			l.book(o.Partition).lastScript = s.script
		}
	}
	if len(letters.letters) > 0 || results != len(c.Results) {
		j.violate("%d results of no shard, and dead letters that should not be: %v", len(c.Results)-results, letters.letters)
	}
	j.results += results
	return counts
}

// makeAnew takes the records of a deleted topic out of the sessions.
func (j *sessionJudge) makeAnew(topic string) {
	j.seen["recreated topics"]++
	j.judge.makeAnew(topic)
	for l, sh := range j.shards {
		sh.samples = slices.DeleteFunc(sh.samples, func(s sample) bool { return l.books[s.from].id.Topic == topic })
		maps.DeleteFunc(sh.bars, func(index int, _ *sessionBar) bool { return l.books[index].id.Topic == topic })
		maps.DeleteFunc(sh.unread, func(index int, _ int64) bool { return l.books[index].id.Topic == topic })
	}
}

// leftToTakeOver returns the partitions that the split commits of a new spec have not reached yet. If its first worker
// has died, the next one searches these logs again, and may find that the registry has learned a schema meanwhile.
func (j *sessionJudge) leftToTakeOver(s *session, l *shardModel) (left []*partitionModel) {
	for _, b := range l.books {
		ofOtherSpec := b.begun && b.lastScript != nil && !sameContent(b.lastScript.spec, s.script.spec)
		if j.exact && ofOtherSpec && s.taken[b.id].Takeover != nil {
			left = append(left, b)
		}
	}
	return left
}

// findAgain sorts the records that were read before into the sessions of a new spec. A record that was late by
// committed-through has to stay late as far back as the old spec would have read again. Before that, the checkpoint
// may have forgotten it.
func (j *sessionJudge) findAgain(s *session, l *shardModel, books []*partitionModel) {
	j.seen["sessions found again by a new spec"]++
	sh := j.shard(l)
	for _, b := range books {
		sh.samples = slices.DeleteFunc(sh.samples, func(one sample) bool { return one.from == b.index })
		if !b.begun {
			continue
		}
		pos := s.taken[b.id]
		stored := pos.Checkpoint.Sessions()
		sh.unread[b.index] = stored.Horizon // only for the counts
		b.largest = none
		if j.forgetsTimes(l.script, pos, b.id.Topic) {
			for o := range b.entries {
				delete(sh.lateByClosed, &b.entries[o]) // They were late by times that no longer hold.
			}
			_, _, grace := j.window()
			leeways := sh.bar(b).leeways
			for offset, leeway := range leeways {
				leeways[offset] = max(leeway, grace)
			}
		}
		sh.bar(b).time = none
		// What start: latest has left out stays out, unless the new spec has to look further back.
		j.readAgain(l, b, pos, max(b.begin(j.w.now), min(sh.leftOut[b.index], pos.Checkpoint.Replay)), none)
	}
}

// replayRepeats follows the replay of a partition whose duplicates count now, because retention has removed their
// originals.
func (j *sessionJudge) replayRepeats(l *shardModel, b *partitionModel, pos checkpoint.Position) {
	sh := j.shard(l)
	stored := pos.Checkpoint.Sessions()
	sh.samples = slices.DeleteFunc(sh.samples, func(s sample) bool {
		return s.from == b.index && s.offset >= pos.Checkpoint.Replay && s.at >= stored.Horizon
	})
	sh.bar(b).time = stored.Bar
	j.readAgain(l, b, pos, pos.Checkpoint.Replay, stored.Horizon)
}

// readAgain adds the committed records from an offset on to the sessions, unless they are late or before the horizon.
func (j *sessionJudge) readAgain(l *shardModel, b *partitionModel, pos checkpoint.Position, from, horizon int64) {
	gap, most, grace := j.window()
	sh := j.shard(l)
	bar := sh.bar(b)
	old, _ := readMetadata(pos.Metadata, pos.Offset)
	stored := pos.Checkpoint.Sessions()
	clear(b.groups)
	b.lostOriginals = false
	for o := from; o < b.done; o++ {
		e := &b.entries[o]
		at := j.s.when(b.id.Topic, e)
		if o < old.replay {
			delete(sh.lateByClosed, e) // What one takeover has forgotten, the next one cannot know either.
		}
		// No checkpoint says where the records are that max_future has refused, so a new spec need not go back to them.
		staysOut := o < pos.Checkpoint.Replay && (e.future.refused() || e.future.mayStayOut)
		if !j.usable(b, o) || staysOut {
			continue
		}
		if !j.passes(b.id.Topic, e) || j.repeats(b, o) {
			sh.filtered = max(sh.filtered, at)
			continue
		}
		remembered := slices.ContainsFunc(stored.Changes, func(c checkpoint.Change) bool { return c.From <= o && at < min(c.Floor, l.closed) })
		late := at < bar.time || remembered || sh.lateByClosed[e]
		b.largest = max(b.largest, at)
		bar.raiseAgain(o, at, grace, old.replay, stored.Changes)
		// A later start can begin inside a pane. The records before it are skipped, so they do not use up max_groups.
		beforeStart := l.closed <= sh.catchUp && at < stored.Horizon
		if group := j.group(b.id, e); !late && at >= horizon && (beforeStart || j.admit(b, at-at%most%gap, group)) {
			sh.samples = append(sh.samples, sample{e, at, b.index, j.s.of(b.id.Topic), o, group})
		}
	}
}

// begin notes where a partition begins. If its shard continues after its sink or starts at a time, the sessions
// have to be those of the whole log, wherever reading begins.
func (j *sessionJudge) begin(s *session, l *shardModel, b *partitionModel) {
	if b.begun {
		return
	}
	pos := s.taken[b.id]
	b.first = pos.Offset
	b.lostOriginals = false
	b.later = l.arrivals(pos)
	k, start := &pos.Checkpoint, j.s.spec.Start.Kind
	if !slices.ContainsFunc(l.books, func(b *partitionModel) bool { return s.origin.Present[b.id] }) {
		start = spec.StartEarliest // a topic that appears later is read whole
	}
	truncated := slices.ContainsFunc(l.books, func(b *partitionModel) bool { return b.begin(j.w.now) > 0 })
	if l.follows && !l.begun() && (k.CommittedThrough < l.closed || k.CommittedThrough > l.closed && (!truncated || pos.Incomplete != k.CommittedThrough)) {
		j.violate("%v continues at committed-through %s, and its sink has sessions to %s", b.id, j.w.clockTime(k.CommittedThrough), j.w.clockTime(l.closed))
	}
	b.done = b.begin(j.w.now)
	if b.done > 0 {
		j.seen["truncated logs"]++
		// Nothing shows whether a session had removed records, so the log has to say so too.
		if start == spec.StartEarliest && !l.follows && pos.Incomplete == none && pos.Partial == 0 && !l.begun() {
			j.violate("%v has lost its first records, and begins without a warning", b.id)
		}
	}
	b.begun, l.closed, l.skipped = true, max(l.closed, k.Skipped), max(l.skipped, k.Skipped)
	if k.Skipped != none && (pos.Takeover != nil || start == spec.StartTime || start == spec.StartAgo) {
		j.seen["caught up"]++
		j.shard(l).catchUp = k.Skipped
		j.shard(l).unread[b.index] = k.Sessions().Horizon // only for the counts
		j.readTo(l, b, pos.Offset, nil)
	}
	if b.replaced && l.closed <= j.shard(l).catchUp { // A recreated topic goes on catching up.
		j.shard(l).unread[b.index] = k.Sessions().Horizon // only for the counts
	}
	j.shard(l).leftOut[b.index] = 0
	if b.done < pos.Offset {
		j.shard(l).leftOut[b.index] = pos.Offset
	}
	b.done = pos.Offset
}

// readTo judges the offsets that a commit passes. Without letters, they are not read by any worker.
func (j *sessionJudge) readTo(l *shardModel, b *partitionModel, to int64, letters *letterBox) (n engine.Counts) {
	if to < b.done {
		j.violate("%v: the committed offset went back from %d to %d", b.id, b.done, to)
	}
	for ; b.done < to; b.done++ {
		switch e := &b.entries[b.done]; {
		case e.what == control || e.what == aborted:
			n.Other++
		case letters == nil && (!j.usable(b, b.done) || j.s.mayLackSchema(e)):
		case e.what == record && !j.s.mayLackSchema(e) && !j.usable(b, b.done) && !j.passes(b.id.Topic, e):
			n.Filtered++ // where is applied before max_future.
		case j.skips() && !j.usable(b, b.done), j.skipsAsDismissed(b, b.done):
			n.Skipped++
		case letters != nil && letters.take(b.id, b.done, unusable):
			if j.s.nearFuture && j.usable(b, b.done) {
				j.violate("%v: offset %d is refused, although it was within max_future when it was read", b.id, b.done)
			}
			j.noteLetter(b, b.done)
			if n.Bad++; e.what != garbage && !j.s.mayLackSchema(e) && j.s.when(b.id.Topic, e) < e.at+int64(j.s.spec.MaxFuture) {
				j.violate("%v: offset %d is refused", b.id, b.done)
			}
		case j.s.nearFuture && !j.usable(b, b.done):
			j.violate("%v: offset %d had to be refused, and has no dead letter", b.id, b.done)
		default:
			j.record(l, b, e, letters, &n)
		}
	}
	return n
}

// countsAsDuplicate is isDuplicate for sessions. A filter that has searched for its start need not find the original of a
// record that is too old for any open session, so such a repeat may be reported as late.
func (j *sessionJudge) countsAsDuplicate(l *shardModel, b *partitionModel, letters *letterBox) bool {
	tooOld := j.s.when(b.id.Topic, &b.entries[b.done]) < min(j.shard(l).unread[b.index], l.closed)
	if tooOld && letters != nil && letters.index(b.id, b.done, tooLate) >= 0 {
		if j.mayRepeat(b, b.done) {
			j.w.allow(allowance.DuplicateOrLate)
		}
		return false
	}
	return j.repeats(b, b.done)
}

// record judges a record that can be used.
func (j *sessionJudge) record(l *shardModel, b *partitionModel, e *entry, letters *letterBox, n *engine.Counts) {
	if passes := j.passes(b.id.Topic, e); !passes || j.countsAsDuplicate(l, b, letters) {
		if n.Filtered++; passes {
			n.Duplicate++
		}
		j.shard(l).filtered = max(j.shard(l).filtered, j.s.when(b.id.Topic, e))
		return
	}
	gap, most, _ := j.window()
	sh, at, o := j.shard(l), j.s.when(b.id.Topic, e), b.done
	own := at < sh.bar(b).time
	j.raiseBar(sh.bar(b), b, at)
	// While a shard catches up, a record is still late if it has arrived since the resume, and is before the end of the sink.
	missedWritten := at < l.written && o >= b.later
	byC := at < l.closed && l.closed > sh.catchUp || missedWritten
	b.largest = max(b.largest, at)
	told := letters != nil && letters.take(b.id, o, tooLate)
	if !j.exact {
		own = told && b.largest > at
	}
	sh.lateByClosed[e] = byC && !own
	group := j.group(b.id, e)
	if own || byC {
		j.w.noteRejection(b.id, stream.LateRecords, span{at, at + 1})
	}
	switch late := own || byC; {
	case at < sh.unread[b.index] && !late:
		n.Skipped++
		sh.samples = append(sh.samples, sample{e, at, b.index, j.s.of(b.id.Topic), o, group})
	case late && l.skips(b, at+1):
		n.Skipped++
	case late != told && j.s.spec.Late == spec.LateDeadLetter, told && j.s.spec.Late != spec.LateDeadLetter:
		j.violate("%v: offset %d at %s: late by its own log %t, by committed-through %t, dead letter %t", b.id, o, j.w.clockTime(at), own, byC, told)
	case own:
		n.Late++
		j.seen["late by own log"]++
	case byC:
		n.Late++
		j.seen["late by committed-through alone"]++
	case !j.admit(b, at-at%most%gap, group):
		if letters != nil {
			j.overflow(b, o, letters, n)
		}
		j.seen["too many groups"]++
	default:
		n.Aggregated++
		j.noteCounted(e, at)
		sh.samples = append(sh.samples, sample{e, at, b.index, j.s.of(b.id.Topic), o, group})
	}
}

// sessions returns those that close after a committed-through, in the order in which they are written.
func (j *sessionJudge) sessions(l *shardModel, after int64) (all []wanted) {
	gap, most, _ := j.window()
	samples := j.shard(l).samples
	slices.SortFunc(samples, sample.compare)
	from, began := 0, 0
	for i, s := range samples {
		pause := i+1 == len(samples) || samples[i+1].group != s.group || samples[i+1].at-s.at >= gap
		cut := !pause && samples[i+1].at/most > s.at/most && samples[began].at < s.at/most*most+gap
		if !pause && !cut {
			continue
		}
		if closes := (s.at + gap + ms - 1) / ms * ms; closes > after {
			all = append(all, wanted{samples[from : i+1], closes, cut})
		}
		if from = i + 1; pause {
			began = from
		}
	}
	slices.SortStableFunc(all, func(a, b wanted) int { return cmp.Compare(a.closes, b.closes) })
	return all
}

// checkC checks that committed-through neither goes back, nor ahead of both the records and the clock: silence is not yet a pause.
func (j *sessionJudge) checkC(s *session, l *shardModel, closed int64) {
	newest := max(j.w.now+s.life.skew, j.shard(l).filtered)
	for _, b := range l.books {
		newest = max(newest, b.largest)
	}
	if closed < l.closed || closed > max(newest, l.closed) && !j.s.closeOpen {
		j.violate("%s: committed-through went from %s to %s", l.sink, j.w.clockTime(l.closed), j.w.clockTime(closed))
	}
}

func (j *sessionJudge) checkResults(l *shardModel, results []stream.Result, closed int64) {
	for _, want := range j.sessions(l, l.closed) {
		if want.closes > closed {
			break
		}
		first, last := want.samples[0], want.samples[len(want.samples)-1]
		if j.s.filtersResults() && j.leftOut(j.asWindow(l, want.samples))[first.group] {
			continue
		}
		name := fmt.Sprintf("%s: session of %q from %s to %s", l.sink, split(first.group), j.w.clockTime(first.at), j.w.clockTime(last.at))
		if len(results) == 0 {
			j.violate("%s is not written", name)
			return
		}
		r := &results[0]
		if r.Start != first.at || r.End != last.at || r.Closes() != want.closes || r.Key != j.s.key(l, first.group) || r.Count != int64(len(want.samples)) {
			j.violate("%s with %d records: got %s from %s to %s with %d", name, len(want.samples), r.Key, j.w.clockTime(r.Start), j.w.clockTime(r.End), r.Count)
			return
		}
		j.checkSessionWarnings(l, want.samples, *r)
		j.checkValues(l, want.samples, *r)
		results, l.visible[kept{end: want.closes}] = results[1:], true
		j.note(want)
	}
	for _, r := range results {
		j.violate("%s: %s from %s to %s is written, and is no session", l.sink, r.Key, j.w.clockTime(r.Start), j.w.clockTime(r.End))
	}
}

// checkSessionWarnings judges the warnings of a session. A record of its group that is less than the gap away would have
// been a part of it.
func (j *sessionJudge) checkSessionWarnings(l *shardModel, samples []sample, r stream.Result) {
	gap, _, _ := j.window()
	j.checkFinalWarnings(l, judgedWindow{
		times:     span{r.Start - gap + 1, r.End + gap},
		samples:   samples,
		counted:   byRecord(j.shard(l).samples),
		results:   []stream.Result{r},
		isSession: true,
	})
}

// checkValues judges a session as if it were a window from its first record to its last, with nothing before it.
func (j *sessionJudge) checkValues(l *shardModel, samples []sample, r stream.Result) {
	w := &window{start: r.Start}
	columns := j.s.columns()
	if len(columns) == 0 {
		j.compare(l, w, samples, []stream.Result{r})
		return
	}
	j.seen["with functions of series"]++
	j.asWindow(l, samples)[0].compare(w, r)
}

// asWindow returns a session as the only group of a window.
func (j *sessionJudge) asWindow(l *shardModel, samples []sample) []followedGroup {
	first := samples[0]
	inside := *j.judge
	script := *j.s
	script.spec.Window.Size = time.Duration(samples[len(samples)-1].at - first.at)
	inside.s = &script
	return inside.followedGroups(l, first.at, map[string][]sample{first.group: slices.Clone(samples)})
}

func (j *sessionJudge) note(w wanted) {
	if j.seen["sessions"]++; w.cut {
		j.seen["cut"]++
	}
	if slices.ContainsFunc(w.samples, func(s sample) bool { return s.from != w.samples[0].from }) {
		j.seen["over partitions"]++
	}
}

// checkBound checks that a replay goes back no further than twice max, and not at all without open sessions.
func (j *sessionJudge) checkBound(l *shardModel, o engine.Offset) {
	gap, most, _ := j.window()
	m, _ := readMetadata(o.Metadata, o.At)
	if m.replay == o.At || l.closed <= j.shard(l).catchUp {
		return
	}
	at := j.s.when(o.Partition.Topic, &l.book(o.Partition).entries[m.replay])
	if at < l.closed-2*most-2*gap || len(j.sessions(l, l.closed)) == 0 {
		j.violate("%v: at committed-through %s, a replay begins at offset %d, of %s", o.Partition, j.w.clockTime(l.closed), m.replay, j.w.clockTime(at))
	}
}

func (j *sessionJudge) openEnd() (at int64) {
	for _, l := range j.ledgers {
		j.s = l.script
		for _, s := range j.sessions(l, l.closed) {
			at = max(at, s.closes+l.usualDelay())
		}
	}
	return at
}

func (j *sessionJudge) drained() string {
	var left []string
	for _, l := range j.ledgers {
		j.s = l.script
		if j.w.script.denies(l.sink, j.w.now, never) {
			continue // the sink refuses results for ever
		}
		for _, b := range l.books {
			if !b.begun || b.done < int64(len(b.entries)) {
				left = append(left, fmt.Sprintf("%v at %d of %d", b.id, b.done, len(b.entries)))
			}
		}
		if open := j.sessions(l, l.closed); len(open) > 0 && j.s.spec.Idle > 0 {
			left = append(left, fmt.Sprintf("%s: %d sessions", l.sink, len(open)))
		}
	}
	return strings.Join(left, ", ")
}

func (j *sessionJudge) finished(p *process) {
	for _, l := range j.ledgers {
		for _, b := range l.books {
			if stop, ok := p.origin.Stops[b.id]; p.finished && ok && b.done < stop {
				j.violate("%s ended with %v at %d, before %d", p, b.id, b.done, stop)
			}
		}
	}
}
