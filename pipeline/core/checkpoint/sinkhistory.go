package checkpoint

import (
	"encoding/binary"
	"maps"
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/state"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/warned"
	"github.com/aggrun/aggrun/spec"
)

// This file remembers which windows of a shard are missing from its sink. A second stage reads that from the commits,
// because the sink itself cannot tell a skipped window from one that had no records.
//
// For example, a pipeline of hours starts on a log that retention has cut at 11:20 on Monday. On Wednesday it stops at
// 09:00, loses records, and continues from 14:00 under --accept-offsets. Its commits then have:
//
//	Begins   Monday 12:00                      a daily second stage that starts now skips Monday
//	Gaps     Wednesday 09:00 to 14:00          its Wednesday carries windows-partial
//
// A shard is the set of partitions that are aggregated together. Its committed-through time says that all windows which
// end by then are final. The commit that moves this time past a gap also stores the gap, so a second stage knows of the
// gap before it can close a window over it. Times are event times in nanoseconds, and None is less than every real time.

// SinkHistory is the content of SectionSink. Only pipelines with windows by the clock have one, because a second stage
// cannot follow any others.
type SinkHistory struct {
	// Begins says that the windows which end by then were skipped before any was written. It is None if none was.
	Begins int64
	// Continued says that the shard has begun on a sink which had its results already, so that the gaps among these are
	// not known.
	Continued bool
	// Gaps has the later skips, each of which stands for the windows that end in (From, To]. A second stage also has a gap
	// wherever its first stage has one, since its own windows may have no result there.
	Gaps warned.Ranges
	// RewritesThrough says that the sink had results of the windows up to this time when the shard started over. It is None
	// once the shard has passed these windows, and if it has not started over.
	RewritesThrough int64

	// Topics is how many topics lead to this sink. It is 0 unless there are several, and the sources have a pattern. A second
	// stage that sees fewer lacks a permission.
	Topics int
	// Unused is the TopicsMark of the topics that would lead to this sink, but that the pipeline cannot use.
	Unused uint32
}

// mostGaps limits the gaps in a checkpoint. Further ones are joined with their nearest neighbours.
const mostGaps = 4

// NoHistory returns the history of a shard that has skipped nothing.
func NoHistory() SinkHistory { return SinkHistory{Begins: stream.None, RewritesThrough: stream.None} }

// AddGap notes that the windows which end in (after, through] may be missing.
func (h *SinkHistory) AddGap(after, through int64) {
	gaps := slices.Clone(h.Gaps) // Copies of a history share their gaps.
	gaps.Add(warned.Range{Warning: stream.WindowsPartial, From: after, To: through, Offset: warned.NotReplayed}, 0)
	h.Gaps = gaps.Limited(mostGaps)
}

// addSkip notes that a shard whose windows were final up to one time has skipped those up to another.
func (h *SinkHistory) addSkip(finalThrough, skippedThrough int64) {
	nothingIsWritten := finalThrough <= h.Begins && !h.Continued
	if nothingIsWritten {
		h.Begins = max(h.Begins, skippedThrough)
	} else {
		h.AddGap(finalThrough, skippedThrough)
	}
}

// Merge adds the windows that another checkpoint of the same shard knows of. The offsets of a large shard are split over
// several commits, so its checkpoints can differ. Topics and Unused stay as they are.
func (h *SinkHistory) Merge(other SinkHistory) {
	h.Begins = max(h.Begins, other.Begins)
	h.Continued = h.Continued || other.Continued
	h.RewritesThrough = max(h.RewritesThrough, other.RewritesThrough)
	for _, gap := range other.Gaps {
		h.AddGap(gap.From, gap.To)
	}
}

// These bits of a section's first byte say which fields follow, in this order. The gaps take the rest.
const (
	hasBegins = 1 << iota
	isContinued
	hasRewrites
	hasTopics
	hasUnused
)

// Section returns the encoding of a history, or "" if it says nothing.
func (h SinkHistory) Section() string {
	b := []byte{0}
	if h.Begins != stream.None {
		b[0] |= hasBegins
		b = binary.AppendVarint(b, h.Begins)
	}
	if h.Continued {
		b[0] |= isContinued
	}
	if h.RewritesThrough != stream.None {
		b[0] |= hasRewrites
		b = binary.AppendVarint(b, h.RewritesThrough)
	}
	if h.Topics != 0 {
		b[0] |= hasTopics
		b = binary.AppendUvarint(b, uint64(h.Topics))
	}
	if h.Unused != 0 {
		b[0] |= hasUnused
		b = binary.BigEndian.AppendUint32(b, h.Unused)
	}
	if b[0] == 0 && len(h.Gaps) == 0 {
		return ""
	}
	return string(b) + h.Gaps.Encode()
}

