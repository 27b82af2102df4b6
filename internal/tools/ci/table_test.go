//go:build unix

package main

import (
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// repository has the text of the files that define checks, by their path. scripts are the paths of those that run.
type repository struct {
	text    map[string]string
	scripts []string
}

func readRepository(t *testing.T) repository {
	t.Helper()
	root, r := os.DirFS("../../.."), repository{text: map[string]string{}}
	for _, top := range []string{"Makefile", ".ci", ".github", "internal/tools/trials", "internal/tools/mutants/suites.go"} {
		err := fs.WalkDir(root, top, func(name string, d fs.DirEntry, err error) error {
			if err != nil || d.IsDir() || strings.HasSuffix(name, ".txtar") {
				return err
			}
			text, err := fs.ReadFile(root, name)
			r.text[name] = string(text)
			if top == ".ci" && name != ".ci/run" && (strings.HasPrefix(string(text), "#!") || slices.Contains([]string{".py", ".js", ".sh"}, path.Ext(name))) {
				r.scripts = append(r.scripts, name)
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	return r
}

// TestEveryCheckRuns fails if the repository has a check that runs neither at each commit nor at night.
func TestEveryCheckRuns(t *testing.T) {
	r := readRepository(t)
	for _, problem := range r.problems(checks) {
		t.Error(problem)
	}
	if !strings.Contains(r.text[".ci/run"], "./internal/tools/ci") || !strings.Contains(r.text[".github/workflows/night.yaml"], ".ci/run --part") {
		t.Error("want .ci/run to run the table, and the workflow to run its parts each night")
	}
}

// TestForgottenChecksAreFound shows that TestEveryCheckRuns can fail, in each of its ways.
func TestForgottenChecksAreFound(t *testing.T) {
	r := readRepository(t)
	f := func(r repository, rows []check, want string) {
		t.Helper()
		if got := strings.Join(r.problems(rows), "\n"); !strings.Contains(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	without := func(name string) []check {
		return slices.DeleteFunc(slices.Clone(checks), func(c check) bool { return c.name == name })
	}
	f(r, without("trial-lone"), "trial lone is in no row")
	f(r, without("counters"), ".ci/results/counters/check.py is in no row")
	f(r, without("sessions"), ".ci/results/sessions.py is in no row")
	f(r, without("page"), ".ci/integrations/page/use.js is in no row")
	f(r, without("client-mutants"), "mutants client is in no row")
	f(r, append(without(""), check{name: "new", doc: "new", pace: alone, full: "true"}), "new has no small size")
	f(r, append(without(""), check{name: "new", doc: "new", pace: alone, small: "true"}), "new has no full size")
	more := repository{maps.Clone(r.text), r.scripts}
	more.text["Makefile"] += "new-check: build\n\ttrue\n"
	f(more, checks, "make new-check is not among the tools")
}

// TestEveryCommit names what must not move to the nightly run.
func TestEveryCommit(t *testing.T) {
	if c := checks[0]; c.small != `go run ./internal/tools/testmemory "$GO" test ./...` {
		t.Errorf("the first check is %q, want the README's test command under the limit on memory", c.small)
	}
	for _, name := range []string{"trial-rollups", "spans", "sessions", "counters", "snapshots", "examples"} {
		if chosen, err := choose(checks, small, []string{name}); err != nil || chosen[0].kafka == nil {
			t.Errorf("%s does not meet a real Kafka at every commit: %v", name, err)
		}
	}
}

func (r repository) problems(rows []check) (found []string) {
	commands, names := "", map[string]bool{}
	for _, c := range rows {
		found = append(found, rowProblems(c, names[c.name])...)
		names[c.name] = true
		commands += c.small + "\n" + c.full + "\n"
		for _, n := range c.needs {
			commands += n.make + "\n"
		}
		if c.kafka != nil {
			commands += c.kafka.script + "\n"
		}
	}
	for command, file := range map[string]string{"trial": "internal/tools/trials/main.go", "mutants": "internal/tools/mutants/suites.go"} {
		members := regexp.MustCompile(`(?m)^\t\{"([\w-]+)", `).FindAllStringSubmatch(r.text[file], -1)
		if len(members) == 0 {
			found = append(found, file+": its table is not found")
		}
		for _, m := range members {
			if !regexp.MustCompile(`\b` + command + `( [a-z]+)* ` + m[1] + `\s`).MatchString(commands) {
				found = append(found, fmt.Sprintf("%s %s is in no row: add one to table.go", command, m[1]))
			}
		}
	}
	for _, script := range r.unused(commands) {
		found = append(found, script+" is in no row, and no script of a row uses it: add one to table.go")
	}
	return append(found, targetProblems(r.text["Makefile"])...)
}

func rowProblems(c check, twice bool) (found []string) {
	for problem, has := range map[string]bool{
		"is there twice":        twice,
		"has no doc or no pace": c.doc == "" || c.pace == 0,
		"has no full size":      c.full == "",
		"has no small size: give it one, or a reason in onlyFull": c.small == "" && c.onlyFull == "",
		"has a small size, and a reason to have none":             c.small != "" && c.onlyFull != "",
	} {
		if has {
			found = append(found, c.name+" "+problem)
		}
	}
	return found
}

// unused returns the scripts that the commands do not reach, neither through other scripts nor through trials.
func (r repository) unused(commands string) []string {
	left := slices.DeleteFunc(slices.Clone(r.scripts), func(script string) bool {
		return strings.Contains(commands, script) || r.usedByTrial(script)
	})
	for before := -1; len(left) != before; {
		before = len(left)
		used := slices.DeleteFunc(slices.Clone(r.scripts), func(script string) bool { return slices.Contains(left, script) })
		left = slices.DeleteFunc(left, func(script string) bool {
			return slices.ContainsFunc(used, func(user string) bool { return r.uses(user, script) })
		})
	}
	return left
}

func (r repository) usedByTrial(script string) bool {
	for name, text := range r.text {
		if path.Dir(name) == "internal/tools/trials" && path.Dir(script) == ".ci/results/verify" && strings.Contains(text, `"`+path.Base(script)+`"`) {
			return true
		}
	}
	return false
}

// uses reports whether a script calls or imports another. Python finds only the modules that are beside a script or in
// the harness.
func (r repository) uses(user, script string) bool {
	text, base, beside := r.text[user], path.Base(script), path.Dir(user) == path.Dir(script)
	module, isPython := strings.CutSuffix(base, ".py")
	importable := isPython && (beside || path.Dir(script) == ".ci/harness")
	imported := importable && (strings.Contains(text, "\nimport "+module+"\n") || strings.Contains(text, "\nfrom "+module+" "))
	required := beside && strings.Contains(text, "require('./"+base+"')")
	return imported || required || strings.Contains(text, script+`"`) || beside && strings.Contains(text, `$here/`+base+`"`)
}

// tools are the targets of the Makefile that check nothing.
var tools = []string{
	"help", "build", "docs", "check", "checks", "zones", "sbom", "release",
	"kafka-up", "kafka-down", "secure-up", "secure-down", "postgres-up", "postgres-down", "connect-up", "connect-down",
}

// targetProblems finds the other targets, which could hold a check that never runs.
func targetProblems(makefile string) (found []string) {
	for _, m := range regexp.MustCompile(`(?m)^([a-z][\w.-]*):`).FindAllStringSubmatch(makefile, -1) {
		if !slices.Contains(tools, m[1]) {
			found = append(found, fmt.Sprintf("make %s is not among the tools: if it checks something, put its commands into table.go", m[1]))
		}
	}
	return found
}
