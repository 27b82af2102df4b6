package main

import (
	"github.com/spf13/pflag"

	"github.com/aggrun/aggrun/cmd/aggrun/internal/connection"
	"github.com/aggrun/aggrun/pipeline/worker/supervisor"
	"github.com/aggrun/aggrun/spec"
)

// inspection has the flags of commands that look at the cluster of some specs as a worker would.
type inspection struct {
	specs
	connection.Flags
	logging
	group groupFlag
}

func (o *inspection) bindCluster(fs *pflag.FlagSet) {
	o.group.bind(fs, "the group `NAME` that the workers use, as in the run command")
	o.bindLog(fs, "error")
	o.BindAddresses(fs, spec.SourceRegistry, spec.SinkRegistry)
	o.BindSecurity(fs, spec.SourceRegistry, spec.SinkRegistry)
}

func (o *inspection) config(loaded *spec.Spec, s streams) (supervisor.Config, error) {
	cfg := supervisor.Config{Group: o.group.over(loaded), Log: o.logger(s.err), Timing: timing, Flags: repeatFlags(o.flags)}
	if err := o.Over(&cfg, loaded, s.env); err != nil || len(cfg.Brokers) > 0 {
		return cfg, err
	}
	return cfg, connection.ErrNoBrokers
}
