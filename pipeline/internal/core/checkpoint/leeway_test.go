package checkpoint

import (
	"slices"
	"testing"

	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
)

// A producer with a fast clock has lengthened the leeway. If a change of time dropped that, the replay of its records
// would make those of all other producers late.
func TestLeewaysOutlastAChangeOfTime(t *testing.T) {
	var c Checkpoint
	c.Sections[SectionSessions] = Sessions{Changes: []Change{{From: 3, Floor: 90e9, Leeway: 127e9}}}.Encode()
	const otherTimes = true
	sessionKind{}.lookBack(&c, stream.None, otherTimes)
	want := []Change{{From: 3, Floor: stream.None, Leeway: 127e9}}
	if got := SessionsOf(&c).Changes; !slices.Equal(got, want) {
		t.Errorf("the changes are %+v, want %+v", got, want)
	}
}
