//go:build unix

package main

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"
)

// This file compares one worker with a group of several. The old binary has no part in that.

// smallSinks gives each topic a sink of one partition, which a broker creates quickly.
const smallSinks = `, partitions: 1`

// workersCost measures one worker and a group of several at the same time, on n live topics of hz records
// per second.
func workersCost(n int, hz float64, several int) func(context.Context, *stage, string) (measure, error) {
	return func(ctx context.Context, s *stage, name string) (measure, error) {
		sources, err := s.liveTopics(ctx, name, n, hz)
		return func(ctx context.Context, r *costRun) error {
			if r.isOld() {
				return nil
			}
			alone, group := r.name+"-one", r.name+"-several"
			if err := cmp.Or(r.startGroup(alone, name, 1, "--start", "-3s"), r.startGroup(group, name, several, "--start", "-3s")); err != nil {
				return err
			}
			shares, err := r.awaitShares(ctx, group, several, n)
			if err != nil {
				return err
			}
			r.note("topics of a worker, most / fewest", float64(slices.Max(shares))/float64(slices.Min(shares)))
			last := "-" + sources[n-1]
			if err := cmp.Or(r.awaitResult(ctx, r.workers[0], alone+last), r.awaitResult(ctx, r.workers[1], group+last), pause(ctx, 2*liveWarmUp)); err != nil {
				return err
			}
			return r.repeat(func() error {
				loads, err := loadsOf(ctx, r.workers...)
				r.noteShares("% of a core", loads[0], loads[1:])
				return err
			})
		}, err
	}
}

// startGroup starts n workers of one pipeline, which reads the topics of a name and has a sink for each.
func (r *costRun) startGroup(pipeline, name string, n int, args ...string) (err error) {
	for i := 0; i < n && err == nil; i++ {
		_, err = r.worker(pipeline, readingsSpec(name, pipeline+sinkEach, smallSinks), args...)
	}
	return err
}

// awaitShares waits until the workers of a pipeline have all n topics and each has some. It returns how
// many each has.
func (r *costRun) awaitShares(ctx context.Context, pipeline string, workers, n int) (shares []int, err error) {
	group := groupPrefix + "." + pipeline
	err = await(ctx, 2*time.Minute, "the workers share the topics", func() (bool, error) {
		described, _ := r.admin.DescribeGroups(ctx, group) // it may not exist yet
		shares = nil
		sum := 0
		for _, m := range described[group].Members {
			if assigned, ok := m.Assigned.AsConsumer(); ok && len(assigned.Topics) > 0 {
				shares, sum = append(shares, len(assigned.Topics)), sum+len(assigned.Topics)
			}
		}
		return len(shares) == workers && sum == n, nil
	})
	return shares, err
}

// backlogWorkersCost measures one worker and then a group of several, from their start until they have read
// a backlog of 20 s at 1 kHz in each of n topics.
func backlogWorkersCost(n, several int) func(context.Context, *stage, string) (measure, error) {
	return func(ctx context.Context, s *stage, name string) (measure, error) {
		err := s.backlogTopics(ctx, manyTopics(name, n), 20_000, time.Millisecond)
		return func(ctx context.Context, r *costRun) error {
			if r.isOld() {
				return nil
			}
			var used []float64
			for _, workers := range []int{1, several} {
				if err := r.startGroup(fmt.Sprintf("%s-of-%d", r.name, workers), name, workers, "--until-end"); err != nil {
					return err
				}
				for _, w := range r.workers[len(used):] {
					if err := w.wait(ctx); err != nil {
						return err
					}
					used = append(used, w.cpuAtExit())
				}
			}
			r.noteShares("CPU s", used[0], used[1:])
			return nil
		}, err
	}
}

// noteShares notes what one worker has used, and what each of several has.
func (r *costRun) noteShares(unit string, one float64, several []float64) {
	sum := 0.0
	for _, used := range several {
		sum += used
	}
	r.note("one worker, "+unit, one)
	r.note(fmt.Sprintf("%d workers together, %s", len(several), unit), sum)
	r.note("together / one", sum/one)
	r.note("CPU of a worker, most / least", slices.Max(several)/slices.Min(several))
}
