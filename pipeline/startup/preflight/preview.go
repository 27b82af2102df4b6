package preflight

import (
	"context"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/startup/openwindows"
	"github.com/aggrun/aggrun/spec"
)

// This file finds what a worker finds out only after it has joined its group, for a report that is
// read and not applied.

// preview reads the last records of all topics, and finds where they would be read from.
func (c *check) preview(ctx context.Context) error {
	usable := c.report.Topics.Usable()
	c.readTails(ctx, usable)
	for _, a := range usable {
		a.Err = a.Tail.Err
	}
	c.findChangedTypes(ctx, usable.Usable())
	c.findMisfits(ctx, usable.Usable())
	c.findCutArrays(ctx, usable.Usable())
	if _, err := c.commits(ctx); err != nil || c.report.Refusal != nil || c.logged >= 0 {
		return err
	}
	usable = usable.Usable()
	logs := c.cluster.Logs(ctx, cluster.NewClock()).Decoding(c.schemas.Trial)
	positions, unloaded, err := c.locate(usable, logs)
	c.report.Positions = positions
	start := openwindows.Start{Positions: positions, Commits: c.report.Commits, Reads: c.report.Topics.Has, Unloaded: unloaded}
	start.Now = c.report.Origin.Now
	openwindows.WarnOfLeavers(c.plan, start)
	c.findCosts(start)
	for _, pos := range positions {
		for _, size := range pos.Sizes() {
			findGaps(c, *size)
		}
	}
	return c.refuse(finding.OffsetsUnusable, "", err)
}

// findGaps reports records that windows would lack. A first start always begins somewhere in a log, so
// its first window does not count.
func findGaps(c *check, pos checkpoint.Position) {
	gap := func(format string, args ...any) {
		c.find("", finding.New(finding.RecordsMissing, format, args...).On(pos.Topic))
	}
	if t := pos.Takeover; t != nil && t.Lacking != stream.None {
		gap("In topic %s, retention has removed records whose windows have not been written yet. "+
			"These windows will be computed from the remaining records.", pos.Topic)
	}
	if t := pos.Takeover; t != nil && t.ByTimestamps {
		gap("The time setting has changed, and reading topic %s again would exceed max_replay. "+
			"The records of open windows will be looked up by their Kafka timestamps instead, which may miss some. "+
			"Raise max_replay to avoid that.", pos.Topic)
	}
	if pos.Anew {
		gap("Topic %s was deleted and recreated, so it will be read from its first record. "+
			"Records of the old topic that were in open windows are lost.", pos.Topic)
	}
	if pos.Incomplete != stream.None && (pos.Committed || pos.Takeover != nil) && c.plan.Spec.Window.Kind() == spec.KindSessions {
		const effect = "A session that was in progress will begin with the first record that can still be read."
		if cut := pos.Compacted; cut != nil {
			gap("%s %s %s", sentence(cut.Cause()), effect, sentence(cut.Cure()))
		} else {
			gap("In topic %s, records are missing before the offsets at which reading continues. %s", pos.Topic, effect)
		}
	}
}
