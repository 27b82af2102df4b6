package spec

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/internal/report/advice"
	"github.com/aggrun/aggrun/internal/report/mistake"
)

// Position is a location in a spec file.
type Position struct {
	// File is the name of the file, starting with the path that was given to [Load].
	File string
	// Line and Column count from 1, and columns count bytes. A Line of 0 refers to the file as a whole.
	Line, Column int
}

// String returns "file:line:col", or only the file name if Line is 0.
func (p Position) String() string {
	if p.Line == 0 {
		return p.File
	}
	return fmt.Sprintf("%s:%d:%d", p.File, p.Line, p.Column)
}

// Error describes one mistake in a spec.
type Error struct {
	// Pos is where the mistake is. It is zero if the mistake belongs to no file.
	Pos Position
	// Path is the path of the value in the spec, such as "pipelines.wind.window.size". It is empty if the mistake
	// belongs to no value, as with a syntax error.
	Path string
	// Msg says what is wrong, what was found and what is allowed.
	Msg string

	// Source is the line of the file at Pos if the mistake is inside a value, such as an expression. Otherwise it is
	// empty.
	Source string
	// Text is set if the value is not written literally, but computed, for example by a CUE template. It is the line of
	// the computed value that has the mistake, and Source is then the line that computes the value.
	Text string
	// Offset is the byte offset of the mistake in Text.
	Offset int

	advice  *advice.Advice // a pointer, so that errors can be compared
	mistake mistake.Mistake
}

// Mistake returns the kind and the subject of e.
func (e Error) Mistake() mistake.Mistake { return e.mistake }

// About returns e with a kind and a subject.
func (e Error) About(kind mistake.Kind, subject string) Error {
	e.mistake = mistake.Mistake{Kind: kind, Subject: subject}
	return e
}

// Advice returns the edits that Msg suggests, if any, as data.
func (e Error) Advice() advice.Advice {
	if e.advice == nil {
		return advice.Advice{}
	}
	return *e.advice
}

// errorf returns an Error with a formatted message. If one of args is an advice.Advice, the Error keeps it as data too.
func errorf(pos Position, path, format string, args ...any) Error {
	e := Error{Pos: pos, Path: path, Msg: fmt.Sprintf(format, args...)}
	if a := advice.In(args...); !a.IsZero() {
		e.advice = &a
	}
	return e
}

// Error returns "file:line:col: path: message". For a mistake inside a value, it adds the offending line with a caret
// under the mistake.
func (e Error) Error() string {
	switch {
	case e.Text != "" && e.Source != "":
		return e.head() + "\n" + cut(e.Source, e.Pos.Column-1).line + "\n" + cut(e.Text, e.Offset).String()
	case e.Text != "":
		return e.head() + "\n" + cut(e.Text, e.Offset).String()
	case e.Source != "":
		return e.head() + "\n" + cut(e.Source, e.Pos.Column-1).String()
	}
	return e.head()
}

func (e Error) head() string {
	var b strings.Builder
	if e.Pos.File != "" {
		b.WriteString(e.Pos.String() + ": ")
	}
	if e.Path != "" {
		b.WriteString(e.Path + ": ")
	}
	return b.String() + e.Msg
}

// Errors lists all mistakes that were found. It is the type of the errors that [Load], [LoadYAML] and pipeline.Compile
// return, so errors.As gives access to the individual mistakes.
type Errors []Error

// Error returns the texts of all mistakes, separated by newlines.
func (es Errors) Error() string {
	lines := make([]string, len(es))
	for i, e := range es {
		lines[i] = e.Error()
	}
	return strings.Join(lines, "\n")
}

// Sort sorts es in place by file, line, column, path and message, and removes duplicates. Use the returned slice, which
// may be shorter.
func (es Errors) Sort() Errors {
	slices.SortFunc(es, func(a, b Error) int {
		return cmp.Or(
			cmp.Compare(a.Pos.File, b.Pos.File),
			cmp.Compare(a.Pos.Line, b.Pos.Line),
			cmp.Compare(a.Pos.Column, b.Pos.Column),
			cmp.Compare(a.Path, b.Path),
			cmp.Compare(a.Msg, b.Msg))
	})
	return slices.CompactFunc(es, func(a, b Error) bool {
		a.advice = b.advice // ignore the pointers: equal messages have equal advice
		return a == b
	})
}

// Err returns es, sorted as by [Errors.Sort], as an error. It returns nil if es is empty.
func (es Errors) Err() error {
	if len(es) == 0 {
		return nil
	}
	return es.Sort()
}
