package main

import (
	"context"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/broker/embedded/testcluster"
)

// These tests check that nothing that a release offers is broken by accident. The lists in testdata/released say what
// that is, and the tests run commands like users do. docs/internals/releasing.md says what a release adds to the lists,
// and when they may lose an entry.

// adviseOnBreak makes a test of the lists end with the rule for changing them, if it fails.
func adviseOnBreak(t *testing.T) {
	t.Cleanup(func() {
		if t.Failed() {
			t.Log("Users may rely on this. If they gain from the break, add its upgrade step to CHANGELOG.md, and then " +
				"remove or change the entry. See docs/internals/releasing.md#compatibility-lists.")
		}
	})
}

// releasedCommands are the commands without flags, and other ways to call a
// command.
var releasedCommands = []string{
	"help", "--help", "-h", "help run", "help connections", "help schema tables", "version", "--version", "functions", "functions mean",
	"help late-records", "help windows-partial", // the codes of a finding and of a warning on a result
	"completion bash", "completion zsh", "completion fish", "completion powershell", "schema",
	"import testdata/released/aggregator.yaml",
	"schema tables -f testdata/released/exports.yaml --offline --database billing",
	"-f testdata/released/spec.yaml --dry-run", // without a command this is run
}

func TestReleasedCommands(t *testing.T) {
	adviseOnBreak(t)
	for _, line := range releasedCommands {
		if o := released(unset, strings.Fields(line)...); o.code != 0 || o.stdout == "" {
			t.Errorf("aggrun %s: exit code %d, %d bytes on stdout\n%s", line, o.code, len(o.stdout), o.stderr)
		}
	}
}

// TestReleasedFindings checks that every code still exists, and that plan --allow takes it.
func TestReleasedFindings(t *testing.T) {
	adviseOnBreak(t)
	args := []string{"plan", "--offline", "-f", "testdata/released/plain.yaml"}
	for _, code := range releasedLines(t, "findings.txt") {
		_, exists := finding.Lookup(finding.Code(code))
		if !exists {
			t.Errorf("the code %s is gone", code)
		}
		if code != "invalid-spec" { // no release lets users allow it
			args = append(args, "--allow", code)
		}
	}
	var out buffer
	code := execute(t.Context(), args, streams{out: &out, err: &out, env: unset})
	if code != 0 {
		t.Errorf("exit code %d\n%s", code, &out)
	}
}

func TestReleasedFunctions(t *testing.T) {
	adviseOnBreak(t)
	for _, name := range releasedLines(t, "functions.txt") {
		o := released(unset, "functions", name)
		if o.code != 0 {
			t.Errorf("aggrun functions %s: exit code %d\n%s", name, o.code, o.stderr)
		}
	}
}

// TestReleasedFlags checks that every command accepts its flags in each of their
// forms, with the same defaults.
func TestReleasedFlags(t *testing.T) {
	adviseOnBreak(t)
	byCommand := map[string][]releasedFlag{}
	for _, f := range releasedFlags(t) {
		for _, command := range f.commands {
			byCommand[command] = append(byCommand[command], f)
		}
	}
	for command, flags := range byCommand {
		help := released(unset, command, "--help").stdout
		for _, f := range flags {
			if got := defaultOf(help, f.name); got != f.standard {
				t.Errorf("aggrun %s: the default of %s is %q, and was %q", command, f.name, got, f.standard)
			}
		}
		// Flags are read in order, so the help is printed only if all forms before it are valid.
		for _, forms := range commandLines(flags) {
			if o := released(unset, slices.Concat([]string{command}, forms, []string{"--help"})...); o.code != 0 || !strings.Contains(o.stdout, "aggrun "+command) {
				t.Errorf("aggrun %s refuses one of %s: exit code %d\n%s", command, forms, o.code, o.stderr)
			}
		}
	}
}

// commandLines returns the first forms of all flags, then the second ones, and so on.
func commandLines(flags []releasedFlag) (lines [][]string) {
	for _, f := range flags {
		for i, form := range f.forms {
			if i == len(lines) {
				lines = append(lines, nil)
			}
			lines[i] = append(lines[i], form)
		}
	}
	return lines
}

// TestReleasedVariables checks that every command reads the variables that can
// replace its flags, in the same order.
func TestReleasedVariables(t *testing.T) {
	t.Parallel()
	adviseOnBreak(t)
	cluster, asked := testcluster.New(t), map[string][]string{}
	for _, f := range releasedFlags(t) {
		for _, command := range f.commands {
			if asked[command] == nil && len(f.variables) > 0 {
				asked[command] = variablesOf(t, cluster, command)
			}
			rest := asked[command]
			for _, name := range f.variables {
				at := slices.Index(rest, name)
				if at < 0 {
					t.Errorf("aggrun %s does not ask for %s: %v stand in for %s, in this order", command, name, f.variables, f.name)
					break
				}
				rest = rest[at:]
			}
		}
	}
}

