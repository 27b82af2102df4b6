package detect

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/aggrun/aggrun/internal/report/advice"
	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// This file notices when a busy partition stops receiving records. Windows then close without it, so results look
// normal but cover only a part of the data.
//
// For example, the two partitions of a topic each get 10 records per second, and have never paused for more than 2 s.
// At 12:00:00 partition 1 falls silent. At 12:01:00, or after the default idle has run out, what partition 0 has
// received since then decides:
//
//	10 per second   Partition 1 has stopped, and the counts have halved. That is a problem.
//	20 per second   The producer has only switched partitions, as Kafka's sticky partitioner does. Nothing is wrong.
//	nothing         The whole topic has stopped, so there are no results rather than wrong ones. That is only a note,
//	                because many telemetry topics are switched off now and then. A source for which it is a fault
//	                says so with max_silence (arrivals.go).
//
// All times in this file are readings of the worker's clock in ns. No result depends on anything here.

const (
	// A partition is busy once it has received records for busyAfter, at busyArrivals different moments or more.
	busyAfter    = int64(2 * time.Minute)
	busyArrivals = 20
	// A busy partition has stopped if it is silent for leastSilence, and pauseFactor times as long as it usually pauses.
	leastSilence = int64(time.Minute)
	pauseFactor  = 10
	// pauseMemory is how long a pause counts as usual. It covers a daily cycle.
	pauseMemory = int64(48 * time.Hour)
	// reportFor is how long a stopped partition is reported. After that, it was probably retired.
	reportFor = int64(24 * time.Hour)
	// rateSpan is the least time over which the rates before a silence are measured.
	rateSpan = int64(time.Minute)
	// longestGap is the most that the time between two statuses adds to a silence. They normally come every second. A
	// worker that is held up in a commit or a rebalance cannot see whether records arrive.
	longestGap = int64(5 * time.Second)
)

// Silences follows the traffic of the partitions that a worker owns.
type Silences struct {
	partitions map[stream.Partition]*traffic
	sinks      map[string]*sinkTraffic
	seenAt     int64 // the time of the last status
}

// sinkTraffic sums up the partitions that feed one sink.
type sinkTraffic struct {
	received    int64 // offsets
	lastArrival int64
	partitions  int
}

// progress says how many offsets a partition, and the other partitions of its sink, had received by some time.
type progress struct {
	at, own, others int64
	unwatched       int64 // how much of the time since then the worker has not watched; only traffic.quiet uses it
}

// traffic is what has been seen of one partition.
type traffic struct {
	sink     *sinkTraffic
	end      int64 // its end offset
	received int64 // how far that has moved

	firstArrival, lastArrival int64
	arrivals                  int
	// The rates are in offsets per minute, and were measured from older to the last arrival. older is usually between
	// one and two rateSpans before that, and newer will replace it.
	ownRate, othersRate float64
	older, newer        progress

	quiet                  progress // where the present silence began; it starts again while it cannot be judged
	usualPause, lastOutage pause
	inOutage               bool // the present silence has been reported in some way
	stopped                bool // it is reported as stopped
	stoppedWithAll         bool // the other partitions of its sink have stopped too
}

// pause is a silence that has ended.
type pause struct{ length, end int64 }

// recent returns the length of the pause, or 0 if it is too long ago to matter.
func (p pause) recent(now int64) int64 {
	if now-p.end > pauseMemory {
		return 0
	}
	return p.length
}

// Silent is what has stopped receiving records.
type Silent struct {
	Partitions []finding.Finding // the complete list of stopped partitions
	Topics     []finding.Finding // the complete list of notes about topics that have stopped altogether
	// Unrepaired says that any partition which was reported before has left the list without resuming. It has moved to
	// another worker, or was probably retired.
	Unrepaired bool
}

// Check takes the next status of a worker that has joined its group.
func (all *Silences) Check(s *engine.Status, plan *planner.Plan) Silent {
	anyResumed := all.follow(s)
	stopped, switchedOff := all.judge(s, &plan.Spec)
	silent := Silent{Partitions: stopped, Unrepaired: len(stopped) == 0 && !anyResumed}
	for _, topic := range slices.Sorted(maps.Keys(switchedOff)) {
		if MaxSilence(plan, topic) == 0 {
			silent.Topics = append(silent.Topics, topicStopped(plan, topic, switchedOff[topic]))
		}
	}
	return silent
}

