package records

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format/registry"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/twmb/franz-go/pkg/kgo"
)

// A meter in Los Angeles reports its local time every minute, in winter. The log warns once if that is misread.
func TestLocalTimesInAnotherZoneAreWarnedOf(t *testing.T) {
	const plain, point = `{"at": %q}`, `{"resourceMetrics": [{"scopeMetrics": [{"metrics": [{"name": "kwh", "gauge": {"dataPoints": [
		{"timeUnixNano": "1", "asInt": "1", "attributes": [{"key": "at", "value": {"stringValue": %q}}]}]}}]}]}]}`
	for _, c := range []struct{ source, value, want string }{
		{"format: json, time: {field: at, timezone: America/Los_Angeles}", plain, ""},
		{"format: json, time: at", plain, "8h behind the Kafka record timestamps. If at is a local time"},
		{"format: json, time: {field: at, timezone: Pacific/Honolulu}", plain, "2h ahead of the Kafka record timestamps. Check that Pacific/Honolulu"},
		{"format: otlp, time: {field: attributes.at, timezone: America/Los_Angeles}", point, ""},
		{"format: otlp, time: attributes.at", point, "8h behind"},
	} {
		var log strings.Builder
		plan := testkit.Parsed(t, "pipelines: {p: {window: 1h, operations: sum, source: {topics: t, "+c.source+"}}}")
		d := New(plan, []*registry.Client{nil}, nil, slog.New(slog.NewTextHandler(&log, nil))).NewDecoder()
		for i := range 10 {
			now := time.Date(2026, 1, 5, 17, i, 7, 0, time.UTC)
			r := &kgo.Record{Topic: "t", Offset: int64(i), Timestamp: now, Value: fmt.Appendf(nil, c.value, now.Add(-8*time.Hour).Format(time.DateTime))}
			var to Buffer
			to.Reserve(1)
			if err := d.Decode(t.Context(), stream.Partition{Topic: "t"}, []*kgo.Record{r}, &to); err != nil || len(to.Batches[0].Times) != 1 {
				t.Fatalf("%s: %v, %+v", c.source, err, to.Batches[0].Bad)
			}
		}
		if warnings := strings.Count(log.String(), "event times are"); warnings != min(len(c.want), 1) || !strings.Contains(log.String(), c.want) {
			t.Errorf("%s: want %q once in the log:\n%s", c.source, c.want, &log)
		}
	}
}

// A where that leaves out unset times ends the warning. It must not be evaluated twice for every batch from then on, so
// a busy topic is only sampled.
func TestAncientRowsThatAreLeftOutAreSampled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const leftOut, kept = `{"ts": 0, "site": "b"}`, `{"ts": 0, "site": "a"}`
		f := newTraffic(t, `format: json, time: ts, where: 'site == "a"'`, "aggregates: {n: count()}")
		var log strings.Builder
		f.serde = New(f.serde.plan, []*registry.Client{nil}, nil, slog.New(slog.NewTextHandler(&log, nil)))
		expect := func(warnings int, when string) {
			t.Helper()
			if got := strings.Count(log.String(), "code=times-ancient"); got != warnings {
				t.Fatalf("%s: got %d warnings, want %d\n%s", when, got, warnings, &log)
			}
		}

		f.batch(mostSavedRows+1, time.Now(), leftOut)
		f.batch(1, time.Now(), kept)
		expect(0, "directly after a large batch")

		f.to.Topic = "u"
		f.batch(1000, time.Now(), leftOut)
		f.batch(1, time.Now(), kept)
		expect(1, "after a small batch of another topic")

		time.Sleep(time.Second)
		f.to.Topic = "t"
		f.batch(1, time.Now(), kept)
		expect(2, "a second later")
	})
}
