package backfill

import (
	"context"

	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/warned"
)

// This file collects the warnings of a dry run's windows, whether these have results or not. Say that the only customer of a day
// is not in the lookup table, and that where drops the records without a price. No result then carries lookup-misses.

// watchWarnings collects the warnings that the scan has found, and those that a worker will find.
func (d *DryRun) watchWarnings(w *engine.Worker) {
	note := func(r warned.Range) {
		r.Warning = r.Warning.Shown()
		d.warnings.Add(r.OnPanes(d.plan.Windows), 0)
	}
	for _, p := range d.job.layout.partitions {
		for _, r := range p.warned {
			precedesFirstStage := r.Warning == stream.WindowsPartial && r.From == stream.None
			if !precedesFirstStage { // No result is expected there.
				r.From = max(r.From, p.windows.startTime)
				r.To = min(r.To, p.windows.endTime)
				note(r)
			}
		}
	}
	w.ObserveWarnings(note)
}

// Warnings returns the times in the requested windows that have a warning. It can be called after Compute.
func (d *DryRun) Warnings(ctx context.Context) (found warned.Ranges, err error) {
	if len(d.warnings) == 0 {
		return nil, nil
	}
	covered, err := d.timesInWindows(ctx)
	for _, r := range d.warnings {
		found = append(found, r.Without(r.Without(covered))...)
	}
	return found, err
}

// timesInWindows returns the event times at which a record belongs to a requested window, or would open one.
func (d *DryRun) timesInWindows(ctx context.Context) (covered warned.Ranges, err error) {
	cover := func(from, to int64) { covered.Add(warned.Range{Warning: stream.BadRecords, From: from, To: to}, 0) }
	for _, p := range d.job.layout.partitions {
		if period := d.windows.requestedPeriod(p.windows); d.plan.Spec.Window.Spans == nil {
			cover(period.From, period.To)
		}
	}
	for _, span := range d.spans {
		if span.Start >= d.windows.from {
			cover(span.Start, span.End)
		}
	}
	if d.windows.hasSessionWindows() && d.HasLeftOutResults() { // Such a session can reach beyond those times.
		err = d.Repeat(ctx, nil, func(r *stream.Result) { cover(r.Start-r.After, r.Closes()) })
	}
	return covered, err
}

// OptionalWarnings returns the warnings that a stored result may have or lack, for a run with DryRequest.LeastWarnings. It
// can be called as soon as Compute has results.
//
// A record without a usable time marks the windows within the grace period of its neighbours. Under the default, a worker
// may have applied as little as the least grace period: because a limit has shortened its wait, or because that was the
// default of its release.
func (d *DryRun) OptionalWarnings(r *stream.Result) stream.Warnings {
	if !d.plan.Spec.Window.HasDefaultGrace() {
		return 0
	}
	reach := d.plan.Grace - d.plan.LeastGrace
	from := warned.Earlier(r.Start-r.After, stream.Plus(reach, d.job.layout.carryReach)) // It may have been an earlier sample.
	return d.job.found.undated.Over(from, warned.Later(r.Closes(), reach))
}
