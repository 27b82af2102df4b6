package openwindows

import (
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/specfields"
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
)

func planOf(t *testing.T, window string) *planner.Plan {
	t.Helper()
	return testkit.Parsed(t, "pipelines: {p: {source: [a, b], sink: out, operations: [sum], window: "+window+"}}")
}

func at(month time.Month, day, hour int) int64 {
	return time.Date(2024, month, day, hour, 0, 0, 0, time.UTC).UnixNano()
}

func TestDates(t *testing.T) {
	f := func(window string, closed, through int64, want string) {
		t.Helper()
		if got := (size{Plan: planOf(t, window)}).name(windows{closed: closed, through: through}); got != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
	}
	f("{size: 1mo, timezone: Europe/Berlin}", at(2, 29, 23), at(3, 31, 22), "the 1mo window from 2024-03-01 to 2024-04-01 Europe/Berlin")
	f("1d", at(3, 1, 5), at(3, 3, 0), "the 1d windows from 2024-03-01 to 2024-03-03 UTC")
	f("{size: 2h, advance: 1h}", at(3, 1, 5), at(3, 1, 7), "the 2h windows from 2024-03-01 04:00 to 2024-03-01 07:00 UTC")
	f("500ms", at(3, 1, 5), at(3, 1, 5)+5e8, "the 500ms window from 2024-03-01 05:00:00 to 2024-03-01 05:00:00.5 UTC")
	f("1mo", stream.None, at(4, 1, 0), "the 1mo windows up to 2024-04-01 UTC")
}

func TestOf(t *testing.T) {
	pos := checkpoint.Position{Partition: stream.Partition{Topic: "a"}, Incomplete: stream.None, Snapshot: &checkpoint.Snapshot{}}
	pos.Checkpoint.CommittedThrough, pos.Checkpoint.Largest = at(3, 1, 0), at(3, 9, 0)
	f := func(changed string, unloaded bool, code finding.Code, severity finding.Severity, says string) {
		t.Helper()
		pos.Takeover = &checkpoint.Takeover{Changed: []string{changed}, CommittedThrough: at(3, 1, 0), OpenThrough: at(4, 1, 0)}
		commits := map[stream.Partition]checkpoint.Committed{pos.Partition: {Metadata: pos.Checkpoint.Encode(0)}}
		all := Of(planOf(t, "1mo"), Start{Positions: []checkpoint.Position{pos}, Commits: commits, Reads: func(string) bool { return true }, Unloaded: unloaded})
		if last := all[len(all)-1]; last.Code != code || last.Severity != severity || !strings.Contains(last.Text, says) {
			t.Errorf("%s %s: %s, want %s %s: %s", last.Severity, last.Code, last.Text, severity, code, says)
		}
	}
	f(specfields.HashGrace, true, "", finding.Note, "UTC continues")
	f(specfields.HashAggregates, true, finding.StateUnread, finding.Warning, "may have no value in the 1mo window from 2024-03-01")
	pos.Lacks = checkpoint.Lacks{Results: []string{"m"}, Through: at(4, 1, 0)} // since an earlier change
	f(specfields.HashAggregates, false, finding.ValuesMissing, finding.Note, "m has no value")
	pos.Checkpoint.Sections[checkpoint.SectionTopics] = checkpoint.TopicsSection("out", 2)
	f(specfields.HashGrace, false, finding.WindowsPartial, finding.Warning, "2024-04-01 UTC is written without the records of 1 topic that shared the sink")
}
