//go:build sqlite

package sqlcheck

import (
	"os"
	"os/exec"
	"regexp"
	"testing"

	"github.com/aggrun/aggrun/internal/mutant"
)

var differ = regexp.MustCompile(`\d+ cases .* [1-9]\d* differ`)

// TestMutants checks that the comparison finds seeded bugs of the language.
func TestMutants(t *testing.T) {
	for _, m := range mutant.All(t, "../../..", "testdata/mutants/expressions", 1) {
		cmd := exec.CommandContext(t.Context(), "go", "test", "-count=1", "-vet=off", "-tags=sqlite", m.Overlay(t), "-run=^TestAgainstSQLite$", ".")
		cmd.Env = append(os.Environ(), "AGGRUN_SEEDS=2000")
		out, _ := cmd.CombinedOutput() // it has to fail, and for this reason
		if !differ.Match(out) {
			t.Errorf("%s: %s\nwas not caught:\n%s", m.Name, m.Comment, out)
		}
		t.Logf("%s: %s", m.Name, differ.Find(out))
	}
}
