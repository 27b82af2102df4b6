package spec

// This file explains a tag whose value its field does not allow. CUE's own error has no position,
// since the value is in no file.

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	"cuelang.org/go/cue/ast"
	cueerrors "cuelang.org/go/cue/errors"
	"cuelang.org/go/cue/format"
)

// tagged is a field whose value is set by tags on the command line.
type tagged struct {
	tag
	given   []string // the arguments of -t that set the field, without repetitions
	allowed string   // the field's value as written in the file, which constrains the tag
}

// tagged returns the fields of the files that the given tags set.
func (in instance) tagged(given []string) (all []tagged) {
	if len(given) == 0 {
		return nil
	}
	for _, t := range in.tags() {
		own := slices.DeleteFunc(slices.Clone(given), func(g string) bool { return !t.takes(g) })
		if t.field != nil && len(own) > 0 {
			all = append(all, tagged{t, slices.Compact(own), syntaxOf(t.field.Value)})
		}
	}
	return all
}

// syntaxOf returns x on one line. For a name, it returns what the file defines it as.
func syntaxOf(x ast.Node) string {
	if name, ok := x.(*ast.Ident); ok && name.Node != nil {
		x = name.Node
	}
	text, _ := format.Node(x)
	return strings.Join(strings.Fields(string(text)), " ")
}

// explainTags reports a mistake for each field whose tags have caused err. It returns true if there was such a field.
func explainTags(err error, set []tagged, r *report) (found bool) {
	for _, t := range set {
		if want := t.want(err); want != "" {
			found = true
			r.extra(t.pos, t.path, "found -t %s, but expected %s", strings.Join(t.given, " and -t "), want)
		}
	}
	return found
}

var conflict = regexp.MustCompile(`^conflicting values (".*") and (".*")$`)

// want describes the values that the field allows, or returns "" if err does not concern it.
func (t tagged) want(err error) string {
	value := t.given[0][strings.IndexByte(t.given[0], '=')+1:]
	if _, err := strconv.ParseBool(value); t.kind == "bool" && err != nil {
		return "true or false"
	}
	if (t.kind == "int" || t.kind == "number") && !strings.ContainsAny(value, "0123456789") {
		return "a number: " + t.allowed
	}
	var choices []string
	concerned := false
	for _, e := range cueerrors.Errors(err) {
		if pathOf(e.Path()) != t.path {
			continue
		}
		concerned = true
		if m := conflict.FindStringSubmatch(message(e)); m != nil {
			choices = append(choices, slices.DeleteFunc(m[1:], func(c string) bool { return c == strconv.Quote(value) })...)
		}
	}
	switch {
	case !concerned:
		return ""
	case len(t.given) > 1:
		return "only one of them"
	case len(choices) > 0:
		slices.Sort(choices)
		return alternatives(slices.Compact(choices))
	}
	return t.allowed
}
