package planner

import (
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/expression"
	"github.com/aggrun/aggrun/pipeline/core/timestring"
)

// This file finds the calls of epoch from which a source derives its event time.

// TimeLacksYear reports whether the event time of a source is read with a layout that has no year.
func (s *Source) TimeLacksYear() bool {
	return slices.ContainsFunc(s.timeLayouts(), func(l *timestring.Layout) bool { return !l.HasYear() })
}

// TimeIsFromEpoch reports whether the event time of a source is a number that is computed with epoch, and therefore a Unix
// time. Any other number may be a date in digits, such as 20251217193405, to which a time zone applies.
func (s *Source) TimeIsFromEpoch() bool {
	if i := s.TimeIndex(); i < 0 || s.Derived[i].Kind != expression.Number {
		return false
	}
	return slices.ContainsFunc(s.timeSteps, func(step int) bool {
		in := s.instances[step]
		return in.lookup == nil && in.checked.ReadsStamps() // Only epoch reads them.
	})
}

// timeLayouts returns the layouts in the derived event time, and in the derived fields that it reads.
func (s *Source) timeLayouts() (layouts []*timestring.Layout) {
	i := s.TimeIndex()
	if i < 0 {
		return nil
	}
	isUsed := map[string]bool{s.Derived[i].name: true}
	s.eachValueRead(s.Derived[i].checked, func(r expression.Read) { isUsed[r.Name] = true })
	for _, field := range s.Derived {
		if isUsed[field.name] && field.tree != nil {
			layouts = append(layouts, layoutsIn(field.tree.Root())...)
		}
	}
	return layouts
}

func layoutsIn(part expression.Part) (layouts []*timestring.Layout) {
	if layout := part.Layout(); layout != nil {
		return []*timestring.Layout{layout}
	}
	for _, operand := range part.Operands() {
		layouts = append(layouts, layoutsIn(operand)...)
	}
	return layouts
}
