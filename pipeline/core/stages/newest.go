package stages

// This file estimates the event time of the next record of an idle input, and so how far others may leave it behind.
//
// The clock alone does not tell. If all records take 20 s to arrive, an input that has had none yet cannot know that,
// and the record that it gets at 12:01:10 still belongs to the minute of 12:00. So, as in a single pipeline, an idle
// input goes by the records of the other inputs, and by the clock only once these have been silent for idle too.

// maxAwaitedDelay limits how long a silent input holds busy ones back, in ns. A longer delay is more likely left from an
// import that has ended. It also stands in for a delay that is not known.
const maxAwaitedDelay = int64(60e9)

// Newest is how far several ordinary topics have come together. It is zero if they have had no records.
type Newest struct {
	Time  int64 // the largest event time that any of their partitions has reached
	delay int64 // the usual delay of that partition
}

// Add takes in the event time that a partition has reached, or None, and its usual delay.
func (n *Newest) Add(eventTime, delay int64) {
	if eventTime > n.Time {
		*n = Newest{Time: eventTime, delay: delay}
	}
}

// NextRecordTime returns the earliest event time to expect of a partition that has a usual delay of its own, and is
// silent at the clock time now. idle is 0 if it is off. bounded is set under --until-end, which learns no delay.
//
// Take an idle of 10 s and others whose records are 20 s late. While they are busy and have reached 12:00:50, that is the
// answer. If they stay there until 12:02:00, the clock takes over, and gives 12:02:00 - 20 s - 10 s = 12:01:30. In both
// cases, the answer is no later than a record that arrives now with the partition's own delay.
func (n Newest) NextRecordTime(now, ownDelay, idle int64, bounded bool) int64 {
	next := n.Time
	allAreSilent := idle > 0 && n.Time <= now-n.delay-idle
	if allAreSilent {
		delay := min(n.delay, maxAwaitedDelay)
		if n.Time == 0 || bounded {
			delay = maxAwaitedDelay
		}
		next = max(next, now-delay-idle)
	}
	return min(next, now-min(ownDelay, maxAwaitedDelay))
}
