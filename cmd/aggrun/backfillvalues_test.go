package main

import (
	"bytes"
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// comparedSpec takes the format of the sink. Its source has fields that are discovered in different hours.
const comparedSpec = `
pipelines:
  MY-p:
    source: {topics: MY-in, format: json}
    group_by: device
    window: 1h
    operations: [sum, count, mean]
    aggregates: {kwh: sum(energy), state: last(state)}
    updates: {revise: 1h}
    sink: {topic: MY-out, partitions: 1, config: {retention.ms: -1}, format: %s}
`

// compared is a pipeline that has written three hours.
type compared struct {
	*stage
	day  time.Time
	path string // of the spec
}

func newCompared(t *testing.T, format string) *compared {
	c := &compared{stage: newStage(t), day: time.Now().UTC().Truncate(oneDay).Add(-2 * oneDay)}
	c.CreateTopic(t, "in", 1)
	var readings []*kgo.Record
	for hour := range 3 {
		value := fmt.Appendf(nil, `{"device":"a","state":"right","energy":2,"extra%d":0.1}`, hour)
		readings = append(readings, c.reading(time.Duration(hour)*time.Hour, value))
	}
	c.produce(readings...)
	c.path = c.spec(fmt.Sprintf(comparedSpec, format))
	c.must("run", "--until-end", "--close-open", "-f", c.path)
	return c
}

func (c *compared) reading(at time.Duration, value []byte) *kgo.Record {
	return &kgo.Record{Topic: c.Prefix + "in", Timestamp: c.day.Add(at), Value: value}
}

// wantWritten backfills from an hour on, and checks how many records the topics gain. A repetition must write nothing.
func (c *compared) wantWritten(fromHour, toSink, toUpdates int) {
	c.t.Helper()
	from := c.day.Add(time.Duration(fromHour) * time.Hour).Format(time.RFC3339)
	for _, want := range [][2]int{{toSink, toUpdates}, {0, 0}} {
		inSink := len(c.records(c.Prefix + "out"))
		inUpdates := len(c.records(c.Prefix + "out-updates"))
		o := c.must("backfill", "-f", c.path, "--from", from, "--to", "latest", "--overwrite")
		got := [2]int{len(c.records(c.Prefix+"out")) - inSink, len(c.records(c.Prefix+"out-updates")) - inUpdates}
		if got != want {
			c.t.Fatalf("the sink and the updates topic have gained %v records, want %v\n%s%s", got, want, o.stdout, o.stderr)
		}
	}
}

// repeatAll appends a copy of each result of a sink. A backfill then replaces them all, although they are right.
func (s *stage) repeatAll(topic string) {
	for _, r := range s.records(s.Prefix + topic) {
		s.produce(&kgo.Record{Topic: r.Topic, Key: r.Key, Timestamp: r.Timestamp, Headers: r.Headers, Value: r.Value})
	}
}

// spoil appends a copy of a topic's last record, with the same headers and an edited value.
func (c *compared) spoil(topic string, edit func([]byte) []byte) {
	all := c.records(c.Prefix + topic)
	r := all[len(all)-1]
	c.produce(&kgo.Record{Topic: r.Topic, Key: r.Key, Timestamp: r.Timestamp, Headers: r.Headers, Value: edit(r.Value)})
}

func TestEndToEndOverwriteReplacesWrongCopies(t *testing.T) {
	changed := func(value []byte) []byte { return bytes.Replace(value, []byte("right"), []byte("wrong"), 1) }
	for _, format := range []string{"json", "avro", "influx"} {
		t.Run(format, func(t *testing.T) {
			c := newCompared(t, format)
			c.wantWritten(0, 0, 0)
			c.repeatAll("out")
			c.wantWritten(0, 3, 0)
			c.wantWritten(2, 0, 0) // This run need not meet the fields of the earlier hours.
			c.spoil("out", changed)
			c.wantWritten(0, 1, 0)
			c.spoil("out", func(value []byte) []byte { return value[:len(value)-3] })
			c.wantWritten(0, 1, 0)
			for range 2 { // The first copy is of a worker's final result, and the second is of a revision.
				c.spoil("out-updates", changed)
				c.wantWritten(0, 0, 1)
			}
		})
	}
}

// A source that is emptied and loaded again with corrected readings gives the same counts under the same spec.
func TestEndToEndOverwriteAfterTheSourceIsReloaded(t *testing.T) {
	c := newCompared(t, "json")
	c.repeatAll("out")
	c.wantWritten(0, 3, 0)
	ends, err := c.admin.ListEndOffsets(c.context(), c.Prefix+"in")
	if err != nil {
		t.Fatal(err)
	}
	for _, r := range c.records(c.Prefix + "in") {
		c.produce(c.reading(r.Timestamp.Sub(c.day), bytes.Replace(r.Value, []byte(`"energy":2`), []byte(`"energy":5`), 1)))
	}
	if _, err := c.admin.DeleteRecords(c.context(), ends.Offsets()); err != nil {
		t.Fatal(err)
	}
	from := c.day.Format(time.RFC3339)
	c.must("backfill", "-f", c.path, "--from", from, "--to", "latest", "--overwrite", "--complete-from", from)
	c.wantLatestSum("out", 3, 15)
	c.wantLatestSum("out-updates", 3, 15)
}
