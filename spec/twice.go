package spec

// This file finds what is written twice: a key of a mapping in YAML or JSON, and a
// pipeline in two files. CUE would unify both silently, or report a conflict. The
// second one is removed from the tree, so that the rest can be checked.

import (
	"slices"
	"strings"

	"cuelang.org/go/cue/ast"
	"cuelang.org/go/cue/token"
)

// declarations returns where each pipeline and test is first declared, keyed by a path such as "pipelines.NAME". It
// sees only names that are written literally, and not those that CUE computes.
func declarations(files []file, r *report) map[string]Position {
	declared := map[string]Position{}
	for _, f := range files {
		if f.kind != cueKind {
			f.ast.Decls = once(f.ast.Decls, "", r)
		}
		for _, field := range fieldsOf(f.ast.Decls) {
			if name(field) != "pipelines" && name(field) != testsField {
				continue
			}
			for _, s := range structs(field.Value) {
				s.Elts = slices.DeleteFunc(s.Elts, func(d ast.Decl) bool {
					return elsewhere(name(field), d, declared, r)
				})
			}
		}
	}
	return declared
}

// elsewhere reports whether another file has declared the pipeline or test d. If none has,
// it records d.
func elsewhere(in string, d ast.Decl, declared map[string]Position, r *report) bool {
	field, ok := d.(*ast.Field)
	if !ok || name(field) == "" {
		return false
	}
	path, here := in+"."+name(field), position(field.Label.Pos())
	first, ok := declared[path]
	if !ok {
		declared[path] = here
		return false
	}
	if first.File == here.File {
		return false
	}
	r.extra(here, path, "is defined in two files; the other definition is at %v. Rename one of them", first)
	return true
}

// once drops the second of two fields with the same name, at any depth.
func once(decls []ast.Decl, path string, r *report) []ast.Decl {
	first := map[string]Position{}
	return slices.DeleteFunc(decls, func(d ast.Decl) bool {
		field, ok := d.(*ast.Field)
		if !ok || name(field) == "" {
			return false
		}
		here := position(field.Label.Pos())
		full := strings.TrimPrefix(path+"."+name(field), ".")
		if at, ok := first[name(field)]; ok {
			r.extra(here, full, "appears twice; the first occurrence is at %v", at)
			return true
		}
		first[name(field)] = here
		for _, s := range structs(field.Value) {
			s.Elts = once(s.Elts, full, r)
		}
		return false
	})
}

// fieldsOf returns the fields among decls.
func fieldsOf(decls []ast.Decl) []*ast.Field {
	var fields []*ast.Field
	for _, d := range decls {
		if f, ok := d.(*ast.Field); ok {
			fields = append(fields, f)
		}
	}
	return fields
}

// name returns the name of a data field. It returns "" for a definition, a hidden
// field, a pattern and a computed name.
func name(f *ast.Field) string {
	label, plain, err := ast.LabelName(f.Label)
	switch {
	case err != nil, f.Constraint != token.ILLEGAL:
		return ""
	case plain && strings.ContainsAny(label[:1], "_#"):
		return ""
	}
	return label
}

// structs returns the mappings that are written out in x: x itself, or the parts of
// a unification.
func structs(x ast.Expr) []*ast.StructLit {
	switch x := x.(type) {
	case *ast.StructLit:
		return []*ast.StructLit{x}
	case *ast.ParenExpr:
		return structs(x.X)
	case *ast.BinaryExpr:
		return append(structs(x.X), structs(x.Y)...)
	}
	return nil
}
