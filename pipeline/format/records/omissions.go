package records

import (
	"slices"

	"github.com/aggrun/aggrun/internal/report/advice"
	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/core/planner"
)

// This file words the findings about fields that are not aggregated.

// omissionKinds has an entry for each concern. Each message takes a list of fields.
var omissionKinds = [...]struct {
	severity       finding.Severity
	title, message string
}{
	planner.Doubtful: {
		finding.Note, "More fields could be aggregated",
		"The values in %s can be read as numbers, but are not aggregated.",
	},
	planner.Missing: {
		finding.Warning, "Some numbers are not aggregated",
		"The numbers in %s are not aggregated.",
	},
	planner.Partial: {
		finding.Warning, "Some statistics cover only a part of the records",
		"The statistics for %s leave out some records or topics, whose values are of a type that is not aggregated.",
	},
}

func (s *Serde) omissionFinding(source int, o planner.Omission) finding.Finding {
	kind := omissionKinds[o.Concern]
	from := &s.plan.Spec.Sources[source]
	f := finding.New(finding.NumbersNotAggregated, kind.message, fieldList(o.Paths)).Titled(kind.title).
		Keyed(o.Concern, from.Path, words.Few(o.Paths)).With("source", from.Path, "fields", words.Few(o.Paths))
	f.Severity = kind.severity
	if o.Write.IsZero() {
		f = f.Do("No path in the spec can read them from all records, so change the producer if you need them.")
	} else {
		f = f.Do("To aggregate them, write %s.", o.Write).Advising(o.Write).With("write", o.Write.String())
		// The settings can be long, so the line in the log has them only once.
		f = f.With("advice", "To aggregate them, put the settings in the attribute write into the spec.")
	}
	if o.Renames != "" {
		f = f.Do("%s %s", f.Action, o.Renames).With("renames", o.Renames)
	}
	if o.AddsEach {
		f = f.Do("%s %s.", f.Action, planner.WhenAll).With("if_samples_of_one_sensor", "write [*]")
	}
	if o.Within != "" {
		within := s.plan.Spec.Advise(advice.Set(from.Path+".within", o.Within))
		f = f.Do("%s If each element of the array is a separate reading, write %s instead.", f.Action, within).
			With("if_each_element_is_a_reading", within.String())
	}
	if from.Time == nil && slices.Contains(o.Paths, "time") {
		eventTime := s.plan.Spec.Advise(advice.Set(from.Path+".time", "time"))
		f = f.Do("%s If field time is the event time, write %s instead.", f.Action, eventTime).
			With("if_time_is_the_event_time", eventTime.String())
	}
	return s.atSource(source, f)
}

func (s *Serde) droppedFinding(source int, paths []string) finding.Finding {
	from := s.plan.Spec.Sources[source].Path
	f := finding.New(finding.FieldsLeftOut, "The results leave out %s, because operations do not apply to strings and "+
		"booleans.", fieldList(paths)).Keyed(from, words.Few(paths)).With("source", from, "fields", words.Few(paths)).
		Do("To keep such a field, give it an aggregate, as in `aggregates: {state: last(state)}`, or set booleans in the " +
			"source to read booleans as 0 and 1. If you do not need it, list it in exclude_fields.")
	return s.atSource(source, f)
}
