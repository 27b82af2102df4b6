package influx

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/aggrun/aggrun/internal/tools/testsize"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
)

// seriesRequests have each kind of column. Those that often fail are apart from the others.
var seriesRequests = []format.Request{
	{Columns: []stream.Column{
		{Path: "$time", Form: stream.Time, Unit: "ns"}, {Path: "$measurement", Form: stream.Key}, {Path: "tags", Form: stream.Entries, Slot: 1},
		{Path: "cpu", Optional: true}, {Path: "a", Optional: true, Slot: 1}, {Path: "a", Form: stream.Rest, Optional: true, Slot: 2},
	}, Open: func(path string, _ bool) (bool, bool) { return path == "a" || path == "x.y", false }},
	{Columns: []stream.Column{
		{Path: "host", Form: stream.Key}, {Path: "tags.a", Form: stream.Text, Slot: 1}, {Path: "a", Form: stream.Text, Slot: 2}, {Path: "cpu[*]", Slot: 3},
		{Path: "cpu", Form: stream.Presence}, {Path: "$time", Slot: 1}, {Path: "$time", Form: stream.Time, Unit: "ns"}, {Path: "$key", Form: stream.Text, Slot: 4},
	}},
	{Columns: []stream.Column{{Path: "a"}}},
	{Columns: []stream.Column{{Path: "a", Form: stream.Time, Unit: "ns"}}},
}

// compareWithFirstLine checks that a decoder makes the same of each line as one that knows no series, also
// the second time.
func compareWithFirstLine(t *testing.T, d *decoder, record []byte) {
	outcome := func(d *decoder, text []byte) string {
		b := rowFor(5)
		if err := d.decode(text, 0, b); err != nil {
			return err.Error()
		}
		return fmt.Sprintf("%v %#v %v", b.Numbers, b.Texts, b.Times)
	}
	lines, _ := appendLines(nil, record)
	for _, text := range lines {
		want := outcome(newDecoder(d.request), text)
		for range 2 {
			if got := outcome(d, text); got != want {
				t.Fatalf("%+v of %q\ngot  %s\nwant %s", d.request.Columns, text, got, want)
			}
		}
	}
}

func TestKnownSeries(t *testing.T) {
	r := rand.New(rand.NewPCG(7, 8))
	for _, request := range seriesRequests {
		d := newDecoder(request)
		for range testsize.Seeds(300, 5000) {
			record := drawRecord(r)
			compareWithFirstLine(t, d, record)
			compareWithFirstLine(t, d, damage(r, record))
		}
	}
}

func TestKnownSeriesAreLookedUp(t *testing.T) {
	d, b := newDecoder(seriesRequests[0]), rowFor(5)
	for _, text := range []string{"m,host=a cpu=1 1798135200000000000", "n,host=b a=2i", "m,host=a a=3,cpu=4i,s=\"on\" 1798135200000000001"} {
		if err := d.decode([]byte(text), 0, b); err != nil {
			t.Fatal(err)
		}
	}
	if string(d.line.measurement) != "n" || string(b.Texts[0][0]) != "tm" || b.Numbers[0][0] != 4 {
		t.Errorf("the last line that was taken apart is %s, and the row is %v %q", describe(&d.line), b.Numbers, b.Texts)
	}
}
