package plan

import (
	"context"
	"fmt"
	"slices"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/aggrun/aggrun/pipeline/format/formats"
	"github.com/aggrun/aggrun/pipeline/startup/preflight"
	"github.com/aggrun/aggrun/spec"
)

// offline is the world of a folder of schemas, which may be empty. Besides its topics, those that
// the specs name are taken to exist.
type offline struct {
	files   schemaFiles
	given   bool     // there is a folder
	names   []string // of the topics, sorted
	missing []string // the topics and patterns without a file
	series  []string // those of a format for which there are no files

	needsFiles bool // some source has neither such a format nor its own schema file

	ofBase *offline // the world of the base, if that has a folder of its own
}

// Offline reviews plans without a connection.
func Offline(ctx context.Context, plans, base []*planner.Plan, o Options) (*Report, error) {
	w, err := newOffline(plans, base, o.Schemas)
	if err != nil {
		return nil, err
	}
	var baseErr error
	if o.BaseSchemas != "" {
		w.ofBase, baseErr = newOffline(plans, base, o.BaseSchemas)
	}
	report, err := run(ctx, w, plans, base, o)
	if err != nil {
		return nil, err
	}
	if baseErr != nil { // It must not block the change that fixes the files.
		report.Findings = append(report.Findings, finding.New(finding.BaseUnusable,
			"The base schemas could not be read for comparison: %s", words.Stop(baseErr.Error())))
	}
	report.Unchecked = w.unchecked(o)
	if slices.ContainsFunc(plans, func(p *planner.Plan) bool { return p.Spec.Export.Enabled() }) {
		report.Unchecked = append(report.Unchecked, "the tables of exports, and the privileges on them (these require access to the database)")
	}
	return report, nil
}

// newOffline returns the world of a folder of schemas. folder may be empty.
func newOffline(plans, base []*planner.Plan, folder string) (*offline, error) {
	files, err := readSchemaFiles(folder)
	if err != nil {
		return nil, err
	}
	w := &offline{files: files, given: folder != "", names: sortedKeys(files)}
	for i, p := range slices.Concat(plans, base) {
		w.names = append(w.names, p.Exact()...)
		for _, s := range p.Spec.Sources {
			isNewSlip := func(name string) bool { return i < len(plans) && w.meant(name) != "" }
			w.names = append(w.names, slices.DeleteFunc(slices.Clone(s.Exclude), isNewSlip)...)
		}
	}
	w.names = sorted(w.names)
	return w, nil
}

func (w *offline) unchecked(o Options) []string {
	all := []string{"topics and their settings, offsets, sink contents, and recent records (these require access to the cluster)"}
	if !w.given && w.needsFiles {
		all = append(all, "the fields of topics (give --schemas)")
	} else if len(w.missing) > 0 {
		all = append(all, fmt.Sprintf("the fields of %s (no file in %s)", list(sorted(w.missing)), o.Schemas))
	}
	if len(w.series) > 0 {
		all = append(all, fmt.Sprintf("the fields of %s (line protocol and OTLP have no schemas)", list(sorted(w.series))))
	}
	if !o.Based {
		all = append(all, "what changes (give --base)")
	}
	return all
}

func (w *offline) try(context.Context, []*version, int64) error { return nil }

func (w *offline) changesSchemas(v *version) bool {
	if w.ofBase == nil {
		return false
	}
	return slices.ContainsFunc(slices.Concat(w.names, w.ofBase.names), func(name string) bool {
		return v.Matches(name, v.writers) && !sameShape(w.files[name], w.ofBase.files[name])
	})
}

func (w *offline) inspect(ctx context.Context, versions []*version) error {
	for _, v := range versions {
		own := w
		if v.isBase && w.ofBase != nil {
			own = w.ofBase
		}
		if err := own.inspectOne(ctx, v); err != nil {
			return err
		}
	}
	return nil
}

func (w *offline) inspectOne(ctx context.Context, v *version) error {
	w.findTopics(v)
	w.noteFormats(v)
	v.findings = append(v.findings, preflight.StageFindings(v.Plan, v.writers)...)
	if err := w.check(ctx, v); err != nil {
		return err
	}
	if w.given {
		w.findMissing(v)
		w.findMisspelledExcludes(v)
		w.findTaken(v)
	}
	return w.checkSpans(ctx, v)
}

// checkSpans checks the topic of window.from, as the source of the two plans that read it.
func (w *offline) checkSpans(ctx context.Context, v *version) error {
	spans := v.Plan.Spans
	if spans == nil {
		return nil
	}
	for _, plan := range []*planner.Plan{spans.Start, spans.End} {
		reader := &version{Plan: plan, writers: v.writers, isBase: v.isBase, topics: []*topic{{name: spans.Topic}}}
		w.noteFormats(reader)
		if err := w.check(ctx, reader); err != nil {
			return err
		}
		if w.given {
			w.findMissing(reader)
		}
		v.findings = finding.Sort(append(v.findings, reader.findings...)) // both may find the same
	}
	return nil
}

func (w *offline) findTopics(v *version) {
	names := v.Exact()
	if slices.ContainsFunc(v.Spec.Sources, func(s spec.Source) bool { return len(patterns(s)) > 0 }) {
		names = w.names
	}
	for _, name := range sorted(names) {
		t := &topic{name: name}
		if source, ok := v.sourceOf(t); ok && !slices.Contains(patterns(v.Spec.Sources[source]), name) {
			t.source, v.topics = source, append(v.topics, t)
		}
	}
	for i, s := range v.Spec.Sources {
		for _, pattern := range patterns(s) {
			v.topics = append(v.topics, &topic{name: pattern, source: i, pattern: true})
		}
	}
}

