package checkpoint

import (
	"fmt"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/windows/spans"
)

// validOffset is the offset at which validCheckpoint is committed.
const validOffset = 100

// validCheckpoint returns a checkpoint that breaks no invariant.
func validCheckpoint() Checkpoint {
	return Checkpoint{
		Topic:            7,
		CommittedThrough: 60e9,
		Skipped:          30e9,
		Replay:           40,
		Ticks:            []Tick{{From: 35, Minute: 1}, {From: 80, Minute: 2}},
		Unknown:          []Unknown{{Schema: 3, Last: 99}, {Schema: 5, Last: 50}},
		Forgotten:        stream.None,
		Largest:          70e9,
		Delay:            2e9,
		Leads:            Leads{{From: 45, Largest: 65e9}, {From: 99, Largest: 70e9}},
	}
}

// validPosition returns a position with a commit that breaks no invariant.
func validPosition() Position {
	return Position{
		Partition:             stream.Partition{Topic: "clicks", ID: 2},
		Offset:                validOffset,
		Committed:             true,
		Checkpoint:            validCheckpoint(),
		End:                   stream.End{Stable: 120, High: 130},
		Stop:                  stream.None,
		Incomplete:            stream.None,
		replayWithoutSnapshot: 40,
	}
}

// removeCommit turns a valid position into a valid one of a partition that has no commit.
func removeCommit(pos *Position) {
	pos.Committed = false
	pos.Epoch = -1
	pos.Checkpoint.Replay = pos.Offset
	pos.replayWithoutSnapshot = 0
}

// wantBrokenInvariant checks that an error names an invariant.
func wantBrokenInvariant(t *testing.T, err error, says string) {
	t.Helper()
	if want := fmt.Sprintf("the invariant %q is broken", says); err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got the error %v, want one that says: %s", err, want)
	}
}

func TestEachInvariantOfACheckpointCanFail(t *testing.T) {
	tested := map[string]bool{}
	f := func(says string, damage func(c *Checkpoint)) {
		t.Helper()
		tested[says] = true
		pos := validPosition()
		damage(&pos.Checkpoint)
		wantBrokenInvariant(t, pos.CheckPosition(), says)
	}
	f("a replay begins between offset 0 and the committed offset", func(c *Checkpoint) { c.Replay = -1 })
	f("a replay begins between offset 0 and the committed offset", func(c *Checkpoint) { c.Replay = 101 })
	f("a snapshot has only committed records", func(c *Checkpoint) {
		c.Sections[SectionSnapshot] = SnapshotRef{Offset: 101}.Section()
	})
	f("the minutes of the ticks rise", func(c *Checkpoint) { c.Ticks[1].Minute = 1 })
	f("the offsets of the ticks do not fall", func(c *Checkpoint) { c.Ticks[1].From = 34 })
	f("a tick is in force where a replay begins", func(c *Checkpoint) { c.Ticks[0].From = 41 })
	f("there are at most maxUnknown unknown schema ids, in ascending order", func(c *Checkpoint) {
		c.Unknown[1].Schema = 3
	})
	f("there are at most maxUnknown unknown schema ids, in ascending order", func(c *Checkpoint) {
		for id := range int32(maxUnknown - 1) {
			c.Unknown = append(c.Unknown, Unknown{Schema: 10 + id})
		}
	})
	f("the records that were refused for their schema id are committed", func(c *Checkpoint) { c.Forgotten = 100 })
	f("the records that were refused for their schema id are committed", func(c *Checkpoint) {
		c.Unknown[0].Last = 100
	})
	f("there are at most maxLeads leads, in ascending order", func(c *Checkpoint) { c.Leads[1].From = 44 })
	f("there are at most maxLeads leads, in ascending order", func(c *Checkpoint) { c.Leads[1].Largest = 65e9 })
	f("there are at most maxLeads leads, in ascending order", func(c *Checkpoint) {
		for i := range int64(maxLeads - 1) {
			c.Leads = append(c.Leads, Lead{From: 99, Largest: 71e9 + i})
		}
	})
	f("each lead begins at a committed record", func(c *Checkpoint) { c.Leads[1].From = 100 })
	f("skipped windows are final", func(c *Checkpoint) { c.Skipped = 61e9 })
	f("only final windows wait for a revision", func(c *Checkpoint) {
		c.Sections[SectionRevise] = ReviseSection(50e9, 61e9)
	})
	f("Delay and HistoryAge are whole seconds, and not negative", func(c *Checkpoint) { c.Delay = 1 })
	f("Delay and HistoryAge are whole seconds, and not negative", func(c *Checkpoint) { c.HistoryAge = -1e9 })
	f("HistoryAge is 0 before the first record", func(c *Checkpoint) {
		c.Largest = stream.None
		c.HistoryAge = 1e9
	})

	for _, invariant := range checkpointInvariants {
		if !tested[invariant.says] {
			t.Errorf("no case breaks the invariant %q", invariant.says)
		}
	}
}

