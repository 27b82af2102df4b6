package avro

import (
	"encoding/binary"
	"math"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
)

// TestNumericTimes reads numbers that are no counts since the epoch, and texts that are.
func TestNumericTimes(t *testing.T) {
	text := func(s string) []byte { return append([]byte{byte(2 * len(s))}, s...) }
	for _, c := range []struct {
		Type, unit string
		body       []byte
		want       int64
	}{
		{`"string"`, "ms", text("1766000045250"), 1_766_000_045_250_000_000},
		{`"string"`, "s", text("1766000045.25"), 1_766_000_045_250_000_000},
		{`"string"`, "s", text("20251217193405"), 1_766_000_045_000_000_000},
		{`"long"`, "s", binary.AppendVarint(nil, 20251217193405), 1_766_000_045_000_000_000},
		{`"long"`, "ms", binary.AppendVarint(nil, 20251217193405250), 1_766_000_045_250_000_000},
	} {
		b, err := decodeRow(mustParse(t, inRecord(c.Type)), []stream.Column{{Path: "x", Form: stream.Time, Unit: c.unit}}, c.body)
		if err != nil || b.Times[0] != c.want {
			t.Errorf("%s %v in %s: got %v, %v; want %d", c.Type, c.body, c.unit, b, err, c.want)
		}
	}
}

// A number gives the same time, or the same reason, as an Avro long, as a string, and from derive.
func TestNumbersAsTimes(t *testing.T) {
	for _, c := range []struct {
		n          int64
		unit, want string // want: the time, or the end of the reason
	}{
		{20261223, "s", "2026-12-23T00:00:00Z"},
		{19850304, "s", "1985-03-04T00:00:00Z"},
		{202612241800, "s", "2026-12-24T18:00:00Z"},
		{20261224180005, "s", "2026-12-24T18:00:05Z"},
		{20261224180005, "ms", "2026-12-24T18:00:05Z"},
		{20261224180005252, "s", "2026-12-24T18:00:05.252Z"},
		{20261223, "ms", "should the unit be s?"},
		{202612241800, "ms", "should the unit be s?"},
		{20261224180005, "us", "should the unit be s?"},
		{20261224180005252, "ns", "should the unit be s?"},
		{2026122418, "s", "2034-03-16T11:46:58Z"}, // ahead of the clock until then
		{2026122418, "ms", "multiply it by 100 in a derived field, and use that field as the time with the unit s"},
		{202613241800, "s", "or compute the time with derive"},
		{1798135200000, "s", "should the unit be ms?"},
		{1798135200000000, "ms", "should the unit be us?"},
		{1798135200, "ms", "should the unit be s?"},
		{1583298367, "ns", "should the unit be s?"},
		{1583298367000, "us", "should the unit be ms?"},
		{478742400, "s", "1985-03-04T00:00:00Z"},
		{478742400000, "ms", "1985-03-04T00:00:00Z"},
		{-86400, "s", "1969-12-31T00:00:00Z"},
		{0, "s", "1970-01-01T00:00:00Z"},
		{2, "s", "1970-01-01T00:00:02Z"},
		{20001000, "ms", "1970-01-01T05:33:21Z"},
		{1500000000, "ns", "1970-01-01T00:00:01.5Z"},
	} {
		check := func(as string, ns int64, err error) {
			got := time.Unix(0, ns).UTC().Format(time.RFC3339Nano)
			if err != nil {
				got = err.Error()
			}
			if !strings.HasSuffix(got, c.want) {
				t.Errorf("%d %s as %s: got %s, want %s", c.n, c.unit, as, got, c.want)
			}
		}
		ns, err := format.TimeOfNumber(float64(c.n), c.unit)
		check("a derived field", ns, err)
		text := strconv.FormatInt(c.n, 10)
		for typ, body := range map[string][]byte{`"long"`: binary.AppendVarint(nil, c.n), `"string"`: append([]byte{byte(2 * len(text))}, text...)} {
			b, err := decodeRow(mustParse(t, inRecord(typ)), []stream.Column{{Path: "x", Form: stream.Time, Unit: c.unit}}, body)
			if err == nil {
				ns = b.Times[0]
			}
			check(typ, ns, err)
		}
	}
}

// TestTimeErrors checks that an error names the field, and does not claim that the
// body does not fit its schema.
func TestTimeErrors(t *testing.T) {
	text := func(s string) []byte { return append([]byte{byte(2 * len(s))}, s...) }
	for _, c := range []struct {
		Type, unit string
		body       []byte
		want       string
	}{
		{`["null","double"]`, "s", []byte{0}, "field x: the event time is missing"},
		{`"double"`, "s", appendDouble(nil, math.NaN()), "field x: NaN is not a time"},
		{`"double"`, "ms", appendDouble(nil, math.Inf(-1)), "field x: the time is out of range"},
		{`"int"`, "s", []byte{2}, ""},
		{`"long"`, "s", []byte{0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 1}, "field x: the time is out of range"},
		{`{"type":"long","logicalType":"timestamp-millis"}`, "s", []byte{0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 1}, "field x: the time is out of range"},
		{`"string"`, "s", text("never"), `field x: "never" is not a valid ISO 8601 time`},
		{`"string"`, "s", []byte{10, 'a'}, "the value does not match its schema: at byte 0 of 2: the record ends too early"},
		{`{"type":"array","items":"long"}`, "s", nil, "field x is of type array of long, not a number, a date, a timestamp or a string, so it cannot be used as a time"},
	} {
		_, err := decodeRow(mustParse(t, inRecord(c.Type)), []stream.Column{{Path: "x", Form: stream.Time, Unit: c.unit}}, c.body)
		if errorText(err) != c.want {
			t.Errorf("%s: error is %v, want %s", c.Type, err, c.want)
		}
	}
	for path, want := range map[string]string{"gone": "field gone: the event time is missing", "a[3]": "field a[3]: the event time is missing", "r.x": "field r.x: the event time is missing"} {
		s := mustParse(t, `{"type":"record","name":"R","fields":[{"name":"a","type":{"type":"array","items":"long"}},
			{"name":"r","type":["null",{"type":"record","name":"Q","fields":[{"name":"x","type":"long"}]}]}]}`)
		_, err := decodeRow(s, []stream.Column{{Path: path, Form: stream.Time, Unit: "s"}}, []byte{2, 2, 0, 0})
		if errorText(err) != want {
			t.Errorf("error is %v, want %s", err, want)
		}
	}
}
