package faults

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/internal/mutant"
)

// TestMutants checks that each mutant of the client still applies: its text is in the
// code once. With AGGRUN_MUTANTS=1, each mutant replaces the code in turn, and has to
// be caught: by the test that it names, or by some seeds if it names none.
func TestMutants(t *testing.T) {
	for _, m := range mutant.All(t, "../../..", "testdata/mutants/client", 6) {
		what, by, _ := strings.Cut(m.Comment, "\nTest: ")
		test, says, _ := strings.Cut(by, "\nSays: ")
		if (test == "") != (says == "") {
			t.Fatalf("%s: wants both lines, Test and Says, or none", m.Name)
		}
		if os.Getenv("AGGRUN_MUTANTS") == "1" {
			t.Run(m.Name, bug{m, what, test, says}.mustBeCaught)
		}
	}
}

// bug is a mutant of the client. Separate lines of its comment name the test that catches it,
// and what that test then says.
type bug struct {
	mutant.Mutant
	what, test, says string
}

// seeds is the number of seeds that are played with a mutant that names no test. wanted
// is the number of them that have to fail: a single one might fail for another reason,
// such as a busy machine.
const seeds, wanted = 40, 3

var (
	caught = regexp.MustCompile(`seeds with violations +(\d+)`)
	first  = regexp.MustCompile(`seed \d+: \d+ violations`)
)

func (m bug) mustBeCaught(t *testing.T) {
	start := time.Now()
	var by, text string
	if m.test != "" {
		out := m.play(t, "-run=^"+m.test+"$", "..")
		i := bytes.Index(out, []byte("--- FAIL: "+m.test))
		if i < 0 || !bytes.Contains(out[i:], []byte(m.says)) {
			t.Fatalf("%s\nwas not caught by %s, which should say %q:\n%s", m.what, m.test, m.says, out)
		}
		by, text = m.test, m.says
	} else {
		out := m.play(t, "-run=^TestFaults$", ".")
		n := 0
		if found := caught.FindSubmatch(out); found != nil {
			n, _ = strconv.Atoi(string(found[1]))
		}
		if n < wanted {
			t.Fatalf("%s\nwas caught by %d seeds, which may be chance:\n%s", m.what, n, out)
		}
		by, text = fmt.Sprintf("%d seeds", n), string(first.Find(out))
	}
	fmt.Printf("%-18s %4.0fs  by %-32s %s\n%20s%s\n", m.Name, time.Since(start).Seconds(), by, m.what, "", text)
}

// play runs tests with the mutant's files in place of the code, and returns what they
// print.
func (m bug) play(t *testing.T, args ...string) []byte {
	cmd := exec.Command("go", append([]string{"test", "-count=1", "-timeout=20m", m.Overlay(t)}, args...)...)
	cmd.Env = append(os.Environ(), "AGGRUN_MUTANTS=", "AGGRUN_TEST_LONG=1", "AGGRUN_SEEDS="+strconv.Itoa(seeds), "TMPDIR="+t.TempDir())
	out, err := cmd.CombinedOutput()
	if err == nil {
		t.Fatalf("%s\nwas not caught:\n%s", m.what, out)
	}
	return out
}
