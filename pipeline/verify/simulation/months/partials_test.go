package months

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/verify/allowance"
)

// This file judges the updates topics. A final result there has to equal the one in the sink. A partial result is judged
// like a final one, but by the records before the offsets that are committed with it.

const (
	updatesSuffix = "-updates"

	partialJudged  = "a partial result"
	partialCurrent = "a partial result that is up to date when the worker rests"
)

// partialKey identifies a result within a shard and a window size.
type partialKey struct {
	end   int64
	group int
}

// partial is the last partial result with some key.
type partial struct {
	count int64
	by    *deployment
}

// judgeUpdates judges what a successful commit has written to the updates topics.
func (p *process) judgeUpdates(c *engine.Commit) error {
	if p.hasUpdates() && len(c.Results) > 0 {
		if !slices.EqualFunc(c.Updates, c.Results, isFinalOf) {
			return fmt.Errorf("the updates topic gets %v, and the sink gets %v", c.Updates, c.Results)
		}
		return nil
	}
	return p.judge.eachWindow(c.Updates, p.judgePartials)
}

func isFinalOf(update, result stream.Result) bool {
	values := func(r stream.Result) string {
		return fmt.Sprint(r.Key, r.Shard, r.Start, r.End, r.Count, r.Fields, r.Aggregates, r.Warnings)
	}
	return update.Status == stream.Final && update.Sink == result.Sink+updatesSuffix && values(update) == values(result)
}

// judgePartials judges the partial results of one window.
func (p *process) judgePartials(s *shard, results []stream.Result) error {
	size := slices.Index(sinks[:], strings.TrimSuffix(results[0].Sink, updatesSuffix))
	w := written{start: results[0].Start, end: results[0].End, by: p.deployment}
	if p.every == 0 || p.every >= w.end-w.start {
		return errors.New("the spec asks for no partial results of this window")
	}
	for i := range results {
		r := &results[i]
		if r.Status != stream.Partial {
			return fmt.Errorf("group %d has the status %v, and the sink gets no result", groupOf(r), r.Status)
		}
		s.partials[size][partialKey{w.end, groupOf(r)}] = partial{r.Count, p.deployment}
		p.seen[partialJudged]++
	}
	ahead := p.uncommitted()
	_, _, err := s.judgeResults(size, w, results, func(x excuses) (*expectation, error) {
		e := s.expect(size, w, ahead, x)
		return e, e.compareAll(results, p.layout(firstTopic).Fields)
	})
	return err
}

// uncommitted returns the records of the worker's partitions from their committed offsets on.
func (p *process) uncommitted() map[*record]bool {
	all := map[*record]bool{}
	for _, id := range p.owned {
		for _, r := range p.logs[id].records[p.commits[id].Offset:] {
			all[r] = true
		}
	}
	return all
}

// auditPartials checks that a worker at rest has written all records of the present window into partial results.
func (s *shard) auditPartials(size int) error {
	w := written{by: s.current()}
	w.start, w.end = w.by.window(size, s.now)
	if w.by.every != promptly || w.start < s.named[size].skipped {
		return nil
	}
	// Each partial result was judged with its own warnings. This check only asks whether it is the latest one.
	anyExcuse := excuses{warnings: stream.KnownWarnings, grants: func(*allowance.Allowance) bool { return true }}
	for group, want := range s.expect(size, w, nil, anyExcuse).groups {
		if want.count.least == 0 {
			continue
		}
		last := s.partials[size][partialKey{w.end, group}]
		if last.by != w.by || !want.count.has(float64(last.count)) {
			return fmt.Errorf("%s %s, group %d: the last partial result to %s has %d records (by this version: %t), want %v",
				sinks[size], s.name, group, moment(w.end), last.count, last.by == w.by, want.count)
		}
		s.seen[partialCurrent]++
	}
	return nil
}
