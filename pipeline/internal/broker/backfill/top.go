package backfill

import (
	"github.com/aggrun/aggrun/pipeline/internal/core/engine"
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

// windowID returns the id that all results of one window and sink share.
func (j *Job) windowID(id stream.ResultID) resultID {
	id.Key = ""
	return j.idOf(id)
}

// isRanked reports whether the plan has top, and the sink had any result of the same window as r at the start.
func (c *Client) isRanked(r *stream.Result) bool {
	return len(c.ranked) > 0 && c.ranked[c.job.windowID(stream.IDOf(r))]
}

// isNewWinner reports whether top has selected a result that is not among those that the sink has for its window.
func (c *Client) isNewWinner(r *stream.Result) bool {
	if !c.isRanked(r) {
		return false
	}
	_, isInSink := c.inSink[c.job.idOf(stream.IDOf(r))]
	return !isInSink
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
