//go:build unix

package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestRecordKeepsThePeakAndTheFailure(t *testing.T) {
	path := filepath.Join(t.TempDir(), "peaks")
	// The shell stands for a test that fails after a child has filled 50 MB.
	err := record(path, []string{"sh", "-c", "dd if=/dev/zero of=/dev/null bs=50000000 count=1 2>/dev/null; exit 3"})
	if fmt.Sprint(err) != "exit status 3" {
		t.Errorf("got the error %v, want that of the test", err)
	}
	line, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	var peak int
	if _, err := fmt.Sscan(string(line), &peak); err != nil || peak < 45 || peak > 200 {
		t.Errorf("got %q, want about 50 MB", line)
	}
}

func TestJudge(t *testing.T) {
	f := func(peaks, wantOutput, wantError string) {
		t.Helper()
		var out strings.Builder
		err := judge(&out, peaks)
		if out.String() != wantOutput || fmt.Sprint(err) != wantError {
			t.Errorf("%q: got %q and %v, want %q and %s", peaks, &out, err, wantOutput, wantError)
		}
	}
	f("20 /a\n1500 /b c\n", "peak memory  1500 MB  /b c\n", "<nil>")
	f("1501 /a\n20 /b\n", "peak memory  1501 MB  /a\n", "the tests in /a need 1501 MB, and at most 1500 MB are allowed")
	f("", "", "no test process was measured")
}
