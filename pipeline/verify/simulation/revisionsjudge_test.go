package simulation

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/verify/allowance"
	"github.com/aggrun/aggrun/spec"
)

// revisionsJudge plays the passes of each session, which take time, fail, and die with it. A pass stands for a
// backfill of what the logs had when it began. Each window that lacks a late record needs one that began after the
// record could be read.
type revisionsJudge struct {
	*updatesJudge
	passes  map[*session]*playedPass // the last of each
	done    []playedPass
	lacking []lack
}

type playedPass struct {
	engine.Revision
	l            *shardModel // nil once it has ended
	began, until int64       // after its end, until is when the next may begin
}

// lack is a window that has to be revised.
type lack struct {
	l             *shardModel
	end, readable int64
	partition     stream.Partition // of the late record
}

const (
	windowsRevised = "windows that lack a late record"
	lateInPass     = "late records that a pass under way may miss"
	tooOld         = "dead letters of records that are too old"
	passesFailed   = "passes that fail"
	passesOrphaned = "passes of shards that have moved"
	passesCut      = "passes over a truncated log"
	otherBasis     = "late records of windows with another basis"
	lateAfterLoss  = "late records of windows from before the offsets were lost"
	marksOutdated  = "marks that a change has outdated"
)

var revisionEvents = []string{windowsRevised, lateInPass, tooOld, passesFailed, passesOrphaned, passesCut, otherBasis, marksOutdated}

func newRevisionsJudge(u *updatesJudge) referee {
	return &revisionsJudge{updatesJudge: u, passes: map[*session]*playedPass{}}
}

// lacks finds the windows of a record that have to be revised, whenever it was read between its arrival and now.
func (r *revisionsJudge) lacks(j *judge, l *shardModel, b *partitionModel, pane int64, lettered bool) bool {
	if j.settings.Updates.Revise == 0 {
		return false
	}
	revise, readable, last := int64(j.settings.Updates.Revise), b.readable(b.done), pane+j.size()
	surely := j.w.now + slack - revise
	excused := last <= l.closed && j.settings.Late == spec.LateDeadLetter && !lettered
	floor := max(l.skipped, l.otherBasis()) // no window that ends by then may be revised
	if lettered && last > max(surely, floor) || excused && last <= max(readable-slack-revise, floor) {
		j.violate("%v offset %d: the window ended at %s, and its dead letter is %v", b.id, b.done, j.w.clockTime(last), lettered)
	}
	switch {
	case last <= l.written:
		r.note(lateAfterLoss, 1)
	case last <= l.otherBasis():
		r.note(otherBasis, 1)
	case lettered:
		r.note(tooOld, 1)
	}
	for end := pane + j.s.advance(); end <= min(last, l.closed); end += j.s.advance() {
		if end > floor && end > surely || end == last && excused {
			r.lacking = append(r.lacking, lack{l, end, readable, b.id})
			r.note(windowsRevised, 1)
		}
	}
	for _, p := range r.passes {
		if p.l == l && p.began < readable {
			r.note(lateInPass, 1)
		}
	}
	return excused
}

func (r *revisionsJudge) attend(s *session) (busy bool) {
	w, p := r.w, r.passes[s]
	switch {
	case p != nil && p.l != nil:
		if w.now >= p.until {
			r.end(s, p)
		}
		return true
	case w.script.untilEnd && !s.worker.Finished(), !w.script.untilEnd && p != nil && w.now < p.until:
		return false
	}
	marked := s.worker.Unrevised()
	if len(marked) > 0 {
		r.start(s, marked[w.Int64N(int64(len(marked)))])
	}
	return len(marked) > 0
}

