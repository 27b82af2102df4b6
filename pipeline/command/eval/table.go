package eval

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/internal/files/csvrecords"
	"github.com/aggrun/aggrun/internal/files/jsonlines"
	"github.com/aggrun/aggrun/internal/files/textfile"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/startup/localrun"
	"github.com/aggrun/aggrun/pipeline/startup/localrun/producer"
	"github.com/aggrun/aggrun/spec"
)

// This file decides whether the input is a table or lines of values.

// open reads as much of the input as shows what it is. plans are those that read it.
func (r *run) open(plans []*planner.Plan) error {
	var in io.Reader = interruptible{r.ctx, r.Input}
	if r.Waits {
		in = &pipe{ctx: r.ctx, from: in, pause: r.pause}
	}
	text, err := textfile.Open(in, r.Encoding)
	if err != nil {
		return r.inputError(0, err)
	}
	r.text = text
	in = text.Reader
	source, _ := plans[0].SourceOf(r.Topic)
	r.pipeline = plans[0].Spec
	r.source = r.pipeline.Sources[source]
	if r.source.Format.Series() == nil && r.source.Format != spec.FormatText {
		r.table, in, err = csvrecords.Open(text.Reader, r.tableOptions(plans))
		if err != nil {
			return r.inputError(0, err)
		}
	}
	r.lineValues = jsonlines.NewReader(in)
	return nil
}

// next returns the next record of the input.
func (r *run) next() (record csvrecords.Record, err error) {
	if r.table != nil {
		return r.table.Next()
	}
	record.Value, record.Line, err = nextValue(r.lineValues, r.source)
	return record, err
}

// nextValue returns the next value of a file that has the records of a source.
func nextValue(values *jsonlines.Reader, of spec.Source) (value []byte, line int, err error) {
	if of.Format == spec.FormatText {
		return values.NextLine()
	}
	return values.Next()
}

// appendValue appends the value of the record that a line stands for. It returns nil for a tombstone.
func appendValue(dst, line []byte, writer *producer.Topic, of spec.Source) ([]byte, error) {
	switch {
	case of.Format == spec.FormatText: // Such a line is no JSON, even if it is null or has quotes.
		return append(dst, line...), nil
	case string(line) == "null":
		return nil, nil
	}
	return writer.Value(dst, line)
}

// inputError adds the place to an error of the input. Line 0 is all of it.
func (r *run) inputError(line int, err error) error {
	if failed, ok := errors.AsType[pauseError](err); ok {
		return failed.error
	}
	if errors.Is(err, io.EOF) {
		return errNoRecords
	}
	if bad, ok := errors.AsType[*textfile.Error](err); ok {
		return r.errorAt(bad.Line, "%v%s", bad, r.text.Remedy("--encoding"))
	}
	return r.errorAt(max(line, 1), "%v", err)
}

var useOfForm = map[stream.Form]csvrecords.Use{stream.Text: csvrecords.Label, stream.Key: csvrecords.Label, stream.Boolean: csvrecords.Truth}

// tableOptions says what the plans take the columns of a table for.
func (r *run) tableOptions(plans []*planner.Plan) csvrecords.Options {
	o := csvrecords.Options{
		Named: map[string]csvrecords.Use{}, Decimal: r.Decimal, Dates: r.Dates,
		Certain: slices.Contains([]string{".csv", ".tsv"}, strings.ToLower(filepath.Ext(r.Name))),
	}
	name := func(field string, use csvrecords.Use) { o.Named[field] = max(o.Named[field], use) }
	var inMissing []string
	for _, p := range plans {
		i, _ := p.SourceOf(r.Topic)
		source := p.Spec.Sources[i]
		for _, field := range p.Named(i) {
			use := cmp.Or(useOfForm[field.Form], csvrecords.Number)
			if field.AnyType {
				use = csvrecords.Value
			}
			name(field.Path, use)
		}
		for _, field := range p.Listed(i) {
			name(field, csvrecords.Number)
		}
		if len(source.Fields)+len(source.ExcludeFields) == 0 { // A column under another spelling could escape these.
			inMissing = append(inMissing, p.NamedInMissing(i)...)
		}
		arrays := p.ListedArrays(i)
		for _, f := range arrays { // Their cells are JSON arrays.
			name(f.ArrayPath(), csvrecords.Number)
			r.arrays = append(r.arrays, f.ArrayPath())
		}
		hasGlobs := len(source.Fields) == 0 || len(p.Listed(i))+len(arrays) < len(source.Fields)
		o.Others = o.Others || len(p.Spec.Operations) > 0 && hasGlobs
		if time := cmp.Or(r.Time, source.Time); time != nil && !slices.ContainsFunc(source.Derive, func(d spec.Named) bool { return d.Name == time.Field }) {
			o.Time = time.Field
			name(o.Time, csvrecords.Time)
		}
	}
	// A key of missing names a column without needing it, so it yields to another spelling in the spec.
	needed := slices.Collect(maps.Keys(o.Named))
	for _, key := range inMissing {
		if !slices.ContainsFunc(needed, func(field string) bool { return words.Essence(field) == words.Essence(key) }) {
			name(key, csvrecords.Unnamed)
		}
	}
	return o
}

var exampleOfUse = map[csvrecords.Use]string{
	csvrecords.Label: `"a"`, csvrecords.Value: "0.5", csvrecords.Number: "0.5", csvrecords.Truth: "true",
}

// completeSample gives the first row of a sample a value for each needed column that is empty in all of its rows. The
// header proves that such a column exists, so the checks at the start must not take its name for a typing mistake.
func (r *run) completeSample(rows [][]byte) {
	if r.table == nil || len(rows) == 0 {
		return
	}
	empty := r.table.Needed()
	for _, row := range rows {
		for name := range jsonlines.Parts(row) {
			delete(empty, name)
		}
	}
	object := bytes.Clone(bytes.TrimSuffix(rows[0], []byte("}")))
	for _, name := range slices.Sorted(maps.Keys(empty)) {
		example, ok := exampleOfUse[empty[name]]
		if !ok {
			continue
		}
		if slices.Contains(r.arrays, name) {
			example = "[" + example + "]"
		}
		if len(object) > 1 {
			object = append(object, ',')
		}
		key, _ := json.Marshal(name) // every string can be encoded
		object = fmt.Appendf(object, "%s:%s", key, example)
	}
	rows[0] = append(object, '}')
}

// noteTable says what the reader of a table has left out, and whether the input seems to be in another encoding.
func (r *run) noteTable() {
	if line, doubt := r.text.Doubt("--encoding"); doubt != "" {
		r.Note(spec.Error{Msg: fmt.Sprintf("%s:%d: warning: the input %s", r.Name, line, doubt)})
	}
	if r.table == nil {
		return
	}
	if !slices.ContainsFunc(r.rig.Stages, r.needsTimeOfDay) {
		r.table.IgnoreTimeOfDay()
	}
	for _, note := range r.table.Notes() {
		r.Note(spec.Error{Msg: r.Name + ": " + note})
	}
}

func (r *run) needsTimeOfDay(s *localrun.Stage) bool {
	source, _ := s.Plan.SourceOf(r.Topic)
	return s.Topics[r.Topic] > 0 && s.Plan.NeedsTimeOfDay(source)
}
