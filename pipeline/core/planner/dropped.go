package planner

import (
	"slices"
	"strings"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// This file finds the strings and booleans that downsampling drops. If sink.fields keeps the names of the source's
// fields, results look like the source's records, so a user expects all fields to be there.

// noteDropped is called for each leaf that is not aggregated.
func (c *Coverage) noteDropped(at *place, l stream.Leaf) {
	keepsNames := c.plan.Spec.Sink.Fields == "{field}"
	hasFields := c.source.Spec.Format != spec.FormatOTLP // Its strings only describe the metric.
	kinds := []stream.LeafKind{stream.LeafWord, stream.LeafString, stream.LeafQuoted, stream.LeafBoolean}
	if !keepsNames || !hasFields || at.maybeDropped || !slices.Contains(kinds, l.Kind) {
		return
	}
	at.maybeDropped = true
	l.Steps = slices.Clone(l.Steps)
	c.dropped = append(c.dropped, l)
}

// Dropped returns the paths of the strings and booleans that results lack, and that were not returned before.
func (c *Coverage) Dropped() (paths []string) {
	for _, l := range c.dropped {
		selected, _ := c.reach(l)
		if selected && !c.isAccountedFor(l) {
			paths = append(paths, l.First())
		}
	}
	c.dropped = nil
	if len(paths) == 0 || c.toldDropped == maxTold {
		return nil
	}
	c.toldDropped++
	return paths
}

// isAccountedFor reports whether a leaf is a tag, or the spec uses it or leaves it out on purpose.
func (c *Coverage) isAccountedFor(l stream.Leaf) bool {
	s := c.source
	name := l.Name()
	// Line protocol shows each tag twice: in the object tags, and beside the fields.
	isTag := s.Spec.Format == spec.FormatInflux && c.byName["tags."+name] != nil
	isGrouped := slices.ContainsFunc(c.labels, func(object string) bool { return strings.HasPrefix(name, object) })
	isUsed := c.uses[name] || c.listed[name] || c.byName[name].taken || s.used(l.First())
	isExcluded := s.excludesWithin(l.First()) || slices.Contains(c.plan.Spec.Without, name)
	return isTag || s.isLabel(l) || isGrouped || isUsed || isExcluded
}
