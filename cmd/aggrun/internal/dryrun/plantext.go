package dryrun

import (
	"fmt"
	"hash/fnv"
	"maps"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/internal/specfields"
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/spec"
)

// This file describes the parts of a plan in words.

// oneLine returns the expression without line breaks.
func oneLine(text string) string { return strings.Join(strings.Fields(text), " ") }

func eventTime(field *spec.TimeField) string {
	if field == nil {
		return "the record's timestamp"
	}
	text := fmt.Sprintf("field %s; numeric times are in %s", field.Field, field.Unit)
	if field.Timezone != nil {
		text += ", and times without an offset are in " + field.Timezone.String()
	}
	return text
}

func window(w spec.Window) string {
	if w.Kind() == spec.KindSessions {
		return fmt.Sprintf("sessions that end after a gap of %v, split at a multiple of %v once they are that long", w.Session, w.Max)
	}
	if w.Unit != "" || w.Timezone != nil {
		return calendar(w)
	}
	if s := w.Spans; s != nil {
		order := map[bool]string{false: "one after the other", true: "overlapping"}[s.Overlap]
		return fmt.Sprintf("the spans of %s, from %s to %s in %s, %s, declared within %v", s.Topic(), s.Start.Field, s.End.Field, strings.ToUpper(string(s.Scale)), order, s.Wait)
	}
	kind := "tumbling"
	if w.Advance < w.Size {
		kind = fmt.Sprintf("one every %v", w.Advance)
	}
	if w.Offset > 0 {
		return fmt.Sprintf("%v, %s, aligned to %v after the Unix epoch", w.Size, kind, w.Offset)
	}
	return fmt.Sprintf("%v, %s, aligned to the Unix epoch", w.Size, kind)
}

// calendar describes windows that follow the calendar, or a local clock.
func calendar(w spec.Window) string {
	from := "midnight" + map[spec.CalendarUnit]string{spec.UnitWeek: " on Monday", spec.UnitMonth: " on the first of the month"}[w.Unit]
	if w.Offset > 0 {
		from = fmt.Sprintf("%v after %s", w.Offset, from)
	}
	return fmt.Sprintf("%s, tumbling, from %s in %s", w.Length(), from, w.Timezone)
}

// pane names what accumulators are kept for: the windows or, if windows overlap,
// their panes.
func pane(w spec.Window) string {
	if w.Kind() == spec.KindSessions {
		return fmt.Sprintf("span of %v", w.Session)
	}
	if w.Advance < w.Size {
		return fmt.Sprintf("pane of %v", w.Advance)
	}
	return "window"
}

func shard(s spec.Pipeline) string {
	if s.Shard != spec.ShardPartition {
		return "one sink topic, with all the source partitions that feed it"
	}
	if s.Partitioner != "" {
		return fmt.Sprintf("one partition, chosen by the %s hash of the key", s.Partitioner)
	}
	return "one partition"
}

func topics(src spec.Source) string {
	text := strings.Join(src.Topics, ", ")
	if src.Regex != "" {
		text = "regex " + src.Regex
	}
	if len(src.Exclude) > 0 {
		text += "; excluding " + strings.Join(src.Exclude, ", ")
	}
	return text
}

func startText(of spec.Start, flag *spec.Start) string {
	if flag != nil {
		of = *flag
	}
	if of.Kind == spec.StartAgo {
		return words.Duration(of.Ago) + " before the worker starts"
	}
	return specfields.StartText(of)
}

func fields(p *planner.Plan, src spec.Source) string {
	text := "every numeric field except time and window_size"
	if len(p.Spec.GroupBy) > 0 || src.Time != nil {
		text += ", and except the fields of group_by and time"
	}
	if len(src.Fields) > 0 {
		text = strings.Join(src.Fields, ", ")
	}
	if len(src.ExcludeFields) > 0 {
		text += "; excluding " + strings.Join(src.ExcludeFields, ", ")
	}
	return text
}

func renames(names map[string]string) string {
	var pairs []string
	for _, from := range slices.Sorted(maps.Keys(names)) {
		pairs = append(pairs, from+" to "+names[from])
	}
	return strings.Join(pairs, ", ")
}

func made(sink spec.Sink) string {
	if !sink.Create {
		return "not created, so the topics must already exist"
	}
	replication := "the replication of the sources or the broker"
	if sink.Replication > 0 {
		replication = fmt.Sprintf("replication %d", sink.Replication)
	}
	text := fmt.Sprintf("%s, %s", words.Count(sink.Partitions, "partition"), replication)
	for _, key := range slices.Sorted(maps.Keys(sink.Config)) {
		text += fmt.Sprintf(", %s=%s", key, sink.Config[key])
	}
	return text
}

func record(p *planner.Plan) string {
	sink, names := p.Spec.Sink, []string{"time", "window_size", "count"}
	if out, err := p.Output(nil); err == nil {
		for _, g := range out.Group {
			names = append(names, g.Name)
		}
	}
	if sink.Timestamps {
		names = append(names, "window_start", "window_end")
	}
	if len(p.Operations) > 0 {
		names = append(names, strings.NewReplacer("{", "<", "}", ">").Replace(specfields.Text(p.Spec, "sink.fields")))
	}
	for _, a := range p.Spec.Aggregates {
		if !slices.Contains(names, a.Name) { // The bounds of sessions may be there as timestamps.
			names = append(names, a.Name)
		}
	}
	if top := p.Spec.Top; top != nil && top.Rank != "" {
		names = append(names, top.Rank)
	}
	text := strings.Join(names, ", ")
	if sink.Format == spec.FormatJSON {
		text += " as plain JSON"
	} else if sink.Format == spec.FormatInflux {
		text += " as line protocol"
	}
	if sink.Name != "" {
		text += " called " + sink.Name
	}
	if sink.Namespace != "" {
		text += " in namespace " + sink.Namespace
	}
	for _, name := range slices.Sorted(maps.Keys(sink.Types)) {
		text += fmt.Sprintf("; %s is a %s", name, sink.Types[name])
	}
	if sink.Nulls == spec.NullsNaN {
		return text + "; a missing value is NaN"
	}
	return text + "; a missing value is null"
}

// fingerprint returns a short form of a plan's fingerprint, which is enough to
// distinguish two plans.
func fingerprint(f checkpoint.Fingerprint) string {
	h := fnv.New64a()
	for _, aspect := range f {
		fmt.Fprintf(h, "%08x", aspect)
	}
	return fmt.Sprintf("%016x", h.Sum64())
}

// grace returns the grace period of the window, and of each rollup that has another one.
func grace(s spec.Pipeline) string {
	text := specfields.Text(s, "window.grace")
	for i, size := range s.Sizes()[1:] {
		if size.Window.Grace != s.Window.Grace {
			text += "; rollup " + s.Rollups[i].Name + ": " + specfields.Text(size, "window.grace")
		}
	}
	return text
}

func idle(s spec.Pipeline) string {
	text := specfields.Text(s, "idle")
	if s.Idle == 0 {
		text += ": the watermark waits for silent partitions"
	}
	return text
}

func orNone(text string) string {
	if text == "" {
		return "not configured"
	}
	return text
}
