package simulation

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/internal/mutant"
)

// TestMutants checks that every bug of the protocol in testdata/mutants still applies to the
// code. Under AGGRUN_MUTANTS=1 it also builds each one, and plays schedules until one fails,
// 20,000 at most.
func TestMutants(t *testing.T) {
	for _, m := range mutant.All(t, "../..", "testdata/mutants", 10) {
		if os.Getenv("AGGRUN_MUTANTS") == "1" {
			t.Run(m.Name, func(t *testing.T) { mustBeCaught(t, m) })
		}
	}
}

var failedSeed = regexp.MustCompile(`(?m)seed \d+: .*$|^\s+\w+_test.go:\d+: .*$`)

// hunts are the tests that have to catch a mutant, in turn, and how many schedules they
// play. Few schedules catch most mutants. A mutant that seldom matters takes many.
var hunts = []struct {
	tests     string
	schedules int
}{
	{"TestSimulate", 400},
	{"TestSilence|TestNights", 400},
	{"TestSimulate", 20_000},
}

// seedOf finds the seed of a schedule that has caught the mutant before, in the last line
// of its comment. That schedule is played first. If schedules are drawn differently by
// now, the other schedules have to catch it.
var seedOf = regexp.MustCompile(`(?m)^Seed: (\d+)$`)

// mustBeCaught builds the tests with the mutant in place of the code, and runs them until
// one fails. AGGRUN_MUTANTS_BY names the tests to run instead.
func mustBeCaught(t *testing.T, m mutant.Mutant) {
	start, what := time.Now(), strings.TrimSpace(seedOf.ReplaceAllString(m.Comment, ""))
	program := filepath.Join(t.TempDir(), "simulation.test")
	if out, err := exec.Command("go", "test", "-c", "-vet=off", "-ldflags=-s -w", m.Overlay(t), "-o="+program, ".").CombinedOutput(); err != nil {
		t.Fatalf("%s\ndoes not build: %v\n%s", what, err, out)
	}
	caught := func(tests, first string, schedules int) bool {
		cmd := exec.Command(program, "-test.failfast", "-test.timeout=20m", "-test.run=^("+tests+")$")
		cmd.Env = append(os.Environ(), "AGGRUN_MUTANTS=", "AGGRUN_STOP=1", "AGGRUN_TEST_LONG=1", "AGGRUN_FIRST_SEED="+first, fmt.Sprintf("AGGRUN_SEEDS=%d", schedules))
		out, err := cmd.CombinedOutput()
		if err != nil {
			fmt.Printf("%-18s %4.0fs  %s\n%26s%.150s\n", m.Name, time.Since(start).Seconds(), what, "", failedSeed.Find(out))
		}
		return err != nil
	}
	by := os.Getenv("AGGRUN_MUTANTS_BY")
	if seed := seedOf.FindStringSubmatch(m.Comment); by == "" && seed != nil && caught("TestSimulate", seed[1], 1) {
		return
	}
	for _, h := range hunts {
		if caught(cmp.Or(by, h.tests), "0", h.schedules) {
			return
		}
	}
	t.Fatalf("%s\nwas not caught", what)
}
