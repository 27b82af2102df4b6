package checkpoint

import (
	"encoding/binary"
	"slices"

	"github.com/aggrun/aggrun/internal/specfields"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/internal/core/windows/carry"
)

// This file decides what a change of the spec costs: which open windows and series continue.

// Identity says which rows are in the state of a partition, whatever is computed of them. Unlike a Fingerprint, it
// depends only on what the spec really uses, and not on names or spelling. It is zero if it is not known.
type Identity struct {
	Frame  uint32 // groups, series, event time, windows, and the position of the source, which is no difference (moves.go)
	Rows   uint32 // where, unique, and the format
	Fields uint32 // which fields are taken
	Limits uint32 // max_groups, max_future, max_gap and min_sample_size
}

// Section returns the content of SectionIdentity.
func (i Identity) Section() string {
	var b []byte
	for _, h := range []uint32{i.Frame, i.Rows, i.Fields, i.Limits} {
		b = binary.BigEndian.AppendUint32(b, h)
	}
	return string(b)
}

// Identity returns the identity of the version that made a commit. Only pipelines with state or with several
// sources have one.
func (c *Checkpoint) Identity() Identity {
	b := []byte(c.Sections[SectionIdentity])
	if len(b) < 4*wordSize {
		return Identity{}
	}
	word := func(i int) uint32 { return binary.BigEndian.Uint32(b[i*wordSize:]) }
	return Identity{word(0), word(1), word(2), word(3)}
}

// Difference is how much two versions of a spec differ in their state. A larger one may include the smaller ones.
type Difference uint8

// The differences, with what becomes of open windows whose first records are gone from the source. While the source has
// them, open windows are computed again after all changes but the first.
const (
	SameRows    Difference = iota // they continue; an accumulator that is new has no value in them
	OtherLimits                   // they continue, and lack what the old limits have refused
	OtherFields                   // they continue only under --keep-open-windows
	OtherRows                     // the same, and so do the last samples of series
	OtherFrame                    // nothing continues
)

// DifferenceFrom returns the change from the version with the old identity to that with i.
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

// changeOfHash is the most that can have changed if a hash of the fingerprint differs. It serves commits without
// an Identity. Any other hash can stand for OtherFrame: a derived field may be a group, for example.
var changeOfHash = map[string]Difference{
	specfields.HashGrace:       SameRows,
	specfields.HashSmallSample: OtherLimits, // a snapshot lacks the first values that a larger min_sample_size needs
	specfields.HashOperations:  SameRows,
	specfields.HashAggregates:  SameRows,
	specfields.HashMaxFuture:   OtherLimits,
	specfields.HashMaxGroups:   OtherLimits,
	OtherRelease:               OtherLimits, // so no upgrade costs an open window
	specfields.HashWhere:       OtherRows,
}

// changeFrom returns the change from the version that made a partition's commit to this one.
func (p Rules) changeFrom(id stream.Partition, k *Checkpoint) Difference {
	changed := p.Fingerprint.Changed(k.Fingerprint)
	if changed != nil && !p.kind().continues() {
		return OtherFrame
	}
	least := SameRows
	if p.otherZoneData(k) {
		least = OtherLimits
	}
	// Identities can differ under the same fingerprint: the topic may be in another source now.
	if old := k.Identity(); old != (Identity{}) && p.Identity != nil && p.Identity(id.Topic) != (Identity{}) && !slices.Contains(changed, OtherRelease) {
		if _, sameFrame := p.moveOf(id.Topic, k); sameFrame {
			old.Frame = p.Identity(id.Topic).Frame
		}
		return max(least, p.Identity(id.Topic).DifferenceFrom(old))
	}
	return max(least, changeOfHashes(changed))
}

// changeOfHashes is the most that can have changed if these hashes of the fingerprint differ.
func changeOfHashes(changed []string) (change Difference) {
	for _, name := range changed {
		of, ok := changeOfHash[name]
		if !ok {
			return OtherFrame
		}
		change = max(change, of)
	}
	return change
}

// KeepsWindows reports whether open windows may continue across the change. keep is --keep-open-windows.
func (c Difference) KeepsWindows(keep bool) bool { return c <= OtherLimits || keep && c <= OtherRows }

// KeepsSeries reports whether series keep their last samples across the change.
func (c Difference) KeepsSeries(keep bool) bool { return c <= OtherFields || c.KeepsWindows(keep) }

// Fate is what becomes of a partition's open windows when another version takes over. Those that are skipped end
// by Position.Incomplete, and Position.Lacks names the results that have no value in those that continue.
type Fate uint8

// The fates.
const (
	Continued  Fate = iota // they are as if this version had computed them from their start
	Recomputed             // from the source
	OldLimits              // they continue, and lack what the old limits have refused
	Mixed                  // they continue under --keep-open-windows: with the old rule up to the snapshot, and the new one from there
	OldStart               // they continue from the start that they had under other time zone data
)

// FateIfContinued is the fate of open windows that continue across the change.
func (c Difference) FateIfContinued() Fate {
	switch c {
	case SameRows:
		return Continued
	case OtherLimits:
		return OldLimits
	}
	return Mixed
}

// waysOn says what an operator can do if open windows cannot be computed again after the change.
func (c Difference) waysOn() string {
	const keepOld, skip = "keep the old version, ", "--accept-offsets once to skip the open windows"
	switch {
	case c.KeepsWindows(false): // only a snapshot that does not describe its contents can stand in the way
		return "let the old spec run on this release until it has saved new snapshots, and then change it; or use " + skip
	case c.KeepsWindows(true):
		return keepOld + "use --keep-open-windows once to continue the open windows, with the old rule for their earlier records, or use " + skip
	}
	return keepOld + "or use " + skip
}

// Lacks are the results that have no value in a partition's open windows, since these were begun without their
// accumulators.
type Lacks struct {
	Results []string // sorted; an operation of all fields is named as min_*
	Through int64    // the end of the last of these windows, ns
	Added   bool     // the version that took the snapshot did not have all of these accumulators

	// Columns are those of the carry of which no accumulator has all samples of these windows. What the carry has
	// in them may not be the last sample before the next window.
	Columns []carry.Name
}

// MayAddState reports whether a version that differs in an aspect can have accumulators or series that the other lacks.
func MayAddState(aspect string) bool {
	return aspect == specfields.HashOperations || aspect == specfields.HashAggregates || slices.Contains(carriedAspects, aspect)
}
