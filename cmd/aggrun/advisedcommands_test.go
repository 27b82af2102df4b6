package main

import (
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/pflag"

	"github.com/aggrun/aggrun/internal/report/advice"
)

// A message can come from any command that runs checks, so each of them has to repeat its flags in a form that every
// suggested command accepts.
func TestAdvisedCommandsAcceptRepeatedFlags(t *testing.T) {
	parse := func(line string) *pflag.FlagSet {
		t.Helper()
		c, args, err := newRoot(streams{out: io.Discard, err: io.Discard}).Find(strings.Fields(line)[1:])
		if err == nil {
			err = c.ParseFlags(args)
		}
		if err != nil {
			t.Fatalf("%s: %v", line, err)
		}
		return c.Flags()
	}
	const shared = " -f a.yaml -f b --exclude old -t env=prod --group g --brokers a:1,b:2 " +
		"--source-registry http://a --sink-registry http://b --tls --sasl-username me --sink-registry-ca ca.pem"
	for _, origin := range []string{
		"run --only q --until-end", "plan --format json --base old", "reset --pipeline q --yes",
		"backfill --sink trial --from 1d", "schema topics --into schemas",
	} {
		c := advice.Commands{Pipeline: "p", Flags: repeatFlags(parse("aggrun " + origin + shared))}
		if !slices.Equal(c.Flags, strings.Fields(shared)) {
			t.Errorf("%s repeats %q, want%s", origin, c.Flags, shared)
		}
		parse(c.Plan())
		parse(c.Reset("--yes"))
		parse(c.ACLs("--for", "plan"))
		parse(c.Backfill("2026-01-31T12:00:00.5Z", "2026-01-31T13:00:00Z", "--overwrite"))
		if open := parse(c.Backfill("", "", "--only-missing")); !open.Changed("from") || !open.Changed("to") {
			t.Error("a backfill with an open range lacks --from or --to, which are required")
		}
	}
}
