package plainjson

import (
	"math"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/aggrun/aggrun/pipeline/format/scan"
)

// This file has two rules for fields that the spec does not list. Their numeric strings go to columns of their own, and
// the count of one of aggrun's own results is left out.

// quotedNews returns the scan.Wider.Quoted of a request.
func quotedNews(r format.Request) func(path string, inner bool) string {
	if r.OpenQuoted == nil {
		return nil
	}
	return func(path string, inner bool) string {
		if isOpen, _ := r.Open(path, inner); isOpen && stream.CanJoin(path) && r.OpenQuoted(path) {
			return format.QuotedPrefix + path
		}
		return ""
	}
}

// storeQuoted fills the columns of a field that take only numeric strings.
func storeQuoted(t *format.Cursor, f *field, found *scan.Value, body []byte) error {
	isString := found.Kind == scan.Text && (!found.Inner || f.inner)
	if len(f.quoted) == 1 { // Without rests, the usual values take a short way.
		number := scan.Value{Number: math.NaN()}
		if !isString || number.ReadPlain(body, found.Start) == found.End {
			t.Numbers[f.quoted[0].Slot][t.Row] = number.Number
			return nil
		}
	}
	v := format.Value{Class: format.ClassNull}
	if isString {
		v = format.NumberIn(valueOf(t, found, body))
	}
	if v.Class == format.ClassText {
		v = format.Value{Class: format.ClassNull}
	}
	return t.Store(f.quoted, &v)
}

// resultRule applies Request.SkipsCountOfResults. Its zero value recognises no result.
type resultRule struct {
	applies    bool
	windowSize int   // the index of that field among the scanner's values
	slots      []int // of the optional columns of count
}

// findWindowSize makes the rule apply, and returns the paths that the scanner needs for it. indexes has the position of
// each name in paths.
func (r *resultRule) findWindowSize(paths []string, indexes map[string]int) []string {
	r.applies = true
	if at, ok := indexes[stream.WindowSizeField]; ok {
		r.windowSize = at
		return paths
	}
	r.windowSize = len(paths)
	return append(paths, stream.WindowSizeField)
}

func (r *resultRule) isResult(values []scan.Value) bool {
	return r.applies && values[r.windowSize].Kind != scan.Missing
}

func (r *resultRule) blankCount(t *format.Cursor) {
	for _, slot := range r.slots {
		t.Numbers[slot][t.Row] = math.NaN()
	}
}
