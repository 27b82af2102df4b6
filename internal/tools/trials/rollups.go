//go:build unix

package main

import (
	"context"
	"flag"
	"math/rand/v2"
	"slices"
	"time"
)

// rollups is the trial of a pipeline with several window sizes, whose workers are killed. Half way, they get a
// spec with one more size. Each size is then compared with a pipeline that has it alone, and was not disturbed.
type rollups struct {
	kills    int
	counters bool
}

func bindRollups(fs *flag.FlagSet) func(context.Context, *stage) error {
	r := &rollups{}
	fs.IntVar(&r.kills, "kills", 10, "`NUMBER` of kills")
	fs.BoolVar(&r.counters, "counters", false, "also compute increase and integral, which carry values from window to window")
	return r.run
}

const (
	rollupTopics = 2
	addedRollup  = "10s"
)

var rollupSizes = []string{"1s", "3s", "20s", addedRollup}

func (r *rollups) pipeline(s *stage, name, size string, rollups []string) (*pipeline, error) {
	p := &pipeline{name: s.name + "-" + name, suffix: "-" + name + "-{size}", size: size, rollups: rollups, operations: seven, grace: "3s", idle: "1m"}
	if r.counters {
		p.operations = []string{"mean", "increase", "integral"}
	}
	return p, s.write(p)
}

func (r *rollups) run(ctx context.Context, s *stage) error {
	sources, err := s.makeTopics(ctx, s.name, rollupTopics)
	if err != nil {
		return err
	}
	producer, err := s.produce(s.name, rollupTopics, "--frequency", "500", "--disorder", "20", "--disorder-by", "500ms")
	if err != nil {
		return err
	}
	live, err := r.disturb(ctx, s)
	if err != nil {
		return err
	}
	if err := producer.stop(ctx); err != nil {
		return err
	}
	if err := s.finish(ctx, live); err != nil {
		return err
	}
	for _, size := range rollupSizes {
		if err := r.compare(ctx, s, sources, size); err != nil {
			return err
		}
	}
	return nil
}

// disturb runs two workers, kills them in turns, and stops them. It returns the last spec.
func (r *rollups) disturb(ctx context.Context, s *stage) (live *pipeline, err error) {
	workers, random := []*holder{{instance: "w1"}, {instance: "w2"}}, rand.New(rand.NewPCG(uint64(s.seed), 0))
	for round := range r.kills + len(workers) {
		sizes := rollupSizes[1 : len(rollupSizes)-1]
		if round > r.kills/2 {
			sizes = rollupSizes[1:]
		}
		if live, err = r.pipeline(s, "live", rollupSizes[0], sizes); err != nil {
			return nil, err
		}
		w := workers[round%len(workers)]
		if w.process != nil {
			s.check(!w.ended(), "%s  %s runs, and is killed", s.at(), w.instance)
			w.kill()
		}
		if w.process, err = s.worker(live, w); err != nil {
			return nil, err
		}
		if err := pause(ctx, 3*time.Second+time.Duration(random.Int64N(4e9))); err != nil {
			return nil, err
		}
	}
	for _, w := range workers {
		if err := w.stop(ctx); err != nil {
			return nil, err
		}
	}
	return live, nil
}

// finish has a pipeline read to the end of its sources, and write all windows.
func (s *stage) finish(ctx context.Context, p *pipeline) error {
	_, err := s.run(ctx, p.name, s.binary, "run", "-f", p.path, "--group", groupPrefix, "--until-end", "--close-open")
	return err
}

// compare compares a size of the live pipeline with a pipeline that has it alone. The rollup that was added
// lacks the windows before its first one. With counters, that one begins with baselines.
func (r *rollups) compare(ctx context.Context, s *stage, sources []string, size string) error {
	alone, err := r.pipeline(s, "alone"+size, size, nil)
	if err == nil {
		err = s.finish(ctx, alone)
	}
	if err != nil {
		return err
	}
	got, err := s.results(ctx, &pipeline{suffix: "-live-" + size}, sources)
	if err != nil {
		return err
	}
	want, err := s.results(ctx, &pipeline{suffix: "-alone" + size + "-" + size}, sources)
	if err != nil {
		return err
	}
	have := union(got.windows, nil)
	lines := append(got.twice, differences(got, want, func(w window) bool {
		i := slices.IndexFunc(have, func(first window) bool { return first.topic == w.topic })
		return size == addedRollup && i >= 0 && (w.end < have[i].end || w.end == have[i].end && r.counters)
	})...)
	s.check(len(lines) == 0 && len(have) > len(sources), "%s: %d windows of %d records, %d of them twice or other than in a pipeline with that window alone", size, len(have), got.counted, len(lines))
	s.list(lines)
	return nil
}
