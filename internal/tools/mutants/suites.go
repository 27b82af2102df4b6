package main

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
)

// suite is a folder of mutants, and the tests that have to catch them.
type suite struct {
	name, folder string
	hunt         func(mutant) (hunt, error)
}

var suites = []suite{
	{"protocol", "testdata/mutants", huntProtocol},
	{"spans", "testdata/mutants/spans", orSmallTest(huntSpans)},
	{"months", "testdata/mutants/months", orSmallTest(huntMonths)},
	{"chain", "testdata/mutants/chain", orSmallTest(huntChain)},
	{"unique", "testdata/mutants/unique", huntUnique},
	{"client", "testdata/mutants/client", huntClient},
	{"withdrawals", "testdata/mutants/withdrawals", huntWithdrawals},
	{"export", "testdata/mutants/export", huntExport},
	{"audit", "testdata/mutants/audit", huntAudit},
	{"expressions", "testdata/mutants/expressions", huntExpressions},
}

// hunt is the package whose tests have to catch a mutant, and the attempts that they have, in turn.
type hunt struct {
	pkg, tags string
	attempts  []attempt
}

// attempt is one run of tests. A failure only counts if the output has evidence, so that a test that
// fails for another reason does not hide a gap.
type attempt struct {
	tests    string
	env      []string
	evidence *regexp.Regexp
}

var violation = regexp.MustCompile(`(?m)seed \d+: .*$|\w+_test.go:\d+: .*$`)

// huntProtocol plays schedules until one fails. A few schedules catch most mutants. If a mutant takes thousands, store the
// schedule that catches it, because stored schedules are played first. The hint Test names the test of another kind of
// windows, and AGGRUN_MUTANTS_BY names other tests to run instead.
//
// The hint In names another package for that test. It is for bugs that the simulator's judges accept because the wrong
// results carry a warning, such as those in the estimate of deleted records.
func huntProtocol(m mutant) (hunt, error) {
	h := hunt{pkg: cmp.Or(m.hints["In"], "pipeline/verify/simulation")}
	by := os.Getenv("AGGRUN_MUTANTS_BY")
	play := func(tests string, schedules int) {
		env := []string{"AGGRUN_STOP=1", "AGGRUN_FIRST_SEED=0", "AGGRUN_SEEDS=" + strconv.Itoa(schedules)}
		h.attempts = append(h.attempts, attempt{cmp.Or(by, tests), env, violation})
	}
	if test := m.hints["Test"]; test != "" {
		play(test, 2000)
		return h, nil
	}
	play("TestSimulate", 400)
	play("TestSilence|TestNights", 400)
	play("TestSimulate", 20_000)
	return h, nil
}

// orSmallTest is for simulators that cannot store a schedule. If they draw the case of a mutant too rarely, its hints In
// and Test name another package and its test.
func orSmallTest(simulated func(mutant) (hunt, error)) func(mutant) (hunt, error) {
	return func(m mutant) (hunt, error) {
		if m.hints["In"] == "" {
			return simulated(m)
		}
		return hunt{pkg: m.hints["In"], attempts: []attempt{{m.hints["Test"], nil, violation}}}, nil
	}
}

// huntSpans plays schedules of windows that another topic declares.
func huntSpans(mutant) (hunt, error) {
	return hunt{pkg: "pipeline/verify/simulation/declared", attempts: []attempt{{"TestSchedules", []string{"AGGRUN_STOP=1", "AGGRUN_SEEDS=3000"}, violation}}}, nil
}

// huntMonths plays schedules with an operator. Only a violation counts, and not an event that has failed to occur.
func huntMonths(mutant) (hunt, error) {
	env, evidence := []string{"AGGRUN_STOP=1", "AGGRUN_SEEDS=3000"}, regexp.MustCompile(`(?m)seed \d+: .*$`)
	return hunt{pkg: "pipeline/verify/simulation/months", attempts: []attempt{{"TestOperator", env, evidence}}}, nil
}

