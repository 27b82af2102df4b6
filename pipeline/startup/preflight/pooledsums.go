package preflight

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/spec"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file warns of sum together with without. In PromQL, that adds up one value of each series, whereas here it adds
// up all samples of the window. Two pods that report 10 and 5 six times a minute give 90, and not 15.

// largeFleet is the number of series from which recent records may be too few to show any series twice.
const largeFleet = 100

// warnOfPooledSums looks at recent records. Like all estimates, it ignores errors.
func (c *check) warnOfPooledSums(ctx context.Context, usable Topics) {
	if len(c.plan.Spec.Without) == 0 || len(usable) == 0 || !c.plan.Sums() {
		return
	}
	bySeries, err := planner.Compile(groupedBySeries(c.plan.Spec), planner.Options{})
	if err != nil {
		return
	}
	tails := c.cluster.Tails(ctx, usable.Names(), int64(recentRecords/len(usable)))
	for _, a := range usable {
		recent := a.Last() // These are all that an offline check has.
		if tail := tails[a.Name]; tail != nil {
			recent = tail.Records
		}
		has := c.sampleSeries(ctx, bySeries, a, recent).verdict()
		if has == "" {
			continue
		}
		f := finding.New(finding.SumPoolsSamples, "The series of topic %s that differ in %s %s several samples each in "+
			"a window, and sum adds up all of these samples rather than one value per series. That is right for amounts "+
			"such as sales, but too much for a gauge such as memory in use. For the total of a gauge x, use "+
			"`integral(x) / window_size()`, as in the recipe \"The sum of gauges\".",
			a.Name, strings.Join(c.plan.Spec.Without, " or "), has)
		c.warn("without", f.On(a.Name).Keyed(a.Name))
		return
	}
}

// groupedBySeries returns a spec whose group_by ends with the parts that without has removed. It filters out OTLP's
// deltas, which are meant to be added up.
func groupedBySeries(p spec.Pipeline) spec.Pipeline {
	removed := slices.DeleteFunc(slices.Clone(p.Without), func(name string) bool {
		return slices.ContainsFunc(p.GroupBy, func(group string) bool {
			_, isEntry := spec.EntryOf(group, name)
			return isEntry
		})
	})
	p.GroupBy = slices.Concat(p.GroupBy, removed)
	p.Without = nil
	p.Series = nil
	p.Sources = slices.Clone(p.Sources)
	for i, s := range p.Sources {
		if s.Format != spec.FormatOTLP {
			continue
		}
		where := `(temporality ?? "") != "delta"`
		if s.Where != "" {
			where += " && (" + s.Where + "\n)"
		}
		p.Sources[i].Where = where
	}
	return p
}

// seriesSample is what some rows show about their series.
type seriesSample struct {
	plan     *planner.Plan
	lastTime map[string]int64 // by series
	groups   map[string]bool
	repeated bool // some series has two samples
	pooled   bool // some series has two samples in one window
}

func (c *check) sampleSeries(ctx context.Context, bySeries *planner.Plan, a *Topic, recent []*kgo.Record) *seriesSample {
	s := &seriesSample{plan: c.plan, lastTime: map[string]int64{}, groups: map[string]bool{}}
	trial := c.schemas.TrialOf(bySeries, slog.New(slog.DiscardHandler))
	trial.Count = func(string) int { return max(len(a.Partitions), 1) }
	decoder := trial.NewDecoder()
	source := bySeries.Sources[a.Source]
	deriver := source.NewDeriver()
	columns := bySeries.GroupByColumns(source)
	plan := c.plan
	kept := plan.GroupByColumns(plan.Sources[a.Source])
	for _, rec := range recent {
		b, ok := cluster.DecodeOne(ctx, decoder, rec)
		if !ok || len(b.Offsets) == 0 {
			continue
		}
		deriver.Derive(&b)
		passes := deriver.Pass()
		for row, at := range b.Times {
			if passes != nil && passes[row] != 1 {
				continue
			}
			var series []stream.GroupValue
			for _, column := range columns {
				series = append(series, deriver.GroupValue(column, b.Partition, row))
			}
			s.add(series, kept, at)
		}
		if s.pooled && s.merges() {
			break
		}
	}
	return s
}

// add notes a sample of a series. kept are the parts of the real group_by, with which the values begin.
func (s *seriesSample) add(values []stream.GroupValue, kept []planner.GroupColumn, at int64) {
	var series, group []byte
	for _, v := range values {
		series = fmt.Appendf(series, "%d:%s", len(v), []byte(v))
	}
	for i, column := range kept {
		v := values[i]
		if len(v) > 0 && len(column.Without) > 0 {
			v = v.AppendWithout(nil, column.Without)
		}
		group = fmt.Appendf(group, "%d:%s", len(v), []byte(v))
	}
	s.groups[string(group)] = true
	last, known := s.lastTime[string(series)]
	if known && last != at { // Lines with the same time are parts of one sample.
		s.repeated = true
		s.pooled = s.pooled || s.shareWindow(min(last, at), max(last, at))
	}
	s.lastTime[string(series)] = at
}

// shareWindow reports whether two times are in one window of some size. Only windows by the clock can rule that out.
func (s *seriesSample) shareWindow(earlier, later int64) bool {
	return slices.ContainsFunc(s.plan.Sizes(), func(size *planner.Plan) bool {
		return size.Spec.Window.Kind() != spec.KindClock || later < size.LastEnd(size.Pane(earlier))
	})
}

func (s *seriesSample) merges() bool { return len(s.lastTime) > len(s.groups) }

// verdict says whether merged series "have" or "may have" several samples in a window. Otherwise it is empty.
func (s *seriesSample) verdict() string {
	switch {
	case !s.merges():
		return ""
	case s.pooled:
		return "have"
	case !s.repeated && len(s.lastTime) >= largeFleet:
		return "may have"
	}
	return ""
}
