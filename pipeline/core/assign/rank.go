package assign

import (
	"hash/fnv"
	"io"
	"slices"
)

// This file shares out pipelines that have fewer shards than there are workers. Each pipeline has a
// group of its own, and the leader of a group knows nothing of the other groups. But the same
// workers are in all of them, and run the same pipelines. So each leader works out for itself which
// worker comes first for which pipeline, and all leaders come to the same result.

// Rank sets the rank of each member in the group of a pipeline. pipelines are all that the leader's
// worker runs. Each worker comes first for as many pipelines as the others, or for one more. If a
// worker comes or goes, most pipelines keep the worker that comes first.
func Rank(members []Member, pipeline string, pipelines []string) {
	version := newest(members)
	var workers []string
	for _, m := range members {
		if m.Version == version {
			workers = append(workers, m.Worker)
		}
	}
	slices.Sort(workers)
	workers = slices.Compact(workers)
	if len(workers) < 2 || len(pipelines) < 2 {
		return // there is nothing to even out, so a shard stays where it is
	}
	first := firstFor(pipeline, pipelines, workers)
	for i := range members {
		at, _ := slices.BinarySearch(workers, members[i].Worker)
		members[i].Rank = (at - first + len(workers)) % len(workers)
	}
}

// firstFor gives the number of the worker that comes first for a pipeline. It goes through the
// pipelines in the order of their names. Each takes the worker with the largest hash, among those
// that have not got their share yet.
func firstFor(pipeline string, pipelines, workers []string) int {
	share, more := len(pipelines)/len(workers), len(pipelines)%len(workers) // some workers get one more
	got := make([]int, len(workers))
	for _, p := range slices.Sorted(slices.Values(pipelines)) {
		first, largest := -1, uint64(0)
		for i, w := range workers {
			if got[i] > share || got[i] == share && more == 0 {
				continue
			}
			if h := hashOf(p, w); first < 0 || h > largest {
				first, largest = i, h
			}
		}
		if p == pipeline {
			return first
		}
		if got[first] == share {
			more--
		}
		got[first]++
	}
	return 0
}

func hashOf(pipeline, worker string) uint64 {
	h := fnv.New64a()
	_, _ = io.WriteString(h, pipeline+"\x00"+worker) // never fails
	return h.Sum64()
}
