package backfill

import (
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file has what the backfills of one command tell each other. They run in the order of their stages, so a pipeline
// that reads the sink of another learns from that one's backfill what the sink alone does not show. A leftover is a
// result that its spec no longer yields. Times are nanoseconds since the epoch.

// windowEnds stands for the windows that end in (after, through].
type windowEnds struct{ after, through int64 }

// Handover is what the backfills of one command tell those of later stages. The zero value is empty. A revision run has
// none, so the methods that it calls accept nil.
type Handover struct {
	// Pipelines has the ids of all pipelines that the command backfills.
	Pipelines []string

	// backfilled has the windows that the finished backfills have computed, for each sink or shard.
	backfilled map[resultOrigin]windowEnds
	leftovers  map[resultID]bool // by exactInputID
	// heldMiddles has, for each sink, the middles of the windows that were left as they are for leftovers in their own
	// inputs. The results of these windows are outdated or missing, so later stages must not be computed from them.
	heldMiddles map[string][]int64
}

func (h *Handover) addBackfilled(windows *coverage) {
	if h.backfilled == nil {
		h.backfilled = map[resultOrigin]windowEnds{}
	}
	for origin, shards := range windows.byOrigin {
		ends := windowEnds{-farthestTime, farthestTime}
		for _, shard := range shards {
			ends = windowEnds{max(ends.after, shard.writeAfter), min(ends.through, shard.endTime)}
		}
		h.backfilled[origin] = ends
	}
}

func (h *Handover) backfilledIn(origin resultOrigin) (ends windowEnds, ok bool) {
	if h == nil {
		return ends, false
	}
	ends, ok = h.backfilled[origin]
	return ends, ok
}

func (h *Handover) addLeftover(r *kgo.Record) {
	if h.leftovers == nil {
		h.leftovers = map[resultID]bool{}
	}
	h.leftovers[exactInputID(r)] = true
}

func (h *Handover) hasLeftover(r *kgo.Record) bool {
	return h != nil && len(h.leftovers) > 0 && h.leftovers[exactInputID(r)]
}

func (h *Handover) addHeldWindow(sink string, window engine.Gap) {
	if h == nil {
		return
	}
	if h.heldMiddles == nil {
		h.heldMiddles = map[string][]int64{}
	}
	middle := window.From + (window.To-window.From)/2
	middles := h.heldMiddles[sink]
	if len(middles) == 0 || middles[len(middles)-1] != middle { // The results of a window come one after the other.
		h.heldMiddles[sink] = append(middles, middle)
	}
}

func (h *Handover) heldMiddlesIn(topic string) []int64 {
	if h == nil {
		return nil
	}
	return h.heldMiddles[topic]
}
