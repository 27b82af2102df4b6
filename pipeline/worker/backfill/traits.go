package backfill

import "github.com/aggrun/aggrun/pipeline/core/decision"

// This file says how the kinds of run differ: backfills in their three modes, revision runs and dry runs. The rest of
// the package reads these traits, and never the mode. What the mode means for a single result is in package decision.
// The live pipeline is the one that workers run beside a backfill.

// traits says what a kind of run does.
type traits struct {
	rules decision.Mode // the rules by which its results are judged

	// usesLiveSink says that its sinks and updates topics are those of the live pipeline.
	usesLiveSink bool
	// followsLive says that it stops at the committed-through time of the live pipeline, and leaves out the windows from
	// before a recreated source topic. A revision run is told its windows by the worker that has written them.
	followsLive bool
	// skipsUnended says that it leaves out the windows that have not ended by the clock.
	skipsUnended bool
	// includesOpen says that it also computes the windows that the live pipeline has not closed, in spite of followsLive.
	includesOpen bool
	// failsOnBadRecords says that it obeys on_error: fail, and fails if its windows have only bad records.
	failsOnBadRecords bool
	// reportsDeniedStages says that its results get a warning if it may not read the commits of an earlier stage. A
	// revision run has the permissions of its worker, so it knows as much as the results that it replaces.
	reportsDeniedStages bool

	// judgesSink says that it has to know all that the sinks have or have lost of its windows. A revision run reads
	// them only to compare counts with what its own pipeline has written.
	judgesSink bool
	// writesSink says that it writes results to the sinks, each with a label (labels.go).
	writesSink bool
	// replaces says that its results take the place of the stored ones, so that those which it does not yield may be
	// leftovers (settle.go).
	replaces bool
	// findsOverlaps says that it looks for stored results that may have the records of a missing one (conflicts.go).
	findsOverlaps bool
	// countsGroups says that it looks for the groups of its one shard that have vanished (revisegroups.go).
	countsGroups bool
	// inspects says that it collects what only an audit reports: the rejected records, and the history of each shard.
	inspects bool
}

// traitsOf returns the traits of a backfill or a revision run.
func traitsOf(mode Mode) traits {
	if mode == revising {
		return traits{rules: decision.Revising, usesLiveSink: true, countsGroups: true}
	}
	t := traits{skipsUnended: true, failsOnBadRecords: true, reportsDeniedStages: true, judgesSink: true, writesSink: true}
	t.usesLiveSink = mode != Elsewhere
	t.followsLive = mode != Elsewhere
	switch mode {
	case OnlyMissing:
		t.rules = decision.OnlyMissing
		t.findsOverlaps = true
	case Overwrite:
		t.rules = decision.Overwrite
		t.replaces = true
	default:
		t.rules = decision.Elsewhere
	}
	return t
}

// traitsOfDryRun returns the traits of a dry run, which computes what --overwrite would. withOpen is as in DryRequest.
func traitsOfDryRun(withOpen bool) traits {
	t := traitsOf(Overwrite)
	t.skipsUnended = !withOpen
	t.includesOpen = withOpen
	t.failsOnBadRecords = false
	t.writesSink = false
	t.inspects = true
	return t
}
