package simulation

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/spec"
)

const updatesSuffix = "-updates"

// updatesJudge reads the updates topics as a database would that upserts them. It leaves the sinks to the usual
// judges, which know nothing of updates.
type updatesJudge struct {
	*rollupJudge
	mixed  bool // some sessions run without updates
	tables map[*shardModel]*upserted
	// specs has the spec that made the last commit of each shard. The shard's own script does not tell, because specs
	// that differ only in updates are one version to the judges of the sinks.
	specs map[*shardModel]*spec.Pipeline
}

// upserted has the last partial results of a shard, of one version of the spec.
type upserted struct {
	script *script
	anew   int // how many topics had been made anew, whose records the open windows have lost
	rows   map[kept]stream.Result

	by         *session      // has written the last of them
	generation int64         // of its assignment then
	at         int64         // by its clock
	own        map[kept]bool // the rows that it has written under that assignment
}

const (
	partialResults = "partial results"
	finalResults   = "final results"
	partialCarried = "partial results with a carry"
	partialResumed = "partial results after those of another session"
	partialLeft    = "open windows at the end"
	updatesOff     = "commits without updates"
)

var partialEvents = []string{partialResults, finalResults, partialCarried, partialResumed, partialLeft, updatesOff}

func newUpdatesJudge(w *world, mixed bool, seen map[string]int) *updatesJudge {
	return &updatesJudge{
		rollupJudge: newRollupJudge(w, seen),
		mixed:       mixed,
		tables:      map[*shardModel]*upserted{},
		specs:       map[*shardModel]*spec.Pipeline{},
	}
}

func (u *updatesJudge) begin(s *session) {
	if u.mixed && s.id%2 == 0 {
		s.plan = s.plan.With(func(size *planner.Plan) { size.Spec.Updates = spec.Updates{} })
	}
}

func (u *updatesJudge) attend(*session) bool { return false }

func (u *updatesJudge) commit(s *session, c *engine.Commit) map[stream.Partition]engine.Counts {
	counts, judged := u.rollupJudge.commit(s, c), 0
	switch {
	case !s.plan.Spec.Updates.Enabled():
		u.note(updatesOff, 1)
	case len(c.Results) > 0:
		judged = u.checkFinals(c)
	}
	for _, j := range u.sizes {
		for _, l := range j.ledgers {
			if len(j.shareOf(l, c).offsets) > 0 {
				u.noteSettings(l, &s.script.spec)
			}
			if t := u.tables[l]; t == nil || t.script != l.script || j.absent[l] || t.anew != len(u.w.anew) {
				u.tables[l] = &upserted{script: l.script, anew: len(u.w.anew), rows: map[kept]stream.Result{}}
			}
			u.checkAlertsEnd(j, l)
			if partials := j.partialsOf(l, c); len(partials) > 0 {
				u.checkPartials(j, l, s, c, partials)
				judged += len(partials)
			}
		}
	}
	if judged != len(c.Updates) {
		u.w.judge.violate("%d updates, should be %d", len(c.Updates), judged)
	}
	return counts
}

// checkFinals checks that the transaction has each result a second time, and returns how many that are.
func (u *updatesJudge) checkFinals(c *engine.Commit) int {
	for i, r := range c.Results[:min(len(c.Results), len(c.Updates))] {
		if f := c.Updates[i]; f.Sink != r.Sink+updatesSuffix || f.Status != stream.Final || valuesOf(f) != valuesOf(r) {
			u.w.judge.violate("the result %+v has the update %+v", r, f)
		}
	}
	u.note(finalResults, len(c.Results))
	return len(c.Results)
}

func valuesOf(r stream.Result) string {
	return fmt.Sprint(r.Key, r.Start, r.End, r.Count, r.Fields, r.Arrays, r.Aggregates, r.Warnings)
}

func (j *sizeJudge) partialsOf(l *shardModel, c *engine.Commit) (all []stream.Result) {
	for _, r := range c.Updates {
		if r.Status == stream.Partial && r.Sink == l.sink+updatesSuffix && r.Shard == l.name() {
			all = append(all, r.Clone())
		}
	}
	return all
}

