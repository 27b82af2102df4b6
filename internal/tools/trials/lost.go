//go:build unix

package main

import (
	"context"
	"errors"
	"flag"
	"time"
)

// lost are the trials of losses after which a pipeline cannot continue. It has to stop,
// say why, and write nothing more.
type lost struct {
	want []string // texts that the error has to contain
	lose func(*disturbed, context.Context) error
}

func bindLost(l lost) func(*flag.FlagSet) func(context.Context, *stage) error {
	return func(*flag.FlagSet) func(context.Context, *stage) error { return l.run }
}

var (
	retention = lost{[]string{"retention has removed the records", "which open windows need"}, (*disturbed).removeRecords}
	expired   = lost{[]string{"has no offsets", "windows would be written twice"}, (*disturbed).forgetGroup}
)

func (l lost) run(ctx context.Context, s *stage) error {
	d, err := s.disturb(ctx, 2, "30s", "1m") // windows stay open for long, so they have to be read again
	if err != nil {
		return err
	}
	fill := func() error {
		return s.produced(ctx, s.name, 2, "--frequency", "100", "--max-messages", "6000", "--start", "-1m", "--rate", "max")
	}
	if err := fill(); err != nil {
		return err
	}
	if err := d.begin(ctx, "w1"); err != nil {
		return err
	}
	if err := d.drained(ctx, d.first, d.topics, time.Minute); err != nil {
		return err
	}
	h := d.workers[0]
	if err := errors.Join(h.stop(ctx), l.lose(d, ctx)); err != nil {
		return err
	}
	before, err := d.records(ctx, d.first.sinks(d.topics))
	if err != nil {
		return err
	}
	if err := d.revive(h); err != nil {
		return err
	}
	err = await(ctx, time.Minute, "the worker stops by itself", func() (bool, error) { return h.ended(), nil })
	d.check(err == nil && h.err != nil, "the worker stops with an error")
	for _, text := range l.want {
		d.check(h.says(text), "it says %q", text)
	}
	d.say("       | %s", h.said(1))
	after, err := d.records(ctx, d.first.sinks(d.topics))
	d.check(err == nil && after == before, "nothing was written after the loss (%d records in the sinks, %d before)", after, before)
	return errors.Join(d.follower.stop())
}

// removeRecords removes all records of the source topics, as retention does. If one were spared, it would continue.
func (d *disturbed) removeRecords(ctx context.Context) error {
	ends, err := d.ends(ctx, d.topics)
	if err != nil {
		return err
	}
	removed, err := d.admin.DeleteRecords(ctx, ends.Offsets())
	if err != nil {
		return err
	}
	return removed.Error()
}

// forgetGroup removes the group's offsets, as if they had expired.
func (d *disturbed) forgetGroup(ctx context.Context) error {
	_, err := d.admin.DeleteGroup(ctx, d.first.group())
	return err
}
