// Package fieldstest generates pairs of pipelines that differ in exactly one field. Tests use these pairs, from Edits,
// to check that the table in package specfields and the hashes in package checkpoint notice a change to any field.
package fieldstest

import (
	"reflect"
	"slices"
	"time"

	"github.com/aggrun/aggrun/internal/files/lookup"
	"github.com/aggrun/aggrun/spec"
)

// Edit is two pipelines that differ in one field.
type Edit struct {
	Field     string // as in specfields.Field.Holds
	Old, Next spec.Pipeline
}

// Edits has an edit of each value that one of the samples sets.
func Edits() (all []Edit) {
	for sample := range samples() {
		for i := range leaves("", reflect.ValueOf(&samples()[sample])) {
			next := samples()[sample]
			if l := leaves("", reflect.ValueOf(&next))[i]; !l.value.IsZero() {
				alter(l.value)
				all = append(all, Edit{l.field[1:], samples()[sample], next})
			}
		}
	}
	return all
}

// Fields returns the plain fields of spec.Pipeline that hold settings, as specfields.Field.Holds names them.
func Fields() []string {
	all := fieldsOf("", reflect.TypeFor[spec.Pipeline]())
	return slices.DeleteFunc(all, func(field string) bool { return slices.Contains(notSettings, field) })
}

// notSettings are the fields that a spec cannot set.
var notSettings = []string{
	"Sources.Path", "Window.Spans.From.Path", // where a source is written
	"Window.GraceUnset", "IdleUnset", "MinSampleUnset", // whether a setting is written
	// A spec cannot set these in window.from.
	"Window.Spans.From.MaxSilence", "Window.Spans.From.Missing", "Window.Spans.From.Expect",
	"Window.Spans.From.Dismiss.Topic", "Window.Spans.From.Dismiss.Partition", "Window.Spans.From.Dismiss.Offset",
	"Window.Spans.From.Regex", "Window.Spans.From.Exclude", "Window.Spans.From.Fields", "Window.Spans.From.ExcludeFields", "Window.Spans.From.Booleans", "Window.Spans.From.IgnoreStartTimes",
	"Window.Spans.From.Time.Field", "Window.Spans.From.Time.Unit", "Window.Spans.From.Time.Timezone", "Window.Spans.From.Unique.By", "Window.Spans.From.Unique.Within",
	"Window.Spans.From.Lookups.Name", "Window.Spans.From.Lookups.File", "Window.Spans.From.Lookups.Encoding", "Window.Spans.From.Lookups.Key.Column", "Window.Spans.From.Lookups.Key.Field", "Window.Spans.From.Lookups.Since", "Window.Spans.From.Lookups.Table",
}

// fieldsOf returns the plain fields below a type, as Holds names them.
func fieldsOf(path string, t reflect.Type) (all []string) {
	if !hasFields(t) {
		return []string{path[1:]}
	}
	if t.Kind() != reflect.Struct {
		return fieldsOf(path, t.Elem())
	}
	for f := range t.Fields() {
		if f.IsExported() {
			all = append(all, fieldsOf(path+"."+f.Name, f.Type)...)
		}
	}
	return all
}

// Differing returns the plain fields in which two pipelines have other values. A field that is zero counts as absent.
func Differing(old, next spec.Pipeline) []string {
	was := valuesOf(old)
	is := valuesOf(next)
	return slices.DeleteFunc(Fields(), func(field string) bool { return reflect.DeepEqual(was[field], is[field]) })
}

// valuesOf returns the values of each field that are not zero. A field in a list, such as Sources.Where, can have several.
func valuesOf(p spec.Pipeline) map[string][]any {
	values := map[string][]any{}
	for _, l := range leaves("", reflect.ValueOf(p)) {
		if !l.value.IsZero() {
			values[l.field[1:]] = append(values[l.field[1:]], l.value.Interface())
		}
	}
	return values
}

