package member

import (
	"sync"

	"github.com/aggrun/aggrun/pipeline/core/engine"
)

// This file carries events from other goroutines to the worker, the one goroutine that aggregates and commits. An event
// is a change of the partitions that this member owns.
//
// The number of events so far is called the generation. It is our own count, and not the generation id of Kafka's
// group. It keeps the worker from committing for partitions that it has lost:
//
//  1. The worker polls, and gets all events with generation 7. It builds a commit, which carries that number.
//  2. Meanwhile kgo revokes a partition, and its callback adds an event. The generation is now 8.
//  3. The commit sees that 8 is not 7, and is refused. The next poll gives the worker the event.

// eventQueue holds the events that the worker has not taken yet, and the error that ends the membership. Any goroutine
// may add to it, and only the worker's goroutine takes from it.
type eventQueue struct {
	mu     sync.Mutex     // guards events, added and err
	events []engine.Event // oldest first
	added  int64          // the generation: how many events were ever added, including those that were taken
	err    error          // the first error that was passed to fail, or nil

	wakeWorker func() // is called after each event and error, without the lock; it is set before the queue is used
}

func (q *eventQueue) add(e engine.Event) {
	q.mu.Lock()
	q.events = append(q.events, e)
	q.added++
	q.mu.Unlock()
	q.wakeWorker()
}

// fail ends the membership, by making the worker's next poll return err. Only the first error is kept.
func (q *eventQueue) fail(err error) {
	q.mu.Lock()
	if q.err == nil {
		q.err = err
	}
	q.mu.Unlock()
	q.wakeWorker()
}

// take removes and returns the waiting events, with the generation that includes them. Once the membership has failed,
// every call also returns that error.
func (q *eventQueue) take() (events []engine.Event, generation int64, err error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	events = q.events
	q.events = nil
	return events, q.added, q.err
}

// generation returns how many events were added so far.
func (q *eventQueue) generation() int64 {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.added
}
