package audit

import (
	"cmp"
	"slices"
	"time"

	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stages"
)

// This file decides whether the chain of a backfill lets a script run it. The chain is the backfill's pipeline, its earlier
// stages, and the later stages whose workers would react to it, each with its own chain.
//
// Say that a late record has changed an hour, and that the days are computed from the hours with updates.revise. The backfill
// of that hour makes a worker write all groups of the day again, with today's formula and over today's rows. So it is safe only
// if the audit has checked that day, and has found no risk in it. If another repair is for a later day, the worker may revise
// all days in between, because it remembers only one range of unrevised windows. So these have to be safe too.
//
// The list says what is known to be safe, and whatever is not on it needs a review. Every member of the chain has to have
// safe settings and plain links, and the windows concerned have to be confirmed and free of risks.

// sinkOfSize is a sink of one of loaded.
type sinkOfSize struct {
	plan *planner.Plan
	name string
}

// link says that one of loaded reads the sink or the updates topic of another.
type link struct {
	stages.Link
	from, to sinkOfSize // to is zero if the topic declares the spans of the reader
	isPlain  bool
}

func (l link) readsUpdates() bool { return l.Topic != l.from.name }

// chains has the links between all of loaded, whether they are selected or not.
type chains struct {
	linksTo map[*planner.Plan][]link
	// reactions has the links along which a backfill of each sink reaches a live worker.
	reactions map[sinkOfSize][]link
	// unsafe has the results of whyUnsafe.
	unsafe map[*planner.Plan]string
}

// findChains needs plans with earlier stages first.
func findChains(loaded []*planner.Plan, now time.Time) chains {
	c := chains{linksTo: map[*planner.Plan][]link{}, reactions: map[sinkOfSize][]link{}, unsafe: map[*planner.Plan]string{}}
	for i, reader := range loaded {
		for _, topic := range reader.NamedTopics() {
			writers := stages.ResultWriters(topic, loaded)
			for _, writer := range writers {
				closesCycle := !slices.Contains(loaded[:i], writer)
				c.add(stages.Link{Topic: topic, Reader: reader, Writer: writer}, len(writers) == 1 && !closesCycle, now)
			}
		}
	}
	return c
}

func (c chains) add(between stages.Link, mayBePlain bool, now time.Time) {
	l := link{Link: between, from: sinkOfSize{between.Writer, between.Topic}}
	if l.Writer.WritesUpdates(l.Topic) {
		l.from.name, _ = l.Writer.Spec.Updates.SinkOf(l.Topic)
	}
	declaresSpans := declaresWindows(l.Reader, l.Topic) // A worker takes a corrected result for another span.
	if !declaresSpans {
		l.to = sinkOfSize{l.Reader, l.Reader.Sink(l.Topic)}
		l.isPlain = mayBePlain && stages.IsPlain(between, now.AddDate(-1, 0, 0).UnixNano())
		c.linksTo[l.Reader] = append(c.linksTo[l.Reader], l)
	}
	if declaresSpans || l.Reader.Spec.Updates.Revise > 0 || l.readsUpdates() {
		c.reactions[l.from] = append(c.reactions[l.from], l)
	}
}

// inputsOf returns the links that lead to a sink.
func (c chains) inputsOf(sink sinkOfSize) (links []link) {
	for _, l := range c.linksTo[sink.plan] {
		if l.to == sink {
			links = append(links, l)
		}
	}
	return links
}

// whyUnsafe returns a reason for a review if a plan has a setting or a function that is not known to be safe, or else "".
func (c chains) whyUnsafe(plan *planner.Plan) string {
	reason, isKnown := c.unsafe[plan]
	if isKnown {
		return reason
	}
	if names := plan.UnsafeToRepair(); len(names) > 0 {
		reason = "Pipeline " + plan.Spec.Name + " has " + words.List(names, 5) + ", which " + words.Choose(len(names), "is", "are") +
			" not known to be safe to compute again. Some results depend on records outside their windows, which may have " +
			"expired. Others can be spoilt if a late record arrives, or a lookup table is edited, after this audit."
	}
	c.unsafe[plan] = reason
	return reason
}

