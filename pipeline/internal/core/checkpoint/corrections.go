package checkpoint

import (
	"slices"
	"strings"

	"github.com/aggrun/aggrun/spec"
)

// A release that corrects a rule changes what some specs compute, though their text is the same. An
// open window must not hold records of both rules: the earlier rule may have left out its first
// records, and a replay would begin after them. So such a spec has another fingerprint than under
// earlier releases, and takes over like a changed spec.
//
// The mark is in an aspect that earlier releases know, so that they see it too after a rollback.
const (
	correctedAspect = 3          // fields or format: windows may have other records
	correctedMask   = 0x9e3779b1 // is XORed with the hash of that aspect
)

// OtherRelease is what Fingerprint.Changed names if only that mark differs. It is no change of a spec.
const OtherRelease = "the rules of another aggrun release"

// unchangedOperations give the same numbers as in earlier releases, also of few values.
var unchangedOperations = []string{"min", "q1", "mean", "median", "stdev", "q3", "max", "count", "count_distinct", "first_time", "last_time"}

// corrected reports whether a spec uses something whose rules were corrected. What is left are
// these operations of Avro's fields, by the record's timestamp.
func corrected(p spec.Pipeline) bool {
	return len(p.Aggregates) > 0 ||
		slices.ContainsFunc(p.Operations, func(name string) bool { return !slices.Contains(unchangedOperations, name) }) ||
		slices.ContainsFunc(p.GroupBy, func(name string) bool { return strings.HasPrefix(name, "$key") }) ||
		slices.ContainsFunc(p.Sources, func(s spec.Source) bool {
			return s.Where != "" || len(s.Derive) > 0 || s.Time != nil || s.Format == spec.FormatJSON
		})
}
