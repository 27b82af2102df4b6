package specfields

import "github.com/aggrun/aggrun/spec"

// This file says with which settings a script may run the backfills that an audit prints. A setting is safe if computing a
// window again under it can only add the records that were missing. A row that has no decision is not, so a new feature
// cannot do harm because somebody forgot the audit.

// safe says that every value of a row is safe.
func (r row[T]) safe() row[T] { return r.safeIf(func(T) bool { return true }) }

// safeIf says that the values of a row are safe if a predicate holds.
func (r row[T]) safeIf(holds func(T) bool) row[T] {
	values := r.values
	r.values = func(of T) []Value {
		all := values(of)
		for i := range all {
			all[i].isSafe = holds(of)
		}
		return all
	}
	return r
}

// UnsafeToRepair returns the settings that a pipeline has, and that are not known to be safe, as in "window.empty: true".
func UnsafeToRepair(p spec.Pipeline) (settings []string) {
	for _, v := range Values(p) {
		if v.Text != "" && !v.isSafe {
			settings = append(settings, v.Path+": "+v.Text)
		}
	}
	return settings
}
