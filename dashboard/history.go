package dashboard

import (
	"context"
	"math"
	"sync"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/status"
)

// A History remembers how much pipelines have read, sampled every five seconds for five minutes.
type History struct {
	mu   sync.Mutex
	past map[string][]sample // by pipeline, the oldest first
}

type sample struct {
	at         time.Time
	read, lag  int64
	partitions int
	records    engine.Outcomes
}

const (
	sampleEvery = 5 * time.Second
	samples     = 61
)

// Trend is how a pipeline reads.
type Trend struct {
	Rate float64   // records a second, over the last seconds
	Lag  int64     // records that are still to be read or committed
	Gain float64   // by how many records a second Lag shrinks; NaN: that is not known yet
	Past []float64 // records a second, by sample, the oldest first

	Recent engine.Outcomes // the records of the last minute
}

// Watch samples the pipelines until ctx ends.
func (h *History) Watch(ctx context.Context, source Source) {
	ticker := time.NewTicker(sampleEvery)
	defer ticker.Stop()
	for {
		h.sample(source(), time.Now())
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
	}
}

func (h *History) sample(all []status.Pipeline, now time.Time) {
	h.mu.Lock()
	defer h.mu.Unlock()
	before := h.past
	h.past = make(map[string][]sample, len(all)) // without those that a reload has removed
	for i := range all {
		p := &all[i]
		past := append(samplesOf(p, before), sample{now, applied(p), Lag(p), partitionsOf(p), countsOf(p).Records()})
		h.past[p.Name] = past[max(0, len(past)-samples):]
	}
}

// samplesOf returns the samples of a pipeline. If reloads have removed it and added it again, its counts have begun anew,
// and cannot be compared with older samples.
func samplesOf(p *status.Pipeline, all map[string][]sample) []sample {
	past := all[p.Name]
	for len(past) > 0 && past[0].at.Before(p.CountedSince) {
		past = past[1:]
	}
	return past
}

// Of returns the trend of a pipeline. It compares the snapshot with the samples.
func (h *History) Of(p *status.Pipeline, now time.Time) Trend {
	h.mu.Lock()
	defer h.mu.Unlock()
	past := samplesOf(p, h.past)
	t := Trend{Lag: Lag(p), Gain: math.NaN()}
	for i := 1; i < len(past); i++ {
		t.Past = append(t.Past, perSecond(max(past[i].read-past[i-1].read, 0), past[i].at.Sub(past[i-1].at)))
	}
	if before, ok := since(past, now.Add(-sampleEvery)); ok {
		t.Rate = perSecond(max(applied(p)-before.read, 0), now.Sub(before.at))
	}
	if before, ok := since(past, now.Add(-time.Minute)); ok {
		t.Recent = recordsSince(before.records, countsOf(p).Records())
	}
	same := past // the samples with as many partitions as now: others had another lag
	for len(same) > 0 && same[0].partitions != partitionsOf(p) {
		same = same[1:]
	}
	if before, ok := since(same, now.Add(-6*sampleEvery)); ok && now.Sub(before.at) >= time.Second {
		t.Gain = perSecond(before.lag-t.Lag, now.Sub(before.at))
	}
	return t
}

// recordsSince returns the records that were counted between two sums.
func recordsSince(was, is engine.Outcomes) engine.Outcomes {
	return engine.Outcomes{
		Aggregated: is.Aggregated - was.Aggregated, Filtered: is.Filtered - was.Filtered, Deleted: is.Deleted - was.Deleted, Late: is.Late - was.Late,
		Skipped: is.Skipped - was.Skipped, Bad: is.Bad - was.Bad, Tombstones: is.Tombstones - was.Tombstones, Outside: is.Outside - was.Outside,
		Duplicate: is.Duplicate - was.Duplicate,
	}
}

func partitionsOf(p *status.Pipeline) (n int) {
	for i := range p.Worker.Shards {
		n += len(p.Worker.Shards[i].Partitions)
	}
	return n
}

// since returns the newest sample that is at least as old as at, or the oldest there is.
func since(past []sample, at time.Time) (found sample, ok bool) {
	for _, s := range past {
		if ok && s.at.After(at) {
			break
		}
		found, ok = s, true
	}
	return found, ok
}

func perSecond(n int64, in time.Duration) float64 {
	if in <= 0 {
		return 0
	}
	return float64(n) / in.Seconds()
}

// Read returns how many records this process has read and committed.
func Read(p *status.Pipeline) (n int64) {
	for _, c := range p.Counts {
		n += c.Offsets() - c.Records().Other
	}
	return n
}

// applied returns how many records this process has read, whether it has committed them or not. Commits can be further
// apart than the samples, so a rate of committed records would jump between zero and twice the truth. The number falls
// when a partition is lost before its commit.
func applied(p *status.Pipeline) int64 { return Read(p) + uncommitted(p) }

// uncommitted returns how many records have been read, and only wait for the next commit.
func uncommitted(p *status.Pipeline) (n int64) {
	for i := range p.Worker.Shards {
		partitions := p.Worker.Shards[i].Partitions
		for j := range partitions {
			if q := &partitions[j]; q.Committed != stream.None {
				n += max(q.Applied-q.Committed, 0)
			}
		}
	}
	return n
}

// Lag returns how many records are still to be read or committed.
func Lag(p *status.Pipeline) (n int64) {
	for i := range p.Worker.Shards {
		partitions := p.Worker.Shards[i].Partitions
		for j := range partitions {
			n += status.Lag(&partitions[j], p.Logs)
		}
	}
	return n
}
