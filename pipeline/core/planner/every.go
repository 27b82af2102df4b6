package planner

import (
	"fmt"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/pipeline/core/expression"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// This file compiles arguments over all elements of arrays, such as abs(wave[*]) * gain. They are
// evaluated over rows of their own, one for each element.

// Spread says which columns these rows have. A record has as many rows as its longest array has
// elements. Shorter arrays are missing in the last rows, and other values are the same in all.
type Spread struct {
	Numbers, Texts []SpreadColumn // by the slots that the arguments read
}

// SpreadColumn is where a column of a Spread comes from.
type SpreadColumn struct {
	Slot  int  // in the input of the source's other expressions
	Every bool // it holds elements, so it is among the texts
}

// slot gives a read a column of the spread. of gives its column outside.
func (s *Spread) slot(of func(expression.Read) int) func(expression.Read) int {
	return func(r expression.Read) int {
		c, columns := SpreadColumn{of(r), stream.HasEvery(r.Name)}, &s.Numbers
		if c.Slot == Absent {
			return Absent
		}
		if formOf(r.Type).InTexts() {
			columns = &s.Texts
		}
		if !slices.Contains(*columns, c) {
			*columns = append(*columns, c)
		}
		return slices.Index(*columns, c)
	}
}

// hasEvery reports whether an argument of a call reads all elements of an array.
func hasEvery(c *expression.Call) bool {
	every := func(r expression.Read) bool { return stream.HasEvery(r.Name) }
	return c != nil && (slices.ContainsFunc(c.Arg.Names(), every) || hasEvery(c.Y))
}

// refuseEvery finds [*] where one value of each record is needed.
func (p *Plan) refuseEvery() (errs spec.Errors) {
	refuse := func(at, path string) {
		if stream.HasEvery(path) {
			errs = append(errs, p.Spec.Errorf(at, "%s has several values per record, so it can be used only in an "+
				"aggregate. Choose one element, as in `%s`", path, strings.ReplaceAll(path, stream.Every, "[0]")))
		}
	}
	for i, name := range p.Spec.GroupBy {
		refuse(fmt.Sprintf("group_by[%d]", i), name)
	}
	for i, name := range p.Spec.Series {
		refuse(fmt.Sprintf("series[%d]", i), name)
	}
	for _, s := range p.Spec.Sources {
		if stream.HasEvery(s.Within) {
			errs = append(errs, p.Spec.Errorf(s.Path+".within", "[*] is not needed here, because each element of an "+
				"array on this path already becomes a separate row; write `%s`",
				strings.ReplaceAll(s.Within, stream.Every, "")))
		}
		if s.Time != nil {
			refuse(s.Path+".time.field", s.Time.Field)
		}
		for _, from := range sortedKeys(s.Map) {
			refuse(s.Path+".map."+from, from)
			refuse(s.Path+".map."+from, s.Map[from])
		}
	}
	return errs
}
