package planner_test

import (
	"slices"
	"testing"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
)

// asked is a schema that counts how often its fields are asked for.
type asked struct {
	known
	times int
}

func (a *asked) Fields() []stream.Field {
	a.times++
	return a.known.Fields()
}

func TestCoverageFollowsTheSchema(t *testing.T) {
	plan := testkit.Parsed(t, "pipelines: {p: {source: {topics: [in]}, window: 1s, operations: [sum]}}")
	first, second := &asked{known: schemaOf(t, "a:double")}, &asked{known: schemaOf(t, "b:double", "c:"+floats)}
	c := plan.NewCoverage(0)
	for _, schema := range []*asked{first, first, first, second, second} {
		c.Add(schema.Leaves(nil), schema)
	}
	if first.times != 1 || second.times != 1 {
		t.Errorf("the schemas were taken apart %d and %d times, want once each", first.times, second.times)
	}
	if left := plan.Selection(0, first, second).Left; len(left) != 1 || !slices.Equal(left, plan.Selection(0, second).Left) {
		t.Errorf("%q are left out, want only the array", left)
	}
}
