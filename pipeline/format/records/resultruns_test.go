package records

import (
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/twmb/franz-go/pkg/kgo"
)

func TestResultRuns(t *testing.T) {
	const minute = `{"time":90,"window_size":60,"count":1}`
	var all []*kgo.Record
	add := func(offset int64, value string, headers ...string) {
		r := &kgo.Record{Offset: offset, Timestamp: time.Unix(90, 0), Value: []byte(value)}
		for pair := range slices.Chunk(headers, 2) {
			r.Headers = append(r.Headers, kgo.RecordHeader{Key: pair[0], Value: []byte(pair[1])})
		}
		all = append(all, r)
	}
	result := func(offset int64, value string, headers ...string) {
		add(offset, value, append([]string{HeaderPipeline, "first", HeaderWindowEnd, "120000"}, headers...)...)
	}
	add(0, minute)
	add(1, minute, "traceparent", "00")
	result(2, minute)
	result(3, minute)
	result(5, minute) // Offset 4 is a transaction marker.
	result(6, minute, HeaderWarnings, "bad-records", HeaderShard, "clicks/0")
	result(7, minute, HeaderBackfill, "1/5", HeaderRewrite, "window")
	result(8, minute, HeaderBackfill, "1/6", HeaderRewrite, "window")
	result(9, minute, HeaderBackfill, "1/6")
	result(10, "", HeaderWithdrawn, "60000000000/120000000000")
	result(11, "")
	result(12, `{"time":60,"window_size":60,"count":1}`, HeaderMiddle, "90000000000")
	result(13, `{"time":120,"window_size":60,"count":1}`, HeaderMiddle, "90000000000", HeaderTime, "end")
	result(14, `{"time":90,"window_size":20,"count":1}`)
	result(16, `{"time":1e300,"window_size":1e300}`)
	result(17, minute, headerError, "late")

	run := func(from, to int64, r stream.ResultRun) stream.ResultRun {
		r.From = from
		r.To = to
		r.Timestamp = 90e9
		if r.End == 0 {
			r.Start = 60e9
			r.End = 120e9
		}
		return r
	}
	want := []stream.ResultRun{
		run(2, 4, stream.ResultRun{}),
		run(5, 6, stream.ResultRun{}),
		run(6, 7, stream.ResultRun{Warnings: stream.BadRecords, OfPartition: true}),
		run(7, 9, stream.ResultRun{Rewrite: stream.RewritesWindow}),
		run(9, 10, stream.ResultRun{Rewrite: stream.Overlaps}),
		run(10, 11, stream.ResultRun{Withdrawn: true}),
		run(12, 13, stream.ResultRun{}),
		run(13, 14, stream.ResultRun{}),
		run(14, 15, stream.ResultRun{Start: 80e9, End: 100e9, IsSession: true}),
		run(16, 17, stream.ResultRun{Start: 90e9, End: 90e9, IsSession: true}),
	}
	if got := appendResultRuns(nil, all); !slices.Equal(got, want) {
		t.Errorf("got\n%+v\nwant\n%+v", got, want)
	}
}

// The header has the time at which a window closes in whole milliseconds, and only the fields have its exact bounds.
func TestRunsOfWindowsFinerThanTheirHeader(t *testing.T) {
	const noon = 1_798_804_800e9
	s := encodes(t)
	for name, r := range map[string]stream.Result{
		"a window of 1.5ms":           {Start: noon, End: noon + 1500e3},
		"a span":                      {Start: noon + 250e3, End: noon + 30e9 + 999e3},
		"a session with a gap of 1ms": {Start: noon - 1e6, End: noon + 1e6, After: 1e6},
	} {
		r.Sink = "src-a-aggregated"
		r.Fields = [][]float64{{1}}
		record := encodePlainly(t, s, []stream.Result{r})[0]
		record.Headers[1].Value = strconv.AppendInt(nil, r.Closes()/1e6, 10)
		run, _ := runOf(record)
		if run.Start != r.Start || run.End != r.End || run.IsSession != (r.After > 0) {
			t.Errorf("%s from %d to %d is read as %+v", name, r.Start, r.End, run)
		}
	}
}
