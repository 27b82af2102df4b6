package detect

import (
	"slices"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/planner"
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

// Outages has the most recent outage of each window size. An outage may go on after a reload.
type Outages struct{ bySize map[string]*outage }

func (all *Outages) of(size *planner.Plan) *outage {
	if all.bySize == nil {
		all.bySize = map[string]*outage{}
	}
	name := size.Spec.Window.Length()
	if all.bySize[name] == nil {
		all.bySize[name] = &outage{}
	}
	return all.bySize[name]
}

// repair returns the suggested repair for records that were lost for the reason engine.Idle.
func (l *Losses) repair(size *engine.Size, lost *engine.Loss, now time.Time) *status.Repair {
	o := l.adviser.Outages.of(l.plan)
	o.add(size.TakeGap(), l.episodes.topics[engine.Idle], now)
	from, to := time.Unix(0, o.From).UTC(), time.Unix(0, o.To).UTC()
	return &status.Repair{Idle: status.IdleFor(lost), From: from, To: to, Command: OverwriteCommand(l.adviser.commandsFor(o.topics), o.Gap)}
}