func TestEachInvariantOfAPositionCanFail(t *testing.T) {
	tested := map[string]bool{}
	f := func(says string, damage func(pos *Position)) {
		t.Helper()
		tested[says] = true
		pos := validPosition()
		damage(&pos)
		wantBrokenInvariant(t, pos.CheckPosition(), says)
	}
	f("reading begins at an offset that is not negative", func(pos *Position) {
		pos.Rollups = []Position{validPosition()}
		pos.Rollups[0].Checkpoint.Replay = -1
	})
	f("Offset is not beyond the end of the log", func(pos *Position) { pos.End.High = 99 })
	f("under --until-end, the log ends at Stop", func(pos *Position) { pos.Stop = 120 })
	f("the unread records lie between offset 0 and Offset", func(pos *Position) { pos.Unread = 101 })
	f("without a commit, nothing is replayed", func(pos *Position) {
		removeCommit(pos)
		pos.Checkpoint.Replay = 99
	})
	f("without a commit, the fields that come from one are not set", func(pos *Position) {
		removeCommit(pos)
		pos.Epoch = 0
	})
	f("Anew, Partial, Young and Unread are set only without a commit", func(pos *Position) { pos.Anew = true })
	f("a takeover names changes exactly if there is a commit", func(pos *Position) { pos.Takeover = &Takeover{} })
	f("incomplete windows are skipped", func(pos *Position) { pos.Incomplete = 31e9 })
	f("Compacted is set only if windows are incomplete", func(pos *Position) { pos.Compacted = &CompactionCut{} })
	f("the last window that is written with a part of its records is still open", func(pos *Position) {
		removeCommit(pos)
		pos.Partial = 60e9
	})
	f("a topic that may have been recreated is read from offset 0", func(pos *Position) {
		removeCommit(pos)
		pos.Young = 90e9
	})
	f("a snapshot shortens the replay, which begins where the snapshot ends", func(pos *Position) {
		pos.Snapshot = &Snapshot{SnapshotRef: SnapshotRef{Offset: 50}}
	})
	f("NoSnapshot is set only if no snapshot is used", func(pos *Position) {
		pos.Snapshot = &Snapshot{SnapshotRef: SnapshotRef{Offset: 50}}
		pos.Checkpoint.Replay = 50
		pos.NoSnapshot = "is no longer in the state topic"
	})
	f("Lacks is set only if a snapshot is used", func(pos *Position) { pos.Lacks.Results = []string{"max_x"} })
	f("a rollup reads the same offsets as the first size, and has no rollups", func(pos *Position) {
		pos.Rollups = []Position{validPosition()}
		pos.Rollups[0].Offset++
	})

	for _, invariant := range positionInvariants {
		if !tested[invariant.says] {
			t.Errorf("no case breaks the invariant %q", invariant.says)
		}
	}
}

// checkCommitWithRollup checks the commit of a valid checkpoint that has the given one as its rollup.
func checkCommitWithRollup(rollup Checkpoint) error {
	sizes := []Nested{{Metadata: validCheckpoint().Encode(validOffset)}, {Metadata: rollup.Encode(validOffset)}}
	return CheckCommit(Nest(sizes, validOffset), validOffset)
}

func TestEachInvariantOfACommitCanFail(t *testing.T) {
	f := func(says string, damage func(c *Checkpoint)) {
		t.Helper()
		rollup := validCheckpoint()
		damage(&rollup)
		wantBrokenInvariant(t, checkCommitWithRollup(rollup), says)
	}
	f("skipped windows are final", func(c *Checkpoint) { c.Skipped = 61e9 })
	f("in a commit, written windows are final", func(c *Checkpoint) {
		c.Sections[SectionWritten] = Written{Through: 61e9}.Section()
	})
	f("the checkpoint of a rollup is of the same topic, and has no rollups", func(c *Checkpoint) { c.Topic++ })

	if err := CheckCommit("committed by another program", validOffset); err == nil {
		t.Error("metadata that cannot be decoded has passed the check")
	}
}

// The invariants must allow the exceptions that the comments on the fields name.
func TestValidStatesBreakNoInvariant(t *testing.T) {
	f := func(name string, change func(pos *Position)) {
		t.Helper()
		pos := validPosition()
		change(&pos)
		if err := pos.CheckPosition(); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
	f("a position with a commit", func(*Position) {})
	f("a position without a commit", removeCommit)
	f("a position with a rollup", func(pos *Position) { pos.Rollups = []Position{validPosition()} })
	f("another partition has written later windows", func(pos *Position) {
		pos.Checkpoint.Sections[SectionWritten] = Written{Through: 90e9}.Section()
	})
	f("incomplete spans", func(pos *Position) {
		pos.Incomplete = 90e9
		pos.Checkpoint.Sections[SectionSpans] = spans.State{CompleteFrom: 90e9}.Encode()
	})

	if err := checkCommitWithRollup(validCheckpoint()); err != nil {
		t.Errorf("a commit with a rollup: %v", err)
	}
}
