package checkpoint

import (
	"cmp"
	"compress/flate"
	"math"
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/warned"
)

// This file shortens the metadata of a commit, for brokers that have refused it as too long. It takes the first of these
// steps after which the metadata fits:
//
//  1. The metadata is compressed.
//  2. SectionUnchanged is left out as well. Its absence makes an audit ask for a review of the windows so far, and forget
//     the dates that max_future has rejected.
//  3. Ranges of the same warning are joined as well, so a restart can give the warning to the windows between them.
//
// No warning is dropped, and nothing else in a checkpoint changes.

// Shrinker shortens metadata. It keeps its compressor, which takes about a megabyte. The zero value is ready for use.
type Shrinker struct {
	compressor *flate.Writer
}

// Shrink returns the metadata of a commit at an offset in at most limit bytes, or else as short as it can be.
func (s *Shrinker) Shrink(metadata string, offset int64, limit int) string {
	if len(metadata) <= limit {
		return metadata
	}
	c, err := DecodeCheckpoint(metadata, offset)
	if err != nil {
		return metadata
	}
	if s.compressor == nil {
		s.compressor, _ = flate.NewWriter(nil, flate.BestCompression) // The level is valid.
	}

	rollups := c.Rollups()
	shortest := s.shortestForm(c, rollups, offset, limit, math.MaxInt)
	if len(shortest) > limit {
		shortest = s.shortestForm(c.withoutUnchanged(), edited(rollups, offset, Checkpoint.withoutUnchanged), offset, limit, math.MaxInt, 4, 1)
	}
	return slices.MinFunc([]string{metadata, shortest}, byLength)
}

func byLength(a, b string) int { return cmp.Compare(len(a), len(b)) }

// shortestForm returns the first form of the checkpoints of all window sizes that fits, or else the shortest one.
// rangeCounts has the numbers of ranges of warnings to try.
func (s *Shrinker) shortestForm(first Checkpoint, rollups []Nested, offset int64, limit int, rangeCounts ...int) string {
	var forms []string
	for _, mostRanges := range rangeCounts {
		join := func(c Checkpoint) Checkpoint { return c.withJoinedWarnings(mostRanges) }
		// The packed form is usually shorter, but it cannot hold content that exceeds MaxMetadata.
		for _, encode := range []func(Checkpoint, []Nested, int64) string{s.packed, s.withDeflatedRollups} {
			form := encode(join(first), edited(rollups, offset, join), offset)
			if len(form) <= limit {
				return form
			}
			forms = append(forms, form)
		}
	}
	return slices.MinFunc(forms, byLength)
}

// withDeflatedRollups returns the metadata of version 1 for the checkpoints of all window sizes.
func (s *Shrinker) withDeflatedRollups(first Checkpoint, rollups []Nested, offset int64) string {
	if len(rollups) > 0 {
		first.Sections[SectionRollups] = deflatedSection(plainSection(rollups), s.compressor)
	}
	return first.Encode(offset)
}

// packed returns the metadata of version 2 for the checkpoints of all window sizes. Readers encode what they have
// decoded again, so metadata whose content exceeds MaxMetadata stays in version 1.
func (s *Shrinker) packed(first Checkpoint, rollups []Nested, offset int64) string {
	if len(rollups) > 0 {
		first.Sections[SectionRollups] = string(plainSection(rollups))
	}
	metadata := first.Encode(offset)
	if len(metadata) > MaxMetadata {
		return metadata
	}
	return pack(metadata, s.compressor)
}

// withJoinedWarnings returns a checkpoint with at most so many ranges of warnings, or else one for each warning.
func (c Checkpoint) withJoinedWarnings(most int) Checkpoint {
	stored, ok := warned.DecodeSection(c.Sections[SectionWarnings])
	if ok && len(stored.Settled) > most {
		stored.Settled = stored.Settled.Limited(most)
		c.Sections[SectionWarnings] = stored.Encode()
	}
	return c
}

// edited applies an edit to the checkpoints of some window sizes, which are committed at an offset.
func edited(sizes []Nested, offset int64, edit func(Checkpoint) Checkpoint) []Nested {
	all := slices.Clone(sizes)
	for i, size := range sizes {
		if c, err := DecodeCheckpoint(size.Metadata, offset); err == nil {
			all[i].Metadata = edit(c).Encode(offset)
		}
	}
	return all
}
