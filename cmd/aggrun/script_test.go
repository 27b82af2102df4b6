package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/rogpeppe/go-internal/testscript"
	"github.com/spf13/pflag"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"

	"github.com/aggrun/aggrun/internal/tools/testsize"
	"github.com/aggrun/aggrun/pipeline/broker/embedded"
	"github.com/aggrun/aggrun/pipeline/worker/member"
)

var update = flag.Bool("update", false, "write what commands print into the scripts")

func TestMain(m *testing.M) {
	debug.SetGCPercent(130) // The brokers of the tests that wait for their turn hold about 300 MB, and 1,500 MB are allowed.
	testsize.Waiting()
	if os.Getenv("AGGRUN_TEST_BROKERS") == "" { // workers need not wait long for each other
		timing = member.Timing{Heartbeat: 200 * time.Millisecond, Discover: time.Second, MetadataMin: 50 * time.Millisecond, Schema: 100 * time.Millisecond}
	}
	programs := map[string]func(){"aggrun": main}
	for name, tool := range kafkaTools {
		programs[name] = asTool(tool)
	}
	testscript.Main(testsize.Suite{M: m, LongOnly: longOnly}, programs)
}

// TestScript runs testdata/script. Each script is named after its command. In a
// script, cluster starts an embedded cluster and sets the environment for it, clean
// checks that nothing is left on it, and EXAMPLES is the folder of examples. interrupt
// and terminate run a command until it has printed something, and then end it by the
// signal of Ctrl-C or by SIGTERM. The condition [long] holds if tests run at full size.
func TestScript(t *testing.T) {
	examples, err := filepath.Abs("../../examples")
	if err != nil {
		t.Fatal(err)
	}
	testscript.Run(t, testscript.Params{
		Dir:                 scriptsToRun(t),
		RequireExplicitExec: true,
		UpdateScripts:       *update,
		Setup: func(env *testscript.Env) error {
			env.Setenv("EXAMPLES", examples)
			return nil
		},
		Condition: func(name string) (bool, error) {
			if name != "long" {
				return false, fmt.Errorf("condition %q: want long", name)
			}
			return testsize.Long(), nil
		},
		Cmds: map[string]func(*testscript.TestScript, bool, []string){"call": call, "cluster": startCluster, "interrupt": told(os.Interrupt), "terminate": told(syscall.SIGTERM), "clean": clean, "bytes": writeBytes},
	})
}

// writeBytes is the command bytes FILE TEXT. The text may have Go's escapes, so the file need not be in UTF-8.
func writeBytes(ts *testscript.TestScript, _ bool, args []string) {
	text, err := strconv.Unquote(`"` + args[1] + `"`)
	ts.Check(err)
	ts.Check(os.WriteFile(ts.MkAbs(args[0]), []byte(text), 0o600))
}

func startCluster(ts *testscript.TestScript, _ bool, _ []string) {
	c, err := embedded.Start(embedded.Options{})
	ts.Check(err)
	ts.Defer(func() { ts.Check(c.Close()) })
	ts.Setenv("AGGRUN_BROKERS", strings.Join(c.Brokers(), ","))
	ts.Setenv("AGGRUN_SOURCE_REGISTRY", c.SourceRegistry())
	ts.Setenv("AGGRUN_SINK_REGISTRY", c.SinkRegistry())
}

// told returns the script command that runs a command, and sends it a signal once its
// output matches a pattern. The output is then in the files stdout and stderr.
func told(signal os.Signal) func(*testscript.TestScript, bool, []string) {
	return func(ts *testscript.TestScript, fails bool, args []string) { endBy(signal, ts, fails, args) }
}

func endBy(signal os.Signal, ts *testscript.TestScript, fails bool, args []string) {
	if len(args) < 2 {
		ts.Fatalf("want PATTERN COMMAND [ARGS...]")
	}
	pattern, err := regexp.Compile("(?m)" + args[0])
	ts.Check(err)
	var stdout, stderr buffer
	ctx, cancel := context.WithTimeout(context.Background(), patient)
	defer cancel()
	cmd := exec.CommandContext(ctx, args[1], args[2:]...)
	cmd.Dir, cmd.Stdout, cmd.Stderr, cmd.Env = ts.MkAbs("."), &stdout, &stderr, os.Environ()
	for _, name := range []string{"AGGRUN_BROKERS", "AGGRUN_SOURCE_REGISTRY", "AGGRUN_SINK_REGISTRY"} {
		cmd.Env = append(cmd.Env, name+"="+ts.Getenv(name))
	}
	ts.Check(cmd.Start())
	for ctx.Err() == nil && !pattern.MatchString(stdout.String()+stderr.String()) {
		time.Sleep(20 * time.Millisecond)
	}
	ts.Check(cmd.Process.Signal(signal))
	err = cmd.Wait()
	ts.Check(os.WriteFile(ts.MkAbs("stdout"), []byte(stdout.String()), 0o600))
	ts.Check(os.WriteFile(ts.MkAbs("stderr"), []byte(stderr.String()), 0o600))
	if ctx.Err() != nil || (err != nil) != fails {
		ts.Fatalf("%v, %v\n%s%s", ctx.Err(), err, stdout.String(), stderr.String())
	}
}

