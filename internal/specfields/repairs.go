package specfields

import (
	"slices"

	"github.com/aggrun/aggrun/spec"
)

// This file says with which settings a script may run the backfills that an audit prints. A setting is safe if computing a
// window again under it can only add the records that were missing, even if more late records arrive, or a lookup table is
// edited, between the audit and the backfill. A row that has no decision is not safe, so a new feature cannot do harm because
// somebody forgot the audit.

// safe says that every value of a row is safe.
func (r row[T]) safe() row[T] { return r.safeIf(func(T) bool { return true }) }

// safeIf says that the values of a row are safe if a predicate holds.
func (r row[T]) safeIf(holds func(T) bool) row[T] {
	r.isSafe = holds
	return r
}

func (r row[T]) allows(of T) bool { return r.isSafe != nil && r.isSafe(of) }

// allowsAll reports whether a row of a source allows each source of a pipeline.
func allowsAll(r row[spec.Source], p spec.Pipeline) bool {
	return !slices.ContainsFunc(p.Sources, func(s spec.Source) bool { return !r.allows(s) })
}

// withoutDatedLookups leaves out the lookups that have since. They are safe, because a new row applies only from its date.
func withoutDatedLookups(p spec.Pipeline) spec.Pipeline {
	p.Sources = slices.Clone(p.Sources)
	for i, s := range p.Sources {
		p.Sources[i].Lookups = slices.DeleteFunc(slices.Clone(s.Lookups), func(l spec.Lookup) bool { return l.Since != "" })
	}
	return p
}

// UnsafeToRepair returns the settings that a pipeline has, and that are not known to be safe, as in "window.empty: true".
func UnsafeToRepair(p spec.Pipeline) (settings []string) {
	p = withoutDatedLookups(p)
	for _, r := range table {
		if r.allows(p) {
			continue
		}
		for _, v := range r.values(p) {
			if v.Text != "" && !r.isUnset(v) {
				settings = append(settings, v.Path+": "+v.Text)
			}
		}
	}
	return settings
}
