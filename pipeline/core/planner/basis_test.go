package planner_test

import (
	"strings"
	"testing"

	"github.com/aggrun/aggrun/pipeline/verify/testkit"
)

// The hash is stored in commits. If it changed, an upgrade would keep all earlier windows from being revised.
func TestStoredBases(t *testing.T) {
	const text = `pipelines: {p: {source: {topics: a, format: json, time: t, where: "x > 0", unique: n}, group_by: id, window: 1h, operations: sum, updates: {revise: 2d}}}`
	const stored = 4286258931
	basis := func(old, changed string) uint32 {
		return testkit.Parsed(t, strings.Replace(text, old, changed, 1)).Sources[0].Basis
	}
	for _, same := range [][2]string{{"", ""}, {"x > 0", "(x)>0"}, {"1h", "60m"}, {"sum", "max"}, {"2d", "9d"}, {"topics: a", "topics: b"}} {
		if got := basis(same[0], same[1]); got != stored {
			t.Errorf("with %q for %q the basis is %d, want %d", same[1], same[0], got, stored)
		}
	}
	for _, other := range [][2]string{{"x > 0", "x > 1"}, {"1h", "2h"}, {"time: t", "time: u"}, {"unique: n", "unique: m"}, {"group_by: id", "group_by: site"}} {
		if basis(other[0], other[1]) == stored {
			t.Errorf("%q has the basis of %q", other[1], other[0])
		}
	}
}
