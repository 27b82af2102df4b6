package spec

import (
	"strings"

	"cuelang.org/go/cue/ast"
	"cuelang.org/go/cue/token"
)

// This file writes out the short forms. It works on the tree after evaluation, so a
// value behind a name (window: _usual) or from a template may be short too. CUE has
// unified the values as they were written.

// shorthand is a rule for the values at path. If into is set, a value that is not a
// mapping stands for a mapping with into as its only field. If into is "", a value
// that is not a list stands for a list with that item.
type shorthand struct {
	path, into string
	list       bool   // into holds a list; the short form is a list or its only item
	same       bool   // the short form is a name or a list of names, and stands for a mapping of each name to itself
	want       string // describes the short form in messages
}

// A path with source also applies to the items of sources. An outer short form must
// come before those inside it.
var shorthands = []shorthand{
	{path: "pipelines.*.source", into: "topics", list: true, want: "a topic, a list of topics"},
	{path: "pipelines.*.source.time", into: "field", want: "the name of a field"},
	{path: "pipelines.*.source.format", into: "type", want: "the name of a format"},
	{path: "pipelines.*.source.unique", into: "by", list: true, want: "the name of a field, a list of names"},
	{path: "pipelines.*.source.unique.by", list: true, want: "the name of a field"},
	{path: "pipelines.*.source.lookup.*.key", same: true, list: true, want: "the name of a column, a list of names"},
	{path: "pipelines.*.source.topics", list: true, want: "a topic"},
	{path: "pipelines.*.source.exclude", list: true, want: "a topic"},
	{path: "pipelines.*.source.expect", list: true, want: "a condition"},
	{path: "pipelines.*.source.dismiss", list: true, want: "the position of a record"},
	{path: "pipelines.*.source.fields", list: true, want: "a field"},
	{path: "pipelines.*.source.exclude_fields", list: true, want: "a field"},
	{path: "pipelines.*.source.missing", into: "*", list: true, want: "a number, a list of numbers"},
	{path: "pipelines.*.source.missing.*", list: true, want: "a number"},
	{path: "pipelines.*.group_by", list: true, want: "the name of a field"},
	{path: "pipelines.*.without", list: true, want: "the name of a field"},
	{path: "pipelines.*.rollups", list: true, want: "a window size"},
	{path: "pipelines.*.series", list: true, want: "the name of a field"},
	{path: "pipelines.*.operations", list: true, want: "an operation"},
	{path: "pipelines.*.top.per", list: true, want: "the name of a field"},
	{path: "pipelines.*.window", into: "size", want: "a duration such as 10s"},
	{path: "pipelines.*.window.from", into: "topic", want: "a topic"},
	{path: "pipelines.*.window.from.format", into: "type", want: "the name of a format"},
	{path: "pipelines.*.window.start", into: "field", want: "the name of a field"},
	{path: "pipelines.*.window.end", into: "field", want: "the name of a field"},
	{path: "pipelines.*.window.keep", list: true, want: "the name of a field"},
	{path: "pipelines.*.sink", into: "topic", want: "a topic"},
	{path: "pipelines.*.updates", into: "every", want: "a duration such as 1m"},
	{path: "pipelines.*.export", into: "table", want: "the name of a table"},
	{path: "registries.*", into: "url", want: "a URL"},
	{path: "kafka.brokers", list: true, want: "a broker"},
}

// expand replaces every short form in f with its long form.
func expand(f *ast.File) {
	for _, s := range shorthands {
		s.apply(f.Decls, strings.Split(s.path, "."))
	}
}

// apply expands the short forms below decls. steps is the part of the rule's path that remains to be followed, in which
// * matches any field.
func (s shorthand) apply(decls []ast.Decl, steps []string) {
	for _, f := range fieldsOf(decls) {
		items, isList := f.Value.(*ast.ListLit)
		switch {
		case steps[0] == "source" && name(f) == "sources" && isList:
			for i := range items.Elts {
				s.value(&items.Elts[i], steps[1:])
			}
		case steps[0] == "*" || steps[0] == name(f):
			s.value(&f.Value, steps[1:])
		}
	}
}

// value expands the short forms that steps lead to from x. If no steps remain, it replaces x itself with its long form.
func (s shorthand) value(x *ast.Expr, steps []string) {
	if len(steps) == 0 {
		*x = s.long(*x)
		return
	}
	for _, inner := range structs(*x) {
		s.apply(inner.Elts, steps)
	}
}

// long returns the long form of x, or x itself if it is not a short form. Every new node has the position of x.
func (s shorthand) long(x ast.Expr) ast.Expr {
	pos := x.Pos()
	short := x
	switch x := x.(type) {
	case *ast.StructLit, *ast.Ident:
		return x
	case *ast.ListLit:
		if !s.list {
			return x
		}
	case *ast.BasicLit:
		if x.Kind == token.NULL {
			return x
		}
	}
	if _, isList := x.(*ast.ListLit); s.list && !isList {
		x = &ast.ListLit{Lbrack: pos, Elts: []ast.Expr{x}, Rbrack: pos}
	}
	if s.same {
		return toThemselves(x.(*ast.ListLit), short)
	}
	if s.into == "" {
		return x
	}
	label := ast.NewStringLabel(s.into)
	ast.SetPos(label, pos)
	return &ast.StructLit{Lbrace: pos, Rbrace: pos, Elts: []ast.Decl{&ast.Field{Label: label, TokenPos: pos, Value: x}}}
}

// toThemselves returns a mapping of each name to itself. If an item is not a string, it returns otherwise.
func toThemselves(names *ast.ListLit, otherwise ast.Expr) ast.Expr {
	mapping := &ast.StructLit{Lbrace: names.Pos(), Rbrace: names.Pos()}
	for _, item := range names.Elts {
		text, ok := item.(*ast.BasicLit)
		if !ok || text.Kind != token.STRING {
			return otherwise
		}
		label := *text
		mapping.Elts = append(mapping.Elts, &ast.Field{Label: &label, TokenPos: text.Pos(), Value: text})
	}
	return mapping
}

// isExpanded reports whether long has made a field. The labels of all others are strings: see flatStruct.
func isExpanded(f *ast.Field) bool {
	_, is := f.Label.(*ast.Ident)
	return is
}
