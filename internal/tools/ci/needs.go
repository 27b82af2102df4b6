//go:build unix

package main

import "slices"

// need is something that checks use, and that is made once for all of them.
type need struct {
	name string
	// make is a command that prints what checks have to know, as lines of `export NAME=VALUE`. $WORK is a folder
	// of its own.
	make string
}

// lastRelease is the commit whose workers have to run beside today's, and to take over from them.
const lastRelease = "9d30ba08"

// shortWait is release 0.9.0, the last in which grace defaults to one second and idle to ten.
const shortWait = "9d30ba08"

var (
	aggrun = &need{"aggrun", `[[ -n ${AGGRUN:-} ]] || { AGGRUN=$WORK/aggrun; go build -o "$AGGRUN" ./cmd/aggrun; }; echo "export AGGRUN=$AGGRUN"`}
	trials = &need{"trials", `go build -o "$WORK/" ./internal/tools/trials; echo "export TRIALS=$WORK/trials"`}
	python = &need{"python", `path=$(.ci/harness/python); echo "export PYTHON=$path"`}
	// This build of aggrun kills itself where AGGRUN_FAIL says.
	failpoints = &need{"aggrun-failpoints", `go build -tags failpoints -o "$WORK/" ./cmd/aggrun; echo "export FAILPOINTS=$WORK/aggrun"`}
	// OLD=PATH names another program.
	older = &need{"older-release", `path=${OLD:-$(.ci/harness/release ` + lastRelease + `)}; echo "export OLD=$path"`}
)

// withRelease returns a command that runs another one with the program of an earlier release in $OLD.
func withRelease(commit, command string) string {
	return `OLD=$(.ci/harness/release ` + commit + `); ` + command
}

// withOlder adds the last release to some needs. It comes last, because it shares nearly all dependencies with today's
// aggrun, and two builds that run side by side would each compile them.
func withOlder(needs []*need) []*need { return slices.Concat(needs, []*need{older}) }

// Most checks on a real Kafka are a trial, or a Python script.
var (
	forTrials = []*need{aggrun, trials, python}
	forPython = []*need{aggrun, python}
)
