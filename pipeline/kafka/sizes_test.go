package kafka

import (
	"fmt"
	"math"
	"sync/atomic"
	"testing"

	"github.com/aggrun/aggrun/internal/tools/testsize"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Results are written in batches that the sink takes, if it takes smaller ones than usual.
func TestSinkWithSmallBatches(t *testing.T) {
	w := newWorld(t, 1, map[string]int32{"wells": 1})
	if err := w.fake.CreateTopic("out", 1, map[string]string{"max.message.bytes": "4000"}); err != nil {
		t.Fatal(err)
	}
	texts := make([]string, testsize.Rounds(300, 3000))
	for i := range texts {
		texts[i] = fmt.Sprintf(`{"n":%v}`, math.Sqrt(float64(i)))
	}
	w.putTexts("wells", 0, epoch, texts...)
	sum, err := w.runPlain("pipelines: {p: {source: {topics: [wells], format: json}, window: 10ms, operations: [sum], min_sample_size: 1, sink: {topic: out}}}", true)
	if n := len(w.texts("out")); err != nil || n != len(texts) {
		t.Errorf("%d results of %+v, %v; want %d", n, sum, err, len(texts))
	}
}

// Some services refuse compressed records. Then results are written uncompressed.
func TestServiceWithoutCompression(t *testing.T) {
	w := newWorld(t, 1, twoTopics())
	w.feedAll(200, sources...)
	var plain atomic.Int64
	w.fake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Produce}, Err: kerr.UnsupportedForMessageFormat, Count: -1, When: func(q kmsg.Request) bool {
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
	if _, err := w.untilEnd(nil); err != nil {
		t.Fatal(err)
	}
	w.check(w.results(w.topics()...), math.MaxInt64)
	if plain.Load() == 0 {
		t.Error("nothing was written uncompressed")
	}
}

// Dead letters are written in batches that their topic takes. One that is too large by itself is cut.
func TestDeadLettersInASmallTopic(t *testing.T) {
	for _, create := range []bool{true, false} {
		w := newWorld(t, 1, map[string]int32{"wells": 1, "out": 1})
		w.create("p-dead-letter", map[string]string{"max.message.bytes": "4000"})
		texts := []string{`{"n":1}`, fmt.Sprintf("%v", w.rng.Perm(3000))}
		for i := range 300 {
			texts = append(texts, fmt.Sprintf("%26v%26v", math.Sqrt(float64(i)), w.rng.Float64()))
		}
		w.putTexts("wells", 0, epoch, texts...)
		sum, err := w.runPlain(fmt.Sprintf("pipelines: {p: {source: {topics: wells, format: json}, window: 1s, operations: sum, sink: {topic: out, create: %v}}}", create), true)
		if n := len(w.texts("p-dead-letter")); err != nil || n != len(texts)-1 {
			t.Errorf("create: %v: %d dead letters of %+v, %v; want %d", create, n, sum, err, len(texts)-1)
		}
	}
}
