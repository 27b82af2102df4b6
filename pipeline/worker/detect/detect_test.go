package detect

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
)

// start is the clock time at which the stories of these tests begin.
var start = time.Date(2025, 3, 1, 12, 0, 0, 0, time.UTC)

// wantFindings checks that there is one finding for each text, and that its message has that text.
func wantFindings(t *testing.T, when string, found []finding.Finding, texts ...string) {
	t.Helper()
	has := func(f finding.Finding, text string) bool { return strings.Contains(f.Message, text) }
	if !slices.EqualFunc(found, texts, has) {
		t.Errorf("%s: got %v, want %q", when, found, texts)
	}
}
