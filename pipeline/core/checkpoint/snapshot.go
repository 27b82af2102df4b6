package checkpoint

import (
	"encoding/binary"
	"fmt"
	"hash/fnv"

	"github.com/aggrun/aggrun/internal/specfields"
	"github.com/aggrun/aggrun/pipeline/core/state"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file continues a partition from the snapshot of its open windows, which is in the state topic. Without one, the
// windows are rebuilt by a replay, which reads their records again from Checkpoint.Replay.
//
// Take a commit at offset 9,000 with a Replay of 1,000, and a snapshot that ends at offset 8,500. A worker loads the
// snapshot, and replays only the 500 records after it. The snapshot is a cache: Replay still says 1,000, so a worker
// that cannot use it, such as one of a release without snapshots, can take over while the records are there.
//
// A snapshot is stored as a chain of two links. The first has the layout of the fields, with a description of the
// accumulators, from which results are read. The second has a header, the panes, and the state of deduplication if the
// source has unique. A pane is a stretch of event time that no window boundary divides. Nearest gives the closest
// boundary of panes, FirstEnd the end of a pane, and LastEnd the end of its last window. Times are in nanoseconds.

// SnapshotRef is the content of SectionSnapshot, with which a checkpoint points to a snapshot.
type SnapshotRef struct {
	// Pointer says where the snapshot is in the state topic. It is zero if there is no snapshot.
	state.Pointer
	// Label is a hash of the stored format, and of all in the spec on which open panes depend.
	Label uint64
	// Offset is an offset of the source partition. The snapshot holds the records before it.
	Offset int64
	// Size is the length of the second link, in bytes.
	Size int64

	// Described is set if the snapshot says what it holds (package shape), which those of earlier releases do not. Then
	// the label does not matter: any version can read the snapshot if it takes the same rows as the one that made the
	// commit.
	Described bool
	// UniqueLabel is the unique.Rules.Label of the deduplication state that follows the panes, or 0 if there is none. It is
	// set only if Described is.
	UniqueLabel uint32
}

// Section returns the encoding of a reference. Described and UniqueLabel come last, and are left out if they are not set.
func (ref SnapshotRef) Section() string {
	b := ref.Append(nil) // the Pointer
	b = binary.BigEndian.AppendUint64(b, ref.Label)
	w := state.Writer{Bytes: b}
	w.Int(ref.Offset)
	w.Int(ref.Size)
	if ref.Described {
		w.Bool(true)
	}
	if ref.UniqueLabel != 0 {
		w.Uint(uint64(ref.UniqueLabel))
	}
	return string(w.Bytes)
}

// Snapshot returns the snapshot that c points to. The result is zero if there is none, or if it would save no reading
// because it ends at or before Replay.
func (c *Checkpoint) Snapshot() SnapshotRef {
	const fixedSize = state.PointerSize + 8 // of the Pointer and the Label
	b := []byte(c.Sections[SectionSnapshot])
	if len(b) < fixedSize {
		return SnapshotRef{}
	}
	var ref SnapshotRef
	ref.Pointer = state.PointerOf(b)
	ref.Label = binary.BigEndian.Uint64(b[state.PointerSize:])
	r := state.NewReader(b[fixedSize:])
	ref.Offset = r.Int()
	ref.Size = r.Int()
	if r.Left() > 0 {
		ref.Described = r.Bool()
	}
	if r.Left() > 0 {
		ref.UniqueLabel = uint32(r.Uint())
	}
	if r.Err() != nil || ref.Offset <= c.Replay {
		return SnapshotRef{}
	}
	return ref
}

// snapshotVersion is in every label. It changes with the encoding of panes, accumulators or layouts.
const snapshotVersion = 1

// SnapshotLabel returns a hash of shape, which is a text that lists the accumulators of a plan, and of those hashes of
// the fingerprint that decide which records are in open windows. A snapshot without a description is recognized by it.
func (f Fingerprint) SnapshotLabel(shape string) uint64 {
	h := fnv.New64a()
	fmt.Fprintln(h, snapshotVersion, shape)
	for i, a := range aspects {
		// f[i] is the hash of aspects[i]. Effects from Records on mean other records, event times or shards.
		if specfields.EffectOf(a.name) >= specfields.Records {
			fmt.Fprintln(h, f[i])
		}
	}
	return h.Sum64()
}

// AppendSnapshotHeader writes the header of a snapshot. leastRefusedTime becomes Snapshot.Refused. The start and the end
// of each pane are stored because workers can differ in their time zone data, and so in where panes lie.
func AppendSnapshotHeader(w *state.Writer, leastRefusedTime int64, paneStarts []int64, windows stream.Windows) {
	w.Int(leastRefusedTime)
	w.Count(len(paneStarts))
	for _, start := range paneStarts {
		w.Int(start)
		w.Int(windows.FirstEnd(start))
	}
}

// Snapshot is a snapshot that was loaded. If the log cannot load snapshots, only SnapshotRef is set.
type Snapshot struct {
	SnapshotRef
	// Refused is the least event time that max_future has refused under the last Tick, or math.MaxInt64 if it has
	// refused none.
	Refused int64
	// Layout is the first link, and Panes is what follows the header in the second one.
	Layout, Panes []byte

	// Fields and Quoted are those of the source, as in stream.Batch. The client sets them, once it has restored Layout.
	Fields, Quoted []stream.Field

	// lacks names the results of this version that have no value in the open panes.
	lacks Lacks
}

// openSnapshot reads the header of a snapshot that the stored checkpoint points to. It also returns the stored starts of
// the panes that are still in an open window. The snapshot is nil if its panes do not lie where this process has them.
func (r Rules) openSnapshot(ref SnapshotRef, links [][]byte, stored *Checkpoint) (s *Snapshot, openStarts []int64) {
	committedThrough := stored.CommittedThrough // The windows that end by then are final.
	header := state.NewReader(links[1])
	s = &Snapshot{SnapshotRef: ref, Layout: links[0]}
	s.Refused = header.Int()
	for range header.Count() {
		start := header.Int()
		end := header.Int()
		ownStart := r.Nearest(start)
		ownEnd := r.FirstEnd(ownStart)

		// Other time zone data may move the bounds of a calendar pane a little. That does not matter if the pane is
		// final, or as long as all its records lie before both ends. Largest is the largest event time that was read.
		startDiffers := ownStart != start && r.Calendar == nil
		endCutsRecords := ownEnd != end && end > committedThrough && stored.Largest >= min(ownEnd, end)
		if startDiffers || endCutsRecords {
			return nil, nil
		}
		if r.LastEnd(ownStart) > committedThrough {
			openStarts = append(openStarts, start)
		}
	}
	headerSize := len(links[1]) - header.Left()
	s.Panes = links[1][headerSize:]
	return s, openStarts
}

// readableSnapshot returns the reference to the snapshot of a partition's checkpoint, and whether this version can
// continue from it. For that, the snapshot must hold the rows that this version takes, in a form that it can read.
// keepOpen is --keep-open-windows, which also allows other rows.
//
// r.SnapshotLabel gives the label of this version, and is nil if no snapshot can be used. r.Snapshots says that this
// version saves snapshots itself. Even if it does not, it can use one that matches its label and has no description.
// It has no use for any other, because it computes its open windows again from the source. If the checkpoint has no
// snapshot, ref is zero, which the caller has to check.
func (r Rules) readableSnapshot(p stream.Partition, stored *Checkpoint, keepOpen bool) (ref SnapshotRef, ok bool) {
	ref = stored.Snapshot()
	switch {
	case r.SnapshotLabel == nil:
		return ref, false
	case !ref.Described && ref.Label == r.SnapshotLabel(p.Topic):
		return ref, true
	case !r.Snapshots || !r.changeFrom(p, stored).KeepsWindows(keepOpen):
		return ref, false
	case ref.Described:
		return ref, true
	}
	// This is a snapshot without a description, from another version. It has this version's accumulators if its label is
	// what they would give under the stored fingerprint. But the label has only the names of their arguments, so what a
	// name stands for must not have changed either.
	// changeFrom can miss such a change, because it compares only which rows the versions take, if that is known.
	sameAccumulators := ref.Label == r.LabelUnder(p.Topic, stored.Fingerprint)
	sameMeanings := changeOfHashes(r.Fingerprint.Changed(stored.Fingerprint)).KeepsWindows(keepOpen)
	// The next commits have this version's fingerprint, and still point to the snapshot. So it gets this version's label.
	ref.Label = r.SnapshotLabel(p.Topic)
	return ref, sameAccumulators && sameMeanings
}

// NotChecked is why a snapshot is not used after an edit of source.expect, which no hash of a commit shows.
const NotChecked = "has not been checked against the conditions that this version expects"

// BegunNarrow is why a snapshot is not used after an upgrade from 0.9.0 or earlier (see Lacks.Narrow).
const BegunNarrow = "was begun by a release that left out numeric strings and fields called count"

// otherRules is why a snapshot is not used by a worker whose windows lie elsewhere.
const otherRules = "was made with different time zone data"

// snapshots says what became of the snapshots that the commits of some partitions point to.
type snapshots struct {
	// usable has the snapshot from which a partition continues, or nil.
	usable map[stream.Partition]*Snapshot
	// unusable says why a snapshot is not used, as the rest of a sentence that begins with "their snapshot". It is "" if
	// the snapshot is used, or if there is none.
	unusable map[stream.Partition]string
}

// loadSnapshots loads the snapshots of the asked partitions. If the log cannot load, as in the checks before a start,
// it goes by their references alone. A failure to read the state topic is returned only if some partition cannot be
// replayed instead.
func (r Rules) loadSnapshots(
	asked []stream.Partition, committed map[stream.Partition]Committed, bounds map[stream.Partition]Bounds,
	o Origin, log Log,
) (snapshots, error) {
	s := snapshots{
		usable:   map[stream.Partition]*Snapshot{},
		unusable: map[stream.Partition]string{},
	}
	var pointers []state.Pointer
	replayImpossible := false
	withoutSnapshots := map[string]int64{} // how many records each shard would have to read again
	for _, p := range asked {
		commit := committed[p]
		stored, err := DecodeCheckpoint(commit.Metadata, commit.Offset) // After an error, it points to no snapshot.
		ref, readable := r.readableSnapshot(p, &stored, o.KeepOpen)
		if err == nil && !commit.ofEarlierTopic() {
			withoutSnapshots[r.Shard(p)] += commit.Offset - stored.Replay
		}
		switch {
		case ref.IsZero() || ref.Offset > commit.Offset || commit.ofEarlierTopic():
			// There is no snapshot, or it holds records that are not committed, or those of a topic that was deleted.
		case !readable:
			s.unusable[p] = "was made by another version of the spec or of aggrun"
		case ref.Offset < bounds[p].Start: // Retention has removed records that come after the snapshot.
			s.unusable[p] = fmt.Sprintf("ends at offset %d", ref.Offset)
		case o.State != nil && (ref.First < o.State.Start || ref.First >= o.State.End):
			// The chain begins at the offset First of the state topic, whose bounds are in o.State if they are known.
			s.unusable[p] = "is no longer in the state topic"
		default:
			s.usable[p] = &Snapshot{SnapshotRef: ref}
			pointers = append(pointers, ref.Pointer)
			if stored.Replay < bounds[p].Start {
				replayImpossible = true
			}
		}
	}

	loader, canLoad := log.(state.Loader)
	if !canLoad || len(pointers) == 0 {
		return s, nil
	}
	found, err := loader.Load(pointers)
	if err != nil && replayImpossible {
		return s, err
	}
	for p, wanted := range s.usable {
		if err != nil {
			s.usable[p] = nil
			s.unusable[p] = "cannot be read: " + err.Error()
			continue
		}
		links := found[wanted.Pointer]
		replayAllowed := r.AnyReplay || withoutSnapshots[r.Shard(p)] <= r.MaxReplay // as in checkReplay
		s.usable[p], s.unusable[p] = r.checkLoadedSnapshot(p, wanted.SnapshotRef, links, committed[p], bounds[p], replayAllowed)
	}
	return s, nil
}

// checkLoadedSnapshot makes a snapshot of the links that were loaded for a partition. If the partition is not to
// continue from it, the result is nil and the reason. replayAllowed says that max_replay lets the whole shard do without
// its snapshots.
func (r Rules) checkLoadedSnapshot(
	p stream.Partition, ref SnapshotRef, links [][]byte, commit Committed, b Bounds, replayAllowed bool,
) (s *Snapshot, whyNot string) {
	if len(links) != 2 {
		return nil, "is damaged, or no longer in the state topic"
	}
	stored, _ := DecodeCheckpoint(commit.Metadata, commit.Offset) // This cannot fail, since ref was read from it.
	s, openStarts := r.openSnapshot(ref, links, &stored)
	if s == nil {
		return nil, otherRules
	}
	// Only a description can say what a snapshot lacks. For one without it, the label has been checked instead.
	if r.Lacks == nil || !ref.Described {
		return s, ""
	}
	var err error
	s.lacks, err = r.Lacks(p.Topic, s.Layout, openStarts)
	if err != nil {
		return nil, "cannot be used: " + err.Error()
	}
	// A replay gives all results a value, so it is preferred to a snapshot that lacks some.
	recordsAreThere := stored.Replay >= b.Start
	if s.lacks.Results != nil && recordsAreThere && replayAllowed {
		return nil, "lacks the results that this version has added"
	}
	// A condition must not change a number, so it is not worth the rows that only the snapshot remembers for deduplication.
	replayIsExact := recordsAreThere && replayAllowed && stored.UniqueStart().Offset >= b.Start
	if s.lacks.Unchecked && replayIsExact {
		return nil, NotChecked
	}
	if s.lacks.Narrow && replayIsExact {
		return nil, BegunNarrow
	}
	return s, ""
}

// changesSinceSnapshot returns the names of the changes of the spec, if they are why the snapshot of a partition's
// checkpoint cannot be used. Otherwise it returns nil. keepOpen is --keep-open-windows.
func (r Rules) changesSinceSnapshot(p stream.Partition, stored *Checkpoint, keepOpen bool) []string {
	if _, ok := r.readableSnapshot(p, stored, keepOpen); ok {
		return nil
	}
	return NameChanges(r.Sources.Spec, stored.Fingerprint, r.Fingerprint.Changed(stored.Fingerprint))
}

// lostWithSnapshot returns the Stop for a partition whose records from neededOffset up to logStart are gone, and whose
// snapshot cannot replace them. If changed names changes of the spec, the message blames these, and ends with advice.
// Otherwise it gives whyNot, the reason from snapshots.unusable.
func lostWithSnapshot(p stream.Partition, neededOffset, logStart int64, changed []string, advice, whyNot string) error {
	if len(changed) > 0 {
		return stream.StopIn(p, "the open windows are in a snapshot of another version of this "+
			"pipeline, which differs in %s, and retention has removed their records from offset %d to %d. %s",
			ListChanges(changed), neededOffset, logStart, advice)
	}
	return stream.StopIn(p, "retention has removed the records from offset %d to %d, which "+
		"open windows need, and their snapshot %s. Use --accept-offsets once to skip the affected windows and "+
		"continue with the next complete one", neededOffset, logStart, whyNot)
}

// cutsWaitShort reports whether the retention of a topic is too short for the default wait of this window size.
func (r Rules) cutsWaitShort(o Origin, topic string) bool {
	if o.Retention == nil {
		return false
	}
	retention := o.Retention(topic)
	return retention > 0 && retention < r.WaitRetention
}

// shortRetention returns how long a topic keeps its records, if that is too short to rely on a replay of this window
// size. Otherwise it returns 0.
func (r Rules) shortRetention(o Origin, topic string) int64 {
	if o.Retention == nil {
		return 0
	}
	// The origin has a retention if it is too short for any size of the pipeline, so it may still do for this one.
	// A replay asks for four times the longest window with its grace period, plus unique.within (planner/state.go).
	enough := stream.Plus(stream.Times(4, stream.Plus(r.MaxSpan(), r.LeastGrace)), r.dedupRules(topic).Within)
	retention := o.Retention(topic)
	if retention >= enough {
		return 0
	}
	return retention
}
