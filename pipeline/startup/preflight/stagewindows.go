package preflight

import (
	"time"

	"github.com/aggrun/aggrun/functions"
	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/specfields"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stages"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// This file warns of a second stage that adds up results whose windows do not fit into its own. A result counts in the
// window that holds its middle. A day in Berlin begins at 23:00 UTC in winter, so over UTC windows of 6 hours, its
// total is really that from 00:00 to 24:00 UTC. Over hours that begin every 30 minutes, it has each record twice.

// SummedLinks returns the topics whose results a pipeline adds up, with their writers. Unlike stages.Links, it includes
// updates topics, and does not look for obstacles.
func SummedLinks(reader *planner.Plan, loaded []*planner.Plan) (links []stages.Link) {
	if !reader.Sums() {
		return nil
	}
	for _, topic := range reader.Exact() {
		source, _ := reader.SourceOf(topic)
		for _, writer := range stages.ResultWriters(topic, loaded) {
			fields := StageFields{Loaded: loaded}.fieldsOf(topic, writer, nil)
			if reader.SumsFieldOf(source, fields) {
				links = append(links, stages.Link{Topic: topic, Reader: reader, Writer: writer})
			}
		}
	}
	return links
}

// WindowWarnings returns a warning for each topic whose results a pipeline adds up in windows that they do not fit.
func WindowWarnings(reader *planner.Plan, loaded []*planner.Plan) (found []finding.Finding) {
	for _, link := range SummedLinks(reader, loaded) {
		for _, size := range reader.Sizes() {
			if f, isMisaligned := misalignment(link, size, time.Now()); isMisaligned {
				found = append(found, f.On(link.Topic).At(reader.Spec, "window"))
				break
			}
		}
	}
	return found
}

// misalignment compares the windows of a link's writer with one window size of its reader.
func misalignment(link stages.Link, outer *planner.Plan, now time.Time) (_ finding.Finding, isMisaligned bool) {
	inner := link.Size()
	if inner.Spec.Window.Kind() != spec.KindClock || !isTimedByWindow(link) {
		return finding.Finding{}, false
	}
	reader := link.Reader.Spec.Name
	writer := link.Writer.Spec.Name
	innerText := specfields.WindowText(inner.Spec.Window)
	outerText := specfields.WindowText(outer.Spec.Window)

	if inner.Advance < inner.Size {
		f := finding.New(finding.StageMisaligned, "Pipeline %s adds up the results of pipeline %s, whose windows of %s "+
			"overlap, so it counts each record up to %d times. Add up the results of a pipeline without window.advance "+
			"instead.", reader, writer, innerText, inner.Size/inner.Advance)
		// A window that is no longer than the advance gets the results of one window only, and rightly adds up its groups.
		return f.Keyed(innerText), int64(outer.Spec.Window.Longest()) > inner.Advance
	}
	if field, isEnd := endAsEventTime(link); isEnd && outer.Spec.Window.Kind() == spec.KindClock {
		f := finding.New(finding.StageMisaligned, "Pipeline %s adds up the results of pipeline %s, and takes their event "+
			"time from %s, which is the end of their windows of %s. A result that ends at a boundary therefore counts in "+
			"the next window. Remove time from the source, so that each result counts in the window that contains its middle.",
			reader, writer, field, innerText)
		return f.Keyed(field), true
	}
	f := finding.New(finding.StageMisaligned, "Pipeline %s adds up the results of pipeline %s, whose windows of %s "+
		"can cross the boundaries of its own windows of %s. Such a result counts entirely in one window, so the totals "+
		"on both sides are wrong and carry the warning windows-uncertain. Choose sizes, offsets and time zones with "+
		"which every window of %[1]s begins where a window of %[2]s begins.", reader, writer, innerText, outerText)
	isMisaligned = outer.Spec.Window.Kind() == spec.KindClock && stages.Straddles(inner.Windows, outer.Windows, now.UnixNano())
	return f.Keyed(innerText, outerText), isMisaligned
}

// isTimedByWindow reports whether the reader of a link dates each result by a time in that result's window. With any
// other time, the specs do not show which results share a window.
func isTimedByWindow(link stages.Link) bool {
	source := link.Reader.SourceSpec(link.Topic)
	if source.Time == nil {
		return true
	}
	meaning := meaningOf(source.Time.Field, link.Writer)
	switch meaning {
	case spec.OwnTime, "time", "window_start", "window_end":
		return true
	}
	return planner.TraitsOf(meaning).Result == functions.RecordTime
}

// endAsEventTime returns the field from which the reader of a link takes its event time, and whether sink.time or
// sink.timestamps makes that field the end of the writer's windows.
func endAsEventTime(link stages.Link) (field string, isEnd bool) {
	source := link.Reader.SourceSpec(link.Topic)
	if source.Time == nil {
		return "", false
	}
	field = source.Time.Field
	sink := link.Writer.Spec.Sink
	return field, field == "time" && sink.Time == spec.SinkTimeEnd || field == stream.EndField && sink.Timestamps
}
