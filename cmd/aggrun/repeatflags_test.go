package main

import (
	"errors"
	"strings"
	"testing"

	"github.com/spf13/pflag"

	"github.com/aggrun/aggrun/cmd/aggrun/internal/flags"
)

func TestRepeatFlags(t *testing.T) {
	var o runOptions
	env := func(name string) (string, bool) { return "http://from-the-environment", name == "AGGRUN_SINK_REGISTRY" }
	fs := pflag.NewFlagSet("", pflag.ContinueOnError)
	o.bind(fs)
	args := strings.Fields("-f a -f b/... -t env=prod --only p --listen 0 --instance w --group g --brokers k:1,k:2 --tls --source-registry https://me:secret@r/x")
	if err := errors.Join(fs.Parse(args), flags.FromEnvironment(fs, env)); err != nil {
		t.Fatal(err)
	}
	const want = "--brokers k:1,k:2 --group g --source-registry https://r/x -f a -f b/... -t env=prod --tls"
	if got := strings.Join(repeatFlags(o.flags), " "); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}
