package stream

import "testing"

// A spec has to accept the range of a schema's leaf, so every bound is a number and nested ranges stay small.
func TestRangeOfArraysOfUnknownLength(t *testing.T) {
	leaf := Leaf{Steps: []Step{{Key: "a"}}}
	for _, want := range []string{"a[0:8]", "a[0:8][0:8]", "a[0:8][0:8][0:1]", "a[0:8][0:8][0:1][0:1]"} {
		leaf.Steps = append(leaf.Steps, Step{Array: true})
		if got := leaf.Range(); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
