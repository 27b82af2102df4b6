package backfill

import (
	"testing"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
)

// The hash is stored in the header of results, so it must not change.
func TestStoredTopics(t *testing.T) {
	got := hashOfTopics([]string{"b", "a"}, map[string]checkpoint.TopicMark{"a": 7})
	if want := "de3e0646"; string(got) != want {
		t.Errorf("the hash is %s, want %s", got, want)
	}
}
