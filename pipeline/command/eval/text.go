package eval

import (
	"fmt"
	"regexp"
	"slices"

	"github.com/aggrun/aggrun/internal/report/advice"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/format/formats"
	"github.com/aggrun/aggrun/pipeline/startup/localrun"
	"github.com/aggrun/aggrun/spec"
)

// This file has the messages about input that is plain text, or that has times without a year.

// yearless matches a time as syslog writes it. Its group has the year that C and Java write after the same words.
var yearless = regexp.MustCompile(`\b(?:Jan|Feb|Mar|Apr|May|Jun|Jul|Aug|Sep|Oct|Nov|Dec) +\d\d? \d\d:\d\d:\d\d((?: [A-Z]+)? \d{4}\b)?`)

func hasYearlessTime(value []byte) bool {
	found := yearless.FindSubmatch(value)
	return found != nil && len(found[1]) == 0
}

// warnOfYears says how to give a year to the times in a sample, if a stage may need one.
func (r *run) warnOfYears(s *localrun.Stage, values [][]byte) {
	if s.Topics[r.Topic] == 0 || !r.Timestamp.IsZero() {
		return
	}
	i, _ := s.Plan.SourceOf(r.Topic)
	source := s.Plan.Sources[i]
	mayReadSyslog := source.Stamps != planner.Absent && slices.ContainsFunc(values, hasYearlessTime)
	if !mayReadSyslog && !source.TimeLacksYear() {
		return
	}
	r.Note(spec.Error{Msg: fmt.Sprintf("warning: %s: The input has times without a year. A worker takes the year from the "+
		"Kafka timestamp, which a file does not have, so they are missing if the spec reads them. Give a date within six "+
		"months of the lines, as in `--timestamp 2025-12-24` or `--timestamp now`.", s.Plan.Spec.Name)})
}

// noTimeInText is the error for a source of plain text that has no time setting.
func noTimeInText(p spec.Pipeline, source spec.Source) error {
	return spec.Errors{p.Errorf(source.Path, "the source takes its event time from Kafka timestamps, which an input file "+
		"does not have. Derive the time from the line and name that field in source.time, or give all lines the same "+
		"timestamp with `--timestamp now`")}
}

// textAdvice completes the error of an input of which nothing could be used, if it looks like plain text or line protocol.
func (r *run) textAdvice() string {
	f, _ := formats.Recognize(r.firstLines[0])
	isLine := f.Name == spec.FormatText || f.Name == spec.FormatInflux
	if !isLine || r.source.Format == f.Name || r.source.Format == spec.FormatText {
		return ""
	}
	return fmt.Sprintf(". If they are %s, write %s", f.Title, r.pipeline.Advise(advice.Set(r.source.Path+".format", string(f.Name))))
}
