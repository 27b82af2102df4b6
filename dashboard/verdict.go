package dashboard

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/problems"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/status"
)

// This file judges a pipeline. The page, the log and "aggrun status" show the same verdict. It names the worst active
// problem, or else what /readyz reports, or else how well the pipeline and its export keep up.

// Grade sorts pipelines, the worst first.
type Grade int

// The grades.
const (
	Broken Grade = iota // somebody has to act
	Waits               // results are late
	Loses               // some records are in no result, or another warning is active
	Begins              // it will keep up soon
	Well
	Away // other workers do the work, or it is done
)

func (g Grade) String() string {
	return [...]string{"broken", "waits", "loses", "begins", "well", "away"}[g]
}

// Alarm reports whether somebody should look.
func (g Grade) Alarm() bool { return g <= Loses }

// Verdict says how a pipeline stands.
type Verdict struct {
	Grade Grade
	Text  string // in one sentence, without its full stop
	More  string // what follows by itself, or what to do; may be empty
}

func (v Verdict) String() string {
	if v.More == "" {
		return v.Text
	}
	return v.Text + ". " + v.More
}

// BehindAfter is how far event time may be behind the clock before somebody should look.
// Topics with few records are behind by nature, and a page that always warns is not believed.
const BehindAfter = 15 * time.Second

// Judge says how a pipeline is doing. If it has active problems, the verdict names the worst one. trend says how it
// has been reading.
func Judge(p *status.Pipeline, trend Trend, now time.Time) Verdict {
	v := judgeProgress(p, trend, now)
	v = withExports(v, p, now)
	if len(p.Problems) == 0 {
		return v
	}
	worst := p.Problems[problems.Worst(p.Problems)]
	grade := min(v.Grade, Loses)
	if worst.Severity == finding.Error {
		grade = Broken
	}
	return Verdict{grade, worst.Headline(), worst.First().Text()}
}

// judgeProgress judges a pipeline by its state and its figures.
func judgeProgress(p *status.Pipeline, trend Trend, now time.Time) Verdict {
	if found := troublesOf(p, now); len(found) > 0 {
		return gravest(found).verdict
	}
	switch p.State {
	case status.Finished:
		return Verdict{Away, "Finished", "All records that existed at the start have been processed."}
	case status.Superseded:
		return Verdict{Away, "Standing by: other workers are running a newer version of the spec", ""}
	case status.StandingBy:
		return Verdict{Away, "Standing by: all partitions are assigned to other workers", "This worker takes over within seconds if one of them fails."}
	}
	s := Slowest(p)
	switch {
	case s == nil:
		return Verdict{Begins, "Waiting for records", "Matching topics are picked up automatically when they are created."}
	case s.Replaying:
		return replaying()
	}
	if p.FiltersAll {
		return Verdict{Loses, "No results: the new spec filters out every recent record",
			"Check the condition in source.where. Windows that close in the meantime get no result."}
	}
	waiting, isWaiting := waits(p, s, trend, now)
	if isWaiting && waiting.Grade.Alarm() {
		return waiting
	}
	if v, ok := loses(p, trend, now); ok {
		return v
	}
	if v, ok := leavesOut(p, trend); ok {
		return v
	}
	if slices.ContainsFunc(p.Worker.Shards, func(s engine.ShardStatus) bool { return s.Replaying }) { // it may have no watermark yet
		return replaying()
	}
	v := waiting
	if !isWaiting {
		v = keepsUp(p, s, now)
	}
	v.More = cmp.Or(firstResult(p, now), v.More)
	return v
}

func replaying() Verdict {
	return Verdict{Begins, "Restoring open windows", "Their records are being read again, but none is counted twice."}
}

// gravest returns the trouble of the worst grade; of several, the one that began first.
func gravest(found []Trouble) Trouble {
	return slices.MinFunc(found, func(a, b Trouble) int {
		return cmp.Or(cmp.Compare(a.verdict.Grade, b.verdict.Grade), a.Since.Compare(b.Since))
	})
}

// Slowest returns the shard whose windows wait longest, or nil if there is none. A stopped shard comes first. A quiet
// one comes last, because its old watermark would hide a shard that is really behind.
func Slowest(p *status.Pipeline) (slow *engine.ShardStatus) {
	slowRank := 0
	for i := range p.Worker.Shards {
		s := &p.Worker.Shards[i]
		rank := 0
		if s.Hold.Reason != "" {
			rank = -1
		} else if Quiet(p, s) {
			rank = 1
		}
		if slow == nil || rank < slowRank || rank == slowRank && known(s.Watermark) < known(slow.Watermark) {
			slow = s
			slowRank = rank
		}
	}
	return slow
}

// Quiet reports whether a shard has no consumer lag and none of its partitions has recent records. Such a shard is not
// behind, however old its watermark is.
func Quiet(p *status.Pipeline, s *engine.ShardStatus) bool {
	for i := range s.Partitions {
		q := &s.Partitions[i]
		recent := !q.Idle && p.Worker.Now-q.Active < int64(BehindAfter)
		if recent || status.Lag(q, p.Logs) > 0 {
			return false
		}
	}
	return !s.Replaying
}

// WaitedFor returns the partition that keeps a shard's watermark back, or nil if none does. A partition that has had
// no records yet comes first.
func WaitedFor(s *engine.ShardStatus) (slow *engine.PartitionStatus) {
	for i := range s.Partitions {
		if q := &s.Partitions[i]; !q.Idle && (slow == nil || q.Watermark < slow.Watermark) {
			slow = q
		}
	}
	return slow
}

// known puts a time that is not known after all others.
func known(ns int64) int64 {
	if ns == stream.None {
		return math.MaxInt64
	}
	return ns
}

// sentence makes a sentence of a reason.
func sentence(text string) string { return words.Stop(words.Capital(text)) }
