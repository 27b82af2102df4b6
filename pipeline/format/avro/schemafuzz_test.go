package avro

import (
	"errors"
	"slices"
	"testing"

	"github.com/aggrun/aggrun/pipeline/core/stream"

	twmb "github.com/twmb/avro"
)

// FuzzSchema reads any text as a schema, and any bytes as a record of it. If
// twmb/avro accepts both, this package may refuse them only for a mistake in
// stricter. If twmb/avro refuses the record, it must not decode here.
func FuzzSchema(f *testing.F) {
	for _, text := range fuzzSchemas {
		f.Add(text, []byte{2, 0, 2, 'a', 0, 0, 0, 0, 0, 0, 0, 0})
	}
	for _, b := range bombs {
		if len(b.body)+len(b.schema) < 1000 {
			f.Add(b.schema, b.body)
		}
	}
	f.Add(everyType, []byte{})
	f.Fuzz(func(t *testing.T, text string, body []byte) {
		if len(text) > 4<<10 || len(body) > 4<<10 {
			return
		}
		wantFlatAsParsed(t, text)
		s, err := ParseSchema(text)
		if err != nil {
			if err.Error() == "" {
				t.Error("an error says nothing")
			}
			return
		}
		columns := numbersOf(s)
		d, err := Compile(s, append(columns, stream.Column{Path: "gone", Slot: len(columns)}))
		if err != nil {
			return
		}
		err = d.Decode(body, 0, newBatch(append(columns, stream.Column{Slot: len(columns)}), 1))
		other, otherErr := twmb.Parse(text)
		if otherErr != nil {
			return // this package accepts names and defaults that twmb/avro refuses, because registries hold them
		}
		var tree any
		rest, otherErr := other.Decode(body, &tree)
		if otherErr == nil && len(rest) > 0 {
			otherErr = errTrailing
		}
		switch {
		case err == nil && otherErr != nil:
			t.Errorf("decoded, twmb says %v", otherErr)
		case err != nil && otherErr == nil && !slices.ContainsFunc(stricter, func(s error) bool { return errors.Is(err, s) }):
			t.Errorf("error %v, but twmb decodes %v", err, tree)
		}
	})
}
