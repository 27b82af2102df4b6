package stream

// This file says in a few words why windows carry a warning, so that plan, the log and the status page agree.

var warningCauses = map[Warnings]string{
	BadRecords:          "some records could not be read",
	TooManyGroups:       "some records exceeded a limit on groups",
	FutureRecords:       "some records had an event time too far in the future",
	LookupMisses:        "some records matched no row of a lookup table",
	DuplicatesUnchecked: "some records were too old to be checked for duplicates",
	LateRecords:         "some records arrived too late to join a session",
	StartEstimated:      "the source has lost records, and only an estimate says that none of them are needed",
	WindowsPartial:      "records of a topic or partition may be missing",
	WindowsMixed:        "some records were counted under an earlier version of the spec",
	WindowsOldLimits:    "some records were read under earlier limits or settings",
	WindowsOldTable:     "some records have the values of an earlier lookup table",
	ValuesMissing:       "some result fields have no value",
	RepeatsMissed:       "deduplication has lost earlier records, so duplicates may be counted",
	WindowsUncertain:    "the effect of a change to the spec or its stored state is not known",
	BegunByOlderRelease: "the pipeline was upgraded from a release that did not keep track of warnings",
}

// CauseOf returns why windows carry a single warning, as a clause that can follow "because".
func CauseOf(w Warnings) string { return warningCauses[w] }
