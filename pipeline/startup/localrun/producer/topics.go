package producer

import (
	"context"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/startup/localrun"
	"github.com/aggrun/aggrun/pipeline/startup/preflight"
	"github.com/aggrun/aggrun/spec"
)

// This file finds the topics to write to, and does for them what the start of a worker does.

// Inputs returns the names and patterns of the topics that plans read and none of them writes.
func Inputs(plans []*planner.Plan) (names, patterns []string) {
	for _, p := range plans {
		exact := p.NamedTopics()
		for _, s := range p.Spec.AllSources() {
			for _, topic := range append(slices.Clip(s.Topics), s.Regex) {
				switch {
				case topic == "":
				case topic == s.Regex || !slices.Contains(exact, topic):
					patterns = append(patterns, topic)
				case !slices.ContainsFunc(plans, func(w *planner.Plan) bool { return w.Writes(topic) }):
					names = append(names, topic)
				}
			}
		}
	}
	slices.Sort(names)
	slices.Sort(patterns)
	return slices.Compact(names), slices.Compact(patterns)
}

// Upstream returns a plan, and those of all whose results reach it.
func Upstream(plan *planner.Plan, all []*planner.Plan) []*planner.Plan {
	found := []*planner.Plan{plan}
	for i := 0; i < len(found); i++ {
		topics := found[i].NamedTopics()
		for _, p := range all {
			if !slices.Contains(found, p) && slices.ContainsFunc(topics, p.Writes) {
				found = append(found, p)
			}
		}
	}
	return found
}

// SourceOf returns the source of the first stage that reads a topic.
func SourceOf(topic string, stages []*localrun.Stage) (_ spec.Source, ok bool) {
	for _, s := range stages {
		if i, _ := s.Plan.SourceOf(topic); s.Topics[topic] > 0 {
			return s.Plan.Spec.Sources[i], true
		}
		if s.Declares(topic) {
			return s.Plan.Spec.Window.Spans.From, true
		}
	}
	return spec.Source{}, false
}

// Start checks a pipeline against the schemas in files and against some values of formats without
// schemas, by topic. Then results have the fields of these schemas from the beginning. It returns
// the warnings, and as spec.Errors what would refuse the start. An inferred schema refuses nothing:
// the real one may have more.
func Start(ctx context.Context, s *localrun.Stage, topics map[string]*Topic, values map[string][][]byte) (warnings []spec.Error, err error) {
	if err := checkSpans(ctx, s, topics); err != nil {
		return nil, err
	}
	var described []preflight.Described
	for name := range s.Topics {
		if t := topics[name]; t != nil && (t.File != "" || len(t.Schemas) == 0 && len(values[name]) > 0) {
			d := preflight.Described{Name: name, Schemas: t.Schemas}
			if len(t.Schemas) == 0 {
				d.Values = values[name]
			}
			described = append(described, d)
		}
	}
	if len(described) == 0 {
		return nil, nil
	}
	slices.SortFunc(described, func(a, b preflight.Described) int { return strings.Compare(a.Name, b.Name) })
	report, err := preflight.CheckOffline(ctx, s.Plan, described)
	if err != nil {
		return nil, err
	}
	var refusals spec.Errors
	for _, f := range report.Findings {
		switch e := (spec.Error{Pos: f.Pos, Path: f.Path, Msg: f.Message}); f.Severity {
		case finding.Error:
			refusals = append(refusals, e)
		case finding.Warning:
			warnings = append(warnings, e)
		}
	}
	for _, t := range report.Topics {
		for _, schema := range t.Schemas {
			if err := s.Serde.Learn(t.Name, int(s.Topics[t.Name]), schema); err != nil && len(refusals) == 0 {
				return nil, err
			}
		}
	}
	return warnings, refusals.Err()
}

// checkSpans compares window.from with the schema file of its topic, if there is one.
func checkSpans(ctx context.Context, s *localrun.Stage, topics map[string]*Topic) error {
	of := s.Plan.Spans
	if of == nil || topics[of.Topic] == nil || topics[of.Topic].File == "" {
		return nil
	}
	var refusals spec.Errors
	for _, reader := range []*planner.Plan{of.Start, of.End} {
		report, err := preflight.CheckOffline(ctx, reader, []preflight.Described{{Name: of.Topic, Schemas: topics[of.Topic].Schemas}})
		if err != nil {
			return err
		}
		for _, f := range report.Findings {
			if f.Severity == finding.Error {
				refusals = append(refusals, spec.Error{Pos: f.Pos, Path: f.Path, Msg: f.Message})
			}
		}
	}
	return refusals.Err()
}
