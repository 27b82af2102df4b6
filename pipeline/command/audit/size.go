package audit

import (
	"context"
	"errors"

	"github.com/aggrun/aggrun/pipeline/broker/resultvalues"
	"github.com/aggrun/aggrun/pipeline/command/published"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/warned"
	"github.com/aggrun/aggrun/pipeline/export/table"
	"github.com/aggrun/aggrun/pipeline/startup/preflight"
	"github.com/aggrun/aggrun/pipeline/worker/backfill"
)

// This file takes the steps of an audit for one window size.

// size is the audit of one window size of a pipeline.
type size struct {
	*audit
	*scope
	plan    *planner.Plan   // the live one
	allowed stream.Warnings // those that the user accepts
	report  *Size

	source backfill.DrySource
	dry    *backfill.DryRun
	kafka  *published.Results
	sinks  map[string]*sink
	tables tables

	// The schemas of computed results and of stored ones are in different registries.
	ofComputed, ofStored *resultvalues.Decoder
	comparisons          []comparison         // the memory of compareAll
	expected             []resultvalues.Field // the memory of compareWithTable

	checked engine.Gap // encloses the results that were asked for, and have been compared
	// gained has the fields that only computed results have, and dropped those that the spec no longer has.
	gained, dropped map[string]bool
	// expired counts the results that earliest has left out because Kafka has deleted them, and onlyInTable those that were
	// compared with the table alone. foreign counts those of other pipelines.
	expired, onlyInTable, foreign int64
	expiredThrough                int64 // the end of the last window that expired counts

	displaced map[stream.ResultID][]*extraResult // one from each shard
	// warnedResults has the windows of the results that have been found with each warning.
	warnedResults warned.Ranges

	hasRenamedField    bool // some result lacks a named aggregate, and has a field that the spec lacks
	hasOutdatedSamples bool // some computed result has stream.SampleOutdated
	// hasOptionalWarnings says that some stored result has a warning of DryRun.OptionalWarnings.
	hasOptionalWarnings bool
}

// sink is what the audit knows about one sink.
type sink struct {
	ofSize sinkOfSize
	target table.Target
	counts Sink
	table  *storedTable // nil if none is compared
	inputs wrongInputs
	*asInput
	// unchecked has the windows in which the source has not shown whether Kafka's results are right.
	unchecked warned.Ranges

	// hidden has the source partitions in which a transaction has not ended. If there are any, no result is judged.
	hidden []stream.Partition
	// oldWindows have a risk of changedSpec unless they are among renewedWindows, in which a backfill has written a result
	// since the last change.
	oldWindows, renewedWindows map[engine.Gap]bool

	hasOpenResults bool
	needsRewind    bool
	missingRows    []table.Key
}

func (a *audit) newSize(plan *planner.Plan) *size {
	s := &size{
		audit:     a,
		displaced: map[stream.ResultID][]*extraResult{},
		scope:     a.scopes[plan],
		plan:      plan,
		report:    describe(plan),
		sinks:     map[string]*sink{},
		gained:    map[string]bool{},
		dropped:   map[string]bool{},
	}
	for warning := range stream.KnownWarnings.Shown().Each() {
		if a.Allows(plan.Spec.Name, warning.String()) {
			s.allowed |= warning
		}
	}
	return s
}

func (s *size) run(ctx context.Context) error {
	err := s.locate(ctx)
	if errors.As(err, new(backfill.NoWindow)) {
		return s.reportNoWindow(err)
	}
	if err != nil {
		return err
	}

	s.kafka = published.New(published.Config{
		Plan:     s.source.Plan,
		Cluster:  s.source.Cluster,
		Periods:  s.dry.Periods(),
		Judge:    preflight.NewJudge(s.source.Plan, s.source.Cluster, s.source.Schemas, s.source.Known, s.source.Topics),
		Progress: s.progressOf("reading the stored results"),
	})
	defer s.kafka.Close()
	defer s.tables.spool.Close()
	awaitRevisions := func(ctx context.Context) error { return s.await(ctx, s.dry.IsRevised) }
	steps := []func(context.Context) error{
		awaitRevisions, s.kafka.Read, s.readTables, s.findWrongInputs, s.checkWithdrawal, s.leaveOutSkipped, s.compute,
		s.judgeLeftovers, s.assessDisplaced,
	}
	for _, step := range steps {
		if err := step(ctx); err != nil {
			return err
		}
	}
	if err := s.reportPeriods(); err != nil {
		return err
	}
	if err := s.reportUnwritten(); err != nil {
		return err
	}
	s.describeRun()
	if err := s.describeUnseenWarnings(ctx); err != nil {
		return err
	}
	s.assessRun()
	s.assessInputs()
	changedSettings := s.dry.ChangedSettings()
	isRevising := s.plan.Spec.Updates.Revise > 0 && s.dry.HasWorkLeft()
	computed := s.times
	if skipped := s.dry.SkippedThrough(); skipped != stream.None {
		computed.From = max(computed.From, s.plan.StartOf(skipped)+1)
	}
	for _, k := range s.sinks {
		s.confirm(k)
		k.isRevising = isRevising
		k.needed.computed[s.plan] = computed
		k.needed.changedSettings = append(k.needed.changedSettings, changedSettings...)
	}
	return s.listStatements(ctx)
}

// locate prepares the dry run.
func (s *size) locate(ctx context.Context) (err error) {
	if s.source, err = s.DrySource(ctx, s.plan); err != nil {
		return err
	}
	s.ofComputed = resultvalues.NewDecoder(s.source.ComputedSchemas)
	s.ofStored = resultvalues.NewDecoder(s.source.StoredSchemas)
	for _, shared := range s.source.Topics.BySink() {
		output, _ := s.source.Serde.Output(shared[0].Name) // The checks have refused topics whose names clash.
		k := &sink{target: table.Targets(s.plan, shared[0].Name, output)[0]}
		k.asInput = &asInput{wrongWindows: map[engine.Gap]bool{}, computableFrom: warned.Farthest, lastEstimatedStart: stream.None}
		k.needed = s.backfillOf(s.plan, shared[0].Name)
		k.oldWindows = map[engine.Gap]bool{}
		k.renewedWindows = map[engine.Gap]bool{}
		k.counts.Sink = k.target.Sink
		k.ofSize = sinkOfSize{s.plan, k.target.Sink}
		s.sinks[k.target.Sink] = k
		s.report.Sinks = append(s.report.Sinks, &k.counts)
		s.audited[k.ofSize] = k.asInput
	}
	if err := s.awaitTransactions(ctx); err != nil {
		return err
	}
	request := s.dryRequest(s.times)
	request.Progress = func(p backfill.Progress) { s.progressOf(p.Step)(p.Done, p.Total) }
	s.dry, err = backfill.Locate(ctx, s.source, request)
	if err != nil {
		return err
	}
	for name, period := range s.dry.Periods() {
		s.sinks[name].computableFrom = stream.None
		beginsLater := s.From.IsZero() && period.From > s.plan.Ceil(s.times.From)
		if expired, _ := s.dry.Expired(name); beginsLater || expired != (engine.Gap{}) {
			s.sinks[name].computableFrom = period.From
		}
	}
	return nil
}

func (s *size) progressOf(step string) func(done, total int64) {
	return func(done, total int64) { s.Progress(s.report.Pipeline+" "+s.report.Window, step, done, total) }
}

func (s *size) compute(ctx context.Context) error {
	compare := func(all []backfill.Computed) error { return s.compareAll(ctx, all) }
	return s.dry.Compute(ctx, backfill.DryHooks{Results: compare, ComparesIDs: true})
}
