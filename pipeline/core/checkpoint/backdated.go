package checkpoint

import (
	"encoding/binary"
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file remembers which windows of a shard were written with other rows of a dated table, which is a lookup table
// with a since column. A shard is the set of partitions that are aggregated together.
//
// A dated table describes history, so a revision uses its current rows, and an edit changes no basis (basis.go). But the
// edit can be a mistake, such as pruning the prices of last week. A revision run therefore looks more closely at the
// windows that end by the edited-through time (core/decision/protect.go). If days are written up to 15 April, and
// the source has been read up to noon of that day:
//
//	the edit                                        edited-through
//	a new customer from 16 April                    stays
//	a new customer from 15 April                    stays, because the open day is computed again
//	a new price from 10 April, or a removed row     becomes 15 April

// EditedSection returns the content of SectionEdited for an edited-through time, which can be None.
func EditedSection(editedThrough int64) string {
	if editedThrough == stream.None {
		return ""
	}
	return string(binary.AppendVarint(nil, editedThrough))
}

// EditedThrough returns an event time in ns, or None. The windows that end by then may have been written with other rows
// of a dated table.
func (c *Checkpoint) EditedThrough() int64 {
	editedThrough, n := binary.Varint([]byte(c.Sections[SectionEdited]))
	if n <= 0 {
		return stream.None
	}
	return editedThrough
}

// locateEdits gives each position the edited-through time of its shard. committedThrough has the time of each shard.
func (r Rules) locateEdits(
	positions []Position, committed map[stream.Partition]Committed, committedThrough map[string]int64,
) {
	if r.Tables == nil {
		return
	}
	editedThrough := map[string]int64{} // by shard
	backdated := map[stream.Partition][]TableMark{}
	for p, commit := range committed {
		stored, err := DecodeCheckpoint(commit.Metadata, commit.Offset)
		if err != nil || commit.Offset < 0 {
			continue
		}
		shard := r.Shard(p)
		raiseTime(editedThrough, shard, stored.EditedThrough())
		backdated[p] = r.backdatedTables(p.Topic, &stored, committedThrough[shard])
		if len(backdated[p]) > 0 {
			raiseTime(editedThrough, shard, committedThrough[shard])
		}
	}
	// Open windows that continue across an edit keep the old values of their earlier records.
	for i := range positions {
		if pos := &positions[i]; keepsOldDatedRows(pos) {
			raiseTime(editedThrough, r.Shard(pos.Partition), pos.Takeover.OpenThrough)
		}
	}

	for i := range positions {
		pos := &positions[i]
		pos.BackdatedTables = backdated[pos.Partition]
		if t, known := editedThrough[r.Shard(pos.Partition)]; known {
			pos.Checkpoint.Sections[SectionEdited] = EditedSection(t)
		}
	}
}

// backdatedTables returns the dated lookups that may give other values now for the records that a commit has read of
// the windows that end by committedThrough.
func (r Rules) backdatedTables(topic string, stored *Checkpoint, committedThrough int64) (backdated []TableMark) {
	edited := r.editedTables(topic, stored)
	if len(edited) == 0 || committedThrough == stream.None {
		return nil
	}
	old, oldFinalValues := stored.tableMarks()
	ofFinalWindows := r.Tables(topic, stored.lastFinalTime())
	// The hashes do not cover the windows that a later commit of another partition has made final.
	canTell := len(oldFinalValues) > 0 && stored.CommittedThrough >= committedThrough
	for _, m := range edited {
		sparesFinalWindows := canTell && oldFinalValues[m.indexIn(old)] == ofFinalWindows[m.indexIn(ofFinalWindows)].Values
		if m.IsDated && !sparesFinalWindows {
			backdated = append(backdated, m)
		}
	}
	return backdated
}

// keepsOldDatedRows reports whether the open windows of a position continue across an edit of dated tables alone.
func keepsOldDatedRows(pos *Position) bool {
	return pos.Takeover != nil && pos.Takeover.Outcome == OldTables && !hasUndated(pos.EditedTables)
}

func hasUndated(marks []TableMark) bool {
	return slices.ContainsFunc(marks, func(m TableMark) bool { return !m.IsDated })
}
