package plainjson

import (
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/internal/tools/testsize"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
)

// repeating writes an object whose few keys come several times, with values of every type.
func repeating(r *rand.Rand, depth int) string {
	var members []string
	for range r.IntN(5) {
		value := strconv.Itoa(r.IntN(100))
		switch kind := r.IntN(8); {
		case kind < 3 && depth > 0:
			value = repeating(r, depth-1)
		case kind == 3 && depth > 0:
			value = strconv.Quote(repeating(r, depth-1))
		case kind == 4:
			value = []string{"null", "null", `"a"`, "true", "[{}]"}[r.IntN(5)]
		}
		members = append(members, fmt.Sprintf(`"%c":%s`, "ddx"[r.IntN(3)], value))
	}
	return "{" + strings.Join(members, ",") + "}"
}

// lastValues reads x and d.x within a path with encoding/json, for which the last value of a key counts.
func lastValues(record, within string) string {
	var object map[string]any
	_ = json.Unmarshal([]byte(record), &object)
	for _, step := range strings.FieldsFunc(within, func(c rune) bool { return c == '.' }) {
		v, has := object[step]
		if text, ok := v.(string); ok {
			_ = json.Unmarshal([]byte(text), &v)
		}
		if object, _ = v.(map[string]any); has && v == nil {
			return "left out"
		} else if object == nil {
			return "bad"
		}
	}
	number := func(v any) float64 {
		if n, ok := v.(float64); ok {
			return n
		}
		return math.NaN()
	}
	inner, _ := object["d"].(map[string]any)
	return fmt.Sprint(number(object["x"]), number(inner["x"]))
}

func TestLastValueOfRepeatedKeyCounts(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	columns := []stream.Column{{Path: "x", Optional: true}, {Path: "d.x", Slot: 1, Optional: true}}
	for _, within := range []string{"", "d", "d.d"} {
		d, err := NewDecoder(format.Request{Within: within, Columns: columns, Open: func(path string, _ bool) (number, inside bool) { return path == "d.x", false }})
		if err != nil {
			t.Fatal(err)
		}
		for range testsize.Rounds(3000, 200_000) {
			record, b := repeating(r, 3), newBatch(columns, 1)
			_, err := d.DecodeRun([][]byte{[]byte(record)}, 0, b)
			got := fmt.Sprint(b.Numbers[0][0], b.Numbers[1][0])
			if errors.Is(err, format.ErrNothing) {
				got = "left out"
			} else if err != nil {
				got = "bad"
			}
			if want := lastValues(record, within); got != want {
				t.Fatalf("%s within %q: got %s (%v), want %s", record, within, got, err, want)
			}
		}
	}
}
