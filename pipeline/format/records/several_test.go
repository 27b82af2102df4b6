package records

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/aggrun/aggrun/pipeline/format/plainjson"
	"github.com/aggrun/aggrun/spec"
	"github.com/twmb/franz-go/pkg/kgo"
)

func TestPartOfARecord(t *testing.T) {
	const id = "\x00\x00\x00\x00\x07"
	for value, want := range map[string]string{
		`[{"x":1}, {"x":2}, {"x":3}, {"x":4}]`:         `[{"x":1},{"x":2},{"x":4}]`,
		"{\"x\":1}\n{\"x\":2}\n{\"x\":3}\n{\"x\":4}\n": "{\"x\":1}\n{\"x\":2}\n{\"x\":4}",
		id + `[{},{},{"x":3},{}]`:                      id + `[{},{},{}]`,
		`"[{},{},{},{}]"`:                              `[{},{},{}]`,
	} {
		body, _ := plainjson.Body([]byte(value))
		if got := newPart(&kgo.Record{Value: []byte(value)}, cut{&plainjson.Decoder{}, body, 4}, []int{1, 2, 4}); string(got.Value) != want || got.objects != "1-2,4 of 4" {
			t.Errorf("%q: got %q, objects %s; want %q", value, got.Value, got.objects, want)
		}
	}
}

// A record has more rows than one run takes. One of them is unusual, at the start, the end or the middle of a run.
func TestRunsOfRowsGoOnAfterAnUnusualOne(t *testing.T) {
	const rows, first = 2*format.MaxRun + 5, 1_700_000_000
	point := func(attributes, value string) string {
		return `{"timeUnixNano": "1600000000000000000", "attributes": [` + attributes + `], "asDouble": ` + value + `}`
	}
	timed := func(n int) string { return fmt.Sprintf(`{"key": "at", "value": {"intValue": %d}}`, first+n) }
	for _, at := range []int{0, 1, format.MaxRun - 1, format.MaxRun, rows - 1} {
		for outcome, unusual := range map[string]string{
			"read":     point(timed(at), `"-0"`), // Only the decoder of JSON reads this.
			"left out": point("", "-1"),          // It has no time, but where does not take it.
			"bad":      point("", "1"),
		} {
			var points []string
			var wantTimes []int64
			var wantNumbers []int32
			for n := range rows {
				points = append(points, point(timed(n), "1"))
				if n != at || outcome == "read" {
					wantTimes = append(wantTimes, int64(first+n)*1e9)
					wantNumbers = append(wantNumbers, int32(n+1))
				}
			}
			points[at] = unusual
			b, _ := watchOTLP(t, func(p *spec.Pipeline) {
				p.Sources[0].Where = "value >= 0"
				p.Sources[0].Derive = []spec.Named{{Name: "at", Text: "attributes.at + 0"}}
				p.Sources[0].Time = &spec.TimeField{Field: "at", Unit: "s"}
			}).decode(`{"resourceMetrics": [{"scopeMetrics": [{"metrics": [{"name": "m", "gauge": {"dataPoints": [` +
				strings.Join(points, ",") + `]}}]}]}]}`)

			if outcome == "bad" {
				if len(b.Offsets) > 0 || len(b.Bad) != 1 || !strings.HasPrefix(b.Bad[0].Reason, fmt.Sprintf("object %d ", at+1)) {
					t.Errorf("row %d is bad: got %d rows, and the bad records %v", at, len(b.Offsets), b.Bad)
				}
			} else if !slices.Equal(b.Times, wantTimes) || len(b.Multi) != 1 || !slices.Equal(b.Multi[0].Numbers, wantNumbers) {
				t.Errorf("row %d is %s: got the times %v, the objects %v and the bad records %v", at, outcome, b.Times, b.Multi, b.Bad)
			}
		}
	}
}
