package results

import (
	"encoding/json"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/embedded/testcluster"
)

// fetched counts the records that clients fetch.
type fetched struct{ atomic.Int64 }

func (f *fetched) OnFetchRecordBuffered(*kgo.Record) { f.Add(1) }

func TestViewOfLargeResults(t *testing.T) {
	const results, size = 300, 500_000
	c := testcluster.New(t)
	client := c.Client(t)
	sink := c.CreateTopic(t, "large", 1)
	array := "[1" + strings.Repeat(",1", size/2) + "]"
	add := func(second int) {
		value := fmt.Appendf(nil, `{"time":%d,"window_size":1,"count":1,"mean_w_each":%s}`, second, array)
		record := &kgo.Record{Topic: sink, Timestamp: time.Unix(int64(second), 0), Value: value}
		if err := client.ProduceSync(t.Context(), record).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	for second := range results {
		add(second)
	}
	var count fetched
	views := &Views{Cluster: Cluster{Options: []kgo.Opt{kgo.SeedBrokers(c.Brokers...), kgo.WithHooks(&count)}}}
	defer views.Close()
	upTo := func(second int) (found []Record) {
		testcluster.Eventually(t, func() bool {
			found, _ = views.Last(t.Context(), []string{sink}, func(all []Series) []Series { return all })
			return len(found) > 0 && found[len(found)-1].Number(Time) == float64(second)
		})
		if want := viewBytes / size; len(found) != want || found[0].Number(Time) != float64(second-want+1) {
			t.Fatalf("the view has %d results from %v on, want the last %d", len(found), found[0].Number(Time), want)
		}
		return found
	}
	before := upTo(results - 1)
	if n := count.Load(); n > 2*results/3 {
		t.Errorf("the view has fetched %d of %d results, to keep %d", n, results, len(before))
	}
	add(results)
	after := upTo(results)
	if &before[1].Values[3].(json.RawMessage)[0] != &after[0].Values[3].(json.RawMessage)[0] {
		t.Error("a result was decoded twice")
	}
	if n := len(views.open[sink].large); n != len(after) {
		t.Errorf("the view remembers %d results, but has only %d", n, len(after))
	}
}
