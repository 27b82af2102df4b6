package checkpoint

import (
	"cmp"
	"slices"

	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
)

// UnknownIDs holds what was refused because the registry did not know its schema id. A replay
// refuses the same records, whatever the registry has learnt since. This is exact as long as no
// more than maxUnknown ids were refused. Older ids are dropped, and only the last offset refused
// for any of them is kept. If one of these ids has been registered since, a replay does not
// notice that its records were refused.
type UnknownIDs struct {
	last      map[int32]int64 // by schema id, the last offset refused
	forgotten int64           // the last offset refused for an id that was dropped; None if there is none
}

// Recall restores the unknown ids that a commit remembers.
func Recall(ids []Unknown, forgotten int64) UnknownIDs {
	u := UnknownIDs{forgotten: forgotten}
	for _, id := range ids {
		u.Add(id.Schema, id.Last)
	}
	return u
}

// Add notes a refusal. If there are too many ids, it drops the oldest.
func (u *UnknownIDs) Add(schema int32, offset int64) {
	if u.last == nil {
		u.last = map[int32]int64{}
	}
	u.last[schema] = offset
	if len(u.last) <= maxUnknown {
		return
	}
	oldest, at := schema, offset
	for id, last := range u.last {
		if last < at {
			oldest, at = id, last
		}
	}
	delete(u.last, oldest)
	u.forgotten = max(u.forgotten, at)
}

// Again notes a refusal during a replay that is not listed, if there is room, so that the next
// replay refuses the record too.
func (u *UnknownIDs) Again(schema int32, offset int64) {
	if !u.Refused(schema, offset) && len(u.last) < maxUnknown {
		u.Add(schema, offset)
	}
}

// Refused reports whether the record at offset was refused for its schema id, even if the
// registry knows the id by now.
func (u *UnknownIDs) Refused(schema int32, offset int64) bool {
	last, listed := u.last[schema]
	return listed && offset <= last
}

// Next is the first of rows [i, end) that was refused, or end.
func (u *UnknownIDs) Next(b *stream.Batch, i, end int) int {
	for ; len(u.last) > 0 && i < end; i++ {
		if u.Refused(b.Schemas[i], b.Offsets[i]) {
			return i
		}
	}
	return end
}

// Explains reports whether an id that the registry does not know during a replay may have been
// unknown before, too.
func (u *UnknownIDs) Explains(schema int32, offset int64) bool {
	return u.Refused(schema, offset) || offset <= u.forgotten
}

// Since lists the ids that records at or after r need, in ascending order.
func (u *UnknownIDs) Since(r int64) (ids []Unknown, forgotten int64) {
	for id, last := range u.last {
		if last >= r {
			ids = append(ids, Unknown{id, last})
		}
	}
	slices.SortFunc(ids, func(a, b Unknown) int { return cmp.Compare(a.Schema, b.Schema) })
	if u.forgotten >= r {
		return ids, u.forgotten
	}
	return ids, stream.None
}