func (u *updatesJudge) checkPartials(j *sizeJudge, l *shardModel, s *session, c *engine.Commit, partials []stream.Result) {
	t, status, every := u.tables[l], s.worker.Status(), int64(s.script.spec.Updates.Every)
	if every == 0 {
		j.violate("%s: partial results without updates.every", l.sink)
	}
	again := t.by == s && t.generation == c.Generation
	if len(j.shareOf(l, c).offsets) == 0 {
		j.violate("%s: partial results without offsets", l.sink)
	}
	if j.judge.size() <= every || again && status.Now-t.at < every && !j.s.untilEnd {
		j.violate("%s: partial results %d ms after the last ones, with every %d ms", l.sink, (status.Now-t.at)/ms, every/ms)
	}
	if !again {
		t.own = map[kept]bool{}
	}
	for _, r := range partials {
		id := kept{l.sink, r.Start, r.End, joined(r.Group)}
		switch last, had := t.rows[id]; {
		case r.End <= l.closed || l.visible[id] || r.End != r.Start+j.judge.size():
			j.violate("%s: a partial result of [%s, %s), which is no open window", l.sink, j.w.clockTime(r.Start), j.w.clockTime(r.End))
		case had && (r.Count < last.Count || t.own[id] && valuesOf(r) == valuesOf(last)):
			j.violate("%s: the partial result %s follows %s", l.sink, valuesOf(r), valuesOf(last))
		}
		checkAlertHasValues(j, l, r)
		t.rows[id], t.own[id] = r, true
	}
	if t.by != nil && t.by != s {
		u.note(partialResumed, 1)
	}
	t.by, t.generation, t.at = s, c.Generation, status.Now
	u.note(partialResults, len(partials))
	shard := statusOf(&status, l)
	checkCaughtUp(j.judge, l, s, shard)
	u.checkOpen(j.judge, l, shard.ClosedThrough)
}

// statusOf finds what a worker says of a shard, in any window size.
func statusOf(status *engine.Status, l *shardModel) engine.ShardStatus {
	for _, first := range status.Shards {
		for _, shard := range append(slices.Clone(first.Rollups), first) {
			if shard.Sink == l.sink && l.book(shard.Partitions[0].Partition) != nil {
				return shard
			}
		}
	}
	panic("partial results of a shard that the worker does not have")
}

// checkCaughtUp checks that the shard is in no backlog, as far as the worker has heard where its partitions end.
func checkCaughtUp(j *judge, l *shardModel, s *session, shard engine.ShardStatus) {
	for _, p := range shard.Partitions {
		b := l.book(p.Partition)
		end := b.high(p.End.Asked - s.life.skew - 3*sec - 1)
		if j.s.untilEnd {
			end = p.Stop
		}
		if b.done < end {
			j.violate("%s: partial results with %v at %d of %d", l.sink, b.id, b.done, end)
		}
	}
}

// checkOpen compares the table with the committed records of the windows that end after closed. Each is judged as a
// closed one would be that ended at the latest event time.
func (u *updatesJudge) checkOpen(j *judge, l *shardModel, closed int64) {
	// The metrics count only the final results that having leaves out, so the open windows must not add to that number.
	leftOut := j.w.leftOut
	leftOutIsUnknown := j.w.leftOutIsUnknown
	defer func() {
		j.w.leftOut = leftOut
		j.w.leftOutIsUnknown = leftOutIsUnknown
	}()

	model, columns, latest := *l, j.s.columns(), none
	model.history = l.history.clone()
	for _, b := range l.books {
		latest = max(latest, b.largest)
	}
	for w := model.next(j, l.closed); w != nil && w.start <= latest; w = model.next(j, w.start+j.size()) {
		cut, script := *j, *j.s
		script.spec.Window.Size, script.spec.Window.Advance = time.Duration(min(j.size(), latest-w.start)), time.Duration(j.s.advance())
		cut.s = &script
		if w.start+j.size() <= closed {
			j.rememberAll(&model, w)
			continue
		}
		results := u.tables[l].of(w.start)
		if len(columns) > 0 {
			results = j.withPresentCause(l, w, results)
		}
		judged := j.clockWindow(w, results)
		j.checkWarnings(&model, judged)
		switch {
		case j.mayLackValues(judged):
			j.decideWithoutValues(&model, w, results)
		case len(columns) > 0:
			u.note(partialCarried, len(results))
			j.noneLeft(l, cut.decideGroups(&model, w, results))
		default:
			j.noneLeft(l, cut.decide(&model, w, results))
		}
	}
}

