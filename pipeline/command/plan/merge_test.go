package plan

import (
	"fmt"
	"slices"
	"testing"

	"github.com/aggrun/aggrun/internal/report/finding"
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

func TestOnlyFindingsThatSayTheSameAreMerged(t *testing.T) {
	topics := []string{"a", "dome", "mast", "site.wind", "t5", "roof"}
	fields := []string{"x", "y", "value0", "value1", "speed", "time"}
	var different, alike change
	for i, topic := range topics {
		different.state = append(different.state, finding.New(finding.SchemaForeign, "Topic %s lacks field %s.", topic, fields[i]).On(topic))
		alike.state = append(alike.state, finding.New(finding.SchemaForeign,
			"Schema %d of subject %s-aggregated-value does not suit topic %s.", 7*i, topic, topic).On(topic))
	}
	if got := (&review{changes: []*change{&different}}).report().Findings; len(got) != len(topics) {
		t.Errorf("got %v", got)
	}
	got := (&review{changes: []*change{&alike}}).report().Findings
	if len(got) != 1 || len(got[0].Attrs) != 2 || len(got[0].Attrs[1].([]string)) != len(topics) {
		t.Errorf("got %v with the attributes %v", got, got[0].Attrs)
	}
}

func TestMoreThanFiveFindingsAreMerged(t *testing.T) {
	about := func(n int) []finding.Finding {
		c := &change{}
		for i := range n {
			f := finding.New(finding.SchemaForeign, "Field f%d is odd.", i)
			f.Part = fmt.Sprint("field f", i)
			c.state = append(c.state, f)
		}
		return (&review{changes: []*change{c}}).report().Findings
	}
	if got := about(5); len(got) != 5 {
		t.Errorf("got %v", got)
	}
	const want = "Field f0 is odd. There are 6 cases like this, including field f0, field f1, field f2."
	if got := about(6); len(got) != 1 || got[0].Message != want || got[0].Attrs != nil {
		t.Errorf("got %v", got)
	}
}
