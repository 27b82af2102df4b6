package review

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/aggrun/aggrun/internal/preview"
	"github.com/aggrun/aggrun/internal/words"
	"github.com/aggrun/aggrun/spec"
)

// This file lists the settings in which two versions of a pipeline differ. A test checks that every
// field of a spec is here.

// setting is a value of a spec, as a user would write it. "" is none.
type setting struct{ path, value string }

func settingsOf(p spec.Pipeline) []setting {
	all := []setting{{"name", p.Name}, {"id", p.Identity()}, {"description", p.Description}}
	for _, s := range p.Sources {
		all = append(all, sourceSettings(s)...)
	}
	all = append(all, []setting{
		{"start", startText(p.Start)},
		{"group_by", sequence(p.GroupBy)},
		{"series", sequence(p.Series)},
		{"max_gap", gapText(p.MaxGap)},
		{"window.empty", fmt.Sprint(p.Window.Empty)},
		{"window", windowText(p.Window)},
		{"window.grace", words.Duration(p.Window.Grace)},
		{"rollups", sequence(rollupNames(p))},
		{"operations", sequence(p.Operations)},
	}...)
	all = append(all, expressions("aggregates", p.Aggregates)...)
	all = append(all, []setting{
		{"min_sample_size", fmt.Sprint(p.MinSample)},
		{"small_sample", string(p.SmallSample)},
		{"idle", idleText(p.Idle)},
		{"max_future", words.Duration(p.MaxFuture)},
		{"max_replay", fmt.Sprint(p.MaxReplay)},
		{"max_groups", fmt.Sprint(p.MaxGroups)},
		{"max_samples", fmt.Sprint(p.MaxSamples)},
		{"late", string(p.Late)},
		{"on_error", string(p.OnError)},
		{"dead_letter_topic", p.DeadLetters},
		{"shard", string(p.Shard)},
		{"partitioner", string(p.Partitioner)},
	}...)
	return append(all, sinkSettings(p.Sink)...)
}

func sourceSettings(s spec.Source) []setting {
	all := slices.Concat([]setting{
		{"topics", sequence(s.Topics)},
		{"regex", s.Regex},
		{"exclude", sequence(s.Exclude)},
		{"format", formatText(s.Format)},
		{"format.schema", schemaText(s.Schema)},
		{"registry", s.Registry},
		{"key", string(s.Key)},
		{"within", s.Within},
		{"time", timeText(s.Time)},
		{"where", s.Where},
		{"fields", sequence(s.Fields)},
		{"exclude_fields", sequence(s.ExcludeFields)},
	}, mapping("map", s.Map), expressions("derive", s.Derive))
	for i := range all {
		all[i].path = s.Path + "." + all[i].path
	}
	return all
}

func sinkSettings(s spec.Sink) []setting {
	return append([]setting{
		{"sink.topic", s.Topic},
		{"sink.format", formatText(s.Format)},
		{"sink.name", s.Name},
		{"sink.namespace", s.Namespace},
		{"sink.nulls", string(s.Nulls)},
		{"sink.create", fmt.Sprint(s.Create)},
		{"sink.partitions", fmt.Sprint(s.Partitions)},
		{"sink.replication", fmt.Sprint(s.Replication)},
	}, mapping("sink.config", s.Config)...)
}

// changedSettings returns a detail for each setting that differs.
func changedSettings(old, next spec.Pipeline) (details []preview.Detail) {
	if len(old.Sources) == 1 && len(next.Sources) > 0 { // source may have become sources[0]
		old.Sources = []spec.Source{old.Sources[0]}
		old.Sources[0].Path = next.Sources[0].Path
	}
	before, after := settingsOf(old), settingsOf(next)
	was, is := valuesOf(before), valuesOf(after)
	for _, s := range slices.Concat(after, before) {
		if a, b := was[s.path], is[s.path]; a != b {
			details = append(details, preview.Detail{Name: s.path, Text: arrow(a, b), Old: a, New: b})
			was[s.path] = b
		}
	}
	return details
}

func valuesOf(all []setting) map[string]string {
	values := map[string]string{}
	for _, s := range all {
		values[s.path] = s.value
	}
	return values
}

func arrow(old, next string) string { return shown(old) + " -> " + shown(next) }

// shown is a value in one line.
func shown(value string) string { return cmp.Or(strings.Join(strings.Fields(value), " "), "(none)") }

func expressions(path string, named []spec.Named) (all []setting) {
	for _, n := range named {
		all = append(all, setting{path + "." + n.Name, n.Text})
	}
	return all
}

func mapping(path string, values map[string]string) (all []setting) {
	for _, key := range slices.Sorted(maps.Keys(values)) {
		all = append(all, setting{path + "." + key, values[key]})
	}
	return all
}

func sequence(values []string) string {
	if len(values) == 0 {
		return ""
	}
	return "[" + strings.Join(values, ", ") + "]"
}

func formatText(f spec.Format) string { return string(cmp.Or(f, spec.FormatAvro)) }

func timeText(t *spec.TimeField) string {
	if t == nil {
		return ""
	}
	return fmt.Sprintf("%s in %s", t.Field, t.Unit)
}

func idleText(d time.Duration) string {
	if d == 0 {
		return "off"
	}
	return words.Duration(d)
}

func gapText(d time.Duration) string {
	if d == 0 {
		return ""
	}
	return words.Duration(d)
}

func startText(s spec.Start) string {
	switch s.Kind {
	case spec.StartTime:
		return s.Time.UTC().Format(time.RFC3339Nano)
	case spec.StartAgo:
		return "-" + words.Duration(s.Ago)
	}
	return string(s.Kind)
}

// windowText describes where windows lie. It leaves grace out.
func windowText(w spec.Window) string {
	if w.Session+w.Max > 0 {
		return "session " + words.Duration(w.Session) + " max " + words.Duration(w.Max)
	}
	text := words.Duration(w.Size)
	if w.Spans != nil {
		return spansText(w.Spans)
	}
	if w.Unit != "" || w.Timezone != nil {
		text = w.Length()
	}
	if w.Advance > 0 && w.Advance < w.Size {
		text += " every " + words.Duration(w.Advance)
	}
	if w.Offset > 0 {
		text += " offset " + words.Duration(w.Offset)
	}
	if w.Timezone != nil {
		text += " in " + w.Timezone.String()
	}
	return text
}

// schemaText names a schema file, and tells its contents apart.
func schemaText(f *spec.SchemaFile) string {
	if f == nil {
		return ""
	}
	sum := sha256.Sum256(fmt.Appendf(nil, "%q %q", f.Content, f.Imports))
	return fmt.Sprintf("%s (content %x)", strings.TrimSpace(f.Path+" "+f.Message), sum[:4])
}