// withPresentCause decides for the partial results of a window whether their bad-records is that of the window, or that of an
// outdated sample. Both look the same, so a result is not written again when one takes the place of the other.
func (j *judge) withPresentCause(l *shardModel, w *window, results []stream.Result) []stream.Result {
	const either = stream.BadRecords | stream.SampleOutdated
	cause := stream.SampleOutdated
	if !slices.ContainsFunc(results, func(r stream.Result) bool { return !r.Warnings.Has(either) }) {
		if _, explained := j.explain(l, stream.BadRecords, span{w.start, w.start + j.size()}); explained {
			cause = stream.BadRecords
		}
	}
	results = slices.Clone(results)
	for i := range results {
		if r := &results[i]; r.Warnings.Has(either) {
			r.Warnings = r.Warnings&^either | cause
		}
	}
	return results
}

// next takes the first window that ends after a time, and has a result.
func (l *shardModel) next(j *judge, end int64) *window {
	w := &window{start: j.s.pane(end) + j.s.advance() - j.size()}
	isEmpty := end != none && w.start+j.size() <= j.emptyEnd(l)
	if len(l.windows) > 0 && (!isEmpty || l.windows[0].start == w.start) {
		w, l.windows = l.windows[0], l.windows[1:]
	} else if !isEmpty {
		return nil
	}
	return w
}

func (j *judge) noneLeft(l *shardModel, results []stream.Result) {
	if len(results) > 0 {
		j.violate("%s: partial results of groups without records: %+v", l.sink, results)
	}
}

// of returns the rows of a window, in the order of their groups.
func (t *upserted) of(start int64) (rows []stream.Result) {
	for id, r := range t.rows {
		if id.start == start {
			rows = append(rows, r)
		}
	}
	slices.SortFunc(rows, func(a, b stream.Result) int { return strings.Compare(joined(a.Group), joined(b.Group)) })
	return rows
}

// stale names the open windows whose last partial results lack records.
func (u *updatesJudge) stale() (left string) {
	for _, j := range u.sizes {
		for _, l := range j.ledgers {
			t, p := u.tables[l], l.script.spec
			if last := u.specs[l]; last != nil {
				p.Updates = last.Updates
			}
			if u.mixed || t == nil || j.absent[l] || p.Updates.Every == 0 || p.Window.Size <= p.Updates.Every || u.w.script.denies(l.sink, u.w.now, never) {
				continue
			}
			for _, w := range l.windows {
				if l.isLeadIn(w.start + int64(p.Window.Size)) {
					continue
				}
				shown := int64(0)
				for _, r := range t.of(w.start) {
					shown += r.Count
				}
				u.note(partialLeft, 1)
				mayBeWithheld := shown == 0 && p.Having != "" && u.w.continuedInPart // having may read a value that it lacks
				if want := l.script.qualifyingRecords(w); shown != want && !mayBeWithheld {
					left += fmt.Sprintf(" %s: the partial results of %s have %d of %d records;", l.sink, u.w.clockTime(w.start), shown, want)
				}
			}
		}
	}
	return left
}

func (u *updatesJudge) lose() {
	u.rollupJudge.lose()
	clear(u.tables)
}

// makeAnew forgets the partial results of the topic's shards, whose open windows lose its records.
func (u *updatesJudge) makeAnew(topic string) {
	u.rollupJudge.makeAnew(topic)
	maps.DeleteFunc(u.tables, func(l *shardModel, _ *upserted) bool {
		return l.book(stream.Partition{Topic: topic}) != nil || l.only != nil && l.only.Topic == topic
	})
}

func (u *updatesJudge) drained() string {
	if left := u.rollupJudge.drained(); left != "" {
		return left
	}
	return u.stale()
}

func (u *updatesJudge) finished(p *process) {
	u.rollupJudge.finished(p)
	if slices.ContainsFunc(u.w.processes, func(p *process) bool { return !p.finished }) {
		return
	}
	if left := u.stale(); left != "" {
		u.w.judge.violate("%s ended with%s", p, left)
	}
}
