package explain

import (
	"path/filepath"
	"testing"

	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/spec"
)

// Without the plan for groups, explain would silently name all bad records only by their positions.
func TestExamplesHavePlansForGroups(t *testing.T) {
	paths, _ := filepath.Glob("../../../examples/*/pipeline.*")
	if len(paths) == 0 {
		t.Fatal("there are no examples")
	}
	for _, path := range paths {
		loaded, err := spec.Load([]string{path}, spec.Options{})
		if err != nil {
			t.Fatal(err)
		}
		for _, p := range loaded.Pipelines {
			plan, err := planner.Compile(p, planner.Options{})
			if err == nil {
				_, err = plan.GroupsAlone()
			}
			if err != nil {
				t.Errorf("%s: %v", path, err)
			}
		}
	}
}
