package main

import (
	"time"

	"github.com/spf13/pflag"

	"github.com/aggrun/aggrun/cmd/aggrun/internal/flags"
	"github.com/aggrun/aggrun/pipeline/core/planner"
)

// completeFromFlag is --complete-from, with which users overrule aggrun's estimate of what retention has removed.
type completeFromFlag struct{ flags.When }

// completeSourcesUsage describes the flag in the commands that compute past windows.
const completeSourcesUsage = "treat the sources as complete from this time, even if retention seems to have removed " +
	"records: earliest, or a time as for --from"

func (f *completeFromFlag) bind(fs *pflag.FlagSet, usage string) {
	fs.Var(&f.When, "complete-from", usage)
}

// over returns the time for kafka.Config, or nil if the flag is not set. A date is in the time zone of the plans.
func (f *completeFromFlag) over(plans []*planner.Plan) (*time.Time, error) {
	if !f.Given() {
		return nil, nil
	}
	zone, err := zoneFor(plans, &f.When)
	if err != nil {
		return nil, err
	}
	return new(f.Time(zone, time.Now())), nil
}
