package audit

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/aggrun/aggrun/internal/commandapi/auditapi"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/internal/core/engine"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/worker/backfill"
)

// This file builds the backfills that correct what the audit has found. Each has the worst kind of all that it would write.
//
// Wrong windows that overlap are repaired together, so a range is split only between the longest of them. Neighbouring
// repairs of one kind become one command, unless the windows between them are of a worse kind. If Monday is from before an
// edit of the spec, and late records have come for Monday, Wednesday and Friday, Monday gets a command for review, and the
// days from Wednesday to Friday get one that a script may run.

// kind says who may run a backfill. A later one is worse.
type kind int

const (
	addsRecords kind = iota // anybody
	needsReview             // a person who has decided that the stored results are wrong
	makesWorse              // nobody, so it is not printed
)

// repair is a backfill of one pipeline.
type repair struct {
	period engine.Gap
	change
	risks []risk
	kind  kind
}

// listBackfills adds the backfills to the summary, with earlier stages first.
func (a *audit) listBackfills() {
	isListed := map[string]bool{}
	for _, plan := range a.Loaded {
		needed := a.backfills[plan.Spec.Name]
		if needed == nil || isListed[plan.Spec.Name] {
			continue
		}
		isListed[plan.Spec.Name] = true
		needed.awaitEarlierStages()
		needed.repairs = a.repairsOf(plan)
		for _, r := range needed.repairs {
			a.listBackfill(plan, r)
		}
	}
}

// awaitEarlierStages notes the periods in which the backfill of an earlier stage will not simply be run.
func (b *neededBackfill) awaitEarlierStages() {
	for earlier := range b.earlierStages {
		for _, r := range earlier.repairs {
			if r.kind != addsRecords {
				b.addRisk(awaitsEarlierStage, r.period, "")
			}
		}
	}
}

// repairsOf returns the backfills of a pipeline, in the order of their periods.
func (a *audit) repairsOf(plan *planner.Plan) []repair {
	wrong := a.backfillOf(plan).wrong
	var inseparable []repair
	for _, period := range slices.SortedFunc(maps.Keys(wrong), func(a, b engine.Gap) int { return cmp.Compare(a.From, b.From) }) {
		next := repair{period: period, change: *wrong[period]}
		if last := len(inseparable) - 1; last >= 0 && period.From < inseparable[last].period.To {
			inseparable[last] = inseparable[last].joinedWith(next)
		} else {
			inseparable = append(inseparable, next)
		}
	}

	var all []repair
	for _, next := range inseparable {
		next = a.withRisks(plan, next)
		if last := len(all) - 1; last >= 0 && all[last].kind == next.kind {
			if joined := a.withRisks(plan, all[last].joinedWith(next)); joined.kind == next.kind {
				all[last] = joined
				continue
			}
		}
		all = append(all, next)
	}
	return all
}

func (r repair) joinedWith(other repair) repair {
	return repair{
		period: r.period.With(other.period),
		change: change{results: r.results + other.results, withdraws: r.withdraws || other.withdraws},
	}
}

// withRisks returns a repair with the risks and the kind of its period.
func (a *audit) withRisks(plan *planner.Plan, r repair) repair {
	for found := range riskCount {
		applies := a.backfillOf(plan).risks[found].Overlap(anyWarning, r.period.From, r.period.To)
		if applies || found == isUnaudited && a.writesUnaudited(plan.Spec.Name, r.period) {
			r.risks = append(r.risks, found)
			r.kind = max(r.kind, a.kindOf(plan, found))
		}
	}
	return r
}

func (a *audit) kindOf(plan *planner.Plan, found risk) kind {
	isAllowed := risks[found].code != "" && a.Allows(plan.Spec.Name, string(risks[found].code))
	if found >= firstForReview || isAllowed {
		return needsReview
	}
	return makesWorse
}

// writesUnaudited reports whether a backfill of a period would write a window that the audit has not computed.
func (a *audit) writesUnaudited(pipeline string, period engine.Gap) bool {
	return slices.ContainsFunc(a.Loaded, func(size *planner.Plan) bool {
		if size.Spec.Name != pipeline {
			return false
		}
		windows := planner.Open(size)
		hasWindow := windows.Pane(period.To) > windows.EndOfLastStartedBefore(period.From)
		isInRange := windows.Ceil(period.From) >= a.requested().From && windows.Pane(period.To) <= a.requested().To
		return hasWindow && !(a.isComputed[size] && isInRange)
	})
}

// listBackfill adds a backfill to the summary, or else the reasons why there is none.
func (a *audit) listBackfill(plan *planner.Plan, r repair) {
	needed := a.backfillOf(plan)
	from := flagValue(plan, r.period.From)
	to := flagValue(plan, r.period.To)
	var reasons []string
	for _, found := range r.risks {
		if a.kindOf(plan, found) == r.kind {
			reasons = append(reasons, needed.explain(plan, found, r.period))
		}
	}
	if r.kind == makesWorse {
		a.summary.Withheld = append(a.summary.Withheld, "No backfill is suggested for "+plan.Spec.Name+" from "+from+" to "+to+
			", because it would make results worse. "+strings.Join(reasons, " "))
		return
	}

	options := []string{"--overwrite"}
	if r.withdraws && !needed.cannotWithdraw {
		options = append(options, "--withdraw")
	}
	var completeFrom []string
	if a.CompleteFrom != nil {
		completeFrom = []string{"--complete-from", flagValue(plan, backfill.Nanos(*a.CompleteFrom))}
	}
	if r.kind == needsReview && r.results > 0 {
		reasons = append(reasons, "The backfill would change "+words.Plural(r.results, "result")+".")
	}
	if planner.Open(plan).FollowsAcross {
		reasons = append(reasons, "A late sample moves growth between neighbouring windows. If the windows before "+from+
			" or after "+to+" differ too, this backfill alone loses that growth or counts it twice. `"+
			a.Commands(plan).Audit("", "", completeFrom...)+"` finds all of them.")
	}
	a.summary.Repairs = append(a.summary.Repairs, auditapi.Repair{
		Kind:     auditapi.Shell,
		Command:  a.Commands(plan).Backfill(from, to, append(options, completeFrom...)...),
		Review:   r.kind == needsReview,
		Cautions: append(reasons, needed.cautions(plan, r)...),
	})
}

// explain returns the text of a risk in a period.
func (b *neededBackfill) explain(plan *planner.Plan, found risk, period engine.Gap) string {
	detail := b.details[found]
	if found == changedSpec {
		for _, windows := range b.risks[found] {
			if windows.From < period.To {
				detail = flagValue(plan, min(windows.To, period.To))
			}
		}
	}
	return strings.ReplaceAll(risks[found].text, "{}", detail)
}

// cautions returns what the user should know about any backfill, whatever its risks are.
func (b *neededBackfill) cautions(plan *planner.Plan, r repair) []string {
	cautions := []string{"A backfill applies today's version of the spec and its lookup tables."}
	if len(b.changedSettings) > 0 {
		settings := slices.Compact(slices.Sorted(slices.Values(b.changedSettings)))
		cautions = append(cautions, "The workers of "+plan.Spec.Name+" run another version, which differs in "+
			strings.Join(settings, ", ")+". Deploy this one too.")
	}
	if r.withdraws && b.cannotWithdraw {
		cautions = append(cautions, "Any extra results of "+plan.Spec.Name+" will stay, because "+whyNoWithdrawal+".")
	} else if r.withdraws {
		cautions = append(cautions, "--withdraw writes a tombstone for each extra result, so check first that all consumers "+
			"can read a record without a value.")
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