func (r *revisionsJudge) start(s *session, id engine.ShardID) {
	revision, _ := s.worker.BeginRevision(id)
	j := r.sizes[slices.IndexFunc(r.sizes, func(j *sizeJudge) bool { return j.place(s) == id.Size })]
	l := j.ledgers[slices.IndexFunc(j.ledgers, func(l *shardModel) bool { return s.plan.Sizes()[id.Size].Shard(l.books[0].id) == id.Name })]
	if s.script.spec.Updates.Revise == 0 {
		j.violate("%s: a pass without updates.revise", l.sink)
	}
	if revision.Through > l.closed {
		j.violate("%s: a pass through %s, and final results through %s", l.sink, r.w.clockTime(revision.Through), r.w.clockTime(l.closed))
	}
	if slices.ContainsFunc(l.books, func(b *partitionModel) bool {
		return b.done > 0 && !slices.Contains(revision.Topics, b.id.Topic) && s.cursor(b.id) != nil
	}) {
		j.violate("%s: a pass of the topics %v alone", l.sink, revision.Topics)
	}
	r.checkBasis(j, l, s, revision)
	if revision.After < revision.Through {
		r.checkHistory(j, l, s, revision)
	}
	r.w.logf("%s: a pass of %s after %s through %s, outdated to %s", s, id.Name, r.w.clockTime(revision.After), r.w.clockTime(revision.Through), r.w.clockTime(cmp.Or(revision.Outdated.To, none)))
	r.passes[s] = &playedPass{revision, l, r.w.now, r.w.now + r.w.between(0, 4*sec)}
}

// checkBasis checks that a pass takes only windows that were written with the basis of its own spec, and gives up no
// others. That spec need not have made the last commit: it may be about to take over, or its worker may have slept.
func (r *revisionsJudge) checkBasis(j *sizeJudge, l *shardModel, s *session, revision engine.Revision) {
	own := j.basis(l, j.view(s).script)
	from, lastOther := none, l.skipped
	for _, e := range append(slices.Clone(l.eras), era{l.closed, l.script}) {
		if e.script == nil || j.basis(l, e.script) != own {
			lastOther = max(lastOther, e.through)
			if max(from, revision.After) < min(e.through, revision.Through) {
				j.violate("%s: a pass after %s, and the windows to %s have another basis", l.sink, r.w.clockTime(revision.After), r.w.clockTime(e.through))
			}
		}
		from = e.through
	}
	if revision.Outdated == (engine.Gap{}) {
		return
	}
	r.note(marksOutdated, 1)
	for _, pos := range j.view(s).taken {
		lastOther = max(lastOther, pos.Incomplete)
	}
	if revision.Outdated.To > lastOther {
		j.violate("%s: the windows to %s are given up, and only those to %s have another basis", l.sink, r.w.clockTime(revision.Outdated.To), r.w.clockTime(lastOther))
	}
}

// checkHistory asks which windows of a pass have lost records, as its backfill would, and judges the answer.
func (r *revisionsJudge) checkHistory(j *sizeJudge, l *shardModel, s *session, revision engine.Revision) {
	plan := s.plan.Sizes()[revision.Size]
	commits := s.plan.Commits(revision.Size, r.w.committed())
	view := j.view(s)
	c := cut{wanted: revision.After}
	var ids []stream.Partition
	live := map[stream.Partition]checkpoint.Checkpoint{}
	most := none
	j.s = view.script
	for _, b := range l.books {
		if s.cursor(b.id) == nil {
			continue
		}
		ids = append(ids, b.id)
		c.books = append(c.books, b)
		most = max(most, j.mayBeSkipped(view, b))
		if k, err := checkpoint.DecodeCheckpoint(commits[b.id].Metadata, commits[b.id].Offset); err == nil {
			live[b.id] = k
		}
	}
	logs := look{r.w, s.life.skew, false}
	bounds, _ := logs.Bounds(ids)
	history, err := plan.History(ids, plan.EarliestOpenStart(revision.After), nil, live, bounds, logs)
	if err != nil || min(history.IncompleteThrough, revision.Through) > max(most, revision.After) {
		j.violate("%s: a pass leaves out windows to %s, and only those to %s may lack records: %v", l.sink, r.w.clockTime(history.IncompleteThrough), r.w.clockTime(most), err)
	}
	if history.IncompleteThrough > revision.After {
		r.note(passesCut, 1)
	}
	c.skipped = history.IncompleteThrough
	j.countCut(view, c)

	rules := must(plan.ReadHeads(ids, plan.EarliestOpenStart(revision.After), bounds, logs))
	j.checkEstimated(view, c, revision.Through, must(rules.Estimated(history.First, nil, live, bounds, logs)))
}

