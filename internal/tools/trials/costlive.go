//go:build unix

package main

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// This file has the cases of workers that keep up with their topics.

const (
	liveWarmUp = 2 * time.Second // from the first result until the measurement begins
	liveSpan   = 4 * time.Second // of one measurement
)

// liveCost measures a worker that reads n topics with hz records per second each, and has a sink for each.
// With 0 Hz the records end after the first result, and the worker is idle.
func liveCost(n int, hz float64) func(context.Context, *stage, string) (measure, error) {
	return func(ctx context.Context, s *stage, name string) (measure, error) {
		sources, err := s.liveTopics(ctx, name, n, hz)
		return func(ctx context.Context, r *costRun) error {
			start, settings := "-3s", readingsSpec(name, r.name+sinkEach)
			if hz == 0 {
				start, settings = "earliest", settings+", idle: 1s"
			}
			w, err := r.worker(r.name, settings, "--start", start)
			if err != nil {
				return err
			}
			sink := r.name + "-" + sources[n-1]
			if err := errors.Join(r.awaitResult(ctx, w, sink), pause(ctx, liveWarmUp)); err != nil {
				return err
			}
			return r.repeat(func() error { return r.noteLive(ctx, w, sink, r.name+"-"+sources[n/2], r.name+"-"+sources[0]) })
		}, err
	}
}

// noteLive measures a worker for liveSpan, and the delay of the results in some of its sinks.
func (r *costRun) noteLive(ctx context.Context, w *process, sinks ...string) error {
	delays, stop := r.watchDelays(ctx, sinks...)
	loads, err := loadsOf(ctx, w)
	if err = errors.Join(err, stop()); err != nil {
		return err
	}
	u, err := w.usage()
	r.note("% of a core", loads[0])
	r.note("peak MB", u.peak)
	if len(*delays) > 0 {
		r.note("result after its window's end, s", median(*delays))
		r.note("the latest of them, s", slices.Max(*delays))
	}
	return err
}

// loadsOf returns the percent of a core that each process uses during liveSpan.
func loadsOf(ctx context.Context, all ...*process) ([]float64, error) {
	loads := make([]float64, len(all))
	add := func(sign float64) (err error) {
		for i, p := range all {
			u, failed := p.usage()
			loads[i], err = loads[i]+sign*100*u.cpu/liveSpan.Seconds(), cmp.Or(err, failed)
		}
		return err
	}
	return loads, cmp.Or(add(-1), pause(ctx, liveSpan), add(1))
}

// liveTopics creates n topics, and writes hz records per second to each until ctx ends. The records are
// spread evenly in time, and none waits for another. With 0 Hz each topic gets one record.
func (s *stage) liveTopics(ctx context.Context, name string, n int, hz float64) ([]string, error) {
	sources := manyTopics(name, n)
	if err := s.createTopics(ctx, sources...); err != nil {
		return nil, err
	}
	client, err := kgo.NewClient(s.options(kgo.ProducerLinger(0), kgo.DisableIdempotentWrite(), kgo.MaxProduceRequestsInflightPerBroker(5))...)
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, client.Close)
	var first []*kgo.Record
	for _, topic := range sources {
		first = append(first, reading(topic, time.Now()))
	}
	if err := client.ProduceSync(ctx, first...).FirstErr(); err != nil || hz == 0 {
		return sources, err
	}
	go func() {
		began := time.Now()
		for i := 0; ctx.Err() == nil; i++ {
			at := began.Add(time.Duration(float64(i) / hz / float64(n) * float64(time.Second)))
			time.Sleep(time.Until(at))
			client.Produce(ctx, reading(sources[i%n], at), nil) // if it fails, no results come
		}
	}()
	return sources, nil
}

// watchDelays notes how many seconds after the end of its window each new result of the sinks can be
// read. delays is complete when stop has returned.
func (r *costRun) watchDelays(ctx context.Context, sinks ...string) (delays *[]float64, stop func() error) {
	delays = &[]float64{}
	client, err := kgo.NewClient(r.readOptions(kgo.ConsumeTopics(sinks...), kgo.ConsumeStartOffset(kgo.NewOffset().AtEnd()))...)
	if err != nil {
		return delays, func() error { return err }
	}
	ctx, cancel := context.WithCancel(ctx)
	done := make(chan struct{})
	go func() {
		defer close(done)
		for ctx.Err() == nil {
			client.PollFetches(ctx).EachRecord(func(rec record) {
				if i := slices.IndexFunc(rec.Headers, func(h kgo.RecordHeader) bool { return h.Key == headerWindowEnd }); i >= 0 {
					end, failed := strconv.ParseInt(string(rec.Headers[i].Value), 10, 64)
					*delays, err = append(*delays, time.Since(time.UnixMilli(end)).Seconds()), cmp.Or(err, failed)
				}
			})
		}
	}()
	return delays, func() error {
		cancel()
		<-done
		client.Close()
		return err
	}
}
