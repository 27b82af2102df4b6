package plainjson

import (
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/aggrun/aggrun/pipeline/format/scan"
)

// storeUsual is a fast path of store for the most common values besides plain numbers: integer ids, strings as group
// values, and event times in strings. If it returns false, store has to fill all columns of the field.
func storeUsual(t *format.Cursor, f *field, found *scan.Value, body []byte) bool {
	if len(f.every) > 0 {
		return false
	}
	if f.numbers && found.Kind <= scan.Number && !found.Inner { // Both operations and expressions read the number.
		for i := range f.columns {
			t.Numbers[f.columns[i].Slot][t.Row] = found.Number
		}
		return true
	}
	if f.joined {
		return false
	}
	if found.Kind == scan.Integer {
		return t.StoreInteger(f.columns, found.Integer)
	}
	if found.Kind != scan.Text || found.Escaped || len(f.columns) != 1 {
		return false
	}
	text := body[found.Start:found.End:found.End]
	switch c := &f.columns[0]; c.Form {
	case stream.Time:
		return t.StoreUsualTime(c, text)
	case stream.Key, stream.Text:
		return t.Store(f.columns, &format.Value{Class: format.ClassText, Text: text}) == nil
	}
	return false
}
