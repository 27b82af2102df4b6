package checkpoint

import (
	"regexp"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/functions"
	"github.com/aggrun/aggrun/spec"
)

// This file tells which specs compute other results than under earlier releases, although their text is the same,
// because a release has corrected a rule.
//
// An open window must not hold records of both rules. The earlier rule may have left out the window's first records,
// and the replay that rebuilds it would begin after them. So such a spec has another Fingerprint than under earlier
// releases, and takes over like a changed spec.

// A fingerprint has one hash for each aspect of the spec. The corrections flip bits in a hash that earlier releases
// know, so that these see the difference too after a rollback.
const (
	// correctedAspect is the index of the hash for "fields or format", whose change means that windows may have other
	// records.
	correctedAspect = 3
	// correctedMask is XORed with that hash.
	correctedMask = 0x9e3779b1
	// recountedMask is XORed with it too, for the later corrections of counters, OTLP and unique.
	recountedMask = 0x85ebca6b
)

// onlyMasksDiffer reports whether two hashes of the correctedAspect are those of one text under different corrections.
func onlyMasksDiffer(a, b uint32) bool {
	return a^b == correctedMask || a^b == recountedMask || a^b == correctedMask^recountedMask
}

// OtherRelease is what Fingerprint.Changed names if only the masks make two fingerprints differ. It is not a
// change of the spec.
const OtherRelease = "the rules of another aggrun release"

// unchangedOperations give the same numbers as in earlier releases, even for windows with few values.
// So do the operations of the kind Samples: the quartiles, and the percentiles, which never had other rules.
// The list records what those releases did, and stored fingerprints depend on it, so a new function does not belong in it.
var unchangedOperations = []string{"min", "mean", "stdev", "max", "count", "count_distinct", "first_time", "last_time"}

// corrected reports whether a spec uses a feature whose rules were corrected. The specs that do not are those which
// only apply unchangedOperations to the fields of records, by the record's timestamp, in any format but JSON. Avro's
// rules stayed the same, and Influx, OTLP and Protobuf came after these corrections, so they never had the old rules.
func corrected(p spec.Pipeline) bool {
	isCorrectedOperation := func(name string) bool {
		f, _ := functions.Lookup(name)
		return f.Kind != functions.Samples && !slices.Contains(unchangedOperations, name)
	}
	isFromKey := func(name string) bool { return strings.HasPrefix(name, "$key") }
	isCorrectedSource := func(s spec.Source) bool {
		return s.Where != "" || len(s.Derive) > 0 || s.Time != nil || s.Format == spec.FormatJSON
	}
	return len(p.Aggregates) > 0 ||
		slices.ContainsFunc(p.Operations, isCorrectedOperation) ||
		slices.ContainsFunc(p.GroupBy, isFromKey) ||
		slices.ContainsFunc(p.Sources, isCorrectedSource)
}

// counterCall matches an aggregate that calls a function of counters. It also matches such a call inside a string.
// That has to stay so, because stored fingerprints depend on it, and so this check cannot use the aggregate's tree.
var counterCall = regexp.MustCompile(`\b(increase|increase_if|rate)\s*\(`)

// recounted reports whether a spec has counters, OTLP or unique, whose rules were corrected after the release 6f69b2dc.
func recounted(p spec.Pipeline) bool {
	callsCounter := func(a spec.Named) bool { return counterCall.MatchString(a.Text) }
	isRecountedSource := func(s spec.Source) bool { return s.Unique != nil || s.Format == spec.FormatOTLP }
	return slices.Contains(p.Operations, "increase") ||
		slices.Contains(p.Operations, "rate") ||
		slices.ContainsFunc(p.Aggregates, callsCounter) ||
		slices.ContainsFunc(p.Sources, isRecountedSource)
}
