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
				r.extra(d.pos, "", "no file declares the tag of -t %s, and %s is not set: want -t %s", given, d.name, meant)
				break
			}
		}
	}
	return unused
}

// tag is a declaration: @tag(name) on a field, or a word of @if.
type tag struct {
	name   string
	shorts []string // the bare words that set it
	pos    Position
	field  *ast.Field // nil for @if
	path   string     // of field
	kind   string     // of its values: int, number or bool; "" or string for strings
}

// takes reports whether a given tag, "name=value" or a bare word, sets t.
func (t tag) takes(given string) bool {
	if name, _, valued := strings.Cut(given, "="); valued {
		return t.field != nil && name == t.name
	}
	return slices.Contains(t.shorts, given)
}

// meantBy returns how to set t, if a given tag that no file declares seems to be meant for it.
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

// tags returns the declarations in the files.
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

// tagsOf returns what an attribute declares. It is that of the last of fields, or of a file.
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