// SinkHistory returns the history in a checkpoint. Releases up to 0.5.0 stored none, but their checkpoints still show the
// last skip.
func (c *Checkpoint) SinkHistory() SinkHistory {
	if h, ok := decodeSinkHistory(c.Sections[SectionSink]); ok {
		return h
	}
	return lastSkip(c.Written().Through, c.Skipped)
}

// lastSkip returns the history of a shard of which only the last skip is known. writtenThrough is the end of the last
// window that was written before it, or None.
func lastSkip(writtenThrough, skippedThrough int64) SinkHistory {
	h := NoHistory()
	h.Continued = writtenThrough != stream.None
	h.addSkip(writtenThrough, skippedThrough)
	return h
}

func decodeSinkHistory(section string) (h SinkHistory, ok bool) {
	if section == "" {
		return h, false
	}
	fields := section[0]
	r := reader{state.NewReader([]byte(section[1:]))}
	h = NoHistory()
	if fields&hasBegins != 0 {
		h.Begins = r.Int()
	}
	h.Continued = fields&isContinued != 0
	if fields&hasRewrites != 0 {
		h.RewritesThrough = r.Int()
	}
	if fields&hasTopics != 0 {
		h.Topics = int(r.Uint())
	}
	if fields&hasUnused != 0 {
		h.Unused = r.word()
	}
	h.Gaps, ok = warned.Decode(string(r.Bytes(r.Left())))
	return h, ok && r.Err() == nil
}

// locateSinkHistory gives each position the history of its shard, with the windows that this start skips. It also marks
// the positions of shards that start for the first time. committedThrough has the time of each shard with commits, as it
// was before any skip.
func (r Rules) locateSinkHistory(
	positions []Position, committed map[stream.Partition]Committed, committedThrough map[string]int64, o Origin,
) {
	for i := range positions {
		positions[i].CompleteFrom = o.CompleteFrom
	}
	if r.Kind != spec.KindClock {
		return
	}
	stored := r.historiesByShard(committed, o)
	skippedThrough := map[string]int64{}
	decidedThrough := maps.Clone(committedThrough) // The history has the skip of a lead-in since its first commit.
	for i := range positions {
		shard := r.Shard(positions[i].Partition)
		raiseTime(skippedThrough, shard, positions[i].Checkpoint.Skipped)
		if commit := positions[i].commit; commit != nil {
			raiseTime(decidedThrough, shard, commit.Skipped)
		}
	}

	for i := range positions {
		pos := &positions[i]
		shard := r.Shard(pos.Partition)
		finalThrough := decidedThrough[shard]
		h, hasCheckpoints := stored[shard]
		if !hasCheckpoints {
			h, finalThrough = r.historyOfSink(pos.Partition, o)
			_, hasCommits := committedThrough[shard]
			pos.IsFirstStart = !hasCommits && !h.Continued
		}
		h.addSkip(finalThrough, skippedThrough[shard])
		pos.Checkpoint.Sections[SectionSink] = h.Section()
	}
}

// historiesByShard returns the histories in the commits that aggrun has made.
func (r Rules) historiesByShard(committed map[stream.Partition]Committed, o Origin) map[string]SinkHistory {
	byShard := map[string]SinkHistory{}
	for _, p := range slices.SortedFunc(maps.Keys(committed), stream.Partition.Compare) { // Joining gaps depends on the order.
		c := committed[p]
		k, err := DecodeCheckpoint(c.Metadata, c.Offset)
		if err != nil || c.Offset < 0 {
			continue
		}
		h := k.SinkHistory()
		if r.addedTo[p] != nil { // The commit is made up for a new rollup, which may have had results before.
			h = lastSkip(r.writtenThrough(o, p), k.Skipped)
		}
		if others, ok := byShard[r.Shard(p)]; ok {
			h.Merge(others)
		}
		byShard[r.Shard(p)] = h
	}
	return byShard
}

// historyOfSink returns the history of a shard without checkpoints, and the end of the last window in its sink, or None.
func (r Rules) historyOfSink(p stream.Partition, o Origin) (h SinkHistory, writtenThrough int64) {
	h = NoHistory()
	if end, ok := o.StartsOver[r.Sink(p.Topic)]; ok {
		h.RewritesThrough = r.Pane(end + millisecond - 1) // Results have their end rounded down to a millisecond.
		h.RewritesThrough = max(h.RewritesThrough, end)
	}
	writtenThrough = max(r.writtenThrough(o, p), h.RewritesThrough)
	h.Continued = writtenThrough != stream.None
	return h, writtenThrough
}
