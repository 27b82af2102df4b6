package main

import (
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// TestExamplesAreTested checks that every example has tests, and that a script runs them.
func TestExamplesAreTested(t *testing.T) {
	script, err := os.ReadFile("testdata/script/examples.txtar")
	if err != nil {
		t.Fatal(err)
	}
	folders, err := filepath.Glob("../../examples/*")
	if err != nil || len(folders) == 0 {
		t.Fatal("no examples", err)
	}
	for _, folder := range folders {
		name := filepath.Base(folder)
		if name == "config-repo" { // a whole repository, whose workflows run its tests
			continue
		}
		if _, err := os.Stat(filepath.Join(folder, "tests.yaml")); err != nil {
			t.Errorf("example %s has no tests: %v", name, err)
		}
		if line := "exec aggrun test -f $EXAMPLES/" + name; !strings.Contains(string(script), "\n"+line+"\n") {
			t.Errorf("examples.txtar lacks the line: %s", line)
		}
	}
}

// doubtsExpression matches what aggrun says about an expression that may not be what its author meant.
var doubtsExpression = regexp.MustCompile(`setting-ignored|operand-missing|do not match the spec`)

// stdoutOf runs a command that has to succeed without doubting an expression, and returns its standard output.
func stdoutOf(t *testing.T, args ...string) string {
	t.Helper()
	var stdout, stderr buffer
	code := execute(t.Context(), args, streams{out: &stdout, err: &stderr, env: unset})
	if code != 0 || doubtsExpression.MatchString(stderr.String()) {
		t.Fatalf("aggrun %s: exit code %d\n%s%s", strings.Join(args, " "), code, stdout.String(), stderr.String())
	}
	return stdout.String()
}

// saveShown writes a block of a page to a temporary file, and returns the path of that file.
func saveShown(t *testing.T, name, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// TestExamplesAreNotDoubted runs eval on the records of each topic of each example. People copy the examples, so aggrun
// must not doubt their expressions.
func TestExamplesAreNotDoubted(t *testing.T) {
	t.Parallel()
	inputs, err := filepath.Glob("../../examples/*/input.jsonl")
	if err != nil {
		t.Fatal(err)
	}
	evaluated := 0
	for _, input := range inputs {
		for topic, lines := range valuesByTopic(t, input) {
			path := filepath.Join(t.TempDir(), "lines")
			if err := os.WriteFile(path, []byte(lines), 0o600); err != nil {
				t.Fatal(err)
			}
			var stdout, stderr buffer
			args := []string{"eval", "-f", filepath.Dir(input), "--topic", topic, "--timestamp", "2026-01-01", path}
			// eval refuses a few topics, such as those that only declare spans, but it has checked the spec by then.
			if execute(t.Context(), args, streams{out: &stdout, err: &stderr, env: unset}) == 0 {
				evaluated++
			} else {
				t.Logf("%s, topic %s: %s", input, topic, stderr.String())
			}
			if doubtsExpression.MatchString(stderr.String()) {
				t.Errorf("%s, topic %s: %s", input, topic, stderr.String())
			}
		}
	}
	if evaluated <= len(inputs)/2 {
		t.Errorf("only %d topics of %d examples were evaluated", evaluated, len(inputs))
	}
}

// valuesByTopic returns the values of the records in an example's input, as lines for eval.
func valuesByTopic(t *testing.T, input string) map[string]string {
	t.Helper()
	data, err := os.ReadFile(input)
	if err != nil {
		t.Fatal(err)
	}
	lines := map[string]string{}
	for line := range strings.Lines(string(data)) {
		var record struct {
			Topic string
			Value json.RawMessage
		}
		if err := json.Unmarshal([]byte(line), &record); err != nil {
			t.Fatalf("%s: %v", input, err)
		}
		text := string(record.Value)
		_ = json.Unmarshal(record.Value, &text) // A string is the text of the record, and other values stay as they are.
		lines[record.Topic] += strings.TrimSuffix(text, "\n") + "\n"
	}
	return lines
}
