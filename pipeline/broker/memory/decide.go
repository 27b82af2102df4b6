// Package memory stops the largest pipeline of a process before the process runs out of memory, because the system would
// otherwise kill all pipelines together. It also has the budget for what they read (budget.go).
//
// Whether memory is short is decided by what the Go runtime has really taken from the system. Which pipeline is the
// largest is decided by estimates that the workers report between their steps. A step cannot be interrupted, so each
// worker also says how much more its next step may take, which is called its burst.
//
// For example, under a limit of 1,000 MB, a process uses 780 MB, and counts 100 MB for closing a window.
// Together that is over 82% of the limit, so the garbage is collected. If 600 MB are left, all pipelines continue. If 700
// MB are left, the sum is still over 76%, and the largest pipeline is stopped. Only a part of a burst counts in
// these sums (Usage.countedBurst). Before any pipeline is stopped, those that hold windows only for their default wait
// are asked to wait less (waiting.go).
package memory

// Usage is what a pipeline reports about its memory.
type Usage struct {
	// State is the size of its state, and Burst is what its next step may take in addition. Both are in bytes.
	State, Burst int64
	// CanWaitLess says that it holds windows only for the default values of grace and idle, and could write them sooner.
	CanWaitLess bool
}

func (u Usage) need() int64 { return u.State + u.Burst }

// countedBurst returns the part of the burst that has to fit below collectAt. A burst is a cautious estimate, so it must
// not stop a pipeline unless it would reach the limit itself.
func (u Usage) countedBurst(limit int64) int64 {
	const programBytes = 64 << 20 // the code, and whatever else the runtime does not count
	spare := max(int64((1-collectAt)*float64(limit))-programBytes, 0)
	return max(u.Burst-spare, 0)
}

// These are fractions of a limit. What lies above collectAt is for the program's code, and for whatever is allocated
// until a stop takes effect. The distance between the two keeps forced collections rare.
const (
	collectAt = 0.82
	stopAt    = 0.76
	// From shortAt on, all pipelines fetch less at once, so that none is stopped for the sake of reading ahead.
	shortAt = 0.5
)

// leastShare is the fraction of a limit that the state must take for a stop to help. Below it, the memory has gone to
// something else, such as fetches or lookup tables.
const leastShare = 0.125

// nobody is the index that stands for no pipeline.
const nobody = -1

// choose returns the index of the pipeline to stop if the needed bytes exceed a fraction of a limit, and otherwise
// nobody. A limit of 0 stands for none.
func choose(limit int64, fraction float64, needed int64, pipelines []Usage) int {
	largest := nobody
	var total int64
	for i, u := range pipelines {
		total += u.need()
		if largest == nobody || u.need() > pipelines[largest].need() {
			largest = i
		}
	}
	isShort := limit > 0 && float64(needed) > fraction*float64(limit)
	if isShort && float64(total) >= leastShare*float64(limit) {
		return largest
	}
	return nobody
}
