package planner

import "github.com/aggrun/aggrun/pipeline/core/stream"

// Selection says which fields of schemas have operations.
type Selection struct {
	Taken []string // paths, and the names of derived fields
	Left  []string // what to write in fields for numbers that are not taken
}

// Selection compares a source with some schemas. Of a source with fields, Left has only what its
// globs reach, unless nothing is taken.
func (p *Plan) Selection(source int, schemas ...Numbers) (sel Selection) {
	c := p.NewCoverage(source)
	for _, schema := range schemas {
		if s, ok := schema.(interface{ Leaves([]byte) []stream.Leaf }); ok {
			c.Add(s.Leaves(nil), schema)
		}
	}
	for _, at := range c.news {
		if c.concern(at) != noConcern {
			sel.Left = append(sel.Left, c.adviseSingly(c.noAdditions(), []*place{at}).fields...)
		}
	}
	return Selection{p.Taken(source, schemas...), once(sel.Left)}
}

// Taken returns the names of a source's derived fields that have operations, and the paths of those
// of some schemas.
func (p *Plan) Taken(source int, schemas ...Numbers) (paths []string) {
	for _, f := range p.Sources[source].fields {
		paths = append(paths, f.Name)
	}
	for _, schema := range schemas {
		taken, _ := p.Take(source, schema) // whoever reads records reports the error
		for _, f := range taken {
			paths = append(paths, f.Path)
		}
	}
	return once(paths)
}

// once removes what comes again, and keeps the order.
func once(names []string) (each []string) {
	met := map[string]bool{}
	for _, name := range names {
		if !met[name] {
			each = append(each, name)
		}
		met[name] = true
	}
	return each
}
