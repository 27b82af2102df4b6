package simulation

import (
	"encoding/base64"
	"encoding/binary"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// rollupJudge has, for each window size, the judge of a pipeline with that window alone. It shows each of them its
// part of every commit.
type rollupJudge struct {
	w     *world
	sizes []*sizeJudge // the first size, and then the rollups of both specs
	seen  map[string]int
	found map[string]int64 // by writtenKey, the latest result that a worker has found in a sink
}

type sizeJudge struct {
	*judge
	size   time.Duration        // of a rollup; 0 for the first
	absent map[*shardModel]bool // the last commit of the shard was of a spec without this rollup
	totals map[*session]map[stream.Partition]engine.Counts
}

const (
	rollupResults  = "results of rollups"
	rollupLetter   = "letters of some sizes only"
	rollupAdded    = "rollups added"
	rollupRemoved  = "rollups removed"
	rollupRestored = "snapshots restored"
	rollupFollows  = "rollups that continue after their sink"
)

var rollupEvents = []string{rollupResults, rollupLetter, rollupAdded, rollupRemoved, rollupFollows, rollupRestored}

func newRollupJudge(w *world, seen map[string]int) *rollupJudge {
	r := &rollupJudge{w: w, seen: seen, found: map[string]int64{}, sizes: []*sizeJudge{{judge: w.judge}}}
	for _, rollup := range slices.Concat(w.scripts[0].spec.Rollups, w.scripts[1].spec.Rollups) {
		if !slices.ContainsFunc(r.sizes, func(j *sizeJudge) bool { return j.size == rollup.Size }) {
			j := judgeOf(w, [2]*script{w.scripts[0].alone(rollup), w.scripts[1].alone(rollup)})
			r.sizes = append(r.sizes, &sizeJudge{judge: j, size: rollup.Size})
		}
	}
	for _, j := range r.sizes {
		j.absent, j.totals = map[*shardModel]bool{}, map[*session]map[stream.Partition]engine.Counts{}
		if sameVersion(j.scripts[0].spec, j.scripts[1].spec) {
			j.scripts[1] = j.scripts[0] // no size may notice
		}
	}
	return r
}

// sameVersion reports whether two specs of one window size must have the same fingerprint. Without groups and series,
// max_groups limits nothing, so a change of it does not count.
func sameVersion(a, b spec.Pipeline) bool {
	if len(a.GroupBy)+len(a.Without)+len(a.Series) == 0 {
		b.MaxGroups = a.MaxGroups
	}
	return sameButForRollups(a, b)
}

// place returns which of a session's sizes this is, or -1.
func (j *sizeJudge) place(s *session) int {
	if j.size == 0 {
		return 0
	}
	if i := slices.IndexFunc(s.script.spec.Rollups, func(r spec.Rollup) bool { return r.Size == j.size }); i >= 0 {
		return i + 1
	}
	return -1
}

// view returns a session as if it ran this size alone.
func (j *sizeJudge) view(s *session) *session {
	view := *s
	view.script, view.taken = j.scripts[slices.Index(j.w.scripts[:], s.script)], map[stream.Partition]checkpoint.Position{}
	for id, pos := range s.taken {
		view.taken[id] = *pos.Sizes()[j.place(s)]
	}
	return &view
}

// origin adds the last results in the sinks of rollups that have no commits, as a worker finds them.
func (r *rollupJudge) origin(s *session) checkpoint.Origin {
	o := s.origin
	o.Written = map[string]int64{}
	maps.Copy(o.Written, s.origin.Written)
	for _, j := range r.sizes[1:] {
		for _, l := range j.ledgers {
			if end, known := l.last(), o.Written[l.writtenKey()]; end != none && (j.absent[l] || l.follows) {
				o.Written[l.writtenKey()] = max(end, known)
			}
		}
	}
	for sink, end := range o.Written {
		r.found[sink] = max(r.found[sink], end)
	}
	return o
}

// writtenKey returns the key under which a worker notes the last result of the shard.
func (l *shardModel) writtenKey() string {
	if l.only == nil {
		return l.sink
	}
	return checkpoint.ShardInSink(l.sink, l.name())
}

func (r *rollupJudge) sizesOf(s *session) []*judge {
	all := make([]*judge, 1+len(s.script.spec.Rollups))
	for _, j := range r.sizes {
		if place := j.place(s); place >= 0 {
			j.s = j.view(s).script
			all[place] = j.judge
		}
	}
	return all
}

func (r *rollupJudge) located(s *session, positions []checkpoint.Position) {
	for _, j := range r.sizes {
		if j.place(s) < 0 {
			continue
		}
		view := j.view(s)
		j.s = view.script
		var own []checkpoint.Position
		for _, all := range positions {
			pos := *all.Sizes()[j.place(s)]
			l := j.ledger(pos.Partition)
			if pos.Offset != all.Offset {
				j.violate("%v: %s begins at %d, and the first size at %d", pos.Partition, l.sink, pos.Offset, all.Offset)
			}
			othersMayNeedMore := r.w.script.loss != 0 || j.s.followsSeries() // Each size has a lead-in of its own.
			if b := l.book(pos.Partition); othersMayNeedMore && !pos.Committed && !l.follows {
				pos.Offset = max(pos.Offset, min(j.beginning(view, b), j.checkLeadIn(b, pos)))
			}
			if j.skipsForOldTopic(view, l, pos) {
				if !l.follows {
					continue // the usual judge would find no reason for the skip
				}
				pos.Checkpoint.CommittedThrough = l.closed
			}
			if !j.absent[l] {
				own = append(own, pos)
			}
		}
		j.judge.located(view, own)
	}
}

// skipsForOldTopic reports whether a shard that has lost its offsets leaves out windows for a good reason: they have
// snapshots, so they count as long, and their first records were in a topic that has been recreated since.
func (j *sizeJudge) skipsForOldTopic(s *session, l *shardModel, pos checkpoint.Position) bool {
	recreated := slices.ContainsFunc(l.books, func(b *partitionModel) bool { return j.w.anew[b.id.Topic] > 0 })
	resumes := j.w.script.loss != 0 && !l.begun()
	skipped := pos.Checkpoint.WritesAfter()
	named := pos.Incomplete == skipped
	// A size with an empty sink starts as a new pipeline does, and start: latest does not ask for these windows.
	unwanted := !l.follows && j.s.spec.Start.Kind == spec.StartLatest
	return recreated && resumes && j.s.snapshots != nil && (named || unwanted) && skipped <= j.s.pane(j.latestClock(s))+j.judge.size()
}

func (r *rollupJudge) commit(s *session, c *engine.Commit) (first map[stream.Partition]engine.Counts) {
	results := 0
	for _, j := range r.sizes {
		if j.place(s) < 0 {
			r.remove(j, c)
			continue
		}
		view, part := j.view(s), j.partOf(c)
		results += len(part.Results)
		r.add(j, view, part)
		counts := j.commitAlone(view, part)
		if j.size == 0 {
			first = counts
			continue
		}
		j.checkTotals(s, counts)
		r.note(rollupResults, len(part.Results))
		r.note(rollupLetter, len(c.DeadLetters)-len(part.DeadLetters))
	}
	if results != len(c.Results) {
		r.w.judge.violate("%d results of no size", len(c.Results)-results)
	}
	return first
}

func (r *rollupJudge) note(event string, n int) {
	if n > 0 {
		r.seen[event] += n
	}
}

// commitAlone judges a size's part of a commit. If its committed-through stays, it may have been decided before.
func (j *sizeJudge) commitAlone(view *session, part *engine.Commit) map[stream.Partition]engine.Counts {
	var before []shardModel
	for _, l := range j.ledgers {
		before = append(before, *l)
	}
	counts := j.judge.commit(view, part)
	for i, l := range j.ledgers {
		if was := &before[i]; l.at != was.at && l.closed == was.closed {
			l.left = was.left + j.s.lag + l.at - was.at
		}
	}
	return counts
}

// checkTotals compares a rollup's counts before a commit, and then adds those of the commit.
func (j *sizeJudge) checkTotals(s *session, counts map[stream.Partition]engine.Counts) {
	if j.totals[s] == nil {
		j.totals[s] = map[stream.Partition]engine.Counts{}
	}
	for id, n := range counts {
		want := j.totals[s][id]
		if got := s.worker.Sizes()[j.place(s)].Totals()[id]; j.s.repeating.alike(got) != j.s.repeating.alike(want) {
			j.violate("V3: %s: %v: counts of %v are %+v, should be %+v", s, id, j.size, got, want)
		}
		want.Add(n)
		j.totals[s][id] = want
	}
}

// partOf returns a size's results, its metadata, and the dead letters that do not name other sizes only.
func (j *sizeJudge) partOf(c *engine.Commit) *engine.Commit {
	part := &engine.Commit{Offsets: slices.Clone(c.Offsets), LeftOut: c.LeftOut}
	for _, r := range c.Results {
		if slices.ContainsFunc(j.ledgers, func(l *shardModel) bool { return l.sink == r.Sink }) {
			part.Results = append(part.Results, r)
		}
	}
	for i, o := range part.Offsets {
		if j.size > 0 {
			part.Offsets[i].Metadata = nestedMetadata(o.Metadata, j.size)
		}
	}
	for _, d := range c.DeadLetters {
		_, named, some := strings.Cut(strings.TrimSuffix(d.Reason, ")"), "(only in windows of ")
		if !some || slices.ContainsFunc(strings.Split(named, ", "), j.isNamed) {
			part.DeadLetters = append(part.DeadLetters, d)
		}
	}
	return part
}

func (j *sizeJudge) isNamed(size string) bool {
	d, _ := time.ParseDuration(size)
	return d == j.size || j.size == 0 && (d == j.scripts[0].spec.Window.Size || d == j.scripts[1].spec.Window.Size)
}

// nestedMetadata reads the metadata of a rollup out of a commit's, by the layout alone.
func nestedMetadata(text string, size time.Duration) string {
	b, _ := base64.StdEncoding.DecodeString(text)
	words, n := binary.Uvarint(b[1:])
	b = b[1+n:][:4*words]
	b = b[4*(len(checkpoint.Fingerprint{})+3):]
	b = b[4*(1+4*int(binary.BigEndian.Uint32(b))+1+len(checkpoint.Settings{})):] // leads, start, settings
	for len(b) > 0 {
		length := int(binary.BigEndian.Uint32(b) & 0xffffff)
		for entries := b[5 : 4+length]; b[0] == 2 && len(entries) > 0; {
			label, n := binary.Varint(entries)
			length, m := binary.Uvarint(entries[n:])
			if entries = entries[n+m:]; label == int64(size) {
				return base64.StdEncoding.EncodeToString(entries[:length])
			}
			entries = entries[length:]
		}
		b = b[4+(length+3)/4*4:]
	}
	return ""
}

// remove notes that a spec without the rollup has committed.
func (r *rollupJudge) remove(j *sizeJudge, c *engine.Commit) {
	for _, o := range c.Offsets {
		l := j.ledger(o.Partition)
		if !j.absent[l] && l.begun() {
			r.seen[rollupRemoved]++
		}
		j.absent[l], l.windows = true, nil
	}
}

// mostCaughtUp is on how many windows a rollup catches up after its last result, as the guide says.
const mostCaughtUp = 48

// add begins a rollup in the shards that have run without it. It must not skip a window whose records are all there,
// and that ends after the results which this shard has in its sink. If it has no recent result, that holds from the
// window on that is open in the first size.
func (r *rollupJudge) add(j *sizeJudge, view *session, part *engine.Commit) {
	for _, o := range part.Offsets {
		l, first := j.ledger(o.Partition), r.w.judge.ledger(o.Partition)
		if !j.absent[l] {
			continue
		}
		r.seen[rollupAdded]++
		was, before := l.closed, l.script
		j.s, l.script = view.script, view.script
		j.absent[l], l.closed = false, none
		hasCommits := slices.ContainsFunc(l.books, func(b *partitionModel) bool { return view.taken[b.id].Added })
		if hasCommits || !l.follows { // Otherwise the rollup resumes from its sink, like the other sizes.
			l.written = none
		}
		trimmed := false
		for i, b := range l.books {
			pos, like := view.taken[b.id], first.books[i]
			*b = partitionModel{source: b.source, index: i, largest: none, groups: map[int64]map[string]bool{}}
			if trimmed = trimmed || len(b.trims) > 0; pos.Committed {
				b.begun, b.done, b.largest, b.delay = true, pos.Offset, pos.Checkpoint.Largest, pos.Checkpoint.Delay
				b.raised, b.refused, l.closed = slices.Clone(like.raised), slices.Clone(like.refused), max(l.closed, pos.Checkpoint.CommittedThrough)
			}
		}
		// If the commits are split, the spec without the rollup may not have reached every partition.
		remains := slices.ContainsFunc(l.books, func(b *partitionModel) bool {
			pos := view.taken[b.id]
			return (pos.Committed || pos.Anew) && !pos.Added
		})
		if !remains || l.closed > was {
			was = none
			clear(l.history)
		} else if before != view.script {
			j.forgetHistory(l, before)
		}
		most := max(r.found[l.writtenKey()], l.last(), was)
		firstWritesAfter := max(first.closed, first.skipped) // The first size may still be in its lead-in.
		if catchesUp := l.last() != none && firstWritesAfter-l.last() <= mostCaughtUp*j.judge.size(); !catchesUp {
			most = max(most, firstWritesAfter)
		}
		if trimmed { // The rollup may have to skip all windows that have begun.
			most = max(most, j.endOfBegunWindows(view, l, firstWritesAfter))
		}
		if l.closed > most {
			j.violate("%s begins at committed-through %s, should at %s at most", l.sink, j.w.clockTime(l.closed), j.w.clockTime(most))
		}
		l.skipped, l.covered, l.at, l.left = l.closed, l.closed, first.at, r.w.now-r.w.script.t0
		for _, b := range l.books {
			for o := b.begin(j.w.now); o < b.done; o++ {
				j.again(l, b, o, view.taken[b.id].Checkpoint.Replay)
			}
		}
	}
}

// endOfBegunWindows returns the end of the last window of a rollup that can have had a record by now. The first size
// writes the windows that end after firstClosed.
func (j *sizeJudge) endOfBegunWindows(s *session, l *shardModel, firstClosed int64) int64 {
	latest := max(j.latestClock(s), firstClosed)
	for _, b := range l.books {
		latest = max(latest, j.w.largestAcceptable(b.source))
	}
	return j.s.pane(latest) + j.judge.size()
}

func (r *rollupJudge) lose() {
	for _, j := range r.sizes {
		j.judge.lose()
		if j.size > 0 && j.ledgers[0].follows {
			r.seen[rollupFollows]++
		}
	}
}

func (r *rollupJudge) makeAnew(topic string) {
	for _, j := range r.sizes {
		j.judge.makeAnew(topic)
	}
}

// wherePresent runs a check on the shards whose last commit had this size.
func (j *sizeJudge) wherePresent(check func()) {
	all := j.ledgers
	j.ledgers = slices.DeleteFunc(slices.Clone(all), func(l *shardModel) bool { return j.absent[l] })
	check()
	j.ledgers = all
}

func (r *rollupJudge) drained() (left string) {
	for _, j := range r.sizes {
		j.wherePresent(func() { left += j.judge.drained() })
	}
	return left
}

func (r *rollupJudge) openEnd() int64 {
	end := none
	for _, j := range r.sizes {
		end = max(end, j.judge.openEnd())
	}
	return end
}

func (r *rollupJudge) finished(p *process) {
	for _, j := range r.sizes {
		j.wherePresent(func() { j.judge.finished(p) })
	}
}
