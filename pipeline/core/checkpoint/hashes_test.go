package checkpoint_test

import (
	"fmt"
	"hash/fnv"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/internal/specfields"
	"github.com/aggrun/aggrun/internal/specfields/fieldstest"
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/spec"
)

// The release 6e330b6d has computed released.txt. With another hash, an upgrade would count as a change of the
// spec, and could cost open windows. So never change a line. Only the mark for corrected counters may differ.
func TestStoredHashesAreThoseOfTheRelease(t *testing.T) {
	released, err := os.ReadFile("testdata/hashes/released.txt")
	if err != nil {
		t.Fatal(err)
	}
	s, err := spec.Load([]string{"testdata/hashes/pipelines.yaml"}, spec.Options{})
	if err != nil {
		t.Fatal(err)
	}
	var got strings.Builder
	for _, p := range s.Pipelines {
		if !specfields.SetsMaxGroups(p) { // The default has risen since, which maxgroups.go recognizes as an upgrade.
			p.MaxGroups = specfields.FormerMaxGroups
		}
		plan, err := planner.Compile(p, planner.Options{})
		if err != nil {
			t.Fatal(err)
		}
		for _, size := range plan.Sizes() {
			fingerprint, label := size.Fingerprint, size.SnapshotLabel("a")
			if p.Name == "calendar" { // it has a counter
				fingerprint[3] ^= 0x85ebca6b
				label = size.LabelUnder("a", fingerprint)
				if changed := size.Fingerprint.Changed(fingerprint); !slices.Equal(changed, []string{checkpoint.OtherRelease}) {
					t.Errorf("the upgrade changes %q", changed)
				}
			}
			fmt.Fprintf(&got, "%s %s fingerprint %v settings %08x start %08x carry %08x snapshot %016x backfill %08x\n", p.Name, size.Spec.Window.Length(),
				fingerprint, size.Settings, size.Start, size.CarryMark, label, fingerprint.ResultVersion(size.Spec.Sink))
		}
	}
	if want := strings.ReplaceAll(string(released), "\r", ""); got.String() != want {
		t.Errorf("got\n%swant\n%s", &got, want)
	}
}

// What a worker does after a change follows from the table of fields, by the names of the hashes that differ.
func TestEachFieldChangesTheHashOfItsRow(t *testing.T) {
	for _, e := range fieldstest.Edits() {
		changes := specfields.Changes(e.Old, e.Next)
		if len(changes) == 0 {
			t.Fatalf("%s has no row", e.Field)
		}
		row := changes[0].Field
		old, next := checkpoint.FingerprintOf(e.Old), checkpoint.FingerprintOf(e.Next)
		differ := slices.Concat(old.WithRollups(e.Old).Changed(next.WithRollups(e.Next)), checkpoint.SettingsOf(e.Old).Changed(checkpoint.SettingsOf(e.Next)))
		if checkpoint.MarkOfStart(e.Old.Start) != checkpoint.MarkOfStart(e.Next.Start) {
			differ = append(differ, specfields.HashStart)
		}
		if got := slices.DeleteFunc(differ, func(hash string) bool { return hash == row.Further.Hash }); strings.Join(got, "; ") != row.Hash {
			t.Errorf("%s changes the hashes %q, but its row says %q", e.Field, got, row.Hash)
		}
		otherResults, was, is := false, e.Old.Sizes(), e.Next.Sizes()
		for i := range min(len(was), len(is)) {
			otherResults = otherResults || old.ResultVersion(was[i].Sink) != next.ResultVersion(is[i].Sink)
		}
		if want := old != next || row.Effect == specfields.Encoding; otherResults != want {
			t.Errorf("%s changes the version of results: %t, want %t", e.Field, otherResults, want)
		}
	}
}

// Members of a group compare this hash. The release 6e330b6d made it of the Go syntax of a Rollup, which had no SinkName and no Table.
func TestHashOfRollupsIsThatOfTheRelease(t *testing.T) {
	p, h := spec.Pipeline{Rollups: []spec.Rollup{{Name: "1mo", Size: 2678400e9, Unit: spec.UnitMonth, Sink: "{topic}-1mo"}}}, fnv.New32a()
	fmt.Fprintln(h, strings.Replace(fmt.Sprintf("%#v", p.Rollups[0]), `, SinkName:"", Table:""`, "", 1))
	if got := (checkpoint.Fingerprint{}).WithRollups(p); !slices.Contains(got[:], h.Sum32()) {
		t.Errorf("got %v, want %08x in it", got, h.Sum32())
	}
}
