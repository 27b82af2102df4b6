package planner

import (
	"fmt"
	"slices"

	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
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
	return fmt.Sprintf("%s needs format: %s, which %s does not have", name, formats, s.Spec.Path)
}

// isLabel reports whether a leaf only tells series apart or places a row in time. In these formats
// measurements are numbers, so a string of digits is none.
func (s *Source) isLabel(l stream.Leaf) bool {
	series := s.Spec.Format.Series()
	return series != nil && (l.Kind == stream.LeafQuoted || s.Spec.Format.HasOwn(l.Steps[0].Key) || slices.Contains(series, l.Steps[0].Key+stream.AllEntries))
}