// follow notes what the partitions have received since the last status, and forgets those that have moved away.
// It reports whether a stopped partition has resumed.
func (all *Silences) follow(s *engine.Status) (anyResumed bool) {
	before := *all
	all.partitions = make(map[stream.Partition]*traffic, len(before.partitions))
	all.sinks = make(map[string]*sinkTraffic, len(before.sinks))
	all.seenAt = s.Now
	for _, t := range before.partitions {
		t.quiet.unwatched += max(s.Now-before.seenAt-longestGap, 0)
	}
	var arrived []*traffic
	for i := range s.Shards {
		shard := &s.Shards[i]
		sink := all.keepSink(shard.Sink, before.sinks[shard.Sink])
		sink.partitions += len(shard.Partitions)
		for k := range shard.Partitions {
			p := &shard.Partitions[k]
			end := max(p.Applied, p.End.High)
			t := before.partitions[p.Partition]
			if t == nil || t.sink != sink {
				t = &traffic{sink: sink, end: end, quiet: progress{at: s.Now}}
			}
			all.partitions[p.Partition] = t
			if end > t.end {
				t.received += end - t.end
				sink.received += end - t.end
				arrived = append(arrived, t)
			} else if notFetched := p.Paused || p.Waits || p.Applied < end; notFetched {
				t.quiet = t.progress(s.Now)
			}
			t.end = end
		}
	}
	for _, t := range arrived {
		anyResumed = anyResumed || t.stopped
		t.noteArrival(s.Now)
	}
	return anyResumed
}

// keepSink carries the traffic of a sink over from the last status. before is nil for a new sink.
func (all *Silences) keepSink(name string, before *sinkTraffic) *sinkTraffic {
	if all.sinks[name] == nil {
		if before == nil {
			before = &sinkTraffic{}
		}
		before.partitions = 0
		all.sinks[name] = before
	}
	return all.sinks[name]
}

func (t *traffic) progress(now int64) progress {
	return progress{at: now, own: t.received, others: t.sink.received - t.received}
}

// silence returns how long the worker has watched the partition without seeing a record.
func (t *traffic) silence(now int64) int64 { return now - t.quiet.at - t.quiet.unwatched }

func (t *traffic) noteArrival(now int64) {
	t.learnPause(now)
	t.quiet = t.progress(now)
	if t.arrivals == 0 {
		t.firstArrival = now
	}
	if t.arrivals == 0 || t.inOutage {
		t.older = t.quiet
		t.newer = t.quiet
	}
	if now-t.newer.at >= rateSpan {
		t.older = t.newer
		t.newer = t.quiet
	}
	if now-t.older.at >= rateSpan {
		t.ownRate, t.othersRate = ratesBetween(t.older, t.quiet)
	}
	t.arrivals++
	t.lastArrival = now
	t.sink.lastArrival = now
	t.inOutage = false
	t.stopped = false
	t.stoppedWithAll = false
}

// learnPause updates the usual pause with the one that ends now. A single outage must not pass for a usual pause, or
// the next one would go unnoticed. After two, the producer is assumed to work in cycles.
func (t *traffic) learnPause(now int64) {
	length := t.silence(now)
	switch {
	case t.stopped:
		shorter := min(length, t.lastOutage.recent(now))
		t.lastOutage = pause{length, now}
		length = 2 * shorter / pauseFactor // A silence is then unusual if it is twice as long.
	case t.inOutage || t.arrivals == 0:
		return
	}
	if length >= t.usualPause.recent(now) {
		t.usualPause = pause{length, now}
	}
}

