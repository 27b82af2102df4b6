// Package dryrun implements `aggrun run --dry-run`. Print describes in words what a worker would read, compute and
// write for each plan. Equivalent specs give the same text, whichever language they are written in.
package dryrun

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/aggrun/aggrun/functions"
	"github.com/aggrun/aggrun/internal/groupname"
	"github.com/aggrun/aggrun/internal/specfields"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/worker/supervisor"
	"github.com/aggrun/aggrun/spec"
)

// Print prints what a worker would run. Equal specs give equal text, in whatever
// language they are written.
func Print(w io.Writer, cfg supervisor.Config, plans []*planner.Plan) error {
	t := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	fmt.Fprintf(t, "brokers\t%s%s\n", orNone(strings.Join(cfg.Brokers, ", ")), inParentheses(cfg.Cluster.String()))
	registries := map[string]string{spec.SourceRegistry: "", spec.SinkRegistry: ""}
	maps.Copy(registries, cfg.Registries)
	for _, name := range slices.Sorted(maps.Keys(registries)) {
		how := ""
		if r := cfg.Access[name]; r != nil {
			how = r.String()
		}
		fmt.Fprintf(t, "registry %s\t%s%s\n", name, orNone(registries[name]), inParentheses(how))
	}
	for _, p := range plans {
		fmt.Fprintf(t, "\npipeline %s\n", p.Spec.Name)
		for _, line := range slices.Concat(reading(p, cfg), computing(p), writing(p), exporting(p, cfg)) {
			fmt.Fprintf(t, "  %s\t%s\n", line.name, line.text)
		}
	}
	fmt.Fprintln(t, "\nNothing was checked against a cluster. To see what a deploy would do there, use the plan command.")
	return t.Flush()
}

// inParentheses returns a remark that follows a value, or "" if there is none.
func inParentheses(text string) string {
	if text == "" {
		return ""
	}
	return " (" + text + ")"
}

// line is one fact about a plan.
type line struct{ name, text string }

func reading(p *planner.Plan, cfg supervisor.Config) []line {
	description, _, _ := strings.Cut(strings.TrimSpace(p.Spec.Description), "\n")
	lines := []line{
		{"description", description},
		{"group", groupname.Of(cfg.Group, p.Spec.Identity())},
		{"start", startText(p.Spec.Start, cfg.Start)},
	}
	for _, src := range p.Spec.Sources {
		name := "topics"
		if len(p.Spec.Sources) > 1 {
			name = src.Path
		}
		lines = append(lines, line{name, topics(src)})
		lines = append(lines, readingSource(p, src)...)
	}
	return slices.DeleteFunc(lines, func(l line) bool { return l.text == "" })
}

func readingSource(p *planner.Plan, src spec.Source) []line {
	lines := []line{
		{"source registry", src.Registry},
		{"fields within", src.Within},
		{"key", string(src.Key)},
		{"event time", eventTime(src.Time)},
	}
	if src.Format == spec.FormatJSON {
		lines[0] = line{"format", "plain JSON"}
	} else if src.Format.Schemaless() {
		lines[0] = line{"format", string(src.Format)}
	} else if src.Schema != nil {
		lines[0] = line{"format", fmt.Sprintf("%s, using the schema %s%s", src.Format, src.Schema.Path, inParentheses(src.Schema.Message))}
	}
	for _, l := range src.Lookups {
		rows := specfields.Text(p.Spec, src.Path+".lookup."+l.Name+" rows")
		lines = append(lines, line{"lookup " + l.Name, fmt.Sprintf("%s with %s, by %s", l.File, rows, specfields.LookupText(l))})
	}
	lines = append(lines, line{"missing", specfields.MissingText(src)})
	lines = append(lines, expressions(p, src.Path+".where", "where")...)
	lines = append(lines, line{"unique", specfields.UniqueText(src.Unique)})
	if len(p.Operations) > 0 {
		lines = append(lines, line{"fields", fields(p, src)})
	}
	lines = append(lines, line{"renames", renames(src.Map)})
	return append(lines, expressions(p, src.Path+".derive.", "derive")...)
}

