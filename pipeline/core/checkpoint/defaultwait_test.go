package checkpoint_test

import (
	"slices"
	"testing"

	"github.com/aggrun/aggrun/pipeline/core/planner"
	"go.yaml.in/yaml/v3"
)

// Release 0.9.0 had the defaults grace: 1s and idle: 10s. If a spec that sets neither had other hashes now, the upgrade
// would count as a change of the spec, which open sessions and spans do not survive.
func TestDefaultWaitKeepsTheHashesOfTheOldDefaults(t *testing.T) {
	dir, _ := extractEdits(t)
	f := func(name, settings string) {
		t.Run(name, func(t *testing.T) {
			const common = "source: {topics: in-1, unique: {by: [id], within: 1h}}\ngroup_by: [site]\n"
			var unset, old baseSpec
			if err := yaml.Unmarshal([]byte(common+settings), &unset.Pipeline); err != nil {
				t.Fatal(err)
			}
			if err := yaml.Unmarshal([]byte(common+settings+"\nidle: 10s"), &old.Pipeline); err != nil {
				t.Fatal(err)
			}
			got := compileEdited(t, dir, unset, settingEdit{Set: "name", To: "p"})
			want := compileEdited(t, dir, old, settingEdit{Set: "window.grace", To: "1s"})
			for i, size := range got.Sizes() {
				compareHashes(t, size, want.Sizes()[i])
			}
		})
	}
	f("short windows", "window: {size: 1s}\noperations: [mean]")
	f("hopping windows", "window: {size: 1h, advance: 10m}\noperations: [mean]")
	f("rollups", "window: {size: 1s}\nrollups: [5s, 1m, 1d]\noperations: [mean]\nsink: {topic: 'out-{size}'}")
	f("months of counters", "window: {size: 1mo, timezone: Europe/Berlin}\naggregates: {used: increase(v)}")
	f("short sessions", "window: {session: 5s}\noperations: [mean]")
	f("long sessions", "window: {session: 1h, max: 1d}\noperations: [mean]")
	f("spans", "window: {from: {topic: runs}, start: {field: from}, end: {field: to}}\noperations: [mean]")
}

// compareHashes compares one window size under the default wait with the same size under the old defaults.
func compareHashes(t *testing.T, got, want *planner.Plan) {
	t.Helper()
	length := got.Spec.Window.Length()
	if got.Grace <= want.Grace || got.Idle <= want.Idle {
		t.Errorf("%s: the defaults wait no longer than the old ones", length)
	}
	cells := hashCells(want, got)
	if slices.ContainsFunc(cells, func(cell string) bool { return cell != "" && cell != notStored }) {
		t.Errorf("%s: the hashes differ, in the columns of %s: %q", length, fieldsTable, cells)
	}
	if got.Fingerprint != want.Fingerprint || got.SnapshotLabel(sourceTopic) != want.SnapshotLabel(sourceTopic) {
		t.Errorf("%s: the fingerprint or the label of snapshots differs", length)
	}
}
