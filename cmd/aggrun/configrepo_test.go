//go:build unix

package main

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/aggrun/aggrun/internal/tools/testsize"
)

func TestConfigRepoHasTodaysSchema(t *testing.T) {
	const copied = "examples/config-repo/cue.mod/pkg/github.com/aggrun/aggrun/schema.cue"
	got, err := os.ReadFile("../../" + copied)
	want, wantErr := os.ReadFile("../../schema.cue")
	if err := errors.Join(err, wantErr); err != nil {
		t.Fatal(err)
	}
	if string(got) != string(want) {
		t.Errorf("the example's schema is outdated, so run: cp schema.cue %s", copied)
	}
}

// TestConfigRepo runs the commands of the workflows of examples/config-repo on pull requests.
func TestConfigRepo(t *testing.T) {
	t.Parallel()
	const weather = "teams/weather/pipelines.yaml"
	const facilities = "teams/facilities/pipelines.cue"
	var (
		github, gitlab = configRepo.onGitHub, configRepo.onGitLab
		added          = replacing(weather, "[mean, max]", "[mean, max, min]")
		misspelled     = replacing("teams/telescope/pipelines.cue", `"current"]`, `"curent"]`)
		wrongFormula   = replacing(weather, "- mean(speed)", "+ mean(speed)")
		moved          = replacing(weather, "sink: weather-wind-1h", "sink: weather-wind-hours")
		withTable      = replacing(weather, "fields: speed", "fields: speed\n      lookup: {m: {file: masts.csv, key: mast}}\n      where: (m.height ?? 0) < 50") +
			`; printf 'mast,height\nx,10\n' >teams/weather/masts.csv`
	)
	requests := []struct {
		name           string
		review         func(configRepo) (string, error)
		before, change string // scripts that give the target branch and the pull request
		passes         bool
		report, log    string // are in comment.md, and in the output
	}{
		{name: "harmless on GitHub", review: github, change: added, passes: true, report: "min_speed", log: "5 passed"},
		{name: "harmful on GitLab", review: gitlab, change: misspelled, report: "field-missing", log: "curent"},
		{name: "harmless on GitLab", review: gitlab, change: added, passes: true, report: "min_speed", log: "5 passed"},
		{name: "harmful on GitHub", review: github, change: misspelled, report: "field-missing", log: "::error file=teams/telescope/"},
		{name: "wrong formula", review: gitlab, change: wrongFormula, report: "gust", log: "1 failed"},
		{name: "accepted", review: github, change: moved + `; printf 'sink-changed:wind-hours # moved\r\n' >>allow.txt`, passes: true, report: "weather-wind-hours"},
		{name: "accepted earlier", review: github, before: "echo sink-changed >>allow.txt", change: moved, report: "sink-changed"},
		{name: "edited table", review: github, before: withTable, change: "echo y,20 >>teams/weather/masts.csv", passes: true, report: "lookup.m"},
		{name: "broken table", review: github, before: withTable, change: "echo y,20,5 >>teams/weather/masts.csv", report: "masts.csv", log: "::error file=teams/weather/masts.csv,line=3"},
		{name: "refreshed schemas", review: github, before: replacing(facilities, `fields: ["power_kw", "cooling_k"]`, ""), change: replacing("schemas/chiller-1.avsc", "power_kw", "power_w"), report: "no longer writes", log: "mean_power_kw"},
		{name: "first specs", review: github, before: "git rm -qr teams env", change: "git checkout -q HEAD^ -- teams env", passes: true, report: "nothing to compare"},
	}
	for _, c := range requests[:testsize.Rounds(1, len(requests))] {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			r := copyConfigRepo(t)
			const commit = "\ngit add -A; git commit -q --allow-empty -m change\n"
			if out, err := r.shell("git init -q" + commit + c.before + commit + c.change + commit); err != nil {
				t.Fatal(err, out)
			}
			log, err := c.review(r)
			if passes := err == nil; passes != c.passes || !strings.Contains(log, c.log) {
				t.Errorf("passes: %t, want %t and %q in\n%s", passes, c.passes, c.log, log)
			}
			if report := r.read("comment.md"); strings.Count(report, c.report) < 2 {
				t.Errorf("want %q for each environment in\n%s", c.report, report)
			}
		})
	}
}

