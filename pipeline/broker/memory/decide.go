// Package memory stops the largest pipeline of a process before the process runs out of memory, because the system would
// otherwise kill all pipelines together. It also has the budget for what they read (budget.go).
//
// Whether memory is short is decided by what the Go runtime has really taken from the system. Which pipeline is the
// largest is decided by estimates that the workers report between their steps. A step cannot be interrupted, so each
// worker also says how much more its next step may take, which is called its burst.
//
// For example, under a limit of 1,000 MB, a process uses 780 MB, and a worker would need 100 MB to close its window.
// Together that is over 82% of the limit, so the garbage is collected. If 600 MB are left, all pipelines continue. If 700
// MB are left, the sum is still over 76%, and the largest pipeline is stopped. A pipeline that earlier releases ran
// with the same groups is allowed a larger burst (Usage.countedBurst). Before any pipeline is stopped, those that hold
// windows only for their default wait are asked to wait less (waiting.go).
package memory

// Limits are in bytes, and 0 stands for none.
type Limits struct {
	// Hard is the limit at which the system kills the process.
	Hard int64
	// Soft is GOMEMLIMIT. A process can exceed it without harm, so it applies only to some pipelines (Usage.NewlyLarge).
	Soft int64
}

// Usage is what a pipeline reports about its memory.
type Usage struct {
	// State is the size of its state, and Burst is what its next step may take in addition. Both are in bytes.
	State, Burst int64
	// NewlyLarge says that the pipeline has groups which only the present default of max_groups admits. Other pipelines
	// may have run well under an earlier release, so they are not stopped for the soft limit.
	NewlyLarge bool
	// CanWaitLess says that it holds windows only for the default values of grace and idle, and could write them sooner.
	CanWaitLess bool
}

func (u Usage) need() int64 { return u.State + u.Burst }

// countedBurst returns the part of the burst that has to fit below collectAt. A burst is a cautious estimate, so it must
// not stop a pipeline that may have run well before, unless it would reach the hard limit itself.
func (u Usage) countedBurst(limits Limits) int64 {
	if u.NewlyLarge {
		return u.Burst
	}
	const programBytes = 64 << 20 // the code, and whatever else the runtime does not count
	spare := max(int64((1-collectAt)*float64(limits.Hard))-programBytes, 0)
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

const (
	// leastShare is the fraction of a limit that the state must take for a stop to help. Below it, the memory has gone
	// to something else, such as fetches or lookup tables.
	leastShare = 0.125
	// leastSoft is the lowest value that counts for the soft limit. A lower GOMEMLIMIT only asks for a small heap.
	leastSoft = 256 << 20
)

// nobody is the index that stands for no pipeline.
const nobody = -1

// choose returns the index of the pipeline to stop if the needed bytes exceed a fraction of a limit, and otherwise
// nobody. soft says that only the soft limit is concerned.
func choose(limits Limits, fraction float64, needed int64, pipelines []Usage) (index int, soft bool) {
	largest := nobody
	var total int64
	for i, u := range pipelines {
		total += u.need()
		if largest == nobody || u.need() > pipelines[largest].need() {
			largest = i
		}
	}
	reaches := func(limit int64) bool {
		return float64(needed) > fraction*float64(limit) && float64(total) >= leastShare*float64(limit)
	}
	switch {
	case limits.Hard > 0 && reaches(limits.Hard):
		return largest, false
	case limits.Soft > 0 && reaches(max(limits.Soft, leastSoft)) && pipelines[largest].NewlyLarge:
		return largest, true
	}
	return nobody, false
}

// lowest returns the lowest limit that can stop a pipeline, or 0 if there is none.
func (l Limits) lowest() int64 {
	soft := max(l.Soft, leastSoft)
	if l.Soft > 0 && (l.Hard == 0 || soft < l.Hard) {
		return soft
	}
	return l.Hard
}
