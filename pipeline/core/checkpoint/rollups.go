package checkpoint

import (
	"fmt"
	"hash/fnv"
	"maps"
	"slices"

	"github.com/aggrun/aggrun/internal/specfields"
	"github.com/aggrun/aggrun/internal/stabletext"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// This file locates a pipeline with several window sizes. The first size is the spec's window, and the further ones are
// its rollups. A size parameter is an index in that list, and not a duration.
//
// All sizes read a partition together, so they share its committed offset, but each has a checkpoint of its own. The
// checkpoints of the rollups are nested in that of the first size (nested.go). Each size takes its own out of the
// group's commits, and is then located as if it ran alone. added.go makes up commits for a rollup that has none.

// aspectOf returns the index in a Fingerprint of the hash with a name, such as specfields.HashWindow.
func aspectOf(name string) int {
	i := 0
	for aspects[i].name != name {
		i++
	}
	return i
}

// WithRollups returns f with a hash of a spec's rollups in it, for workers that compare their versions. The
// fingerprints in commits do not have that hash, so a size goes on undisturbed when others come and go.
func (f Fingerprint) WithRollups(p spec.Pipeline) Fingerprint {
	h := fnv.New32a()
	for _, r := range p.Rollups {
		// Workers of released versions hash this very text.
		stabletext.Fprintf(h, "spec.Rollup{Name:%q, Size:%d, Unit:%q, Sink:%q}%s\n",
			r.Name, r.Size, r.Unit, r.Sink, r.SinkName)
	}
	fmt.Fprint(h, tablesText(p)) // The rows of lookup tables have the same place in the fingerprint.
	f[aspectOf(specfields.HashRollups)] = h.Sum32()
	return f
}

// Sizes are the rules of a pipeline's first window size, and then those of its rollups.
type Sizes []Rules

// Sizes returns the positions of all window sizes: pos itself, and then those of its rollups.
func (pos *Position) Sizes() []*Position {
	all := []*Position{pos}
	for i := range pos.Rollups {
		all = append(all, &pos.Rollups[i])
	}
	return all
}

// First returns the offset where reading starts: the first that any window size needs, or that their deduplication
// needs.
func (pos *Position) First() int64 { return pos.Earliest().firstOffset() }

// Commits divides the group's commits. own has them as one size would have made them if it ran alone, and withoutSize
// has those that have no checkpoint of that size, which happens only to a rollup. In both, the hashes are adjusted so
// that a source which has only moved within the spec does not count as changed.
func (sizes Sizes) Commits(
	size int, committed map[stream.Partition]Committed,
) (own, withoutSize map[stream.Partition]Committed) {
	own = make(map[stream.Partition]Committed, len(committed))
	withoutSize = map[stream.Partition]Committed{}
	for p, c := range committed {
		c = c.decodable()
		if metadata, ok := sizes.metadataOf(size, c); ok {
			c.Metadata = metadata
			own[p] = c
		} else {
			withoutSize[p] = c
		}
	}
	sizes[size].alignSources(own)
	sizes[size].alignSources(withoutSize)
	return own, withoutSize
}

// metadataOf returns the metadata of one size in a commit, and false if the commit has none. A size keeps its own
// checkpoint when the spec moves it between window and rollups. Otherwise the first size continues the commit's first
// size, whatever window that had.
func (sizes Sizes) metadataOf(size int, c Committed) (metadata string, ok bool) {
	k, err := DecodeCheckpoint(c.Metadata, c.Offset)
	if c.Offset < 0 || err != nil { // A missing commit, or that of another program, is the same for all sizes.
		return c.Metadata, true
	}
	for _, nested := range k.Rollups() {
		if nested.Label == sizes[size].Label { // A label is the nominal length of the windows.
			return nested.Metadata, true
		}
	}

	// Only the outer checkpoint is left. A rollup may have it if it was the first size when the commit was made.
	window := aspectOf(specfields.HashWindow)
	isRollup := size > 0
	if isRollup && k.Fingerprint[window] != sizes[size].Fingerprint[window] {
		return "", false
	}
	// A size that runs alone has no nested checkpoints, so they are taken out.
	if k.Sections[SectionRollups] == "" {
		return c.Metadata, true
	}
	k.Sections[SectionRollups] = ""
	return k.Encode(c.Offset), true
}

// hasSameRollups reports whether a commit has exactly the rollups of these sizes, in the same order.
func (sizes Sizes) hasSameRollups(c Committed) bool {
	k, _ := DecodeCheckpoint(c.Metadata, c.Offset) // A commit that cannot be decoded has no rollups.
	return slices.EqualFunc(k.Rollups(), sizes[1:], func(n Nested, r Rules) bool { return n.Label == r.Label })
}

// Added returns the sorted names of the sinks of those rollups that some commits do not have yet. Callers look up the
// last results in these sinks, so that the rollups do not write them again.
func (sizes Sizes) Added(committed map[stream.Partition]Committed) []string {
	sinks := map[string]bool{}
	for size := 1; size < len(sizes); size++ {
		_, withoutSize := sizes.Commits(size, committed)
		for p := range withoutSize {
			sinks[sizes[size].Sink(p.Topic)] = true
		}
	}
	return slices.Sorted(maps.Keys(sinks))
}

// Locate returns where a worker continues the asked partitions. It returns the positions of the first size, which have
// those of the other sizes in their Rollups. The arguments and the error are those of Rules.Locate.
func (sizes Sizes) Locate(
	asked []stream.Partition, committed map[stream.Partition]Committed, origin Origin, log Log,
) ([]Position, error) {
	// The sizes share their samples of the first records of each log, so that these are read only once.
	sizes = slices.Clone(sizes)
	heads := map[stream.Partition]Sample{}
	for size := range sizes {
		sizes[size].sampled.heads = heads
	}

	positions, err := sizes.locateSize(0, asked, committed, origin, log)
	if err != nil {
		return nil, err
	}
	firstSize := make(map[stream.Partition]*Position, len(positions))
	for i := range positions {
		pos := &positions[i]
		firstSize[pos.Partition] = pos
		if !sizes.hasSameRollups(committed[pos.Partition]) {
			pos.Metadata = "" // This makes the worker commit the partition again, even if it has no new records.
		}
	}
	for size := 1; size < len(sizes); size++ {
		rollups, err := sizes.locateSize(size, asked, committed, origin, log)
		if err != nil {
			return nil, err
		}
		for _, rollup := range rollups {
			pos := firstSize[rollup.Partition]
			pos.Rollups = append(pos.Rollups, rollup)
		}
	}
	for i := range positions {
		positions[i].shareOffset()
		positions[i].shareRefusals()
		sizes.warnOfForgottenRows(&positions[i])
		sizes.warnOfSizesWithoutResults(&positions[i], origin)
	}
	return positions, nil
}

// locateSize returns the positions of one size, as if it ran alone.
func (sizes Sizes) locateSize(
	size int, asked []stream.Partition, committed map[stream.Partition]Committed, origin Origin, log Log,
) ([]Position, error) {
	own, withoutSize := sizes.Commits(size, committed)
	// This adds a made-up commit to own for each one in withoutSize.
	if err := sizes[size].addRollup(sizes[0], asked, own, withoutSize, origin, log); err != nil {
		return nil, err
	}
	rules := sizes[size]
	rules.addedTo = sizes[0].commitsFound(withoutSize)
	positions, err := rules.Locate(asked, own, origin, log)
	sizes[size].nameReordering(positions)
	for i := range positions {
		_, added := withoutSize[positions[i].Partition]
		positions[i].Added = added
	}
	return positions, err
}

// shareOffset makes all sizes of a partition begin where the earliest of them does. Their offsets differ only if the
// partition has no commit. The other sizes ignore the records before their own beginning, since the windows of these
// records are final for them. End, Stop (for --until-end) and Unread (the records left out before Offset) depend on the
// offset, so they are shared too.
func (pos *Position) shareOffset() {
	sizes := pos.Sizes()
	earliest := *slices.MinFunc(sizes, func(a, b *Position) int { return int(a.Offset - b.Offset) })
	for _, size := range sizes {
		// Under --until-end, a size that would begin beyond the stop has a later End. The records in between arrived after
		// the run had started, so they are late for the windows in its sink.
		if written := size.Checkpoint.Written(); !size.Committed && written.From > earliest.End.High {
			written.From = earliest.End.High
			size.Checkpoint.Sections[SectionWritten] = written.Section()
		}
		size.Offset = earliest.Offset
		size.End = earliest.End
		size.Stop = earliest.Stop
		size.Unread = earliest.Unread
		size.Checkpoint.Replay = min(size.Checkpoint.Replay, earliest.Offset)
	}
}

// shareRefusals tells the sizes that are taken over or added which records the other sizes have refused for an unknown
// schema id. Such a size may read further back than its own checkpoint remembers. It would then count a record that the
// other sizes refuse, and that their shared deduplication does not check.
func (pos *Position) shareRefusals() {
	if len(pos.Rollups) == 0 {
		return
	}
	sizes := pos.Sizes()
	for _, size := range sizes {
		if size.Takeover == nil && !size.Added {
			continue
		}
		c := &size.Checkpoint
		refusals := Recall(c.Unknown, c.Forgotten)
		for _, other := range sizes {
			for _, id := range other.Checkpoint.Unknown {
				if id.Last >= size.firstOffset() {
					refusals.Again(id.Schema, id.Last)
				}
			}
		}
		c.Unknown, c.Forgotten = refusals.Since(0)
	}
}

// CheckTakeover checks that each size can continue from the commits that another version has made for it. A rollup
// that the commits lack needs no check, because it can always begin. The error is a Stop if an operator has to act.
func (sizes Sizes) CheckTakeover(
	partitions []stream.Partition, committed map[stream.Partition]Committed, origin Origin, log Log,
) error {
	for size, r := range sizes {
		own, _ := sizes.Commits(size, committed)
		if err := r.CheckTakeover(partitions, own, origin, log); err != nil {
			return err
		}
	}
	return nil
}

// Reached reports whether a run under --until-end is done in all sizes. closeOpen is --close-open.
func (sizes Sizes) Reached(o Origin, committed map[stream.Partition]Committed, closeOpen bool) bool {
	for size, r := range sizes {
		commits, withoutSize := sizes.Commits(size, committed)
		// A commit that lacks the size has another fingerprint, so only its offset counts.
		maps.Copy(commits, withoutSize)
		if !r.Reached(o, commits, closeOpen) {
			return false
		}
	}
	return true
}
