package audit

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"

	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/command/published"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stages"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/warned"
	"github.com/aggrun/aggrun/pipeline/export/table"
	"github.com/aggrun/aggrun/pipeline/format/records"
	"github.com/aggrun/aggrun/pipeline/worker/backfill"
)

// This file finds the windows of a second stage whose inputs are wrong. An input is a result of an earlier stage.
//
// Say that a late record has raised an hour from 60 to 61. The sink of the hours still has 60, even after a revision, which
// goes only to the updates topic. So the day that is computed again from that sink agrees with the stored day, and both lack
// the record. Only a backfill of both stages corrects that.

// asInput is what the audit of a sink tells later stages.
type asInput struct {
	needed       *neededBackfill
	wrongWindows map[engine.Gap]bool
	// computableFrom says that no backfill can correct the requested windows that begin earlier. It may be None.
	computableFrom int64
	// lastEstimatedStart is the start of the last window to which a backfill would add a warning about lost records, or None.
	lastEstimatedStart int64
	// confirmed has the times whose windows are right unless they are among wrongWindows.
	confirmed warned.Ranges
	// isRevising says that the workers have yet to react to an earlier repair, or to late records.
	isRevising bool
	// hasOtherWriter says that the sink also has results of another pipeline, which have not been audited.
	hasOtherWriter bool
}

// wrongInputs has the wrong inputs of one sink.
type wrongInputs struct {
	topics []string
	times  warned.Ranges  // the event times at which they count
	lost   warned.Ranges  // those of times whose inputs cannot be computed again
	seen   []warned.Range // the windows with such times that have a computed result
}

// anyWarning stands in the ranges of this file, which only hold times.
const anyWarning = stream.StageRewritten

// concern reports whether the window of a computed result has a wrong input.
func (in *wrongInputs) concern(r *stream.Result) bool {
	window := warned.Range{Warning: anyWarning, From: r.Start - r.After, To: r.Closes()} // A session feels its gap.
	if !in.times.Overlap(anyWarning, window.From, window.To) {
		return false
	}
	in.seen = warned.Append(in.seen, window)
	return true
}

// findWrongInputs collects what the audits of the earlier stages have found, and what these stages have revised.
func (s *size) findWrongInputs(ctx context.Context) error {
	for _, l := range s.chains.linksTo[s.plan] {
		link := l.Link
		name := l.to.name
		period, hasWindows := s.kafka.Periods[name]
		if !hasWindows || l.readsUpdates() {
			continue
		}
		earlier := s.audited[l.from]
		if earlier == nil {
			earlier = &asInput{computableFrom: stream.None, lastEstimatedStart: stream.None}
		}
		deciding := withCarriedWindow(s.plan, period)
		revised, err := s.findRevised(ctx, link, deciding)
		if err != nil {
			return err
		}
		inputs := &s.sinks[name].inputs
		source := sync.OnceValue(func() string { return s.sourceOf(link) })
		hasNoSource := func() bool { return link.Writer.HasSeveralSinks() && source() == "" }
		var times, lost []warned.Range
		for _, window := range slices.AppendSeq(revised, maps.Keys(earlier.wrongWindows)) {
			counted := timesOfInput(link, window)
			if counted.From >= deciding.To || counted.To <= deciding.From {
				continue
			}
			counted.To = max(counted.To, period.From+1) // The first window continues from any earlier input.
			times = append(times, counted)
			if window.From < earlier.computableFrom || window.From <= earlier.lastEstimatedStart || hasNoSource() {
				lost = append(lost, counted)
			} else {
				ofInputs := s.backfillOf(link.Writer, source())
				s.include(ofInputs, link.Writer, window)
				s.sinks[name].needed.earlierStages[ofInputs] = true
			}
		}
		if len(times) > 0 {
			inputs.topics = append(inputs.topics, link.Topic)
			inputs.times = warned.Union(append(times, inputs.times...))
			inputs.lost = warned.Union(append(lost, inputs.lost...))
		}
	}
	return nil
}

// timesOfInput returns when an input counts. That is in the middle of its window, unless a field holds the event time.
func timesOfInput(link stages.Link, window engine.Gap) warned.Range {
	if mayCountAtEnd(link) {
		window.To++
	}
	if stages.HasTimeField(link.Reader, link.Topic) {
		return warned.Range{Warning: anyWarning, From: window.From, To: max(window.To, window.From+1)}
	}
	middle := window.From + (window.To-window.From)/2
	return warned.Range{Warning: anyWarning, From: middle, To: middle + 1}
}

// mayCountAtEnd reports whether the event time of an input may be the very end of its window.
func mayCountAtEnd(link stages.Link) bool {
	return stages.HasTimeField(link.Reader, link.Topic) && !holdsWindowStart(link.Reader.SourceSpec(link.Topic).Time.Field, link.Writer)
}

