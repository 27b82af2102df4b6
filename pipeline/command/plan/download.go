package plan

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/aggrun/aggrun/internal/nonfinite"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/aggrun/aggrun/pipeline/format/formats"
	"github.com/aggrun/aggrun/pipeline/format/registry"
	"github.com/aggrun/aggrun/pipeline/startup/preflight"
	"github.com/aggrun/aggrun/pipeline/worker/supervisor"
	"github.com/aggrun/aggrun/spec"
)

// This file makes the files that schemafiles.go reads.

// SchemaFiles returns a file for each topic that the plans read, by name. It leaves out their own
// results, whose fields follow from the specs.
func SchemaFiles(ctx context.Context, cfg supervisor.Config, plans []*planner.Plan) ([]SchemaFile, error) {
	cfg.Writers = plans
	return inspecting(ctx, cfg, plans, func(ctx context.Context, in *supervisor.Inspector) ([]SchemaFile, error) {
		return downloadSchemas(ctx, in, plans)
	})
}

func downloadSchemas(ctx context.Context, from *supervisor.Inspector, plans []*planner.Plan) ([]SchemaFile, error) {
	reports, err := from.Check(ctx, plans, fewRecords)
	if err != nil {
		return nil, err
	}
	files := map[string]SchemaFile{}
	add := func(reader *planner.Plan, a *preflight.Topic) (err error) {
		if files[a.Name].Text == nil && !slices.ContainsFunc(plans, func(p *planner.Plan) bool { return p.Writes(a.Name) }) {
			files[a.Name], err = schemaFile(ctx, from, reader, a)
		}
		return err
	}
	for i, plan := range plans {
		if _, err := from.Schemas(plan); err != nil {
			return nil, supervisor.Named(plan, err)
		}
		for _, a := range reports[i].Topics {
			if err := add(plan, a); err != nil {
				return nil, err
			}
		}
		if a := reports[i].Spans; a != nil {
			if err := add(plan.Spans.End, a); err != nil {
				return nil, err
			}
		}
	}
	var all []SchemaFile
	for _, name := range sortedKeys(files) {
		all = append(all, files[name])
	}
	return all, nil
}

func schemaFile(ctx context.Context, from *supervisor.Inspector, plan *planner.Plan, a *preflight.Topic) (SchemaFile, error) {
	f := SchemaFile{Topic: a.Name, Name: a.Name + avroFile, Replaces: a.Name + jsonFile, Problem: "it has no schema and no records"}
	source := plan.Spec.Sources[a.Source]
	values := valuesOfTail(a.Tail)
	switch examples := examplesOf(values); {
	case source.Format.Series() != nil:
		f.Problem = "the " + string(source.Format) + " format has no schemas, so its field names cannot be checked offline"
		return f, nil
	case source.Schema != nil:
		f.Problem = "no file is needed, because the spec names its schema"
		return f, nil
	case len(examples) > 0 && (source.Format.Schemaless() || len(a.Schemas) == 0 && !slices.ContainsFunc(values, hasSchemaID)):
		return SchemaFile{Topic: a.Name, Name: f.Replaces, Replaces: f.Name, Text: examples}, nil
	}
	types := a.Schemas
	if len(types) > 0 && !slices.ContainsFunc(types, isNotAvro) {
		return withText(f, types, nil)
	}
	schemas, _ := from.Schemas(plan) // SchemaFiles has checked that
	latest, err := schemas.Latest(ctx, a.Source, a.Name+"-value")
	switch {
	case err != nil && !errors.As(err, new(*registry.SchemaError)):
		return f, err
	case len(types) > 0:
		return withText(f, types, latest)
	case latest != nil: // the spec may not fit it
		return withText(f, []*format.Schema{latest}, latest)
	case a.Err != nil:
		f.Problem = a.Err.Error()
	}
	return f, nil
}

func hasSchemaID(value []byte) bool {
	_, _, err := format.Header(value)
	return err == nil
}

func isNotAvro(s *format.Schema) bool { return formats.OfSchema(s).Extension != avroFile }

// withText completes the file of some types of records. One that is not Avro holds the latest schema as it is
// registered, if these types and no others are read from it again.
func withText(f SchemaFile, types []*format.Schema, latest *format.Schema) (_ SchemaFile, err error) {
	if !slices.ContainsFunc(types, isNotAvro) {
		f.Text, err = avroText(types)
		return f, err
	}
	latest = cmp.Or(latest, types[0])
	of := formats.OfSchema(latest)
	writers, err := of.Writers(format.Writing{Schema: []byte(latest.Text()), Registered: true, Import: format.Imports(&spec.SchemaFile{})})
	var got, want []string
	for _, w := range writers {
		got = append(got, w.Schema.Root().Name)
	}
	for _, s := range types {
		want = append(want, s.Root().Name)
	}
	switch f.Name, f.Replaces = f.Topic+of.Extension, f.Topic+avroFile; {
	case slices.ContainsFunc(types, func(s *format.Schema) bool { return formats.OfSchema(s).Title != of.Title }):
		f.Problem = "its schemas have several formats, so its fields cannot be checked offline"
	case err != nil:
		f.Problem = fmt.Sprintf("its schema (%s) refers to other files. Copy it to %s with the type of the records at "+
			"the top level, and put the other files in the same folder", of.Title, f.Name)
	case !slices.Equal(sorted(got), sorted(want)):
		f.Problem = fmt.Sprintf("its records are %s, which a copy of its schema (%s) would not show. Create %s by hand, "+
			"with only the types of the records at the top level", list(sorted(want)), of.Title, f.Name)
	default:
		f.Text = []byte(strings.TrimSpace(latest.Text()) + "\n")
	}
	return f, nil
}

// avroText returns one schema, or a list in which each comes after those that it refers to.
func avroText(types []*format.Schema) ([]byte, error) {
	var texts []string
	for _, schema := range types {
		texts = append(append(texts, schema.References()...), schema.Text())
	}
	texts = without(texts, nil)
	text := strings.Join(texts, ",")
	if len(texts) > 1 {
		text = "[" + text + "]"
	}
	var indented bytes.Buffer
	err := json.Indent(&indented, []byte(strings.TrimSpace(text)), "", "  ")
	return append(indented.Bytes(), '\n'), err
}

// mostExamples bounds the shapes of one topic: a producer may write ids as keys.
const mostExamples = 16

// examplesOf returns a line for each shape that records of plain JSON have. The files go into a
// repository, so they have none of the values.
func examplesOf(values [][]byte) []byte {
	var lines []string
	for _, value := range values {
		for _, object := range objectsIn(value) {
			var record map[string]any
			if json.Unmarshal(nonfinite.Strict(object), &record) == nil && record != nil {
				line, _ := json.Marshal(blank(record)) // it was JSON
				lines = append(lines, string(line)+"\n")
			}
		}
	}
	lines = sorted(lines)
	slices.SortStableFunc(lines, func(a, b string) int { return len(b) - len(a) }) // those with most fields are kept
	return []byte(strings.Join(lines[:min(len(lines), mostExamples)], ""))
}

// blank replaces each value by a fixed one that can be used in the same ways.
func blank(value any) any {
	switch v := value.(type) {
	case map[string]any:
		for key := range v {
			v[key] = blank(v[key])
		}
	case []any:
		for i := range v {
			v[i] = blank(v[i])
		}
	case float64:
		return 0
	case bool:
		return false
	case string:
		if _, err := strconv.ParseFloat(v, 64); err == nil {
			return "0"
		}
		if _, err := format.TimeOfText([]byte(v)); err == nil {
			return "2026-01-01T00:00:00Z"
		}
		return "text"
	}
	return value
}