// hasFiles reports whether files in the folder describe the topics of a source.
func hasFiles(s spec.Source) bool { return s.Schema == nil && s.Format.Series() == nil }

func (w *offline) noteFormats(v *version) {
	for _, t := range v.topics {
		s := v.Spec.Sources[t.source]
		if w.needsFiles = w.needsFiles || hasFiles(s); s.Format.Series() != nil && !v.isBase {
			w.series = append(w.series, t.name)
		}
	}
}

// describe returns what is known of a topic: the schema that its source names, or else its file.
func (w *offline) describe(v *version, t *topic) (d preflight.Described, ok bool) {
	s := v.Spec.Sources[t.source]
	if s.Schema == nil {
		d, ok = w.files[t.name]
		return d, ok && (hasFiles(s) || len(d.Schemas) > 0)
	}
	schema, err := formats.Load(s)
	source, reads := v.SourceOf(t.name) // a glob matches itself, and stands for its topics
	return preflight.Described{Name: t.name, Schemas: []*format.Schema{schema}, Err: err}, reads && source == t.source
}

// check runs the checks of startup on the sources all of whose named topics have a file. Otherwise a
// field would seem to be missing that another topic has.
func (w *offline) check(ctx context.Context, v *version) error {
	incomplete, byName := map[int]bool{}, map[string]*topic{}
	var described []preflight.Described
	for _, t := range v.topics {
		d, has := w.describe(v, t)
		if incomplete[t.source] = incomplete[t.source] || !has && slices.Contains(v.Exact(), t.name); has {
			described, byName[t.name] = append(described, d), t
		}
	}
	if len(described) == 0 {
		return nil
	}
	report, err := preflight.CheckOffline(ctx, v.Plan, described)
	v.checkedSinks = report.Sinks
	for _, a := range report.Topics {
		t := byName[a.Name]
		if t.types, t.refused = a.Schemas, a.Err != nil; !t.refused && len(t.types) == 0 {
			t.values = w.files[t.name].Values
		}
	}
	for _, f := range report.Findings {
		if f.Code == finding.FieldMissing && slices.ContainsFunc(v.topics, func(t *topic) bool { return incomplete[t.source] }) {
			f.Severity = finding.Warning
			f.Message = words.Stop(f.Message) + " A topic without a schema file may have the field."
		}
		v.findings = append(v.findings, f)
	}
	return err
}

// findMissing notes the names and patterns that have no file. The topic may be new to the specs, so
// that is only a warning if a file has nearly its name.
func (w *offline) findMissing(v *version) {
	for _, t := range v.topics {
		s := v.Spec.Sources[t.source]
		if _, has := w.files[t.name]; has || !hasFiles(s) || !t.pattern && !slices.Contains(s.Topics, t.name) || t.pattern && w.matchesFile(v, t) ||
			slices.ContainsFunc(v.writers, func(p *planner.Plan) bool { return p.Writes(t.name) }) {
			continue
		}
		f := finding.New(finding.NoSchemaFile, "Topic %s has no schema file, so its fields are not checked.",
			t.name).On(t.name).At(v.Spec, topicsPath(s))
		if near := preflight.Misspelled(t.name, sortedKeys(w.files)); near != "" {
			f.Severity = finding.Warning
			f.Message += " Did you mean " + near + "?"
		}
		if v.findings = append(v.findings, f); !v.isBase {
			w.missing = append(w.missing, t.name)
		}
	}
}

// findMisspelledExcludes finds the entries of exclude that Offline has not taken for topics.
func (w *offline) findMisspelledExcludes(v *version) {
	for _, s := range v.Spec.Sources {
		for i, name := range s.Exclude {
			if !slices.Contains(w.names, name) {
				f := finding.New(finding.PatternUnused, "The exclude entry %s matches no schema file. Did you mean %s?",
					name, w.meant(name))
				v.findings = append(v.findings, f.At(v.Spec, fmt.Sprintf("%s.exclude[%d]", s.Path, i)))
			}
		}
	}
}

// meant returns the topic for which a name or a glob without any file seems to be a slip.
func (w *offline) meant(glob string) string {
	known := sortedKeys(w.files)
	if slices.ContainsFunc(known, func(name string) bool { return stream.GlobMatches(glob, name) }) {
		return ""
	}
	return preflight.Misspelled(glob, known)
}

// findTaken finds sinks that have a file. Results of the specs get none, so somebody else writes there.
func (w *offline) findTaken(v *version) {
	for _, sink := range v.sinks() {
		if _, has := w.files[sink]; has {
			v.findings = append(v.findings, finding.New(finding.SinkShared, "Sink %s has a schema file, which suggests "+
				"that another producer writes to it. Write to another sink.topic, or remove the file if it is out of date.",
				sink).On(sink).At(v.Spec, "sink.topic"))
		}
	}
}

func (w *offline) matchesFile(v *version, pattern *topic) bool {
	return slices.ContainsFunc(v.topics, func(t *topic) bool {
		_, has := w.files[t.name]
		return has && v.matches(pattern.source, pattern.name, t.name)
	})
}
