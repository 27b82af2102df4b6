package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"time"
)

// catch builds the tests with the mutant in place of the code, and returns the evidence of the first
// attempt that catches it. Each attempt may take as long as timeout.
func (h hunt) catch(ctx context.Context, m mutant, timeout time.Duration) (string, error) {
	dir, err := os.MkdirTemp("", "mutant-")
	if err != nil {
		return "", err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	program, err := h.build(ctx, m, dir)
	if err != nil {
		return "", err
	}
	for _, a := range h.attempts {
		cmd := exec.CommandContext(ctx, program, "-test.failfast", "-test.timeout="+timeout.String(), "-test.run=^("+a.tests+")$")
		cmd.Dir = h.pkg
		cmd.Env = append(os.Environ(), "AGGRUN_TEST_LONG=1", "AGGRUN_JUDGES_ONLY=1", "TMPDIR="+dir)
		cmd.Env = append(cmd.Env, a.env...)
		if out, err := cmd.CombinedOutput(); err != nil {
			return a.verdict(out, err)
		}
	}
	return "", errors.New("not caught: the tests pass")
}

// quickCompile leaves out inlining and debug information, because most mutants take far longer to compile than to catch.
// A test that counts allocations may fail without inlining, so no mutant should name one.
const quickCompile = "-gcflags=./...=-l -dwarf=false"

func (h hunt) build(ctx context.Context, m mutant, dir string) (program string, err error) {
	overlay, err := m.overlay(dir)
	if err != nil {
		return "", err
	}
	program = filepath.Join(dir, "test.exe") // Windows needs the extension, and others ignore it
	cmd := exec.CommandContext(ctx, "go", "test", "-c", "-vet=off", quickCompile, "-ldflags=-s -w", "-tags="+h.tags, overlay, "-o="+program, "./"+h.pkg)
	if out, err := cmd.CombinedOutput(); err != nil {
		return "", fmt.Errorf("not caught: it does not compile (%w):\n%s", err, out)
	}
	return program, nil
}

// verdict reads the output of tests that did not pass. Tests that report a failure exit with 1. A
// timeout or a crash exits with 2, and a process that was killed has no code.
func (a attempt) verdict(out []byte, failure error) (string, error) {
	var exit *exec.ExitError
	switch evidence := a.evidence.Find(out); {
	case bytes.Contains(out, []byte("panic: test timed out")):
		return "", fmt.Errorf("not caught: %s timed out:\n%s", a.tests, out)
	case !errors.As(failure, &exit) || exit.ExitCode() != 1:
		return "", fmt.Errorf("not caught: %s did not finish (%w):\n%s", a.tests, failure, out)
	case evidence == nil:
		return "", fmt.Errorf("not caught: %s failed, but did not print %s:\n%s", a.tests, a.evidence, out)
	default:
		return fmt.Sprintf("%s: %s", a.tests, evidence), nil
	}
}
