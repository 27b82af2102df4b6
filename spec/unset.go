package spec

// This file names the parameters of a template that a pipeline has not set. CUE reports only where the template
// uses them.

import (
	"slices"
	"strings"

	"cuelang.org/go/cue"
)

// reportUnset adds an error for each definition without a value, such as #env, in the pipelines that have values
// which are not definite. declared has the positions of the pipelines.
func reportUnset(v cue.Value, declared map[string]Position, r *report) {
	if len(r.errs) == 0 {
		return
	}
	for name, pipeline := range entries(lookup(v, "pipelines")) {
		path := "pipelines." + name
		for label, want := range unsetIn(pipeline) {
			r.add(declared[path], join(path, label), "is not set, but the template requires it; expected %v", want)
			r.errs = slices.DeleteFunc(r.errs, func(e Error) bool {
				return strings.HasPrefix(e.Path+".", path+".") && strings.Contains(e.Msg, "unresolved disjunction")
			})
		}
	}
}

// unsetIn returns the CUE definitions in a pipeline, such as #env, that have no concrete value. It returns nil if all
// regular fields of the pipeline are concrete anyway, because then nothing needs these definitions.
func unsetIn(pipeline cue.Value) map[string]cue.Value {
	unset := map[string]cue.Value{}
	fields, err := pipeline.Fields(cue.Definitions(true))
	for err == nil && fields.Next() {
		if value, _ := fields.Value().Default(); fields.Selector().IsDefinition() && !value.IsConcrete() {
			unset[fields.Selector().String()] = value
		}
	}
	if len(unset) == 0 || pipeline.Validate(cue.Concrete(true)) == nil {
		return nil
	}
	return unset
}
