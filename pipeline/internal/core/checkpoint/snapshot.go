package checkpoint

import (
	"encoding/binary"
	"fmt"
	"hash/fnv"
	"strings"

	"github.com/aggrun/aggrun/internal/specfields"
	"github.com/aggrun/aggrun/pipeline/internal/core/state"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
)

// This file continues a partition from the snapshot of its open windows. A snapshot is a cache: Replay
// still says where to read without it, so a release without snapshots can take over while the records are there.
//
// A snapshot is a chain of two links: the layout of the fields with a description of the accumulators, and then
// a header, the panes, and the filter of duplicates if the source has one.

// SnapshotRef is the section of a checkpoint that points to a snapshot.
type SnapshotRef struct {
	state.Pointer
	Label  uint64 // of the format, and of all in the spec on which open panes depend
	Offset int64  // the snapshot holds the records before it
	Size   int64  // bytes

	// Described is set if the snapshot says what it holds (package shape). Then each version can read it that
	// has the rows of the commit which points to it, whatever its label.
	Described bool
	Filter    uint32 // the label of the filter of duplicates that follows the panes; 0 if there is none
}

// Section returns the encoding of r.
func (r SnapshotRef) Section() string {
	w := state.Writer{Bytes: binary.BigEndian.AppendUint64(r.Append(nil), r.Label)}
	w.Int(r.Offset)
	if w.Int(r.Size); r.Described {
		w.Bool(true)
	}
	if r.Filter != 0 { // such a snapshot is described
		w.Uint(uint64(r.Filter))
	}
	return string(w.Bytes)
}

// Snapshot returns the snapshot that c points to. It is zero if there is none that saves reading.
func (c *Checkpoint) Snapshot() SnapshotRef {
	const fixed = state.PointerSize + 8
	b := []byte(c.Sections[SectionSnapshot])
	if len(b) < fixed {
		return SnapshotRef{}
	}
	r := state.NewReader(b[fixed:])
	ref := SnapshotRef{state.PointerOf(b), binary.BigEndian.Uint64(b[state.PointerSize:]), r.Int(), r.Int(), r.Left() > 0 && r.Bool(), 0}
	if r.Left() > 0 {
		ref.Filter = uint32(r.Uint())
	}
	if r.Err() != nil || ref.Offset <= c.Replay {
		return SnapshotRef{}
	}
	return ref
}

// snapshotVersion is in every label. It changes with the encoding of panes, accumulators or layouts.
const snapshotVersion = 1

// SnapshotLabel hashes the aspects of a spec that decide what is in open windows, and whatever else shape has.
func (f Fingerprint) SnapshotLabel(shape string) uint64 {
	h := fnv.New64a()
	fmt.Fprintln(h, snapshotVersion, shape)
	for i, a := range aspects {
		if specfields.EffectOf(a.name) >= specfields.Records {
			fmt.Fprintln(h, f[i])
		}
	}
	return h.Sum64()
}

// AppendSnapshotHeader begins a snapshot. refused is the least event time that the last tick has refused. The
// bounds of the panes are stored because workers can differ in their data of time zones.
func AppendSnapshotHeader(w *state.Writer, refused int64, starts []int64, windows stream.Windows) {
	w.Int(refused)
	w.Count(len(starts))
	for _, start := range starts {
		w.Int(start)
		w.Int(windows.FirstEnd(start))
	}
}

// Snapshot is a snapshot that was loaded.
type Snapshot struct {
	SnapshotRef
	Refused       int64 // as in the header
	Layout, Panes []byte

	Fields []stream.Field // the client sets them, once it has restored Layout

	lacks Lacks
}

// openSnapshot reads the header, and returns the starts of the panes that are still open. The snapshot is nil if the panes do not
// lie where this process has them. Other data of time zones may move the bounds of a pane a little: that does not
// matter as long as all its records lie before both ends.
func (p Rules) openSnapshot(ref SnapshotRef, links [][]byte, k *Checkpoint) (s *Snapshot, starts []int64) {
	r := state.NewReader(links[1])
	s = &Snapshot{SnapshotRef: ref, Refused: r.Int(), Layout: links[0]}
	for range r.Count() {
		start, end := r.Int(), r.Int()
		ownStart := p.Nearest(start)
		ownEnd := p.FirstEnd(ownStart)
		if ownStart != start && p.Calendar == nil || ownEnd != end && end > k.Closed && k.Largest >= min(ownEnd, end) {
			return nil, nil
		}
		if p.LastEnd(ownStart) > k.Closed {
			starts = append(starts, start)
		}
	}
	s.Panes = links[1][len(links[1])-r.Left():]
	return s, starts
}

// readableSnapshot returns the reference with which this version can go on, if the commit's snapshot has its rows and can
// be read.
func (p Rules) readableSnapshot(id stream.Partition, k *Checkpoint, keep bool) (ref SnapshotRef, ok bool) {
	switch ref = k.Snapshot(); {
	case p.SnapshotLabel == nil:
		return ref, false
	case !ref.Described && ref.Label == p.SnapshotLabel(id.Topic):
		return ref, true
	case !p.Snapshots || !p.changeFrom(id, k).KeepsWindows(keep):
		return ref, false
	case ref.Described:
		return ref, true
	}
	// The label has only the names of arguments, so what a name stands for must not have changed.
	ok = ref.Label == p.LabelUnder(id.Topic, k.Fingerprint) && changeOfHashes(p.Fingerprint.Changed(k.Fingerprint)).KeepsWindows(keep)
	ref.Label = p.SnapshotLabel(id.Topic)
	return ref, ok
}

