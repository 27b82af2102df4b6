package seeds

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"
)

// recorder is a test that only collects its errors.
type recorder struct{ errors []string }

func (*recorder) Name() string { return "TestKind" }
func (*recorder) Helper()      {}
func (r *recorder) Errorf(format string, args ...any) {
	r.errors = append(r.errors, fmt.Sprintf(format, args...))
}

// kind has schedules that fail from seed 100 to seed 999, and an event that only seed 7 reaches.
var kind = Kind{
	Count: 3, Failed: []uint64{50, 1},
	Events: From(5, "seven"),
	Play: func(s *Schedule) error {
		s.Counts["schedules"]++
		if s.Seed == 7 {
			s.Counts["seven"]++
		}
		if s.Trace != nil {
			fmt.Fprintln(s.Trace, "the rest is", s.Seed%2)
		}
		if s.Seed >= 100 && s.Seed < 1000 {
			return errors.New("wrong")
		}
		return nil
	},
}

// runWith runs the harness with only these variables, and returns its output and its errors.
func runWith(t *testing.T, variables ...string) (output string, failures []string) {
	t.Helper()
	return runKind(t, kind, variables...)
}

func runKind(t *testing.T, kind Kind, variables ...string) (output string, failures []string) {
	t.Helper()
	for _, name := range []string{"SEED", "STORED", "SEEDS", "FIRST_SEED", "DAILY_SEEDS", "STOP", "TRACES"} {
		t.Setenv("AGGRUN_"+name, "")
	}
	for _, v := range variables {
		name, value, _ := strings.Cut(v, "=")
		t.Setenv("AGGRUN_"+name, value)
	}
	var out strings.Builder
	var r recorder
	run(&r, kind, &out, time.Date(2027, 1, 31, 23, 0, 0, 0, time.UTC))
	return out.String(), r.errors
}

func TestVariables(t *testing.T) {
	f := func(variables, wantOutput, wantErrors string) {
		t.Helper()
		output, failures := runWith(t, strings.Fields(variables)...)
		if !strings.Contains(output, wantOutput) {
			t.Errorf("%s: the output lacks %q:\n%s", variables, wantOutput, output)
		}
		if got := strings.Join(failures, "\n"); got != wantErrors {
			t.Errorf("%s: got the errors %q, want %q", variables, got, wantErrors)
		}
	}
	failure := func(seed int) string {
		return fmt.Sprintf("seed %d: wrong\nagain: AGGRUN_SEED=%[1]d go test -count=1 -v -run '^TestKind$' ./pipeline/verify/simulation/seeds", seed)
	}
	f("", " 4  schedules\n", "") // seeds 50, 1, 0 and 2
	f("SEEDS=8", " 1  seven\n", "")
	f("SEEDS=5", " 0 failed\n", "6 schedules never reached this event: seven")
	f("SEEDS=5 STOP=1", " 0 failed\n", "")
	f("FIRST_SEED=99", " 2 failed\n", failure(100)+"\n"+failure(101))
	f("SEED=101", "the rest is 1\nTestKind: 1 schedules", failure(101))
	f("DAILY_SEEDS=2000", "seeds 0 to 2, seeds 2027013100000 to 2027013101999\nTestKind: 2004 schedules", "")
	f("SEEDS=20,000", "", `AGGRUN_SEEDS is "20,000", but it has to be a whole number`)
}

func TestFailuresEndTheRun(t *testing.T) {
	_, some := runWith(t, "FIRST_SEED=100", "SEEDS=900")
	_, first := runWith(t, "FIRST_SEED=100", "SEEDS=900", "STOP=1")
	// Each core finishes the schedule that it has begun.
	cores := runtime.GOMAXPROCS(0)
	if len(some) < maxFailures || len(some) >= maxFailures+cores || len(first) < 1 || len(first) > cores {
		t.Errorf("%d failures were reported, and %d under AGGRUN_STOP", len(some), len(first))
	}
}

func TestTraces(t *testing.T) {
	folder := filepath.Join(t.TempDir(), "new")
	runWith(t, "TRACES="+folder)
	got, err := os.ReadFile(filepath.Join(folder, "seeds.TestKind.txt"))
	even := sha256.Sum256([]byte("the rest is 0\n"))
	odd := sha256.Sum256([]byte("the rest is 1\n"))
	want := fmt.Sprintf("seed 50 %x\nseed 1 %x\nseed 0 %[1]x\nseed 2 %[1]x\n", even[:16], odd[:16])
	if err != nil || string(got) != want {
		t.Errorf("got %v and\n%swant\n%s", err, got, want)
	}
}

func TestStoredSchedules(t *testing.T) {
	t.Chdir(t.TempDir())
	folder := filepath.Join("testdata", "schedules", "TestKind")
	storing := Kind{Count: 3, Stored: []uint64{1}, Events: From(0), Play: func(s *Schedule) error {
		if s.Stored {
			return errors.New(s.File)
		}
		return nil
	}}
	f := func(variables, wantOutput, wantErrors string) {
		t.Helper()
		output, failures := runKind(t, storing, strings.Fields(variables)...)
		if got := strings.Join(failures, "\n"); !strings.Contains(output, wantOutput) || got != wantErrors {
			t.Errorf("%s: got %q and the errors %q, want %q and %q", variables, output, got, wantOutput, wantErrors)
		}
	}
	failure := "stored seed 1: " + filepath.Join(folder, "1.json.gz") + "\nagain: AGGRUN_STORED=1 go test -count=1 -v -run '^TestKind$' ."
	f("", ": 4 schedules", failure) // Seed 1 is also drawn.
	f("STORED=1", ": 1 schedules", failure)
	f("SEED=1", ": 1 schedules", "")
	f("STORED=2", "", "this test has no stored seed 2")

	onlyFromFile := Kind{Count: 1, Stored: []uint64{7}, Events: From(1, "seven"), Play: kind.Play}
	if _, failures := runKind(t, onlyFromFile); !slices.Equal(failures, []string{"2 schedules never reached this event: seven"}) {
		t.Errorf("a stored schedule has stood in for the draw: %q", failures)
	}

	unlisted := filepath.Join(folder, "2.json.gz")
	if err := errors.Join(os.MkdirAll(folder, 0o777), os.WriteFile(unlisted, nil, 0o666)); err != nil {
		t.Fatal(err)
	}
	f("", "", unlisted+" is never played: add its seed to Stored")
}
