package backfill

import (
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/windows"
)

// This file finds how far a backfill has to look back if the plan takes differences of samples, as increase does.
//
// A series is the samples of one counter or gauge. A live pipeline remembers a series for weeks, but most series have
// all that they need just before the range. So the scan, which is the first reading of the source, begins only max_gap
// before the first window. That margin is the lead-in. Each shard, or set of partitions that are aggregated together,
// has its own.
//
// A doubt (windows.Doubt) says that some results of a group may depend on samples from before the scan, because a
// series begins or first changes there. While there are doubts, the scan is repeated with a longer lead-in, as far as
// the logs reach. A doubt that remains means that retention may have removed the samples.
//
// For example, the first lead-in is one day, and a meter was offline for five days before the range. Its first sample
// in the range has nothing to be subtracted from, which is a doubt. The second scan, with 8 days, finds the sample that
// is needed. For a new meter it takes a third scan, with 64 days, which is more than the 62 days for which a live
// pipeline remembers a series by default.
//
// Times are event times in nanoseconds since the epoch, and durations are nanoseconds.

// lookBackFactor is how many times longer each lead-in is than the one before.
const lookBackFactor = 8

// lookBack says how far the scan of one shard reaches before its windows.
type lookBack struct {
	windows *windowRange // the shard's windows, whose startTime includes the lead-in
	leadIn  int64        // a duration
	// completeFrom is the time before which retention may have removed records. It is None if the scan is not affected.
	completeFrom int64
	// hasEarlierRecords says that the logs have records from before the lead-in, which a longer scan could use.
	hasEarlierRecords bool
}

// seenFrom returns the time from which on the scan has seen all records. It is None if the scan has seen all records
// that there ever were.
func (l *lookBack) seenFrom() int64 {
	if l.hasEarlierRecords {
		return max(l.windows.startTime, l.completeFrom)
	}
	return l.completeFrom
}

// groupID identifies the results of one group, in all windows. key is their record key, or "" if the plan has no
// groups.
type groupID struct{ sink, key string }

// beginLookBack creates the lookBack of the shard whose partitions are ids, and returns the offsets at which its scan
// begins. shardWindows already includes the lead-in.
func (l *locator) beginLookBack(ids []stream.Partition, shardWindows *windowRange) (checkpoint.History, error) {
	history, err := l.history(ids, shardWindows.startTime, l.task.Known.CompleteFrom)

	back := &lookBack{
		windows:      shardWindows,
		leadIn:       l.leadInOf(ids[0]),
		completeFrom: stream.None,
	}
	if history.IncompleteThrough != stream.None {
		back.completeFrom = l.plan.EarliestOpenStart(history.IncompleteThrough)
	}
	back.hasEarlierRecords = slices.ContainsFunc(ids, func(id stream.Partition) bool {
		return history.First[id] > l.bounds[id].Start // The scan begins after the first offset of the log.
	})
	l.found.lookBacks[l.plan.Shard(ids[0])] = back
	return history, err
}

// leadInOf returns how long before its first window the shard of a partition is scanned. That is max_gap, or 0 if the
// plan needs no earlier samples, unless an earlier scan has asked for more.
func (l *locator) leadInOf(id stream.Partition) int64 {
	return max(minLeadIn(l.plan), l.longerLeadIns[l.plan.Shard(id)])
}

// seriesWatch finds the doubts during one scan.
type seriesWatch struct {
	plan       *planner.Plan
	lookBacks  map[string]*lookBack // by shard
	beginnings *windows.Beginnings  // the first samples of each series
}

// noteBeginnings collects the first samples of each series from the next rows of the scan.
func (s *seriesWatch) noteBeginnings(b *stream.Batch) {
	back := s.lookBacks[s.plan.Shard(b.Partition)]
	if back == nil || len(b.Times) == 0 {
		return // Only a shard that takes differences has a lookBack.
	}
	s.beginnings.Note(b, back.windows.startTime, back.windows.endTime)

	// Earlier records need not be at earlier offsets: a scan from the start of the log reads them too, and ignores
	// them.
	if !back.hasEarlierRecords {
		back.hasEarlierRecords = slices.Min(b.Times) < back.windows.startTime
	}
}

// collectDoubts is called after the scan, and returns the results that depend on samples which the scan has not seen.
// longerLeadIns has a new lead-in for each shard in which a longer scan may find some of these samples.
func (s *seriesWatch) collectDoubts() (doubts sampleDoubts, longerLeadIns map[string]int64) {
	doubts.byGroup = map[groupID][]windows.Doubt{}
	doubts.areByKey = len(s.plan.Spec.Keys()) > 0 && s.plan.Spec.Top == nil
	longerLeadIns = map[string]int64{}
	for _, doubt := range s.beginnings.Doubts(s.doubtMatters) {
		back := s.lookBacks[doubt.Shard]
		group := doubts.groupOf(back.windows.sink, doubt.Key)
		doubts.byGroup[group] = append(doubts.byGroup[group], doubt)

		canLookFurther := back.hasEarlierRecords && back.leadIn < maxLeadIn // about 36 years
		if canLookFurther {
			// The limit is applied before the multiplication, which could otherwise overflow.
			longerLeadIns[doubt.Shard] = min(back.leadIn, maxLeadIn/lookBackFactor) * lookBackFactor
		}
	}
	return doubts, longerLeadIns
}

// doubtMatters reports whether a doubt's series can have unseen samples that count, and the doubt concerns a window
// that is written. doubt.First is the time of the first sample that the scan has seen of the series.
func (s *seriesWatch) doubtMatters(doubt windows.Doubt) bool {
	back := s.lookBacks[doubt.Shard]

	seenFrom := back.seenFrom()
	if seenFrom == stream.None {
		return false // There never were any earlier samples.
	}
	// A pipeline forgets a series that is silent for longer than DifferenceGap, so its earlier samples would not count.
	if doubt.First-seenFrom > s.plan.DifferenceGap {
		return false
	}
	// The doubt concerns no window that starts after doubt.Until, so it may be confined to the lead-in.
	firstWrittenStart := s.plan.EarliestOpenStart(back.windows.writeAfter)
	return doubt.Until >= firstWrittenStart
}

// sampleDoubts says which results may depend on samples that the scan has not seen. The zero value has none.
type sampleDoubts struct {
	byGroup map[groupID][]windows.Doubt
	// areByKey says that each record key has its own doubts. Otherwise all are kept under the key "". A result without
	// groups has a key too, such as the name of the topic. Under top, a wrong value of one group can displace any other.
	areByKey bool
}

func (d sampleDoubts) groupOf(sink, key string) groupID {
	if !d.areByKey {
		return groupID{sink: sink}
	}
	return groupID{sink: sink, key: key}
}

// concern reports whether a result has a series whose earlier samples may be gone. A doubt concerns the windows that
// end after its From and start by its Until.
func (d sampleDoubts) concern(r *stream.Result) bool {
	return slices.ContainsFunc(d.byGroup[d.groupOf(r.Sink, r.Key)], func(doubt windows.Doubt) bool {
		return r.End > doubt.From && r.Start <= doubt.Until
	})
}
