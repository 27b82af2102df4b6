package preflight

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// This file finds how durable a new sink or updates topic has to be, which is at least as durable as its sources.
//
// Say that a source keeps 365 days on two replicas, and that its first record is 30 days old. Retention counts from the
// time of a result's window, so the sink has to keep 395 days for the oldest result to last a year. It gets two
// replicas, unless the brokers' default is higher.

// Durability is what the sources of a new sink ask of it. Sinks of one window size with equal values are created together.
type Durability struct {
	replicas  int           // the largest replication factor of a source
	retention time.Duration // the longest limited retention of a source
	unlimited bool          // some source never removes records because of their age
	history   time.Duration // the age of the oldest window to be written, rounded up; 0 if the windows are recent
	usual     string        // the brokers' default of retention.ms, if the settings of a source show it
}

// findDurability sets the Durability of the sinks and updates topics that do not exist yet.
func (c *check) findDurability(ctx context.Context, usable Topics) error {
	isMissing := func(name string) bool { return !c.report.Sinks[name].Exists }
	feeding := usable.where(func(a *Topic) bool { return slices.ContainsFunc(c.plan.Outputs(a.Name), isMissing) })
	if len(feeding) == 0 || !c.willWrite() {
		return nil
	}
	first := c.first
	if first == nil {
		var err error
		first, err = firstTimes(c, feeding.partitions(), c.cluster.Logs(ctx, cluster.NewClock()))
		if err != nil {
			return err
		}
	}
	revise := c.plan.Spec.Updates.Revise // A revised result is up to this old.
	c.forOutputs(feeding, func(usable Topics) {
		for _, shared := range usable.BySink() {
			d := durabilityOf(shared)
			d.history = roundHistory(max(c.ageOfUnwritten(shared, first), revise))
			c.report.Sinks[shared[0].Sink].durability = d
		}
	})
	return nil
}

// willWrite reports whether the start goes ahead, and is not that of a command which only reads.
func (c *check) willWrite() bool {
	onlyReads := c.Backfill && c.BackfillFrom == nil
	return c.report.Refusal == nil && !onlyReads
}

// durabilityOf returns what the settings of some sources ask of their sink.
func durabilityOf(sources Topics) (d Durability) {
	for _, a := range sources {
		kept, limited := a.Settings.Retention()
		// Kafka ignores the retention.ms of a topic that is only compacted.
		onlyCompacted := a.Settings.Compacted() && !strings.Contains(a.Settings.Value[cluster.CleanupPolicy], "delete")
		isKnown := a.Settings.Value[cluster.RetentionMS] != ""
		d.unlimited = d.unlimited || onlyCompacted || isKnown && !limited
		d.retention = max(d.retention, kept)
		d.replicas = max(d.replicas, a.replicas)
		if d.usual == "" {
			d.usual = a.Settings.Default[cluster.RetentionMS]
		}
	}
	return d
}

// ageOfUnwritten returns how old the oldest records of some topics are whose windows are still to be written. first has
// the result of firstTimes.
func (c *check) ageOfUnwritten(sources Topics, first map[stream.Partition][]int64) time.Duration {
	var times []int64
	for _, id := range sources.partitions() {
		committedThrough := c.committedThrough(id)
		for _, t := range first[id] {
			times = append(times, max(t, committedThrough))
		}
	}
	if len(times) == 0 {
		return 0
	}
	oldest := oldestSet(times)
	switch {
	case c.Backfill && c.BackfillFrom.After(time.Unix(0, stream.Seventies)): // Older records may follow the first ones.
		return time.Since(*c.BackfillFrom)
	case c.Backfill:
		oldest = readFrom(spec.Start{Kind: spec.StartTime, Time: *c.BackfillFrom}, oldest)
	case c.report.First: // A topic that is added later is read from its beginning.
		oldest = readFrom(c.report.Origin.Start, oldest)
	}
	if oldest == stream.None {
		return 0
	}
	return time.Since(time.Unix(0, oldest))
}

// committedThrough returns the event time up to which the windows of a partition are not written again, or None.
func (c *check) committedThrough(id stream.Partition) int64 {
	if c.Backfill || !c.report.Commits.Has(id) {
		return stream.None
	}
	commit := c.report.Commits[id]
	stored, err := checkpoint.DecodeCheckpoint(commit.Metadata, commit.Offset)
	if err != nil {
		return stream.None
	}
	return stored.CommittedThrough
}

// roundHistory rounds an age up to hours or days, so that thousands of sinks need only a few different settings.
func roundHistory(age time.Duration) time.Duration {
	if age <= negligibleAge {
		return 0
	}
	unit := time.Hour
	if age > day {
		unit = day
	}
	return sum(age, unit-1).Truncate(unit)
}

// MostReplicas returns the largest replication factor of a report's usable sources, or 0.
func (r *Report) MostReplicas() int { return durabilityOf(r.Topics.Usable()).replicas }

// DurabilityOf returns the Durability of a sink that a report is to create. It is zero if the report does not have the
// sink. This is a function for the same reason as NoTopic.
func (r *Report) DurabilityOf(name string) Durability {
	if sink := r.Sinks[name]; sink != nil {
		return sink.durability
	}
	return Durability{}
}
