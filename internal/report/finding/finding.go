// Package finding defines the errors, warnings and notes that checks report about a pipeline. At startup, a worker logs
// each Finding or refuses to start because of it. The command `aggrun plan` prints the same findings before a deploy.
//
// Every Finding has a Code from one table, which also gives its default severity and is the source of
// docs/reference/findings.md. The rows of the table are in several files: startup.go has the findings about a spec and
// its cluster, changes.go those about a change to a spec, and series.go those about counters and gauges. The others
// have the problems of a running pipeline, which package problems keeps.
//
// Users name codes in --allow, so a released code changes its name or its meaning only with an upgrade step in the changelog.
package finding

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/aggrun/aggrun/internal/report/advice"
	"github.com/aggrun/aggrun/spec"
)

// Severity says how much a finding matters. A larger one matters more.
type Severity int

// The severities.
const (
	Note    Severity = iota // worth knowing; never fails a plan
	Warning                 // the deploy works, but perhaps not as intended
	Error                   // the deploy is refused, or loses or duplicates results
)

// String returns note, warning or error.
func (s Severity) String() string { return [...]string{"note", "warning", "error"}[s] }

// Finding is one thing that a check has found.
type Finding struct {
	Code     Code
	Severity Severity
	Pipeline string        // "" if it concerns no single pipeline
	Topic    string        // "" if it concerns no single topic
	Pos      spec.Position // zero if no place in a spec is the cause
	Path     string        // of the value at Pos, such as pipelines.dome.window
	Message  string        // what is wrong and what to do; complete without Attrs
	Attrs    []any         // keys and values for the log, as slog takes them
	Advice   advice.Advice // the edits that Message names, if any; see Advising

	// The following fields are optional. A running pipeline sets them so that the page can lay them out; see problem.go.
	Title         string // replaces the title of the code
	Part          string // the partition, field or other part that is affected
	Action        string // what to do, if Message does not say it
	Command       string // a shell command that Action refers to
	SharedCommand bool   // see RunForAll
	Itemized      bool   // see Itemize
	PastMessage   string // see Afterwards
	Cause         string // see CausedBy

	Inspects bool    // see Inspecting
	quotes   []quote // see Quoting

	// AlwaysNews keeps `aggrun plan` from turning a warning into a note because the spec has not changed.
	AlwaysNews bool

	// Key tells a finding from others with its code and topic. It is the same whenever the same thing is
	// found, also at another time or in another version of the spec, while Message may then have other details.
	Key string
}

// New returns a finding with the usual severity of its code. Its key is its message, and it has the advice among args.
func New(code Code, format string, args ...any) Finding {
	message := fmt.Sprintf(format, args...)
	return Finding{Code: code, Severity: code.Severity(), Message: message, Key: message}.Advising(advice.In(args...))
}

// FromError returns a finding with the place and the message of an error in a spec.
func FromError(code Code, e spec.Error) Finding {
	f := Finding{Code: code, Severity: code.Severity(), Pos: e.Pos, Path: e.Path, Message: e.Msg, Key: e.Msg}
	return f.Advising(e.Advice()).QuotingError(e)
}

// At returns f as a finding of the pipeline p, at a path below it such as "sink.topic".
func (f Finding) At(p spec.Pipeline, path string) Finding {
	e := p.Errorf(path, "")
	f.Pipeline, f.Pos, f.Path = p.Name, e.Pos, e.Path
	return f
}

// On returns f as a finding about a topic.
func (f Finding) On(topic string) Finding {
	f.Topic = topic
	return f
}

// Keyed returns f with a key that is made of some values, for a message with details that come and go.
// Without any, there is one such finding for each code and topic.
func (f Finding) Keyed(parts ...any) Finding {
	f.Key = fmt.Sprintln(parts...)
	return f
}

// Same reports whether f and other have found the same thing.
func (f Finding) Same(other Finding) bool {
	return f.Code == other.Code && f.Topic == other.Topic && f.Key == other.Key
}

// With returns f with more keys and values for the log.
func (f Finding) With(attrs ...any) Finding {
	f.Attrs = slices.Concat(f.Attrs, attrs)
	return f
}

// String returns "file:line:col: severity[code]: message".
func (f Finding) String() string {
	text := fmt.Sprintf("%s[%s]: %s", f.Severity, f.Code, f.Text())
	if f.Pos.File == "" {
		return text
	}
	return f.Pos.String() + ": " + text
}

// Sort puts the most severe findings first, orders the rest by place, and drops repetitions.
func Sort(all []Finding) []Finding {
	slices.SortStableFunc(all, compare)
	return slices.CompactFunc(all, func(a, b Finding) bool { return compare(a, b) == 0 })
}

func compare(a, b Finding) int {
	return cmp.Or(
		cmp.Compare(b.Severity, a.Severity),
		cmp.Compare(a.Pos.File, b.Pos.File),
		cmp.Compare(a.Pos.Line, b.Pos.Line),
		cmp.Compare(a.Pos.Column, b.Pos.Column),
		cmp.Compare(a.Pipeline, b.Pipeline),
		cmp.Compare(a.Code, b.Code),
		cmp.Compare(a.Topic, b.Topic),
		cmp.Compare(a.Message, b.Message))
}