func computing(p *planner.Plan) []line {
	s := p.Spec
	lines := []line{
		{"window", window(s.Window)},
		{"grace", grace(s)},
		{"idle", idle(s)},
	}
	if len(s.GroupBy) > 0 {
		lines = append(lines,
			line{"group by", strings.Join(s.GroupBy, ", ")},
			line{"max_groups", fmt.Sprintf("%d in each %s and partition", s.MaxGroups, pane(s.Window))})
	}
	if len(s.Without) > 0 {
		lines = append(lines, line{"without", strings.Join(s.Without, ", ")})
	}
	if len(s.Series) > 0 {
		lines = append(lines, line{"series", strings.Join(s.Series, ", ")})
	}
	if s.MaxGap > 0 {
		lines = append(lines, line{"max_gap", specfields.Text(s, "max_gap")})
	}
	if s.Baseline != "" {
		lines = append(lines, line{"baseline", string(s.Baseline)})
	}
	if s.Window.Empty {
		lines = append(lines, line{"empty windows", "produce results"})
	}
	if len(p.Operations) > 0 {
		lines = append(lines, line{"operations", strings.Join(s.Operations, ", ")})
	}
	lines = append(lines, expressions(p, "aggregates.", "aggregates")...)
	lines = append(lines, accumulators(p)...)
	if len(p.Operations) > 0 && s.MinSample > 1 {
		lines = append(lines, line{"small samples", fmt.Sprintf("fewer than %d values: %s", s.MinSample, s.SmallSample)})
	}
	return append(lines,
		line{"late records", string(s.Late)},
		line{"bad records", string(s.OnError)},
		line{"max_future", specfields.Text(s, "max_future")},
		line{"max_replay", fmt.Sprintf("%d records", s.MaxReplay)},
		line{"shard", shard(s)},
		line{"fingerprint", fingerprint(p.Fingerprint)})
}

func writing(p *planner.Plan) []line {
	sink := p.Spec.Sink
	lines := []line{{"sink topics", sink.Topic}}
	for _, r := range p.Spec.Rollups {
		lines = append(lines, line{"rollup " + r.Name, r.Sink})
	}
	for _, path := range []string{"having", "top", "updates.topic", "updates.every", "updates.revise"} {
		if text := specfields.Text(p.Spec, path); text != "" {
			lines = append(lines, line{path, oneLine(text)})
		}
	}
	if sink.Time == spec.SinkTimeStart || sink.Time == spec.SinkTimeEnd {
		lines = append(lines, line{"result time", "the " + string(sink.Time) + " of the window"})
	}
	return append(lines, line{"created with", made(sink)}, line{"record", record(p)}, line{"dead letters", p.DeadLetter()})
}

func exporting(p *planner.Plan, cfg supervisor.Config) []line {
	export := p.Spec.Export
	if !export.Enabled() {
		return nil
	}
	to := fmt.Sprintf("%s in database %s", specfields.Text(p.Spec, "export.table"), export.To)
	if !export.Create {
		to += ", which aggrun does not create or alter"
	}
	group := groupname.Of(cfg.Group, p.Spec.Identity())
	return []line{{"export table", to}, {"export group", groupname.OfExport(group)}}
}

// expressions returns a line for each expression under a path.
func expressions(p *planner.Plan, path, name string) (lines []line) {
	for _, e := range p.Expressions() {
		if rest, ok := strings.CutPrefix(e.Path, path); ok {
			text := oneLine(e.Text)
			if rest != "" {
				text = rest + " = " + text
			}
			lines = append(lines, line{name, text})
			name = " "
		}
	}
	return lines
}

// accumulators describes the state of each window and group. There is a line for
// the fields of the operations, and one for each argument of an aggregate.
// Functions that read the same state are joined by +.
func accumulators(p *planner.Plan) []line {
	of := pane(p.Spec.Window)
	if p.Spec.Window.Kind() == spec.KindSessions {
		of = "session"
	}
	if len(p.Spec.GroupBy) > 0 {
		of = "group and " + of
	}
	lines := []line{{"accumulators", "in each " + of + ", by partition:"}}
	if len(p.Operations) > 0 {
		kept := operated(p.Operations)
		lines = append(lines, line{" ", fmt.Sprintf("%d for each field: %s", len(kept), shared(kept))})
	}
	for _, a := range p.Accumulated() {
		lines = append(lines, line{" ", fmt.Sprintf("%d for %s: %s", len(a.Readers), oneLine(a.Of), shared(a.Readers))})
	}
	if len(lines) == 1 {
		lines[0].text += " only the number of records"
	}
	return lines
}

// operated groups the operations that read the same state.
func operated(operations []functions.Function) (readers [][]string) {
	slot := map[functions.Kind]int{}
	for _, f := range operations {
		i, ok := slot[f.Kind]
		if !ok {
			i, slot[f.Kind] = len(readers), len(readers)
			readers = append(readers, nil)
		}
		readers[i] = append(readers[i], f.Name)
	}
	return readers
}

func shared(readers [][]string) string {
	var texts []string
	for _, names := range readers {
		texts = append(texts, strings.Join(names, "+"))
	}
	return strings.Join(texts, ", ")
}
