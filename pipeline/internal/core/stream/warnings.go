package stream

import (
	"hash/fnv"
	"iter"
	"slices"
	"strings"
)

// This file defines the warnings that a result can carry. A result without any has counted every record of its window
// that arrived in time, under one version of the spec.

// Warnings is a set of reasons why a result may not be exact. Each bit stands for one reason.
type Warnings uint32

// These are the single warnings. Checkpoints store the number of a bit, so a new one goes at the end.
const (
	BadRecords          Warnings = 1 << iota // a record could not be decoded
	TooManyGroups                            // a record was rejected for its group
	FutureRecords                            // a record was rejected by max_future
	LookupMisses                             // a record matched no row of a lookup table
	DuplicatesUnchecked                      // a record was too old to be deduplicated
	LateRecords                              // a record was late, although a session near it was still open

	StartEstimated   // only an estimate says that no record of the window was deleted
	WindowsPartial   // the window lacks records of a topic or partition
	WindowsMixed     // two versions of the spec have selected its records
	WindowsOldLimits // it lacks what the limits of an earlier version have rejected
	WindowsOldTable  // some of its records have the values of an earlier lookup table
	ValuesMissing    // some result fields have no value in it
	RepeatsMissed    // deduplication has lost rows that its records may repeat
	WindowsUncertain // it is next to a change whose effect on it cannot be known
	// BegunByOlderRelease marks a window that was open under a release that kept no warnings. Users see it as
	// WindowsUncertain, but it is no news to them, so it raises no problem.
	BegunByOlderRelease

	endOfWarnings
)

// These are sets of warnings.
const (
	// KnownWarnings has all warnings of this release.
	KnownWarnings = endOfWarnings - 1
	// FromRecords has the warnings that single records cause.
	FromRecords = StartEstimated - 1
	// FromStarts has the warnings that a start causes, for example one after a loss or with a changed spec.
	FromStarts = KnownWarnings &^ FromRecords &^ BegunByOlderRelease
)

// warningCodes has the finding code of each warning, in alphabetical order. The codes are released.
var warningCodes = []struct {
	code    string
	warning Warnings
}{
	{"bad-records", BadRecords},
	{"duplicates-unchecked", DuplicatesUnchecked},
	{"future-records", FutureRecords},
	{"late-records", LateRecords},
	{"lookup-misses", LookupMisses},
	{"repeats-missed", RepeatsMissed},
	{"start-estimated", StartEstimated},
	{"too-many-groups", TooManyGroups},
	{"values-missing", ValuesMissing},
	{"windows-mixed", WindowsMixed},
	{"windows-old-limits", WindowsOldLimits},
	{"windows-old-table", WindowsOldTable},
	{"windows-partial", WindowsPartial},
	{"windows-uncertain", WindowsUncertain},
}

// Has reports whether w has any of some warnings.
func (w Warnings) Has(some Warnings) bool { return w&some != 0 }

// Shown returns the warnings as users see them, which is also what ParseWarnings makes of their String.
func (w Warnings) Shown() Warnings {
	if w.Has(BegunByOlderRelease) {
		return w&^BegunByOlderRelease | WindowsUncertain
	}
	return w
}

// Each yields the single warnings of w, from the lowest bit on.
func (w Warnings) Each() iter.Seq[Warnings] {
	return func(yield func(Warnings) bool) {
		for rest := w; rest != 0; rest &= rest - 1 {
			if lowest := rest & -rest; !yield(lowest) {
				return
			}
		}
	}
}

// Codes returns the finding codes of the warnings in alphabetical order, or nil if there are none.
func (w Warnings) Codes() []string {
	var codes []string
	for _, row := range warningCodes {
		if w.Shown().Has(row.warning) {
			codes = append(codes, row.code)
		}
	}
	return codes
}

// String returns the codes with commas between them, as the header aggrun-warnings has them.
func (w Warnings) String() string { return strings.Join(w.Codes(), ",") }

// ParseWarnings is the inverse of String. A code of a later release counts as WindowsUncertain, so that a result with a
// warning is never taken for one without.
func ParseWarnings(text string) Warnings {
	if text == "" {
		return 0
	}
	codes := strings.Split(text, ",")
	var known Warnings
	for _, row := range warningCodes {
		if slices.Contains(codes, row.code) {
			known |= row.warning
		}
	}
	if len(known.Codes()) < len(codes) {
		return known | WindowsUncertain
	}
	return known
}

// Digest returns what the warnings add to the digest of a result. It is 0 if there are none, so such results have the
// same digests as in the releases before warnings.
func (w Warnings) Digest() uint64 {
	if w == 0 {
		return 0
	}
	h := fnv.New64a()
	h.Write([]byte(w.String()))
	return h.Sum64()
}