// TestConfigRepoTemplate checks what happens when a team departs from the shared template.
func TestConfigRepoTemplate(t *testing.T) {
	t.Parallel()
	const facilities = "teams/facilities/pipelines.cue"
	f := func(from, to string, passes bool, want string) {
		t.Helper()
		const plan = "aggrun plan -f teams/... --base base/... --offline --schemas schemas"
		out, err := copyConfigRepo(t).shell("cp -R teams base; " + replacing(facilities, from, to) + "; " + plan)
		if (err == nil) != passes || !strings.Contains(out, want) {
			t.Errorf("%s: got %v, want passes=%t and %q in\n%s", to, err, passes, want, out)
		}
	}
	f("window:", `operations: ["min", "mean", "max", "median"], window:`, true, "median_power_kw")
	f("window:", `operations: "sum", window:`, true, "sum_power_kw")
	f("window:", `operations: ["meen"], window:`, false, `"meen"`)
	f("window:", `min_sample_size: 3, small_sample: "first_value", window:`, true, "min_sample_size")
	f("sink: topic:", "sink:", false, `sink: {topic: "{topic}-1m"}`)
	f(`topic:  "{topic}-1m"`, `{topic: "{topic}-minutes"}`, true, "chiller-1-minutes")
}

// replacing returns a command that edits a file.
func replacing(file, from, to string) string {
	return `text=$(<` + file + `) from='` + from + `' to='` + to + `'; printf '%s\n' "${text/"$from"/$to}" >` + file
}

// configRepo is a copy of examples/config-repo outside this repository.
type configRepo struct {
	t      *testing.T
	folder string
}

func copyConfigRepo(t *testing.T) configRepo {
	t.Helper()
	r := configRepo{t, t.TempDir()}
	if err := os.CopyFS(r.folder, os.DirFS("../../examples/config-repo")); err != nil {
		t.Fatal(err)
	}
	return r
}

func (r configRepo) read(file string) string {
	r.t.Helper()
	text, err := os.ReadFile(filepath.Join(r.folder, file))
	if err != nil {
		r.t.Fatal(err)
	}
	return string(text)
}

// shell runs a script. It leaves out the variables of aggrun, of Git, and of the CI that runs this test.
func (r configRepo) shell(script string, env ...string) (string, error) {
	cmd := exec.CommandContext(r.t.Context(), "bash", "-e", "-c", script)
	inherited := slices.DeleteFunc(os.Environ(), func(v string) bool {
		prefix, _, _ := strings.Cut(v, "_")
		return slices.Contains([]string{"AGGRUN", "GIT", "GITHUB", "CI", "COMMENT"}, prefix)
	})
	cmd.Dir, cmd.Env = r.folder, slices.Concat(inherited, env, []string{
		"GIT_CONFIG_GLOBAL=/dev/null", "GIT_CONFIG_NOSYSTEM=1", "GIT_AUTHOR_NAME=test", "GIT_COMMITTER_NAME=test", "EMAIL=test@example.org",
	})
	out, err := cmd.CombinedOutput()
	return string(out), err
}

// workflowStep is a step of a workflow of GitHub.
type workflowStep struct{ If, Run string }

// steps returns those steps of a workflow of GitHub that run commands. Its job has the name of its file.
func (r configRepo) steps(job string) []workflowStep {
	r.t.Helper()
	var workflow struct {
		Jobs map[string]struct{ Steps []workflowStep }
	}
	if err := yaml.Unmarshal([]byte(r.read(".github/workflows/"+job+".yaml")), &workflow); err != nil {
		r.t.Fatal(err)
	}
	return slices.DeleteFunc(workflow.Jobs[job].Steps, func(s workflowStep) bool { return s.Run == "" })
}

// job returns the scripts of the job of GitLab.
func (r configRepo) job() (script, after string) {
	r.t.Helper()
	var jobs struct {
		Review struct {
			Script []string
			After  []string `yaml:"after_script"`
		}
	}
	if err := yaml.Unmarshal([]byte(r.read(".gitlab-ci.yml")), &jobs); err != nil {
		r.t.Fatal(err)
	}
	return strings.Join(jobs.Review.Script, "\n"), strings.Join(jobs.Review.After, "\n")
}

// onGitHub gives each step a shell. After a failure, only steps with a condition run.
func (r configRepo) onGitHub() (log string, failure error) {
	paths := "GITHUB_PATH=" + filepath.Join(r.t.TempDir(), "path")
	for _, step := range r.steps("review") {
		if failure == nil || step.If != "" {
			out, err := r.shell(step.Run, paths)
			log, failure = log+out, errors.Join(failure, err)
		}
	}
	return log, failure
}

// onGitLab runs all lines in one shell.
func (r configRepo) onGitLab() (string, error) {
	script, _ := r.job()
	return r.shell(script, "CI_MERGE_REQUEST_DIFF_BASE_SHA=HEAD^")
}