// notPlain completes a sentence that begins with the pipeline and the topic of a link.
const notPlain = ", where a corrected input can change other windows than those that are repaired. That is ruled out only if the " +
	"topic has one writer, both stages have tumbling windows that fit into each other, and source.time is not set."

func (l link) whyNotPlain() string {
	if l.isPlain {
		return ""
	}
	return "Pipeline " + l.Reader.Spec.Name + " reads " + l.Topic + notPlain
}

// doubtOfChain returns a reason why the chain of a repair asks for a review, or "" if there is none.
func (a *audit) doubtOfChain(plan *planner.Plan, r repair) string {
	if reason := a.chains.whyUnsafe(plan); reason != "" {
		return reason
	}
	for _, size := range a.sizesWritten(plan.Spec.Name, r.period) {
		for _, needed := range r.sinks {
			own := sinkOfSize{size, size.Sink(needed.topic)}
			if reason := a.doubtAround(own, r.period); reason != "" {
				return reason
			}
		}
	}
	return ""
}

// doubtAround is doubtOfChain for the other members of the chain of a sink, whose windows in a period are written again.
func (a *audit) doubtAround(sink sinkOfSize, period engine.Gap) string {
	reason := a.doubtOfInputs(sink, period)
	for _, l := range a.chains.reactions[sink] {
		if reason != "" || !l.isPlain { // Each cycle has a link that is not plain.
			return cmp.Or(reason, l.whyNotPlain())
		}
		revised := a.revisedWindows(l, period)
		if reason := a.doubtOfMember(l.to, revised, "a later stage that would react to the backfill"); reason != "" {
			return reason
		}
		if audited := a.audited[l.to]; audited != nil && audited.isRevising {
			return "The workers of " + l.Reader.Spec.Name + " have yet to revise other windows, and would then revise all windows " +
				"between those and these. Audit again once they have."
		}
		reason = a.doubtAround(l.to, revised)
	}
	return reason
}

// doubtOfInputs is doubtAround for the earlier stages alone.
func (a *audit) doubtOfInputs(sink sinkOfSize, period engine.Gap) string {
	for _, l := range a.chains.inputsOf(sink) {
		if reason := cmp.Or(l.whyNotPlain(), a.doubtOfMember(l.from, period, "an earlier stage of "+l.Reader.Spec.Name)); reason != "" {
			return reason
		}
		if reason := a.doubtOfInputs(l.from, period); reason != "" {
			return reason
		}
	}
	return ""
}

// doubtOfMember is doubtOfChain for the windows of one sink in a period, which may be zero. role says why it is a member.
func (a *audit) doubtOfMember(sink sinkOfSize, period engine.Gap, role string) string {
	if reason := a.chains.whyUnsafe(sink.plan); reason != "" || period == (engine.Gap{}) {
		return reason
	}
	member := "In pipeline " + sink.plan.Spec.Name + ", which is " + role
	audited := a.audited[sink]
	if len(audited.unconfirmedIn(period)) > 0 {
		return member + ", not all results in " + sink.name + " from " + flagValue(sink.plan, period.From) + " to " +
			flagValue(sink.plan, period.To) + " were checked against their source."
	}
	asRepair := repair{sinks: []*neededBackfill{audited.needed}, period: period}
	for found := range riskCount {
		if audited.needed.has(found, period) {
			return member + ", the same windows need a review. " + asRepair.explain(sink.plan, found)
		}
	}
	return ""
}

// revisedWindows returns the windows that the reader of a link may write again if its inputs change in a period, or zero. A
// window that has not ended has no result that it could replace.
func (a *audit) revisedWindows(l link, period engine.Gap) engine.Gap {
	if period == (engine.Gap{}) {
		return period
	}
	for _, input := range a.chains.inputsOf(l.to) {
		if audited := a.audited[input.from]; audited != nil {
			period.To = max(period.To, audited.needed.lastEnd)
		}
	}
	windows := l.Reader
	revised := engine.Gap{From: windows.Pane(period.From), To: min(windows.Ceil(period.To), windows.Pane(a.summary.Began.UnixNano()))}
	if revised.From >= revised.To {
		return engine.Gap{}
	}
	return revised
}
