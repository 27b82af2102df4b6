package audit

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/startup/preflight"
	"github.com/aggrun/aggrun/pipeline/worker/backfill"
)

// This file keeps an audit from passing for source records that it cannot see.
//
// An open transaction hides all later records of its partition, even committed ones. A healthy producer may always have one
// open, so the audit waits only for the records that were there when it began.

// transactionPatience is how long an audit waits for those in all. Flink keeps a transaction open for minutes, and brokers
// abort any after 15 by default.
const transactionPatience = 15 * time.Minute

// markSources notes the high watermarks of all source topics, so that one wait serves all pipelines. After an error, the
// marks are taken later, and the checks of the pipeline report the cause.
func (a *audit) markSources(ctx context.Context) {
	listed, _ := a.Cluster().List(ctx, 0)
	a.topics = listed.Names()
	topics := slices.DeleteFunc(listed.Names(), func(topic string) bool {
		return listed[topic].Err != nil || !slices.ContainsFunc(a.loaded, func(plan *planner.Plan) bool {
			return slices.Contains(a.pipelines, plan.Spec.Name) && (a.reads(plan, topic) || declaresWindows(plan, topic))
		})
	})
	_, _, _ = cluster.AwaitStable(ctx, a.Cluster(), topics, a.marks, time.Time{}, nil)
}

func (a *audit) reads(plan *planner.Plan, topic string) bool {
	return plan.Matches(topic, a.loaded) && (a.Config.Selects == nil || a.Config.Selects(plan.Spec.Name, topic))
}

func declaresWindows(plan *planner.Plan, topic string) bool {
	spans := plan.Spans
	return spans != nil && spans.Topic == topic
}

// awaitTransactions waits until the source records of the beginning can be read, and notes the sinks for which they cannot.
func (s *size) awaitTransactions(ctx context.Context) error {
	deadline := s.summary.Began.Add(transactionPatience)
	_, open, err := cluster.AwaitStable(ctx, s.Cluster(), s.source.Inputs(), s.marks, deadline, func(open []stream.Partition) {
		s.Config.Log.Info("Waiting for open transactions to end, because they hide later records of the source.",
			"partitions", cluster.NamePartitions(open), "at_most", words.Duration(time.Until(deadline).Round(time.Second)))
	})
	for _, id := range open {
		for name, k := range s.sinks {
			if declaresWindows(s.plan, id.Topic) || name == s.plan.Sink(id.Topic) {
				k.hidden = append(k.hidden, id)
			}
		}
	}
	return err
}

// reportHidden reports a sink whose source has a transaction that has not ended.
func (s *size) reportHidden(k *sink) error {
	addPeriod(&k.unchecked, s.times)
	k.needed.addRisk(isUnaudited, s.times, "")
	return s.recordPeriod(k, s.wholePeriod(), unchecked("Transactions have been open for "+words.Duration(transactionPatience)+
		" in "+cluster.NamePartitions(k.hidden)+", and hide later records. "+cluster.FindHangingAdvice+"."))
}

// reportUnwritten reports the topics that no worker has begun to read. Like open windows, they are left out by latest.
func (s *size) reportUnwritten() error {
	leftOut := map[string]bool{}
	for _, shared := range s.source.Unwritten.BySink() {
		hasRecords := slices.ContainsFunc(shared, func(topic *preflight.Topic) bool {
			return slices.ContainsFunc(topic.Partitions, func(id stream.Partition) bool { return s.marks[id] > 0 })
		})
		if hasRecords {
			s.backfillOf(s.plan, shared[0].Name).addRisk(isUnaudited, s.times, "")
		}
		if !hasRecords || s.To.IsZero() || !s.isAsked {
			for _, topic := range shared {
				leftOut[topic.Name] = true
			}
			continue
		}
		k := &sink{counts: Sink{Sink: shared[0].Sink}}
		s.report.Sinks = append(s.report.Sinks, &k.counts)
		reason := "The sink " + k.counts.Sink + " does not exist, because no worker has found its source yet."
		if err := s.recordPeriod(k, s.wholePeriod(), unchecked(reason)); err != nil {
			return err
		}
	}
	if len(leftOut) > 0 {
		s.note("These new topics were left out, because no worker has read them yet: " + listOf(leftOut) + ".")
	}
	return nil
}

// wholePeriod returns the range of the audit for a verdict about all its windows.
func (a *audit) wholePeriod() engine.Gap {
	return engine.Gap{From: max(backfill.Nanos(a.From), 0), To: backfill.Nanos(cmp.Or(a.To, a.summary.Began))}
}

// leaveOutSkipped leaves out the windows from before the start of the pipeline, unless they have results or --from has a time
// that asks for them.
func (s *size) leaveOutSkipped(context.Context) error {
	firstCloses := maps.Clone(s.kafka.FirstCloses)
	for _, t := range s.tables.all {
		for _, name := range t.Sinks {
			if first, hasResults := firstCloses[name]; t.firstEnd != stream.None && (!hasResults || t.firstEnd < first) {
				firstCloses[name] = t.firstEnd
			}
		}
	}
	if s.isAsked && !s.From.IsZero() {
		firstAsked := s.plan.EndOfLastStartedBefore(s.askedTimes().From) + 1
		for name := range s.sinks {
			firstCloses[name] = min(cmp.Or(firstCloses[name], firstAsked), firstAsked)
		}
	}
	s.dry.LeaveOutSkipped(firstCloses)
	return nil
}
