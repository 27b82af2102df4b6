package backfill

import (
	"cmp"

	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/records"
	"github.com/aggrun/aggrun/spec"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file warns if a backfill replaces results that were written under another sink.time. For aggrun, the old and the
// new record are versions of one result. A database that upserts by time takes them for two.

// noteSinkTime takes note of the record that is, so far, the last version of a result in the sink.
func (c sinkContents) noteSinkTime(j *Job, id resultID, r *kgo.Record) {
	if records.SinkTimeOf(r) == cmp.Or(j.Plan.Spec.Sink.Time, spec.SinkTimeMiddle) {
		delete(c.hasOtherTime, id)
	} else {
		c.hasOtherTime[id] = true
	}
}

// countRedated counts a result that has replaced another, if that one had another time.
func (c *Client) countRedated(id resultID, r *stream.Result) {
	if c.hasOtherTime[id] && r.Start < r.End { // A session with one record has the same time under all settings.
		c.redatedResults++
	}
}

func (c *Client) warnOfRedated() {
	if c.redatedResults > 0 {
		c.job.warnOfCount(c.redatedResults, "result", "The backfill has replaced %s from before a change of sink.time. "+
			"A database that upserts by time now has two rows for each of them, so delete the old rows there.")
	}
}