// holdsWindowStart reports whether a field of a pipeline's results is exactly the start of their window.
func holdsWindowStart(field string, writer *planner.Plan) bool {
	for i, a := range writer.Aggregates {
		if writer.Spec.Aggregates[i].Name == field {
			return a.SoleFunction() == "window_start"
		}
	}
	return field == stream.StartField && writer.Spec.Sink.Timestamps
}

// findRevised returns the windows of an earlier stage around a period in which its sink lacks the latest version of a result.
func (s *size) findRevised(ctx context.Context, link stages.Link, period engine.Gap) (revised []engine.Gap, err error) {
	writer := link.Writer
	if writer.Spec.Updates.Revise == 0 {
		return nil, nil
	}
	around := engine.Gap{From: writer.EarliestOpenStart(writer.Pane(period.From - 1)), To: writer.EndOfLastStartedBefore(period.To)}
	inputs := published.New(published.Config{
		Plan:     link.Writer,
		Cluster:  s.source.Cluster,
		Periods:  map[string]engine.Gap{link.Topic: around},
		Progress: s.progressOf("looking for revised inputs"),
	})
	defer inputs.Close()
	if err := inputs.Read(ctx); err != nil {
		return nil, err
	}
	target := &table.Target{Sink: link.Topic, Plan: link.Writer, Layout: table.LayoutOf(link.Writer, nil)}
	err = inputs.Rest(func(v published.Versions) error {
		isOutdated, err := s.isSinkOutdated(ctx, target, v)
		if isOutdated {
			revised = append(revised, boundsOf(v.ResultOf(v.InUpdates)))
		}
		return err
	})
	return revised, err
}

func (s *size) isSinkOutdated(ctx context.Context, target *table.Target, v published.Versions) (bool, error) {
	latest := cmp.Or(v.Latest()...)
	switch {
	case !v.IsOurs || latest == nil || latest == v.InSink || records.BackfillMark(latest) == nil:
		return false, nil
	case !published.IsStanding(v.InSink) || s.differInWarnings(cluster.WarningsOf(latest), cluster.WarningsOf(v.InSink)):
		return true, nil
	}
	found, err := published.Compare(ctx, target, latest, s.ofStored, v.InSink, s.ofStored)
	return len(found.Differing) > 0, err
}

// reportUnseenInputs reports the wrong inputs in windows without a result. Once they are corrected, there may be one.
func (s *size) reportUnseenInputs(k *sink) error {
	seen := warned.Union(k.inputs.seen)
	period := s.kafka.Periods[k.target.Sink]
	var previous engine.Gap
	for _, times := range k.inputs.times {
		for _, unseen := range times.Without(seen) {
			windows := engine.Gap{From: max(s.plan.Pane(unseen.From), period.From), To: min(s.plan.Ceil(unseen.To), period.To)}
			asked := s.times.With(s.inputs)
			isRequested := windows.To > asked.From && windows.From < asked.To
			if windows == previous || windows.From >= windows.To || !isRequested {
				continue
			}
			previous = windows
			s.assessOrigin(absentResult(k, windows))
			if err := s.recordPeriod(k, windows, s.concludeOfInputs(k, windows)); err != nil {
				return err
			}
		}
	}
	return nil
}

// absentResult stands for some windows that may have no result, either from the source or in Kafka.
func absentResult(k *sink, windows engine.Gap) *comparison {
	return &comparison{sink: k, Computed: backfill.Computed{Result: &stream.Result{Sink: k.target.Sink, Start: windows.From, End: windows.To}}}
}

// concludeOfInputs is for a window with a wrong input, which has to be backfilled after that input.
func (s *size) concludeOfInputs(k *sink, window engine.Gap) conclusion {
	reason := "An input of this window in " + words.List(k.inputs.topics, 3) + " was revised, or differs from its own source."
	if k.inputs.lost.Overlap(anyWarning, window.From, max(window.To, window.From+1)) {
		k.wrongWindows[window] = true
		k.computableFrom = max(k.computableFrom, window.From+1)
		return conclusion{verdict: Different, reason: reason + " No backfill is suggested, because records behind the input may " +
			"have expired. " + backfill.CompleteFromAdvice + " Otherwise choose a later --from to leave the window out."}
	}

	// What the corrected inputs will change is not known yet. They may remove a result, and unless each record counts only
	// in its own window, they may change other windows.
	s.needBackfill(k, window).withdraws = true
	if !stages.IsTumbling(s.plan) || s.plan.Carries {
		s.include(k.needed, s.plan, engine.Gap{From: s.times.From, To: s.plan.Pane(s.times.To)})
	}
	return conclusion{verdict: Different, reason: reason}
}
