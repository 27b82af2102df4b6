package dashboard

import (
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/status"
	"github.com/aggrun/aggrun/spec"
)

// This file words what a verdict can be about, each with what follows by itself or what to do.

// refused is the verdict on a shard that is paused, or whose sink refuses results.
func refused(p *status.Pipeline, s *engine.ShardStatus, now time.Time) Verdict {
	if s.Hold.IsPaused() {
		return Verdict{Broken, "Reading of " + s.Hold.Topics + " is paused", sentence(s.Hold.Reason)}
	}
	more := sentence(s.Hold.Reason) + " The results are kept, so nothing is lost."
	if next := time.Duration(s.Hold.Next - p.Clock(now)); next > 0 {
		more += " The next retry is in " + Seconds(next) + "."
	}
	return Verdict{Broken, "Cannot write to topic " + s.Sink, more}
}

// waits reports whether windows wait: because reading is behind, or for a partition.
func waits(p *status.Pipeline, s *engine.ShardStatus, trend Trend, now time.Time) (Verdict, bool) {
	clock, q := p.Clock(now), WaitedFor(s)
	late := time.Duration(0)
	if s.Watermark != stream.None {
		late = time.Duration(clock - s.Watermark)
	}
	switch {
	case s.Watermark != stream.None && late < BehindAfter || q == nil || q.Waits:
		return Verdict{}, false
	case float64(trend.Lag-uncommitted(p)-pausedLag(p)) > 2*trend.Rate+100: // more than what has just come
		return behind(trend), true
	case s.Watermark == stream.None && s.Due == stream.None:
		return Verdict{Begins, "Waiting for the first records", ""}, true
	case s.Watermark == stream.None:
		return Verdict{Begins, fmt.Sprintf("Waiting for the first records of %s, partition %d", q.Topic, q.ID), without(s, q, clock)}, true
	}
	// Without lag, waiting for a partition matters only if it delays a window for which other partitions are ready.
	// Comparing the partitions with each other keeps a topic that falls silent as a whole from raising an alarm.
	nothingDue := s.Due == stream.None || s.Due > clock
	othersAhead := slices.ContainsFunc(s.Partitions, func(other engine.PartitionStatus) bool {
		return other.Watermark >= q.Watermark+int64(BehindAfter/2)
	})
	if nothingDue || !othersAhead || Quiet(p, s) {
		return Verdict{}, false
	}
	grade := Waits
	if isUsualWait(s, q, clock) {
		grade = Well
	}
	silent := time.Duration(clock - q.Active)
	if silent >= BehindAfter {
		return Verdict{grade, fmt.Sprintf("Waiting for %s: no records for %s", held(s, clock), Seconds(late)), without(s, q, clock)}, true
	}
	if time.Duration(clock-newest(s)) < BehindAfter {
		more := ""
		if silent > 2*time.Second { // nothing comes, and this worker has not been there for long
			more = without(s, q, clock)
		}
		return Verdict{grade, fmt.Sprintf("Waiting for %s: the last record is %s old", held(s, clock), Seconds(late)), more}, true
	}
	return Verdict{}, false
}

// isUsualWait reports whether a shard has waited no longer for a partition than normal operation explains. That is the
// time for which producers retry, unless the wait does not end by itself within that time.
func isUsualWait(s *engine.ShardStatus, q *engine.PartitionStatus, clock int64) bool {
	if q.Follows { // The first stage may wait that long for a partition, and then again for its grace period.
		return time.Duration(clock-s.Due) < 2*spec.DefaultIdle+BehindAfter
	}
	endsSoon := s.Idle > 0 && s.Idle <= int64(spec.DefaultIdle)
	return endsSoon && q.Delay <= s.Idle && clock-q.Active < s.Idle+int64(BehindAfter)
}

// pausedLag returns the unread records of the partitions that are paused until the others catch up. More workers would
// not read them any sooner.
func pausedLag(p *status.Pipeline) (n int64) {
	each(p, func(q *engine.PartitionStatus) {
		if q.Paused {
			n += status.End(q, p.Logs) - q.Applied
		}
	})
	return n
}

// firstResult says when a worker that has written nothing will do so, if it waits long enough to look stuck. It returns
// "" if that time is not known.
func firstResult(p *status.Pipeline, now time.Time) string {
	first := int64(math.MaxInt64)
	for i := range p.Worker.Shards {
		s := &p.Worker.Shards[i]
		due := s.Due
		if due == stream.None || max(s.Grace, s.Idle) <= int64(BehindAfter) {
			continue
		}
		if q := WaitedFor(s); q != nil && q.Watermark == stream.None {
			due = max(due, q.Active+s.Idle)
		} else if Quiet(p, s) {
			due = max(due, due+s.BehindClock) // The max prevents an overflow.
		}
		first = min(first, due)
	}
	if p.Results > 0 || first <= p.Clock(now) || first == math.MaxInt64 {
		return ""
	}
	return "This worker's first result is due in about " + Seconds(max(time.Duration(first-p.Clock(now)), time.Second)) +
		", because windows wait for delayed records after their end. A shorter `window.grace` and `idle` make it earlier."
}

