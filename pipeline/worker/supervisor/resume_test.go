package supervisor_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/format/records"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// The results of a pipeline in a shared sink are found however much others wrote after
// them. A sink without results of the pipeline is left out.
func TestWritten(t *testing.T) {
	const others = 3000
	random := rand.New(rand.NewPCG(1, 2))
	w := world.New(t, 15, map[string]int32{"shared": 2, "strange": 1, "empty": 1})
	produce := func(topic string, partition int32, name string, end int64) {
		w.Client.Produce(context.Background(), &kgo.Record{Topic: topic, Partition: partition, Value: []byte("x"), Headers: []kgo.RecordHeader{
			{Key: records.HeaderPipeline, Value: []byte(name)}, {Key: records.HeaderWindowEnd, Value: strconv.AppendInt(nil, end, 10)},
		}}, func(_ *kgo.Record, err error) {
			if err != nil {
				t.Error(err)
			}
		})
	}
	var want int64
	for i := range int64(50) {
		end := 1000 + i*10 - random.Int64N(5)*10 // not in order, as from several shards
		produce("shared", int32(i%2), "t", end)
		want = max(want, end)
	}
	for i := range int64(others) {
		produce("shared", int32(i%2), "other", 1e6+i)
		produce("strange", 0, "other", 1e6+i)
	}
	if err := w.Client.Flush(context.Background()); err != nil {
		t.Fatal(err)
	}
	r, err := newRun(program.Config(w, "w"), w.Plan(nil))
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	sinks := []string{"shared", "strange", "empty"}
	found, trimmed, err := r.Cluster.LastWindows(context.Background(), r.Plan, sinks, time.Minute, r.Log)
	if err != nil || len(found) != 1 || len(trimmed) > 0 || found["shared"] != want*1e6 {
		t.Errorf("%v, %v, want %d of shared alone", found, err, want*1e6)
	}
	_, _, err = r.Cluster.LastWindows(context.Background(), r.Plan, sinks, 0, r.Log)
	if err == nil || !strings.Contains(err.Error(), `sinks ["shared" "strange"] did not finish within 0s, `) ||
		!strings.Contains(err.Error(), "Use --start to say where the pipeline begins") {
		t.Error(err)
	}
}

// A worker may be down for so long that both the group's offsets and the results expire. No window is
// written again then. Windows that the sink would keep are written.
func TestEverythingExpired(t *testing.T) {
	const text = "pipelines: {p: {source: {topics: [wells], format: json}, window: 10s, operations: [max], min_sample_size: 1, sink: {topic: out, config: {retention.ms: %s}}}}"
	for retention, again := range map[string]int{"3600000": 0, "-1": 2} {
		w := world.New(t, 1, map[string]int32{"wells": 1})
		w.PutTexts("wells", 0, time.Now().Add(-3*time.Hour), `{"n":1}`)
		w.PutTexts("wells", 0, time.Now().Add(-2*time.Hour), `{"n":2}`)
		text := fmt.Sprintf(text, retention)
		if _, err := program.RunPlain(w, text, true); err != nil || len(w.Texts("out")) != 2 {
			t.Fatalf("%v, results %q", err, w.Texts("out"))
		}
		admin := kadm.NewClient(w.Client)
		ends, err := admin.ListEndOffsets(t.Context(), "out")
		if err == nil {
			_, err = admin.DeleteRecords(t.Context(), ends.Offsets())
		}
		if err != nil {
			t.Fatal(err)
		}
		if _, err := admin.DeleteGroup(t.Context(), "g.p"); err != nil {
			t.Fatal(err)
		}
		w.PutTexts("wells", 0, time.Now().Add(-time.Minute), `{"n":3}`)
		if _, err := program.RunPlain(w, text, true); err != nil {
			t.Fatal(err)
		}
		if got := w.Texts("out"); len(got) != again+1 || !strings.Contains(got[0]+got[len(got)-1], `"max_n":3`) {
			t.Errorf("a sink that keeps results for %s ms got %q", retention, got)
		}
	}
}
