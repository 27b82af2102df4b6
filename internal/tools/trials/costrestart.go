//go:build unix

package main

import (
	"context"
	"errors"
	"time"
)

// restartCost measures the time from kill -9 to the next result, if the worker is started again at once
// under its name. The kill is aimed at an open transaction, but may come just after it.
func restartCost(ctx context.Context, s *stage, name string) (measure, error) {
	_, err := s.liveTopics(ctx, name, 1, 100)
	return func(ctx context.Context, r *costRun) error {
		h, sink := &holder{instance: "w1"}, r.name+oneSink
		d := &disturbed{stage: s, first: &pipeline{name: r.name}, workers: []*holder{h}}
		start := func() (err error) {
			h.process, err = r.worker(r.name, readingsSpec(name, sink), "--instance", h.instance, "--start", "-3s")
			return err
		}
		if err := start(); err != nil {
			return err
		}
		if err := r.awaitResult(ctx, h.process, sink); err != nil {
			return err
		}
		results, err := s.follow(ctx, []string{sink})
		if err != nil {
			return err
		}
		if err := d.midway(ctx, h); err != nil {
			return errors.Join(err, results.stop())
		}
		h.kill()
		killed, open := time.Now(), 0.0
		if d.transaction(ctx, h) == "Ongoing" {
			open = 1
		}
		r.note("transactions left open", open)
		from, err := s.ends(ctx, []string{sink})
		if err = errors.Join(err, start()); err != nil {
			return errors.Join(err, results.stop())
		}
		err = await(ctx, time.Minute, "there is a new result", func() (bool, error) {
			at, ok := results.since(sink, from)
			if ok {
				r.note("kill -9 to the next result, s", at.Sub(killed).Seconds())
			}
			return ok, d.fallen()
		})
		return errors.Join(err, results.stop())
	}, err
}
