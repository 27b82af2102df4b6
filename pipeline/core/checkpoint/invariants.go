package checkpoint

import (
	"fmt"
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file checks the relations that the comments on the fields of Checkpoint and Position state. The simulators call
// it for each commit and each position, so a comment that is no longer true makes a test fail. A running pipeline never
// calls it.
//
// A replay reads records below the committed offset again, to rebuild the open windows. A window is final if it ends at
// or before the committed-through time, Checkpoint.CommittedThrough. stream.None is less than any other time or offset.

// CheckCommit returns an error that names the first invariant which a commit of a worker breaks, or nil. It checks the
// checkpoints of all window sizes in the metadata. offset is the committed offset.
func CheckCommit(metadata string, offset int64) error {
	first, err := decodeAndCheck(metadata, offset)
	if err != nil {
		return err
	}
	for i, nested := range first.Rollups() {
		rollup, err := decodeAndCheck(nested.Metadata, offset)
		if err != nil {
			return fmt.Errorf("window size %d: %w", i+1, err)
		}
		if rollup.Topic != first.Topic || rollup.Sections[SectionRollups] != "" {
			found := fmt.Sprintf("window size %d has Topic %d and %d rollups, and the first size has Topic %d",
				i+1, rollup.Topic, len(rollup.Rollups()), first.Topic)
			return brokenInvariant("the checkpoint of a rollup is of the same topic, and has no rollups", found)
		}
	}
	return nil
}

// decodeAndCheck decodes the committed checkpoint of one window size, and checks it.
func decodeAndCheck(metadata string, offset int64) (Checkpoint, error) {
	c, err := DecodeCheckpoint(metadata, offset)
	if err != nil {
		return c, fmt.Errorf("the checkpoint %q at offset %d cannot be decoded: %w", metadata, offset, err)
	}
	// This does not hold for a position, whose CommittedThrough can be behind that of the other partitions of its shard.
	if c.Written().Through > c.CommittedThrough {
		return c, brokenInvariant("in a commit, written windows are final", describeCheckpoint(&c, offset))
	}
	return c, checkCheckpoint(&c, offset)
}

// CheckPosition returns an error that names the first invariant which a position or one of its rollups breaks, or nil.
// The position has to come from Locate, and may have been completed by LookBack.
func (pos *Position) CheckPosition() error {
	for i, size := range pos.Sizes() {
		if err := checkPositionOfSize(pos, size); err != nil {
			return fmt.Errorf("the position of %v in window size %d: %w", pos.Partition, i, err)
		}
	}
	return nil
}

// checkPositionOfSize checks pos, which is either first or one of its rollups.
func checkPositionOfSize(first, pos *Position) error {
	if err := checkCheckpoint(&pos.Checkpoint, pos.Offset); err != nil {
		return err
	}
	for _, invariant := range positionInvariants {
		if !invariant.holds(pos) {
			return brokenInvariant(invariant.says, describePosition(pos))
		}
	}
	if pos != first && !isRollupOf(first, pos) {
		found := describePosition(pos) + "; the first size has " + describePosition(first)
		return brokenInvariant("a rollup reads the same offsets as the first size, and has no rollups", found)
	}
	return nil
}

func isRollupOf(first, rollup *Position) bool {
	sameBeginning := rollup.Offset == first.Offset && rollup.Unread == first.Unread
	sameEnd := rollup.End == first.End && rollup.Stop == first.Stop
	sameCommit := rollup.Partition == first.Partition && rollup.Committed == first.Committed
	return sameBeginning && sameEnd && sameCommit && len(rollup.Rollups) == 0
}

// checkCheckpoint checks what holds for the checkpoint of a commit and of a position alike.
func checkCheckpoint(c *Checkpoint, offset int64) error {
	for _, invariant := range checkpointInvariants {
		if !invariant.holds(c, offset) {
			return brokenInvariant(invariant.says, describeCheckpoint(c, offset))
		}
	}
	return nil
}

func brokenInvariant(says, found string) error {
	return fmt.Errorf("the invariant %q is broken: %s", says, found)
}

// checkpointInvariants take a checkpoint and the offset that is committed with it.
var checkpointInvariants = []struct {
	says  string
	holds func(c *Checkpoint, offset int64) bool
}{
	// Offsets.

	{"a replay begins between offset 0 and the committed offset", func(c *Checkpoint, offset int64) bool {
		return 0 <= c.Replay && c.Replay <= offset
	}},
	{"a snapshot has only committed records", func(c *Checkpoint, offset int64) bool {
		return c.Snapshot().Offset <= offset
	}},
	{"the minutes of the ticks rise", func(c *Checkpoint, _ int64) bool {
		return stream.AllNeighbors(c.Ticks, func(a, b Tick) bool { return a.Minute < b.Minute })
	}},
	{"the offsets of the ticks do not fall", func(c *Checkpoint, _ int64) bool {
		return stream.AllNeighbors(c.Ticks, func(a, b Tick) bool { return a.From <= b.From })
	}},
	{"a tick is in force where a replay begins", func(c *Checkpoint, offset int64) bool {
		inForce := func(tick Tick) bool { return tick.From <= c.Replay }
		return c.Replay == offset || slices.ContainsFunc(c.Ticks, inForce)
	}},
	{"there are at most maxUnknown unknown schema ids, in ascending order", func(c *Checkpoint, _ int64) bool {
		ascending := stream.AllNeighbors(c.Unknown, func(a, b Unknown) bool { return a.Schema < b.Schema })
		return ascending && len(c.Unknown) <= maxUnknown
	}},
	{"the records that were refused for their schema id are committed", func(c *Checkpoint, offset int64) bool {
		uncommitted := func(unknown Unknown) bool { return unknown.Last >= offset }
		return c.Forgotten < offset && !slices.ContainsFunc(c.Unknown, uncommitted)
	}},
	{"there are at most maxLeads leads, in ascending order", func(c *Checkpoint, _ int64) bool {
		ascending := stream.AllNeighbors(c.Leads, func(a, b Lead) bool { return a.From <= b.From && a.Largest < b.Largest })
		return ascending && len(c.Leads) <= maxLeads
	}},
	{"each lead begins at a committed record", func(c *Checkpoint, offset int64) bool {
		return !slices.ContainsFunc(c.Leads, func(lead Lead) bool { return lead.From >= offset })
	}},

	// Event times and durations.

	{"skipped windows are final", func(c *Checkpoint, _ int64) bool {
		return !c.IsInLeadIn() || c.Sections[SectionCarry] != "" // Only a carry needs a lead-in.
	}},
	{"only final windows wait for a revision", func(c *Checkpoint, _ int64) bool {
		after, through := c.Unrevised()
		return after == through || through <= c.CommittedThrough
	}},
	{"Delay and HistoryAge are whole seconds, and not negative", func(c *Checkpoint, _ int64) bool {
		return c.Delay >= 0 && c.Delay%1e9 == 0 && c.HistoryAge >= 0 && c.HistoryAge%1e9 == 0
	}},
	{"HistoryAge is 0 before the first record", func(c *Checkpoint, _ int64) bool {
		return c.Largest != stream.None || c.HistoryAge == 0
	}},
}

var positionInvariants = []struct {
	says  string
	holds func(pos *Position) bool
}{
	// Offsets.

	{"reading begins at an offset that is not negative", func(pos *Position) bool {
		return pos.First() >= 0
	}},
	{"Offset is not beyond the end of the log", func(pos *Position) bool {
		return pos.Offset <= pos.End.High
	}},
	{"under --until-end, the log ends at Stop", func(pos *Position) bool {
		return pos.Stop == stream.None || pos.End.Stable == pos.Stop && pos.End.High == pos.Stop
	}},
	{"the unread records lie between offset 0 and Offset", func(pos *Position) bool {
		return 0 <= pos.Unread && pos.Unread <= pos.Offset
	}},

	// What depends on a commit.

	{"without a commit, nothing is replayed", func(pos *Position) bool {
		return pos.Committed || pos.Checkpoint.Replay == pos.Offset && pos.replayWithoutSnapshot == 0
	}},
	{"without a commit, the fields that come from one are not set", func(pos *Position) bool {
		noCommit := pos.Metadata == "" && pos.Epoch == -1 && pos.commit == nil
		return pos.Committed || noCommit && pos.change == SameRows && !pos.Forgot
	}},
	{"Anew, Partial, Young and Unread are set only without a commit", func(pos *Position) bool {
		anySet := pos.Anew || pos.Partial != 0 || pos.Young != 0 || pos.Unread != 0
		return !pos.Committed || !anySet
	}},
	{"a takeover names changes exactly if there is a commit", func(pos *Position) bool {
		return pos.Takeover == nil || (len(pos.Takeover.Changed) > 0) == pos.Committed
	}},

	// Windows that lack records.

	{"incomplete windows are skipped", func(pos *Position) bool {
		return pos.Incomplete <= max(pos.Checkpoint.Skipped, pos.Checkpoint.Spans().CompleteFrom)
	}},
	{"Compacted is set only if windows are incomplete", func(pos *Position) bool {
		return pos.Compacted == nil || pos.Incomplete != stream.None
	}},
	{"the last window that is written with a part of its records is still open", func(pos *Position) bool {
		return pos.Partial == 0 || pos.Partial > pos.Checkpoint.CommittedThrough
	}},
	{"a topic that may have been recreated is read from offset 0", func(pos *Position) bool {
		return pos.Young == 0 || pos.Offset == 0
	}},

	// Snapshots.

	{"a snapshot shortens the replay, which begins where the snapshot ends", func(pos *Position) bool {
		if pos.Snapshot == nil {
			return true
		}
		return pos.replayWithoutSnapshot < pos.Snapshot.Offset && pos.Snapshot.Offset == pos.Checkpoint.Replay
	}},
	{"NoSnapshot is set only if no snapshot is used", func(pos *Position) bool {
		return pos.NoSnapshot == "" || pos.Snapshot == nil
	}},
	{"Lacks is set only if a snapshot is used", func(pos *Position) bool {
		return pos.Lacks.Results == nil || pos.Snapshot != nil
	}},
}

// describeCheckpoint lists the values that the invariants of a checkpoint are about.
func describeCheckpoint(c *Checkpoint, offset int64) string {
	_, unrevisedThrough := c.Unrevised()
	text := fmt.Sprintf("offset %d, Replay %d, snapshot at %d, Ticks %+v, Unknown %+v, Forgotten %d, Leads %+v, ",
		offset, c.Replay, c.Snapshot().Offset, c.Ticks, c.Unknown, c.Forgotten, c.Leads)
	text += fmt.Sprintf("CommittedThrough %d, Skipped %d, written through %d, unrevised through %d, ",
		c.CommittedThrough, c.Skipped, c.Written().Through, unrevisedThrough)
	return text + fmt.Sprintf("Largest %d, Delay %d, HistoryAge %d", c.Largest, c.Delay, c.HistoryAge)
}

// describePosition lists the values that the invariants of a position are about.
func describePosition(pos *Position) string {
	text := describeCheckpoint(&pos.Checkpoint, pos.Offset)
	text += fmt.Sprintf(", first offset %d, End %+v, Stop %d, Unread %d, Committed %t, Epoch %d, Anew %t, Forgot %t",
		pos.First(), pos.End, pos.Stop, pos.Unread, pos.Committed, pos.Epoch, pos.Anew, pos.Forgot)
	text += fmt.Sprintf(", Takeover %+v, Incomplete %d, Compacted %+v, Partial %d, Young %d",
		pos.Takeover, pos.Incomplete, pos.Compacted, pos.Partial, pos.Young)
	if pos.Snapshot != nil {
		text += fmt.Sprintf(", Snapshot.Offset %d", pos.Snapshot.Offset)
	}
	return text + fmt.Sprintf(", replayWithoutSnapshot %d, NoSnapshot %q, Lacks %q",
		pos.replayWithoutSnapshot, pos.NoSnapshot, pos.Lacks.Results)
}
