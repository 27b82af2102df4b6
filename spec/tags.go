package spec

// This file compares the given tags with those that files declare. CUE refuses a
// tag that an instance does not declare. Here there are many instances, and one
// that declares the tag is enough.

import (
	"regexp"
	"slices"
	"strings"

	"cuelang.org/go/cue/ast"
)

// checkTags returns the given tags that no file declares. These are not an error, because one command line may serve
// all folders of a repository. It does report a tag that looks like a misspelling of a declared tag that is not set,
// because the default of that tag would be deployed by mistake.
func checkTags(files []file, tags []string, r *report) (unused []string) {
	if len(tags) == 0 || r.torn {
		return nil
	}
	declared := instance(files).tags()
	var unset []tag
	for _, d := range declared {
		isSet := func(other tag) bool { return other.name == d.name && slices.ContainsFunc(tags, other.takes) }
		if !slices.ContainsFunc(declared, isSet) {
			unset = append(unset, d)
		}
	}
	for _, given := range tags {
		if declares(declared, given) {
			continue
		}
		unused = append(unused, given)
		for _, d := range unset {
			if meant := d.meantBy(given); meant != "" {
				r.extra(d.pos, "", "no file declares the tag in -t %s, and the tag %s is not set; did you mean -t %s?",
					given, d.name, meant)
				break
			}
		}
	}
	return unused
}

// tag is a CUE tag that a file declares, and that the user can set with -t. It comes from @tag(name) on a field, or
// from a name in the condition of an @if.
type tag struct {
	name   string
	shorts []string // the words that set the tag without "name=", as in -t prod
	pos    Position
	field  *ast.Field // the field that the tag sets, or nil for a tag of an @if
	path   string     // the path of that field, with its labels joined by dots
	kind   string     // the type of the tag's values: int, number, bool or string; "" also means string
}

// takes reports whether a given tag, "name=value" or a bare word, sets t.
func (t tag) takes(given string) bool {
	if name, _, valued := strings.Cut(given, "="); valued {
		return t.field != nil && name == t.name
	}
	return slices.Contains(t.shorts, given)
}

// meantBy suggests a correction for a given tag that no file declares. If the user seems to have meant t, it returns
// the argument of -t that sets t, and otherwise "".
func (t tag) meantBy(given string) string {
	name, value, valued := strings.Cut(given, "=")
	near := Suggest(name, []string{t.name}) != "" || Suggest(t.name, []string{name}) != ""
	switch {
	case t.field == nil && (near || value == t.name):
		return t.name
	case t.field == nil:
		return ""
	case near && valued:
		return t.name + "=" + value
	case near:
		return t.name + "=VALUE"
	case !valued && len(t.shorts) > 0:
		return strings.Join(t.shorts, " or -t ")
	case !valued && strings.Contains(syntaxOf(t.field.Value), `"`+name+`"`):
		return t.name + "=" + name
	}
	return ""
}

func declares(declared []tag, given string) bool {
	return slices.ContainsFunc(declared, func(t tag) bool { return t.takes(given) })
}

// own returns those of the given tags that the files declare.
func (in instance) own(given []string) []string {
	if len(given) == 0 {
		return nil
	}
	declared := in.tags()
	return slices.DeleteFunc(slices.Clone(given), func(t string) bool { return !declares(declared, t) })
}

var word = regexp.MustCompile(`[A-Za-z_][A-Za-z0-9_]*`)

// tags returns all tags that the CUE files of the instance declare.
func (in instance) tags() (all []tag) {
	var fields []*ast.Field // those around the node that is visited
	enter := func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.Field:
			fields = append(fields, n)
		case *ast.Attribute:
			all = append(all, tagsOf(n, fields)...)
		}
		return true
	}
	leave := func(n ast.Node) {
		if _, ok := n.(*ast.Field); ok {
			fields = fields[:len(fields)-1]
		}
	}
	for _, f := range in {
		if f.kind == cueKind {
			ast.Walk(f.ast, enter, leave)
		}
	}
	return all
}

// tagsOf returns the tags that an attribute declares. fields are the fields that enclose the attribute, outermost
// first, so the attribute belongs to the last one. An attribute of the file itself has none.
func tagsOf(a *ast.Attribute, fields []*ast.Field) (all []tag) {
	switch key, body := a.Split(); {
	case key == "if":
		for _, name := range word.FindAllString(body, -1) {
			all = append(all, tag{name: name, shorts: []string{name}, pos: position(a.Pos())})
		}
	case key == "tag" && len(fields) > 0:
		var steps []string
		for _, f := range fields {
			label, _, _ := ast.LabelName(f.Label)
			steps = append(steps, label)
		}
		field := fields[len(fields)-1]
		shorts := strings.FieldsFunc(option(body, "short"), func(c rune) bool { return c == '|' })
		all = append(all, tag{
			name: word.FindString(body), shorts: shorts, kind: option(body, "type"),
			pos: position(field.Value.Pos()), field: field, path: strings.Join(steps, "."),
		})
	}
	return all
}

// option returns the value of key=value in the body of an attribute.
func option(body, key string) string {
	_, value, _ := strings.Cut(body, key+"=")
	value, _, _ = strings.Cut(value, ",")
	return strings.TrimSpace(value)
}
