package engine

import (
	"math/bits"

	"github.com/aggrun/aggrun/pipeline/internal/stream"
)

// This file counts the records that are in no result, by reason, so that somebody can be warned.

// Reason is why records are in no result.
type Reason int

// The reasons.
const (
	Late     Reason = iota // their windows were written before they came
	Future                 // their event time is too far ahead of the clock
	Grouping               // their group is refused
	Unusable               // they cannot be decoded, or have no usable event time
	reasons
)

// Losses are the records that are in no result, by Reason.
type Losses [reasons]Loss

// Loss is what was lost for one reason.
type Loss struct {
	Records int64 // of which at least one row is lost
	Rows    int64
	Example stream.DeadLetter // one of them, without its record
	missed  [missedSpans]int64

	silence  int64 // the longest silence of a partition in which the windows of late records were closed, ns
	silenced int64 // late rows that have no other cause
}

// Silence is how long partitions were silent, at most, while windows of the late records were closed
// without them, ns. It is 0 if that never happened, and UnknownSilence if an earlier run closed them.
// alone reports whether nine of ten late records have no other cause.
func (l *Loss) Silence() (length int64, alone bool) { return l.silence, 10*l.silenced >= 9*l.Rows }

// missed counts late records by how much more grace they would have needed: i counts those that
// needed up to 2^i times missedLeast.
const (
	missedLeast = int64(125e6) // ns
	missedSpans = 24
)

// Grace is how much more grace would have let nine of ten late records be in time, ns. It is 0 if
// they are too old for that.
func (l *Loss) Grace() int64 {
	n := int64(0)
	for i, more := range l.missed[:missedSpans-1] {
		if n += more; n > 0 && 10*n >= 9*(l.Rows-l.silenced) {
			return missedLeast << i
		}
	}
	return 0
}

// lose counts rows that are in no result, and their records. example is one of them.
func (p *partition) lose(why Reason, records, rows int64, example stream.DeadLetter) *Loss {
	if p.lost == nil {
		p.lost = &Losses{}
	}
	l := &p.lost[why]
	if l.Records == 0 {
		example.Record = nil
		l.Example = example
	}
	l.Records, l.Rows = l.Records+records, l.Rows+rows
	return l
}

// miss notes that n late rows would have needed more grace.
func (l *Loss) miss(n, grace int64) {
	l.missed[min(bits.Len64(uint64(max(grace-1, 0)/missedLeast)), missedSpans-1)] += n
}

// Add adds other to l.
func (l *Losses) Add(other *Losses) {
	for i := range l {
		if other[i].Records == 0 {
			continue
		}
		l[i].Records, l[i].Rows, l[i].Example = l[i].Records+other[i].Records, l[i].Rows+other[i].Rows, other[i].Example
		l[i].silence, l[i].silenced = max(l[i].silence, other[i].silence), l[i].silenced+other[i].silenced
		for k, n := range other[i].missed {
			l[i].missed[k] += n
		}
	}
}

// Losses are the records that this worker committed and that are in no result.
func (w *Worker) Losses() *Losses { return &w.losses }
