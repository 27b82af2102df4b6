package eval

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/aggrun/aggrun/internal/files/jsonlines"
	"github.com/aggrun/aggrun/internal/files/textfile"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/windows/spans"
	"github.com/aggrun/aggrun/pipeline/startup/localrun"
	"github.com/aggrun/aggrun/pipeline/startup/localrun/producer"
	"github.com/aggrun/aggrun/pipeline/status"
	"github.com/aggrun/aggrun/spec"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file reads the file of --spans, which stands for the topic of window.from. All of it is read first.

// adaptSpans lets plans read their spans as the JSON that the lines are, unless their format has no schemas.
func adaptSpans(plans []*planner.Plan) (adapted []*planner.Plan, err error) {
	for _, p := range plans {
		if s := p.Spec.Window.Spans; s != nil && !s.From.Format.Schemaless() {
			changed := p.Spec
			changed.Window.Spans = new(*s)
			changed.Window.Spans.From.Format, changed.Window.Spans.From.Schema = spec.FormatJSON, nil
			if p, err = planner.Compile(changed, planner.Options{}); err != nil {
				return nil, err
			}
		}
		adapted = append(adapted, p)
	}
	return adapted, nil
}

// readSpans gives the stages that have a window.from their spans.
func (r *run) readSpans() error {
	stages := slices.DeleteFunc(slices.Clone(r.rig.Stages), func(s *localrun.Stage) bool { return s.Plan.Spec.Window.Spans == nil })
	switch {
	case len(stages) == 0 && r.Spans != nil:
		return fmt.Errorf("--spans: no pipeline that reads %s uses window.from", r.Topic)
	case len(stages) == 0:
		return nil
	}
	from := stages[0].Plan.Spec.Window.Spans
	if r.Spans == nil {
		return spec.Errors{stages[0].Plan.Spec.Errorf("window.from", "the windows are declared by topic %s; "+
			"use --spans to pass a file with the records of that topic", from.Topic())}
	}
	if slices.ContainsFunc(stages, func(s *localrun.Stage) bool { return !s.Declares(from.Topic()) }) {
		return errors.New("the pipelines read their spans from different topics; choose one pipeline with --only")
	}
	records, lines, err := r.spanRecords(from.From)
	for _, s := range stages {
		var entries []spans.Entry
		if err == nil {
			entries, err = s.DeclareAll(records)
		}
		r.noteSpans(s, entries, lines)
	}
	return err
}

func (r *run) spanRecords(from spec.Source) (records []*kgo.Record, lines []int, _ error) {
	text, err := textfile.Open(r.Spans, "")
	if err != nil {
		return nil, nil, spec.Errors{r.spanError(1, err.Error())}
	}
	p, _ := producer.New(r.rig.Registry, "") // only a folder can be wrong
	writer, err := p.Topic(from.Topics[0], from)
	for values := jsonlines.NewReader(text.Reader); err == nil; {
		var value []byte
		var line int
		if value, line, err = nextValue(values, from); errors.Is(err, io.EOF) {
			return records, lines, nil
		}
		record := &kgo.Record{Topic: from.Topics[0], Offset: int64(len(records)), Timestamp: time.Unix(0, 0)}
		if err == nil {
			record.Value, err = appendValue([]byte{}, value, writer, from)
		}
		if err != nil {
			return nil, nil, spec.Errors{r.spanError(line, err.Error())}
		}
		records, lines = append(records, record), append(lines, line)
	}
	return nil, nil, err
}

// noteSpans names the first lines whose spans do not count.
func (r *run) noteSpans(s *localrun.Stage, entries []spans.Entry, lines []int) {
	lost := slices.DeleteFunc(entries, func(e spans.Entry) bool { return !e.Outcome.Lost() })
	for _, e := range lost[:min(len(lost), mostNamed)] {
		r.Note(r.spanError(lines[e.Offset], "in pipeline "+s.Plan.Spec.Name+", "+status.ExplainSpan(e).String()))
	}
	if len(lost) > mostNamed {
		r.Note(spec.Error{Msg: fmt.Sprintf("%s: %d spans in total have no result", s.Plan.Spec.Name, len(lost))})
	}
}

func (r *run) spanError(line int, message string) spec.Error {
	return spec.Error{Pos: spec.Position{File: fmt.Sprintf("%s:%d", r.SpansName, line)}, Msg: message}
}
