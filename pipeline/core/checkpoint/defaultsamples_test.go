package checkpoint_test

import (
	"slices"
	"testing"

	"github.com/aggrun/aggrun/pipeline/core/planner"
	"go.yaml.in/yaml/v3"
)

// Release 0.9.0 had the default min_sample_size: 2. If a spec without it had other hashes now, an open month would get a
// warning after the upgrade, and open sessions and spans would not survive it.
func TestDefaultMinSampleSizeKeepsTheHashesOfTheOldDefault(t *testing.T) {
	dir, _ := extractEdits(t)
	compile := func(settings string) *planner.Plan {
		var base baseSpec
		if err := yaml.Unmarshal([]byte("source: {topics: in-1}\ngroup_by: [site]\noperations: [stdev]\n"+settings), &base.Pipeline); err != nil {
			t.Fatal(err)
		}
		return compileEdited(t, dir, base, settingEdit{Set: "name", To: "p"})
	}
	for _, window := range []string{"window: 1s", "window: 1mo", "window: {session: 1h, max: 1d}"} {
		got := compile(window)
		want := compile(window + "\nmin_sample_size: 2\nsmall_sample: first_value")
		differs := slices.ContainsFunc(hashCells(want, got), func(cell string) bool { return cell != "" && cell != notStored })
		if differs || got.SnapshotLabel(sourceTopic) != want.SnapshotLabel(sourceTopic) {
			t.Errorf("%s: the hashes differ, in the columns of %s: %q", window, fieldsTable, hashCells(want, got))
		}
		if got.Shape(0).MinSample != want.Shape(0).MinSample {
			t.Errorf("%s: the snapshots keep other first values", window)
		}
	}
}
