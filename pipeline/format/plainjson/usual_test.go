package plainjson

import (
	"maps"
	"reflect"
	"testing"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/timestring"
	"github.com/aggrun/aggrun/pipeline/format"
)

// Whatever storeUsual takes, it stores as store does.
func TestStoreUsual(t *testing.T) {
	zone := timestring.NewZone(maps.All(map[int64]int64{0: 3600e9}))
	values := []string{
		"0", "-0", "-7", "9007199254740993", "9223372036854775808", "1.5", "null", "true", "[1]", `""`, `"12"`, `"é"`,
		`"a\n"`, "\"\xff\"", `"2026-12-26 00:00:00.18"`, `"2026-12-26T00:00:00-02:30"`, `"2026-02-30 00:00:00"`,
	}
	for _, columns := range [][]stream.Column{
		{{Path: "v", Form: stream.Key}},
		{{Path: "v", Form: stream.Text}},
		{{Path: "v", Form: stream.Time, Unit: "s"}},
		{{Path: "v", Form: stream.Time, Unit: "s", Zone: zone}},
		{{Path: "v", Form: stream.Number}, {Path: "v", Form: stream.Rest, Slot: 1}, {Path: "v", Form: stream.Key}},
	} {
		d, err := NewDecoder(format.Request{Columns: columns})
		if err != nil {
			t.Fatal(err)
		}
		taken := 0
		for _, value := range values {
			body := []byte(`{"v":` + value + `}`)
			found, err := d.scanner.Scan(body)
			if err != nil {
				t.Fatal(err)
			}
			got := batchOf(1)
			if !storeUsual(cursorOf(got), &d.fields[0], &found[0], body) {
				continue
			}
			taken++
			want := batchOf(1)
			err = store(cursorOf(want), &d.fields[0], &found[0], body)
			if err != nil || !reflect.DeepEqual(got, want) {
				t.Errorf("%s in %+v: got %+v, want %+v, %v", value, columns, got, want, err)
			}
		}
		if taken == 0 {
			t.Errorf("no value in %+v took the fast path", columns)
		}
	}
}

func cursorOf(b *stream.Batch) *format.Cursor {
	out := format.OutputOf(b)
	return &format.Cursor{Numbers: b.Numbers, Out: &out}
}
