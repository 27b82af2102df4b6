//go:build unix

package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
)

// This file has the cases of the connections and requests by which a hosted Kafka bills.

const (
	smallPipelines = 10
	// trafficSpan is the size of the windows, so each measurement has one result of each pipeline. The warm-up is as
	// long, which lets a client close the connections that it needed only for the start.
	trafficSpan = time.Minute
)

// trafficCost measures one worker with ten pipelines. Each reads a topic of its own with hz records per second.
func trafficCost(hz float64) func(context.Context, *stage, string) (measure, error) {
	return func(ctx context.Context, s *stage, name string) (measure, error) {
		sources, err := s.liveTopics(ctx, name, smallPipelines, hz)
		return func(_ context.Context, r *costRun) error {
			m := newMeter(ctx) // This context lasts until the worker has stopped.
			w, sinks, err := r.startSmallPipelines(m, sources)
			if err != nil {
				return err
			}
			if err := pause(ctx, trafficSpan); err != nil {
				return err
			}
			return r.repeat(func() error { return r.noteTraffic(ctx, m, w, sinks) })
		}, err
	}
}

// startSmallPipelines starts a worker behind a meter, with a pipeline for each source. The worker has an instance name,
// as in the Helm chart, which makes it send heartbeats more often.
func (r *costRun) startSmallPipelines(m *meter, sources []string) (w *process, sinks []string, err error) {
	text := "pipelines:\n"
	for i, source := range sources {
		sink := fmt.Sprintf("%s-%d", r.name, i)
		sinks = append(sinks, sink)
		text += fmt.Sprintf("  %s: {source: {topics: [%s], format: json}, window: {size: %v, grace: 1s}, idle: 10s, operations: [mean], sink: {topic: %[1]s%[4]s}}\n",
			sink, source, trafficSpan, smallSinks)
	}
	path := filepath.Join(r.dir, r.name+".yaml")
	if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
		return nil, nil, err
	}
	firstBroker, _, _ := strings.Cut(r.brokers, ",")
	port, err := m.portFor(firstBroker)
	if err != nil {
		return nil, nil, err
	}
	w, err = r.start(r.name, r.binary, "run", "-f", path, "--group", groupPrefix, "--instance", "only", "--start", "earliest",
		"--brokers", fmt.Sprintf("%s:%d", meterHost, port))
	if err == nil {
		r.workers = append(r.workers, w)
	}
	return w, sinks, err
}

// noteTraffic measures a worker for trafficSpan.
func (r *costRun) noteTraffic(ctx context.Context, m *meter, w *process, sinks []string) error {
	delays, stop := r.watchDelays(ctx, sinks...)
	before := m.read()
	var open []float64
	for end := time.Now().Add(trafficSpan); time.Now().Before(end) && pause(ctx, 100*time.Millisecond) == nil; {
		now := m.read()
		open = append(open, float64(now.opened-now.closed))
	}
	after := m.read()
	if err := errors.Join(ctx.Err(), stop()); err != nil {
		return err
	}
	if w.ended() || len(*delays) == 0 {
		return fmt.Errorf("%s has ended, or has written no result:\n%s", w.name, w.said(30))
	}

	r.note("open connections", median(open))
	r.note("the most at once", slices.Max(open))
	r.note("new connections / s", float64(after.opened-before.opened)/trafficSpan.Seconds())
	r.note("result after its window's end, s", median(*delays))
	r.note("the latest of them, s", slices.Max(*delays))
	total := 0.0
	for _, key := range slices.Sorted(maps.Keys(after.requests)) {
		if rate := float64(after.requests[key]-before.requests[key]) / trafficSpan.Seconds(); rate > 0 {
			r.note(key.Name()+" / s", rate)
			total += rate
		}
	}
	r.note("all requests / s", total)
	return nil
}

// liveBacklogCost measures how long a pipeline with such windows takes to read and commit a backlog of n topics. Unlike
// aggrun bench, it does without --until-end, under which no fetch is ever held back.
func liveBacklogCost(n, recordsEach int) func(context.Context, *stage, string) (measure, error) {
	return func(ctx context.Context, s *stage, name string) (measure, error) {
		err := s.backlogTopics(ctx, manyTopics(name, n), recordsEach, time.Millisecond)
		return func(ctx context.Context, r *costRun) error {
			settings := fmt.Sprintf(`source: {topics: ["%s-????"], format: json}, window: {size: %v, grace: 1s}, operations: [mean], sink: {topic: %s%s}`,
				name, trafficSpan, r.name, smallSinks)
			w, err := r.worker(r.name, settings, "--start", "earliest")
			if err != nil {
				return err
			}
			err = await(ctx, 5*time.Minute, "the backlog is committed", func() (bool, error) {
				offsets, _ := r.admin.FetchOffsets(ctx, groupPrefix+"."+r.name) // The group may not exist yet.
				var committed int64
				offsets.Each(func(o kadm.OffsetResponse) { committed += o.At })
				return committed >= int64(n*recordsEach), nil
			})
			r.note("from the start to the last commit, s", time.Since(w.born).Seconds())
			u, failed := w.usage()
			r.note("CPU s", u.cpu)
			return errors.Join(err, failed)
		}, err
	}
}
