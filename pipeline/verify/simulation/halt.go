package simulation

import (
	"fmt"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/verify/allowance"
)

// halt is an event for which a pipeline has to stop. Stored schedules have these numbers.
type halt int

const (
	noHalt halt = iota
	truncated
	trimmed
	foreign
	expired
	schemaGone
)

// halts gives, for each halt, the mark that counts it and a part of the error that it has
// to cause.
var halts = map[halt]struct {
	row  mark
	says string
}{
	truncated:  {stoppedByTruncation, "truncated or recreated"},
	trimmed:    {stoppedByRetention, "retention has removed"},
	foreign:    {stoppedByMetadata, "not committed by aggrun"},
	schemaGone: {schemaLost, "the registry no longer knows schema id 2"},
	// On Kafka, the start of a pipeline checks whether the sinks hold results. Here the model's
	// process does the same.
	expired: {stoppedByLostOffsets, "offsets of the group are gone"},
}

// arrange makes the halt happen as soon as it is possible.
func (w *world) arrange() {
	h := w.script.halt
	if h == noHalt {
		return
	}
	if !w.pending() && !w.awaitsMishap() && w.befall(h) {
		w.logf("halt: %s", halts[h].says)
		w.halted = true
		for _, p := range w.processes {
			if p.alive {
				p.kill()
			}
		}
		return
	}
	if !w.over {
		w.after(300*ms, w.arrange)
	}
}

// awaitsMishap reports whether offsets are still to be lost, or a topic to be recreated. A halt comes after these,
// because it ends the schedule.
func (w *world) awaitsMishap() bool {
	lost := w.reached[followed]+w.reached[followedAnew] > 0
	return w.script.loss != 0 && !lost || w.script.anew != 0 && w.reached[madeAnew] == 0
}

// mishaps returns a number that grows when offsets are lost or a topic is recreated.
func (w *world) mishaps() int {
	return w.reached[followed] + w.reached[followedAnew] + w.reached[madeAnew]
}

// befall makes the halt happen, if it is possible now. It reports whether it was.
func (w *world) befall(h halt) bool {
	if h == expired {
		if w.judge.results > 0 {
			clear(w.group.offsets)
		}
		return w.judge.results > 0
	}
	for _, src := range w.script.sources {
		c, ok := w.group.offsets[src.id]
		ofThisTopic := w.judge.ledger(src.id).book(src.id).begun
		if !ok || c.Offset == 0 || !ofThisTopic {
			continue
		}
		m, _ := readMetadata(c.Metadata, c.Offset)
		switch {
		case h == schemaGone:
			if !src.replays(2, m.replay, c.Offset) {
				continue
			}
			w.forgets = 2
			w.allow(allowance.SchemaLost)
		case h == truncated:
			src.entries, src.holds = src.entries[:c.Offset-1], nil
		case h == foreign:
			w.group.offsets[src.id] = checkpoint.Committed{Offset: c.Offset, Metadata: "member-1"}
		case m.replay < src.high(w.now):
			src.trims = append(src.trims, trim{at: w.now, offset: m.replay + 1})
		default:
			continue
		}
		return true
	}
	return false
}

// replays reports whether the offsets that are read again include a record of a schema.
func (s *source) replays(schema int32, from, to int64) bool {
	return slices.ContainsFunc(s.entries[from:to], func(e entry) bool { return e.what == record && e.schema == schema })
}

// stopped handles the error that ended a process.
func (w *world) stopped(p *process, err error) {
	w.logf("%s: stops: %v", p, err)
	if p.refused {
		w.reached[sinkGaveUp]++
		return // the other processes go on
	}
	h := halts[w.script.halt]
	switch {
	case w.halted && h.says != "" && strings.Contains(err.Error(), h.says):
		w.reached[h.row]++
	case w.lostSnapshots && strings.Contains(err.Error(), "the group's offset belongs to another topic with this name"):
		// With snapshots, a pipeline stops rather than write long windows without the records of the old topic.
	default:
		w.forgets = 0
		w.judge.violate("%s stopped: %v", p, err)
	}
	w.over = true
}

// clockTime formats a time as traces show it: in seconds from the start.
func (w *world) clockTime(t int64) string {
	if t == none {
		return "none"
	}
	return fmt.Sprintf("%+.3f", float64(t-w.script.t0)/1e9)
}
