package engine

import "github.com/aggrun/aggrun/spec"

// This file estimates the memory of a worker's state, so that its owner can stop the largest pipeline before the process
// runs out of memory. Nothing here changes the worker.

// These are approximate sizes in bytes.
const (
	sessionBytes    = 300 // what an open session takes beyond its group state
	tableBytes      = 24  // a group's part of a table that has just grown
	identityBytes   = 48  // a row that source.unique remembers
	carryValueBytes = 16  // what the carry takes for each value that it counts against max_samples
	seriesBytes     = 160 // what a series in the carry takes beyond that: the state of its counter, and room to undo a change
	newSeriesBytes  = 600 // a series that a commit adds to the carry, with its encoding
)

// Footprint is an estimate of the memory that a worker needs.
type Footprint struct {
	// Windows, Unique and Carry are the bytes in open windows, in the rows that source.unique remembers, and in the last
	// samples of series.
	Windows, Unique, Carry int64
	// Burst is how many more bytes a single step may take, to close a window, save a snapshot or enlarge a table.
	Burst int64
	// Groups is about how many groups the open windows have, in the size that has the most.
	Groups int
	// CanWaitLess says that WaitLess may free some of this memory.
	CanWaitLess bool
}

// Bytes returns the size of the state, without Burst.
func (f Footprint) Bytes() int64 { return f.Windows + f.Unique + f.Carry }

// Footprint measures a worker. That takes time in proportion to its panes and to the groups that have accumulators.
func (w *Worker) Footprint() Footprint {
	held, overdue := w.identityCount()
	f := Footprint{Unique: (held + overdue) * identityBytes, CanWaitLess: w.anyShard((*shard).canWaitLess)}
	for _, size := range w.sizes {
		size.addFootprint(&f)
	}
	return f
}

func (size *Size) addFootprint(f *Footprint) {
	store := size.store
	bytes, largestPart := store.Bytes()
	f.Windows += bytes
	// A large slice grows by a quarter, and the tables of groups and states may grow in the same step.
	f.Burst = max(f.Burst, largestPart+largestPart/4+int64(store.OpenGroups())*tableBytes)
	f.Groups = max(f.Groups, store.OpenGroups())
	if size.plan.Carries {
		values, series := size.carrySize()
		f.Carry += values*carryValueBytes + int64(series)*seriesBytes
		// From time to time, a commit encodes the whole carry of a shard again.
		f.Burst = max(f.Burst, values*carryValueBytes/int64(max(len(size.shards), 1)))
	}
	if size.plan.Spec.Window.Kind() == spec.KindSessions {
		f.Windows += int64(store.Held) * sessionBytes
	}

	for _, s := range size.shards {
		f.Burst = max(f.Burst, s.bytesToClose())
		for _, p := range s.partitions {
			if p.dedup.shared != nil {
				f.Burst = max(f.Burst, (p.dedup.shared.Held()+p.dedup.shared.Overdue())*identityBytes)
			}
			if size.snapshots.possible && p.Held > 0 { // A snapshot is a copy of one partition's share of the states.
				f.Burst = max(f.Burst, bytes/int64(max(store.Held, 1))*int64(p.Held))
			}
		}
	}
}

// bytesToClose estimates the further memory that the commit of the shard's largest window takes. It is 0 for sessions,
// which can be spread over many commits.
func (s *shard) bytesToClose() int64 {
	window := &s.plan.Spec.Window
	isHopping := window.Advance > 0 && window.Advance < window.Size
	groups := 0
	for _, p := range s.partitions {
		if isHopping {
			groups += p.Held
		} else {
			groups += p.MostGroups()
		}
	}
	groups = min(groups, s.store.OpenGroups()) // Several panes may have the same groups.
	if s.keeper != nil && window.Empty && s.plan.Keys == len(s.plan.Groups) {
		groups = max(groups, len(s.keeper.table.Series())) // Groups without records get results too.
	}

	bytes := s.store.BytesToClose(groups)
	if s.keeper != nil {
		newSeries := max(groups-len(s.keeper.table.Series()), 0)
		bytes += int64(newSeries) * newSeriesBytes
	}
	return bytes
}

// Census counts the groups of a worker's first window size.
type Census struct {
	// Rows is how many rows the worker has sorted into groups, and Seen is about how many different groups these had.
	Rows, Seen int64
	// Open is about how many groups the open windows have.
	Open int
}

// Census returns the counts of a worker. Unlike Footprint, it is cheap enough for every step.
func (w *Worker) Census() Census {
	store := w.firstSize().store
	rows, seen := store.Seen()
	return Census{Rows: rows, Seen: seen, Open: store.OpenGroups()}
}