// checkEstimated checks that each window which a pass keeps, up to an end, has all its records or carries start-estimated.
// The windows that begin before a time in estimatedBefore do.
func (j *sizeJudge) checkEstimated(s *session, c cut, through int64, estimatedBefore map[stream.Partition]int64) {
	warnedBefore := none
	for _, before := range estimatedBefore {
		warnedBefore = max(warnedBefore, before)
	}
	for _, b := range c.books {
		for _, end := range j.windowsWith(s, b, 0, b.begin(j.w.now), max(c.wanted, c.skipped)) {
			start := end - j.judge.size()
			if end <= through && start >= warnedBefore {
				j.violate("W1: %v: a pass revises window %s without a warning, although it has lost a record", b.id, j.w.clockTime(start))
			}
		}
	}
}

// lose forgets the windows that wait for a pass, since their marks were in the offsets.
func (r *revisionsJudge) lose() {
	r.updatesJudge.lose()
	r.drop(func(lack) bool { return true })
}

// drop stops waiting for the revisions of some windows, whose marks are gone. It returns how many were still waiting.
func (r *revisionsJudge) drop(isGone func(lack) bool) int {
	r.dropRevised()
	waiting := len(r.lacking)
	r.lacking = slices.DeleteFunc(r.lacking, isGone)
	dropped := waiting - len(r.lacking)
	for range dropped {
		r.w.allow(allowance.RevisionDropped)
	}
	return dropped
}

// makeAnew forgets the windows that wait for a pass because of a record of the deleted topic.
func (r *revisionsJudge) makeAnew(topic string) {
	r.updatesJudge.makeAnew(topic)
	r.drop(func(k lack) bool { return k.partition.Topic == topic })
}

func (r *revisionsJudge) end(s *session, p *playedPass) {
	if !s.worker.Owns(p.ShardID) {
		r.note(passesOrphaned, 1)
	}
	if r.w.chance(15) {
		r.note(passesFailed, 1)
	} else {
		r.done = append(r.done, *p)
		s.worker.EndRevision(p.ShardID)
	}
	p.l, p.until = nil, r.w.now+r.w.between(0, 2*sec)
}

func (r *revisionsJudge) commit(s *session, c *engine.Commit) map[stream.Partition]engine.Counts {
	counts := r.updatesJudge.commit(s, c)
	if s.script.spec.Updates.Revise == 0 {
		r.giveUp(c)
	}
	for _, j := range r.sizes { // a rollup that is removed takes its marks with it
		r.drop(func(k lack) bool { return j.absent[k.l] })
	}
	return counts
}

// giveUp forgets the waiting revisions of the partitions that a spec without updates.revise has committed. The
// guarantees allow that. The marks of all other partitions have to survive, in case revise is turned on again.
func (r *revisionsJudge) giveUp(c *engine.Commit) {
	for _, o := range c.Offsets {
		dropped := r.drop(func(k lack) bool { return k.partition == o.Partition })
		r.note(revisionsGivenUp, dropped)
	}
}

// dropRevised forgets the windows that need no further pass.
func (r *revisionsJudge) dropRevised() {
	r.lacking = slices.DeleteFunc(r.lacking, func(k lack) bool {
		return slices.ContainsFunc(r.done, func(p playedPass) bool {
			revised := p.After < k.end && k.end <= p.Through && p.began >= k.readable
			named := p.Outdated.From < k.end && k.end <= p.Outdated.To
			return p.l == k.l && (revised || named)
		})
	})
}

// unrevised names a window that no pass has revised.
func (r *revisionsJudge) unrevised() string {
	r.dropRevised()
	if len(r.lacking) == 0 {
		return ""
	}
	return fmt.Sprintf("%s: the window that ends at %s is not revised", r.lacking[0].l.sink, r.w.clockTime(r.lacking[0].end))
}

// drained also waits until the checkpoints have no marks, or each restart would repeat a pass.
func (r *revisionsJudge) drained() string {
	for id, c := range r.w.group.offsets {
		k, _ := checkpoint.DecodeCheckpoint(c.Metadata, c.Offset)
		if k.Sections[checkpoint.SectionRevise] != "" && !r.w.script.denies(r.w.judge.ledger(id).sink, r.w.now, never) {
			return fmt.Sprint(id, " has a mark")
		}
	}
	return r.updatesJudge.drained() + r.unrevised()
}

func (r *revisionsJudge) finished(p *process) {
	r.updatesJudge.finished(p)
	if left := r.unrevised(); left != "" && !slices.ContainsFunc(r.w.processes, func(p *process) bool { return !p.finished }) {
		r.w.judge.violate("%s ended, and %s", p, left)
	}
}
