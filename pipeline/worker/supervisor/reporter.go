package supervisor

import (
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/problems"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/status"
	"github.com/aggrun/aggrun/pipeline/worker/detect"
	"github.com/aggrun/aggrun/pipeline/worker/member"
	"github.com/aggrun/aggrun/pipeline/worker/monitor"
)

// This file feeds the detectors of a run, and puts what they find on its board. The method of the board decides how a
// problem clears, as package problems explains. The findings of one call share a line in the log.

// reporter turns what the workers of one run have seen into problems and counts. Only the worker's goroutine uses it.
type reporter struct {
	work     *member.Pipeline
	watch    *monitor.Watch
	board    *problems.Board
	unread   *unreadTopics
	joinedAt time.Time // when the current membership began

	blocked    detect.Blocked
	duplicates detect.Duplicates
	growth     detect.Growth
	laggards   detect.Laggards
	losses     []*detect.Losses // one for each window size
	misses     *detect.Misses
	rejoins    detect.Rejoins
	spans      *detect.Spans // nil without window.from
	symptoms   detect.Symptoms
	unmatched  detect.Unmatched
}

func newReporter(work *member.Pipeline, watch *monitor.Watch) *reporter {
	r := &reporter{work: work, watch: watch, board: watch.Problems, misses: detect.NewMisses(work.Plan)}
	r.unread = &unreadTopics{board: r.board}
	r.losses = detect.NewLosses(&detect.Adviser{
		Plan: work.Plan, Commands: work.Commands, Follows: work.Follows, Outages: &watch.Outages,
		Topics: func() []string { return work.Topics.Names() }, // Each attempt has a new value of Topics.
	})
	if declared := work.Plan.Spec.Window.Spans; declared != nil {
		r.spans = detect.NewSpans(declared.Topic(), work.Commands)
	}
	return r
}

// ownLosses returns the losses of the pipeline's own window size.
func (r *reporter) ownLosses() *detect.Losses { return r.losses[0] }

// counts returns the outcomes of records in that size, for the memberships that have ended.
func (r *reporter) counts() map[stream.Partition]engine.Counts { return r.ownLosses().Counts() }

// joined is called when a membership has got its worker.
func (r *reporter) joined() {
	r.duplicates.Joined()
	r.blocked.Joined()
	r.growth = detect.Growth{}
	r.joinedAt = time.Now()
}

// stepped is called after each step of the worker. What takes time is done only when its status is published, about
// once a second.
func (r *reporter) stepped(w *engine.Worker) {
	r.reportBlocked(w.Holds())
	if published := r.watch.Stepped(w, r.counts()); published != nil {
		r.reportCounts(w)
		r.reportOpenMisses(published)
		r.reportSilences(published)
		r.reportVanishedFields(published)
		r.reportRecovery(published)
	}
	r.reportSymptoms(w)
	r.work.ReportStageNews(w.TakeStageNews())
	r.reportSpans(w)
}

// ended is called when a membership has ended with err. done says that no more records will come.
func (r *reporter) ended(w *engine.Worker, done bool, err error) {
	r.watch.Ended(w, r.counts(), err)
	r.reportCounts(w)
	if done {
		r.reportUnmatched(true)
		w.EndSymptoms()
		r.reportSymptoms(w)
	}
	r.reportSpans(w)
	for i, size := range w.Sizes() {
		r.losses[i].Ended(size)
	}
}

// reportCounts publishes the counts of the worker, and reports what they show.
func (r *reporter) reportCounts(w *engine.Worker) {
	r.reportLosses(w)
	r.reportShortenings(w)
	r.reportDuplicates(w)
	r.reportMisses(w)
	r.board.Observe(w.TakeUnexpected()...)

	var lost []status.Loss
	var rollups []status.Rollup
	for i, size := range w.Sizes() {
		lost = append(lost, r.losses[i].SoFar(size, time.Now())...)
		if i > 0 {
			rollups = append(rollups, r.losses[i].Rollup(size))
		}
	}
	r.watch.Loses(lost, rollups)
}

func (r *reporter) reportLosses(w *engine.Worker) {
	now := time.Now()
	for i, size := range w.Sizes() {
		r.board.Observe(r.losses[i].Check(size, size.TakeLosses(), now)...)
	}
}

func (r *reporter) reportShortenings(w *engine.Worker) {
	for i, size := range w.Sizes() {
		for _, shortening := range size.TakeShortenings() {
			r.board.Observe(detect.ShortenedWait(r.work.Plan.Sizes()[i], shortening, r.work.Commands))
		}
	}
}

func (r *reporter) reportDuplicates(w *engine.Worker) {
	r.observeEach(r.duplicates.Check(w.UncheckedRows(), time.Now()))
	if lost, ok := w.TakeLostSchema(); ok {
		r.board.Observe(detect.LostSchema(lost))
	}
	r.observeEach(detect.FaultyIDs(w.TakeFaultyIDs()))
}

