package checkpoint_test

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/spec"
)

// unicode.txt was computed with Go 1.26, which has the tables of Unicode 15. Never change a line.
func TestStoredHashesDoNotDependOnTheVersionOfUnicode(t *testing.T) {
	released, err := os.ReadFile("testdata/hashes/unicode.txt")
	if err != nil {
		t.Fatal(err)
	}
	s, err := spec.Load([]string{"testdata/hashes/unicode.yaml"}, spec.Options{})
	if err != nil {
		t.Fatal(err)
	}
	var got strings.Builder
	for _, p := range s.Pipelines {
		plan, err := planner.Compile(p, planner.Options{})
		if err != nil {
			t.Fatal(err)
		}
		source := plan.Sources[0]
		fmt.Fprintf(&got, "%s fingerprint %v settings %08x carry %08x snapshot %016x backfill %08x identity %08x basis %08x unique %08x\n",
			p.Name, plan.Fingerprint.WithRollups(p), plan.Settings, plan.CarryMark, plan.SnapshotLabel("a"),
			plan.Fingerprint.ResultVersion(p.Sink), plan.Identity("a"), source.Basis, source.Unique.Label)
	}
	if want := string(released); got.String() != want {
		t.Errorf("got\n%swant\n%s", &got, want)
	}
}
