package planner

import (
	"fmt"
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// This file has what is special about formats with series. Their decoders fill $measurement and $time
// like any field.

// lacks says what is wrong with one of these names in a source that does not have it, or else returns "".
func (s *Source) lacks(name string) string {
	formats := map[string]string{spec.Measurement: "influx", spec.OwnTime: "influx or otlp"}[name]
	if formats == "" || s.Spec.Format.HasOwn(name) {
		return ""
	}
	return fmt.Sprintf("%s is available only in the %s format, which %s does not use", name, formats, s.Spec.Path)
}

// isLabel reports whether a leaf only tells series apart or places a row in time. In these formats
// measurements are numbers, so a string of digits is none.
func (s *Source) isLabel(l stream.Leaf) bool {
	series, name := s.Spec.Format.Series(), l.Steps[0].Key
	return series != nil && (l.Kind == stream.LeafQuoted || s.Spec.Format.HasOwn(name) || s.isExtra(name) || slices.Contains(series, name+stream.AllEntries))
}

// isExtra reports whether a field only describes its row, and the source does not ask for its operations.
func (s *Source) isExtra(path string) bool { return s.Spec.Format.HasExtra(path) && !s.lists(path) }
