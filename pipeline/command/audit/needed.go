package audit

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stages"
	"github.com/aggrun/aggrun/pipeline/core/warned"
	"github.com/aggrun/aggrun/spec"
)

// This file collects which windows of a sink need a backfill, and what speaks against one. A backfill serves all window sizes
// of its source topics, so a sink and those of its rollups are collected together. repairs.go turns them into commands.

// neededBackfill is what the audit has found out about the backfills of one sink and its rollups.
type neededBackfill struct {
	// topic selects the sink as a value of --topic.
	topic string
	// computed has the range within which the sink's windows have been computed, for each of loaded that has one.
	computed map[*planner.Plan]engine.Gap
	// wrong has the periods that a backfill has to cover in one piece, each of which is a window or encloses one.
	wrong   map[engine.Gap]*change
	lastEnd int64 // the latest end among them
	// risks has the windows of each risk, and details has what its text needs.
	risks   [riskCount]warned.Ranges
	details [riskCount]string

	cannotWithdraw bool
	// changedSettings has the results of DryRun.ChangedSettings.
	changedSettings []string
	// earlierStages has the sinks whose wrong results were read for this one.
	earlierStages map[*neededBackfill]bool
	// repairs is set by listBackfills.
	repairs []repair
}

// change is what a backfill of some period would do.
type change struct {
	results int64 // how many are wrong
	// withdraws says that Kafka has extra results, or may have some once the inputs are corrected.
	withdraws bool
}

// backfillOf returns what is known about the sinks of a source topic in one of loaded.
func (a *audit) backfillOf(plan *planner.Plan, topic string) *neededBackfill {
	name := plan.Spec.Name
	if a.backfills[name] == nil {
		a.backfills[name] = map[string]*neededBackfill{}
	}
	firstSize := a.loaded[slices.IndexFunc(a.loaded, func(size *planner.Plan) bool { return size.Spec.Name == name })]
	sink := firstSize.Sink(topic)
	if a.backfills[name][sink] == nil {
		a.backfills[name][sink] = &neededBackfill{
			topic:         topic,
			computed:      map[*planner.Plan]engine.Gap{},
			wrong:         map[engine.Gap]*change{},
			earlierStages: map[*neededBackfill]bool{},
		}
	}
	return a.backfills[name][sink]
}

// sourceOf returns a source topic of an earlier stage's sink, or "" if it has none.
func (a *audit) sourceOf(link stages.Link) string {
	for _, topic := range append(link.Writer.Exact(), a.topics...) {
		if link.Writer.Sink(topic) == link.Topic && link.Writer.Matches(topic, a.loaded) {
			return topic
		}
	}
	return ""
}

// needBackfill notes that a result of a sink is wrong in Kafka.
func (s *size) needBackfill(k *sink, window engine.Gap) *change {
	k.wrongWindows[window] = true
	needed := s.include(k.needed, s.plan, window)
	needed.results++
	return needed
}

// include makes the backfills of a plan's sink cover a stored window, which may be of another size than those of the plan.
func (a *audit) include(b *neededBackfill, plan *planner.Plan, window engine.Gap) *change {
	var period engine.Gap
	if plan.Spec.Window.Kind() == spec.KindClock {
		period.From = plan.Pane(window.From)
		period.To = max(plan.Ceil(window.To), plan.LastEnd(period.From))
	} else {
		// A backfill writes all sessions that overlap its range, so that stays within the range of the audit.
		audited := a.askedTimes()
		if own := a.scopes[plan]; own != nil {
			audited = own.times
		}
		period = timesOfSession(window)
		period.From = min(max(period.From, audited.From), audited.To-1)
		period.To = max(min(period.To, audited.To), audited.From+1)
	}
	return b.cover(period)
}

// timesOfSession returns the whole seconds that enclose a session. Its end is the time of its last record, which has to be
// before the end of a range.
func timesOfSession(bounds engine.Gap) engine.Gap {
	return engine.Gap{
		From: timeOf(bounds.From).Truncate(time.Second).UnixNano(),
		To:   timeOf(bounds.To).Truncate(time.Second).Add(time.Second).UnixNano(),
	}
}

// cover notes a period that a backfill has to write in one piece.
func (b *neededBackfill) cover(period engine.Gap) *change {
	b.lastEnd = max(b.lastEnd, period.To)
	if b.wrong[period] == nil {
		b.wrong[period] = &change{}
	}
	return b.wrong[period]
}

// addRisk notes a risk of writing the windows that overlap a period. detail may be "".
func (b *neededBackfill) addRisk(found risk, period engine.Gap, detail string) {
	addPeriod(&b.risks[found], period)
	b.details[found] = cmp.Or(b.details[found], detail)
}

const whyNoWithdrawal = "--withdraw cannot be used with spans or with compacted topics"

// checkWithdrawal finds out whether a backfill would refuse --withdraw.
func (s *size) checkWithdrawal(ctx context.Context) error {
	err := s.dry.RefuseWithdrawal(ctx)
	if !cluster.IsStop(err) {
		return err
	}
	for _, k := range s.sinks {
		k.needed.cannotWithdraw = true
	}
	return nil
}
