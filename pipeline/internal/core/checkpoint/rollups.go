package checkpoint

import (
	"fmt"
	"hash/fnv"
	"maps"
	"slices"

	"github.com/aggrun/aggrun/internal/specfields"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// This file locates a pipeline with several window sizes. Each size finds its own commits in those of the
// group (nested.go), and is located as if it ran alone. added.go begins a rollup that has none.

func aspectOf(name string) (i int) {
	for aspects[i].name != name {
		i++
	}
	return i
}

// WithRollups returns f with the rollups of a spec in it. Commits do not have that, so a size goes on
// undisturbed when others come and go.
func (f Fingerprint) WithRollups(p spec.Pipeline) Fingerprint {
	h := fnv.New32a()
	for _, r := range p.Rollups {
		// Workers of released versions hash this very text.
		fmt.Fprintf(h, "spec.Rollup{Name:%q, Size:%d, Unit:%q, Sink:%q}%s\n", r.Name, r.Size, r.Unit, r.Sink, r.SinkName)
	}
	f[aspectOf(specfields.HashRollups)] = h.Sum32()
	return f
}

// Sizes are the rules of a pipeline's first window size, and then those of its rollups.
type Sizes []Rules

// Sizes returns the positions of all window sizes.
func (pos *Position) Sizes() []*Position {
	all := []*Position{pos}
	for i := range pos.Rollups {
		all = append(all, &pos.Rollups[i])
	}
	return all
}

// First is the offset where reading starts: the first that a window size needs, or their filter of duplicates.
func (pos *Position) First() int64 { return pos.Earliest().firstOffset() }

// Commits returns what the group has committed for a size, and apart from that the commits that lack it.
func (all Sizes) Commits(size int, committed map[stream.Partition]Committed) (own, lacking map[stream.Partition]Committed) {
	own, lacking = make(map[stream.Partition]Committed, len(committed)), map[stream.Partition]Committed{}
	for id, c := range committed {
		c = c.decodable()
		if metadata, ok := all.metadataOf(size, c); ok {
			c.Metadata = metadata
			own[id] = c
		} else {
			lacking[id] = c
		}
	}
	all[size].alignSources(own)
	all[size].alignSources(lacking)
	return own, lacking
}

// metadataOf finds the metadata of a size in a commit. A size keeps its own when it moves between window
// and rollups. Otherwise the first size continues the first, whatever window that had.
func (all Sizes) metadataOf(size int, c Committed) (metadata string, ok bool) {
	k, err := DecodeCheckpoint(c.Metadata, c.Offset)
	if c.Offset < 0 || err != nil {
		return c.Metadata, true
	}
	for _, nested := range k.Rollups() {
		if nested.Label == all[size].Label {
			return nested.Metadata, true
		}
	}
	if window := aspectOf(specfields.HashWindow); size > 0 && k.Fingerprint[window] != all[size].Fingerprint[window] {
		return "", false
	}
	if k.Sections[SectionRollups] == "" {
		return c.Metadata, true
	}
	k.Sections[SectionRollups] = ""
	return k.Encode(c.Offset), true
}

// hasSizes reports whether a commit has no other rollups than these, and all of them.
func (all Sizes) hasSizes(c Committed) bool {
	k, _ := DecodeCheckpoint(c.Metadata, c.Offset)
	return slices.EqualFunc(k.Rollups(), all[1:], func(n Nested, r Rules) bool { return n.Label == r.Label })
}

// Added returns the sinks of the rollups that some commits lack.
func (all Sizes) Added(committed map[stream.Partition]Committed) []string {
	sinks := map[string]bool{}
	for size := 1; size < len(all); size++ {
		_, lacking := all.Commits(size, committed)
		for id := range lacking {
			sinks[all[size].Sink(id.Topic)] = true
		}
	}
	return slices.Sorted(maps.Keys(sinks))
}

// Locate is Rules.Locate for all sizes.
func (all Sizes) Locate(asked []stream.Partition, committed map[stream.Partition]Committed, origin Origin, log Log) ([]Position, error) {
	all = slices.Clone(all)
	heads := map[stream.Partition]Sample{}
	for size := range all {
		all[size].sampled.heads = heads
	}
	positions, err := all.locate(0, asked, committed, origin, log)
	if err != nil {
		return nil, err
	}
	at := make(map[stream.Partition]*Position, len(positions))
	for i := range positions {
		pos := &positions[i]
		if at[pos.Partition] = pos; !all.hasSizes(committed[pos.Partition]) {
			pos.Metadata = "" // so it is committed again
		}
	}
	for size := 1; size < len(all); size++ {
		more, err := all.locate(size, asked, committed, origin, log)
		if err != nil {
			return nil, err
		}
		for _, pos := range more {
			at[pos.Partition].Rollups = append(at[pos.Partition].Rollups, pos)
		}
	}
	for i := range positions {
		positions[i].shareOffset()
	}
	return positions, nil
}

func (all Sizes) locate(size int, asked []stream.Partition, committed map[stream.Partition]Committed, origin Origin, log Log) ([]Position, error) {
	own, lacking := all.Commits(size, committed)
	if err := all[size].addRollup(all[0], asked, own, lacking, origin, log); err != nil {
		return nil, err
	}
	positions, err := all[size].Locate(asked, own, origin, log)
	all[size].nameReordering(positions)
	for i := range positions {
		_, positions[i].Added = lacking[positions[i].Partition]
	}
	return positions, err
}

// shareOffset makes all sizes of a partition without a commit begin where the earliest of them does. The
// others skip the records before their own beginning, since their committed-through time is past them.
func (pos *Position) shareOffset() {
	sizes := pos.Sizes()
	first := *slices.MinFunc(sizes, func(a, b *Position) int { return int(a.Offset - b.Offset) })
	for _, size := range sizes {
		size.Offset, size.End, size.Stop, size.Unread = first.Offset, first.End, first.Stop, first.Unread
		size.Checkpoint.Replay = min(size.Checkpoint.Replay, first.Offset)
	}
}

// CheckTakeover is Rules.CheckTakeover for the sizes that have commits.
func (all Sizes) CheckTakeover(ids []stream.Partition, committed map[stream.Partition]Committed, origin Origin, log Log) error {
	for size, p := range all {
		own, _ := all.Commits(size, committed)
		if err := p.CheckTakeover(ids, own, origin, log); err != nil {
			return err
		}
	}
	return nil
}

// Reached is Rules.Reached for all sizes.
func (all Sizes) Reached(o Origin, committed map[stream.Partition]Committed, closeOpen bool) bool {
	for size, p := range all {
		own, lacking := all.Commits(size, committed)
		if maps.Copy(own, lacking); !p.Reached(o, own, closeOpen) {
			return false
		}
	}
	return true
}
