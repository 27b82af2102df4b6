package checkpoint

import (
	"encoding/hex"
	"reflect"
	"testing"

	"github.com/aggrun/aggrun/pipeline/core/stream"
)

func TestStoredSinkHistory(t *testing.T) {
	h := SinkHistory{Begins: 3, Continued: true, RewritesThrough: 5, Topics: 7, Unused: 0x01020304}
	h.AddGap(10, 14)
	var c Checkpoint
	c.Sections[SectionSink] = h.Section()
	c.Sections[SectionInput] = InputSection(-9)
	if got := hex.EncodeToString([]byte(c.Sections[SectionSink] + c.Sections[SectionInput])); got != "1f060a070102030401071c0411" {
		t.Errorf("the sections are stored as %s", got)
	}
	if got := c.SinkHistory(); !reflect.DeepEqual(got, h) || c.FirstResult() != -9 {
		t.Errorf("got %+v and %d, want %+v and -9", got, c.FirstResult(), h)
	}
	if section := NoHistory().Section(); section != "" {
		t.Errorf("a shard that has skipped nothing stores %q", section)
	}
}

func TestSinkHistoryOfOlderRelease(t *testing.T) {
	afterLoss := SinkHistory{Begins: stream.None, Continued: true, RewritesThrough: stream.None}
	resumed := afterLoss
	afterLoss.AddGap(9, 14)
	for name, c := range map[string]struct {
		written, skipped int64
		want             SinkHistory
	}{
		"nothing is skipped":     {stream.None, stream.None, NoHistory()},
		"a start on a cut log":   {stream.None, 12, SinkHistory{Begins: 12, RewritesThrough: stream.None}},
		"a later loss":           {9, 14, afterLoss},
		"a resume from the sink": {9, 9, resumed},
	} {
		stored := Checkpoint{Skipped: c.skipped}
		stored.Sections[SectionWritten] = Written{Through: c.written}.Section()
		if got := stored.SinkHistory(); got.Section() != c.want.Section() {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
}

func TestManyGapsAreJoinedAndNoneIsLost(t *testing.T) {
	h := NoHistory()
	for i := range int64(20) {
		h.AddGap(i*i*10, i*i*10+5)
	}
	for i := range int64(20) {
		if h.Gaps.Over(i*i*10, i*i*10+1) == 0 || h.Gaps.Over(i*i*10+4, i*i*10+5) == 0 {
			t.Errorf("gap %d is not in %v", i, h.Gaps)
		}
	}
	if len(h.Gaps) != mostGaps {
		t.Errorf("got %d gaps, want %d", len(h.Gaps), mostGaps)
	}
}
