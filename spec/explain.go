package spec

// This file converts CUE's errors to ours: with the user's position, the path as it
// is written, and plain words.

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	cueerrors "cuelang.org/go/cue/errors"
	"cuelang.org/go/cue/token"
)

// explain reports the mistakes that CUE found during evaluation. Those without a
// position are reported at fallback.
func explain(err error, fallback Position, r *report) {
	all := cueerrors.Errors(cueerrors.Sanitize(cueerrors.Promote(err, "")))
	for i, e := range all {
		places := append(userPlaces(e), shared(all[i+1:], e)...)
		places = append(places, fallback)
		msg := message(e)
		for _, p := range plain {
			msg = p.cue.ReplaceAllString(msg, p.words)
		}
		path := pathOf(e.Path())
		if twoValues.MatchString(message(e)) {
			if strings.HasSuffix(path, ".password") || strings.HasSuffix(path, ".token") {
				msg = "is set to two different values"
			}
			if len(places) > 2 {
				msg += "; the other is at " + places[1].String()
			}
			msg += longFormHint(e)
		}
		r.add(places[0], path, "%s", msg)
	}
}

// longForms has the long form of each setting of a pipeline that templates commonly fill in part.
var longForms = map[string]string{
	"sink":   "`sink: {topic: %s}`",
	"source": "`source: {topics: %s}`",
	"window": "`window: {size: %s}`",
}

// shortAndLong matches CUE's message about a conflict between a string or list and a struct, in either order. One of
// its two groups captures the string or list, and the other is empty.
var shortAndLong = regexp.MustCompile(`^conflicting values (?:(["\[].*?) and \{.*|\{.*\} and (["\[].*)) \(mismatched types`)

// longFormHint says how to resolve a conflict such as that of `sink: results` with a template that sets sink.config. It
// returns "" for any other conflict.
func longFormHint(e cueerrors.Error) string {
	path := e.Path()
	if len(path) != 3 || path[0] != "pipelines" {
		return ""
	}
	form, known := longForms[path[2]]
	match := shortAndLong.FindStringSubmatch(message(e))
	if !known || match == nil {
		return ""
	}
	return ". To combine them, replace the short form with " + fmt.Sprintf(form, match[1]+match[2])
}

// plain rewrites CUE's most common messages for people who do not know CUE.
var plain = []struct {
	cue   *regexp.Regexp
	words string
}{
	{twoValues, "cannot be both $1 and $2"},
	{regexp.MustCompile(`^\d+ errors in empty disjunction.*`),
		"matches none of the values that are allowed for it elsewhere in these files"},
	{regexp.MustCompile(`^field not allowed$`), "is not a field of the definition (#...) that this is unified with"},
	{regexp.MustCompile(`^reference "(.*)" not found$`), "refers to $1, which is not defined"},
	{regexp.MustCompile(`^invalid interpolation: non-concrete value.*`), "has no concrete value, because " + notSet},
}

var twoValues = regexp.MustCompile(`^conflicting values (.*?) and (.*?)( \(mismatched types .*\))?$`)

// notSet is the hint in messages about a value that CUE cannot evaluate to concrete data.
const notSet = "a tag or a field that it depends on is not set"

// shared returns the positions that all errors with the path of header have in common. When a value fits no branch of a
// disjunction, CUE reports header, which has no position, followed by one error for each branch. Each of these includes
// the position of the value.
func shared(errs []cueerrors.Error, header cueerrors.Error) []Position {
	var common []Position
	first := true
	for _, e := range errs {
		if !slices.Equal(e.Path(), header.Path()) {
			continue
		}
		here := userPlaces(e)
		if first {
			common, first = here, false
		}
		common = slices.DeleteFunc(common, func(p Position) bool { return !slices.Contains(here, p) })
	}
	return common
}

// userPlaces returns the places from which a CUE error came, in order, each once.
func userPlaces(e cueerrors.Error) []Position {
	var places []Position
	for _, p := range cueerrors.Positions(e) {
		if pos := position(p); pos.Line > 0 && !slices.Contains(places, pos) {
			places = append(places, pos)
		}
	}
	return places
}

// position converts p. It returns the zero Position if p is not valid.
func position(p token.Pos) Position {
	if !p.IsValid() {
		return Position{}
	}
	at := p.Position()
	return Position{File: at.Filename, Line: at.Line, Column: at.Column}
}

// message returns the text of e and of its cause, without path and position.
func message(e cueerrors.Error) string {
	format, args := e.Msg()
	words := fmt.Sprintf(format, args...)
	var cause cueerrors.Error
	switch inner := errors.Unwrap(e); {
	case inner == nil:
		return words
	case errors.As(inner, &cause):
		return words + ": " + message(cause)
	default:
		return words + ": " + inner.Error()
	}
}

// pathOf joins the steps of a CUE path: pipelines.p.operations[2].
func pathOf(steps []string) string {
	var b strings.Builder
	for _, s := range steps {
		if _, err := strconv.Atoi(s); err == nil {
			b.WriteString("[" + s + "]")
			continue
		}
		if b.Len() > 0 {
			b.WriteByte('.')
		}
		if plain, err := strconv.Unquote(s); err == nil {
			s = plain
		}
		b.WriteString(s)
	}
	return b.String()
}
