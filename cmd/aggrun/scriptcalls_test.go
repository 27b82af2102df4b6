package main

import (
	"context"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/aggrun/aggrun/internal/tools/testsize"
)

// This file runs most commands of the scripts in the test's own process. To start a process and to
// compile schema.cue in it costs ten times as much as a typical command. At full size, each command
// has its process.

const scriptFolder = "testdata/script"

// brief matches the lines whose command ends at once. Only one such command runs at a time, so those
// that wait keep their process. So does help, whose order main sets.
var brief = regexp.MustCompile(`^((?:! )?)exec aggrun ((?:acls|eval|functions|import|init|init-example|list|plan|reset|schema|test|vet|run .*--dry-run)(?: [^&]*)?)$`)

// refused matches the lines with other commands that have to fail, which they nearly all do at once.
var refused = regexp.MustCompile(`^(! )exec aggrun ((?:backfill|bench|produce|run|tail) [^&]*)$`)

// scriptsToRun returns the folder of the scripts, or that of copies that call brief commands. Their
// lines have the same numbers.
func scriptsToRun(t *testing.T) string {
	t.Helper()
	if testsize.Long() || *update {
		return scriptFolder
	}
	paths, err := filepath.Glob(filepath.Join(scriptFolder, "*.txtar"))
	if err != nil {
		t.Fatal(err)
	}
	copies := t.TempDir()
	for _, path := range paths {
		text, err := os.ReadFile(path)
		if err == nil {
			err = os.WriteFile(filepath.Join(copies, filepath.Base(path)), []byte(withCalls(string(text))), 0o600)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	return copies
}

func withCalls(script string) string {
	lines := strings.Split(script, "\n")
	for i := 0; i < len(lines) && !strings.HasPrefix(lines[i], "-- "); i++ {
		if i == 0 || !strings.HasPrefix(lines[i-1], "stdin ") {
			lines[i] = brief.ReplaceAllString(lines[i], "${1}call $2")
			lines[i] = refused.ReplaceAllString(lines[i], "${1}call $2")
		}
	}
	return strings.Join(lines, "\n")
}

// currentFolder is held by the script whose folder is that of the process. No other test runs beside
// TestScript, and the other commands of scripts use absolute paths.
var currentFolder sync.Mutex

// call is the script command that does what exec aggrun does, in this process.
func call(ts *testscript.TestScript, fails bool, args []string) {
	currentFolder.Lock()
	defer currentFolder.Unlock()
	before, err := os.Getwd()
	ts.Check(err)
	ts.Check(os.Chdir(ts.MkAbs(".")))
	defer func() { ts.Check(os.Chdir(before)) }()
	ctx, cancel := context.WithTimeout(context.Background(), patient)
	defer cancel()
	env := func(name string) (string, bool) { return ts.Getenv(name), ts.Getenv(name) != "" }
	var stdout, stderr buffer
	code := execute(ctx, args, streams{out: &stdout, err: &stderr, env: env})
	_, _ = ts.Stdout().Write([]byte(stdout.String()))
	_, _ = ts.Stderr().Write([]byte(stderr.String()))
	if (code != 0) != fails {
		ts.Fatalf("exit code %d", code)
	}
}
