package records

import (
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format/registry"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/twmb/franz-go/pkg/kgo"
)

func TestWorkerWarnsOfRoundedIDs(t *testing.T) {
	plan := testkit.Parsed(t, `pipelines: {p: {
  source: {topics: t, format: json, derive: {id: number(s)}},
  window: {from: {topic: runs, format: json, derive: {id: number(s)}}, start: a, end: b, keep: id},
  group_by: id, aggregates: {x: max(number(took))}}}`)
	var log strings.Builder
	s := New(plan, []*registry.Client{nil}, nil, slog.New(slog.NewTextHandler(&log, nil)))
	s.WatchNumbers()
	in := func(topic string) []*kgo.Record {
		value := `{"s":"1700000000000000001","took":"12ms","a":1700000000,"b":1700000060}`
		return []*kgo.Record{{Topic: topic, Timestamp: time.Unix(1700000060, 0), Value: []byte(value)}}
	}
	var to Buffer
	to.Reserve(1)
	if err := s.Decode(t.Context(), stream.Partition{Topic: "t"}, in("t"), &to); err != nil {
		t.Fatal(err)
	}
	if _, err := s.DecodeSpans(t.Context(), in("runs")); err != nil {
		t.Fatal(err)
	}
	for text, want := range map[string]int{"In source.derive.id, ": 1, "In window.from.derive.id, ": 1, "strings-unread": 0} {
		if got := strings.Count(log.String(), text); got != want {
			t.Errorf("found %q %d times, want %d:\n%s", text, got, want, &log)
		}
	}
}