// TestReleasedVariablesWithoutFlags checks the variables that stand in for no flag: the settings of
// kafka-aggregator, which import converts, and the address that status asks.
func TestReleasedVariablesWithoutFlags(t *testing.T) {
	adviseOnBreak(t)
	for _, line := range releasedLines(t, "variables.txt") {
		command, name, _ := strings.Cut(line, " ")
		asked := false
		released(func(variable string) (string, bool) {
			asked = asked || variable == name
			if variable == "AGGRUN_LISTEN" {
				return "no address", true // so that status does not try its default ports
			}
			return "", false
		}, command)
		if !asked {
			t.Errorf("aggrun %s does not ask for %s", command, name)
		}
	}
}

// neededArguments are those without which a command does not get as far as its connections.
var neededArguments = map[string][]string{
	"init": {"topic"}, "backfill": {"--from", "-2h", "--to", "-1h", "--sink", "old"}, "schema": {"topics", "--into", os.DevNull},
	"audit": {"--from", "-2h", "--to", "-1h"}, "explain": {"--at", "-1h"},
}

// variablesOf returns the variables that a command reads, in order: first with none
// of them set, then with a cluster that can be reached.
func variablesOf(t *testing.T, c *testcluster.Cluster, command string) (names []string) {
	t.Helper()
	args := append([]string{command}, neededArguments[command]...)
	if strings.Contains(released(unset, command, "--help").stdout, "--spec ") {
		args = append(args, "-f", "internal/demo/demo.yaml")
	}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	if command == "tail" { // it ends by itself, and reads secrets only if it finds the topic
		args = append(args, c.CreateTopic(t, "tailed", 1))
	} else {
		cancel()
	}
	var mu sync.Mutex
	for _, set := range []map[string]string{{}, {
		"AGGRUN_BROKERS": strings.Join(c.Brokers, ","), "AGGRUN_SOURCE_REGISTRY": c.SourceRegistry, "AGGRUN_SINK_REGISTRY": c.SinkRegistry,
	}} {
		execute(ctx, args, streams{out: new(buffer), err: new(buffer), env: func(name string) (string, bool) {
			mu.Lock()
			defer mu.Unlock()
			names = append(names, name)
			value, ok := set[name]
			return value, ok
		}})
	}
	return names
}

func unset(string) (string, bool) { return "", false }

// released runs a command line whose context has already ended.
func released(env func(string) (string, bool), args ...string) outcome {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	var out, err buffer
	code := execute(ctx, args, streams{out: &out, err: &err, env: env})
	return outcome{code, out.String(), err.String()}
}

// releasedFlag is a line of flags.txt.
type releasedFlag struct {
	commands  []string
	name      string   // --brokers
	forms     []string // --brokers=a:9092,b:9092
	standard  string   // the default
	variables []string
}

func releasedFlags(t *testing.T) (all []releasedFlag) {
	t.Helper()
	var commands []string
	for _, line := range releasedLines(t, "flags.txt") {
		if !strings.HasPrefix(line, "\t") {
			commands = strings.Fields(line)
			continue
		}
		f := releasedFlag{commands: commands}
		for _, word := range strings.Fields(line) {
			switch name, value, _ := strings.Cut(word, "="); name {
			case "default":
				f.standard = value
			case "env":
				f.variables = strings.Split(value, ",")
			default:
				f.forms = append(f.forms, word)
			}
		}
		f.name, _, _ = strings.Cut(f.forms[0], "=")
		all = append(all, f)
	}
	return all
}

// releasedLines returns the lines of a list without comments.
func releasedLines(t *testing.T, name string) (lines []string) {
	t.Helper()
	text, err := os.ReadFile("testdata/released/" + name)
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(text)) {
		if line = strings.TrimRight(line, "\r\n"); line != "" && line[0] != '#' {
			lines = append(lines, line)
		}
	}
	if len(lines) == 0 {
		t.Fatalf("%s lists nothing", name)
	}
	return lines
}

var (
	flagInHelp    = regexp.MustCompile(`^ {2,6}(?:-\w, )?(--[\w-]+)`)
	defaultInHelp = regexp.MustCompile(`\(default "?(.*?)"?\)$`)
)

// defaultOf returns the default of a flag in the help of a command, or "" if there
// is none.
func defaultOf(help, flag string) string {
	text, inside := "", false
	for line := range strings.Lines(help) {
		if m := flagInHelp.FindStringSubmatch(line); m != nil {
			inside = m[1] == flag
		} else if !strings.HasPrefix(line, "  ") { // the heading or the end of the flags
			inside = false
		}
		if inside {
			text += " " + strings.TrimSpace(line)
		}
	}
	if m := defaultInHelp.FindStringSubmatch(text); m != nil {
		return m[1]
	}
	return ""
}
