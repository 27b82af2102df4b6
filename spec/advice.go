package spec

// This file remembers how the user has written each pipeline, so that advice fits the file.

import (
	"strconv"
	"strings"

	"cuelang.org/go/cue/ast"
	"cuelang.org/go/cue/literal"

	"github.com/aggrun/aggrun/internal/report/advice"
)

// Advise formats suggested edits of the pipeline for an error message, in the syntax of the file that defines it (YAML,
// JSON or CUE).
func (p Pipeline) Advise(edits ...advice.Edit) advice.Advice {
	written := make([]advice.Edit, len(edits))
	for i, e := range edits {
		e.Path = p.asWritten(e.Path)
		written[i] = e
	}
	return p.origins.file(p.path("")).Advise(written...)
}

// file describes the syntax and the short forms in which the pipeline at the given path is written. A pipeline that
// comes from no file is treated as YAML, with a mapping for its source, its window and its sink.
func (o *origins) file(pipeline string) advice.File {
	if o == nil {
		return advice.File{Form: func(path string) (bool, *advice.Entry) { return !strings.Contains(path, "."), nil }}
	}
	return advice.File{Syntax: syntaxes[kindOf(o.at[pipeline].File)], Form: func(path string) (bool, *advice.Entry) {
		short, known := o.mappings[pipeline+"."+path]
		return known && short == nil, short
	}}
}

var syntaxes = map[kind]advice.Syntax{yamlKind: advice.YAML, cueKind: advice.CUE, jsonKind: advice.JSON}

// noteMappings records the path of every mapping in x, and whether the user wrote it in a short form. It must be called
// after expand.
func (o *origins) noteMappings(path string, x ast.Expr) {
	switch x := x.(type) {
	case *ast.ListLit:
		for i, item := range x.Elts {
			o.noteMappings(path+"["+strconv.Itoa(i)+"]", item)
		}
	case *ast.StructLit:
		o.mappings[path] = nil
		for _, f := range fieldsOf(x.Elts) {
			if isExpanded(f) {
				o.mappings[path] = &advice.Entry{Key: name(f), Value: shortValue(f.Value)}
			}
			o.noteMappings(join(path, name(f)), f.Value)
		}
	}
}

// shortValue returns what the user wrote as a short form: a string for a single value, and otherwise a []string.
func shortValue(x ast.Expr) any {
	list, ok := x.(*ast.ListLit)
	if !ok {
		return stringOf(x)
	}
	var all []string
	for _, item := range list.Elts {
		all = append(all, stringOf(item))
	}
	if len(all) == 1 {
		return all[0]
	}
	return all
}

func stringOf(x ast.Expr) (text string) {
	if lit, ok := x.(*ast.BasicLit); ok {
		text, _ = literal.Unquote(lit.Value) // any other value is an error of the spec
	}
	return text
}
