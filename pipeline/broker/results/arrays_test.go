package results

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"math"
	"runtime"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/pipeline/format/avro"
)

func TestArraysInAvroResults(t *testing.T) {
	schema, err := avro.ParseSchema(`{"type":"record","name":"r","fields":[{"name":"time","type":"double"},
		{"name":"window_size","type":"double"},{"name":"count","type":"int"},{"name":"mean_w_each","type":{"type":"array","items":"double"}}]}`)
	if err != nil {
		t.Fatal(err)
	}
	d := newDecoder(nil)
	f := func(want any, elements ...float64) {
		t.Helper()
		body := binary.AppendVarint(make([]byte, 8+8+1), int64(len(elements)))
		for _, x := range elements {
			body = binary.LittleEndian.AppendUint64(body, math.Float64bits(x))
		}
		if len(elements) > 0 {
			body = append(body, 0)
		}
		r, err := d.fill(Record{}, schema, body)
		if err != nil {
			t.Fatal(err)
		}
		got := r.Values[3]
		if raw, isJSON := got.(json.RawMessage); isJSON {
			got = string(raw)
		}
		if got != want {
			t.Errorf("got %.80v, want %.80v", got, want)
		}
	}
	f(`[1.5,null,"-Inf",1e+300]`, 1.5, math.NaN(), math.Inf(-1), 1e300)
	f(nil)
	f("[null]", math.NaN())
	f("[0"+strings.Repeat(",0", 99_999)+"]", make([]float64, 100_000)...)
}

func TestOnlyATerminalAbbreviatesArrays(t *testing.T) {
	array := "[20.1234567,null" + strings.Repeat(",1.5", 3022) + "]"
	r := Record{Topic: "out", Names: []string{Time, WindowSize, Count, "mean_forces_each", "short", "tags"}}
	r.Values = []any{30.0, 60.0, 6.0, json.RawMessage(array), json.RawMessage("[1,2]"), json.RawMessage(`["north","south"]`)}
	const want = `
TIME                  COUNT               MEAN_FORCES_EACH  SHORT            TAGS
1970-01-01T00:00:30Z      6  [20.1235, null, … 3,022 more]  [1,2]  ["north","sou…
`
	if got := tableOf(t, Table{Width: 100, OneTopic: true}, r); got != want[1:] {
		t.Errorf("got\n%s", got)
	}
	for _, name := range Formats {
		var out strings.Builder
		if err := NewFormatter(name, &out, nil, -1).Write(&r); err != nil || !strings.Contains(out.String(), array) {
			t.Errorf("%s lacks some of the array: %.200s, %v", name, &out, err)
		}
		// The heading and later lines are not padded to the length of the array.
		if heading, _, _ := strings.Cut(out.String(), "\n"); name == "table" && len(heading) > 2*paddedWide {
			t.Errorf("the heading has %d characters", len(heading))
		}
	}
}

func TestListsAreLaidOutLikeTexts(t *testing.T) {
	list := "[1" + strings.Repeat(",1", paddedWide) + "]"
	r := Record{Topic: "out", Names: []string{Time, WindowSize, Count, "ids", "total"}}
	r.Values = []any{30.0, 60.0, 6.0, json.RawMessage(list), 7.0}
	if got := tableOf(t, Table{Width: 100}, r); !strings.Contains(got, " [1,1,1,1,1,1,… ") {
		t.Errorf("a terminal has\n%s", got)
	}
	if lines := strings.Split(tableOf(t, Table{Width: -1}, r), "\n"); len(lines[0]) != len(lines[1]) {
		t.Errorf("in a pipe, the heading has %d characters, and the line %d", len(lines[0]), len(lines[1]))
	}
}

// Line protocol has a field for each element, so a record may have tens of thousands.
func TestWideRecordsAreFormattedInProportion(t *testing.T) {
	allocated := func(format string, fields int) uint64 {
		r := Record{Topic: "out", Names: []string{Time, WindowSize, Count}, Values: []any{30.0, 60.0, 6.0}}
		for i := range fields {
			r.Names = append(r.Names, fmt.Sprint("mean_wave_each_", i))
			r.Values = append(r.Values, 1.5)
		}
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		if err := NewFormatter(format, new(strings.Builder), nil, -1).Write(&r); err != nil {
			t.Fatal(err)
		}
		runtime.ReadMemStats(&after)
		return after.TotalAlloc - before.TotalAlloc
	}
	for _, format := range Formats {
		if few, many := allocated(format, 1000), allocated(format, 10_000); many > 30*few {
			t.Errorf("%s allocates %d bytes for 1,000 fields, and %d for 10,000", format, few, many)
		}
	}
}
