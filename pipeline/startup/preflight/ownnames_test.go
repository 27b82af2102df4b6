package preflight_test

import (
	"fmt"
	"testing"

	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/world"
)

// Results keep the names of the source, and so do those of a second stage. The counters of two pods stay two series.
func TestOwnNamesWithoutATag(t *testing.T) {
	w := world.New(t, 1, map[string]int32{"lines": 1})
	at := world.Epoch.Unix() / 10 * 10
	for i, values := range [][4]int{{70, 100, 90, 5000}, {60, 103, 100, 5004}} {
		w.PutTexts("lines", 0, world.Epoch, fmt.Sprintf("cpu,host=a,pod=x %%\\ idle=%d,ticks=%di %d\ncpu,host=a,pod=y %%\\ idle=%d,ticks=%di %[3]d\nmem,pod=x free=8 %[3]d\n",
			values[0], values[1], (at+int64(i))*1e9, values[2], values[3]))
	}
	const own = "pipelines: {%s: {source: {topics: %[1]s, format: influx}, window: 10s, operations: mean, %s, sink: {topic: %s, format: influx, name: '{measurement}', fields: '{field}'}}}"
	for _, text := range []string{
		fmt.Sprintf(own, "lines", "without: tags.pod, aggregates: {ticks: increase(ticks)}", "first"),
		fmt.Sprintf(own, "first", "without: 'tags.*'", "second"),
	} {
		if _, err := program.RunPlain(w, text, true); err != nil {
			t.Fatal(err)
		}
	}
	middle := fmt.Sprintf(" %d000000000\n", at+5)
	w.WantTexts("first",
		`["cpu",{"host":"a"}] cpu,host=a window_size=10,count=4i,%\ idle=80,mean_ticks=2551.75,ticks=7`+middle,
		`["mem",{}] mem window_size=10,count=2i,free=8`+middle)
	w.WantTexts("second",
		`["cpu"] cpu window_size=10,count=1i,%\ idle=80,mean_ticks=2551.75,ticks=7`+middle,
		`["mem"] mem window_size=10,count=1i,free=8`+middle)
}
