//go:build unix

package main

import (
	"context"
	"flag"
	"slices"
	"strconv"
	"time"
)

// backfilled is the trial of a backfill beside a live pipeline.
type backfilled struct {
	*stage
	live, copied *pipeline
	topics       []string
	to           time.Time // the end of the range
}

func bindBackfill(fs *flag.FlagSet) func(context.Context, *stage) error {
	records := fs.Int("records", 1_000_000, "`N` records in the range")
	return func(ctx context.Context, s *stage) error {
		b := &backfilled{
			stage: s, live: &pipeline{name: s.name, suffix: "-live", size: "100ms", operations: seven, idle: "off"},
			copied: &pipeline{suffix: "-copy"},
		}
		if err := b.begin(ctx, *records); err != nil {
			return err
		}
		return b.run(ctx, int64(*records))
	}
}

// begin writes the range to two topics, and leaves a producer and a worker running.
func (b *backfilled) begin(ctx context.Context, records int) (err error) {
	const frequency = 500
	if b.failing, err = b.build(ctx, "aggrun-failing", "failpoints"); err != nil {
		return err
	}
	if b.topics, err = b.makeTopics(ctx, b.name, 2); err != nil {
		return err
	}
	b.to = time.Now().Add(-time.Minute).Truncate(time.Second)
	from := b.to.Add(-time.Duration(records/2) * time.Second / frequency)
	rate := []string{"--frequency", strconv.Itoa(frequency)}
	err = b.produced(ctx, b.name, 2, append(rate, "--max-messages", strconv.Itoa(records/2), "--start", from.Format(time.RFC3339Nano), "--rate", "max")...)
	if err == nil {
		err = b.write(b.live)
	}
	if err == nil {
		_, err = b.produce(b.name, 2, append(rate, "--max-messages", "1000000")...)
	}
	if err == nil {
		_, err = b.worker(b.live, &holder{})
	}
	if err != nil {
		return err
	}
	return await(ctx, 5*time.Minute, "the live pipeline has written the range", func() (bool, error) {
		all, err := b.inRange(ctx, b.live)
		return err == nil && all.counted >= int64(records), nil //nolint:nilerr // its sinks may not exist yet
	})
}

func (b *backfilled) run(ctx context.Context, records int64) error {
	live, err := b.inRange(ctx, b.live)
	if err != nil {
		return err
	}
	elsewhere := []string{"--sink", "{topic}" + b.copied.suffix}
	written := 0
	for _, point := range []string{"offsets", "ended"} { // with results in an open transaction, and in one just committed
		if written, err = b.killAt(ctx, point, written, len(live.windows), elsewhere); err != nil {
			return err
		}
	}
	if _, err := b.backfill(ctx, "rest", elsewhere...); err != nil {
		return err
	}
	for name, how := range map[string][]string{"second-run": elsewhere, "only-missing": {"--only-missing"}} {
		p, err := b.backfill(ctx, name, how...)
		if err != nil {
			return err
		}
		b.check(p.says("; 0 results written"), "%s writes nothing", name)
	}
	copied, err := b.inRange(ctx, b.copied)
	if err != nil {
		return err
	}
	b.check(copied.counted == records && len(copied.twice) == 0, "%d records in %d windows, %d of them twice", copied.counted, len(copied.windows), len(copied.twice))
	b.same(live, copied, "the backfill")
	return b.overwrite(ctx, live)
}

// killAt runs a backfill that kills itself at a point, when it has added some windows to those written before, but
// not all. It returns how many there are then. How many commits come before the first new window depends on the
// speed of the machine, so each attempt lets one more of them pass.
func (b *backfilled) killAt(ctx context.Context, point string, before, all int, how []string) (int, error) {
	for passing := 2; ; passing++ {
		at := point + ":" + strconv.Itoa(passing)
		p, err := b.startWith([]string{failVariable + "=" + at}, "killed", b.failing, b.arguments(how)...)
		if err != nil {
			return 0, err
		}
		if err := p.wait(ctx); ctx.Err() != nil {
			return 0, err
		}
		some, err := b.inRange(ctx, b.copied)
		if err != nil {
			return 0, err
		}
		if n := len(some.windows); n > before || !p.killed() {
			b.check(p.killed() && n < all, "killed at %s, with %d of %d windows written", at, n, all)
			return n, nil
		}
	}
}

func (b *backfilled) overwrite(ctx context.Context, live *set) error {
	if _, err := b.backfill(ctx, "overwrite", "--overwrite"); err != nil {
		return err
	}
	after, err := b.inRange(ctx, b.live)
	if err == nil {
		b.check(len(after.twice) == 0, "--overwrite wrote %d right windows again", len(after.twice))
		b.same(live, after, "--overwrite")
	}
	return err
}

func (b *backfilled) same(live, other *set, what string) {
	wrong := differences(live, other, nil)
	b.check(len(wrong) == 0, "%s has the keys, timestamps and bits of the live pipeline in %d windows", what, len(live.windows))
	b.list(wrong)
}

func (b *backfilled) arguments(how []string) []string {
	return slices.Concat([]string{"backfill", "-f", b.live.path, "--group", groupPrefix, "--from", "earliest", "--to", b.to.Format(time.RFC3339)}, how)
}

// backfill runs a backfill to its end.
func (b *backfilled) backfill(ctx context.Context, name string, how ...string) (*process, error) {
	p, err := b.aggrun(name, b.arguments(how)...)
	if err == nil {
		err = p.wait(ctx)
	}
	if err == nil {
		b.say("       %s, %.1f s | %s", name, time.Since(p.born).Seconds(), p.said(1))
	}
	return p, err
}

// inRange reads the results of the range in the sinks of a pipeline.
func (b *backfilled) inRange(ctx context.Context, p *pipeline) (*set, error) {
	return b.resultsThrough(ctx, p, b.topics, b.to.UnixMilli())
}
