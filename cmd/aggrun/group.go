package main

import (
	"cmp"

	"github.com/spf13/pflag"

	"github.com/aggrun/aggrun/cmd/aggrun/internal/flags"
	"github.com/aggrun/aggrun/spec"
)

// groupFlag is --group. It and its variable override kafka.group of the spec.
type groupFlag struct{ flag *pflag.Flag }

func (g *groupFlag) bind(fs *pflag.FlagSet, usage string) {
	fs.String("group", "aggrun", usage)
	flags.OrEnvironment(fs, "group", "AGGRUN_GROUP")
	g.flag = fs.Lookup("group")
}

// over returns the group of workers that run a spec.
func (g groupFlag) over(loaded *spec.Spec) string {
	if g.flag.Changed {
		return g.flag.Value.String()
	}
	return cmp.Or(loaded.Kafka.Group, g.flag.DefValue)
}
