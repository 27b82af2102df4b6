package checkpoint

import (
	"testing"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/windows/carry"
)

// A counter that is added to a window whose records have expired may continue from the wrong sample in later windows.
// The simulated months draw this case too rarely to rely on them.
func TestAddedCounterGivesLaterWindowsAWarning(t *testing.T) {
	var r Rules
	r.Windows = stream.Windows{Size: 10, Advance: 10}
	r.Carry.Mark = 1
	r.Carry.LeadIn.Reach = 1000
	for _, isAdded := range []bool{true, false} {
		pos := Position{Offset: 5, commit: &foundCommit{}}
		pos.commit.Largest = 100
		pos.Lacks = Lacks{Added: isAdded, Columns: make([]carry.Name, 1)}
		r.warnOfSeries(&pos, stream.None, 200)
		if hasWarning := pos.Checkpoint.Sections[SectionWarnings] != ""; hasWarning != isAdded {
			t.Errorf("this version has added the counter: %v; there is a warning: %v", isAdded, hasWarning)
		}
	}
}
