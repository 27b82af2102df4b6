package preflight

import (
	"fmt"
	"slices"
	"time"

	"github.com/aggrun/aggrun/functions"
	"github.com/aggrun/aggrun/internal/report/advice"
	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stages"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// This file warns of second stages that can lose results, as far as the specs show it. That takes two things: the
// second stage cannot follow the commits of the first, and results can reach it out of order. A single shard writes
// its results in the order of their windows' ends, so its sink is as safe to read as any ordered topic.

// StageFindings returns the warnings about the results that a pipeline reads. loaded has all pipelines of its spec.
func StageFindings(reader *planner.Plan, loaded []*planner.Plan) []finding.Finding {
	var found []finding.Finding
	for _, link := range stages.Links(reader, loaded) {
		if f, loses := obstacleFinding(link); loses {
			found = append(found, f)
		}
	}
	for _, topic := range reader.Exact() {
		for _, writer := range loaded {
			if writer.WritesUpdates(topic) {
				found = append(found, updatesFindings(reader, topic, updatesWriterOf(writer))...)
			}
		}
	}
	return slices.Concat(found, WindowWarnings(reader, loaded), meanNotes(reader, loaded))
}

// obstacleFinding explains the obstacle of a link, if results can be lost because of it.
func obstacleFinding(link stages.Link) (_ finding.Finding, loses bool) {
	reader := link.Reader.Spec
	writer := link.Writer.Spec
	source := link.Reader.SourceSpec(link.Topic)
	risk := Disorder(link)
	var cause, action string
	var edit advice.Advice
	switch link.Obstacle {
	case stages.NoObstacle:
		return finding.Finding{}, false
	case stages.SeveralWriters:
		cause = "another pipeline can write to that topic too"
		risk = "one writer falls behind the other"
		action = "Give each pipeline its own sink, and read both."
	case stages.Cycle:
		cause = "the two pipelines depend on each other's results"
		risk = "they arrive after their window has closed"
		action = "Change the sources so that results flow in only one direction."
	case stages.WriterSessions:
		cause = "that pipeline has session windows"
		action = raiseGrace
		if !link.Size().ByPartition() && source.Time == nil && source.Format.Series() == nil {
			edit = reader.Advise(advice.Set(source.Path+".time", "window_end"))
			action = fmt.Sprintf("Sessions are written in the order of their ends, so write %s.", edit)
		}
	case stages.WriterSpans:
		cause = "that pipeline takes its windows from window.from"
		action = "Use the aggregate `window_end()` of that pipeline as the time of this source, or raise window.grace."
		if link.Size().ByPartition() || timeIsInOrder(link) {
			action = raiseGrace
		}
	case stages.ReaderSessions:
		cause = reader.Name + " has session windows"
		action = raiseGrace
	case stages.OwnTime:
		cause = "its source takes the event time from the field " + source.Time.Field
		edit = reader.Advise(advice.Remove(source.Path + ".time"))
		action = fmt.Sprintf("To use the middle of each result's window instead, remove %s.", edit)
	}
	return unordered(link.Reader, link.Topic, writer.Name, cause, risk, action).Advising(edit), risk != ""
}

const raiseGrace = "Make sure that window.grace covers the longest delay, which can be hours in a backlog."

// unordered returns the warning that a reader cannot follow the writer of a topic.
func unordered(reader *planner.Plan, topic, writer, cause, risk, action string) finding.Finding {
	f := finding.New(finding.StageUnordered, "Pipeline %s cannot follow the commits of pipeline %s, which writes topic %s, "+
		"because %s. It estimates its watermark from the records instead, and can lose results as late when %s. %s",
		reader.Spec.Name, writer, topic, cause, risk, action)
	return f.Keyed(topic, risk).On(topic).At(reader.Spec, reader.SourceSpec(topic).Path)
}

// The occasions on which results reach a second stage out of order.
const (
	shardBehind  = "one shard of the first stage falls behind the others"
	sourceBehind = "the first stage pauses for longer than idle while the other source topics continue"
	timeGoesBack = "their event times are out of order by more than window.grace"
)

// Disorder says when the reader of a link would lose results without the writer's commits. It is empty if the results
// always arrive in order.
func Disorder(link stages.Link) string {
	switch {
	case link.Size().ByPartition():
		return shardBehind
	case !timeIsInOrder(link):
		return timeGoesBack
	case movesOnWithout(link.Reader, link.Topic, link.Reader.Exact()):
		return sourceBehind
	}
	return ""
}

// movesOnWithout reports whether one of a reader's other topics can close the windows of a topic that has paused.
func movesOnWithout(reader *planner.Plan, topic string, all []string) bool {
	sharesSink := func(other string) bool { return other != topic && reader.Sink(other) == reader.Sink(topic) }
	return reader.Spec.Idle != 0 && !reader.ByPartition() && slices.ContainsFunc(all, sharesSink)
}

// timeIsInOrder reports whether the event times that the reader takes from one shard's results never go back into a
// window that has closed.
func timeIsInOrder(link stages.Link) bool {
	window := link.Size().Spec.Window
	graceCoversWindow := link.Reader.Spec.Window.Grace >= window.Longest()
	for _, field := range timeFields(link) {
		switch meaning := meaningOf(field, link.Writer); {
		case meaning == "window_end":
		case meaning == "time", meaning == "window_start", meaning == "window_size":
			if window.Kind() != spec.KindClock && !graceCoversWindow {
				return false
			}
		case planner.TraitsOf(meaning).Result == functions.RecordTime:
			if !graceCoversWindow && !nests(window, link.Reader.Spec.Window) {
				return false
			}
		default:
			return false
		}
	}
	return true
}

// nests reports whether the inner windows do not overlap, and no boundary of the outer windows divides one of them.
func nests(inner, outer spec.Window) bool {
	if inner.Kind() != spec.KindClock || outer.Kind() != spec.KindClock || inner.Size != inner.Advance {
		return false
	}
	// Time zones differ by multiples of 15 minutes, and calendar windows begin at some midnight.
	sameGrid := inner.Timezone.String() == outer.Timezone.String() && (24*time.Hour)%inner.Size == 0 ||
		(15*time.Minute)%inner.Size == 0
	return sameGrid && outer.Size%inner.Size == 0 && outer.Advance%inner.Size == 0 && (outer.Offset-inner.Offset)%inner.Size == 0
}

// timeFields returns the fields of results from which the reader of a link computes its event time.
func timeFields(link stages.Link) []string {
	source, _ := link.Reader.SourceOf(link.Topic)
	own := link.Reader.Spec.Sources[source].Time
	if own == nil || own.Field == spec.OwnTime {
		return []string{"time"}
	}
	var fields []string
	for _, f := range link.Reader.Named(source) {
		if f.Form == stream.Time {
			fields = append(fields, f.Path)
		}
	}
	if len(fields) == 0 {
		return []string{own.Field}
	}
	return fields
}

// meaningOf returns the function of an aggregate that has a single call, if it begins with that call, as
// window_end() * 1000 does, or is named after it. It returns "" for any other aggregate with a single call, and the name
// itself for all other fields.
func meaningOf(field string, writer *planner.Plan) string {
	for i, a := range writer.Aggregates {
		tree, calls := a.Formula()
		if writer.Spec.Aggregates[i].Name != field || len(calls) != 1 {
			continue
		}
		first := tree.Root()
		for first.Operator() != "" && len(first.Operands()) > 1 {
			first = first.Operands()[0]
		}
		function := calls[0].Function.Name
		if _, isCall := first.Name(); isCall || function == field {
			return function
		}
		return ""
	}
	return field
}
