package simulation

import (
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// This file plays what a process does around its worker if the spec leaves out grace and idle. It may scan the records of
// a run under --until-end first, and it may find that its memory is short. waiting_test.go draws these schedules.

// waiting is how a schedule treats the default wait, and what has happened to it.
type waiting struct {
	dice
	memoryRunsShort bool // the processes call WaitLess and WaitFully at random
	limitsReplay    bool // max_replay has room for the least wait, but perhaps not for the default

	shortenings map[engine.WaitLimit]int `stored:"-"` // how often the workers have reported each limit
}

// mayGiveWay reports whether a limit may shorten the default wait.
func (n *waiting) mayGiveWay() bool { return n != nil && (n.memoryRunsShort || n.limitsReplay) }

// defaultGrace returns the grace that the manual promises for a window size or a session gap.
func defaultGrace(w spec.Window) int64 {
	if int64(max(w.Size, w.Session)) < 10*sec {
		return 30 * sec
	}
	return 120 * sec
}

// leastGrace returns the grace period that windows have to get in any case.
func (s *script) leastGrace() int64 {
	if s.waiting.mayGiveWay() {
		return sec
	}
	return int64(s.spec.Window.Grace)
}

// leastIdle returns for how long a silent partition has to be waited for in any case, or 0 under idle: off.
func (s *script) leastIdle() int64 {
	if s.waiting.mayGiveWay() {
		return 10 * sec
	}
	return int64(s.spec.Idle)
}

// patience returns how long the end of a schedule may take, after its last fault and the end of its last window.
func (s *script) patience() int64 {
	if s.waiting != nil {
		return 240 * sec // This has room for the two minutes of the default wait.
	}
	return 120 * sec
}

// beginWaiting is called before the first step of a session's worker.
func (s *session) beginWaiting() {
	if s.script.waiting != nil && s.script.untilEnd {
		s.worker.ScanFirst()
	}
}

// attendWaiting is called after each step.
func (s *session) attendWaiting() {
	n := s.script.waiting
	if n == nil {
		return
	}
	s.scan()
	for _, size := range s.worker.Sizes() {
		for _, shortening := range size.TakeShortenings() {
			s.w.logf("%s: waits less: %+v", s, shortening)
			n.shortenings[shortening.Limit]++
		}
	}
	switch {
	case !n.memoryRunsShort:
	case n.chance(2):
		s.w.logf("%s: is short of memory", s)
		s.worker.WaitLess()
	case n.chance(1):
		s.w.logf("%s: has enough memory", s)
		s.worker.WaitFully()
	}
}

// scan shows the worker the event times of the records that it asks for, in batches of any length.
func (s *session) scan() {
	ranges := s.worker.TakeUnscanned()
	for _, src := range s.script.sources { // The order of a map would not follow from the seed.
		r := ranges[src.id]
		for from := r.From; from < r.To; {
			b := stream.Batch{Partition: src.id, Next: min(from+s.script.waiting.between(1, 40), r.To)}
			for offset := from; offset < b.Next; offset++ {
				if e := &src.entries[offset]; e.what == record {
					b.Offsets = append(b.Offsets, offset)
					b.Times = append(b.Times, s.script.when(src.id.Topic, e))
				}
			}
			s.worker.NoteScanned(&b)
			from = b.Next
		}
	}
}
