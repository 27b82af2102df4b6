package checkpoint

import (
	"encoding/binary"
	"math"
	"slices"

	"github.com/aggrun/aggrun/internal/specfields"
	"github.com/aggrun/aggrun/pipeline/internal/core/state"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
)

// Sessions is what a replay of session windows needs beside the log. Times are ns, or None.
type Sessions struct {
	Horizon int64    // no open session needs a record before it
	Bar     int64    // at Checkpoint.Replay, records before it were late
	CatchUp int64    // while committed-through is at most this, the records before it are read for the first time, and are not late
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

// CatchingUp is the beginning of sessions that close after a committed-through time, without a commit to tell where their records begin.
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
	r := state.NewReader([]byte(c.Sections[SectionSessions]))
	s := Sessions{Horizon: r.Int(), Bar: r.Int(), CatchUp: r.Int()}
	for last := (Change{}); r.Left() > 0; s.Changes = append(s.Changes, last) {
		last = Change{last.From + r.Int(), last.Floor + r.Int(), last.Leeway + r.Int()}
	}
	if r.Err() != nil {
		return Sessions{Horizon: stream.None, Bar: stream.None, CatchUp: stream.None}
	}
	return s
}

// MovesSessions reports whether sessions can end elsewhere after a change of an aspect.
func MovesSessions(aspect string) bool {
	return slices.Contains([]string{specfields.HashWindow, specfields.HashGroups, specfields.HashWhere, specfields.HashDerive, specfields.HashTime}, aspect)
}

// movesOpenSessions reports whether the version that takes a position over may end its open sessions elsewhere.
func movesOpenSessions(pos *Position) bool {
	c := &pos.Checkpoint
	return c.Sections[SectionSessions] != "" && c.Replay < pos.Offset && slices.ContainsFunc(pos.Takeover.Changed, MovesSessions)
}

// sessionKind is the kind of windows that pauses end.
type sessionKind struct{ clockKind }

func (sessionKind) bound() string { return "window.max" }

// firstNeeded is earlier, so that sessions which go on at t are read whole.
func (k sessionKind) firstNeeded(t int64) int64 { return max(k.Undecided(t), 0) }

// start marks positions that begin after records. Other windows that lack records are skipped, but nothing
// shows whether a session had any.
func (k sessionKind) start(positions []Position, t, trimmed int64) {
	if t != stream.None {
		if k.catchUp(positions, t); trimmed <= k.firstNeeded(t) {
			return
		}
	}
	for i := range positions {
		positions[i].Incomplete = trimmed
	}
}

func (k sessionKind) catchUp(positions []Position, closed int64) {
	for i := range positions {
		c, s := &positions[i].Checkpoint, CatchingUp(k.Windows, closed)
		s.CatchUp = c.Closed // retention can have made it later
		c.Sections[SectionSessions] = s.Encode()
	}
}

// lookBack keeps the floors, unless event times are others now.
func (k sessionKind) lookBack(c *Checkpoint, closed int64, otherTimes bool) {
	s := SessionsOf(c)
	if s.Horizon, s.Bar = stream.None, stream.None; closed != stream.None {
		s.Horizon = k.Undecided(closed)
	}
	if otherTimes {
		s.Changes = nil
	}
	c.Sections[SectionSessions] = s.Encode()
}

// inherit lets the shard go on catching up, even if no other partition has a commit that says so.
func (sessionKind) inherit(c, old *Checkpoint) {
	if s := SessionsOf(old); s.CatchUp != stream.None {
		c.Sections[SectionSessions] = Sessions{Horizon: s.Horizon, Bar: stream.None, CatchUp: s.CatchUp}.Encode()
	}
}
