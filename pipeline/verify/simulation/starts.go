package simulation

import (
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file notes the circumstances of each start of a partition, which is the moment at which a worker is assigned it.
// They explain the warnings that a start gives (causes.go), and the few records that it cannot warn of (excuses.go).

// past has what the judges of all window sizes have to remember of a schedule in order to judge warnings.
type past struct {
	starts         map[stream.Partition][]noticedStart
	rejections     map[stream.Partition][]cause // the rejections that the logs alone do not show
	skippedSamples map[stream.Partition][]cause // the samples that have come after their skipped windows were final
	// deletedLogs has the entries of the partitions whose topics were deleted after the pipeline had begun to read them.
	deletedLogs map[stream.Partition][]entry

	committedBy map[stream.Partition]int // which of the two specs has made the last commit
	// hasContinuedOther says that a worker has started from a commit of the other spec.
	hasContinuedOther bool
	ofOlderRelease    map[stream.Partition]bool // a release without warnings has made the last commit
	// hadFullCheckpoint says that a worker has continued from a checkpoint that had no room for further ranges.
	hadFullCheckpoint map[stream.Partition]bool

	lostOffsetsAt, recreatedAt int64 // when the group lost its offsets, and when a topic was made anew; or none
	olderReleaseCommits        bool  // the commit that is being judged is from a release without warnings
	continuedInPart            bool  // open windows have continued without something that a new spec needs
}

func newPast() past {
	return past{
		starts:            map[stream.Partition][]noticedStart{},
		skippedSamples:    map[stream.Partition][]cause{},
		rejections:        map[stream.Partition][]cause{},
		deletedLogs:       map[stream.Partition][]entry{},
		committedBy:       map[stream.Partition]int{},
		ofOlderRelease:    map[stream.Partition]bool{},
		hadFullCheckpoint: map[stream.Partition]bool{},
		lostOffsetsAt:     none,
		recreatedAt:       none,
	}
}

// noticedStart describes one start of a partition.
type noticedStart struct {
	at    int64 // when it happened
	clock int64 // the same moment on the worker's clock
	// ahead is the largest event time that a record had by then, under either spec, unless max_future had to reject it.
	ahead int64

	// finalThrough is the end of the last window of any size that was written or skipped by then, or none.
	finalThrough int64

	topic       string
	isRecreated bool    // the topic had been made anew
	logStart    int64   // the oldest offset that the log had
	kept        []entry // the entries from logStart on that could be read
	offset      int64   // where reading continued

	largest int64 // the largest event time that the partition's commit has, or none
	newest  int64 // the largest timestamp in the log, or none

	byOlderRelease    bool // the worker runs a release without warnings
	hasCommit         bool // the group had a commit for the partition, possibly for an earlier topic
	afterOlderRelease bool // a release without warnings had made that commit
	changesSpec       bool // the commit was made with another spec, or without one of the rollups
	readsAfresh       bool // the start cannot just repeat what a commit of this release and this spec has read
	resumesFromSink   bool // the group has lost its offsets, and the shard continues after its last result
	hasUnknownSchemas bool // the log has a record before offset whose schema the registry does not know
	passesOver        bool // the start leaves out records that the log has
	// lostAt is when the partition last lost records, its topic or its offsets. It is none if it has lost nothing.
	lostAt int64
}

// noteStarts notes the starts of some partitions. commits are those that the session has found.
func (s *session) noteStarts(positions []checkpoint.Position, commits map[stream.Partition]checkpoint.Committed) {
	w := s.w
	for i := range positions {
		pos := &positions[i]
		src := w.source(pos.Partition)
		begin := src.begin(w.now)
		start := noticedStart{
			at:                w.now,
			clock:             w.now + s.life.skew,
			ahead:             w.largestAcceptable(src),
			largest:           pos.Checkpoint.Largest,
			newest:            src.newest(w.now),
			byOlderRelease:    s.runsOlderRelease,
			finalThrough:      none,
			topic:             src.id.Topic,
			isRecreated:       w.anew[src.id.Topic] > 0,
			logStart:          begin,
			kept:              src.entries[min(begin, src.stable(w.now)):src.stable(w.now)],
			offset:            pos.Offset,
			hasCommit:         pos.Committed || pos.Anew,
			afterOlderRelease: (pos.Committed || pos.Anew) && w.ofOlderRelease[src.id],
			passesOver:        !pos.Committed && pos.Offset > begin,
			lostAt:            w.lastLoss(src),
		}
		for _, size := range pos.Sizes() {
			start.finalThrough = max(start.finalThrough, size.Checkpoint.CommittedThrough, size.Checkpoint.Skipped)
			if !pos.Committed && size.Takeover != nil && w.lostOffsetsAt != none {
				start.resumesFromSink = true
			}
		}
		start.hasUnknownSchemas = slices.ContainsFunc(src.entries[:pos.Offset], func(e entry) bool { return !w.knows(e.schema) })
		continuesOther := pos.Committed && w.committedBy[src.id] != s.version
		w.hasContinuedOther = w.hasContinuedOther || continuesOther
		// An edit of expect or dismiss has to be like a restart, which explains no warning and excuses no flaw.
		start.changesSpec = continuesOther && !w.script.changesOnlyChecks
		start.readsAfresh = !pos.Committed || start.changesSpec || start.afterOlderRelease
		w.starts[src.id] = append(w.starts[src.id], start)
		if isFull(commits[src.id]) {
			w.hadFullCheckpoint[src.id] = true
		}
	}
}

// isAfterDeletionOf reports whether the topic of a record had been deleted before the start.
func (start noticedStart) isAfterDeletionOf(r receivedRecord) bool {
	return r.isOfDeletedTopic && start.isRecreated
}

// mostRanges is for how many ranges of event time with a warning a commit has room, in all window sizes together.
const mostRanges = 16

// isFull reports whether the checkpoint of some window size in a commit has no room for further ranges.
func isFull(c checkpoint.Committed) bool {
	first, _ := checkpoint.DecodeCheckpoint(c.Metadata, c.Offset) // Other metadata gives a checkpoint without ranges.
	sizes := []checkpoint.Checkpoint{first}
	for _, rollup := range first.Rollups() {
		k, _ := checkpoint.DecodeCheckpoint(rollup.Metadata, c.Offset)
		sizes = append(sizes, k)
	}
	return slices.ContainsFunc(sizes, func(k checkpoint.Checkpoint) bool {
		ranges, _ := k.Warned()
		return len(ranges) >= mostRanges/len(sizes)
	})
}

// lastLoss returns when a partition last lost records, its topic or its offsets, or none.
func (w *world) lastLoss(src *source) int64 {
	last := w.lostOffsetsAt
	if w.anew[src.id.Topic] > 0 {
		last = max(last, w.recreatedAt)
	}
	for _, t := range src.trims {
		if t.at <= w.now {
			last = max(last, t.at)
		}
	}
	return last
}

// largestAcceptable returns the largest event time that max_future can have accepted in a partition so far, or none.
func (w *world) largestAcceptable(src *source) int64 {
	largest := none
	for _, s := range w.scripts {
		limit := roundUpToMinute(w.now+slack) + int64(s.spec.MaxFuture)
		for _, log := range [][]entry{w.deletedLogs[src.id], src.entries[:src.high(w.now)]} {
			for offset := range log {
				eventTime := s.when(src.id.Topic, &log[offset])
				if log[offset].what == record && eventTime <= limit {
					largest = max(largest, eventTime)
				}
			}
		}
	}
	return largest
}

// convincingRecords is how many records at the start of a log show how far it reaches back, according to the manual.
const convincingRecords = 1000

// firstRecordsUntil returns the latest event time of the first convincingRecords records that the log had at the start,
// or never if it had fewer. Bad records are among them if withBad is set.
func (start noticedStart) firstRecordsUntil(s *script, withBad bool) int64 {
	if len(start.kept) < convincingRecords {
		return never
	}
	latest := none
	records := 0
	for i := range start.kept {
		e := &start.kept[i]
		isBad := e.what == garbage || e.wasUnknown
		if !e.isData() || isBad && !withBad {
			continue
		}
		if !isBad || !s.timed(start.topic) {
			latest = max(latest, s.when(start.topic, e))
		}
		records++
		if records == convincingRecords {
			return latest
		}
	}
	return never
}
