package checkpoint

import (
	"fmt"
	"slices"

	"github.com/aggrun/aggrun/internal/words"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
)

// This file has what is special about compacted logs. Their records count as gone once they are older than the
// compaction lag, and that happens record by record. A partition that began with the oldest one would have lost it
// a moment later. So Bounds.Start leaves a margin, which only those may use who need it.

// WithMargin is the part of a lag that a first start uses. The rest is the time that it has to read these records.
func WithMargin(lag int64) int64 { return lag - lag/10 }

// Compaction describes a compacted log that is not read from its first record.
type Compaction struct {
	Lag     int64 // its min.compaction.lag.ms, ns
	First   int64 // the timestamp of the first record that it still has, ns, or None
	Cleaned bool  // the cleaner is known to have removed the record before Bounds.Oldest
}

// Oldest returns the oldest offset from which a log is whole.
func (b Bounds) Oldest() int64 { return b.Start - b.Margin }

// useMargins moves the starts of logs back as far as commits need it, and as the margins allow.
func useMargins(bounds map[stream.Partition]Bounds, committed map[stream.Partition]Committed) {
	for id, b := range bounds {
		c, ok := committed[id]
		if b.Margin == 0 || !ok || c.ofEarlierTopic() {
			continue
		}
		needed, oldest := []int64{c.Offset}, b.Oldest()
		if k, err := DecodeCheckpoint(c.Metadata, c.Offset); err == nil {
			if needed = append(needed, k.Replay); !k.Snapshot().IsZero() {
				needed = append(needed, k.Snapshot().Offset)
			}
		}
		for _, at := range needed {
			if oldest <= at && at < b.Start {
				b.Start, b.Margin = at, at-oldest
			}
		}
		bounds[id] = b
	}
}

// Compacted is the Stop for a partition of which compaction may have removed records that are needed.
func Compacted(id stream.Partition, gone Range) error {
	return stream.Stopf("topic %s, partition %d: the records from offset %d, which open windows need, to %d are older than min.compaction.lag.ms, so compaction may have removed some; "+
		"raise that setting above their age to continue if it has not, or use --accept-offsets once to continue without them, with the next whole window", id.Topic, id.ID, gone.From, gone.To)
}

// Cleaned is the Stop for a partition of which compaction has removed records that are needed.
func Cleaned(id stream.Partition, gone Range) error {
	return stream.Stopf("topic %s, partition %d: compaction has removed records between offset %d, which open windows need, and %d; "+
		"they were older than min.compaction.lag.ms when the cleaner ran, and raising it cannot bring them back; "+
		"use --accept-offsets once to continue without them, with the next whole window", id.Topic, id.ID, gone.From, gone.To)
}

// CompactionCut says which compacted topics make windows be skipped, and what would help.
type CompactionCut struct {
	Topics  []string // sorted
	Lag     int64    // the shortest min.compaction.lag.ms among them, ns
	Needed  int64    // the lag with which the windows would be read, ns; 0 if Cleaned
	Cleaned bool     // records of all of them are known to be removed
}

// CompactionCut returns the cut of a log if compaction explains that the windows up to an end are skipped, or else nil.
// wanted is the earliest event time that would otherwise be read, or None for the whole log.
func (p Rules) CompactionCut(id stream.Partition, b Bounds, wanted, skipped int64) *CompactionCut {
	now := b.End.Asked
	if b.Since == 0 || skipped == stream.None || p.lastEndOf(p.maxEventTime(id, b.Since, now+clocksDiffer)) < skipped {
		return nil
	}
	if p.hasTimeField(id) && wanted != stream.None {
		wanted -= p.MaxFuture
	}
	cut := &CompactionCut{Topics: []string{id.Topic}, Lag: b.Compaction.Lag, Cleaned: b.Compaction.Cleaned}
	if !cut.Cleaned {
		cut.Needed = lagFor(max(now-max(wanted, b.Compaction.First, 0), cut.Lag))
	}
	return cut
}

// compactionCutOf returns the CompactionCut of a position. closed has the committed-through times of shards with commits.
func (p Rules) compactionCutOf(pos *Position, closed map[string]int64, b Bounds, o Origin) *CompactionCut {
	written, resumes := closed[p.Shard(pos.Partition)]
	if pos.Takeover != nil {
		written = pos.Takeover.Closed
	}
	wanted := int64(stream.None)
	if start, ok := startTime(o.Start, o.Now); ok {
		wanted = start
	}
	if (resumes || pos.Takeover != nil) && written != stream.None {
		wanted = p.Undecided(written)
	}
	return p.CompactionCut(pos.Partition, b, wanted, pos.Incomplete)
}

// lagFor returns a lag with which a first start reads records of some age. It is a whole number of hours or days, with
// at least one to spare, since the records grow older until the user has changed the setting.
func lagFor(age int64) int64 {
	const hour, day = 60 * Minute, 24 * 60 * Minute
	least := age + age/9 // the inverse of WithMargin
	unit := hour
	if least > 7*day {
		unit = day
	}
	return (least/unit + 2) * unit
}

// Join returns what is true of two cuts together. Either may be nil.
func (c *CompactionCut) Join(other *CompactionCut) *CompactionCut {
	if c == nil {
		return other
	}
	if other == nil {
		return c
	}
	topics := c.Topics
	for _, topic := range other.Topics {
		if at, found := slices.BinarySearch(topics, topic); !found {
			topics = slices.Insert(slices.Clone(topics), at, topic)
		}
	}
	return &CompactionCut{Topics: topics, Lag: min(c.Lag, other.Lag), Needed: max(c.Needed, other.Needed), Cleaned: c.Cleaned && other.Cleaned}
}

// Cause returns why windows are skipped, as the beginning of a sentence.
func (c *CompactionCut) Cause() string {
	topics := words.List(c.Topics, 8)
	if c.Cleaned {
		return "compaction has removed records of " + topics
	}
	return fmt.Sprintf("compaction may have removed records of %s that are near or past the min.compaction.lag.ms of %d (%s)", topics, c.Lag/1e6, words.Nanoseconds(c.Lag))
}

// Cure returns what the user can do, as sentences without the last full stop.
func (c *CompactionCut) Cure() string {
	if c.Cleaned {
		return "Raising min.compaction.lag.ms cannot bring them back, and only protects the records that are left"
	}
	return fmt.Sprintf("To compute these windows, raise min.compaction.lag.ms to at least %d (%s) before the first start or a backfill. "+
		"That cannot bring back records that the cleaner has already removed, so windows that have lost some stay skipped", c.Needed/1e6, words.Nanoseconds(c.Needed))
}
