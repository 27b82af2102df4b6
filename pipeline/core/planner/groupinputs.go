package planner

import (
	"github.com/aggrun/aggrun/pipeline/core/expression"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// GroupInputs returns all that decides the group of a source's rows. Rows that agree in these fields are in one group.
func (p *Plan) GroupInputs(source int) (fields []stream.GroupInput) {
	s := p.Sources[source]
	for _, g := range p.GroupByColumns(s) {
		switch derived := s.instance(g.derived); {
		case derived != nil:
			s.eachRead(derived.checked, func(r expression.Read) {
				if _, isDerived := s.find(r.Name); !isDerived {
					fields = append(fields, stream.GroupInput{Path: r.Name, Form: stream.Key})
				}
			})
		case g.Kind == GroupTopic:
			fields = append(fields, stream.GroupInput{Path: metaTopic})
		case g.Kind == GroupPartition:
			fields = append(fields, stream.GroupInput{Path: metaPartition})
		case g.entries:
			fields = append(fields, stream.GroupInput{Path: g.path, Form: stream.Entries, Without: g.Without})
		case g.path != "":
			fields = append(fields, stream.GroupInput{Path: g.path, Form: stream.Key})
		}
	}
	return fields
}
