package checkpoint

import (
	"encoding/binary"
	"slices"

	"github.com/aggrun/aggrun/internal/specfields"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/windows/carry"
)

// This file decides what a change of the spec costs: which open windows continue, and whether series (the samples of
// one counter or gauge) keep their last samples.
//
// A version is a spec together with the rules of the release that runs it. When one version takes over from another,
// it usually computes the open windows again from the source. That is impossible for a month on a topic that keeps two
// days. Such a window exists only as a snapshot of its accumulators, which are the state from which results are read.
// It can continue if it holds the rows that the new version would have taken. For example, on 15 April:
//
//	the change           Difference    the window of April
//	max(v) is added      SameRows      continues, and max(v) has no value in it
//	another max_groups   OtherLimits   continues, and lacks what the old limit has refused
//	a table is edited    OtherTables   continues, and its earlier records keep the values of the old table
//	another where        OtherRows     continues only under --keep-open-windows
//	another group_by     OtherFrame    cannot continue

// Section returns the content of SectionIdentity.
func (i Identity) Section() string {
	var b []byte
	for _, h := range []uint32{i.Frame, i.Rows, i.Fields, i.Limits} {
		b = binary.BigEndian.AppendUint32(b, h)
	}
	return string(b)
}

// Identity returns the identity of the version that made a commit. Only pipelines with state or with several sources
// store one. For the others, the result is zero.
func (c *Checkpoint) Identity() Identity {
	b := []byte(c.Sections[SectionIdentity])
	if len(b) < 4*wordSize {
		return Identity{}
	}
	word := func(i int) uint32 { return binary.BigEndian.Uint32(b[i*wordSize:]) }
	return Identity{Frame: word(0), Rows: word(1), Fields: word(2), Limits: word(3)}
}

// Difference is how much two versions of a spec differ in their state. The values are ordered, and a larger one may
// include the smaller ones.
type Difference uint8

// These are the differences. While the source has all records of the open windows, these are computed again after any
// difference but SameRows. The comments say what happens if their first records are gone.
const (
	SameRows    Difference = iota // Open windows continue. An accumulator that is new has no value in them.
	OtherLimits                   // Open windows continue, and lack what the old limits have refused.
	OtherTables                   // Open windows continue, and their snapshots keep the values of the old lookup tables.
	OtherFields                   // Open windows continue only under --keep-open-windows. Series always do.
	OtherRows                     // Open windows and series continue only under --keep-open-windows.
	OtherFrame                    // Nothing continues.
)

// DifferenceFrom returns the difference between the version with the identity old and the one with i.
func (i Identity) DifferenceFrom(old Identity) Difference {
	switch {
	case i.Frame != old.Frame:
		return OtherFrame
	case i.Rows != old.Rows:
		return OtherRows
	case i.Fields != old.Fields:
		return OtherFields
	case i.Limits != old.Limits:
		return OtherLimits
	}
	return SameRows
}

// changeOfHash says the most that can have changed if one hash of the fingerprint differs. It is used where identities
// cannot be compared. A hash that is not listed can stand for OtherFrame: a derived field may be a group, for example.
var changeOfHash = map[string]Difference{
	specfields.HashGrace:       SameRows,
	specfields.HashSmallSample: OtherLimits, // A snapshot lacks the values that a larger min_sample_size needs.
	specfields.HashOperations:  SameRows,
	specfields.HashAggregates:  SameRows,
	specfields.HashTables:      SameRows, // EditedTables is more exact.
	specfields.HashMaxFuture:   OtherLimits,
	specfields.HashMaxGroups:   OtherLimits,
	OtherRelease:               OtherLimits, // No upgrade may cost an open window.
	specfields.HashWhere:       OtherRows,
}

// changeFrom returns the difference between the version that stored a partition's checkpoint and this one. It decides
// whether snapshots and series continue. The Fingerprint has one hash for each part of the spec that changes results.
// Changed names those that differ, or gives OtherRelease if only the rules of the release do.
func (r Rules) changeFrom(p stream.Partition, stored *Checkpoint) Difference {
	changed := r.Fingerprint.Changed(stored.Fingerprint)
	// Open sessions and spans do not continue across any change of the fingerprint.
	if changed != nil && !r.kind().continues() {
		return OtherFrame
	}
	// Neither other time zone data nor the rules of another release show in an identity. Windows are computed again if
	// they can be, and otherwise continue.
	least := SameRows
	if r.otherZoneData(stored) || slices.Contains(changed, OtherRelease) {
		least = OtherLimits
	}
	if r.editedTables(p.Topic, stored) != nil {
		least = OtherTables
	}

	// Identities are more exact than the hashes of the fingerprint.
	// They are compared even under the same fingerprint, because the topic may be in another source now.
	old := stored.Identity()
	bothKnown := old != (Identity{}) && r.Identity != nil && r.Identity(p.Topic) != (Identity{})
	if !bothKnown {
		return max(least, changeOfHashes(changed))
	}
	own := r.Identity(p.Topic)
	if _, sameFrame := r.moveOf(p.Topic, stored); sameFrame {
		old.Frame = own.Frame // The hashes differ at most by the position of the source.
	}
	return max(least, own.DifferenceFrom(old))
}

