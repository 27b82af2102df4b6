// Package preflight checks a pipeline against its cluster, and works out what a start would do and what is wrong with
// it.
//
//	plan, Cluster, Schemas, what the process already knows -> Check -> Report
//
// Package supervisor calls Check at startup and whenever it looks for new topics, and then applies the Report, for
// example by creating sinks and registering their schemas. The command `aggrun plan` prints the same report, so a plan
// and a start cannot disagree. The checks themselves cannot write anything, because the interfaces Cluster and Schemas
// have only methods that read. CheckOffline runs those checks that need nothing but the schemas of the topics.
//
// Begin with check.run in this file, which calls the checks in order. Each check is in a file that is named after its
// subject. A topic that cannot be used is excluded, so that it does not hold up the other topics (excluded.go).
package preflight

import (
	"context"
	"log/slog"
	"math"
	"strings"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/aggrun/aggrun/pipeline/format/records"
	"github.com/aggrun/aggrun/pipeline/format/registry"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Cluster reads topics, logs and groups. cluster.Client describes the methods.
type Cluster interface {
	List(ctx context.Context, age time.Duration) (kadm.TopicDetails, error)
	Missing(ctx context.Context, topics []string) (missing, errs map[string]error)
	Settings(ctx context.Context, topics []string) map[string]cluster.Settings
	ValidateCreation(ctx context.Context, name string, topic kmsg.CreateTopicsRequestTopic) (cluster.Settings, error)
	Unpermitted(ctx context.Context, topics []string, op kmsg.ACLOperation) (map[string]error, error)

	Logs(ctx context.Context, clock cluster.Clock) cluster.Logs
	Bounds(ctx context.Context, topics []string) (map[stream.Partition]checkpoint.Bounds, error)
	Tails(ctx context.Context, topics []string, n int64) map[string]*cluster.Tail
	Sample(ctx context.Context, ranges cluster.Ranges, mostBytes int64) (cluster.Sampled, error)
	LastResults(ctx context.Context, plan *planner.Plan, sinks []string, limit time.Duration, log *slog.Logger, wanted func(*kgo.Record) (bool, error)) (trimmed []string, err error)
	LastWindows(ctx context.Context, plan *planner.Plan, sinks []string, limit time.Duration, log *slog.Logger) (last map[string]int64, trimmed []string, err error)
	FirstWindows(ctx context.Context, plan *planner.Plan, sinks []string, wanted func(*kgo.Record) bool) (first map[string]int64, unread map[string]error, err error)
	ByShard(ctx context.Context, plan *planner.Plan, latest map[string]int64, warn func(finding.Finding)) (map[string]int64, error)

	Commits(ctx context.Context, group string) (cluster.Commits, error)
	StableCommits(ctx context.Context, group string, ids []stream.Partition) (cluster.Commits, error)
	Groups(ctx context.Context) ([]string, error)
	Reading(ctx context.Context, group string, topics []string) bool
}

// Schemas reads the registries of a plan. cluster.Schemas describes the methods.
type Schemas interface {
	Latest(ctx context.Context, source int, subject string) (*format.Schema, error)
	Versions(ctx context.Context, source int, subject string) ([]*format.Schema, error)
	Framing(source int, topic string) *records.Framing
	IDs(ctx context.Context, source int, topic string, of []*kgo.Record) ([]registry.ID, error)
	ByID(ctx context.Context, source int, topic string, id registry.ID, patience time.Duration) (*format.Schema, error)
	OfSink(ctx context.Context, sink string) (*format.Schema, error)
	OfResult(ctx context.Context, sink string, id int32) (*format.Schema, error)
	Compatible(ctx context.Context, sink string, schema *format.Schema) error
	Trial(log *slog.Logger) *records.Serde
	Reading(reader *planner.Plan) *cluster.Schemas
	TrialOf(plan *planner.Plan, log *slog.Logger) *records.Serde
}

// check is one call of Check: what it is given, has read, and has found. The checks are functions
// that take it.
type check struct {
	Known
	plan    *planner.Plan
	cluster Cluster
	schemas Schemas
	report  Report

	samples [][]planner.Schema // the last records of topics of plain JSON, by source
	logged  int                // lines of the log when the start turned out to be refused; -1: it has not
	starts  int                // lines of the log when the usable topics were known

	first map[stream.Partition][]int64 // the result of firstTimes for the usable topics; nil unless this is a first start
}

// Check returns what a start of the plan would do, or for a running pipeline what follows from new
// topics. The error says why that cannot be found out, such as a broker that does not answer or a
// missing permission. What is wrong with the spec is in the report.
func Check(ctx context.Context, plan *planner.Plan, from Cluster, schemas Schemas, known Known) (Report, error) {
	c := newCheck(plan, from, schemas, known)
	err := c.run(ctx)
	c.conclude()
	return c.report, err
}

func newCheck(plan *planner.Plan, from Cluster, schemas Schemas, known Known) *check {
	if known.Memory == nil {
		known.Memory = NewMemory()
	}
	return &check{
		Known: known, plan: plan, cluster: from, schemas: schemas, logged: -1, starts: math.MaxInt,
		report:  Report{Origin: known.origin(plan), Sinks: map[string]*Sink{}},
		samples: make([][]planner.Schema, len(plan.Spec.Sources)),
	}
}

func (c *check) run(ctx context.Context) error {
	list, err := c.findTopics(ctx)
	if err != nil {
		return err
	}
	all := c.report.Topics
	c.checkTopics(ctx, all, list)
	if err := c.checkSpans(ctx, all.Usable()); err != nil {
		return err
	}
	c.checkSchemas(ctx, all)
	if err := c.checkState(ctx); err != nil {
		return err
	}
	if err := c.checkShards(ctx, all); err != nil {
		return err
	}
	c.starts = len(c.report.Log)
	c.logFields(ctx, all.Usable())
	c.warnOfDefaults(ctx, all.Usable())
	warnOfForeignIDs(ctx, c, all.Usable())
	if c.Running != nil {
		return c.findDurability(ctx, all.Usable())
	}
	if err := c.checkStart(ctx, all.Usable()); err != nil {
		return err
	}
	if err := c.findDurability(ctx, all.Usable()); err != nil {
		return err
	}
	c.warnOfStages(ctx, all.Usable())
	if c.Sample == 0 {
		return nil
	}
	return c.preview(ctx)
}

// checkTopics checks what brokers know about the topics and their sinks.
func (c *check) checkTopics(ctx context.Context, all Topics, list kadm.TopicDetails) {
	c.forSizes(all, func(usable Topics) {
		for _, a := range usable {
			checkOverlaps(c, a)
		}
	})
	checkPermissions(ctx, c, all.Usable())
	c.forOutputs(all, func(usable Topics) { findSinks(ctx, c, usable, list) })
	c.readSettings(ctx, all.Usable())
	c.forSizes(all, func(usable Topics) { checkRetention(c, usable) })
	c.settle()
}

// checkSchemas finds the schemas of the topics, and derives those of their sinks.
func (c *check) checkSchemas(ctx context.Context, all Topics) {
	findSchemas(ctx, c, all.Usable())
	if c.Running == nil {
		sampleJSON(ctx, c, all.Usable())
	}
	checkKeys(ctx, c, all.Usable())
	checkHeaders(ctx, c, all.Usable())
	for _, a := range all.Usable() {
		a.Err = unwrap(ctx, c, a)
	}
	c.forOutputs(all, func(usable Topics) { checkSinkSchemas(ctx, c, usable) })
	c.settle()
}

// checkStart has the checks that concern the pipeline as a whole. A running one has passed them.
func (c *check) checkStart(ctx context.Context, usable Topics) error {
	if len(usable) == 0 {
		return nil
	}
	for _, f := range SpecFindings(c.plan, c.Writers) { // A plan asks for them itself, also without a cluster.
		isOffInBackfill := strings.HasSuffix(f.Path, ".dead_letter_topic") || strings.HasSuffix(f.Path, ".updates.every")
		if !c.Backfill || !isOffInBackfill {
			c.report.Log = append(c.report.Log, f)
		}
	}
	if err := c.checkFields(ctx); err != nil {
		return err
	}
	c.warnOfChanges(ctx, usable)
	if c.warnOfJSONFields(ctx); c.Backfill {
		return nil
	}
	c.warnOfSourceTimestamps(usable)
	c.checkUnique(ctx, usable)
	c.warnOfPooledSums(ctx, usable)
	c.forSizes(usable, c.warnOfSinkTimestamps)
	c.forSizes(usable, c.warnOfShortLived)
	c.forOutputs(usable, c.warnOfCompactedResults)
	c.forSizes(usable, c.warnOfUnrevised)
	c.warnOfSharedName()
	c.warnOfTooManySamples(ctx, usable)
	if err := c.findOrigin(ctx, usable); err != nil {
		return err
	}
	warnOfStart(c, usable)
	c.forSizes(usable, c.warnOfRefusedResults) // after findOrigin, which finds the history that a first start reads
	return tryRecent(ctx, c, usable.Usable())
}