// huntChain plays schedules of two and three stages. The hint Test names another kind than TestSchedules.
func huntChain(m mutant) (hunt, error) {
	env := []string{"AGGRUN_STOP=1", "AGGRUN_SEEDS=5000"}
	test := cmp.Or(m.hints["Test"], "TestSchedules")
	return hunt{pkg: "pipeline/verify/simulation/chain", attempts: []attempt{{test, env, violation}}}, nil
}

// huntUnique plays schedules with repeated records, unless the hints In and Test name another package and its test.
func huntUnique(m mutant) (hunt, error) {
	pkg, test := cmp.Or(m.hints["In"], "pipeline/verify/simulation"), cmp.Or(m.hints["Test"], "TestUnique")
	return hunt{pkg: pkg, attempts: []attempt{{test, []string{"AGGRUN_STOP=1", "AGGRUN_SEEDS=3000"}, violation}}}, nil
}

// A single seed might fail for another reason, such as a busy machine, so three have to.
var threeSeeds = regexp.MustCompile(`seeds with violations +([3-9]|[1-9]\d+)\b`)

// huntClient runs the test that the hint Test names, which has to print what the hint Says has. Without
// hints, it plays 40 seeds on the broker that fails.
func huntClient(m mutant) (hunt, error) {
	test, says := m.hints["Test"], m.hints["Says"]
	if (test == "") != (says == "") {
		return hunt{}, errors.New("want both lines, Test and Says, or neither")
	}
	if test == "" {
		return hunt{pkg: "pipeline/kafka/faults", attempts: []attempt{{"TestFaults", []string{"AGGRUN_SEEDS=40"}, threeSeeds}}}, nil
	}
	pkg, err := packageOf(test, "pipeline/kafka", "pipeline/*/*")
	return hunt{pkg: pkg, attempts: []attempt{{test, nil, regexp.MustCompile(regexp.QuoteMeta(says))}}}, err
}

// huntWithdrawals runs the tests of withdrawals on the embedded broker, unless the hint Test names another one there.
func huntWithdrawals(m mutant) (hunt, error) {
	tests := cmp.Or(m.hints["Test"], "TestWithdraw.*|TestTombstones.*")
	return hunt{pkg: "pipeline/worker/backfill", attempts: []attempt{{tests, nil, violation}}}, nil
}

// huntExport runs all tests of the feed, which copies results to a model of the table. The statements for PostgreSQL have
// no mutants, because only the check export runs them.
func huntExport(mutant) (hunt, error) {
	return hunt{pkg: "pipeline/export/feed", attempts: []attempt{{"Test.*", nil, violation}}}, nil
}

// huntAudit runs the tests of the audit on the embedded broker, or only the one that the hint Test names.
func huntAudit(m mutant) (hunt, error) {
	tests := cmp.Or(m.hints["Test"], "TestEndToEndAudit.*")
	return hunt{pkg: "pipeline/command/audit", attempts: []attempt{{tests, nil, violation}}}, nil
}

// packageOf returns the first package that has a test.
func packageOf(test string, patterns ...string) (string, error) {
	for _, pattern := range patterns {
		files, _ := filepath.Glob(pattern + "/*_test.go") // the patterns are valid
		for _, file := range files {
			code, err := os.ReadFile(file)
			if err != nil {
				return "", err
			}
			if strings.Contains(string(code), "\nfunc "+test+"(") {
				return filepath.Dir(file), nil
			}
		}
	}
	return "", fmt.Errorf("%s is not in %s", test, strings.Join(patterns, " or "))
}

var casesDiffer = regexp.MustCompile(`\d+ cases .* [1-9]\d* differ`)

// huntExpressions compares random pipelines with SQLite, which needs Python. The hint Test names another comparison.
func huntExpressions(m mutant) (hunt, error) {
	test := cmp.Or(m.hints["Test"], "TestAgainstSQLite")
	return hunt{"pipeline/verify/sqlcheck", "sqlite", []attempt{{test, []string{"AGGRUN_SEEDS=2000"}, casesDiffer}}}, nil
}
