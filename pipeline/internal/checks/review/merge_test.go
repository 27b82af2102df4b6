package review

import (
	"fmt"
	"slices"
	"testing"

	"github.com/aggrun/aggrun/internal/finding"
)

func TestManyTopicsGiveOneFinding(t *testing.T) {
	c := &change{}
	for i := range 10_000 {
		topic := fmt.Sprintf("t%04d", i)
		c.state = append(c.state, finding.New(finding.SchemaForeign, "Topic %s is odd.", topic).On(topic))
	}
	c.state = append(c.state, finding.New(finding.SinkShared, "A.").On("a"), finding.New(finding.SinkShared, "B.").On("b"))
	r := &review{changes: []*change{c}}
	const want = "[warning[schema-foreign]: Topic t0000 is odd. There are 10,000 topics like this, including t0000, " +
		"t0001, t0002. warning[sink-shared]: A. warning[sink-shared]: B.]"
	if got := fmt.Sprint(r.report().Findings); got != want {
		t.Errorf("got %.500s", got)
	}

	// The only topic that the base does not have must still fail --strict.
	c.demote(among(slices.Clone(c.state[1:])))
	if got := r.report().Findings; len(got) != 4 || got[0].String() != "warning[schema-foreign]: Topic t0000 is odd." {
		t.Errorf("got %.500s", fmt.Sprint(got))
	}
}
