package exporter

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/export/feed"
	"github.com/aggrun/aggrun/pipeline/export/table"
	"github.com/aggrun/aggrun/pipeline/status"
	"github.com/aggrun/aggrun/spec"
)

// This file turns what happens to the feed of a sink into its status, its problems and the lines of the log.

// Moved implements feed.Observer.
func (j *job) Moved(positions []feed.Position, ends map[stream.Partition]stream.End, rows, withdrawn int) {
	j.offsets = map[stream.Partition]int64{}
	for _, p := range positions {
		j.offsets[p.Partition] = p.Next
	}
	if rows+withdrawn > 0 {
		j.hasWritten()
	}
	j.status.Rows += int64(rows)
	j.status.Withdrawn += int64(withdrawn)
	j.measureLag(ends)
	if j.status.Lag == 0 {
		j.status.Current = time.Now()
	}
	j.publish(rows, withdrawn)
}

func (j *job) measureLag(ends map[stream.Partition]stream.End) {
	j.status.Lag = 0
	for id, offset := range j.offsets {
		j.status.Lag += max(0, ends[id].Stable-offset)
	}
}

func partitionsOf(offsets map[stream.Partition]int64) []stream.Partition {
	return slices.Collect(maps.Keys(offsets))
}

// publish makes the status of the job visible. rows and withdrawn count what it has sent since the previous call.
func (j *job) publish(rows, withdrawn int) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.exports[j.target.Sink] = j.status
	j.unpublished.rows += rows
	j.unpublished.withdrawn += withdrawn
}

// release removes the status and the problems of a job that has ended. The next owner of the sink reports its own.
func (j *job) release() {
	j.Problems.AbandonTopic(finding.ExportBlocked, j.target.Sink)
	j.Problems.AbandonTopic(finding.ExportGap, j.target.Sink)
	j.Problems.AbandonTopic(finding.ExportTakenOver, j.target.Sink)
	j.mu.Lock()
	defer j.mu.Unlock()
	delete(j.exports, j.target.Sink)
}

// publishAll hands the status of all jobs to Publish.
func (e *Exporter) publishAll() {
	e.mu.Lock()
	defer e.mu.Unlock()
	bySink := func(a, b status.Export) int { return cmp.Compare(a.Sink, b.Sink) }
	e.Publish(slices.SortedFunc(maps.Values(e.exports), bySink), e.unpublished.rows, e.unpublished.withdrawn)
	e.unpublished.rows = 0
	e.unpublished.withdrawn = 0
}

// subject names the table for a message.
func (j *job) subject() string {
	return "table " + j.target.Name.String() + " in database " + j.Plan.Spec.Export.To
}

// Lacks implements feed.Observer.
func (j *job) Lacks(missing feed.Period) {
	if missing == j.missing {
		return
	}
	j.missing = missing
	if missing.IsZero() {
		j.Problems.Clear(finding.ExportGap, j.target.Sink)
		return
	}
	j.Problems.Raise(j.gap())
}

// gap returns the problem of a table that lacks the results of j.missing.
func (j *job) gap() finding.Finding {
	// Whole seconds are easier to read. They are rounded outwards, because a backfill takes only whole windows.
	to := cluster.Moment(time.Unix(0, j.missing.To).Add(time.Second - 1).Truncate(time.Second).UnixNano())
	from, period := "", "up to "+to
	if j.missing.From > 0 {
		from = cluster.Moment(time.Unix(0, j.missing.From).Truncate(time.Second).UnixNano())
		period = "from " + from + " to " + to
	}
	return finding.Problem(finding.ExportGap, "Results in %s or its updates topic were deleted or lost before they were exported, "+
		"so %s may lack windows %s.", j.target.Sink, j.subject(), period).On(j.target.Sink).Itemize().
		Do("This problem stays until you run `%s` in the database. Do that after restoring the windows with a backfill.",
			table.ForgetGap(j.target.Name, j.target.Sink)).
		Run(j.Commands.Backfill(from, to, "--overwrite"))
}

