//go:build unix

package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// What follows the name of a run in the name of a sink.
const (
	oneSink  = "-all"
	sinkEach = "-{topic}"
)

// startCost measures the start of a worker, up to its first result. Each topic has 50 records. The
// worker has to create the sinks.
func startCost(n int, sink string) func(context.Context, *stage, string) (measure, error) {
	return func(ctx context.Context, s *stage, name string) (measure, error) {
		sources := manyTopics(name, n)
		if err := s.createTopics(ctx, sources...); err != nil {
			return nil, err
		}
		var records []*kgo.Record
		first := time.Now().Add(-time.Minute)
		for i := range 50 * n {
			records = append(records, reading(sources[i/50], first.Add(time.Duration(i%50)*100*time.Millisecond)))
		}
		return func(ctx context.Context, r *costRun) error {
			w, err := r.worker(r.name, readingsSpec(name, r.name+sink))
			if err != nil {
				return err
			}
			if err := r.awaitResult(ctx, w, r.name+strings.Replace(sink, "{topic}", sources[0], 1)); err != nil {
				return err
			}
			r.note("first result, s", time.Since(w.born).Seconds())
			u, err := w.usage()
			r.note("CPU until then, s", u.cpu)
			r.note("peak MB", u.peak)
			return err
		}, s.client.ProduceSync(ctx, records...).FirstErr()
	}
}

// manyTopics returns the names of the source topics of readingsSpec.
func manyTopics(name string, n int) (names []string) {
	for i := range n {
		names = append(names, fmt.Sprintf("%s-%04d", name, i))
	}
	return names
}

// readingsSpec returns the settings of a pipeline that computes five statistics of readings, each second.
func readingsSpec(name, sink string) string {
	return fmt.Sprintf(`source: {topics: ["%s-????"], format: json}, window: 1s, operations: [count, min, max, mean, stdev], sink: {topic: %q}`, name, sink)
}

// reading returns a record of plain JSON with ten numbers.
func reading(topic string, at time.Time) *kgo.Record {
	value := []byte{'{'}
	for i := range fields {
		value = fmt.Appendf(value, `"value%d":%.6f,`, i, rand.NormFloat64())
	}
	value[len(value)-1] = '}'
	return &kgo.Record{Topic: topic, Timestamp: at, Value: value}
}
