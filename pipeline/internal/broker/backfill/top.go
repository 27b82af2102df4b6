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

// windowID returns the id that all results of one window and sink share.
func (j *Job) windowID(id stream.ResultID) resultID {
	id.Key = ""
	return j.idOf(id)
}

// isRanked reports whether the plan has top, and the sink had any result of the same window as r at the start.
func (c *Client) isRanked(r *stream.Result) bool {
	return len(c.ranked) > 0 && c.ranked[c.job.windowID(stream.IDOf(r))]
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
	remedy := "run the backfill with --overwrite"
	if c.job.request.Mode == Elsewhere {
		remedy = "choose another --sink"
	}
	c.job.warnOfWindows(c.windowsRankedBefore, "In some windows from %s to %s, top now selects groups that the sink does "+
		"not have. They are not added, because these windows already have results. To write the new ranking, "+remedy+".")
}
