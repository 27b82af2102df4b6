package dashboard

import (
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/aggrun/aggrun/pipeline"
	"github.com/aggrun/aggrun/pipeline/status"
)

// This file words what a verdict can be about, each with what follows by itself or what to do.

// refused tells of sinks that refuse results. It names the one whose windows wait longest.
func refused(p *status.Pipeline, now time.Time) Verdict {
	n, all, s := 0, len(p.Worker.Shards), Slowest(p)
	for i := range p.Worker.Shards {
		if p.Worker.Shards[i].Stopped.Reason != "" {
			n++
		}
	}
	text := s.Sink + " refuses results"
	if n > 1 {
		text = fmt.Sprintf("%s and %s more refuse results", s.Sink, Digits(int64(n-1)))
	}
	more := sentence(line(s.Stopped.Reason)) + " The results wait, and nothing is lost."
	if next := time.Duration(s.Stopped.Next - p.Clock(now)); next > 0 {
		more += " The sink is tried again in " + Seconds(next) + "."
	}
	if n < all {
		more += fmt.Sprintf(" %s of %s sinks go on.", Digits(int64(all-n)), Digits(int64(all)))
	}
	return Verdict{Broken, text, more}
}

// waits reports whether windows wait: because reading is behind, or for a partition.
func waits(p *status.Pipeline, s *pipeline.ShardStatus, idle time.Duration, trend Trend, now time.Time) (Verdict, bool) {
	clock, q := p.Clock(now), WaitedFor(s)
	late := time.Duration(0)
	if s.Watermark != pipeline.None {
		late = time.Duration(clock - s.Watermark)
	}
	switch {
	case s.Watermark != pipeline.None && late < BehindAfter || q == nil || q.Waits:
		return Verdict{}, false
	case float64(trend.Lag) > 2*trend.Rate+100: // more than what has just come
		return behind(trend), true
	case s.Watermark == pipeline.None:
		return Verdict{Begins, "Waiting for the first records", ""}, true
	}
	silent := time.Duration(clock - q.Active)
	if silent >= BehindAfter {
		return Verdict{Waits, fmt.Sprintf("Waiting for %s: silent for %s", held(s, clock), Seconds(late)), without(idle, silent)}, true
	}
	if time.Duration(clock-newest(s)) < BehindAfter {
		more := ""
		if silent > 2*time.Second { // nothing comes, and this worker has not been there for long
			more = without(idle, silent)
		}
		return Verdict{Waits, fmt.Sprintf("Waiting for %s: the last record is %s old", held(s, clock), Seconds(late)), more}, true
	}
	return Verdict{}, false
}

// held names the partition that holds windows up, and counts the others that do.
func held(s *pipeline.ShardStatus, clock int64) string {
	q, others := WaitedFor(s), -1
	for i := range s.Partitions {
		if o := &s.Partitions[i]; !o.Idle && clock-o.Watermark >= int64(BehindAfter) {
			others++
		}
	}
	text := fmt.Sprintf("%s, partition %d", q.Topic, q.ID)
	switch {
	case others == 1:
		text += ", and 1 more partition"
	case others > 1:
		text += fmt.Sprintf(", and %s more partitions", Digits(int64(others)))
	}
	return text
}

func without(idle, silent time.Duration) string {
	if idle == 0 {
		return "Windows wait for as long as it takes, since the spec says idle: off."
	}
	return fmt.Sprintf("Windows wait another %s, then go on.", Seconds(max(idle-silent, 0)))
}

func waitsForSpans(s *pipeline.ShardStatus) bool {
	return slices.ContainsFunc(s.Partitions, func(q pipeline.PartitionStatus) bool { return q.Waits })
}

// newest returns the largest event time that a shard has read.
func newest(s *pipeline.ShardStatus) int64 {
	high := int64(pipeline.None)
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
		return Verdict{Waits, "Falling behind: " + to + " are still to be read", "More records come than are read. Another worker may help."}
	}
	left := time.Duration(min(float64(t.Lag)/t.Gain, 1e9) * float64(time.Second))
	return Verdict{Waits, fmt.Sprintf("Catching up: %s to go, about %s", to, Seconds(left)), ""}
}

// keepsUp is the verdict on a pipeline that is well. It tells what is left out, and how old the
// records are.
func keepsUp(p *status.Pipeline, slow *pipeline.ShardStatus, now time.Time) Verdict {
	silent, all := 0, 0
	for i := range p.Worker.Shards {
		for _, q := range p.Worker.Shards[i].Partitions {
			all++
			if q.Idle && q.Largest != pipeline.None && p.Clock(now)-q.Active > int64(BehindAfter) {
				silent++
			}
		}
	}
	age := time.Duration(0)
	if at := newest(slow); at != pipeline.None {
		age = time.Duration(p.Clock(now) - at)
	}
	switch {
	case slow.HistoryDue > p.Clock(now):
		return Verdict{Well, "Old records have stopped coming", "Their last window stays open for another " + Seconds(time.Duration(slow.HistoryDue-p.Clock(now))) +
			", in case more follow. If the import is complete, stop the workers and run once with --until-end --close-open."}
	case silent == all && all > 0:
		return Verdict{Well, "No records come", "The last one is " + Seconds(age) + " old."}
	case waitsForSpans(slow):
		return Verdict{Well, "Keeping up: the newest records wait for their spans", ""}
	case silent == 1:
		return Verdict{Well, "Keeping up, without 1 silent partition", ""}
	case silent > 1:
		return Verdict{Well, fmt.Sprintf("Keeping up, without %s silent partitions", Digits(int64(silent))), ""}
	case age > BehindAfter:
		return Verdict{Well, "Keeping up with records that are " + Seconds(age) + " old", ""}
	}
	return Verdict{Well, "Keeping up", ""}
}
