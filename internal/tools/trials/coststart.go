//go:build unix

package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// What follows the name of a run in the name of a sink.
const (
	oneSink  = "-all"
	sinkEach = "-{topic}"
)

// shortWindow is the window of most cases. It sets its grace period, so that releases with different defaults do the same
// work, and so that a case does not wait long for its results.
const shortWindow = "{size: 1s, grace: 1s}"

// startCost measures the start of a worker, up to its first result. Each topic has 50 records. The
// worker has to create the sinks.
func startCost(n int, sink string) func(context.Context, *stage, string) (measure, error) {
	return func(ctx context.Context, s *stage, name string) (measure, error) {
		sources := manyTopics(name, n)
		err := s.backlogTopics(ctx, sources, 50, 100*time.Millisecond)
		return func(ctx context.Context, r *costRun) error {
			w, err := r.worker(r.name, readingsSpec(name, r.name+sink))
			if err != nil {
				return err
			}
			sinkOf := func(topic string) string { return r.name + strings.Replace(sink, "{topic}", topic, 1) }
			if err := r.awaitResult(ctx, w, sinkOf(sources[0])); err != nil {
				return err
			}
			r.note("first result, s", time.Since(w.born).Seconds())
			u, err := w.usage()
			r.note("CPU until then, s", u.cpu)
			r.note("peak MB", u.peak)
			if err == nil && sink == sinkEach {
				err = r.awaitResult(ctx, w, sinkOf(sources[n-1]))
				r.note("a result in the last sink, s", time.Since(w.born).Seconds())
			}
			return err
		}, err
	}
}

// backlogTopics creates topics, and writes n readings to each, one for every step of event time.
func (s *stage) backlogTopics(ctx context.Context, topics []string, n int, step time.Duration) error {
	if err := s.createTopics(ctx, topics...); err != nil {
		return err
	}
	first, values := time.Now().Add(-time.Minute-time.Duration(n)*step), make([][]byte, n)
	for i := range values {
		values[i] = reading("", first).Value
	}
	for some := range slices.Chunk(topics, max(100_000/n, 1)) {
		var records []*kgo.Record
		for i := range n * len(some) {
			records = append(records, &kgo.Record{Topic: some[i/n], Timestamp: first.Add(time.Duration(i%n) * step), Value: values[i%n]})
		}
		if err := s.client.ProduceSync(ctx, records...).FirstErr(); err != nil {
			return err
		}
	}
	return nil
}

// manyTopics returns the names of the source topics of readingsSpec.
func manyTopics(name string, n int) (names []string) {
	for i := range n {
		names = append(names, fmt.Sprintf("%s-%04d", name, i))
	}
	return names
}

// readingsSpec returns the settings of a pipeline that computes five statistics of readings, each second.
// ofSink are more settings of the sink, each after a comma.
func readingsSpec(name, sink string, ofSink ...string) string {
	return fmt.Sprintf(`source: {topics: ["%s-????"], format: json}, window: %s, operations: [count, min, max, mean, stdev], sink: {topic: %q%s}`,
		name, shortWindow, sink, strings.Join(ofSink, ""))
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
