package checkpoint

import (
	"fmt"
	"slices"

	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file has what is special about compacted logs: where a reader may begin, and how to explain skipped windows.
//
// The records of such a log count as gone once they are older than its lag, which is min.compaction.lag.ms. That
// happens record by record, so a partition that began with the oldest one would have lost it a moment later. So
// Bounds.Start leaves a margin, and only a commit that needs these records may use it. With a lag of 10 days:
//
//	            Bounds.Oldest()           Bounds.Start
//	offsets ──────────┬────────────────────────┬──────────────────────────▶
//	 older than 10    │ the margin: from 10    │ younger than 9 days:
//	 days: gone       │ to 9 days old          │ a first start reads these
//
// Times and durations are in nanoseconds, and None is less than every real time.

// WithMargin returns the part of a lag that a first start uses. The rest is the time that it has to read these records.
func WithMargin(lag int64) int64 { return lag - lag/10 }

// Compaction describes a compacted log that is not read from its first record.
type Compaction struct {
	Lag     int64 // its min.compaction.lag.ms, converted to nanoseconds
	First   int64 // the timestamp of the first record that it still has, or None
	Cleaned bool  // the cleaner is known to have removed the record before Bounds.Oldest
}

// Oldest returns the oldest offset from which a log is complete. Margin is a number of offsets, and 0 without
// compaction.
func (b Bounds) Oldest() int64 { return b.Start - b.Margin }

// useMargins moves the start of each log back to the earliest offset in its margin that the commit may continue from.
// These are the committed offset, the offset where a replay begins, and the end of the snapshot that shortens it.
func useMargins(bounds map[stream.Partition]Bounds, committed map[stream.Partition]Committed) {
	for p, b := range bounds {
		c, ok := committed[p]
		if b.Margin == 0 || !ok || c.ofEarlierTopic() {
			continue
		}
		needed := []int64{c.Offset}
		if k, err := DecodeCheckpoint(c.Metadata, c.Offset); err == nil {
			needed = append(needed, k.Replay)
			if !k.Snapshot().IsZero() {
				needed = append(needed, k.Snapshot().Offset)
			}
		}
		oldest := b.Oldest()
		for _, offset := range needed {
			if oldest <= offset && offset < b.Start {
				b.Start = offset
				b.Margin = offset - oldest
			}
		}
		bounds[p] = b
	}
}

// Compacted returns the Stop for a partition in which compaction may have removed records that are needed.
func Compacted(p stream.Partition, gone Range) error {
	return stream.StopIn(p, "open windows need the records from offset %d to %d, but these "+
		"are older than min.compaction.lag.ms, so compaction may have removed some. If it has not, raise that "+
		"setting above their age. Otherwise use --accept-offsets once to skip the affected windows and "+
		"continue with the next complete one", gone.From, gone.To)
}

// Cleaned returns the Stop for a partition in which compaction is known to have removed records that are needed.
func Cleaned(p stream.Partition, gone Range) error {
	return stream.StopIn(p, "compaction has removed records between offset %d and %d, which "+
		"open windows need. They were older than min.compaction.lag.ms when the cleaner ran, and raising it "+
		"cannot bring them back. Use --accept-offsets once to skip the affected windows and continue with the "+
		"next complete one", gone.From, gone.To)
}

// CompactionCut says which compacted topics cause windows to be skipped, and what would help.
type CompactionCut struct {
	Topics  []string // their names, sorted
	Lag     int64    // the shortest lag among them
	Needed  int64    // the lag with which the skipped windows would be read; 0 if Cleaned
	Cleaned bool     // the cleaner is known to have removed records of all of them, so no lag would help
}

// CompactionCut returns the cut of a log with the bounds b, if compaction explains why the windows that end by
// incompleteThrough are skipped. Otherwise it returns nil. wantedTime is the earliest event time that would be read
// without compaction, or None for the entire log.
func (r Rules) CompactionCut(p stream.Partition, b Bounds, wantedTime, incompleteThrough int64) *CompactionCut {
	isCompacted := b.Since != 0 // Since is then the timestamp before which records count as gone.
	if !isCompacted || incompleteThrough == stream.None {
		return nil
	}
	now := b.End.Asked // the clock time at which the bounds were read
	// The clock bounds the estimate, with a tolerance of clocksDiffer (5 s). lastEndOf gives the end of the last window
	// that holds an event time.
	latestGone := r.maxEventTime(p, b.Since, now+clocksDiffer) // the largest event time before b.Start
	if r.lastEndOf(latestGone) < incompleteThrough {
		return nil // Something else makes later windows incomplete, so a longer lag would not help.
	}

	// The lag goes by timestamps. If a field holds the event time, the timestamp can be max_future before it.
	wantedTimestamp := wantedTime
	if r.hasTimeField(p) && wantedTime != stream.None {
		wantedTimestamp -= r.MaxFuture
	}
	cut := &CompactionCut{Topics: []string{p.Topic}, Lag: b.Compaction.Lag, Cleaned: b.Compaction.Cleaned}
	if !cut.Cleaned {
		// The lag need not reach back before the first record of the log. Both times can be None.
		oldestWanted := max(wantedTimestamp, b.Compaction.First, 0)
		// The advice is to raise the lag, so it must not be less than the present one.
		cut.Needed = lagFor(max(now-oldestWanted, cut.Lag))
	}
	return cut
}

// compactionCutOf returns the CompactionCut of a position whose log has the bounds b, or nil. committedThrough has an
// entry for each shard with commits: the time by which all its final windows end. pos.Incomplete is the end of the last
// window that is skipped because it may lack records, or None.
func (r Rules) compactionCutOf(pos *Position, committedThrough map[string]int64, b Bounds, o Origin) *CompactionCut {
	finalThrough, shardHasCommits := committedThrough[r.Shard(pos.Partition)]
	// A position has a Takeover if it continues the work of another version of the spec. CommittedThrough is the time through
	// which that work has made windows final.
	if pos.Takeover != nil { // This includes a shard without commits that resumes from its sink.
		finalThrough = pos.Takeover.CommittedThrough
	}

	// A shard that continues wants the records of its open windows, and a new one those from the spec's start on.
	wantedTime := int64(stream.None)
	// A start such as an hour ago counts back from o.Now. The starts earliest and latest have no time.
	if start, hasTime := startTime(o.Start, o.Now); hasTime {
		wantedTime = start
	}
	continues := shardHasCommits || pos.Takeover != nil
	if continues && finalThrough != stream.None {
		wantedTime = r.EarliestOpenStart(finalThrough)
	}
	return r.CompactionCut(pos.Partition, b, wantedTime, pos.Incomplete)
}

// lagFor returns a lag with which a first start reads records of some age. It is a whole number of hours, or of days
// beyond a week. It has at least one of these to spare, since the records grow older until the user has changed the
// setting.
func lagFor(age int64) int64 {
	const hour = 60 * Minute
	const day = 24 * hour
	least := age + age/9 // the inverse of WithMargin
	unit := hour
	if least > 7*day {
		unit = day
	}
	return (least/unit + 2) * unit
}

// Join returns what is true of two cuts together, and changes neither. Either may be nil.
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
	return &CompactionCut{
		Topics:  topics,
		Lag:     min(c.Lag, other.Lag),
		Needed:  max(c.Needed, other.Needed),
		Cleaned: c.Cleaned && other.Cleaned,
	}
}

// Cause returns why windows are skipped, as the beginning of a sentence.
func (c *CompactionCut) Cause() string {
	topics := words.List(c.Topics, 8) // It names the first 8, and counts the others.
	if c.Cleaned {
		return "compaction has removed records of " + topics
	}
	return fmt.Sprintf("compaction may have removed records of %s that are near or past the "+
		"min.compaction.lag.ms of %d (%s)", topics, c.Lag/millisecond, words.Nanoseconds(c.Lag))
}

// Cure returns what the user can do, as sentences without the last full stop.
func (c *CompactionCut) Cure() string {
	if c.Cleaned {
		return "Raising min.compaction.lag.ms cannot bring them back, and only protects the records that are left"
	}
	return fmt.Sprintf("To compute these windows, raise min.compaction.lag.ms to at least %d (%s) "+
		"before the first start or a backfill. That cannot bring back records that the cleaner has already removed, "+
		"so windows that have lost some stay skipped", c.Needed/millisecond, words.Nanoseconds(c.Needed))
}