// changeOfHashes returns the most that can have changed if the named hashes of the fingerprint differ.
func changeOfHashes(changed []string) Difference {
	most := SameRows
	for _, name := range changed {
		change, listed := changeOfHash[name]
		if !listed {
			return OtherFrame
		}
		most = max(most, change)
	}
	return most
}

// KeepsWindows reports whether open windows may continue across the difference. keepOpen is --keep-open-windows.
func (d Difference) KeepsWindows(keepOpen bool) bool {
	return d <= OtherTables || keepOpen && d <= OtherRows
}

// KeepsSeries reports whether series keep their last samples across the difference. keepOpen is --keep-open-windows.
func (d Difference) KeepsSeries(keepOpen bool) bool {
	return d <= OtherFields || d.KeepsWindows(keepOpen)
}

// Outcome is what becomes of a partition's open windows when another version takes over. It does not say everything:
// the windows that end by Position.Incomplete are skipped, and Position.Lacks names the results that have no value in
// windows that continue.
type Outcome uint8

// These are the values of Outcome.
const (
	// Continued windows are as if this version had computed them from their start.
	Continued Outcome = iota
	// Recomputed windows are computed again from the source.
	Recomputed
	// OldLimits says that the windows continue, and lack what the old limits have refused.
	OldLimits
	// Mixed windows continue under --keep-open-windows. They have the rows that the old version took up to the
	// snapshot, and those that the new one takes from there.
	Mixed
	// OldStart says that the windows continue from the start that they had under other time zone data.
	OldStart
	// OldTables says that the windows continue across an edit of a lookup table. The records in the snapshot keep the
	// values of the old table. If limits have changed too, the windows also lack what the old ones have refused.
	OldTables
)

// FateIfContinued returns what becomes of open windows that continue across the difference.
func (d Difference) FateIfContinued() Outcome {
	switch d {
	case SameRows:
		return Continued
	case OtherLimits:
		return OldLimits
	case OtherTables:
		return OldTables
	}
	return Mixed
}

// advice returns the advice at the end of a refusal: what an operator can do if the open windows cannot be computed
// again after a change with this difference.
func (d Difference) advice() string {
	const (
		keepOld = "You can keep the old version, "
		skip    = "--accept-offsets once to skip the open windows"
	)
	continuesWithoutFlag := d.KeepsWindows(false)
	continuesWithFlag := d.KeepsWindows(true)
	switch {
	case continuesWithoutFlag:
		// The only possible obstacle is a snapshot of an earlier release, which does not describe its contents.
		return "You can let the old spec run on this release until it has saved new snapshots before you change it, or " +
			"use " + skip
	case continuesWithFlag:
		return keepOld + "use --keep-open-windows once to continue the open windows, " +
			"whose earlier records stay as the old spec counted them, or use " + skip
	}
	return keepOld + "or use " + skip
}

// Lacks describes the results that have no value in a partition's open windows, because these windows were begun
// without the accumulators that the results need.
type Lacks struct {
	// Results has their names, sorted. An operation on all fields is named like min_*.
	Results []string
	// Through is the end of the last of these windows, in nanoseconds.
	Through int64
	// Added says that the version which took the snapshot did not have all of these accumulators. Otherwise they were
	// added by an earlier change, while the windows were open already.
	Added bool

	// Columns lists the columns of the series state, or carry, of which no accumulator has all samples of these windows.
	// What the carry has in them may therefore not be the last sample before the next window.
	Columns []carry.Name
	// Counter says that this version has added the accumulator of a counter. Even if another function has its last sample, it
	// lacks the earlier ones by which it would recognize a glitch.
	Counter bool

	// Unchecked says that a condition of source.expect has not seen the earlier records of the windows that end by
	// UncheckedThrough. It is independent of the other fields, and gives these windows no warning.
	Unchecked        bool
	UncheckedThrough int64

	// Narrow says that a release up to 0.9.0 has begun some of the windows, and may have left out numeric strings that this
	// one selects (see shape.Shape.Wide). It is independent of the other fields too.
	Narrow bool
}

// MayAddState reports whether a version can have accumulators or series that another one lacks, if they differ in the
// hash of the fingerprint that is named aspect. The checks of a deploy use it to warn of results without a value.
// carriedAspects are those that decide what a series is, and which sample is its last.
// They are where, derive, map, fields, time, groups and window. After a change of one, a series may be new, and have no
// last sample to continue from. Operations are computed of every field, and aggregates are named expressions.
func MayAddState(aspect string) bool {
	return aspect == specfields.HashOperations ||
		aspect == specfields.HashAggregates ||
		slices.Contains(carriedAspects, aspect)
}
