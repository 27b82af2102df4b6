package checkpoint_test

import (
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/unique"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/spec"
)

// These tests check that a start notices when unique has lost rows whose repeats may still come.

// logAtNoon is a log whose ends were asked for at noon.
type logAtNoon struct{ headLog }

func (l logAtNoon) Bounds(ids []stream.Partition) (map[stream.Partition]checkpoint.Bounds, error) {
	all, err := l.headLog.Bounds(ids)
	for p, b := range all {
		b.End.Asked = noon * 1e9
		all[p] = b
	}
	return all, err
}

func TestLostRowsGiveRepeatsMissed(t *testing.T) {
	plan := testkit.Parsed(t, `pipelines: {p: {source: {topics: mount-az, format: json, unique: {by: id, within: 1h}},
  window: 1d, operations: sum, sink: out}}`)
	commit := func(replay, offset, closed, largest int64) map[stream.Partition]checkpoint.Committed {
		k := checkpoint.Checkpoint{
			Fingerprint: plan.Fingerprint, Replay: replay, Largest: largest * 1e9, CommittedThrough: closed * 1e9,
			Skipped: stream.None, Forgotten: stream.None,
		}
		return map[stream.Partition]checkpoint.Committed{testkit.P0: {Offset: offset, Metadata: k.Encode(offset)}}
	}
	const today = 100 * day
	results := map[string]int64{"out": today * 1e9}
	// Deduplication starts at a multiple of 64. At any other start of the log, that alone would show a loss.
	afterStraggler := logFrom(64, 90*day, today+1, today+2, today+3)
	fromYesterday := logFrom(64, today-7200, today-7199, today-7198)
	for name, c := range map[string]struct {
		committed map[stream.Partition]checkpoint.Committed
		origin    checkpoint.Origin
		log       FakeLog
		want      bool
	}{
		"the log is whole":            {commit(1, 4, today, today+3), checkpoint.Origin{}, logFrom(0, 90*day, today+1, today+2, today+3), false},
		"a straggler begins the log":  {commit(65, 68, today, today+3), checkpoint.Origin{}, afterStraggler, true},
		"a resume from the sink":      {nil, checkpoint.Origin{Written: results}, fromYesterday, true},
		"records were removed unread": {commit(20, 20, 97*day, 97*day), checkpoint.Origin{AcceptOffsets: true}, logFrom(25, 99*day-60, 99*day+60), true},
		"--start after the results": {nil, checkpoint.Origin{
			Start:      spec.Start{Kind: spec.StartTime, Time: time.Unix(today, 0)},
			StartsOver: results,
			Present:    map[stream.Partition]bool{testkit.P0: true},
		}, fromYesterday, true},
	} {
		c.origin.Now = noon * 1e9
		positions, err := plan.Locate([]stream.Partition{testkit.P0}, c.committed, c.origin, logAtNoon{headLog{keepingLog{FakeLog: c.log}}})
		if err != nil {
			t.Fatal(err)
		}
		if got := warningsOf(positions[0]); strings.Contains(got, "repeats-missed before 101") != c.want {
			t.Errorf("%s: the warnings are %q, want repeats-missed for today: %t", name, got, c.want)
		}
	}
}

// The month's replay begins first, so the days share its deduplicator. A skipped month asks for no earlier rows.
func TestDaysNeedTheRowsThatASkippedMonthDoesNot(t *testing.T) {
	skipped := checkpoint.Checkpoint{Replay: 20, CommittedThrough: 120e9, Skipped: 120e9}
	skipsNow := checkpoint.Position{Checkpoint: skipped, Incomplete: 120e9}
	skippedEarlier := checkpoint.Position{Checkpoint: skipped, Incomplete: stream.None, Takeover: &checkpoint.Takeover{}}
	goesOn := checkpoint.Position{Checkpoint: checkpoint.Checkpoint{Replay: 20, Skipped: stream.None}, Incomplete: stream.None}

	lostRows := checkpoint.Position{Checkpoint: checkpoint.Checkpoint{Replay: 30}, Forgot: true}
	rowsInSnapshot := checkpoint.Position{Checkpoint: checkpoint.Checkpoint{Replay: 30}, Snapshot: &checkpoint.Snapshot{}}
	rowsInSnapshot.Snapshot.UniqueLabel = 7
	rowsInSnapshot.Checkpoint.Sections[checkpoint.SectionUnique] = checkpoint.DedupSection(unique.Rules{Label: 7}, 0)

	for name, c := range map[string]struct {
		days, month checkpoint.Position
		want        bool
	}{
		"the days have lost rows":          {lostRows, skipsNow, true},
		"only their snapshot has the rows": {rowsInSnapshot, skipsNow, true},
		"the month was skipped earlier":    {rowsInSnapshot, skippedEarlier, true},
		"the month is not skipped":         {rowsInSnapshot, goesOn, false},
	} {
		c.days.Rollups = []checkpoint.Position{c.month}
		if got := c.days.HasForgotten(); got != c.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}
