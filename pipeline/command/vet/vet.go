// Package vet finds the doubts and mistakes that follow from the specs and their files alone, as `aggrun vet` does.
package vet

import (
	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/format/formats"
	"github.com/aggrun/aggrun/pipeline/startup/preflight"
	"github.com/aggrun/aggrun/spec"
)

// Findings returns all warnings and notes about the plans.
func Findings(plans []*planner.Plan) (found []finding.Finding) {
	for _, p := range plans {
		found = append(found, preflight.SpecFindings(p, plans)...)
		found = append(found, preflight.StageFindings(p, plans)...)
		found = append(found, preflight.FieldWarnings(p, plans)...)
	}
	return finding.Sort(found)
}

// SchemaFiles checks that the decoders can use the Avro and Protobuf schema files that the plans' sources and
// window.from name. It returns all mistakes found, each at the position where the spec names the file.
func SchemaFiles(plans []*planner.Plan) (errs spec.Errors) {
	for _, p := range plans {
		for _, s := range p.Spec.AllSources() {
			if _, err := formats.Load(s); err != nil {
				errs = append(errs, p.Spec.Errorf(s.Path+".format.schema", "%s: %v", s.Schema.Path, err))
			}
		}
	}
	return errs
}
