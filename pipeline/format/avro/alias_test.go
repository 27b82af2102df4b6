package avro

import (
	"fmt"
	"testing"

	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// A field can be read by its own name and by an alias that the spec uses.
func TestCalled(t *testing.T) {
	s := mustParse(t, `{"type":"record","name":"R","fields":[{"name":"temperature","aliases":["t","temp"],"type":"int"},
		{"name":"azimuth","aliases":["az"],"type":{"type":"record","name":"Az","fields":[{"name":"x","type":"int"}]}},
		{"name":"legs","aliases":["feet"],"type":{"type":"array","items":"int"}},{"name":"up","type":["null","R"]}]}`)
	called := s.Called(map[string]string{"temp": "temp", "az": "az", "feet": "feet", "up": "up", "none": "none"})
	var columns []stream.Column
	for slot, path := range []string{"temperature", "temp", "azimuth.x", "az.x", "feet[0]", "t"} {
		columns = append(columns, stream.Column{Path: path, Slot: slot})
	}
	columns = append(columns, stream.Column{Path: "az", Slot: 6}) // a record, so no number
	b, err := decodeRow(called, columns, []byte{2, 4, 2, 6, 0, 0})
	if err != nil || fmt.Sprint(b.Numbers) != "[[1] [1] [2] [2] [3] [NaN] [NaN]]" {
		t.Errorf("got %v, %v", b.Numbers, err)
	}
	var paths []string
	found, err := called.Expand("**")
	for _, f := range found {
		paths = append(paths, f.Path)
	}
	if err != nil || fmt.Sprint(paths) != "[temperature temp azimuth.x az.x]" {
		t.Errorf("** takes %v, %v", paths, err)
	}
}

// An alias counts only if it is the one name that the spec has of the field, and no other field's.
func TestCalledIsUnambiguous(t *testing.T) {
	s := mustParse(t, `{"type":"record","name":"R","fields":[{"name":"c","aliases":["a","b","d"],"type":"int"},{"name":"d","type":"int"},{"name":"e","aliases":["a"],"type":"int"}]}`)
	for _, c := range []struct {
		names map[string]string
		want  string
	}{
		{map[string]string{"b": "b"}, "[c d e b]"},
		{map[string]string{"a": "a"}, "[c d e a]"}, // the first field has it
		{map[string]string{"b": "b", "c": "c"}, "[c d e]"},
		{map[string]string{"a": "a", "b": "b", "e": "e"}, "[c d e]"},
		{map[string]string{"d": "d"}, "[c d e]"},
		{map[string]string{"b": "d"}, "[c d e]"}, // results would have the name of d twice
		{nil, "[c d e]"},
	} {
		var got []string
		for _, f := range s.Called(c.names).Fields() {
			got = append(got, f.Path)
		}
		if fmt.Sprint(got) != c.want {
			t.Errorf("%v: got %v, want %s", c.names, got, c.want)
		}
	}
}
