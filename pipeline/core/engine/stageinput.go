package engine

import (
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/stages"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/warned"
	"github.com/aggrun/aggrun/spec"
)

// This file acts on the headers of the results that a second stage reads. It passes their warnings on, and keeps a result
// that was written again from being counted twice.
//
// For example, a daily second stage has counted 10 for the hour from 09:00, when a backfill of the first stage writes 11 for
// that hour. An open window cannot give a record back. So the day keeps the 10, ignores the 11 as a duplicate, and carries
// stage-rewritten. A backfill of the second stage reads its source twice, and counts the 11 instead. It also finds all these
// warnings by itself, so nothing here applies to its batches, which are those with a Floor.
//
// A run is some results of one window at consecutive offsets. A shard is the set of partitions whose records are aggregated
// together, and its windows are final up to committed-through. Times are event times in ns.

// ignoreRewritten adds the rows that replace earlier results to the duplicates of their batches.
func ignoreRewritten(batches []stream.Batch) {
	for i := range batches {
		b := &batches[i]
		before := len(b.Duplicates)
		for k := range b.Results {
			if run := &b.Results[k]; run.Replaces() && b.Floor == nil {
				first, end := stages.RowsOf(b, run)
				for row := first; row < end; row++ {
					b.Duplicates = append(b.Duplicates, int32(row))
				}
			}
		}
		if before > 0 && len(b.Duplicates) > before { // unique may have listed the same rows.
			slices.Sort(b.Duplicates)
			b.Duplicates = slices.Compact(b.Duplicates)
		}
	}
}

// noteResults is called with each batch before it is applied. It may get a run again, in a replay or from the gate of
// spans, which does no harm.
func (size *Size) noteResults(s *shard, p *partition, b *stream.Batch) {
	if len(b.Results) == 0 || b.Floor != nil {
		return
	}
	input := stages.NewInput(s.plan, p.ID.Topic, size.untiledSources)
	warn := func(r warned.Range) {
		if s.plan.Spec.Window.Kind() != spec.KindClock { // The replay of sessions and spans passes over some records.
			r.Offset = warned.NotReplayed
		}
		s.warn(p, r)
	}
	firstUnread := max(p.offsets.committed, p.reachedOffset())
	for i := range b.Results {
		run := &b.Results[i]
		if run.From >= b.Next { // A bounded run has cut the batch.
			break
		}
		isFirstReading := run.To > firstUnread
		if !run.Replaces() {
			input.Warnings(b, run, warn)
			if isFirstReading {
				p.noteFirstResult(run)
			}
			continue
		}
		rewritten := input.Rewritten(b, run)
		warn(rewritten)
		if isFirstReading {
			s.reviseRange(p, rewritten, size.now) // A revision run counts the new results in place of the old ones.
			size.news.addIgnored(p.ID.Topic)
		}
	}
}

// reviseRange marks the final windows of a range for a revision, under updates.revise. now is the clock time.
func (s *shard) reviseRange(p *partition, r warned.Range, now int64) {
	if s.plan.Spec.Updates.Revise == 0 {
		return
	}
	s.scratch.now = now
	// The range of unrevised windows has no holes, so the two ends stand for all between them.
	s.noteLateRow(p, r.Offset, s.plan.Pane(r.From))
	s.noteLateRow(p, r.Offset, s.plan.Pane(r.To-1))
}

// noteFirstResult remembers where the results of a partition begin, if no earlier batch has had a record.
func (p *partition) noteFirstResult(run *stream.ResultRun) {
	if p.progress.largestTime != stream.None {
		return
	}
	completeFrom := stages.CompleteFrom(run)
	if p.input.completeFrom != nil {
		completeFrom = min(completeFrom, max(*p.input.completeFrom, -warned.Farthest))
	}
	if p.input.firstResult == stream.None || completeFrom < p.input.firstResult {
		p.input.firstResult = completeFrom
	}
}

// appendUnknownBeginnings appends start-estimated for the windows that begin before the first result of a topic, unless the
// commits of its first stage say where it has begun. Such a stage may have skipped the earlier part of these windows.
//
// The partitions of a sink get their first results at different times, since each group has its own partition. So only the
// earliest counts, and the range is not stored.
func (s *shard) appendUnknownBeginnings(dst []warned.Range) []warned.Range {
	isInDoubt := func(p *partition) bool {
		return p.input.firstResult != stream.None && !p.marks.History().KnowsBeginning()
	}
	if !slices.ContainsFunc(s.partitions, isInDoubt) {
		return dst
	}
	earliest := map[string]int64{} // by topic; None stands for a result whose windows are final
	for _, p := range s.partitions {
		hasRecords := p.input.firstResult != stream.None || p.progress.largestTime != stream.None
		if known, ok := earliest[p.ID.Topic]; hasRecords && (!ok || p.input.firstResult < known) {
			earliest[p.ID.Topic] = p.input.firstResult
		}
	}
	for _, p := range s.partitions {
		if before := earliest[p.ID.Topic]; isInDoubt(p) && before != stream.None {
			dst = append(dst, warned.Before(stream.InputBeginsLater, before))
		}
	}
	return dst
}

// stageInput is what a partition of a second stage knows about the beginning of its results.
type stageInput struct {
	// firstResult is checkpoint.Checkpoint.FirstResult.
	firstResult int64
	// isFirstStart says that the shard had neither commits nor results when the partition was assigned.
	isFirstStart bool
	// completeFrom is the time of --complete-from, or nil.
	completeFrom *int64
}

// inputSection returns the checkpoint.SectionInput of a partition, for a commit that makes the windows final up to
// committingThrough.
func (s *shard) inputSection(p *partition, committingThrough int64) string {
	if p.input.firstResult == stream.None || p.input.firstResult <= s.warnedNeededFrom(committingThrough) {
		return ""
	}
	return checkpoint.InputSection(p.input.firstResult)
}

// StageNews is what a second stage has to tell its user.
type StageNews struct {
	// Ignored has the source topics with records that were not counted, because they replace or withdraw earlier results.
	Ignored map[string]bool
	// Skips has the first starts at which a shard has skipped windows.
	Skips []StageSkip
}

// StageSkip says that a second stage has begun after the first window of its first stage.
type StageSkip struct {
	Topic   string // the sink of the first stage
	Begins  int64  // the time from which on that is complete
	Sink    string // of the windows that are skipped
	Through int64  // the end of the last of these
}

func (n *StageNews) addIgnored(topic string) {
	if n.Ignored == nil {
		n.Ignored = map[string]bool{}
	}
	n.Ignored[topic] = true
}

// TakeStageNews returns what has happened since the last call.
func (w *Worker) TakeStageNews() StageNews {
	news := StageNews{Ignored: w.firstSize().news.Ignored} // All sizes ignore the same records.
	for _, size := range w.sizes {
		news.Skips = append(news.Skips, size.news.Skips...)
		size.news = StageNews{}
	}
	return news
}