// otherRules is why a snapshot is not used by a worker whose windows lie elsewhere.
const otherRules = "was made with other rules of the time zone"

// snapshots are what the commits of some partitions point to.
type snapshots struct {
	usable   map[stream.Partition]*Snapshot
	unusable map[stream.Partition]string // why
}

// loadSnapshots loads the snapshots of the asked partitions. If the log cannot load, as in the checks of a
// start, it goes by their references. An error is returned only if replay is no way out.
func (p Rules) loadSnapshots(asked []stream.Partition, committed map[stream.Partition]Committed, bounds map[stream.Partition]Bounds, o Origin, log Log) (snapshots, error) {
	s := snapshots{map[stream.Partition]*Snapshot{}, map[stream.Partition]string{}}
	var pointers []state.Pointer
	needed := false
	for _, id := range asked {
		c := committed[id]
		k, _ := DecodeCheckpoint(c.Metadata, c.Offset)
		switch ref, readable := p.readableSnapshot(id, &k, o.KeepOpen); {
		case ref.IsZero() || ref.Offset > c.Offset || c.ofEarlierTopic():
		case !readable:
			s.unusable[id] = "is of another version of the spec, or of aggrun"
		case ref.Offset < bounds[id].Start:
			s.unusable[id] = fmt.Sprintf("ends at offset %d", ref.Offset)
		case o.State != nil && (ref.First < o.State.Start || ref.First >= o.State.End):
			s.unusable[id] = "is no longer in the state topic"
		default:
			s.usable[id], pointers, needed = &Snapshot{SnapshotRef: ref}, append(pointers, ref.Pointer), needed || k.Replay < bounds[id].Start
		}
	}
	loader, ok := log.(state.Loader)
	if !ok || len(pointers) == 0 {
		return s, nil
	}
	found, err := loader.Load(pointers)
	if err != nil && needed {
		return s, err
	}
	for id, of := range s.usable {
		if err != nil {
			s.usable[id], s.unusable[id] = nil, "cannot be read: "+err.Error()
			continue
		}
		s.usable[id], s.unusable[id] = p.checkLoadedSnapshot(id, of.SnapshotRef, found[of.Pointer], committed[id], bounds[id])
	}
	return s, nil
}

// checkLoadedSnapshot returns a snapshot, or why it is not used.
func (p Rules) checkLoadedSnapshot(id stream.Partition, ref SnapshotRef, links [][]byte, c Committed, b Bounds) (*Snapshot, string) {
	if len(links) != 2 {
		return nil, "is damaged, or no longer in the state topic"
	}
	k, _ := DecodeCheckpoint(c.Metadata, c.Offset) // it points to the snapshot
	s, starts := p.openSnapshot(ref, links, &k)
	if s == nil {
		return nil, otherRules
	}
	if p.Lacks == nil || !ref.Described {
		return s, ""
	}
	var err error
	if s.lacks, err = p.Lacks(id.Topic, s.Layout, starts); err != nil {
		return nil, "cannot be used: " + err.Error()
	}
	if s.lacks.Results != nil && k.Replay >= b.Start && (p.AnyReplay || c.Offset-k.Replay <= p.MaxReplay) {
		return nil, "lacks what this version has added"
	}
	return s, ""
}

// changesSinceSnapshot names the changes of the spec, if they are why the snapshot of a checkpoint cannot be used.
func (p Rules) changesSinceSnapshot(id stream.Partition, k *Checkpoint, keep bool) []string {
	if _, ok := p.readableSnapshot(id, k, keep); ok {
		return nil
	}
	return p.Fingerprint.Changed(k.Fingerprint)
}

// lostWithSnapshot is the Stop for a partition whose records are gone, and whose snapshot cannot replace them.
func lostWithSnapshot(id stream.Partition, needed, start int64, changed []string, waysOn, why string) error {
	if len(changed) > 0 {
		return stream.Stopf("topic %s, partition %d: the open windows are in a snapshot of another version of this pipeline, which differs in %s, and retention has removed their records from offset %d to %d; %s",
			id.Topic, id.ID, strings.Join(changed, ", "), needed, start, waysOn)
	}
	return stream.Stopf("topic %s, partition %d: retention has removed the records from offset %d, which open windows need, to %d, and their snapshot %s; "+
		"use --accept-offsets once to continue without them, with the next whole window", id.Topic, id.ID, needed, start, why)
}

// shortRetention returns how long a topic keeps its records if that is too short for replay, else 0.
func (p Rules) shortRetention(o Origin, topic string) int64 {
	if o.Retention == nil || o.Retention(topic) >= 4*(p.MaxSpan()+p.Grace)+p.dedupRules(topic).Within { // it may be too short for another window size
		return 0
	}
	return o.Retention(topic)
}

// lostByChange is the Stop for a changed spec whose open windows begin before the records that are left.
func (p Rules) lostByChange(pos *Position, change Difference) error {
	waysOn := change.waysOn()
	if pos.commit != nil {
		waysOn = p.reorderedKeys(pos.commit.Fingerprint) + waysOn
	}
	return stream.Stopf("topic %s: this version of the pipeline differs in %s, and retention has removed records that its open windows need; %s",
		pos.Topic, strings.Join(pos.Takeover.Changed, ", "), waysOn)
}
