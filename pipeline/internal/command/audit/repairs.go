package audit

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/aggrun/aggrun/internal/commandapi/auditapi"
	"github.com/aggrun/aggrun/pipeline/internal/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/internal/core/engine"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/internal/export/table"
	"github.com/aggrun/aggrun/pipeline/internal/worker/backfill"
	"github.com/aggrun/aggrun/spec"
)

// This file builds the commands that correct what the audit has found. A backfill goes only from the first wrong window to
// the last, because it rewrites the equal results too, and would give those at the beginning of a cut log a warning.

// neededBackfill is the one backfill of a pipeline, which serves all its window sizes.
type neededBackfill struct {
	period engine.Gap
	// withdraws says that Kafka has extra results, or may have some once the inputs are corrected.
	withdraws, cannotWithdraw bool
	// lastEstimatedStart is the largest of those of the sinks.
	lastEstimatedStart int64

	// These are the results of DryRun.Changes.
	changedSettings []string
	olderThrough    int64
}

func (a *audit) backfillOf(plan *planner.Plan) *neededBackfill {
	if a.backfills[plan.Spec.Name] == nil {
		a.backfills[plan.Spec.Name] = &neededBackfill{olderThrough: stream.None, lastEstimatedStart: stream.None}
	}
	return a.backfills[plan.Spec.Name]
}

// needBackfill notes that a window of a sink is wrong in Kafka.
func (s *size) needBackfill(k *sink, window engine.Gap) *neededBackfill {
	k.wrongWindows[window] = true
	needed := s.backfillOf(s.plan.Plan)
	needed.include(s.plan.Plan, window)
	return needed
}

// include extends the backfill to a stored window, which may be of another size than those of the plan.
func (b *neededBackfill) include(plan *planner.Plan, window engine.Gap) {
	if plan.Spec.Window.Kind() != spec.KindClock {
		// The end of a session is the time of its last record, which has to be before the end of the range.
		from := timeOf(window.From).Truncate(time.Second)
		to := timeOf(window.To).Truncate(time.Second).Add(time.Second)
		b.period = b.period.With(engine.Gap{From: from.UnixNano(), To: to.UnixNano()})
		return
	}
	windows := planner.Open(plan)
	from := windows.Pane(window.From)
	b.period = b.period.With(engine.Gap{From: from, To: max(windows.Ceil(window.To), windows.LastEnd(from))})
}

// completeBackfill is called when all results of the size have their verdicts.
func (s *size) completeBackfill() {
	needed := s.backfillOf(s.plan.Plan)
	settings, olderThrough := s.dry.Changes()
	needed.changedSettings = append(needed.changedSettings, settings...)
	needed.olderThrough = max(needed.olderThrough, olderThrough)
	if needed.period != (engine.Gap{}) && s.dry.HadFutureRecords() {
		needed.period.From = min(needed.period.From, backfill.Nanos(s.From))
	}
	for _, k := range s.sinks {
		needed.lastEstimatedStart = max(needed.lastEstimatedStart, k.lastEstimatedStart)
	}
}

const whyNoWithdrawal = "--withdraw cannot be used with spans or with compacted topics"

// checkWithdrawal finds out whether a backfill would refuse --withdraw.
func (s *size) checkWithdrawal(ctx context.Context) error {
	err := s.dry.RefuseWithdrawal(ctx)
	if cluster.IsStop(err) {
		s.backfillOf(s.plan.Plan).cannotWithdraw = true
		return nil
	}
	return err
}

// keysPerDelete keeps a statement within what a server parses and a shell passes as one argument.
const keysPerDelete = 500

