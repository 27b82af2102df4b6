package warned

import "github.com/aggrun/aggrun/pipeline/core/stream"

// This file finds the windows of rejected records whose event time cannot be read, or cannot be true.
//
// Nobody knows to which window such a record belongs, so it is taken to lie between its neighbours in the partition,
// give or take the grace period, and not after its arrival. With a grace period of 1 minute:
//
//	offset   event time   Kafka timestamp
//	40       12:10        12:10
//	41       unreadable   12:14              its range is from 12:09 to 12:14
//	42       12:30        12:30
//
// If these records were imported a year later, the timestamp would say nothing, and the range would end at 12:31. So a
// range is settled only by the next record that moves event time on. Until then it reaches up to the arrival.

// FutureHorizon is how far beyond the limit of max_future a rejected record can be dated, and still give the window of
// that date a warning. A later date can only come from a wrong clock, and remembering each would fill the checkpoint.
const FutureHorizon = int64(31 * 24 * 3600e9)

// Undated finds the ranges of the undated records of one partition. It has to be told of records in offset order.
type Undated struct {
	// Grace is a duration: how far records are expected to be out of order.
	Grace int64
	// Largest is the largest event time of the usable records so far, or None.
	Largest int64

	// waiting has the warnings of the undated records that no later record has settled yet. The other fields have the
	// earliest and the latest time at which one of these arrived, and mean nothing if there is none.
	waiting                   stream.Warnings
	firstArrival, lastArrival int64
}

// Reject notes an undated record. arrival is its Kafka timestamp, or the clock time if that is unknown or earlier.
func (u *Undated) Reject(w stream.Warnings, arrival int64) {
	if u.waiting == 0 {
		u.firstArrival = arrival
		u.lastArrival = arrival
	}
	u.waiting |= w
	u.firstArrival = min(u.firstArrival, arrival)
	u.lastArrival = max(u.lastArrival, arrival)
}

// IsWaiting reports whether there are undated records whose range is not settled.
func (u *Undated) IsWaiting() bool { return u.waiting != 0 }

// Unsettled returns the range of the undated records that wait, if no further record comes. It has no warning if none
// waits.
func (u *Undated) Unsettled() Range {
	from := Earlier(min(u.Largest, u.firstArrival), u.Grace)
	last := max(u.Largest, u.lastArrival)
	return Range{Warning: u.waiting, From: from, To: last + 1, Offset: NotReplayed}
}

// Stored returns what a checkpoint has to store of the records that wait, for Restore. It has no warning if none waits.
// It differs from Unsettled only before the first usable record, where it begins with the first arrival.
func (u *Undated) Stored() Range {
	r := u.Unsettled()
	if u.Largest == stream.None {
		r.From = Earlier(u.firstArrival, u.Grace)
	}
	return r
}

// Restore makes the records wait again of which Stored has told. Their range may have been widened meanwhile.
func (u *Undated) Restore(stored Range) {
	u.waiting = stored.Warning
	u.firstArrival = Later(stored.From, u.Grace)
	u.lastArrival = stored.To - 1
}

// Pass notes the event time of a usable record. If that settles the range of the undated records before it, Pass
// returns this range.
func (u *Undated) Pass(eventTime int64) (r Range, settled bool) {
	if eventTime < u.Largest {
		return Range{}, false // A straggler says nothing about where the partition is.
	}
	if u.waiting == 0 {
		u.Largest = eventTime
		return Range{}, false
	}
	r = u.Unsettled()
	// A single record is taken to be near the next one. An unreadable batch may span any length of time up to its
	// timestamp, so the next record does not narrow its range.
	if !u.waiting.Has(stream.WindowsPartial) {
		if u.Largest == stream.None {
			r.From = Earlier(min(eventTime, u.firstArrival), u.Grace)
		}
		r.To = min(r.To, Later(eventTime, u.Grace)+1)
	}
	u.waiting = 0
	u.Largest = eventTime
	return r, true
}

// Rejection is a rejected record, with what is known of its time.
type Rejection struct {
	Offset  int64
	Warning stream.Warnings
	// Times has the event times of its rows, or is nil if they cannot be read.
	Times []int64
	// TimeLimit is the largest event time that max_future accepts for it. Later ones cannot be true.
	TimeLimit int64
	// Arrival is its Kafka timestamp, or the clock time if that is unknown or earlier.
	Arrival int64
	// Began is the Kafka timestamp of the first record of an unreadable batch, or else 0.
	Began int64
}

// RejectionOf describes a bad record. hasTimeField says that a field holds the event times of its source, and now is the
// clock time.
func RejectionOf(bad *stream.BadRecord, hasTimeField bool, timeLimit, now int64) Rejection {
	r := Rejection{Offset: bad.Offset, Warning: stream.BadRecords, Times: bad.Times, TimeLimit: timeLimit, Arrival: now, Began: bad.Began}
	isBatch := bad.Kind == stream.BadBatch // Its timestamp is only that of its latest record.
	if isBatch {
		r.Warning = stream.WindowsPartial
	}
	if bad.Timestamp == 0 {
		return r
	}
	r.Arrival = min(bad.Timestamp, now)
	if !hasTimeField && !isBatch {
		r.Times = []int64{bad.Timestamp}
	}
	return r
}

// AddDated calls add with a range for each event time of the record that a window may get to in the foreseeable future.
// For an unreadable batch, that is the range of its timestamps, which can lie far behind the records before it.
func (r *Rejection) AddDated(add func(Range)) {
	if r.Began != 0 {
		add(Range{Warning: r.Warning, From: r.Began, To: r.Arrival + 1, Offset: r.Offset})
	}
	for _, t := range r.Times {
		if t <= Later(r.TimeLimit, FutureHorizon) {
			add(Range{Warning: r.Warning, From: t, To: t + 1, Offset: r.Offset})
		}
	}
}

// IsUndated reports whether the record may belong to another window than its event times say.
func (r *Rejection) IsUndated() bool {
	for _, t := range r.Times {
		if t > r.TimeLimit {
			return true
		}
	}
	return len(r.Times) == 0
}

// Walk tells u of the usable rows of a batch and of its undated records, and calls add with each range that is settled.
// offsets and times describe the rows, and those with an event time after timeLimit are not usable. Both the rows and
// the undated records must be in offset order.
func (u *Undated) Walk(offsets, times []int64, timeLimit int64, undated []Rejection, add func(Range)) {
	for row, offset := range offsets {
		eventTime := times[row]
		if eventTime > timeLimit {
			continue
		}
		for len(undated) > 0 && undated[0].Offset <= offset {
			u.Reject(undated[0].Warning, undated[0].Arrival)
			undated = undated[1:]
		}
		if r, settled := u.Pass(eventTime); settled {
			add(r)
		}
	}
	for _, rejection := range undated {
		u.Reject(rejection.Warning, rejection.Arrival)
	}
}