// clean fails if the cluster has a topic, a group or a subject. Soft-deleted subjects count too, except for those of
// a benchmark, which must not delete permanently.
func clean(ts *testscript.TestScript, _ bool, _ []string) {
	client, err := kgo.NewClient(kgo.SeedBrokers(ts.Getenv("AGGRUN_BROKERS")))
	ts.Check(err)
	defer client.Close()
	topics, err := kadm.NewClient(client).ListTopics(context.Background())
	ts.Check(err)
	groups, err := kadm.NewClient(client).ListGroups(context.Background())
	ts.Check(err)
	left := append(topics.Names(), groups.Groups()...)
	for _, url := range []string{"AGGRUN_SOURCE_REGISTRY", "AGGRUN_SINK_REGISTRY"} {
		registry, err := sr.NewClient(sr.URLs(ts.Getenv(url)))
		ts.Check(err)
		live, err := registry.Subjects(context.Background())
		ts.Check(err)
		all, err := registry.Subjects(sr.WithParams(context.Background(), sr.ShowDeleted))
		ts.Check(err)
		for _, subject := range all {
			if slices.Contains(live, subject) || !strings.HasPrefix(subject, "aggrun-bench-") {
				left = append(left, subject)
			}
		}
	}
	if len(left) > 0 {
		ts.Fatalf("still there: %q", left)
	}
}

// TestCommands checks that every command has a description, an example and a
// script.
func TestCommands(t *testing.T) {
	for _, c := range newRoot(streams{}).Commands() {
		if c.Short == "" || c.Long == "" || !strings.Contains(c.Example, "aggrun "+c.Name()) {
			t.Errorf("%s: want a line, and help with an example", c.Name())
		}
		if _, err := os.Stat(filepath.Join(scriptFolder, c.Name()+".txtar")); err != nil {
			t.Error(err)
		}
		c.Flags().VisitAll(func(f *pflag.Flag) {
			if f.Usage == "" {
				t.Errorf("%s --%s: want its use", c.Name(), f.Name)
			}
		})
	}
}

// TestHelpExamples checks that the examples in help can be typed at the root of
// this repository.
func TestHelpExamples(t *testing.T) {
	t.Chdir("../..")
	for _, c := range newRoot(streams{}).Commands() {
		for _, args := range typedLines(strings.ReplaceAll(c.Example, "\\\n", "")) {
			tryTyped(t, "aggrun help "+c.Name(), args)
		}
	}
}

// tryTyped checks a command line that a document shows. If it needs no Kafka, it must
// work. Otherwise its command, flags and examples must exist.
func tryTyped(t *testing.T, where string, args []string) {
	t.Helper()
	typed := where + ": aggrun " + strings.Join(args, " ")
	alone := []string{"vet", "acls", "functions", "schema", "help", "version", "completion"}
	if slices.Contains(alone, args[0]) && !slices.Contains(args, "topics") || slices.Contains(args, "--dry-run") {
		if o := released(unset, args...); o.code != 0 {
			t.Errorf("%s: %s", typed, o.stderr)
		}
		return
	}
	expectCommand(t, where, args)
	for _, word := range args {
		if _, err := os.Stat(word); err != nil && strings.HasPrefix(word, "examples/") {
			t.Errorf("%s: %v", typed, err)
		}
	}
}

// typedLines returns the command lines of aggrun in a text, without the parts for the
// shell.
func typedLines(text string) (lines [][]string) {
	for line := range strings.Lines(strings.ReplaceAll(text, "&& ", "\n")) {
		line, _, _ = strings.Cut(line, ">")
		line, _, _ = strings.Cut(line, "&")
		line, _, _ = strings.Cut(line, " | ")
		if words := strings.Fields(line); len(words) > 1 && words[0] == "aggrun" {
			lines = append(lines, words[1:])
		}
	}
	return lines
}

// TestExamples checks that docs/tutorial.md links to every example.
func TestExamples(t *testing.T) {
	index, err := os.ReadFile("../../docs/tutorial.md")
	if err != nil {
		t.Fatal(err)
	}
	files, err := filepath.Glob("../../examples/*")
	if err != nil || len(files) == 0 {
		t.Fatal("no examples", err)
	}
	for _, file := range files {
		if link := "(../examples/" + filepath.Base(file) + ")"; !strings.Contains(string(index), link) {
			t.Errorf("docs/tutorial.md does not link to %s", link)
		}
	}
}
