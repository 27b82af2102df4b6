package formats

import (
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/timestring"
	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/aggrun/aggrun/spec"
)

// The same bytes are two times in the hour that repeats, so a decoder must not remember the first.
func TestLocalTimeInALabel(t *testing.T) {
	const hour = int64(time.Hour)
	change := time.Date(2026, 10, 25, 1, 0, 0, 0, time.UTC).UnixNano()
	zone := timestring.NewZone(func(yield func(int64, int64) bool) { _ = yield(-timestring.Furthest, 2*hour) && yield(change, hour) })
	for name, c := range map[spec.Format]struct{ path, body string }{
		spec.FormatInflux: {"at", "m,at=2026-10-25T02:30:00 f=1"},
		spec.FormatOTLP: {"attributes.at", `{"resourceMetrics": [{"scopeMetrics": [{"metrics": [{"name": "m", "gauge": {"dataPoints": [
			{"attributes": [{"key": "at", "value": {"stringValue": "2026-10-25T02:30:00"}}]}]}}]}]}]}`},
	} {
		d, err := Of(name).Schemaless.NewDecoder(format.Request{Columns: []stream.Column{{Path: c.path, Form: stream.Time, Unit: "s", Zone: zone}}})
		if err != nil {
			t.Fatal(err)
		}
		for _, want := range []int64{change - hour/2, change + hour/2, change - hour/2} {
			b := &stream.Batch{Times: []int64{want + 1e9}}
			_, _ = d.(format.Splitter).Split([]byte(c.body))
			if err := d.(format.Splitter).DecodeRow(0, 0, b); err != nil || b.Times[0] != want {
				t.Errorf("%s: got %d, %v; want %d", name, b.Times[0], err, want)
			}
		}
	}
}
