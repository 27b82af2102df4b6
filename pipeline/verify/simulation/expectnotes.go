package simulation

import (
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file counts the situations in which expect.go has judged results. Each counts once in a schedule.

const (
	cleanBesideMarked      = "a clean result in a window with a marked one"
	markedForLeftOut       = "a result that is marked because a failing group is left out"
	cleanDespiteFiltered   = "a clean result with a failing row that where drops"
	cleanDespiteDuplicate  = "a clean result with a failing row that unique drops"
	failedByType           = "a row that fails only by a wrong type"
	failedByDerived        = "a row that fails by a derived field"
	failedByLookup         = "a row that fails by a lookup"
	failedInSnapshot       = "expired records: a failing row marks its result"
	failedKeptCondition    = "expired records: a row fails a condition that a change has kept"
	failedRemovedCondition = "expired records: a row has failed a condition that is removed"
	uncheckedRow           = "expired records: a failing row is unchecked"
	failedSinceChange      = "expired records: a later row fails a condition that is added"
)

// checkedResults are the kinds of results that have to occur both with and without the warning.
var checkedResults = map[string]func(*script, *stream.Result) bool{
	"of a hopping window":    func(s *script, r *stream.Result) bool { return !s.hasSessions() && s.advance() < r.End-r.Start },
	"of a rollup":            func(s *script, _ *stream.Result) bool { return s.suffix != "" },
	"of a session":           func(s *script, _ *stream.Result) bool { return s.hasSessions() },
	"of a session by having": func(s *script, _ *stream.Result) bool { return s.hasSessions() && s.filtersResults() },
	"with a counter":         func(s *script, _ *stream.Result) bool { return s.hasRate() || s.counts("a") },
	"with top":               func(s *script, _ *stream.Result) bool { return s.spec.Top != nil },
	"with having":            func(s *script, _ *stream.Result) bool { return s.spec.Having != "" },
	"with two sources":       func(s *script, _ *stream.Result) bool { return len(s.spec.Sources) > 1 },
	"with another warning":   func(_ *script, r *stream.Result) bool { return r.Warnings != 0 },
	"that is partial":        func(_ *script, r *stream.Result) bool { return r.Status == stream.Partial },
	"that is an early alert": func(s *script, r *stream.Result) bool { return r.Status == stream.Partial && s.filtersResults() },
}

// These begin the events of checkedResults.
const (
	markedResult   = "a marked result "
	unmarkedResult = "an unmarked result "
)

func (j *judge) noteCheckedResult(r *stream.Result, isMarked bool) {
	prefix := unmarkedResult
	if isMarked {
		prefix = markedResult
	}
	for kind, is := range checkedResults {
		if is(j.s, r) {
			j.s.noteIf(prefix+kind, true)
		}
	}
}

func (j *judge) noteFailingRow(row sample) {
	failed := j.checker().failedConditions(row)
	j.s.noteIf(failedByType, row.e.q == textQuantity && slices.Equal(failed, []string{"(q ?? 0) >= 0"}))
	for _, e := range expectations {
		if slices.Contains(failed, e.text) {
			j.s.noteIf(failedByDerived, e.derived != "")
			j.s.noteIf(failedByLookup, readsTable(e.text))
		}
	}
}

// noteUncountedRows looks for rows that would have marked a clean result if they had counted. failing has the groups with a
// failing row, of which leftOut have no result.
func (j *judge) noteUncountedRows(l *shardModel, w judgedWindow, failing map[string]bool, leftOut int) {
	if leftOut > 0 {
		return
	}
	for _, r := range j.received(l, w.times) {
		topic := r.book.id.Topic
		_, hasCounted := w.counted[r.entry]
		if hasCounted || r.what != record || j.checker().failedConditions(sample{e: r.entry, at: r.time, source: j.s.of(topic)}) == nil {
			continue
		}
		group := j.group(r.book.id, r.entry)
		hasResult := slices.ContainsFunc(w.results, func(result stream.Result) bool { return joined(result.Group) == group })
		if hasResult && !failing[group] {
			passes := j.passes(topic, r.entry)
			j.s.noteIf(cleanDespiteFiltered, !passes)
			j.s.noteIf(cleanDespiteDuplicate, passes && j.isRepeat(r))
		}
	}
}
