package spectest

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/spec"
	"github.com/rogpeppe/go-internal/txtar"
)

// enterFiles makes a folder with the files of testdata/wind.txtar the current one.
func enterFiles(t *testing.T) {
	t.Helper()
	enter(t, "testdata/wind.txtar")
}

func enter(t *testing.T, archive string) {
	t.Helper()
	files, err := txtar.ParseFile(archive)
	if err != nil {
		t.Fatal(err)
	}
	t.Chdir(t.TempDir())
	if err := txtar.Write(files, "."); err != nil {
		t.Fatal(err)
	}
}

// outcome runs the tests of some files against wind.yaml. It returns all that was reported, and as
// the last line the error or the numbers of tests.
func outcome(t *testing.T, o Options, files ...string) string {
	t.Helper()
	return outcomeOf(t, o, append(files, "wind.yaml")...)
}

func outcomeOf(t *testing.T, o Options, files ...string) string {
	t.Helper()
	loaded, err := spec.Load(files, spec.Options{Tests: true})
	if err != nil {
		t.Fatal(err)
	}
	plans := make([]*planner.Plan, len(loaded.Pipelines))
	for i, p := range loaded.Pipelines {
		if plans[i], err = planner.Compile(p, planner.Options{}); err != nil {
			t.Fatal(err)
		}
	}
	var text strings.Builder
	passed := map[bool]int{}
	err = Run(t.Context(), plans, loaded.Tests, o, func(r Result) {
		passed[len(r.Failures) == 0]++
		for _, f := range r.Failures {
			fmt.Fprintln(&text, f.Error())
		}
		if r.Updated != "" {
			fmt.Fprintln(&text, "updated", r.Updated)
		}
	})
	if err != nil {
		return text.String() + "error: " + err.Error()
	}
	return text.String() + fmt.Sprintf("%d passed, %d failed", passed[true], passed[false])
}

func match(t *testing.T, got string, patterns ...string) {
	t.Helper()
	for _, pattern := range patterns {
		if !regexp.MustCompile(pattern).MatchString(got) {
			t.Errorf("want %s in:\n%s", pattern, got)
		}
	}
}

func TestNoTestsAreAnError(t *testing.T) {
	enterFiles(t)
	match(t, outcome(t, Options{}), `^error: no tests: the specs have no top-level tests`)
}

func TestUpdateWritesResultsOnce(t *testing.T) {
	enterFiles(t)
	match(t, outcome(t, Options{}, "files.yaml"), `the file out.results.jsonl does not exist; run the tests with --update to create it`, `1 failed$`)
	match(t, outcome(t, Options{Update: true}, "files.yaml"), `^updated out.results.jsonl\n1 passed, 0 failed$`)
	got, _ := os.ReadFile("out/results.jsonl")
	if want, err := os.ReadFile("want.jsonl"); err != nil || string(got) != string(want) {
		t.Errorf("wrote %s, want %s (%v)", got, want, err)
	}
	match(t, outcome(t, Options{Update: true}, "files.yaml"), `^1 passed, 0 failed$`)
	match(t, outcome(t, Options{}, "files.yaml"), `^1 passed, 0 failed$`)
}

// The spec and the records are checked against the folder of schemas.
func TestFolderOfSchemas(t *testing.T) {
	enterFiles(t)
	match(t, outcome(t, Options{Update: true}, "files.yaml"), `1 passed, 0 failed$`)
	match(t, outcome(t, Options{Schemas: "good"}, "files.yaml"), `^1 passed, 0 failed$`)
	match(t, outcome(t, Options{Schemas: "renamed"}, "files.yaml"), `there is no field speed \(did you mean speeds\?\)`, `1 failed$`)
	match(t, outcome(t, Options{Schemas: "none"}, "files.yaml"), `^error: .*schema topics.*--into none`)
}

func TestToleranceStagesAndRawRecords(t *testing.T) {
	enterFiles(t)
	match(t, outcome(t, Options{}, "good.yaml"), `^3 passed, 0 failed$`)
	match(t, outcome(t, Options{}, "bad.yaml"),
		`tests.beyond-tolerance.results\[0\].top: expected 100, got 102`,
		`tests.raw.records\[0\]: the record is bad in pipeline wind: .*write .bad: 1. in the test`,
		`tests.stops.records\[0\]: the record is bad in pipeline strict: .*the pipeline stops here \(on_error: fail\)`,
		`pipeline strict does not read the topic mast`,
		`\n0 passed, 4 failed$`)
}
