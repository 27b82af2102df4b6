package supervisor_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// limitMetadata makes the brokers refuse offset metadata of more than so many bytes. The result has the length of the
// longest that they have accepted.
func limitMetadata(w *world.World, limit int) *atomic.Int64 {
	var longest atomic.Int64
	w.Fake.ControlKey(int16(kmsg.TxnOffsetCommit), func(kreq kmsg.Request) (kmsg.Response, error, bool) {
		w.Fake.KeepControl()
		req := kreq.(*kmsg.TxnOffsetCommitRequest)
		resp := req.ResponseKind().(*kmsg.TxnOffsetCommitResponse)
		length := 0
		for _, topic := range req.Topics {
			answer := kmsg.TxnOffsetCommitResponseTopic{Topic: topic.Topic, TopicID: topic.TopicID}
			for _, p := range topic.Partitions {
				length = max(length, len(*p.Metadata))
				refusal := kmsg.TxnOffsetCommitResponseTopicPartition{Partition: p.Partition, ErrorCode: kerr.OffsetMetadataTooLarge.Code}
				answer.Partitions = append(answer.Partitions, refusal)
			}
			resp.Topics = append(resp.Topics, answer)
		}
		if length <= limit {
			longest.Store(max(longest.Load(), int64(length)))
		}
		return resp, nil, length > limit
	})
	return &longest
}

// runMeters runs a spec three times over a meter that also sends bad records and unknown ids, on brokers with a limit on
// the metadata. It returns the results of all sinks with their headers.
func runMeters(t *testing.T, text string, limit int) (results []string, longest int64, err error) {
	w := world.New(t, 1, nil)
	w.Create("meters", map[string]string{"retention.ms": world.DaysMS(2)})
	accepted := limitMetadata(w, limit)
	for run := range 3 {
		for i := range 20 {
			n := 20*run + i
			w.PutTexts("meters", 0, time.Now(), fmt.Sprintf(`{"n":%d,"id":"a","kwh":%d}`, n, 10*n))
			if i%4 == 0 {
				w.PutTexts("meters", 0, time.Now(), "no JSON", fmt.Sprintf(`{"n":%d,"id":"unknown","kwh":1}`, -1-n))
			}
			time.Sleep(time.Minute)
		}
		if _, err := program.RunWith(w, text, program.KeepOpen); err != nil {
			return nil, 0, err
		}
	}
	for _, sink := range []string{"out", "out-5m", "out-15m", "out-1h"} {
		for _, r := range w.InOrder(sink) {
			isOther := func(h kgo.RecordHeader) bool { return !strings.Contains(h.Key, "warning") }
			results = append(results, fmt.Sprintf("%s %s %s", sink, r.Value, slices.DeleteFunc(r.Headers, isOther)))
		}
	}
	slices.Sort(results)
	return results, accepted.Load(), nil
}

func TestOrdinarySpecsFitSmallMetadata(t *testing.T) {
	table := filepath.Join(t.TempDir(), "sites.csv")
	if err := os.WriteFile(table, []byte("id,site\na,Paris\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	const text = `pipelines: {m: {source: {topics: meters, format: json%s}, window: 1m, rollups: [%s], min_sample_size: 1,
  idle: off, on_error: skip, %s, sink: {topic: out, partitions: 1}}}`
	everything := fmt.Sprintf(", unique: n, lookup: {meter: {file: %q, key: id}}", table)
	for name, text := range map[string]string{
		"three rollups": fmt.Sprintf(text, "", "5m, 1h, 1d", "operations: sum"),
		"counters":      fmt.Sprintf(text, "", "1h, 1d, 1mo", "group_by: id, aggregates: {used: increase(kwh)}"),
		"everything":    fmt.Sprintf(text, everything, "5m, 1d, 1mo", "group_by: meter.site, series: id, aggregates: {used: increase(kwh)}"),
	} {
		t.Run(name, func(t *testing.T) {
			results := map[int][]string{}
			for _, limit := range []int{4096, 1024} {
				world.InVirtualTime(t, func(t *testing.T) {
					got, longest, err := runMeters(t, text, limit)
					if err != nil {
						t.Fatal(err)
					}
					t.Logf("with a limit of %d, the metadata has up to %d bytes", limit, longest)
					results[limit] = got
				})
			}
			if len(results[4096]) < 50 || !slices.Equal(results[1024], results[4096]) {
				t.Errorf("got\n%s\nwant\n%s", strings.Join(results[1024], "\n"), strings.Join(results[4096], "\n"))
			}
		})
	}
}

func TestMetadataThatCannotFit(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		const text = `pipelines: {m: {source: {topics: meters, format: json}, window: 1m, rollups: [5m, 15m, 1h], on_error: skip,
  operations: sum, sink: {topic: out}}}`
		_, _, err := runMeters(t, text, 300)
		if !strings.Contains(fmt.Sprint(err), "If your service does not allow that") {
			t.Errorf("the run ends with %v", err)
		}
	})
}