// held names the partition that holds windows up, and counts the others that do.
func held(s *engine.ShardStatus, clock int64) string {
	q, others := WaitedFor(s), -1
	for i := range s.Partitions {
		if o := &s.Partitions[i]; !o.Idle && !o.Paused && clock-o.Watermark >= int64(BehindAfter) {
			others++
		}
	}
	text := fmt.Sprintf("%s, partition %d", q.Topic, q.ID)
	switch {
	case others == 1:
		text += ", and 1 more partition"
	case others > 1:
		text += fmt.Sprintf(", and %s more partitions", words.Number(int64(others)))
	}
	return text
}

const idleIsOff = "Windows stay open until more records arrive, because the spec has `idle: off`."

// without says what happens if a partition stays silent.
func without(s *engine.ShardStatus, q *engine.PartitionStatus, clock int64) string {
	switch {
	case q.Follows:
		return "Windows wait until the first stage has written its results."
	case s.Idle == 0:
		return idleIsOff
	}
	left := time.Duration(max(q.Active+s.Idle-clock, 0))
	return fmt.Sprintf("Windows wait for another %s, and are then written with the records that have arrived.", Seconds(left))
}

func waitsForSpans(s *engine.ShardStatus) bool {
	return slices.ContainsFunc(s.Partitions, func(q engine.PartitionStatus) bool { return q.Waits })
}

// newest returns the largest event time that a shard has read.
func newest(s *engine.ShardStatus) int64 {
	high := int64(stream.None)
	for i := range s.Partitions {
		high = max(high, s.Partitions[i].Largest)
	}
	return high
}

// behind says when a backlog will be read.
func behind(t Trend) Verdict {
	to := Short(float64(t.Lag)) + " records"
	switch {
	case math.IsNaN(t.Gain):
		return Verdict{Waits, "Catching up: " + to + " to go", ""}
	case t.Gain <= 0:
		return Verdict{Waits, "Falling behind: the consumer lag is " + to, "Records are arriving faster than they are read. Adding a worker may help."}
	}
	left := time.Duration(min(float64(t.Lag)/t.Gain, 1e9) * float64(time.Second))
	return Verdict{Waits, fmt.Sprintf("Catching up: %s to go, about %s", to, Seconds(left)), ""}
}

// keepsUp is the verdict on a pipeline that is well. It tells what is left out, and how old the
// records are.
func keepsUp(p *status.Pipeline, slow *engine.ShardStatus, now time.Time) Verdict {
	silent := 0
	for i := range p.Worker.Shards {
		for _, q := range p.Worker.Shards[i].Partitions {
			if q.Idle && q.Largest != stream.None && p.Clock(now)-q.Active > int64(BehindAfter) {
				silent++
			}
		}
	}
	age := time.Duration(0)
	if at := newest(slow); at != stream.None {
		age = time.Duration(p.Clock(now) - at)
	}
	switch {
	case slow.HistoryDue > p.Clock(now):
		return Verdict{Well, "Historical records have stopped arriving", "Their last window stays open for another " + Seconds(time.Duration(slow.HistoryDue-p.Clock(now))) +
			", in case more follow. If the import is complete, stop the workers and run once with --until-end --close-open."}
	case Quiet(p, slow) && age > BehindAfter: // If the slowest shard is quiet, all are.
		return noNewRecords(p, slow, now)
	case waitsForSpans(slow):
		return Verdict{Well, "Keeping up: the newest records are waiting for their spans to be declared", ""}
	case silent > 0:
		return Verdict{Well, "Keeping up, with " + words.Plural(silent, "idle partition"), ""}
	case age > BehindAfter:
		return Verdict{Well, "Keeping up with records that are " + Seconds(age) + " old", ""}
	}
	return Verdict{Well, "Keeping up", ""}
}

// noNewRecords is the verdict on a pipeline whose shards are all quiet.
func noNewRecords(p *status.Pipeline, slow *engine.ShardStatus, now time.Time) Verdict {
	last := int64(stream.None)
	each(p, func(q *engine.PartitionStatus) { last = max(last, q.Largest) })
	more := "There is no consumer lag, and the newest record is " + Seconds(time.Duration(p.Clock(now)-last)) + " old."
	if slow.Idle == 0 {
		more += " " + idleIsOff
	}
	return Verdict{Well, "No new records", more}
}
