package memory

import "time"

// This file makes pipelines shorten their default wait before memory runs out, so that a default never stops one.
//
// For example, under a limit of 1,000 MB, the garbage is collected when a process needs 690 MB. If 660 MB are left, the
// largest pipeline that can do so halves its wait, and writes its oldest windows. It keeps much of their memory for new
// windows, so the process may not shrink. The next request therefore comes only if more than 680 MB are left.

// These are fractions of a limit.
const (
	// waitLessAt is the use after a collection from which pipelines are asked to wait less.
	waitLessAt = 0.65
	// askAgainAfter is by how much that use has to grow until they are asked again, unless it has reached stopAt.
	askAgainAfter = 0.02
	// garbageRoom keeps the collections for these requests rare. With stopAt, it has to stay below collectAt.
	garbageRoom = 0.04
	// stopAnywayAt is the use at which a stop no longer waits for the effect of a request.
	stopAnywayAt = 0.9
)

// reliefTime is how long a stop waits for the effect of a request. Half of the waiting windows are written at once, and
// busy brokers take many seconds to commit them.
const reliefTime = time.Minute

// askToWaitLess asks the largest pipeline that can to shorten its wait, if memory is short. needed is what the process uses
// plus burst, the bytes that its next step may take. The caller holds mu.
func (w *Watchdog) askToWaitLess(needed, burst int64, usages []Usage) {
	largest := nobody
	for i, u := range usages {
		if u.CanWaitLess && (largest == nobody || u.need() > usages[largest].need()) {
			largest = i
		}
	}
	if w.HasRoomToWait() {
		w.neededAtAsking = 0 // The pipelines have returned to their whole wait.
	}
	if choose(w.limit, waitLessAt-garbageRoom, needed, usages) != nobody {
		w.tightUntil.Store(time.Now().Add(reliefTime).UnixNano())
	}
	grown := float64(w.neededAtAsking)/float64(w.limit) + askAgainAfter
	threshold := min(max(waitLessAt, grown), stopAt)
	if choose(w.limit, threshold+garbageRoom, needed, usages) == nobody || largest == nobody {
		return
	}

	w.collect()
	needed = w.used() + burst
	if choose(w.limit, threshold, needed, usages) == nobody {
		return
	}
	w.askedAt = time.Now()
	w.neededAtAsking = needed
	asked := w.accounts[largest]
	asked.usage.CanWaitLess = false // Its next report says whether that is still so.
	asked.mustWaitLess.Store(true)
}

// awaitsRelief reports whether a stop has to wait, because a pipeline may still be writing the windows that it was asked
// to give up. needed includes burst, as in askToWaitLess. The caller holds mu.
func (w *Watchdog) awaitsRelief(needed, burst int64) bool {
	hasRoom := needed < w.limit && float64(needed-burst) < stopAnywayAt*float64(w.limit)
	return hasRoom && time.Since(w.askedAt) < reliefTime
}

// HasRoomToWait reports whether the use of memory has lately stayed well below that at which pipelines are asked to wait
// less, so that they can return to their whole wait.
func (w *Watchdog) HasRoomToWait() bool { return time.Now().UnixNano() >= w.tightUntil.Load() }

// TakeRequestToWaitLess reports whether the pipeline has been asked to wait less since the last call.
func (a *Account) TakeRequestToWaitLess() bool { return a.mustWaitLess.Swap(false) }
