package backfill

import (
	"slices"

	"github.com/aggrun/aggrun/pipeline/internal/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/internal/core/windows"
	"github.com/aggrun/aggrun/spec"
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
	sink    string       // the topic that the shard's results go to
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
// begins. shardWindows already includes the lead-in. live has the checkpoints of the live pipeline, and bounds the ends
// of the logs.
func (j *Job) beginLookBack(
	ids []stream.Partition,
	shardWindows *windowRange,
	live map[stream.Partition]checkpoint.Checkpoint,
	bounds map[stream.Partition]checkpoint.Bounds,
	logs checkpoint.Log,
) (checkpoint.History, error) {
	plan := planner.Open(j.Plan)
	history, err := j.rules.History(ids, shardWindows.startTime, j.Known.CompleteFrom, live, bounds, logs)

	back := &lookBack{
		windows:      shardWindows,
		sink:         plan.Sink(ids[0].Topic),
		leadIn:       j.leadInOf(ids[0]),
		completeFrom: stream.None,
	}
	if history.IncompleteThrough != stream.None {
		back.completeFrom = plan.EarliestOpenStart(history.IncompleteThrough)
	}
	back.hasEarlierRecords = slices.ContainsFunc(ids, func(id stream.Partition) bool {
		return history.First[id] > bounds[id].Start // The scan begins after the first offset of the log.
	})
	j.lookBacks[plan.Shard(ids[0])] = back
	return history, err
}

// leadInOf returns how long before its first window the shard of a partition is scanned. That is max_gap, or 0 if the
// plan needs no earlier samples, unless an earlier scan has asked for more.
func (j *Job) leadInOf(id stream.Partition) int64 {
	return max(minLeadIn(planner.Open(j.Plan)), j.longerLeadIns[j.Plan.Shard(id)])
}

// noteBeginnings collects the first samples of each series from the next rows of the scan.
func (j *Job) noteBeginnings(b *stream.Batch) {
	back := j.lookBacks[j.Plan.Shard(b.Partition)]
	if back == nil || len(b.Times) == 0 {
		return // Only a shard that takes differences has a lookBack.
	}
	j.beginnings.Note(b, back.windows.startTime, back.windows.endTime)

	// Earlier records need not be at earlier offsets: a scan from the start of the log reads them too, and ignores
	// them.
	if !back.hasEarlierRecords {
		back.hasEarlierRecords = slices.Min(b.Times) < back.windows.startTime
	}
}

// collectDoubts is called once after a scan, and notes in j.doubts which results depend on samples that the scan has
// not seen. It reports whether a longer scan may find some of these samples. If so, it has put the lead-ins for that
// scan into j.longerLeadIns.
func (j *Job) collectDoubts() bool {
	scanAgain := false
	for _, doubt := range j.beginnings.Doubts(j.doubtMatters) {
		back := j.lookBacks[doubt.Shard]
		group := j.doubtedGroup(back.sink, doubt.Key)
		j.doubts[group] = append(j.doubts[group], doubt)

		canLookFurther := back.hasEarlierRecords && back.leadIn < maxLeadIn // about 36 years
		if canLookFurther {
			// The limit is applied before the multiplication, which could otherwise overflow.
			j.longerLeadIns[doubt.Shard] = min(back.leadIn, maxLeadIn/lookBackFactor) * lookBackFactor
			scanAgain = true
		}
	}
	j.beginnings = nil // This frees the samples.
	return scanAgain
}

// doubtMatters reports whether a doubt's series can have unseen samples that count, and the doubt concerns a window
// that is written. doubt.First is the time of the first sample that the scan has seen of the series.
func (j *Job) doubtMatters(doubt windows.Doubt) bool {
	plan := planner.Open(j.Plan)
	back := j.lookBacks[doubt.Shard]

	seenFrom := back.seenFrom()
	if seenFrom == stream.None {
		return false // There never were any earlier samples.
	}
	// A pipeline forgets a series that is silent for longer than DifferenceGap, so its earlier samples would not count.
	if doubt.First-seenFrom > plan.DifferenceGap {
		return false
	}
	// The doubt concerns no window that starts after doubt.Until, so it may be confined to the lead-in.
	firstWrittenStart := plan.EarliestOpenStart(back.windows.writeAfter)
	return doubt.Until >= firstWrittenStart
}

// isDoubtful reports whether a result has a series whose earlier samples may be gone. A doubt concerns the windows that
// end after its From and start by its Until.
func (j *Job) isDoubtful(r *stream.Result) bool {
	group := j.doubtedGroup(r.Sink, r.Key)
	return slices.ContainsFunc(j.doubts[group], func(doubt windows.Doubt) bool {
		return r.End > doubt.From && r.Start <= doubt.Until
	})
}

// withholds reports whether a result must not be written because it is doubtful. isInSink says whether the sink has a
// version of it.
//
// A version in the sink was computed with the earlier samples, so it is the better one. A missing result is usually
// written, since it only lacks some growth. Under baseline: zero it is not, because a first sample counts from 0 there,
// and the result would have the growth of the counter's whole life.
func (j *Job) withholds(r *stream.Result, isInSink bool) bool {
	return (isInSink || j.Plan.Spec.Baseline == spec.BaselineZero) && j.isDoubtful(r)
}

// doubtfulResults counts doubtful results for a warning.
type doubtfulResults struct {
	results    int64
	exampleKey string // the record key of the first one
}

func (d *doubtfulResults) add(r *stream.Result) {
	d.results++
	if d.results == 1 {
		d.exampleKey = r.Key
	}
}

// warnOfDoubts warns of the doubtful results that were withheld, and of those that were written all the same.
func (c *Client) warnOfDoubts() {
	const cause = "Some series begin or first change in these windows, and retention may have removed their earlier " +
		"samples. "
	if c.withheld.results > 0 {
		c.job.warnOfCount(c.withheld.results, "result", cause+"The backfill has therefore left out %s of these series, "+
			"and the sink keeps what it has.", "example_key", c.withheld.exampleKey)
	}
	if c.guessed.results > 0 {
		c.job.warnOfCount(c.guessed.results, "result", cause+"The backfill has written %s of these series, which may "+
			"differ from those of a live pipeline.", "example_key", c.guessed.exampleKey)
	}
}