// samples set every field between them, since some fields exclude others. They need not compile.
func samples() []spec.Pipeline {
	source := func() spec.Source {
		return spec.Source{
			Topics: []string{"a"}, Where: "v > 0", Map: map[string]string{"a": "b"}, Derive: []spec.Named{{Name: "d", Text: "v"}},
			Within: "in", Registry: "r", Format: spec.FormatProtobuf, Key: spec.KeyInt32, Histograms: true,
			Schema: &spec.SchemaFile{Path: "a.proto", Message: "A", Content: []byte("a"), Imports: map[string][]byte{"b.proto": nil}},
		}
	}
	timed := source()
	timed.Regex, timed.Exclude, timed.Fields, timed.ExcludeFields = "(a)", []string{"b"}, []string{"v"}, []string{"w"}
	timed.Time = &spec.TimeField{Field: "d", Unit: spec.Seconds, Timezone: time.FixedZone("a", 0)}
	timed.Booleans = true
	timed.Missing = map[string][]string{"v": {"-9999"}}
	timed.IgnoreStartTimes = true
	timed.MaxSilence = time.Hour
	timed.Expect = []string{"v < 9"}
	timed.Dismiss = []spec.RecordPosition{{Topic: "a", Partition: 1, Offset: 2}}
	timed.Unique = &spec.Unique{By: []string{"id"}, Within: time.Hour}
	timed.Lookups = []spec.Lookup{{
		Name: "l", File: "l.csv", Encoding: "gbk", Key: []spec.LookupKey{{Column: "c", Field: "f"}}, Since: "s",
		Table: lookup.Of("l.csv", []string{"c", "s"}, []string{"a", "2026-01-01"}),
	}}
	const day = 24 * time.Hour
	return []spec.Pipeline{
		{
			Name: "p", ID: "id", Description: "text", Sources: []spec.Source{source(), timed}, Start: spec.Start{Kind: spec.StartAgo, Ago: day},
			GroupBy: []string{"g"}, Without: []string{"t.p"}, Series: []string{"s"}, MaxGap: day, Baseline: spec.BaselineZero,
			Window:     spec.Window{Size: 8 * day, Advance: 2 * day, Grace: time.Second, Offset: time.Hour, Empty: true},
			Rollups:    []spec.Rollup{{Name: "1mo", Size: 31 * day, Unit: spec.UnitMonth, Sink: "months", SinkName: "R_1mo", Table: "months"}},
			Operations: []string{"mean"}, Aggregates: []spec.Named{{Name: "n", Text: "sum(v)"}}, MinSample: 2, SmallSample: spec.FirstValue,
			Having: "n > 0", Top: &spec.Top{N: 3, By: "n", Per: []string{"site"}, Rank: "place", Ties: spec.TiesBreak},
			Idle: time.Second, MaxFuture: time.Minute, MaxReplay: 5, MaxGroups: 6, MaxSamples: 7,
			Late: spec.LateDrop, OnError: spec.OnErrorSkip, DeadLetters: "bad", Shard: spec.ShardPartition, Partitioner: spec.CRC32,
			Updates: spec.Updates{Every: time.Minute, Revise: day, Topic: "{sink}-latest"},
			Export:  spec.Export{To: "db", Database: spec.Database{Postgres: spec.Secret{Env: "URL"}}, Schema: "s", Table: "t", Create: true},
			Sink: spec.Sink{
				Topic: "{1}-out", Partitions: 2, Replication: 3, Config: map[string]string{"a": "b"}, Create: true,
				Name: "R", Fields: "{field}", Namespace: "n", Nulls: spec.NullsNaN, Format: spec.FormatJSON, Time: spec.SinkTimeStart,
				Timestamps: true, Types: map[string]spec.ValueType{"n": spec.TypeLong},
			},
		},
		{Start: spec.Start{Kind: spec.StartTime, Time: time.Unix(1, 0)}, Window: spec.Window{Size: 7 * day, Unit: spec.UnitWeek, Timezone: time.FixedZone("a", 0)}},
		{Window: spec.Window{Session: time.Minute, Max: time.Hour}, Export: spec.Export{Table: "t", Database: spec.Database{Postgres: spec.Secret{File: "url"}}}},
		{Window: spec.Window{Empty: true, Spans: &spec.Spans{
			From: source(), Start: spec.TimeField{Field: "s", Unit: spec.Seconds, Timezone: time.FixedZone("a", 0)}, End: spec.TimeField{Field: "e", Unit: spec.Seconds, Timezone: time.FixedZone("a", 0)},
			Keep: []string{"k"}, Scale: spec.ScaleTAI, Wait: time.Hour, Overlap: true,
		}}},
	}
}

type leaf struct {
	field string
	value reflect.Value
}

// leaves returns the plain values in v.
func leaves(field string, v reflect.Value) (all []leaf) {
	switch {
	case !hasFields(v.Type()):
		return []leaf{{field, v}}
	case v.Kind() == reflect.Slice:
		for i := range v.Len() {
			all = append(all, leaves(field, v.Index(i))...)
		}
	case v.Kind() == reflect.Struct:
		for f, inner := range v.Fields() {
			if f.IsExported() {
				all = append(all, leaves(field+"."+f.Name, inner)...)
			}
		}
	case !v.IsNil():
		return leaves(field, v.Elem())
	}
	return all
}

// hasFields reports whether t is a struct of package spec, or a pointer to one, or a list of them.
func hasFields(t reflect.Type) bool {
	if t.Kind() == reflect.Pointer || t.Kind() == reflect.Slice {
		return hasFields(t.Elem())
	}
	return t.Kind() == reflect.Struct && t.PkgPath() == reflect.TypeFor[spec.Pipeline]().PkgPath()
}

// alter changes a value that is not zero. It panics on a type that it does not know.
func alter(v reflect.Value) {
	switch value := v.Addr().Interface().(type) {
	case *[]string:
		(*value)[0] += "x"
	case *[]byte:
		(*value)[0]++
	case *map[string]string:
		(*value)["x"] = ""
	case *map[string][]string:
		(*value)["x"] = []string{"1"}
	case *map[string]spec.ValueType:
		(*value)["x"] = spec.TypeString
	case *map[string][]byte:
		(*value)["x"] = nil
	case **time.Location:
		*value = time.FixedZone("x", 0)
	case **lookup.Table:
		*value = lookup.Of("l.csv", []string{"c", "s"}, []string{"x", "2026-01-01"})
	case *time.Time:
		*value = value.Add(time.Second)
	case *spec.CalendarUnit:
		*value = ""
	case *bool:
		*value = false
	default:
		if v.CanInt() {
			v.SetInt(2 * v.Int())
		} else {
			v.SetString(v.String() + "x")
		}
	}
}