// listStatements adds the repairs of the tables to the summary.
func (s *size) listStatements(ctx context.Context) error {
	add := func(statement string, cautions ...string) {
		repair := auditapi.Repair{Kind: auditapi.SQL, Database: s.plan.Spec.Export.To, Command: statement, Cautions: cautions}
		s.summary.Repairs = append(s.summary.Repairs, repair)
	}
	for _, t := range s.tables.all {
		if err := s.findRelabelled(ctx, t); err != nil {
			return err
		}
		var cautions []string
		if t.deletesLastCopies {
			cautions = append(cautions, "The DELETE may remove the last copy of results that were right under an earlier version "+
				"of the spec or its lookup tables, so save these rows first.")
		}
		for keys := range slices.Chunk(t.toDelete, keysPerDelete) {
			add(table.DeleteKeys(t.Table.Name, keys), cautions...)
		}
		cautions = []string{"After the UPDATE, a running worker copies all that Kafka has of the sink to the table again. That " +
			"includes rows that you have deleted on purpose, so audit again afterwards."}
		if t.exported.MayHideRows {
			cautions = append(cautions, "Check first that row-level security does not merely hide the rows from this role.")
		}
		for _, name := range t.Sinks {
			if s.sinks[name].needsRewind {
				add(table.Rewind(t.Table.Name, name), cautions...)
			}
		}
	}
	return nil
}

// findRelabelled adds to t.toDelete if rows only look missing because their aggrun_sink was changed, which no rewind sets back.
func (s *size) findRelabelled(ctx context.Context, t *storedTable) error {
	for _, name := range t.Sinks {
		for keys := range slices.Chunk(s.sinks[name].missingRows, keysPerDelete) {
			found, err := s.tables.database.IsUnderOtherSink(ctx, t.Table.Name, name, keys)
			if err != nil {
				return err
			}
			if found {
				t.toDelete = append(t.toDelete, keys...)
			}
		}
	}
	return nil
}

// listBackfills adds the backfills to the summary, with earlier stages first.
func (a *audit) listBackfills() {
	for _, plan := range a.Loaded {
		needed := a.backfills[plan.Spec.Name]
		delete(a.backfills, plan.Spec.Name)
		if needed == nil || needed.period == (engine.Gap{}) {
			continue
		}
		options := []string{"--overwrite"}
		if needed.usesWithdraw() {
			options = append(options, "--withdraw")
		}
		if a.CompleteFrom != nil {
			options = append(options, "--complete-from", flagValue(plan, backfill.Nanos(*a.CompleteFrom)))
		}
		command := a.Commands(plan).Backfill(flagValue(plan, needed.period.From), flagValue(plan, needed.period.To), options...)
		a.summary.Repairs = append(a.summary.Repairs, auditapi.Repair{Kind: auditapi.Shell, Command: command, Cautions: needed.cautions(plan)})
	}
}

func (b *neededBackfill) usesWithdraw() bool {
	return b.withdraws && !b.cannotWithdraw
}

func (b *neededBackfill) cautions(plan *planner.Plan) []string {
	cautions := []string{"A backfill applies today's version of the spec and its lookup tables."}
	if len(b.changedSettings) > 0 {
		settings := slices.Compact(slices.Sorted(slices.Values(b.changedSettings)))
		cautions = append(cautions, "The workers of "+plan.Spec.Name+" run another version, which differs in "+
			strings.Join(settings, ", ")+". Deploy this one too.")
	}
	if b.olderThrough > b.period.From {
		cautions = append(cautions, "The workers wrote the windows of "+plan.Spec.Name+" up to "+flagValue(plan, b.olderThrough)+
			" with an earlier version, which may explain their differences.")
	}
	if b.lastEstimatedStart >= b.period.From {
		cautions = append(cautions, "The backfill of "+plan.Spec.Name+" also covers results whose source has lost records, and may "+
			"give them a warning. "+backfill.CompleteFromAdvice)
	}
	if b.usesWithdraw() {
		cautions = append(cautions, "--withdraw writes a tombstone for each extra result, so check first that all consumers "+
			"can read a record without a value.")
	} else if b.withdraws {
		cautions = append(cautions, "Any extra results of "+plan.Spec.Name+" will stay, because "+whyNoWithdrawal+".")
	}
	return cautions
}

// flagValue returns a time as a user would give it to --from for a plan.
func flagValue(plan *planner.Plan, ns int64) string {
	if ns <= backfill.Nanos(time.Time{}) {
		return "earliest"
	}
	local := timeOf(ns).In(cmp.Or(plan.Spec.Window.Timezone, time.UTC))
	if beginsDay := local.Add(-1).Day() != local.Day(); beginsDay {
		return local.Format(time.DateOnly)
	}
	return local.Format(time.RFC3339Nano)
}
