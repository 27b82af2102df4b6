package main

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// In an updates topic, the versions of one window can outnumber the records that tail reads at first.
func TestEndToEndTailLatest(t *testing.T) {
	s := newStage(t)
	topic := s.CreateTopic(t, "updates", 1)
	version := func(hour, count int, status string) *kgo.Record {
		return &kgo.Record{
			Topic: topic, Timestamp: time.Unix(int64(hour*3600+1800), 0),
			Value:   fmt.Appendf(nil, `{"time":%d,"window_size":3600,"count":%d,"window_status":%q}`, hour*3600+1800, count, status),
			Headers: []kgo.RecordHeader{{Key: "aggrun-pipeline", Value: []byte("p")}, {Key: "aggrun-window-end", Value: fmt.Append(nil, (hour+1)*3600_000)}},
		}
	}
	all := []*kgo.Record{version(0, 1, "partial"), version(0, 2, "final"), version(1, 3, "final"), version(0, 4, "revised")}
	for n := range 100 {
		all = append(all, version(2, n, "partial"))
	}
	s.produce(all...)
	const want = "SINK TIME COUNT WINDOW_STATUS T 1970-01-01T00:30:00.000Z 4 revised T 1970-01-01T01:30:00.000Z 3 final T 1970-01-01T02:30:00.000Z 99 partial"
	for _, which := range []string{"-n=5", "--since=earliest"} {
		if got := strings.Join(strings.Fields(strings.ReplaceAll(s.must("tail", topic, "--latest", which).stdout, topic, "T")), " "); got != want {
			t.Errorf("%s: %s", which, got)
		}
	}
}

// A backfill writes old results after newer ones, so seeking to the first offset of a time does not leave them out.
func TestEndToEndTailSinceLeavesOutOlderRecords(t *testing.T) {
	s := newStage(t)
	topic := s.CreateTopic(t, "backfilled", 1)
	since := time.Now().Add(-time.Hour).Truncate(time.Second)
	record := func(after time.Duration, name string) *kgo.Record {
		return &kgo.Record{Topic: topic, Timestamp: since.Add(after), Value: fmt.Appendf(nil, `{"name":%q}`, name)}
	}
	s.produce(record(time.Minute, "wanted"), record(-time.Millisecond, "too old"), record(0, "wanted"))
	for _, format := range []string{"table", "json", "csv"} {
		got := s.must("tail", topic, "--since", since.Format(time.RFC3339), "--format", format).stdout
		if strings.Count(got, "wanted") != 2 || strings.Contains(got, "too old") {
			t.Errorf("%s:\n%s", format, got)
		}
	}
}

func TestEndToEndTailToAFileCutsNothing(t *testing.T) {
	s := newStage(t)
	topic := s.CreateTopic(t, "orders", 1)
	const note = "a text that is wider than any column of a terminal"
	s.produce(&kgo.Record{Topic: topic, Value: fmt.Appendf(nil, `{"a":1,"b":2,"c":3,"d":4,"note":%q,"total":123456.78}`, note)})
	got := strings.Join(strings.Fields(s.must("tail", topic).stdout), " ")
	if !strings.Contains(got, " A B C D NOTE TOTAL ") || !strings.HasSuffix(got, " 1 2 3 4 "+note+" 123456.78") {
		t.Errorf("got %s", got)
	}
}

func TestTailRefusesToHoldTooMuch(t *testing.T) {
	value := make([]byte, 1<<20)
	var all []*kgo.Record
	for i := range 300 {
		all = append(all, &kgo.Record{Offset: int64(i), Value: value})
	}
	if _, err := new(tailing).lastThatFit(slices.Clone(all), 200); err == nil || !strings.Contains(err.Error(), "Give a smaller -n") {
		t.Errorf("200 records of 1 MiB: %v", err)
	}
	kept, err := new(tailing).lastThatFit(all, 2)
	if err != nil || len(kept) != 2 || kept[0].Offset != 298 {
		t.Errorf("got %d records and %v, want the last two", len(kept), err)
	}
}
