package checkpoint

import (
	"encoding/binary"
	"math"
	"slices"

	"github.com/aggrun/aggrun/internal/specfields"
	"github.com/aggrun/aggrun/pipeline/core/state"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file has what checkpoints and positions need for session windows. A session holds the records of a group until
// the group pauses, so its bounds are known only from the records.
//
// A replay reads the records below the committed offset again, and has to find the same ones late as the first reading
// did. A record is late if its event time is before the bar, which each record raises to its own time minus a leeway.
// What does not follow from the log in this way is stored as a Change.
//
// The committed-through time says that all sessions which close by then are final. Windows.EarliestOpenStart gives the
// earliest time at which a session that closes later can begin. Times are event times in nanoseconds, and None is less
// than every real time.

// Sessions is the content of SectionSessions: what a replay of session windows needs beside the log.
type Sessions struct {
	// Horizon is a time before which no open session needs a record, or None.
	Horizon int64
	// Bar is the time before which records were late when the reader was at Checkpoint.Replay, or None.
	Bar int64
	// CatchUp is set if the shard began without a commit that says where its open sessions begin, and so reads from
	// earlier. While the committed-through time is at most CatchUp, the records before that time are read for the first
	// time, and are not late. It is None if there is nothing to catch up on.
	CatchUp int64
	// Changes are those in force from Checkpoint.Replay up to the committed offset, in ascending order of From.
	Changes []Change
}

// Change says which records are late from an offset on.
type Change struct {
	From   int64 // the offset
	Floor  int64 // a time, or None: records before it are late
	Leeway int64 // a duration: a record that is more than this behind an earlier one is late
}

// NoneLate is the leeway with which no record is too far behind. Backfills use it.
const NoneLate = math.MaxInt64

// CatchingUp returns the Sessions with which a partition begins if it is to compute the sessions that close after
// committedThrough, and no commit tells where their records begin.
func CatchingUp(w stream.Windows, committedThrough int64) Sessions {
	return Sessions{Horizon: w.EarliestOpenStart(committedThrough), Bar: stream.None, CatchUp: committedThrough}
}

// Encode returns the bytes of the section. Each change is stored as its difference from the one before.
func (s Sessions) Encode() string {
	var b []byte
	b = binary.AppendVarint(b, s.Horizon)
	b = binary.AppendVarint(b, s.Bar)
	b = binary.AppendVarint(b, s.CatchUp)
	var previous Change
	for _, change := range s.Changes {
		b = binary.AppendVarint(b, change.From-previous.From)
		b = binary.AppendVarint(b, change.Floor-previous.Floor)
		b = binary.AppendVarint(b, change.Leeway-previous.Leeway)
		previous = change
	}
	return string(b)
}

// Sessions decodes the section of a checkpoint. If it is missing or damaged, all times are None, so nothing is
// late yet.
func (c *Checkpoint) Sessions() Sessions {
	r := state.NewReader([]byte(c.Sections[SectionSessions]))
	var s Sessions
	s.Horizon = r.Int()
	s.Bar = r.Int()
	s.CatchUp = r.Int()
	var change Change
	for r.Left() > 0 {
		change.From += r.Int()
		change.Floor += r.Int()
		change.Leeway += r.Int()
		s.Changes = append(s.Changes, change)
	}
	if r.Err() != nil {
		return Sessions{Horizon: stream.None, Bar: stream.None, CatchUp: stream.None}
	}
	return s
}

// MovesSessions reports whether sessions can end elsewhere after a change of an aspect, which is the name of a hash of
// the fingerprint. That leads to a warning about the sessions that are open during a deploy.
func MovesSessions(aspect string) bool {
	moving := []string{
		specfields.HashWindow, specfields.HashGroups, specfields.HashWhere, specfields.HashDerive, specfields.HashTime,
	}
	return slices.Contains(moving, aspect)
}

// movesOpenSessions reports whether the version that takes a position over may end its open sessions elsewhere. The
// position must have a Takeover, and still the Replay of its commit, which is the first offset that open sessions need.
// The answer is only reported to the user.
func movesOpenSessions(pos *Position) bool {
	hadSessions := pos.Checkpoint.Sections[SectionSessions] != ""
	someAreOpen := pos.Checkpoint.Replay < pos.Offset
	return hadSessions && someAreOpen && slices.ContainsFunc(pos.Takeover.Changed, MovesSessions)
}

// sessionKind has the steps of Locate that differ for session windows.
type sessionKind struct{ clockKind }

// limitSetting returns the setting that limits how long a session is open, for the advice in a message.
func (sessionKind) limitSetting() string { return "window.max" }

// firstNeeded returns the time from which a first start at startsAt has to read. It is earlier than startsAt, so that
// the sessions which are going on then are complete.
func (k sessionKind) firstNeeded(startsAt int64) int64 { return max(k.EarliestOpenStart(startsAt), 0) }

// start completes the positions of a new shard. startsAt is the time that the spec's start asks for, or None if that is
// not a time. incompleteThrough is the end of the last window that may lack records from before the positions, or None.
//
// The caller, startNewShard, has already raised CommittedThrough and Skipped to at least incompleteThrough, so the
// sessions that close by then are skipped like other windows. A session that closes later is written, although nothing
// shows whether it had earlier records. So Position.Incomplete is set, which leads to a warning, unless all missing
// records are older than the start needs.
func (k sessionKind) start(positions []Position, startsAt, incompleteThrough int64) {
	if startsAt != stream.None {
		k.catchUp(positions, startsAt)
		if incompleteThrough <= k.firstNeeded(startsAt) {
			return
		}
	}
	for i := range positions {
		positions[i].Incomplete = incompleteThrough
	}
}

// catchUp completes positions without a commit, which begin early enough for all sessions that close after
// committedThrough.
func (k sessionKind) catchUp(positions []Position, committedThrough int64) {
	for i := range positions {
		c := &positions[i].Checkpoint
		s := CatchingUp(k.Windows, committedThrough)
		s.CatchUp = c.CommittedThrough // This is later than committedThrough if windows are skipped because of retention.
		c.Sections[SectionSessions] = s.Encode()
	}
}

// lookBack prepares a checkpoint for a replay that another version of the spec begins at another offset. The stored
// horizon and bar belong to the old offset, so they are reset. The changes stay, so that the records which were late
// are late again. If otherTimes says that the records have other event times now, the floors no longer hold. The leeways
// stay even then, because a fast clock usually shows in both times, and would make the other producers' records late.
// But they grow to the new grace, since the new times may be further out of order.
func (k sessionKind) lookBack(c *Checkpoint, committedThrough, grace int64, otherTimes bool) {
	s := c.Sessions()
	s.Bar = stream.None
	s.Horizon = stream.None
	if committedThrough != stream.None {
		s.Horizon = k.EarliestOpenStart(committedThrough)
	}
	if otherTimes {
		for i := range s.Changes {
			s.Changes[i].Floor = stream.None
			s.Changes[i].Leeway = max(s.Changes[i].Leeway, grace)
		}
	}
	c.Sections[SectionSessions] = s.Encode()
}

// inherit copies from old, the last checkpoint of a deleted topic, to c, the first one of the recreated topic. It lets
// the shard go on catching up, even if no other partition has a commit that says so.
func (sessionKind) inherit(c, old *Checkpoint) {
	if s := old.Sessions(); s.CatchUp != stream.None {
		c.Sections[SectionSessions] = Sessions{Horizon: s.Horizon, Bar: stream.None, CatchUp: s.CatchUp}.Encode()
	}
}