// reportTakeover raises or clears the problem of a lease that has been taken over from another writer.
func (j *job) reportTakeover() {
	takeover := j.store.Takeover()
	if takeover == j.takeover {
		return
	}
	j.takeover = takeover
	if takeover.From == "" {
		j.Problems.Clear(finding.ExportTakenOver, j.target.Sink)
		return
	}
	j.Problems.Raise(j.takenOver())
}

// takenOver returns the problem of j.takeover.
func (j *job) takenOver() finding.Finding {
	return finding.Problem(finding.ExportTakenOver, "The export of %s to %s was taken over from %s, which has another "+
		"consumer group or Kafka cluster. The table may now have results of both.", j.target.Sink, j.subject(), j.takeover.From).
		On(j.target.Sink).Itemize().
		Do("That is expected after renaming the group or moving to another cluster. Otherwise, give the wrong writer a table "+
			"of its own. Once the right one has taken over, delete the wrong rows and run `%s`, or backfill the windows that "+
			"Kafka no longer has. This problem stays until you run the following SQL.", table.Rewind(j.target.Name, j.target.Sink)).
		Run(j.takeover.Acknowledge)
}

// reportEmptyTable only mentions a table that has lost all its rows, because they may have been deleted on purpose.
func (j *job) reportEmptyTable(ctx context.Context) error {
	isEmpty, err := j.store.IsNewlyFoundEmpty(ctx)
	if isEmpty {
		j.Problems.Mention(finding.Problem(finding.ExportIncomplete, "The %s is empty, although its offsets say that results "+
			"of %s have been exported to it. The export continues after them.", j.subject(), j.target.Sink).
			Titled("A table has lost its rows").On(j.target.Sink).
			Do("Unless you have deleted the rows on purpose, restore a dump of the whole database. To load only what Kafka "+
				"still has, run `%s`, and likewise for any other sink of the table.", table.Rewind(j.target.Name, j.target.Sink)))
	}
	return err
}

func (j *job) rewound() {
	j.Problems.Info("Rewound the export of " + j.target.Sink + ", because " + j.subject() + " was replaced without its offsets.")
}

// Begins implements feed.Observer.
func (j *job) Begins(topic string) {
	j.Problems.Mention(finding.Problem(finding.ExportIncomplete, "Retention has already removed the oldest results in %s, "+
		"so %s is loaded only with those that remain.", topic, j.subject()).On(topic).
		Do("Use a backfill if the table needs the older ones too."))
}

// Reloads implements feed.Observer.
func (j *job) Reloads(topic string) {
	j.Problems.Observe(finding.Problem(finding.ExportIncomplete, "The export to %s was rewound, but retention has already "+
		"removed the oldest results in %s, so their rows are not repaired.", j.subject(), topic).
		Titled("A table is loaded again only in part").On(topic).
		Do("Use a backfill if older rows may be missing or outdated too, as they are after restoring an old dump."))
}

// ChangedText implements feed.Observer.
func (j *job) ChangedText(field string) {
	j.Problems.Observe(finding.Problem(finding.ExportTextChanged, "A value of %s has a zero byte or is not UTF-8, which "+
		"PostgreSQL cannot store. In %s, such bytes are replaced by U+FFFD.", field, j.subject()).
		On(j.target.Sink).In("field " + field).
		Do("Clean the field in the producer or with derive, if you need to tell such values apart in the table."))
}

func (j *job) renamed(field, column string) {
	reason := fmt.Sprintf("is longer than the %d bytes that PostgreSQL allows", spec.MaxTableName)
	if len(field) <= spec.MaxTableName {
		reason = "is reserved for a column that every exported table has"
	}
	j.Problems.Mention(finding.Problem(finding.ExportTextChanged, "The name %s %s, so its column in %s is named %s.",
		field, reason, j.subject(), column).
		Titled("A name was changed to fit the table").On(j.target.Sink).In("field " + field).
		Do("To choose the name yourself, rename the field with map."))
}

func (j *job) altered(statements []string) {
	j.Problems.Info("Created the missing tables or columns for " + j.subject() + ".")
	j.Log.Debug("Ran the DDL of an export.", "statements", statements)
}
