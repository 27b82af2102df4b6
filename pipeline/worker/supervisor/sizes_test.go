package supervisor_test

import (
	"fmt"
	"math"
	"sync/atomic"
	"testing"

	"github.com/aggrun/aggrun/internal/tools/testsize"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Results are written in batches that the sink takes, if it takes smaller ones than usual.
func TestSinkWithSmallBatches(t *testing.T) {
	w := world.New(t, 1, map[string]int32{"wells": 1})
	if err := w.Fake.CreateTopic("out", 1, map[string]string{"max.message.bytes": "4000", "retention.ms": "-1"}); err != nil {
		t.Fatal(err)
	}
	texts := make([]string, testsize.Rounds(300, 3000))
	for i := range texts {
		texts[i] = fmt.Sprintf(`{"n":%v}`, math.Sqrt(float64(i)))
	}
	w.PutTexts("wells", 0, world.Epoch, texts...)
	sum, err := program.RunPlain(w, "pipelines: {p: {source: {topics: [wells], format: json}, window: 10ms, operations: [sum], min_sample_size: 1, sink: {topic: out}}}", true)
	if n := len(w.Texts("out")); err != nil || n != len(texts) {
		t.Errorf("%d results of %+v, %v; want %d", n, sum, err, len(texts))
	}
}

// Some services refuse compressed records. Then results are written uncompressed.
func TestServiceWithoutCompression(t *testing.T) {
	w := world.New(t, 1, world.TwoTopics())
	w.FeedAll(200, world.Sources...)
	var plain atomic.Int64
	w.Fake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Produce}, Err: kerr.UnsupportedForMessageFormat, Count: -1, When: func(q kmsg.Request) bool {
		const attributes = 22 // the place of a batch's compression
		for _, t := range q.(*kmsg.ProduceRequest).Topics {
			for _, p := range t.Partitions {
				if p.Records[attributes]&7 != 0 {
					return true
				}
			}
		}
		plain.Add(1)
		return false
	}})
	if _, err := program.UntilEnd(w, nil); err != nil {
		t.Fatal(err)
	}
	w.Check(w.Results(w.Topics()...), math.MaxInt64)
	if plain.Load() == 0 {
		t.Error("nothing was written uncompressed")
	}
}

// Dead letters are written in batches that their topic takes. One that is too large by itself is cut.
func TestDeadLettersInASmallTopic(t *testing.T) {
	for _, create := range []bool{true, false} {
		w := world.New(t, 1, map[string]int32{"wells": 1})
		w.Create("out", map[string]string{"retention.ms": "-1"})
		w.Create("p-dead-letter", map[string]string{"max.message.bytes": "4000"})
		texts := []string{`{"n":1}`, fmt.Sprintf("%v", w.Rand.Perm(3000))}
		for i := range 300 {
			texts = append(texts, fmt.Sprintf("%26v%26v", math.Sqrt(float64(i)), w.Rand.Float64()))
		}
		w.PutTexts("wells", 0, world.Epoch, texts...)
		sum, err := program.RunPlain(w, fmt.Sprintf("pipelines: {p: {source: {topics: wells, format: json}, window: 1s, operations: sum, sink: {topic: out, create: %v}}}", create), true)
		if n := len(w.Texts("p-dead-letter")); err != nil || n != len(texts)-1 {
			t.Errorf("create: %v: %d dead letters of %+v, %v; want %d", create, n, sum, err, len(texts)-1)
		}
	}
}
