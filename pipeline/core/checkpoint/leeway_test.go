package checkpoint

import (
	"slices"
	"testing"

	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// A producer with a fast clock has lengthened the leeway. If a change of time dropped that, the replay of its records
// would make those of all other producers late. A leeway that is shorter than the new grace has to grow.
func TestLeewaysOutlastAChangeOfTime(t *testing.T) {
	var c Checkpoint
	c.Sections[SectionSessions] = Sessions{Changes: []Change{{Leeway: 5e9}, {From: 3, Floor: 90e9, Leeway: 127e9}}}.Encode()
	const grace = 60e9
	const otherTimes = true
	sessionKind{}.lookBack(&c, stream.None, grace, otherTimes)
	want := []Change{{Floor: stream.None, Leeway: grace}, {From: 3, Floor: stream.None, Leeway: 127e9}}
	if got := c.Sessions().Changes; !slices.Equal(got, want) {
		t.Errorf("the changes are %+v, want %+v", got, want)
	}
}
