//go:build unix

package main

import (
	"context"
	"errors"
	"flag"
	"strconv"
	"time"
)

// releases is the trial of an update from an older release, and back. Two workers of that
// release are ended in turn, some by kill -9 and some by SIGTERM. Each is started again
// as the other release.
type releases struct {
	old           string // path of the older binary
	grace         string // "": the default of each release
	turns, topics int
	rate          float64
	least         time.Duration
}

func bindReleases(fs *flag.FlagSet) func(context.Context, *stage) error {
	r := &releases{}
	fs.StringVar(&r.old, "old", "", "`PATH` of the older aggrun")
	fs.StringVar(&r.grace, "grace", "3s", "`TIME` that windows wait for records; if empty, each release has its default, and records come in order")
	fs.IntVar(&r.turns, "turns", 8, "`NUMBER` of times that a worker is ended")
	fs.IntVar(&r.topics, "topics", 4, "`NUMBER` of topics")
	fs.Float64Var(&r.rate, "rate", 2000, "records a second, all topics together")
	fs.DurationVar(&r.least, "least", 5*time.Second, "`TIME` of work before each turn")
	return r.run
}

func (r *releases) run(ctx context.Context, s *stage) error {
	if r.old == "" {
		return errors.New("--old is missing: the path of an older aggrun")
	}
	d, err := s.disturb(ctx, r.topics, r.grace, "10s")
	if err != nil {
		return err
	}
	load := []string{"--frequency", strconv.FormatFloat(r.rate/float64(r.topics), 'f', -1, 64), "--empty", "0", "--start", wholeSecond()}
	if r.grace != "" {
		load = append(load, "--disorder", "20", "--disorder-by", "2s")
	}
	producer, err := s.produce(s.name, r.topics, load...)
	if err != nil {
		return err
	}
	d.workers = []*holder{{instance: "w1", binary: r.old}, {instance: "w2", binary: r.old}}
	for _, h := range d.workers {
		if err := d.revive(h); err != nil {
			return err
		}
	}
	if err := d.begin(ctx); err != nil {
		return err
	}
	s.say("%.0f records/s to %d topics of %d partitions, two workers of %s", r.rate, r.topics, partitions, r.old)
	for i := range r.turns {
		if err := r.turn(ctx, d, i); err != nil {
			return err
		}
	}
	if err := errors.Join(pause(ctx, r.least), producer.stop(ctx), d.end(ctx)); err != nil {
		return err
	}
	return d.compare(ctx)
}

// wholeSecond returns a start for the producer that fills the first window. Older releases have other statistics for a
// window with only one or two records.
func wholeSecond() string { return time.Now().UTC().Format(time.RFC3339) }

// turn ends a worker and starts it again as the other release, which takes over the open
// windows.
func (r *releases) turn(ctx context.Context, d *disturbed, i int) error {
	if err := errors.Join(pause(ctx, r.least), d.fallen()); err != nil {
		return err
	}
	group := d.members(ctx, d.first)
	h, how, now := d.workers[i%len(d.workers)], "killed", "old"
	if i/2%2 == 0 {
		h.process.kill()
	} else {
		how = "ended"
		if err := h.stop(ctx); err != nil {
			return err
		}
	}
	if h.binary == "" {
		h.binary = r.old
	} else {
		h.binary, now = "", "new"
	}
	d.say("%4d  %s  %-30s  %s is %s, and begins again as the %s release", i+1, d.at(), group, h.instance, how, now)
	return d.revive(h)
}
