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
	LookupMisses                             // a lookup table had no row or an empty cell for a record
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

	StageRewritten   // the first stage has written some of its input again, or has withdrawn it
	StageNotFollowed // it was closed without knowing how far all shards of the first stage had come
	// InputValuesMissing is ValuesMissing as a second stage inherits it. Users see no difference, but a start must keep
	// this one, whereas it finds the other afresh.
	InputValuesMissing
	// InputStraddles marks a window with a boundary inside a window of the first stage. Users see it as WindowsUncertain,
	// with a cause of its own.
	InputStraddles
	// InputBeginsLater marks a window that begins before the first result of a first stage whose commits are not known, or
	// whose counters look back to before a first stage began. Users see it as StartEstimated, with a cause of its own.
	InputBeginsLater

	// A whole window has these only in a second stage, which inherits them from single results of the first.
	UnexpectedValues // a row has failed source.expect
	CounterCorrected // a monotonic counter has a negative increase
	IntegersRounded  // a value that is declared long, or a sample of a counter, may have been rounded

	endOfWarnings
)

// These mark single results, which get them together with their values. No checkpoint stores them, and users see each
// under the code of one of the warnings above (see aliases).
const (
	ValuesUnfit      Warnings = 1 << (30 - iota) // a value does not fit the sink, or a list is too large
	RowsUnexpected                               // a row has failed source.expect
	IncreaseNegative                             // a monotonic counter has a negative increase
	LongRounded                                  // a value that is declared long, or a sample of a counter, may have been rounded
	SampleOutdated                               // a series holds a sample from before a bad record
)

// These are sets of warnings.
const (
	// OfSingleResults has the warnings that are not those of a whole window. They are in none of the other sets.
	OfSingleResults = ValuesUnfit | RowsUnexpected | IncreaseNegative | LongRounded | SampleOutdated
	// KnownWarnings has all warnings that a window can have in this release.
	KnownWarnings = endOfWarnings - 1
	// FromRecords has the warnings that single records cause.
	FromRecords = (StartEstimated - 1) | UnexpectedValues | CounterCorrected | IntegersRounded
	// FromStarts has the warnings that a start causes, for example one after a loss or with a changed spec.
	FromStarts = KnownWarnings &^ FromRecords &^ BegunByOlderRelease
)

// warningCodes has the finding code of each warning, in alphabetical order. The codes are released. The cause is a clause
// that can follow "because", so that plan, the log and the status page agree.
var warningCodes = []struct {
	code    string
	warning Warnings
	cause   string
}{
	{"bad-records", BadRecords, "some records could not be read"},
	{"counter-corrected", CounterCorrected, "a counter that should only grow has a negative increase"},
	{"duplicates-unchecked", DuplicatesUnchecked, "some records were too old to be checked for duplicates"},
	{"future-records", FutureRecords, "some records had an event time too far in the future"},
	{"integers-rounded", IntegersRounded, "an integer is too large to be exact"},
	{"late-records", LateRecords, "some records arrived too late to join a session"},
	{"lookup-misses", LookupMisses, "a lookup table had no row or an empty cell for some records"},
	{"repeats-missed", RepeatsMissed, "deduplication has lost earlier records, so duplicates may be counted"},
	{"stage-not-followed", StageNotFollowed, "the commits of some shards of the first stage could not be read"},
	{"stage-rewritten", StageRewritten, "the first stage has replaced or withdrawn some of its results"},
	{"start-estimated", StartEstimated, "the source has lost records, and only an estimate says that none of them are needed"},
	{"too-many-groups", TooManyGroups, "some records exceeded a limit on groups"},
	{"unexpected-values", UnexpectedValues, "some records do not meet the conditions in expect"},
	{"values-missing", ValuesMissing, "some result fields have no value"},
	{"windows-mixed", WindowsMixed, "some records were counted under an earlier version of the spec"},
	{"windows-old-limits", WindowsOldLimits, "some records were read under earlier limits or settings"},
	{"windows-old-table", WindowsOldTable, "some records have the values of an earlier lookup table"},
	{"windows-partial", WindowsPartial, "records of a topic or partition may be missing"},
	{"windows-uncertain", WindowsUncertain, "the effect of a change to the spec or its stored state is not known"},
}

// aliases has the warnings that users see under the code of another one.
var aliases = []struct {
	warning, shownAs Warnings
	cause            string
}{
	{BegunByOlderRelease, WindowsUncertain, "the pipeline was upgraded from a release that did not keep track of warnings"},
	{InputStraddles, WindowsUncertain, "a window of the first stage crosses a boundary, and counts on only one side of it"},
	{InputBeginsLater, StartEstimated, "the first stage may have skipped windows before its first result"},
	{InputValuesMissing, ValuesMissing, "some fields of the first stage's results have no value"},
	{ValuesUnfit, ValuesMissing, "a value is infinite or does not fit its type in sink.types, or a list or an array is too large"},
	{RowsUnexpected, UnexpectedValues, "some records of the result do not meet the conditions in expect"},
	{IncreaseNegative, CounterCorrected, "a counter of the result has a negative increase"},
	{LongRounded, IntegersRounded, "a value that is declared long, or a sample of a counter, is too large to be exact"},
	{SampleOutdated, BadRecords, "a series holds a sample from before a record that could not be read"},
}

// Cause returns why windows carry a single warning, as a clause that can follow "because".
func (w Warnings) Cause() string {
	for _, alias := range aliases {
		if alias.warning == w {
			return alias.cause
		}
	}
	for _, row := range warningCodes {
		if row.warning == w {
			return row.cause
		}
	}
	return ""
}

// Has reports whether w has any of some warnings.
func (w Warnings) Has(some Warnings) bool { return w&some != 0 }

// Shown returns the warnings as users see them, which is also what ParseWarnings makes of their String.
func (w Warnings) Shown() Warnings {
	for _, alias := range aliases {
		if w.Has(alias.warning) {
			w = w&^alias.warning | alias.shownAs
		}
	}
	return w
}

// Inherited returns the warnings that a second stage keeps for a result which carries w.
func (w Warnings) Inherited() Warnings {
	if w.Has(ValuesMissing) {
		return w&^ValuesMissing | InputValuesMissing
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
