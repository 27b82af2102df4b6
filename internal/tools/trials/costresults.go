//go:build unix

package main

import (
	"context"
	"fmt"
)

// resultsCost compares results in JSON with results in Avro, on a million Avro records, 10 for each result.
func resultsCost(ctx context.Context, s *stage, name string) (measure, error) {
	sources, err := s.makeTopics(ctx, name, 1)
	if err != nil {
		return nil, err
	}
	return func(ctx context.Context, r *costRun) error {
		cpu := map[string]float64{}
		for _, format := range []string{"avro", "json"} {
			pipeline := r.name + "-" + format
			w, err := r.worker(pipeline, fmt.Sprintf(`source: {topics: [%s], fields: ["value*"]}, window: %s, operations: [count, min, max, mean, stdev], `+
				"sink: {topic: %s, format: %s}", sources[0], shortWindow, pipeline, format), "--until-end")
			if err != nil {
				return err
			}
			if err := w.wait(ctx); err != nil {
				return err
			}
			cpu[format] = w.cpuAtExit()
			r.note("CPU with results in "+format+", s", cpu[format])
		}
		r.note("json / avro", cpu["json"]/cpu["avro"])
		return nil
	}, s.produced(ctx, name, 1, "--frequency", "10", "--max-messages", "1000000", "--start", "-30h")
}
