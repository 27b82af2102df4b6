package checkpoint

import (
	"cmp"
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file remembers which records were refused because the registry did not know their schema id.
//
// A replay reads records below the committed offset again, to rebuild the open windows. It has to refuse the same
// records as the first reading, whatever the registry has learnt since. Say that the records with id 7 were refused up
// to offset 120, and that the id was registered then. A replay can decode them all, but still refuses those up to 120.

// UnknownIDs has the schema ids for which records of one partition were refused.
//
// A replay is exact as long as no more than maxUnknown (32) ids were refused. Beyond that, the oldest ids are dropped,
// and only the last offset refused for any of them is kept. If one of these ids has been registered since, a replay
// does not notice that its records were refused.
type UnknownIDs struct {
	// lastRefused has the offset of the last refused record, by schema id. It has at most maxUnknown entries.
	lastRefused map[int32]int64
	// forgotten is the last offset that may have been refused for an id which is not listed, or None.
	forgotten int64
}

// Recall restores the unknown ids from the fields Unknown and Forgotten of a checkpoint.
func Recall(ids []Unknown, forgotten int64) UnknownIDs {
	u := UnknownIDs{forgotten: forgotten}
	for _, id := range ids {
		u.Add(id.Schema, id.Last)
	}
	return u
}

// Add notes that the record at an offset was refused for its schema id. If that makes too many ids, it drops the one
// whose last refusal is the oldest.
func (u *UnknownIDs) Add(schema int32, offset int64) {
	if u.lastRefused == nil {
		u.lastRefused = map[int32]int64{}
	}
	u.lastRefused[schema] = offset
	if len(u.lastRefused) <= maxUnknown {
		return
	}
	oldestID := schema
	oldestOffset := offset
	for id, last := range u.lastRefused {
		if last < oldestOffset {
			oldestID = id
			oldestOffset = last
		}
	}
	delete(u.lastRefused, oldestID)
	u.forgotten = max(u.forgotten, oldestOffset)
}

// Again notes that a replay has refused a record, so that the next replay refuses it too. It does nothing if the
// refusal is listed already, or if the list is full and lacks the id.
func (u *UnknownIDs) Again(schema int32, offset int64) {
	_, listed := u.lastRefused[schema]
	hasRoom := listed || len(u.lastRefused) < maxUnknown
	if hasRoom && !u.Refused(schema, offset) {
		u.Add(schema, offset)
	}
}

// Refused reports whether the record at an offset was refused for its schema id, even if the registry knows the id by
// now.
func (u *UnknownIDs) Refused(schema int32, offset int64) bool {
	last, listed := u.lastRefused[schema]
	return listed && offset <= last
}

// Next returns the index of the first of the rows [row, end) of a batch that was refused, or end if none was. A replay
// can apply the rows before it without checking each of them.
func (u *UnknownIDs) Next(b *stream.Batch, row, end int) int {
	for ; len(u.lastRefused) > 0 && row < end; row++ {
		if u.Refused(b.Schemas[row], b.Offsets[row]) {
			return row
		}
	}
	return end
}

// Explains reports whether a record whose schema id the registry does not know during a replay may have been refused at
// the first reading too. If not, the record was counted then, and the registry has lost its schema since.
func (u *UnknownIDs) Explains(schema int32, offset int64) bool {
	return u.Refused(schema, offset) || offset <= u.forgotten
}

// Since returns the fields Unknown and Forgotten for a checkpoint whose replay begins at firstOffset. They leave out
// the refusals of earlier records. The ids are in ascending order.
func (u *UnknownIDs) Since(firstOffset int64) (ids []Unknown, forgotten int64) {
	for id, last := range u.lastRefused {
		if last >= firstOffset {
			ids = append(ids, Unknown{Schema: id, Last: last})
		}
	}
	slices.SortFunc(ids, func(a, b Unknown) int { return cmp.Compare(a.Schema, b.Schema) })
	if u.forgotten >= firstOffset {
		return ids, u.forgotten
	}
	return ids, stream.None
}
