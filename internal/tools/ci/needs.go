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

// beforeArrays is release 0.8.0, the last that has neither [:] nor [*] in fields, and cannot read their snapshots.
// The full sizes also upgrade from it.
const beforeArrays = "eb6776d8"

// sharedConfigMap is release 0.8.0, the last whose chart keeps all versions of the specs in the same ConfigMap.
const sharedConfigMap = "eb6776d8"

// slowQuartiles is release 0.7.0, the last that computes exact quartiles one field at a time.
const slowQuartiles = "40d32352"

// beforeReviews is release 0.7.0, the last that does not record since when a spec is unchanged. The full sizes also
// upgrade from it.
const beforeReviews = "40d32352"

// repeatedRequests is release 0.7.0, the last that asks a registry the same question several times in one start.
const repeatedRequests = "40d32352"

// brokersCleanupPolicy is release 0.7.0, the last that creates sinks with the brokers' cleanup.policy.
const brokersCleanupPolicy = "40d32352"

// firstExport is release 0.6.0, whose exported tables have neither a lease nor an index on window_start. It is also the last
// that lacks source.expect, and that can lose a cent when it rounds a sum. The full sizes also upgrade from it.
const firstExport = "782457ec"

// beforeWarnings is release 0.5.0, the last that stores neither the warnings of open windows nor the leaps that max_rate
// has refused. The full sizes also upgrade from it.
const beforeWarnings = "1531f0f6"

// fewerGroups is release 0.4.0, the last in which max_groups defaults to 10,000. It also has the earlier rules and stored
// forms of counters and unique. The full sizes also upgrade from it.
const fewerGroups = "6f69b2dc"

// firstSnapshots is the release whose snapshots do not describe their accumulators, and whose carry has no state
// of counters. The full sizes also upgrade from it.
const firstSnapshots = "6e330b6d"

// beforeSnapshots is the last release that takes no snapshots.
const beforeSnapshots = "7ad1e4d9"

var (
	aggrun = &need{"aggrun", `[[ -n ${AGGRUN:-} ]] || { AGGRUN=$WORK/aggrun; go build -o "$AGGRUN" ./cmd/aggrun; }; echo "export AGGRUN=$AGGRUN"`}
	trials = &need{"trials", `go build -o "$WORK/" ./internal/tools/trials; echo "export TRIALS=$WORK/trials"`}
	python = &need{"python", `path=$(.ci/harness/python); echo "export PYTHON=$path"`}
	// This build of aggrun kills itself where AGGRUN_FAIL says.
	failpoints = &need{"aggrun-failpoints", `go build -tags failpoints -o "$WORK/" ./cmd/aggrun; echo "export FAILPOINTS=$WORK/aggrun"`}
	// OLD=PATH names another program.
	older = &need{"older-release", `path=${OLD:-$(.ci/harness/release ` + lastRelease + `)}; echo "export OLD=$path"`}
	// These are for the cases that depend on how 0.8.0, 0.7.0 or 0.6.0 behaves. They are not optimized, so nothing may time them.
	release08 = &need{"release-0.8", `path=$(.ci/harness/release ` + beforeArrays + ` quick); echo "export OLD_0_8=$path"`}
	release07 = &need{"release-0.7", `path=$(.ci/harness/release ` + beforeReviews + ` quick); echo "export OLD_0_7=$path"`}
	release06 = &need{"release-0.6", `path=$(.ci/harness/release ` + firstExport + ` quick); echo "export OLD_0_6=$path"`}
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
