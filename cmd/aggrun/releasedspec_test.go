package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"testing"

	"github.com/aggrun/aggrun/spec"
)

// TestReleasedSpec checks that a spec with every field and choice of the release is
// valid, and has the same meaning. The exceptions are the defaults of grace, idle,
// max_groups and min_sample_size, and that a larger min_sample_size needs small_sample.
// CHANGELOG.md has their upgrade steps.
func TestReleasedSpec(t *testing.T) {
	adviseOnBreak(t)
	for _, name := range []string{"spec", "kinds", "updates", "lookups", "exports", "export-name", "expect", "dates", "arrays", "token", "kerberos", "msk", "plain", "scram"} {
		checkReleasedSpec(t, "testdata/released/"+name)
	}
}

// TestReleasedTests checks that the fields of a spec's tests have the same meaning.
func TestReleasedTests(t *testing.T) {
	adviseOnBreak(t)
	for _, name := range []string{"kinds.yaml", "updates.yaml", "lookups.yaml", "exports.yaml", "expect.yaml", "dates.yaml", "arrays.yaml"} {
		var out buffer
		code := execute(t.Context(), []string{"test", "-f", "testdata/released/" + name}, streams{out: &out, err: &out, env: unset})
		if code != 0 {
			t.Errorf("%s: exit code %d\n%s", name, code, &out)
		}
	}
}

// checkReleasedSpec compares what is read from name.yaml with name.json.
func checkReleasedSpec(t *testing.T, name string) {
	t.Helper()
	path := name + ".yaml"
	if o := released(unset, "vet", "-f", path); o.code != 0 {
		t.Errorf("exit code %d\n%s", o.code, o.stderr)
	}
	loaded, err := spec.Load([]string{path}, spec.Options{})
	if err != nil {
		t.Fatal(err)
	}
	text, err := json.Marshal(loaded)
	if err != nil {
		t.Fatal(err)
	}
	recorded, err := os.ReadFile(name + ".json")
	if err != nil {
		t.Fatal(err)
	}
	var got, want any
	if err := errors.Join(json.Unmarshal(text, &got), json.Unmarshal(recorded, &want)); err != nil {
		t.Fatal(err)
	}
	checkContains(t, "spec", got, want)
}

// checkContains checks that got has everything in want. It may have more fields.
func checkContains(t *testing.T, path string, got, want any) {
	t.Helper()
	switch want := want.(type) {
	case map[string]any:
		fields, _ := got.(map[string]any)
		for _, name := range slices.Sorted(maps.Keys(want)) {
			checkContains(t, path+"."+name, fields[name], want[name])
		}
	case []any:
		items, _ := got.([]any)
		if len(items) != len(want) {
			t.Errorf("%s has %d items, and had %d", path, len(items), len(want))
			return
		}
		for i := range want {
			checkContains(t, fmt.Sprintf("%s[%d]", path, i), items[i], want[i])
		}
	default:
		if got != want {
			t.Errorf("%s is %v, and was %v", path, got, want)
		}
	}
}
