package page

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"log/slog"
	"slices"
	"time"

	"github.com/aggrun/aggrun/dashboard"
	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/problems"
	"github.com/aggrun/aggrun/pipeline/core/engine"
)

// This file prepares active problems and past events for the page.

// problem is an active problem as the page shows it.
type problem struct {
	problems.Problem
	Key      string   // identifies its element across refreshes
	Clock    string   // when it began
	Pipeline string   // set only on the overview
	Sharing  []string // the further pipelines whose problems have the same cause
}

// Named returns the further pipelines that the problem links to.
func (p problem) Named() []string {
	const most = 4
	return p.Sharing[:min(len(p.Sharing), most)]
}

// Unnamed counts the further pipelines that get no link.
func (p problem) Unnamed() int { return len(p.Sharing) - len(p.Named()) }

// Shown returns the examples that are always shown.
func (p problem) Shown() []problems.Example { return p.Problem.OnePerCause() }

// Grade chooses the mark and the colour of the problem.
func (p problem) Grade() dashboard.Grade { return gradeOf(p.Severity) }

// Others returns the examples that are shown on request.
func (p problem) Others() []problems.Example {
	shown := p.Shown()
	return slices.DeleteFunc(slices.Clone(p.Examples), func(e problems.Example) bool { return slices.Contains(shown, e) })
}

func gradeOf(severity finding.Severity) dashboard.Grade {
	if severity == finding.Error {
		return dashboard.Broken
	}
	return dashboard.Waits
}

func keyOf(parts ...any) string {
	return fmt.Sprintf("%08x", crc32.ChecksumIEEE(fmt.Appendln(nil, parts...)))
}

// problems returns the active problems, beginning with the one that the verdict names.
func (s *standing) problems(now time.Time) (all []problem) {
	worst := problems.Worst(s.Problems)
	for i, p := range s.Problems {
		at := len(all)
		if i == worst {
			at = 0
		}
		all = slices.Insert(all, at, problem{Problem: p, Key: keyOf(s.Name, p.Code, p.Title), Clock: clock(p.Since, now)})
	}
	return all
}

// overviewProblems is how many problems the overview explains in full. Its table names all of them.
const overviewProblems = 5

// worstProblems returns the worst problems of some pipelines, and the number of the others. Problems with the same cause,
// such as the outage of a database, count as one.
func worstProblems(pipelines []*standing, now time.Time) (worst []problem, others int) {
	for _, s := range pipelines {
		for _, p := range s.problems(now) {
			p.Pipeline = s.Name
			worst = withProblem(worst, p)
		}
	}
	slices.SortStableFunc(worst, func(a, b problem) int { return cmp.Compare(b.Severity, a.Severity) })
	shown := min(len(worst), overviewProblems)
	return worst[:shown], len(worst) - shown
}

// withProblem adds the problem of a pipeline to a list, or merges it into the one that has the same cause.
func withProblem(all []problem, p problem) []problem {
	cause := p.Problem.Cause()
	i := -1
	if cause != "" {
		i = slices.IndexFunc(all, func(other problem) bool { return other.Problem.Cause() == cause })
	}
	if i < 0 {
		return append(all, p)
	}
	shared := &all[i]
	shared.Sharing = append(shared.Sharing, p.Pipeline)
	shared.Count += p.Count
	if p.Since.Before(shared.Since) {
		shared.Since = p.Since
		shared.Clock = p.Clock
	}
	return all
}

// ranking orders topics by their health. The rank of a topic is the index of its worst problem in the pipeline's list.
type ranking struct {
	byTopic map[string]int
	healthy int // the rank of a topic without a problem, which follows all others
}

func (s *standing) ranking() ranking {
	r := ranking{byTopic: map[string]int{}, healthy: len(s.Problems)}
	for i, p := range slices.Backward(s.Problems) {
		for _, topic := range p.Topics {
			r.byTopic[topic] = i
		}
	}
	return r
}

func (r ranking) ofTopic(topic string) int {
	if rank, ok := r.byTopic[topic]; ok {
		return rank
	}
	return r.healthy
}

// ofSource returns the rank of a source topic, which is also affected by the problems of its sinks.
func (r ranking) ofSource(shard *engine.ShardStatus, topic string) int {
	rank := min(r.ofTopic(topic), r.ofTopic(shard.Sink))
	for i := range shard.Rollups {
		rank = min(rank, r.ofTopic(shard.Rollups[i].Sink))
	}
	return rank
}

// eventsOf returns the history of a pipeline, with the newest event first.
func eventsOf(s *standing, now time.Time) (all []Moment) {
	for _, e := range s.Events {
		all = append(all, Moment{
			Time: e.Time, Clock: clock(e.Time, now), Ago: dashboard.Seconds(now.Sub(e.Time)), Text: e.Title,
			Detail: e.Detail, Code: string(e.Code), Key: keyOf(e.Title, e.Detail), Times: e.Times, Look: e.Level >= slog.LevelWarn,
			event: e,
		})
	}
	return all
}
