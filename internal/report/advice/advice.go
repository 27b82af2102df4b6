// Package advice describes the changes to a spec that a message recommends, both as data and as text that the user can
// paste. Code that gives advice builds edits with Set and Remove, and passes them to spec.Pipeline.Advise:
//
//	Set, Remove -> edits -> spec.Pipeline.Advise -> Advice -> %s in a message, and JSON in aggrun plan
//
// The text uses the syntax of the user's file and fits what the file already contains. For example, an edit of
// window.grace reads "`grace: 34s` in the window" if window is a mapping in a YAML file. It reads
// "`window: {size: "1m", grace: "34s"}` in the pipeline" if a CUE file gives only the size.
//
// Findings, errors in specs and stream.Stop errors pick up an Advice from the arguments of their message, by calling
// In. The test in cmd/aggrun/advice_test.go pastes the advice into specs and checks that it works.
package advice

import (
	"errors"
	"slices"
	"strings"
)

// Edit is a setting to write or to remove.
type Edit struct {
	Path   string `json:"path"`            // below the pipeline, such as sources[1].derive.power; see Join
	Value  any    `json:"value,omitempty"` // a string, a bool, a number or a []string; it replaces what is there
	Remove bool   `json:"remove,omitempty"`
}

// Set returns the edit that writes a value.
func Set(path string, value any) Edit { return Edit{Path: path, Value: value} }

// Remove returns the edit that removes a setting.
func Remove(path string) Edit { return Edit{Path: path, Remove: true} }

// Advice is some edits of one pipeline. Its zero value is none.
type Advice struct {
	Edits []Edit `json:"edits"`
	Lines []Line `json:"lines"` // the same, for one file
}

// Line is a text to paste, or a key to remove.
type Line struct {
	Action Action `json:"action"`
	In     string `json:"in"` // a path below the pipeline; "" is the pipeline
	Text   string `json:"text"`
}

// Action says what to do with a Line.
type Action string

// The actions.
const (
	Write   Action = "write"   // add the key and its value to the mapping, in place of that key if it is there
	Replace Action = "replace" // write the value in place of the item of a list
	Delete  Action = "remove"  // remove the key from the mapping
)

// IsZero reports whether there is no advice.
func (a Advice) IsZero() bool { return len(a.Edits) == 0 }

// String completes a sentence that ends in "write", or in "remove" if there is nothing to write. A message that
// has both names the removal itself.
func (a Advice) String() string {
	lines := slices.DeleteFunc(slices.Clone(a.Lines), func(l Line) bool { return l.Action == Delete })
	if len(lines) == 0 {
		lines = a.Lines
	}
	var b strings.Builder
	for i, l := range lines {
		b.WriteString("`" + l.Text + "`")
		switch {
		case i+1 == len(lines):
			b.WriteString(" " + l.place())
		case lines[i+1].In == l.In:
			b.WriteString(" and ")
		default:
			b.WriteString(" " + l.place() + ", and ")
		}
	}
	return b.String()
}

func (l Line) place() string {
	name := l.In
	switch name {
	case "":
		name = "the pipeline"
	case "source", "window", "sink":
		name = "the " + name
	}
	switch l.Action {
	case Delete:
		return "from " + name
	case Replace:
		return "in place of " + name
	}
	return "in " + name
}

// In returns the first advice among the arguments of a message, or in an error among them.
func In(args ...any) Advice {
	for _, arg := range args {
		a, _ := arg.(Advice)
		var carrier interface{ Advice() Advice }
		if err, ok := arg.(error); ok && errors.As(err, &carrier) {
			a = carrier.Advice()
		}
		if !a.IsZero() {
			return a
		}
	}
	return Advice{}
}

// Attach returns an error that reads as err does, and in which In finds a.
func Attach(err error, a Advice) error {
	if a.IsZero() {
		return err
	}
	return &advised{err, a}
}

type advised struct {
	error
	advice Advice
}

func (e *advised) Unwrap() error  { return e.error }
func (e *advised) Advice() Advice { return e.advice }
