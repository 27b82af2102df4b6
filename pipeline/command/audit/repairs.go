package audit

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/worker/backfill"
)

// This file builds the backfills that correct what the audit has found. Each has the worst kind of all that it would write.
//
// Wrong windows that overlap are repaired together, so a range is split only between the longest of them. Neighbouring
// repairs of one kind become one command, unless the windows between them are of a worse kind. If Monday is from before an
// edit of the spec, and late records have come for Monday, Wednesday and Friday, Monday gets a command for review, and the
// days from Wednesday to Friday get one that a script may run.
//
// Each sink is judged by itself, so a late record in one topic rewrites no other, and the risks of one hold up no other.
// Overlapping repairs of several sinks share a command if that is of the same kind for all of them.

// kind says who may run a backfill. A later one is worse.
type kind int

const (
	addsRecords kind = iota // anybody
	needsReview             // a person who has decided that the stored results are wrong
	makesWorse              // nobody, so it is not printed
	kindCount
)

// repair is a backfill of some sinks of one pipeline.
type repair struct {
	sinks  []*neededBackfill // each is there once
	period engine.Gap
	change
	risks []risk
	doubt string // the result of doubtOfChain
	kind  kind
}

// listBackfills adds the backfills to the summary, with earlier stages first.
func (a *audit) listBackfills() {
	isListed := map[string]bool{}
	for _, plan := range a.loaded {
		if isListed[plan.Spec.Name] {
			continue
		}
		isListed[plan.Spec.Name] = true
		var all []repair
		sinks := a.backfills[plan.Spec.Name]
		for _, name := range slices.Sorted(maps.Keys(sinks)) {
			needed := sinks[name]
			needed.awaitEarlierStages()
			needed.repairs = a.repairsOf(plan, needed)
			all = append(all, needed.repairs...)
		}
		for _, r := range a.shareCommands(plan, all) {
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

// repairsOf returns the backfills of a sink, in the order of their periods.
func (a *audit) repairsOf(plan *planner.Plan, needed *neededBackfill) []repair {
	var inseparable []repair
	for _, period := range slices.SortedFunc(maps.Keys(needed.wrong), func(a, b engine.Gap) int { return cmp.Compare(a.From, b.From) }) {
		next := repair{sinks: []*neededBackfill{needed}, period: period, change: *needed.wrong[period]}
		if last := len(inseparable) - 1; last >= 0 && period.From < inseparable[last].period.To {
			inseparable[last] = joined(inseparable[last], next)
		} else {
			inseparable = append(inseparable, next)
		}
	}

	var all []repair
	for _, next := range inseparable {
		next = a.withRisks(plan, next)
		if last := len(all) - 1; last >= 0 && all[last].kind == next.kind {
			if both := a.withRisks(plan, joined(all[last], next)); both.kind == next.kind {
				all[last] = both
				continue
			}
		}
		all = append(all, next)
	}
	return all
}

// shareCommands joins the overlapping repairs of a pipeline's sinks, and returns all in the order of their periods.
func (a *audit) shareCommands(plan *planner.Plan, repairs []repair) (all []repair) {
	byStart := func(a, b repair) int { return cmp.Compare(a.period.From, b.period.From) }
	slices.SortStableFunc(repairs, byStart)
	for ofKind := range kindCount {
		left := slices.DeleteFunc(slices.Clone(repairs), func(r repair) bool { return r.kind != ofKind })
		for len(left) > 0 {
			n := 1
			for end := left[0].period.To; n < len(left) && left[n].period.From < end; n++ {
				end = max(end, left[n].period.To)
			}
			if shared := a.withRisks(plan, joined(left[:n]...)); shared.kind == ofKind {
				all = append(all, shared)
			} else {
				all = append(all, left[:n]...)
			}
			left = left[n:]
		}
	}
	slices.SortStableFunc(all, byStart)
	return all
}

// joined returns one repair that covers several. It has no risks yet.
func joined(parts ...repair) repair {
	whole := repair{period: parts[0].period}
	for _, r := range parts {
		whole.sinks = append(whole.sinks, r.sinks...)
		whole.period = whole.period.With(r.period)
		whole.results += r.results
		whole.withdraws = whole.withdraws || r.withdraws
	}
	slices.SortFunc(whole.sinks, func(a, b *neededBackfill) int { return cmp.Compare(a.topic, b.topic) })
	whole.sinks = slices.Compact(whole.sinks)
	return whole
}

// withRisks returns a repair with the risks and the kind of its sinks and its period.
func (a *audit) withRisks(plan *planner.Plan, r repair) repair {
	for found := range riskCount {
		applies := slices.ContainsFunc(r.sinks, func(needed *neededBackfill) bool {
			return needed.has(found, r.period) || found == isUnaudited && a.writesUnaudited(plan.Spec.Name, needed, r.period)
		})
		if applies {
			r.risks = append(r.risks, found)
			r.kind = max(r.kind, a.kindOf(plan, found))
		}
	}
	if r.doubt = a.doubtOfChain(plan, r); r.doubt != "" {
		r.kind = max(r.kind, needsReview)
	}
	return r
}

func (b *neededBackfill) has(found risk, period engine.Gap) bool {
	return b.risks[found].Overlap(anyWarning, period.From, period.To)
}

func (a *audit) kindOf(plan *planner.Plan, found risk) kind {
	isAllowed := risks[found].code != "" && a.Allows(plan.Spec.Name, string(risks[found].code))
	if found >= firstForReview || isAllowed {
		return needsReview
	}
	return makesWorse
}

// writesUnaudited reports whether a backfill of a sink would write a window that the audit has not computed.
func (a *audit) writesUnaudited(pipeline string, needed *neededBackfill, period engine.Gap) bool {
	sizes := a.sizesWritten(pipeline, period)
	return len(sizes) == 0 || slices.ContainsFunc(sizes, func(size *planner.Plan) bool {
		computed, isComputed := needed.computed[size]
		written := timesOfWindows(size, period)
		return !isComputed || written.From < computed.From || written.To > computed.To
	})
}

// sizesWritten returns those sizes of a pipeline that have a window within a period.
func (a *audit) sizesWritten(pipeline string, period engine.Gap) (sizes []*planner.Plan) {
	for _, size := range a.loaded {
		if size.Spec.Name == pipeline && timesOfWindows(size, period) != (engine.Gap{}) {
			sizes = append(sizes, size)
		}
	}
	return sizes
}

// listBackfill adds a backfill to the summary, or else the reasons why there is none.
func (a *audit) listBackfill(plan *planner.Plan, r repair) {
	topics := a.topicsOf(plan, r)
	commands := a.Config.Commands(plan).ForTopics(topics)
	from := flagValue(plan, r.period.From)
	to := flagValue(plan, r.period.To)
	var reasons []string
	for _, found := range r.risks {
		if a.kindOf(plan, found) == r.kind {
			reasons = append(reasons, r.explain(plan, found))
		}
	}
	if r.kind == makesWorse {
		subject := plan.Spec.Name
		if topics != nil {
			subject += " (" + words.List(topics, 5) + ")"
		}
		a.summary.Withheld = append(a.summary.Withheld, "No backfill is suggested for "+subject+" from "+from+" to "+to+
			", because it would make results worse. "+strings.Join(reasons, " "))
		return
	}

	if r.doubt != "" {
		reasons = append(reasons, r.doubt)
	}

	options := []string{"--overwrite"}
	if r.withdraws && !r.cannotWithdraw() {
		options = append(options, "--withdraw")
	}
	var completeFrom []string
	if a.Config.CompleteFrom != nil {
		completeFrom = []string{"--complete-from", flagValue(plan, backfill.Nanos(*a.Config.CompleteFrom))}
	}
	if r.kind == needsReview && r.results > 0 {
		reasons = append(reasons, "The backfill would change "+words.Plural(r.results, "result")+".")
	}
	if plan.FollowsAcross {
		reasons = append(reasons, "A late sample moves growth between neighbouring windows. If the windows before "+from+
			" or after "+to+" differ too, this backfill alone loses that growth or counts it twice. `"+
			commands.Audit("", "", completeFrom...)+"` finds all of them.")
	}
	a.summary.Repairs = append(a.summary.Repairs, Repair{
		Kind:     Shell,
		Command:  commands.Backfill(from, to, append(options, completeFrom...)...),
		Review:   r.kind == needsReview,
		Cautions: append(reasons, r.cautions(plan)...),
	})
}

// topicsOf returns the values of --topic for a repair. It returns nil if the pipeline is known to have no other sinks.
func (a *audit) topicsOf(plan *planner.Plan, r repair) (topics []string) {
	hasSeenAll := len(a.Topics) == 0 && len(r.sinks[0].computed) > 0
	if !plan.HasSeveralSinks() || hasSeenAll && len(r.sinks) == len(a.backfills[plan.Spec.Name]) {
		return nil
	}
	for _, needed := range r.sinks {
		topics = append(topics, needed.topic)
	}
	return topics
}

func (r repair) cannotWithdraw() bool {
	return slices.ContainsFunc(r.sinks, func(needed *neededBackfill) bool { return needed.cannotWithdraw })
}

// explain returns the text of one of the repair's risks.
func (r repair) explain(plan *planner.Plan, found risk) string {
	var detail string
	changedThrough := int64(stream.None)
	for _, needed := range r.sinks {
		if needed.has(found, r.period) {
			detail = cmp.Or(detail, needed.details[found])
		}
		for _, windows := range needed.risks[changedSpec] {
			if windows.From < r.period.To {
				changedThrough = max(changedThrough, min(windows.To, r.period.To))
			}
		}
	}
	if found == changedSpec {
		detail = flagValue(plan, changedThrough)
	}
	return strings.ReplaceAll(risks[found].text, "{}", detail)
}

// cautions returns what the user should know about any backfill, whatever its risks are.
func (r repair) cautions(plan *planner.Plan) []string {
	cautions := []string{"A backfill applies today's version of the spec and its lookup tables."}
	if changed := r.sinks[0].changedSettings; len(changed) > 0 { // All sinks of a pipeline have the same.
		settings := slices.Compact(slices.Sorted(slices.Values(changed)))
		cautions = append(cautions, "The workers of "+plan.Spec.Name+" run another version, which differs in "+
			strings.Join(settings, ", ")+". Deploy this one too.")
	}
	if r.withdraws && r.cannotWithdraw() {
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
	return TimeText(timeOf(ns).In(cmp.Or(plan.Spec.Window.Timezone, time.UTC)))
}
