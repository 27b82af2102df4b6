package engine

import (
	"math/bits"

	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
)

// This file counts the records that are in no result, by reason, so that somebody can be warned.

// Reason is why records are in no result.
type Reason int

// The reasons.
const (
	Late        Reason = iota // their windows were written before they came
	Future                    // their event time is too far ahead of the clock
	Grouping                  // their group is refused
	Unusable                  // they cannot be decoded, or have no usable event time
	Idle                      // they are late, for all of their windows or for some, because their partition was idle
	Revisable                 // they are late for the sink, and their windows will be revised
	Unrevisable               // they are late, and their windows are not revised although they are recent enough
	reasons
)

// IsLateness reports whether a reason is one of those of late records.
func IsLateness(why Reason) bool {
	return why == Late || why == Idle || why == Revisable || why == Unrevisable
}

// concernsPartlyLate reports whether a reason is also reported for a row that counts in some of its windows.
func (why Reason) concernsPartlyLate() bool { return why == Idle || why == Unrevisable }

// Losses are the records that are in no result, by Reason.
type Losses [reasons]Loss

// Loss is what was lost for one reason.
type Loss struct {
	Records       int64 // of which at least one row is lost
	Rows          int64
	Example       stream.DeadLetter // one of them, without its record
	byGraceNeeded [graceBuckets]int64
	silence       int64 // the longest silence of a partition in which the windows of late records were closed, ns
	gap           Gap   // the windows that lack late records
}

// WindowsOf returns the span of the windows that lack the late records of a loss.
func WindowsOf(l *Loss) Gap { return l.gap }

// Silence is how long partitions were silent, at most, while windows of the late records were closed
// without them, ns. It is 0 if that never happened, and can be UnknownSilence or EmptySilence.
// alone reports whether the records have no other cause, which is so under Idle.
func (l *Loss) Silence() (length int64, alone bool) {
	return l.silence, l.silence > 0 && l.byGraceNeeded == [graceBuckets]int64{}
}

// missed counts late records by how much more grace they would have needed: i counts those that
// needed up to 2^i times missedLeast.
const (
	smallestGraceBucket = int64(125e6) // ns
	graceBuckets        = 24
)

// Grace is how much more grace would have let nine of ten late records be in time, ns. It is 0 if
// they are too old for that.
func (l *Loss) Grace() int64 {
	n := int64(0)
	for i, more := range l.byGraceNeeded[:graceBuckets-1] {
		if n += more; n > 0 && 10*n >= 9*l.Rows {
			return smallestGraceBucket << i
		}
	}
	return 0
}

// recordLoss counts rows that are in no result, and their records. example is one of them.
func (p *partition) recordLoss(why Reason, records, rows int64, example stream.DeadLetter) *Loss {
	if p.uncommitted.losses == nil {
		p.uncommitted.losses = &Losses{}
	}
	l := &p.uncommitted.losses[why]
	if l.Records == 0 {
		example.Record = nil
		l.Example = example
	}
	l.Records, l.Rows = l.Records+records, l.Rows+rows
	return l
}

// noteGraceNeeded notes that n late rows would have needed more grace.
func (l *Loss) noteGraceNeeded(n, grace int64) {
	l.byGraceNeeded[min(bits.Len64(uint64(max(grace-1, 0)/smallestGraceBucket)), graceBuckets-1)] += n
}

// Add adds other to l.
func (l *Losses) Add(other *Losses) {
	for i := range l {
		if other[i].Records == 0 {
			continue
		}
		l[i].Records, l[i].Rows, l[i].Example = l[i].Records+other[i].Records, l[i].Rows+other[i].Rows, other[i].Example
		l[i].silence, l[i].gap = max(l[i].silence, other[i].silence), l[i].gap.With(other[i].gap)
		for k, n := range other[i].byGraceNeeded {
			l[i].byGraceNeeded[k] += n
		}
	}
}
