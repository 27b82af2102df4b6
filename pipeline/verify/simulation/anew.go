package simulation

import (
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file deletes a topic and makes another one of the same name, while the group keeps the
// offsets that it has of the old one.

// drawAnew decides whether and when a topic is made anew.
func (s *script) drawAnew(d dice) {
	if s.loss == 0 && d.chance(8) {
		s.anew = s.t0 + d.between(5*sec, 25*sec)
	}
}

// makeAnew replaces a topic by one that has what is written from now on. It kills all processes,
// because a living one notices that, and joins the group again.
func (w *world) makeAnew() {
	topic := w.replaceable()
	if w.pending() || w.judge.results == 0 || topic == "" {
		if w.now < w.script.quiet {
			w.after(300*ms, w.makeAnew)
		}
		return
	}
	w.logf("%s is deleted and made anew", topic)
	w.reached[madeAnew]++
	w.anew[topic]++
	w.recreatedAt = w.now
	for _, src := range w.script.sources {
		if src.id.Topic == topic {
			w.script.repeating.forget(src.id)
			if l := w.judge.ledger(src.id); l.book(src.id).begun || l.follows {
				w.deletedLogs[src.id] = src.entries[:src.high(w.now)]
			}
			src.startOver(w.now)
		}
	}
	w.referee.makeAnew(topic)
	for _, p := range w.processes {
		if p.alive {
			p.kill()
		}
	}
}

// startOver leaves a log with the entries that are written from now on, and numbers them from 0.
func (s *source) startOver(now int64) {
	gone := s.high(now)
	s.entries = slices.Clone(s.entries[gone:])
	s.hadTrims = len(s.trims) > 0
	s.hadHolds = len(s.holds) > 0
	s.trims = nil
	var holds []hold
	for _, h := range s.holds {
		if h.until > now {
			h.offset = max(h.offset-gone, 0)
			holds = append(holds, h)
		}
	}
	s.holds = holds
}

// replaceable returns a topic of which the group has offsets, or "". Topics with transactions or
// with a retention are left as they are, unless the script says otherwise.
func (w *world) replaceable() string {
	for _, src := range w.script.sources {
		simple := !slices.ContainsFunc(w.script.sources, func(o *source) bool {
			spared := !w.script.recreatesAny && (len(o.holds) > 0 || len(o.trims) > 0)
			return o.id.Topic == src.id.Topic && (spared || o.born > w.now)
		})
		if w.group.offsets[src.id].Offset > 0 && simple {
			return src.id.Topic
		}
	}
	return ""
}

// committed returns the group's commits, with the topics that have the names now.
func (w *world) committed() map[stream.Partition]checkpoint.Committed {
	all := map[stream.Partition]checkpoint.Committed{}
	for _, src := range w.script.sources {
		c, ok := w.group.offsets[src.id]
		if !ok {
			c.Offset = -1
		}
		c.Topic = checkpoint.TopicMark(1 + w.anew[src.id.Topic])
		all[src.id] = c
	}
	return all
}

// makeAnew forgets what was read of a topic. What committed-through has decided stays. Open windows lose the
// records of the old topic.
func (j *judge) makeAnew(topic string) {
	for _, l := range j.ledgers {
		for _, b := range l.books {
			if b.id.Topic != topic {
				continue
			}
			if b.begun {
				l.eras = append(l.eras, era{through: l.closed})
			}
			if j.w.script.snapshots != nil && j.hasOpenRecords(b) {
				j.w.lostSnapshots = true
			}
			b.replaced = b.begun
			b.lastScript = nil
			b.keptBefore = 0
			b.begun, b.done, b.largest, b.delay, b.raised, b.refused = false, 0, none, 0, nil, nil
			clear(b.groups)
			l.takeOut(func(s sample) bool { return s.from == b.index })
		}
	}
}

// hasOpenRecords reports whether the last commit of a partition may say that open windows have records of it. If
// commits are split, that commit can be older than the one that closed these windows.
func (j *judge) hasOpenRecords(b *partitionModel) bool {
	return j.w.script.offsets > 0 || slices.ContainsFunc(j.ledger(b.id).windows, func(w *window) bool {
		_, has := w.first[b.index]
		return has
	})
}
