package main

import (
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/spf13/pflag"

	"github.com/aggrun/aggrun/cmd/aggrun/internal/connection"
	"github.com/aggrun/aggrun/cmd/aggrun/internal/flags"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/worker/supervisor"
	"github.com/aggrun/aggrun/spec"
)

// This file has what backfill, audit and explain share, which all compute past windows beside the workers.

const topicUsage = " only the sinks that the source topics matching `GLOB` feed, and their later stages; repeatable"

// recomputing has the flags with which such a command finds a live pipeline.
type recomputing struct {
	specs
	connection.Flags
	logging
	group        groupFlag
	completeFrom completeFromFlag
}

func (o *recomputing) bindCluster(fs *pflag.FlagSet) {
	o.group.bind(fs, "the group `NAME` that the workers use, as in the run command")
	o.bindLog(fs, "warn")
	o.BindAddresses(fs, spec.SourceRegistry, spec.SinkRegistry)
	o.BindSecurity(fs, spec.SourceRegistry, spec.SinkRegistry)
}

// config returns the configuration for some of all loaded plans.
func (o *recomputing) config(s streams, loaded *spec.Spec, plans, all []*planner.Plan, log io.Writer) (cfg supervisor.Config, err error) {
	cfg = supervisor.Config{Group: o.group.over(loaded), Writers: all, Log: o.logger(log), Fatal: fatal(s), Timing: timing}
	cfg.Flags = repeatFlags(o.flags)
	if cfg.CompleteFrom, err = o.completeFrom.over(plans); err != nil {
		return cfg, err
	}
	if err := o.Over(&cfg, loaded, s.env); err != nil {
		return cfg, err
	}
	if len(cfg.Brokers) == 0 {
		return cfg, connection.ErrNoBrokers
	}
	return cfg, nil
}

// rangeFlags are --from and --to, which select past windows.
type rangeFlags struct{ from, to flags.When }

func (o *rangeFlags) bindRange(fs *pflag.FlagSet) {
	fs.Var(&o.from, "from", "start of the range: earliest, "+flags.Times)
	fs.Var(&o.to, "to", "end of the range: latest, or a time as for --from; a date means the start of that day")
}

func (o *rangeFlags) requireRange() error {
	if !o.from.Given() || !o.to.Given() {
		return errors.New("both --from and --to are required. Each can be earliest, latest, " + flags.Times)
	}
	return nil
}

// between returns the times of --from and --to.
func (o *rangeFlags) between(plans []*planner.Plan, now time.Time) (from, to time.Time, err error) {
	zone, err := zoneFor(plans, &o.from, &o.to)
	if err != nil {
		return from, to, err
	}
	if from, to = o.from.Time(zone, now), o.to.Time(zone, now); !from.Before(to) {
		err = fmt.Errorf("--from %s is not before --to %s%s", &o.from, &o.to, textIf(o.to.Local() && from.Equal(to), ". A date means the start "+
			"of that day, so set --to to the following day"))
	}
	return from, to, err
}

// hasSize reports whether the value of --window names the size of a window.
func hasSize(window spec.Window, size string) bool {
	length, _ := spec.ParseDuration(size) // Months are no durations, and are compared by name.
	isSame := window.Length() == size || window.Size == length && window.Unit != spec.UnitMonth
	return window.Kind() == spec.KindClock && isSame
}
