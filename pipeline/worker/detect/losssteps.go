package detect

import (
	"slices"
	"strings"
	"time"

	"github.com/aggrun/aggrun/internal/report/advice"
	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/status"
	"github.com/aggrun/aggrun/spec"
)

// This file chooses the next step for records that are missing from results. Their problem and the account of losses both
// use it, so that the status can tell when the two say the same.

// lossStep is what to do about lost records.
type lossStep struct {
	action  string
	command string         // may be empty
	isAudit bool           // the command only shows which results lack the records
	repair  *status.Repair // set only for the reason engine.Idle
}

func (s lossStep) addTo(f finding.Finding) finding.Finding {
	f = f.Do("%s", s.action)
	if s.isAudit {
		return f.Inspecting(s.command)
	}
	return f.RunForAll(s.command)
}

// lateResultsAdvice replaces the usual advice on late records in a topic that the pipeline follows. That advice is about
// the partitions of the topic, while the cause lies in the shards of the first stage.
const lateResultsAdvice = "These are results of another pipeline, which was backfilled or had an idle shard. " +
	"To add the missing results, backfill this pipeline."

// stepFor returns the step for a loss that some topics have had together. topic is the one that the message is about.
func (l *Losses) stepFor(
	size *engine.Size, why engine.Reason, lost *engine.Loss, topics []string, topic string, now time.Time,
) (step lossStep) {
	_, step.action = status.Explain(why, lost, &l.plan.Spec)
	if l.offersRevisions(why, lost) {
		step.action += " To count late records without delaying results, set updates.revise, which writes corrections to an updates topic."
	}
	commands := l.adviser.commandsFor(topics)
	if why == engine.Idle {
		step.repair = l.repair(size, lost, now)
		step.command = step.repair.Command
	}
	switch {
	case l.adviser.isLateResult(why, topic):
		step.action = lateResultsAdvice
		step.command = OverwriteCommand(commands, lost.Windows)
	case why == engine.Unrevisable || why == engine.Late && l.plan.Spec.Updates.Revise > 0:
		step.command = OverwriteCommand(commands, lost.Windows)
	case why == engine.Late:
		return l.auditStep(commands, lost, step.action)
	// If each topic also has usable records, the spec is right, and the fault is likely to be with a producer.
	case why == engine.Future && l.haveOtherRows(why, topics):
		step.action = status.ClockAdvice(&l.plan.Spec)
	case why == engine.Unusable && l.haveOtherRows(why, topics):
		step.action = "Find out which producer has sent these records, and fix it."
	}
	return step
}

// offersRevisions reports whether the spec could have lost records counted by revisions, and does not do so yet.
func (l *Losses) offersRevisions(why engine.Reason, lost *engine.Loss) bool {
	silence, _ := lost.Silence()
	isDelay := why == engine.Late || why == engine.Idle && silence != engine.EmptySilence
	return isDelay && l.plan.Spec.Updates.Revise == 0 && l.plan.CanRevise()
}

// haveOtherRows reports whether each of some topics also has rows that were not lost for a reason.
func (l *Losses) haveOtherRows(why engine.Reason, topics []string) bool {
	return !slices.ContainsFunc(topics, func(name string) bool {
		total := &l.topic(name).total
		return total.lostRows[why] == total.rows
	})
}

// auditStep returns the step for late records. prevention says how to avoid more of them.
func (l *Losses) auditStep(commands advice.Commands, lost *engine.Loss, prevention string) lossStep {
	var from, to string
	// A late record does not tell where its session or span begins and ends, so these are audited in full.
	if windows := lost.Windows; l.plan.Spec.Window.Kind() == spec.KindClock && windows.From < windows.To {
		from = cluster.Moment(windows.From)
		to = cluster.Moment(windows.To)
	}
	results := "results"
	var flags []string
	if len(l.adviser.Plan.Sizes()) > 1 { // The range may hold no complete window of a longer rollup, which would fail the audit.
		results = l.plan.Spec.Window.Length() + " results"
		flags = []string{"--window", l.plan.Spec.Window.Length()}
	}
	// A rollup has the settings of the first window size, whose problem gives the advice.
	if silence, _ := lost.Silence(); silence == 0 && l.rollup != "" {
		prevention = ""
	}
	records := words.Choose(lost.Records, "this record", "these records")
	action := prevention + " To see which " + results + " of pipeline " + l.plan.Spec.Name + " lack " + records + ", run this command."
	return lossStep{action: strings.TrimSpace(action), command: commands.Audit(from, to, flags...), isAudit: true}
}
