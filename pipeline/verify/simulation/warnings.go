package simulation

import (
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/warned"
	"github.com/aggrun/aggrun/pipeline/verify/allowance"
)

// This file has the one rule for warnings: a result is exact, or it carries a warning. truth.go says what is exact, and
// excuses.go has the few exceptions. causes.go keeps warnings from becoming a way out.
//
// A warning does not excuse a wrong value. The other files of the judge still compare each result with the records that
// have counted, with the one exception in expiredchange.go.

// judgedWindow is a window of a shard, or a session, with its final or partial results.
type judgedWindow struct {
	// times has the event times at which a record belongs to the window, or would have extended the session.
	times   span
	samples []sample // the records that have counted in it
	// counted has the same samples by their records. For a session, it also has those of the other sessions.
	counted   map[*entry]sample
	results   []stream.Result
	isSession bool
}

// clockWindow returns a window with those of some results that belong to it.
func (j *judge) clockWindow(w *window, results []stream.Result) judgedWindow {
	judged := judgedWindow{times: span{w.start, w.start + j.size()}, samples: w.samples, counted: byRecord(w.samples)}
	for _, r := range results {
		if r.Start == w.start {
			judged.results = append(judged.results, r)
		}
	}
	return judged
}

func byRecord(samples []sample) map[*entry]sample {
	all := make(map[*entry]sample, len(samples))
	for _, s := range samples {
		all[s.e] = s
	}
	return all
}

// checkFinalWarnings is checkWarnings for a window that becomes final.
func (j *judge) checkFinalWarnings(l *shardModel, w judgedWindow) {
	j.checkWarnings(l, w)
	j.noteWritten(w.samples)
}

// checkWarnings checks that each result of a window is exact or carries a warning, and that each warning has a cause. The
// history of the shard has to be that from before the window.
func (j *judge) checkWarnings(l *shardModel, w judgedWindow) {
	if len(w.results) == 0 || j.w.forgets != 0 {
		return
	}
	w.results = j.checkUnexpected(l, w)
	j.noteDismissed(l, w, w.results[0].Warnings)
	warnings := w.results[0].Warnings &^ ofSeries // seriesmarks.go judges those.
	flaws := j.flawsOf(l, w)
	if w.isSession { // The sessions of other groups are other windows.
		flaws = slices.DeleteFunc(flaws, func(f flaw) bool { return f.group != w.samples[0].group })
	}
	if j.w.olderReleaseCommits {
		if len(flaws) > 0 {
			j.w.allow(allowance.OlderRelease)
		}
		return
	}
	for _, r := range w.results {
		if r.Warnings&^ofSeries != warnings {
			j.violate("%s: the results of window %s carry both %q and %q", l.sink, j.w.clockTime(r.Start), warnings, r.Warnings)
		}
		isExact := !slices.ContainsFunc(flaws, func(f flaw) bool { return f.group == joined(r.Group) })
		j.w.figures.results[resultKind{isExact, r.Warnings}]++
	}
	if warnings == 0 {
		j.checkFlawsAreAllowed(l, w, flaws)
	}
	j.checkCauses(l, w, warnings)
}

// checkFlawsAreAllowed judges the flaws of a window that carries no warning.
func (j *judge) checkFlawsAreAllowed(l *shardModel, w judgedWindow, flaws []flaw) {
	var rows []*allowance.Allowance
	for _, f := range flaws {
		if f.allowed == nil {
			j.violate("W1: %s: window %s carries no warning, although %s", l.sink, j.w.clockTime(w.results[0].Start), f.what)
			return
		}
		if !slices.Contains(rows, f.allowed) {
			rows = append(rows, f.allowed)
		}
	}
	for _, row := range rows {
		j.w.allow(row)
	}
}

// noteWindowsWithoutResults counts the windows that end in (before, closed] and lack a record, but have no result that
// could say so. It has to be called after the windows with records have been judged.
func (j *judge) noteWindowsWithoutResults(l *shardModel, results []stream.Result, before, closed int64) {
	if closed <= before {
		return
	}
	after := max(before, l.skipped)
	times := span{max(after, none+j.size()) - j.size(), closed}
	ends := map[int64]bool{}
	for _, r := range j.received(l, times) {
		isMissing := !j.placements[r.entry].written && j.flawOfRecord(r, judgedWindow{}) != ""
		if !isMissing {
			continue
		}
		for _, end := range j.windowsOf(r.time, after) {
			hasResult := slices.ContainsFunc(results, func(r stream.Result) bool { return r.End == end })
			if end <= closed && !hasResult {
				ends[end] = true
			}
		}
	}
	for range ends {
		j.w.allow(allowance.NoResult)
	}
}

// checkStoredWarnings checks that a checkpoint has dropped the ranges whose windows are all final. Otherwise they would
// use up its room, and a longer window that is added later would get their warnings. Series need the last bad record for
// max_gap longer.
func (j *judge) checkStoredWarnings(o engine.Offset) {
	k, err := checkpoint.DecodeCheckpoint(o.Metadata, o.At)
	if err != nil || k.CommittedThrough == none {
		return
	}
	firstOpenStart := j.s.pane(k.CommittedThrough) + j.s.advance() - j.size()
	stored, _ := warned.DecodeSection(k.Sections[checkpoint.SectionWarnings])
	lastBad, _ := stored.Settled.LastBad(firstOpenStart)
	for _, r := range stored.Settled {
		isForSeries := r == lastBad && j.s.followsSeries() && r.To > firstOpenStart-j.s.maxGap()
		if r.To <= firstOpenStart && !isForSeries {
			j.violate("%v: the checkpoint keeps %v for the final windows before %s", o.Partition, r.Warning, j.w.clockTime(r.To))
		}
	}
}
