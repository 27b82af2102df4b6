package detect

import (
	"github.com/aggrun/aggrun/internal/report/advice"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/planner"
)

// This file builds the commands that the advice on lost records suggests.

// Adviser has what the advice on lost records needs to know about their pipeline.
type Adviser struct {
	Plan     *planner.Plan
	Commands advice.Commands
	Topics   func() []string         // returns the source topics that are being read
	Follows  func(topic string) bool // reports whether a topic has the results of a first stage
	Outages  *Outages
}

// isLateResult reports whether a loss in a topic is that of a first stage's results which came late.
func (a *Adviser) isLateResult(why engine.Reason, topic string) bool {
	return (why == engine.Late || why == engine.Idle) && a.Follows(topic)
}

// mostNamed is how many topics a command names. One for more than that covers the whole pipeline.
const mostNamed = 20

// commandsFor returns commands whose backfills and audits cover the sinks of some source topics. These must be all topics of
// the problem, because an operator sees only the command of its first example.
func (a *Adviser) commandsFor(topics []string) advice.Commands {
	isAffected := map[string]bool{} // by sink
	for _, topic := range topics {
		isAffected[a.Plan.Sink(topic)] = true
	}
	var named []string // They are taken from the present topics, since --topic refuses one that has been deleted.
	isSeen := map[string]bool{}
	for _, topic := range a.Topics() {
		sink := a.Plan.Sink(topic)
		if isAffected[sink] && !isSeen[sink] {
			named = append(named, topic)
		}
		isSeen[sink] = true
	}
	if len(named) == len(isSeen) || len(named) > mostNamed {
		return a.Commands
	}
	return a.Commands.ForTopics(named)
}

// OverwriteCommand returns the command that recomputes some windows.
func OverwriteCommand(commands advice.Commands, windows engine.Gap, flags ...string) string {
	return commands.Backfill(cluster.Moment(windows.From), cluster.Moment(windows.To), append([]string{"--overwrite"}, flags...)...)
}
