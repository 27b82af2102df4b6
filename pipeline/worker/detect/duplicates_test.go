package detect

import (
	"testing"
	"time"

	"github.com/aggrun/aggrun/internal/report/problems"
	"github.com/aggrun/aggrun/pipeline/core/engine"
)

func TestUncheckedRowsAreCountedByEpisode(t *testing.T) {
	var d Duplicates
	check := func(after time.Duration, rows int64, want ...string) {
		t.Helper()
		wantFindings(t, after.String(), d.Check(engine.Unchecked{Rows: rows, Topic: "t"}, start.Add(after)), want...)
	}
	check(0, 0)
	check(time.Second, 3, "could not check 3 rows")
	check(2*time.Second, 3)
	d.Joined()
	check(time.Minute, 2, "could not check 5 rows")
	check(time.Minute+problems.Linger, 3, "could not check 1 row,")
}
