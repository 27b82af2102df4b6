package engine

import (
	"math/bits"

	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file counts, by reason, the records that are missing from results, so that the user can be warned and told which
// setting would help. Each partition collects the losses of its uncommitted records, and a commit adds them to those of
// its window size.
//
// A row is one object of a record. A partition is idle if it has been silent for so long that windows close without it.
// Under updates.revise, a window that was written is revised, which means computed again, when late records come.

// Reason says why records are missing from results. A record that is late for only some of its hopping windows counts as
// late here.
type Reason int

// These are the reasons.
const (
	Late        Reason = iota // their windows were written before they came
	Future                    // their event time is too far ahead of the clock
	Grouping                  // their group is refused, because it is one too many or its key is too long
	Unusable                  // they cannot be decoded, or have no usable event time
	Idle                      // they are late because their partition was idle
	Revisable                 // they are late for the sink, and their windows will be revised
	Unrevisable               // they are late, and their windows are not revised although they are recent enough
	reasons                   // the number of reasons
)

// IsLateness reports whether a reason is one of those of late records.
func (why Reason) IsLateness() bool {
	return why == Late || why == Idle || why == Revisable || why == Unrevisable
}

// Losses are the records that are in no result, indexed by Reason.
type Losses [reasons]Loss

// Loss is what was lost for one reason.
type Loss struct {
	// Records counts the records of which at least one row is lost, and Rows counts these rows.
	Records int64
	Rows    int64
	// Example names one of the records, but does not have its content.
	Example stream.DeadLetter

	// byGraceNeeded is a histogram of how much more grace the rows would have needed. It is used only under Late.
	// Bucket i counts those that needed at most smallestGraceBucket << i, and more than the bucket before allows. The
	// last bucket has all that needed more than about six days.
	byGraceNeeded [graceBuckets]int64
	// LongestDelay is how long after its window had closed the latest row has arrived, in ns of event time. It
	// is 0 unless the rows were lost under Late.
	LongestDelay int64
	// silence is what Silence returns as the length.
	silence int64
	// Windows is the range of event time with the windows that lack the late records.
	Windows Gap
	// senders counts the late rows by group or key.
	senders senders
	// RowsClosedEarly counts the rows that are late only because a limit had shortened the default wait. They are not in
	// byGraceNeeded.
	RowsClosedEarly int64
}

// These constants give the buckets of Loss.byGraceNeeded.
const (
	smallestGraceBucket = int64(125e6) // in ns
	graceBuckets        = 24
)

// Silence returns the longest time, in ns, that a partition was silent while the windows of the late records were
// closed without it. The length is 0 if that never happened, and can be UnknownSilence or EmptySilence. alone reports
// whether silence is the only cause, so that no record needs more grace as well. That is so under Idle.
func (l *Loss) Silence() (length int64, alone bool) {
	noneNeedsGrace := l.byGraceNeeded == [graceBuckets]int64{}
	return l.silence, l.silence > 0 && noneNeedsGrace
}

// Grace returns how much more grace would have let nine of ten late rows be in time, in ns. It is rounded up to 125 ms
// times a power of two. It is 0 if the rows are too old for that, or were not lost under Late. The warning about late
// records advises this much more.
func (l *Loss) Grace() int64 {
	savedRows := int64(0)
	for i, rows := range l.byGraceNeeded[:graceBuckets-1] {
		savedRows += rows
		if savedRows > 0 && 10*savedRows >= 9*(l.Rows-l.RowsClosedEarly) {
			return smallestGraceBucket << i
		}
	}
	return 0
}

// recordLoss adds some lost rows, and the records that they belong to, to the uncommitted losses of the partition.
// example is one of these records. It returns the Loss, so that the caller can add details.
func (p *partition) recordLoss(why Reason, records, rows int64, example stream.DeadLetter) *Loss {
	if p.uncommitted.losses == nil {
		p.uncommitted.losses = &Losses{}
	}
	loss := &p.uncommitted.losses[why]
	if loss.Records == 0 {
		example.Record = nil
		loss.Example = example
	}
	loss.Records += records
	loss.Rows += rows
	return loss
}

// noteGraceNeeded notes that some late rows would have been in time if grace had been longer by moreGrace, in ns.
func (l *Loss) noteGraceNeeded(rows, moreGrace int64) {
	// Subtracting 1 ns puts a value that is exactly the limit of a bucket into that bucket.
	multiples := max(moreGrace-1, 0) / smallestGraceBucket
	// Each bucket reaches twice as far as the one before, so the number of bits gives its index.
	bucket := min(bits.Len64(uint64(multiples)), graceBuckets-1)
	l.byGraceNeeded[bucket] += rows
	l.LongestDelay = max(l.LongestDelay, moreGrace)
}

// Add adds other to l. The examples of other replace those of l, so that a warning names a recent record.
func (l *Losses) Add(other *Losses) {
	for why := range l {
		sum := &l[why]
		more := &other[why]
		if more.Records == 0 {
			continue
		}
		sum.Records += more.Records
		sum.Rows += more.Rows
		sum.Example = more.Example
		sum.LongestDelay = max(sum.LongestDelay, more.LongestDelay)
		sum.silence = max(sum.silence, more.silence)
		sum.Windows = sum.Windows.With(more.Windows)
		sum.senders.merge(&more.senders)
		sum.RowsClosedEarly += more.RowsClosedEarly
		for bucket, rows := range more.byGraceNeeded {
			sum.byGraceNeeded[bucket] += rows
		}
	}
}

// addLosses counts the losses of a topic that a commit has made final.
func (size *Size) addLosses(topic string, lost *Losses) {
	size.losses.Add(lost)
	if size.newLosses == nil {
		size.newLosses = map[string]*Losses{}
	}
	if size.newLosses[topic] == nil {
		size.newLosses[topic] = &Losses{}
	}
	size.newLosses[topic].Add(lost)
}

// TakeLosses returns what each topic has lost in a window size since the last call.
func (size *Size) TakeLosses() map[string]*Losses {
	taken := size.newLosses
	size.newLosses = nil
	return taken
}
