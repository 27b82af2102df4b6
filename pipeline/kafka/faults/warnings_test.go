package faults

import (
	"slices"
	"strings"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format/records"
	"github.com/aggrun/aggrun/pipeline/verify/allowance"
	"github.com/aggrun/aggrun/pipeline/verify/falsealarm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file judges the warnings of results. A window that lacks a rejected record has to carry one. Nothing else may
// cause a warning, because the faults of brokers, registries and workers lose no record and change no spec.

// figures are what the judges of all seeds count together.
type figures struct {
	allowances  allowance.Tally
	falseAlarms falsealarm.Tally
}

func warningsOf(r *kgo.Record) stream.Warnings {
	return stream.ParseWarnings(strings.Join(records.WarningsOf(r), ","))
}

// rejection is a bad record, or one from the future, with what the log says about its window. Times are in ms.
type rejection struct {
	entry
	inTime bool // its window was certainly open when it was read
	// isPlaceable says that its timestamp is right, or that it is within the grace of an earlier record.
	isPlaceable bool
	// latest is the latest time at which a window with its warning may start.
	latest int64
}

// rejections returns the rejected records among some entries.
func (w *world) rejections(all []entry) (found []rejection) {
	mayBeLate := w.mayBeLate(all)
	largest := map[stream.Partition]int64{}
	for i, e := range all {
		if e.values != nil {
			largest[e.Partition] = max(largest[e.Partition], e.at)
			continue
		}
		r := rejection{entry: e, inTime: !mayBeLate[e.place], isPlaceable: true, latest: e.at}
		if e.warning == stream.FutureRecords {
			before := largest[e.Partition]
			r.isPlaceable = before != 0 && e.meant >= before-grace.Milliseconds()
			r.latest = nextTime(all[i:], before) + grace.Milliseconds()
		}
		found = append(found, r)
	}
	return found
}

// nextTime returns the time of the next usable record in the partition of the first entry that is not before a time. If
// there is none, it returns a time after all windows.
func nextTime(rest []entry, from int64) int64 {
	i := slices.IndexFunc(rest, func(e entry) bool { return e.Partition == rest[0].Partition && e.values != nil && e.at >= from })
	if i < 0 {
		return 1 << 62
	}
	return rest[i].at
}

// checkWarnings checks that each result is exact or carries a warning, and that each warning has a cause.
func (w *world) checkWarnings(results map[window]truth, all []entry) {
	rejected := w.rejections(all)
	isInexact := map[window]bool{}
	for _, r := range rejected {
		k := window{r.sink, endOf(r.meant)}
		result, isWritten := results[k]
		if !r.inTime && !result.warnings.Has(r.warning) {
			continue // It may have come after its window was written.
		}
		isInexact[k] = true
		switch {
		case result.warnings.Has(r.warning):
			w.add("rejected records whose window carries a warning", 1)
		case !isWritten && k.end > w.closed()[k.sink]: // The window is still open.
		case !isWritten:
			w.figures.allowances.Use(allowance.NoResult)
		case !r.isPlaceable:
			w.figures.allowances.Use(allowance.UndatedElsewhere)
		default:
			w.wrong("window %v carries [%v], and lacks %v, which needs %v", k, result.warnings, r.place, r.warning)
		}
	}

	for k, result := range results {
		w.figures.falseAlarms.Note(1, result.warnings, !isInexact[k])
		for warning := range result.warnings.Each() {
			if !slices.ContainsFunc(rejected, func(r rejection) bool { return r.explains(k, warning) }) {
				w.wrong("window %v carries %v without a cause", k, warning)
			}
		}
	}
}

// explains reports whether a rejected record can be the cause of a warning in a window.
func (r rejection) explains(k window, warning stream.Warnings) bool {
	if r.sink != k.sink || r.warning != warning {
		return false
	}
	if warning == stream.BadRecords {
		return k.end == r.end()
	}
	return k.end-size.Milliseconds() <= r.latest
}
