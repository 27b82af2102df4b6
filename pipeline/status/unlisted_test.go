package status

import (
	"maps"
	"testing"

	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// A result counts once for a code, even if both its window and its own values give it that code.
func TestWarningsOfUnlistedResults(t *testing.T) {
	c := &engine.Commit{Results: []stream.Result{{Warnings: stream.BadRecords | stream.RowsUnexpected}}, Unlisted: 3}
	c.CountUnlisted(stream.BadRecords | stream.SampleOutdated)
	c.CountUnlisted(stream.BadRecords | stream.RowsUnexpected | stream.ValuesUnfit)
	want := WarnedResults{"bad-records": 4, "unexpected-values": 2, "values-missing": 1}
	if got := (WarnedResults{}).Plus(c); !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
