package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestPlantedNames(t *testing.T) {
	before, err := loadAPI(writeModule(t))
	if err != nil {
		t.Fatal(err)
	}
	f := func(want string, edits ...string) {
		t.Helper()
		after, err := loadAPI(writeModule(t, edits...))
		if err != nil {
			t.Fatal(err)
		}
		broken, added := compare(before, after)
		if got := strings.Join(added, ", "); got != want || len(broken) > 0 {
			t.Errorf("%q: got %q and the breaks %q, want %q", edits, got, broken, want)
		}
	}
	const load = "func Load() {}"
	f("", "internal/core", "internal/deep/engine", "core", "engine", "Report", "Summary")
	f("", "Secret int", "Secret, More int", "N int", "N, hidden int", load, load+"; func helper() {}")
	f("", "-- empty/", "-- internal/more/a.go --\npackage more\nvar A int\n-- cmd/a.go --\npackage main\nvar A int\nfunc main() {}\n-- empty/")

	f("spec.A, spec.B, spec.C, spec.D", load, load+"; const A = 1; var B int; func C() {}; type D struct{ E int }")
	f("more.A, package more", "-- empty/", "-- more/a.go --\npackage more\nvar A int\n-- empty/")
	f("pipeline.Twin", "= core.Plan", "= core.Plan; type Twin = core.Twin")
	f("spec.Top.By", "N int", "N, By int")
	f("spec.Top.Get, spec.Top.Set", load, load+"; func (Top) Get() {}; func (*Top) Set() {}")
	f("spec.Top.By, spec.inner.Get", "N int", "N int; inner", load, load+"; type inner struct{ By int }; func (inner) Get() {}")
	f("internal/core.Plan.Open", "Close() {}", "Close() {}; func (*Plan) Open() {}")
	f("internal/core.Finding.Text, internal/core.Row.Time", "Code string", "Code, Text string", "Offset int", "Offset, Time int")
}

func TestListOfNewNames(t *testing.T) {
	before := writeModule(t)
	after := writeModule(t, "N int", "N, By int")
	file := filepath.Join(t.TempDir(), "added.txt")
	f := func(after, list string, want ...string) {
		t.Helper()
		if err := os.WriteFile(file, []byte(list), 0o600); err != nil {
			t.Fatal(err)
		}
		err := run(before, after, file)
		if (err != nil) != (len(want) > 0) {
			t.Fatalf("%q: got %v, want %q", list, err, want)
		}
		for _, part := range want {
			if !strings.Contains(err.Error(), part) {
				t.Errorf("%q: got %q, want %q in it", list, err, part)
			}
		}
	}
	f(before, "")
	f(after, "# A comment.\r\n\r\nspec.Top.By # The reason.\r\n")
	f(after, "", "added.txt:\nspec.Top.By")
	f(after, "spec.Top", "added.txt:1: spec.Top is already released", "added.txt:\nspec.Top.By")
	f(after, "spec.Top.By\nspec.Gone", "added.txt:2: spec.Gone is already released, or does not exist")
	f(after, "spec.Top.By\nspec.Top.By", "added.txt:2: spec.Top.By is listed twice")
	f(writeModule(t, "N int", "N int; By []int"), "spec.Top.By", "spec.Top: old is comparable, new is not")
}
