package kafka

import (
	"cmp"
	"slices"
	"time"

	"github.com/aggrun/aggrun/internal/report/advice"
	"github.com/aggrun/aggrun/pipeline/internal/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/internal/core/engine"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/status"
)

// This file builds the backfill command that repairs windows which were written while a partition was idle, and which
// therefore lack that partition's records.

// outageOver is how long after its last late record an outage counts as over. A later outage gets a command of its own.
// One command for both would also recompute the windows between them, whose records retention may have removed.
const outageOver = time.Hour

// outage is the range of windows that the most recent outage has left incomplete.
type outage struct {
	engine.Gap
	topics []string  // those whose records were late
	last   time.Time // the clock time at which late records were last added to the outage
}

func (o *outage) add(g engine.Gap, topics []string, now time.Time) {
	if g == (engine.Gap{}) {
		return
	}
	if now.Sub(o.last) > outageOver {
		*o = outage{}
	}
	o.Gap, o.last = o.With(g), now
	o.topics = withTopics(o.topics, topics...)
}

// withTopics adds topics to a sorted list, unless it has them.
func withTopics(list []string, topics ...string) []string {
	for _, topic := range topics {
		if i, isListed := slices.BinarySearch(list, topic); !isListed {
			list = slices.Insert(list, i, topic)
		}
	}
	return list
}

// outageOf returns the most recent outage of one window size.
func (w *watch) outageOf(size *planner.Plan) *outage {
	name := size.Spec.Window.Length()
	if w.outages[name] == nil {
		w.outages[name] = &outage{}
	}
	return w.outages[name]
}

// repair returns the suggested repair for records that were lost for the reason engine.Idle.
func (r *run) repair(of *losses, size *engine.Size, l *engine.Loss) *status.Repair {
	o := r.watch.outageOf(of.plan)
	o.add(engine.TakeGap(size), of.episodes.topics[engine.Idle], time.Now())
	from, to := time.Unix(0, o.From).UTC(), time.Unix(0, o.To).UTC()
	return &status.Repair{Idle: status.IdleFor(l), From: from, To: to, Command: overwriteCommand(r.commandsFor(o.topics), o.Gap)}
}

// overwriteCommand returns the command that recomputes some windows.
func overwriteCommand(commands advice.Commands, windows engine.Gap, flags ...string) string {
	return commands.Backfill(cluster.Moment(windows.From), cluster.Moment(windows.To), append([]string{"--overwrite"}, flags...)...)
}

// mostNamed is how many topics a command names. One for more than that covers the whole pipeline.
const mostNamed = 20

// commandsFor returns commands whose backfills and audits cover the sinks of some source topics. These must be all topics of
// the problem, because an operator sees only the command of its first example.
func (r *run) commandsFor(topics []string) advice.Commands {
	isAffected := map[string]bool{} // by sink
	for _, topic := range topics {
		isAffected[r.plan.Sink(topic)] = true
	}
	var named []string // They are taken from the present topics, since --topic refuses one that has been deleted.
	isSeen := map[string]bool{}
	for _, topic := range r.work.Topics.Names() {
		sink := r.plan.Sink(topic)
		if isAffected[sink] && !isSeen[sink] {
			named = append(named, topic)
		}
		isSeen[sink] = true
	}
	if len(named) == len(isSeen) || len(named) > mostNamed {
		return r.work.Commands
	}
	return advice.ForTopics(r.work.Commands, named)
}

// commands returns the builder of the commands that messages about a plan recommend.
func (cfg Config) commands(plan *planner.Plan) advice.Commands {
	flags := cfg.Flags
	if flags == nil {
		flags = []string{"-f", cmp.Or(plan.Spec.Pos("").File, "SPEC")}
	}
	return advice.Commands{Brokers: cfg.Brokers, Pipeline: plan.Spec.Name, Flags: flags}
}
