package openwindows

import (
	"fmt"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/specfields"
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/warned"
)

// onMarch9 returns a position whose windows are final up to 9 March, at noon of that day.
func onMarch9() checkpoint.Position {
	pos := checkpoint.Position{Partition: stream.Partition{Topic: "a"}, Committed: true, Incomplete: stream.None}
	pos.End.Asked = at(3, 9, 12)
	pos.Checkpoint.CommittedThrough = at(3, 9, 0)
	pos.Checkpoint.Skipped = stream.None
	pos.Checkpoint.Largest = at(3, 9, 11)
	return pos
}

// wantCosts compares the costs of a position that has some ranges.
func wantCosts(t *testing.T, window string, pos checkpoint.Position, ranges []warned.Range, want ...string) {
	t.Helper()
	plan := planOf(t, window)
	for _, r := range ranges {
		pos.Checkpoint.Warn(r, plan.Windows)
	}
	var got []string
	for _, c := range Of(plan, Start{Positions: []checkpoint.Position{pos}}) {
		got = append(got, fmt.Sprintf("%s[%s]: %s", c.Severity, c.Code, c.Message()))
	}
	if strings.Join(got, "\n") != strings.Join(want, "\n") {
		t.Errorf("got:\n%s\nwant:\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

func TestStoredWarningsAreNotes(t *testing.T) {
	wantCosts(t, "1d", onMarch9(), []warned.Range{
		warned.Before(stream.WindowsOldTable, at(3, 9, 0)), // Its windows are written.
		warned.Before(stream.WindowsMixed, at(3, 9, 5)),
		warned.Before(stream.BegunByOlderRelease, at(3, 10, 5)),
		{Warning: stream.FutureRecords, From: at(3, 20, 0), To: at(3, 20, 1)},
	},
		"note[future-records]: The results of the future 1d window from 2024-03-20 to 2024-03-21 UTC will carry the warning "+
			"future-records, because some records had an event time too far in the future. The affected sink is out.",
		"note[windows-mixed]: The results of the 1d window from 2024-03-09 to 2024-03-10 UTC will carry the warning "+
			"windows-mixed, because some records were counted under an earlier version of the spec. The affected sink is out.",
		"note[windows-uncertain]: The results of the 1d windows from 2024-03-09 to 2024-03-11 UTC will carry the warning "+
			"windows-uncertain, because the pipeline was upgraded from a release that did not keep track of warnings. "+
			"The affected sink is out.")

	wantCosts(t, "{session: 10m}", onMarch9(), []warned.Range{warned.Before(stream.WindowsPartial, at(3, 9, 5))},
		"note[windows-partial]: The results of the sessions that overlap the time before 2024-03-09 05:10 UTC will carry the warning "+
			"windows-partial, because records of a topic or partition may be missing. The affected sink is out.")
}

func TestSkippedWindowsCarryNoWarning(t *testing.T) {
	pos := onMarch9()
	pos.Checkpoint.Skipped = at(3, 10, 0)
	wantCosts(t, "1d", pos, []warned.Range{warned.Before(stream.StartEstimated, at(3, 9, 12))})
}

func TestEstimatedStartNamesCompleteFrom(t *testing.T) {
	const message = "note[start-estimated]: The results of the 1d window from 2024-03-09 to 2024-03-10 UTC will carry the " +
		"warning start-estimated, because the source has lost records, and only an estimate says that none of them are " +
		"needed. If you know from when the source has all its records, pass that time with --complete-from %s" +
		"to the backfill command, together with --overwrite. The affected sink is out."
	estimated := []warned.Range{warned.Before(stream.StartEstimated, at(3, 9, 12))}
	pos := onMarch9()
	wantCosts(t, "1d", pos, estimated, fmt.Sprintf(message, ""))
	pos.Committed = false
	wantCosts(t, "1d", pos, estimated, fmt.Sprintf(message, "at the first start, or later "))
}

func TestFindingOfTheSameStartNamesItsWarning(t *testing.T) {
	pos := onMarch9()
	pos.Takeover = &checkpoint.Takeover{
		Changed: []string{specfields.HashDerive}, Outcome: checkpoint.Mixed, CommittedThrough: at(3, 9, 0), OpenThrough: at(3, 10, 0),
	}
	const mixed = "warning[windows-mixed]: The 1d window from 2024-03-09 to 2024-03-10 UTC is computed under two specs. " +
		"The records so far stay as the old spec counted them, and later ones follow the new spec. The results %s" +
		"will carry the warning windows-mixed. The affected sink is out."
	wantCosts(t, "1d", pos, []warned.Range{warned.Before(stream.WindowsMixed, at(3, 9, 5))}, fmt.Sprintf(mixed, ""))
	wantCosts(t, "1d", pos, []warned.Range{warned.Before(stream.WindowsMixed, at(3, 10, 5))},
		fmt.Sprintf(mixed, "of the 1d windows from 2024-03-09 to 2024-03-11 UTC "))
}

func TestEveryWarningIsAFindingCode(t *testing.T) {
	for _, code := range stream.KnownWarnings.Codes() {
		if _, ok := finding.Lookup(finding.Code(code)); !ok {
			t.Errorf("the warning %s has no row in the table of findings", code)
		}
	}
}