func (r *reporter) observeEach(found []finding.Finding) {
	for _, f := range found {
		r.board.Observe(f)
	}
}

func (r *reporter) reportMisses(w *engine.Worker) {
	taken := w.TakeMisses()
	for _, m := range taken {
		r.watch.AddMisses(m.Lookup.Spec.Name, m.Rows)
	}
	r.observeEach(r.misses.Check(taken, w.HasUncommittedMisses(), time.Now()))
	r.unmatched.Follow(w.TakeMatchings(), time.Now())
	r.reportUnmatched(false)
}

func (r *reporter) reportUnmatched(isFinal bool) {
	if found, judged := r.unmatched.Check(&r.work.Plan.Spec, time.Now(), isFinal); judged {
		r.board.Set(finding.LookupUnmatched, found...)
	}
}

// reportOpenMisses keeps the problem active while open windows carry the warning, and ends what a reload has repaired.
func (r *reporter) reportOpenMisses(s *engine.Status) {
	current, hasSettled := r.misses.CheckOpen(s, time.Now())
	if hasSettled {
		if left, known := r.misses.Unrepaired(current, time.Since(r.watch.MissesWritten())); known {
			r.board.ClearExcept(finding.LookupMisses, left...)
		}
	}
	if current != nil {
		r.board.Observe(current...)
	}
}

func (r *reporter) reportSilences(s *engine.Status) {
	if r.work.UntilEnd || !s.Joined {
		return
	}
	silent := r.watch.Silences.Check(s, r.work.Plan)
	if silent.Unrepaired {
		r.board.Abandon(finding.PartitionStopped)
	}
	r.board.Set(finding.PartitionStopped, silent.Partitions...)
	r.board.SetNotes(finding.TopicSilent, silent.Topics...)
	r.board.Set(finding.PartitionBehind, r.laggards.Check(s)...)
}

// reportVanishedFields reports the fields that the spec names and that the records no longer have. A topic that has moved
// to another worker is left to that one, because this worker would never see the field come back.
func (r *reporter) reportVanishedFields(s *engine.Status) {
	if !s.Joined {
		return
	}
	owned := map[string]bool{}
	for _, shard := range s.Shards {
		for _, p := range shard.Partitions {
			owned[p.Topic] = true
		}
	}
	found, moved := r.work.Serde.VanishedFields(func(topic string) bool { return owned[topic] })
	for _, topic := range moved {
		r.board.AbandonTopic(finding.FieldVanished, topic)
	}
	r.board.Set(finding.FieldVanished, found...)
}

// reportRecovery ends what earlier memberships have reported, once this one has shown that it works.
func (r *reporter) reportRecovery(s *engine.Status) {
	lasted := time.Since(r.joinedAt)
	r.blocked.Follow(s, lasted)
	hasCommitted := r.work.LastCommit.After(r.joinedAt)
	if r.rejoins.Check(s, lasted, hasCommitted) == detect.Healthy {
		r.board.Clear(finding.PipelineWaiting)
	}
}

func (r *reporter) reportRejoin(err error) {
	switch f, verdict := r.rejoins.Failed(err, time.Now()); verdict {
	case detect.Blocking:
		r.watch.Pauses(f)
	case detect.Harmful:
		r.board.Observe(f)
	default:
		r.board.Mention(f)
	}
}

func (r *reporter) reportGrowth(w *engine.Worker) {
	switch f, verdict := r.growth.Check(w.Census(), &r.work.Plan.Spec, time.Now()); verdict {
	case detect.Healthy:
		r.board.Clear(finding.GroupsGrowing)
	case detect.Harmless:
		r.board.Mention(f)
	case detect.Harmful:
		r.board.Set(finding.GroupsGrowing, f)
	}
}

func (r *reporter) reportBlocked(stopped []engine.Hold) {
	found, changed := r.blocked.Check(stopped)
	if !changed {
		return
	}
	byCode := map[finding.Code][]finding.Finding{}
	for _, f := range found {
		byCode[f.Code] = append(byCode[f.Code], f)
	}
	r.board.Set(finding.SinkBlocked, byCode[finding.SinkBlocked]...)
	r.unread.setPaused(byCode[finding.TopicsUnusable])
}

func (r *reporter) reportSymptoms(w *engine.Worker) {
	for _, s := range r.symptoms.Check(w.Symptoms()) {
		if s.Supersedes != nil {
			r.board.Supersede(s.Finding, s.Supersedes...)
		}
		if s.IsEvent {
			r.board.Observe(s.Finding)
		} else {
			r.board.Raise(s.Finding)
		}
	}
}

func (r *reporter) reportSpans(w *engine.Worker) {
	if r.spans == nil {
		return
	}
	fresh, lost := r.spans.Check(w.SpanEntries(), time.Now())
	r.board.Observe(lost...)
	r.watch.CountSpans(fresh, r.spans.Outcomes())
}
