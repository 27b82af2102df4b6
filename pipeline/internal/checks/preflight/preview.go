package preflight

import (
	"context"

	"github.com/aggrun/aggrun/internal/finding"
	"github.com/aggrun/aggrun/pipeline/internal/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/internal/checks/cost"
	"github.com/aggrun/aggrun/pipeline/internal/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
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
	if _, err := c.commits(ctx); err != nil || c.report.Refusal != nil || c.logged >= 0 {
		return err
	}
	usable = usable.Usable()
	logs := c.cluster.Logs(ctx, cluster.NewClock()).Decoding(c.schemas.Trial)
	positions, unloaded, err := c.locate(usable, logs)
	c.report.Positions = positions
	c.findCosts(cost.Start{Positions: positions, Commits: c.report.Commits, Reads: c.report.Topics.Has, Unloaded: unloaded})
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
	gap := func(message string, attrs ...any) {
		c.find(finding.RecordsMissing, "", message, append([]any{"topic", pos.Topic}, attrs...)...)
	}
	if t := pos.Takeover; t != nil && t.Lacking != stream.None {
		gap("retention has removed records of windows that are still to be written: they are made of what is left")
	}
	if t := pos.Takeover; t != nil && t.ByTimestamps {
		gap("time has changed, and the shard has more records than max_replay: those of the open windows are looked up by their timestamps, which may miss some")
	}
	if pos.Anew {
		gap("a topic was deleted and recreated: it is read from its first record on; records of the old topic that were in open windows are lost")
	}
	if pos.Incomplete != stream.None && (pos.Committed || pos.Takeover != nil) && c.plan.Spec.Window.Kind() == spec.KindSessions {
		const effect = ": a session that was going on is written from its first record that is read"
		if cut := pos.Compacted; cut != nil {
			gap(cut.Cause() + effect + ". " + cut.Cure())
		} else {
			gap("records are missing before the offsets at which reading continues" + effect)
		}
	}
}
