//go:build unix

package main

// The sizes of a check.
const (
	small = "small" // for every commit
	full  = "full"  // for every night
)

// check is a row of the table.
type check struct {
	name, doc string
	pace      pace
	kafka     *kafka // nil: none
	needs     []*need

	// small and full are commands of bash, which stops at the first one that fails. They run in the module's root.
	// They can use the variables of their needs, the functions of prelude, and $WORK, an empty folder.
	//
	// A small size has to give the same verdict each time that it runs on a commit: what is random in it is seeded.
	small, full string

	// onlyFull says why a check has no small size.
	onlyFull string

	// These say where the full size runs at night (parts.go). If none is set, it shares a part with the checks of its kind.
	part     string // the name of another shared part
	ownParts int    // the number of parts that it has to itself; if there are several, each gets a $PART such as 2/3
	byChance bool   // its verdict depends on chance, so it has a part of its own that cannot fail the build
}

func (c check) command(size string) string {
	if size == full {
		return c.full
	}
	return c.small
}

// pace says how a check uses the machine, and so what may run beside it.
type pace int

const (
	// computing only needs the CPU, and has no timeouts that matter. It runs with a low priority, in the time
	// that the others leave.
	computing pace = iota + 1
	// waiting mostly waits: for the session of a killed worker to time out, say. A few run side by side.
	waiting
	// alone keeps the machine busy and has timeouts too. Only computing runs beside it.
	alone
)

// notChecked is the exit code of a check that could not reach what it needs outside of this machine.
const notChecked = 77

// prelude comes before each command. Tools are built from their modules, at these versions. A variable, such as
// ACTIONLINT=actionlint, names an installed one instead.
const prelude = `set -euo pipefail
# With a trap, bash waits for the current command, so the log includes what a stopped check prints as it ends.
trap 'exit 143' TERM
export PYTHONUNBUFFERED=1 # Python would lose its buffered output when it is stopped.
export PYTHONPATH=$PWD/.ci/harness # A script imports from its own folder and from this one.
export GO=${GO:-go}
go() { command "$GO" "$@"; }
# On a clean machine, half of the time goes to the compiler and the linker, which are faster with fewer collections.
export GOFLAGS="$(go env GOFLAGS) '-toolexec=env GOGC=400'"
# A hang leaves a dump of goroutines only if Go ends the test before the nightly job is ended. TIMEOUT=0 sets no limit.
: "${TIMEOUT:=80m}"
: "${GOLANGCI:=$GO run github.com/golangci/golangci-lint/v2/cmd/golangci-lint@v2.16.0}"
: "${GOVULNCHECK:=$GO run golang.org/x/vuln/cmd/govulncheck@v1.11.0}"
: "${ACTIONLINT:=$GO run github.com/rhysd/actionlint/cmd/actionlint@v1.7.12}"
export PROMTOOL=${PROMTOOL:-$GO run -tags remove_all_sd github.com/prometheus/prometheus/cmd/promtool@v0.317.0}
export HELM=${HELM:-$GO run helm.sh/helm/v4/cmd/helm@v4.3.3}
export CRANE=${CRANE:-$GO run github.com/google/go-containerregistry/cmd/crane@v0.22.1}
export COMPOSE=${COMPOSE:-$GO run github.com/compose-spec/compose-go/v2/cmd@v2.18.0}

trial() { "$TRIALS" "$@" --binary "$AGGRUN" --python "$PYTHON"; }
python() { "$PYTHON" "$@"; }
mutants() { AGGRUN_TEST_LONG=1 go run ./internal/tools/mutants -only "${ONLY:-*}" -part "${PART:-1/1}" "$@"; }
# The hash of the commit chooses one of several parts, so that successive commits cover all of them.
sample() { echo "$((0x$(git rev-parse HEAD | cut -c1-4) % $1 + 1))/$1"; }
# seeds N makes the simulators play the slice $PART of the seeds below N.
seeds() {
	local part=${PART:-1/1}
	export AGGRUN_SEEDS=$(($1 / ${part#*/}))
	export AGGRUN_FIRST_SEED=$((AGGRUN_SEEDS * (${part%/*} - 1)))
}
files() { git ls-files --cached --others --exclude-standard "$@"; }
`
