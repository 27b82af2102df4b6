package spec

// This file converts an evaluated value back to a syntax tree of plain data. Each
// node has the position of what the user wrote for it. This tree is checked and
// decoded. It has one position for each value, whatever templates, references and
// comprehensions the value came from.

import (
	"slices"
	"strconv"
	"strings"

	"cuelang.org/go/cue"
	"cuelang.org/go/cue/ast"
	"cuelang.org/go/cue/token"
)

// flatten returns v as a file. A value that is not definite is reported and becomes
// _, so that it is not reported as missing too.
func flatten(v cue.Value, r *report) *ast.File {
	s := flatStruct(v, "", r)
	return &ast.File{Decls: s.Elts}
}

func flatStruct(v cue.Value, path string, r *report) *ast.StructLit {
	_, pos := places(v)
	s := &ast.StructLit{Lbrace: pos, Rbrace: pos}
	fields, err := v.Fields()
	if err != nil {
		explain(err, position(pos), r)
		return s
	}
	for fields.Next() {
		name := fields.Selector().Unquoted()
		if path == "" && name == testsField {
			continue // tests.go reads them
		}
		key, _ := places(fields.Value())
		x := flat(fields.Value(), strings.TrimPrefix(path+"."+name, "."), r)
		label := ast.NewString(name)
		label.ValuePos = key
		s.Elts = append(s.Elts, &ast.Field{Label: label, TokenPos: key, Value: x})
	}
	return s
}

func flat(v cue.Value, path string, r *report) ast.Expr {
	v, _ = v.Default()
	_, pos := places(v)
	switch v.Kind() {
	case cue.StructKind:
		return flatStruct(v, path, r)
	case cue.ListKind:
		return flatList(v, path, r)
	case cue.BottomKind:
		if err := v.Err(); err != nil && v.IncompleteKind() == cue.BottomKind {
			explain(err, position(pos), r)
		} else {
			r.add(position(pos), path, "has no concrete value, only %v, because %s", v, notSet)
		}
		return &ast.Ident{Name: "_", NamePos: pos}
	}
	if text, err := v.String(); err == nil {
		if len(text) > maxText {
			r.add(position(pos), path, "is a string of %d bytes, but the limit is %d", len(text), maxText)
			return &ast.Ident{Name: "_", NamePos: pos}
		}
		x := ast.NewString(text)
		x.ValuePos = pos
		return x
	}
	x, _ := v.Syntax(cue.Final()).(ast.Expr)
	ast.SetPos(x, pos)
	return x
}

// maxText bounds a text in bytes. Expressions have a lower bound of their own, and
// names are shorter still. Without a bound, a few words of CUE can make a text of
// any length.
const maxText = 64 << 10

func flatList(v cue.Value, path string, r *report) ast.Expr {
	_, pos := places(v)
	l := &ast.ListLit{Lbrack: pos, Rbrack: pos}
	items, err := v.List()
	if err != nil {
		explain(err, position(pos), r)
		return l
	}
	for i := 0; items.Next(); i++ {
		l.Elts = append(l.Elts, flat(items.Value(), path+"["+strconv.Itoa(i)+"]", r))
	}
	return l
}

// places returns where v's key and v itself were written. If v is a unification,
// this is the part that has the value, not one that only restricts it.
func places(v cue.Value) (key, value token.Pos) {
	if f, ok := v.Source().(*ast.Field); ok {
		return f.Label.Pos(), f.Value.Pos()
	}
	if op, parts := v.Expr(); op == cue.AndOp {
		// What an imported schema adds (see permit) and the values of tags are written nowhere.
		parts = slices.DeleteFunc(parts, func(p cue.Value) bool { return !p.Pos().IsValid() })
		single := v.IncompleteKind()&(cue.StructKind|cue.ListKind) == 0
		for _, p := range parts {
			if len(parts) == 1 || single && p.IsConcrete() {
				return places(p)
			}
		}
	}
	return v.Pos(), v.Pos()
}
