package records

import (
	"slices"
	"strings"

	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
)

// This file reads formats without schemas. The fields that the spec names have
// columns from the beginning. Any other field joins with the first record that has a number
// there, like a field of a new writer schema.
//
// What counts in a record must not depend on earlier records, or a restart would change results. So
// a field that fields does not list has a column of its own for its operations, which takes only
// numbers, and expressions have another. Unless a glob reaches into objects, that column takes only
// the number under that very key. The numeric strings of such a field join in the same way, with another column.

// plainDecoder is a decoder of such a format, and how many columns the layout had when it was made.
type plainDecoder struct {
	*decoder
	columns int
}

// shown lists fields in which records have numbers, and is used like a schema. Any
// other field may be there too, in any form.
type shown []string

// Fields implements writer.
func (s shown) Fields() (numeric []stream.Field) {
	for _, name := range s {
		numeric = append(numeric, stream.Field{Path: name, Name: name})
	}
	return numeric
}

// Number implements writer.
func (s shown) Number(path string) (stream.Field, bool) {
	return stream.Field{Path: path, Name: path}, true
}

// Expand implements writer. Globs take numbers at the top alone.
func (s shown) Expand(string) ([]stream.Field, error) { return nil, nil }

// Offer implements writer.
func (s shown) Offer(string) []string { return nil }

// Field implements writer.
func (s shown) Field(path string) (format.FieldInfo, bool, error) {
	return format.FieldInfo{
		Field: stream.Field{Path: path, Name: path}, Forms: ^format.Forms(0),
		KeyTypes: []stream.KeyType{stream.KeyInteger, stream.KeyNumber, stream.KeyBoolean, stream.KeyText},
	}, true, nil
}

// join adds new fields to the layout, and returns the decoder that reads them. Another goroutine
// may have added some of them already.
func (d *Decoder) join(t topicShard, names []string) (of *decoder, layout planner.Layout, err error) {
	d.serde.mu.Lock()
	defer d.serde.mu.Unlock()
	to := t.layouts[t.source]
	names, quoted := splitQuoted(names)
	names, arrays := d.serde.splitArrays(t.source, names)
	has := func(path string, e stream.Elementwise) bool {
		return slices.ContainsFunc(to.Fields, func(f stream.Field) bool { return f.Path == path && f.Elements == e })
	}
	names = slices.DeleteFunc(names, func(name string) bool { return has(name, stream.NoElements) })
	arrays = slices.DeleteFunc(arrays, func(f stream.Field) bool { return has(f.Path, f.Elements) })
	if len(to.Fields)+len(names)+len(arrays) > planner.MostJoined {
		return nil, layout, stream.Stopf("the records from topic %s have more than %d numeric fields; "+
			"list the ones that you need in the fields setting of the source", t.name, planner.MostJoined)
	}
	if slices.ContainsFunc(names, func(name string) bool { return strings.HasSuffix(name, ".scale") }) {
		d.serde.WarnOfDecimals(t.name, d.rows.from)
	}
	if err := d.serde.grow(t, shown(names)); err != nil {
		return nil, layout, err
	}
	if err := t.addFields(arrays); err != nil {
		return nil, layout, err
	}
	for _, path := range quoted {
		if to.LacksQuoted(path) {
			to.AddQuoted(path)
		}
	}
	delete(d.plain, to)
	of, err = d.compilePlain(t)
	return of, *to, err
}

// splitQuoted takes the paths of numeric strings out of a format.NewFields.
func splitQuoted(paths []string) (others, quoted []string) {
	for _, path := range paths {
		if field, isQuoted := strings.CutPrefix(path, format.QuotedPrefix); isQuoted {
			quoted = append(quoted, field)
		} else {
			others = append(others, path)
		}
	}
	return others, quoted
}

// splitArrays divides the paths of a format.NewFields into those of numbers, and the fields of arrays.
func (s *Serde) splitArrays(source int, paths []string) (numbers []string, arrays []stream.Field) {
	hasArrays := s.plan.Sources[source].HasArrays()
	for _, path := range paths {
		if array, isArray := strings.CutSuffix(path, stream.Every); isArray && hasArrays {
			arrays = append(arrays, s.plan.JoiningArrays(source, array)...)
		} else {
			numbers = append(numbers, path)
		}
	}
	return numbers, arrays
}

// compilePlain returns the decoder for a topic without schemas. It makes a new one if the layout has
// grown. Such a decoder remembers what records look like, so it belongs to one goroutine.
func (d *Decoder) compilePlain(t topicShard) (*decoder, error) {
	layout := t.layouts[t.source]
	if have, ok := d.plain[layout]; ok && have.columns == len(layout.Columns) {
		return have.decoder, nil
	}
	plan := d.serde.plan
	if err := d.serde.grow(t, shown(nil)); err != nil { // adds what the spec names
		return nil, err
	}
	source := plan.Sources[t.source]
	request := format.Request{
		Within: source.Spec.Within, Ignored: d.keepIgnored, Mistyped: d.keepMistyped, OnlyInWhere: source.OnlyInWhere,
		Open: func(path string, inner bool) (number, inside bool) { return plan.Opens(t.source, path, inner) },
	}
	request.Booleans = source.Spec.Booleans
	request.SkipsCountOfResults = plan.TakesCount(source)
	if plan.TakesQuoted(source) {
		now := *layout // The decoder asks without the lock, while other goroutines may add fields.
		request.OpenQuoted = now.LacksQuoted
	}
	if source.HasArrays() {
		request.OpenArray = func(path string, inner bool, e stream.Elementwise) bool {
			return plan.OpensArray(t.source, path, inner, e)
		}
	}
	columns, err := format.WithChecks(layout.Columns, func(columns []stream.Column) (format.Decoder, error) {
		request.Columns = columns
		return t.schemaless.NewDecoder(request)
	})
	if err != nil {
		return nil, err
	}
	of := &decoder{codec: columns, missing: newBlanker(layout.Columns, nil)}
	some := func(columns []stream.Column) (format.Decoder, error) {
		return t.schemaless.NewDecoder(format.Request{Within: source.Spec.Within, Around: liesAround(source, columns), Columns: columns})
	}
	if canTimeBadRecords(source) {
		if of.timing, err = some(source.Timing); err != nil {
			return nil, err
		}
	}
	if source.Where != nil {
		if of.tests, err = some(source.Tests); err != nil {
			return nil, err
		}
		if of.timed, err = some(source.TimedTests()); err != nil {
			return nil, err
		}
	}
	d.plain[layout] = plainDecoder{of, len(layout.Columns)}
	return of, nil
}
