package checkpoint

import (
	"encoding/binary"
	"math"
	"slices"

	"github.com/aggrun/aggrun/pipeline/internal/stream"
)

// Sessions is what a replay of session windows needs beside the log. Times are ns, or None.
type Sessions struct {
	Horizon int64    // no open session needs a record before it
	Bar     int64    // at Checkpoint.Replay, records before it were late
	CatchUp int64    // while C is at most this, the records before C are read for the first time, and are not late
	Changes []Change // those in force over [Replay, committed), ascending
}

// Change says which records are late from an offset on.
type Change struct {
	From   int64 // offset
	Floor  int64 // those before it
	Leeway int64 // those that are more than this behind a record before them
}

// NoneLate is the leeway of a backfill.
const NoneLate = math.MaxInt64

// CatchingUp is the beginning of sessions that close after a C, without a commit to tell where their records begin.
func CatchingUp(w stream.Windows, closed int64) Sessions {
	return Sessions{Horizon: w.Undecided(closed), Bar: stream.None, CatchUp: closed}
}

// Encode returns the bytes of the section. Each change is stored as its difference from the one before.
func (s Sessions) Encode() string {
	var b []byte
	var before Change
	for _, t := range []int64{s.Horizon, s.Bar, s.CatchUp} {
		b = binary.AppendVarint(b, t)
	}
	for _, c := range s.Changes {
		for _, n := range []int64{c.From - before.From, c.Floor - before.Floor, c.Leeway - before.Leeway} {
			b = binary.AppendVarint(b, n)
		}
		before = c
	}
	return string(b)
}

// SessionsOf reads the section of a checkpoint. Without one, nothing is late yet.
func SessionsOf(c *Checkpoint) Sessions {
	r := reader{b: []byte(c.Sections[SectionSessions])}
	s := Sessions{Horizon: r.varint(), Bar: r.varint(), CatchUp: r.varint()}
	for last := (Change{}); len(r.b) > 0 && !r.bad; s.Changes = append(s.Changes, last) {
		last = Change{last.From + r.varint(), last.Floor + r.varint(), last.Leeway + r.varint()}
	}
	if r.bad {
		return Sessions{Horizon: stream.None, Bar: stream.None, CatchUp: stream.None}
	}
	return s
}

// MovesSessions reports whether sessions can end elsewhere after a change of an aspect.
func MovesSessions(aspect string) bool {
	return slices.Contains([]string{"window", "group_by", "where", "derive", "time"}, aspect)
}

// lookBackForSessions prepares the section for a replay that another version of the spec begins earlier. The
// floors stay, unless event times are others now.
func (p Rules) lookBackForSessions(pos *Position, closed int64, otherTimes bool) {
	c := &pos.Checkpoint
	pos.Takeover.OtherSessions = c.Sections[SectionSessions] != "" && c.Replay < pos.Offset && slices.ContainsFunc(pos.Takeover.Changed, MovesSessions)
	if !p.Sessions {
		return
	}
	s := SessionsOf(c)
	if s.Horizon, s.Bar = stream.None, stream.None; closed != stream.None {
		s.Horizon = p.Undecided(closed)
	}
	if otherTimes {
		s.Changes = nil
	}
	c.Sections[SectionSessions] = s.Encode()
}

// catchUp marks positions without a commit that begin early enough for all sessions which close after a C.
func (p Rules) catchUp(positions []Position, closed int64) []Position {
	for i := range positions {
		if c := &positions[i].Checkpoint; p.Sessions {
			s := CatchingUp(p.Windows, closed)
			s.CatchUp = c.Closed // retention can have made it later
			c.Sections[SectionSessions] = s.Encode()
		}
	}
	return positions
}

// firstNeeded is the time from which on a start at t reads. Sessions that go on at t are read whole.
func (p Rules) firstNeeded(t int64) int64 {
	if p.Sessions {
		return max(p.Undecided(t), 0)
	}
	return t
}

// lackingSessions marks positions that begin after records up to a time, which may be None. Other windows
// that lack records are skipped, but nothing shows whether a session had any.
func (p Rules) lackingSessions(positions []Position, through int64) []Position {
	for i := range positions {
		if p.Sessions {
			positions[i].Incomplete = through
		}
	}
	return positions
}
