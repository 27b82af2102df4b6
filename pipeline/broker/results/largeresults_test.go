package results

import (
	"fmt"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/pipeline/broker/embedded/testcluster"
	"github.com/aggrun/aggrun/pipeline/format/records"
)

// The last offsets of a sink hold a backfill of old windows, which is larger than a view.
func TestViewOfLargeResults(t *testing.T) {
	const results, size = 200, 500_000
	c := testcluster.New(t)
	client := c.Client(t)
	sink := c.CreateTopic(t, "large", 1)
	array := "[1" + strings.Repeat(",1", size/2) + "]"
	add := func(second int, headers ...kgo.RecordHeader) {
		value := fmt.Appendf(nil, `{"time":%d,"window_size":1,"count":1,"mean_w_each":%s}`, second, array)
		record := &kgo.Record{Topic: sink, Timestamp: time.Unix(int64(second), 0), Value: value, Headers: headers}
		if err := client.ProduceSync(t.Context(), record).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	for second := range results {
		add(1000 + second)
	}
	for second := range results {
		add(second, kgo.RecordHeader{Key: records.HeaderBackfill, Value: []byte("1/1")})
	}
	add(1000 + results)
	views := &Views{Cluster: Cluster{Options: []kgo.Opt{kgo.SeedBrokers(c.Brokers...)}}}
	defer views.Close()
	var found []Record
	testcluster.Eventually(t, func() bool {
		found, _ = views.Last(t.Context(), []string{sink}, func(all []Series) []Series { return all })
		return len(found) > 0 && found[len(found)-1].Number(Time) == 1000+results
	})
	if want := viewBytes / size; len(found) != want || found[0].Number(Time) != float64(1000+results-want+1) {
		t.Fatalf("the view has %d results from %v on, want the last %d", len(found), found[0].Number(Time), want)
	}
}

func TestViewHoldsOnlyItsRecords(t *testing.T) {
	heap := func() int {
		var stats runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&stats)
		return int(stats.HeapAlloc)
	}
	w := &view{decoder: newDecoder(nil)}
	array := "[1" + strings.Repeat(",1", 250_000) + "]"
	for second := range 40 {
		value := fmt.Appendf(nil, `{"time":%d,"window_size":1,"count":1,"mean_w_each":%s}`, second, array)
		w.keep([]*kgo.Record{{Timestamp: time.Unix(int64(second), 0), Value: value}})
	}
	before := heap()
	if found, err := w.last(t.Context(), func(all []Series) []Series { return all }); len(found) == 0 {
		t.Fatal("no results:", err)
	}
	if grown := heap() - before; grown > viewBytes/2 {
		t.Errorf("a look has left %d bytes behind", grown)
	}
	runtime.KeepAlive(w)
}