// judge returns a finding for each partition that is stopped. switchedOff has the topics that have stopped altogether,
// with the time of their last records.
func (all *Silences) judge(s *engine.Status, pipeline *spec.Pipeline) (stopped []finding.Finding, switchedOff map[string]int64) {
	switchedOff = map[string]int64{}
	for i := range s.Shards {
		least := leastSilence
		if pipeline.HasDefaultIdle() { // A pause that the windows wait out by default is normal operation.
			least = max(least, s.Shards[i].Idle)
		}
		for k := range s.Shards[i].Partitions {
			p := &s.Shards[i].Partitions[k]
			t := all.partitions[p.Partition]
			// With shard: partition, the other partitions may all belong to other workers.
			othersUnknown := pipeline.Shard == spec.ShardPartition && t.sink.partitions == 1
			othersContinue := t.sink.lastArrival-t.quiet.at > leastSilence/2 && s.Now-t.sink.lastArrival < leastSilence/2
			switch {
			case t.stoppedWithAll && othersContinue: // The others are back, so this one has to follow soon.
				t.stoppedWithAll = false
				t.quiet = t.progress(s.Now)
			case t.stopped || t.stoppedWithAll || !t.isUnusuallySilent(p, least, s.Now):
			case othersContinue || othersUnknown:
				t.stopped = !t.othersTookOver(s.Now)
			case s.Now-t.sink.lastArrival >= leastSilence:
				t.stoppedWithAll = true
			}
			if t.stoppedWithAll && s.Now-t.sink.lastArrival >= leastSilence {
				switchedOff[p.Topic] = t.sink.lastArrival
			}
			t.inOutage = t.inOutage || t.stopped || t.stoppedWithAll
			if t.stopped && s.Now-t.lastArrival < reportFor {
				stopped = append(stopped, partitionStopped(p.Partition, t, pipeline))
			}
		}
	}
	return stopped, switchedOff
}

func (t *traffic) isUnusuallySilent(p *engine.PartitionStatus, least, now int64) bool {
	wasBusy := t.arrivals >= busyArrivals && t.lastArrival-t.firstArrival >= busyAfter
	// A broker that does not answer is another problem, and says nothing about the producers.
	brokerIsSilent := p.Asks && p.End.Asked < now-leastSilence/2
	return wasBusy && !brokerIsSilent && t.silence(now) >= max(least, pauseFactor*t.usualPause.length)
}

// othersTookOver reports whether the other partitions have gained at least half of the traffic that t has lost. A gain
// of less than a tenth of their own traffic does not count, because they may vary that much anyway.
func (t *traffic) othersTookOver(now int64) bool {
	_, after := ratesBetween(t.quiet, t.progress(now))
	return after-t.othersRate >= max(t.ownRate/2, t.othersRate/10)
}

// ratesBetween returns offsets per minute.
func ratesBetween(from, to progress) (own, others float64) {
	minutes := time.Duration(to.at - from.at).Minutes()
	return float64(to.own-from.own) / minutes, float64(to.others-from.others) / minutes
}

func partitionStopped(id stream.Partition, t *traffic, pipeline *spec.Pipeline) finding.Finding {
	effect := "Windows are written without it, so counts and sums may be too low."
	switch {
	case pipeline.Shard == spec.ShardPartition:
		effect = "Its groups are missing from the results."
	case pipeline.Idle == 0:
		effect = "No windows are written until it continues, because the spec turns the idle timeout off."
	case pipeline.Idle > time.Duration(leastSilence):
		effect = fmt.Sprintf("After %s, windows are written without it, so counts and sums may be too low.", words.Duration(pipeline.Idle))
	}
	return finding.Problem(finding.PartitionStopped,
		"Partition %d of topic %s has received no records since %s, although it was getting about %s per minute. %s",
		id.ID, id.Topic, toTheSecond(t.lastArrival), words.Number(max(1, int64(t.ownRate+0.5))), effect).
		On(id.Topic).In(fmt.Sprint("partition ", id.ID)).With("partition", id.ID).
		Do("Check the producers that write to this partition.")
}

func topicStopped(plan *planner.Plan, topic string, lastArrival int64) finding.Finding {
	source, _ := plan.SourceOf(topic)
	setting := plan.Spec.Advise(advice.Set(plan.Spec.Sources[source].Path+".max_silence", "5m"))
	f := finding.Problem(finding.TopicSilent, "Topic %s was busy, but has received no records since %s.", topic, toTheSecond(lastArrival)).
		Titled("A busy topic has stopped receiving records").On(topic).
		Do("Check its producers, unless they were shut down on purpose. To make such a silence an error, write %s.", setting)
	f.Severity = finding.Note
	return f
}

func toTheSecond(ns int64) string { return time.Unix(0, ns).UTC().Format(time.RFC3339) }
