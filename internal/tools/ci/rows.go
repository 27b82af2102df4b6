//go:build unix

package main

import "strconv"

// This file has the commands that the rows of table.go share, and the functions that make whole rows.

// withGoroutines has the packages for the race detector. The core has no goroutines, so there it would only repeat test-long.
const withGoroutines = `./cmd/aggrun/... ./connect ./dashboard ./dashboard/page ./spec ./internal/{inquiry,benchmark/bench,tools/bench} ./pipeline/{kafka,kafka/faults,format/records} ` +
	`./pipeline/{broker,export,worker}/... ./pipeline/startup/preflight ./pipeline/command/{audit,eval,plan,reset}`

const mutantsAtNight = "it checks the tests and not aggrun, and compiles them again for each bug; mutants-apply keeps the patches up to date"

const withAssembly = `./functions ./pipeline/format/scan ./pipeline/broker/batchsnappy`

const simulatedTests = `TestSimulate|TestSnapshots|TestCarry|TestRollups|TestLists|TestSessions|TestUnique|TestPartials|TestRevisions|TestMixes|TestUpgrades|TestCuts|TestExpiredChanges|TestChecks`

// playedElsewhere matches the tests of which the checks faults, repairs, simulate, months and chain play at least as many
// seeds, and the end-to-end tests, which e2e-real and e2e-2.8 run.
const playedElsewhere = `/(cmd/aggrun|command/audit|command/plan|command/reset)\.TestEndToEnd|/faults\.TestFaults$|/backfill\.TestRandom(Repairs|Queries)$|/simulation\.(` + simulatedTests + `)|/months\.TestOperator$|/chain\.(TestSchedules|TestTroubles)$|/declared\.(TestSchedulesWithQueries|TestMixes)$`

// ofExhaustiveMode matches the tests of the simulator's exhaustive mode. A commit plays them only in their quick size.
const ofExhaustiveMode = `/simulation\.Test(Exhaustive|Fingerprint)`

const simulate = `go test -count=1 -v -run '` + simulatedTests + `' -timeout "$TIMEOUT" ./pipeline/verify/simulation
			go test -count=1 -v -timeout "$TIMEOUT" ./pipeline/verify/simulation/declared`

const months = `go test -count=1 -v -skip WithExpect -timeout "$TIMEOUT" ./pipeline/verify/simulation/months`

const chain = `go test -count=1 -v -skip WithExpect -timeout "$TIMEOUT" ./pipeline/verify/simulation/chain`

const simulateExpect = `go test -count=1 -v -run WithExpect -timeout "$TIMEOUT" ./pipeline/verify/simulation/{months,chain}`

const expressions = `.ci/harness/need python3:python3
			go test -count=1 -v -tags sqlite -timeout "$TIMEOUT" ./pipeline/verify/sqlcheck`

// someExportCases run at each commit. Most of the others take long because they wait for a lease or a timeout.
const someExportCases = `faults versions/export-later versions/grow versions/gap versions/warnings values/groups values/sessions ` +
	`values/constraint values/retyped values/locked-table alerts/early access/pooler access/password connections/failover ` +
	`connections/unix-seconds plans/row-security plans/one-card plans/wide-table restores/recreated restores/backfilled restores/rewind-cut-updates ` +
	`writers/same-group upkeep/no-policy upkeep/timeout upkeep/guide upgrades/continues upgrades/handover upgrades/corrected ` +
	`upgrades/count-in-zone init/usage audits/rows audits/pooler audits/shared-table audits/revised-cut-updates audits/cut-sink ` +
	`audits/dropped-column-cut-sink audits/arrays-avro audits/script-renamed-before-upgrade audits/script-corrected-later audits/script-late-behind upkeep/hypertable upkeep/lost-rows`

// onPostgres returns a command that runs Go tests on a PostgreSQL of their own. Its port is counted from the first port
// of the checks.
func onPostgres(port int, tests string) string {
	return `export AGGRUN_POSTGRES_DIR=$WORK/postgres AGGRUN_POSTGRES_PORT=$((${AGGRUN_CHECKS_PORT:-29100} + ` + strconv.Itoa(port) + `))
			trap '.ci/harness/postgres down' EXIT
			.ci/harness/postgres up
			AGGRUN_TEST_POSTGRES=postgres://aggrun@127.0.0.1:$AGGRUN_POSTGRES_PORT/aggrun go test -count=1 -tags postgres ` + tests
}

// sameSizes is for a check that is cheap enough to run in full at every commit.
func sameSizes(c check, command string) check {
	c.small, c.full = command, command
	return c
}

// trial is the row of a trial of internal/tools/trials, with the flags of each size.
func trial(name, doc, small, full string) check {
	command := "trial " + name + " "
	return check{name: "trial-" + name, doc: doc, pace: waiting, kafka: oneBroker, needs: forTrials, small: command + small, full: command + full}
}

// script is the row of a Python script on a real Kafka, with the arguments of each size.
func script(name, file, doc, small, full string) check {
	command := "python " + file + " "
	return check{name: name, doc: doc, pace: waiting, kafka: oneBroker, needs: forPython, small: command + small, full: command + full}
}

// withLastRelease gives a check the program of the last release in $OLD.
func (c check) withLastRelease() check {
	c.needs = withOlder(c.needs)
	return c
}

func (c check) on(k *kafka) check {
	c.kafka = k
	return c
}
