package planner

import (
	"fmt"
	"slices"

	"github.com/aggrun/aggrun/internal/report/advice"
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/windows/spans"
	"github.com/aggrun/aggrun/spec"
)

// Spans is the compiled window.from. Its topic is read by two plans, whose event times are the start and the
// end of a span. So it can have every format, and every form of time, that a source can have.
type Spans struct {
	spans.Rules
	Topic      string
	Start, End *Plan // their groups are the fields that are kept
	TAI        bool
	Matched    []int // the kept values that a record must have to be in a span, by Source.Matches
}

// compileSpans compiles window.from, if there is one.
func (p *Plan) compileSpans(o Options) (errs spec.Errors) {
	s := p.Spec.Window.Spans
	if s == nil {
		return nil
	}
	compile := func(reader spec.Pipeline) *Plan {
		plan, err := Compile(reader, o)
		wrong, _ := err.(spec.Errors) //nolint:errorlint // Compile returns no other
		errs = append(errs, wrong...)
		return plan
	}
	start, end := p.Spec.SpanReaders()
	p.Spans = &Spans{spans.Rules{Wait: int64(s.Wait), Overlap: s.Overlap}, s.Topic(), compile(start), compile(end), s.Scale == spec.ScaleTAI, nil}
	if s.Start.Field == s.End.Field {
		errs = append(errs, p.Spec.Errorf("window.end", "%s is also used as window.start, but the end must be a "+
			"different field. If the records hold a duration, add it to the start, for example with %s", s.End.Field,
			p.Spec.Advise(advice.Set("window.from.derive.end", s.End.Field+" + seconds"), advice.Set("window.end", "end")).String()))
	}
	for i, name := range s.Keep {
		if _, entries := stream.ObjectOf(name); entries {
			errs = append(errs, p.Spec.Errorf(fmt.Sprintf("window.keep[%d]", i),
				"found %s, but wildcards are not supported here. List each field by its name", name))
		}
	}
	return errs
}

// compileMatches takes the names that window.keep has too out of the groups. A span holds only the records that
// have its value there, so its results have that value already.
func (p *Plan) compileMatches(compilers []*sourceCompiler) {
	s := p.Spans
	for i, name := range slices.Backward(p.Spec.GroupBy) {
		if !p.isMatched(name) {
			continue
		}
		s.Matched = append(s.Matched, slices.Index(p.Spec.Window.Spans.Keep, name))
		p.Groups, p.Keys = slices.Delete(p.Groups, i, i+1), p.Keys-1
		for _, d := range compilers {
			d.Matches = append(d.Matches, d.Groups[i])
			d.Groups = slices.Delete(d.Groups, i, i+1)
		}
	}
}

// isMatched reports whether a name of group_by is in window.keep too.
func (p *Plan) isMatched(name string) bool {
	return p.Spans != nil && slices.Contains(p.Spec.Window.Spans.Keep, name)
}

// GroupByColumns returns a source's column for each name of Spec.GroupBy, in that order. Source.Groups has other
// positions, because it lacks the columns that compileMatches has moved, and ends with those of series.
func (p *Plan) GroupByColumns(s *Source) []GroupColumn {
	columns := make([]GroupColumn, len(p.Spec.GroupBy))
	matched := 0
	for i, name := range p.Spec.GroupBy {
		if p.isMatched(name) {
			matched++
			columns[i] = s.Matches[len(s.Matches)-matched] // Matches are in reverse order.
		} else {
			columns[i] = s.Groups[i-matched]
		}
	}
	return columns
}

// checkKept finds other names of window.keep and group_by that results would write alike,
// and a topic of spans that the plan writes.
func (p *Plan) checkKept() (errs spec.Errors) {
	for i, kept := range p.kept() {
		if slices.ContainsFunc(p.Groups, func(g stream.GroupField) bool { return g.Name == kept.Name }) {
			errs = append(errs, p.Spec.Errorf(fmt.Sprintf("window.keep[%d]", i),
				"a group_by field is also written as %s. Rename one of them with map, or give both the same name so "+
					"that each window includes only the records with a matching value", kept.Name))
		}
	}
	if s := p.Spans; s != nil && p.Writes(s.Topic) {
		errs = append(errs, p.Spec.Errorf("window.from", "%s is written by this pipeline, so it cannot declare the "+
			"windows. Name the topic whose records give the start and end of each window", s.Topic))
	}
	return errs
}

// kept are the values that results have of their spans, before those of group_by.
func (p *Plan) kept() []stream.GroupField {
	if p.Spans == nil {
		return nil
	}
	return p.Spans.End.Groups
}

// Kept returns a copy of the fields that results have of their spans.
func (p *Plan) Kept() []stream.GroupField { return slices.Clone(p.kept()) }

// ResultGroups are the values that tell the results of one window apart.
func (p *Plan) ResultGroups() []stream.GroupField { return slices.Concat(p.kept(), p.Groups) }

// Declares reports whether a topic declares the plan's windows.
func (p *Plan) Declares(topic string) bool { return p.Spans != nil && p.Spans.Topic == topic }

// LookBack completes the positions that Locate gave, once the topic of spans is read to its end.
func (p *Plan) LookBack(positions []checkpoint.Position, ledger *spans.Ledger, o checkpoint.Origin, log checkpoint.Log) error {
	return p.rules().LookBack(positions, ledger, o, log)
}

// NamedTopics are the topics that the plan names without a pattern: those of Exact, and that of window.from.
func (p *Plan) NamedTopics() []string {
	if p.Spans == nil {
		return p.Exact()
	}
	return append(p.Exact(), p.Spans.Topic)
}
