package backfill

import (
	"math"

	"github.com/aggrun/aggrun/pipeline/internal/core/engine"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
)

// This file has the rules for top, under which the results of a window depend on each other.
//
// Suppose that the sink has A and B as the two largest of an hour, and that late records have since put C before B.
// The result of C is not missing: adding it would give the hour three winners. So only --overwrite writes into a window
// that has a result, and it then warns that B no longer qualifies (leftovers.go).
//
// The exception is the first complete window of a truncated log (counts.go). There, C may be ahead only because B has
// lost records. The lower count of B cannot show that, since top has left B out. So C is not added.
//
// With top.rank, the results of a window also have to fit together. If B has to keep its result with the rank 1, A must
// not be replaced by one that has the rank 1 too. So --overwrite keeps either none of a window's results or all of them.

// windowID returns the id that all results of one window and sink share.
func (j *Job) windowID(id stream.ResultID) resultID {
	id.Key = ""
	return j.idOf(id, "")
}

// isRanked reports whether the plan has top, and the sink had any result of the same window as r at the start.
func (c *Client) isRanked(r *stream.Result) bool {
	return len(c.ranked) > 0 && c.ranked[c.job.windowID(stream.IDOf(r))] > 0
}

// isNewWinner reports whether top has selected a result that is not among those that the sink has for its window.
func (c *Client) isNewWinner(r *stream.Result) bool {
	if !c.isRanked(r) {
		return false
	}
	return !c.inSink.has(c.job.sinkID(r))
}

// writesRanks reports whether the results have the field of top.rank.
func (j *Job) writesRanks() bool { return planner.Open(j.Plan).RankField() != "" }

// hashOfRank returns a hash of the rank of a result, which is its last aggregate. The hash is added to a count, and
// the multiplier keeps a change of one from making up for a change of the other.
func hashOfRank(r *stream.Result) uint32 {
	const multiplier = 0x9E3779B1 // a prime near 2^32 divided by the golden ratio
	rank := r.Aggregates[len(r.Aggregates)-1]
	if math.IsNaN(rank) {
		return 0
	}
	return uint32(rank) * multiplier
}

// keepsRanks reports whether a backfill with --overwrite keeps all existing results of a window, because it keeps the
// rank of one. window has the newly computed results of all its groups.
func (c *Client) keepsRanks(window []stream.Result) bool {
	if !c.job.writesRanks() {
		return false
	}
	for i := range window {
		if c.isHarmfulResult(&window[i]) {
			return true
		}
	}
	// In the first window, a result also stays if retention may have removed all of its records (leftovers.go).
	first := &window[0]
	return c.job.isInFirstWindow(first) && c.ranked[c.job.windowID(stream.IDOf(first))] > len(window)
}

// isKeptForRanks reports whether a result that is not written would do no harm by itself, so that keepsRanks is the cause.
func (c *Client) isKeptForRanks(r *stream.Result) bool {
	return c.job.request.Mode == Overwrite && c.job.writesRanks() && !c.isHarmfulResult(r)
}

// doubtedGroup returns the id under which the doubts about a record key are kept (lookback.go). A result without groups
// has a key too, such as the name of the topic, but its doubts are kept under "". So are all doubts under top, where a
// wrong value of one group can displace any other.
func (j *Job) doubtedGroup(sink, key string) groupID {
	if len(j.Plan.Spec.Keys()) == 0 || j.Plan.Spec.Top != nil {
		return groupID{sink: sink}
	}
	return groupID{sink: sink, key: key}
}

// warnOfRankings warns of the windows that keep their results, although the backfill has found other winners.
func (c *Client) warnOfRankings() {
	if c.windowsWithKeptRanks != (engine.Gap{}) {
		c.job.warnOfWindows(c.windowsWithKeptRanks, "Some windows from %s to %s keep their whole ranking, because the "+
			"source may have lost records of a group in it. Replacing only the other results could give two groups the "+
			"same rank. If retention has removed none of their records, run the backfill again with `--complete-from %[1]s`.")
	}
	if c.windowsRankedBefore == (engine.Gap{}) {
		return
	}
	if c.job.request.Mode == Overwrite {
		c.job.warnOfWindows(c.windowsRankedBefore, "In the first windows of the source, from %s to %s, top now selects "+
			"groups that the sink does not have. They are not added, because retention may have removed records of the "+
			"earlier winners. If these windows are complete, run the backfill again with `--complete-from %[1]s`.")
		return
	}
	remedy := "run the backfill with --overwrite"
	if c.job.request.Mode == Elsewhere {
		remedy = "choose another --sink"
	}
	c.job.warnOfWindows(c.windowsRankedBefore, "In some windows from %s to %s, top now selects groups that the sink does "+
		"not have. They are not added, because these windows already have results. To write the new ranking, "+remedy+".")
}
