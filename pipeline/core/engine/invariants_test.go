package engine

import (
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/spec"
)

// validWorkerNow is the clock time of all polls of validWorker.
const validWorkerNow = int64(100e9)

// validWorker returns a worker with a rollup that breaks no invariant. Its only shard is committed through 60 s. It
// has two resumed partitions, which are committed at offset 100, are about to be replayed from offset 40 on, and have
// reached the event time 70 s.
func validWorker(t *testing.T) *Worker {
	t.Helper()
	plan := testkit.Compiled(t, func(p *spec.Pipeline) {
		p.Rollups = []spec.Rollup{{Name: "1m", Size: time.Minute, Sink: "minutes"}}
	})
	owned := []stream.Partition{testkit.P0, testkit.P1}
	var assigned Assigned
	for _, id := range owned {
		assigned.Positions = append(assigned.Positions, checkpoint.Position{
			Partition: id,
			Offset:    100,
			Committed: true,
			Stop:      stream.None,
			End:       stream.End{Stable: 120, High: 120, Asked: validWorkerNow},
			Checkpoint: checkpoint.Checkpoint{
				Replay: 40, Largest: 70e9, CommittedThrough: 60e9, Skipped: stream.None, Forgotten: stream.None,
			},
		})
	}
	synced := Synced{Owned: owned, Counts: map[string]int32{testkit.P0.Topic: 2}}
	fetches := []Fetch{{Now: validWorkerNow, Events: []Event{synced, assigned}}, {Now: validWorkerNow}}
	w := NewWorker(plan, &told{fetches: fetches}, false)
	for range fetches {
		if err := w.Step(); err != nil {
			t.Fatal(err)
		}
	}
	return w
}

// addGate gives a shard a gate at which no record waits.
func addGate(s *shard) {
	s.gate = &gate{shard: s, holds: map[*partition]*hold{}}
	for _, p := range s.partitions {
		s.gate.holds[p] = &hold{
			nextOffset:        p.offsets.applied,
			earliestWaiting:   math.MaxInt64,
			earliestRereading: math.MaxInt64,
		}
	}
}

func TestEachInvariantCanFail(t *testing.T) {
	tested := map[string]bool{}

	// afterTwoChanges changes the first partition of a valid worker or its shard twice. The first change has to keep
	// all invariants, and the second one has to break the given one.
	afterTwoChanges := func(says string, prepare, damage func(s *shard, p *partition)) {
		t.Helper()
		tested[says] = true
		w := validWorker(t)
		s, p := w.firstSize().find(testkit.P0)
		var earlier EarlierState
		prepare(s, p)
		if err := w.CheckInvariants(&earlier); err != nil {
			t.Fatalf("before %q was broken: %v", says, err)
		}
		damage(s, p)
		err := w.CheckInvariants(&earlier)
		if want := fmt.Sprintf("the invariant %q is broken", says); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got the error %v, want one that says: %s", err, want)
		}
	}
	f := func(says string, damage func(s *shard, p *partition)) {
		t.Helper()
		afterTwoChanges(says, func(*shard, *partition) {}, damage)
	}

	// The shard.
	f("a shard has at least one partition, and its partitions are sorted by ID", func(s *shard, _ *partition) {
		s.partitions = nil
	})
	f("a shard has at least one partition, and its partitions are sorted by ID", func(_ *shard, p *partition) {
		p.ID = testkit.P1
	})
	f("the panes of a shard are those of its partitions, in the same order", func(s *shard, _ *partition) {
		s.panes[0] = s.panes[1]
	})
	f("committed-through is at most closed-through", func(s *shard, _ *partition) { s.closedThrough-- })
	f("written-through is at most committed-through while all partitions are here", func(s *shard, _ *partition) {
		s.writtenThrough = 61e9
	})
	f("hadAllPartitions is set while all partitions are here", func(s *shard, _ *partition) {
		s.hadAllPartitions = false
	})
	loseAllPartitions := func(s *shard, _ *partition) {
		s.partitionCount++
		s.assignedCount++
		s.hadAllPartitions = false
	}
	f("no window closes before the shard has had all its partitions", func(s *shard, p *partition) {
		loseAllPartitions(s, p)
		s.closedThrough++
	})
	f("splitSince is a time exactly while the shard is split", func(s *shard, _ *partition) { s.assignedCount-- })
	f("splitSince is a time exactly while the shard is split", func(s *shard, _ *partition) { s.splitSince = 1 })
	f("all window sizes have the same partitions, with the same committed offsets", func(_ *shard, p *partition) {
		p.offsets.committed++
	})
	f("a shard is blocked in all window sizes or in none", func(s *shard, _ *partition) { s.blocked = &sinkBackoff{} })
	f("committed-through never goes back", func(s *shard, _ *partition) { s.committedThrough-- })
	f("hadAllPartitions stays set", loseAllPartitions)

	// The offsets of a partition.
	f("replay_from is at most the committed offset and the applied one", func(_ *shard, p *partition) {
		p.replay.fromOffset++
	})
	f("a bounded run neither reads nor commits beyond its bound", func(_ *shard, p *partition) { p.offsets.bound = 99 })
	f("only a gate looks ahead", func(_ *shard, p *partition) { p.offsets.lookedAhead = 110 })
	f("a gate expects an offset from the applied to the reached one", func(s *shard, p *partition) {
		addGate(s)
		s.gate.holds[p].nextOffset++
	})
	f("a snapshot has only records that were applied", func(_ *shard, p *partition) { p.snapshot.Offset = 41 })
	f("a committed snapshot has only committed records", func(_ *shard, p *partition) {
		p.offsets.applied = 101
		p.snapshot.Offset = 101
	})
	f("the minutes of the ticks rise", func(_ *shard, p *partition) {
		p.replay.ticks = []checkpoint.Tick{{From: 40, Minute: 2}, {From: 50, Minute: 2}}
	})
	f("the offsets of the ticks do not fall", func(_ *shard, p *partition) {
		p.replay.ticks = []checkpoint.Tick{{From: 50, Minute: 1}, {From: 40, Minute: 2}}
	})

	// Its commits.
	f("the last commit is at the committed offset", func(_ *shard, p *partition) { p.lastCommit.offset-- })
	f("an own commit is not ahead of the shard's committed-through", func(_ *shard, p *partition) {
		p.lastCommit = knownCommit{offset: 100, own: true, committedThrough: 61e9}
	})
	f("an own commit keeps no metadata", func(_ *shard, p *partition) {
		p.lastCommit = knownCommit{offset: 100, own: true, metadata: "stale"}
	})
	f("each offset that is applied but not committed is counted once", func(_ *shard, p *partition) {
		p.offsets.applied = 101
	})
	f("each offset that is applied but not committed is counted once", func(_ *shard, p *partition) {
		p.uncommitted.counts.Aggregated++
	})
	f("each dead letter is of a record that is read but not committed", func(_ *shard, p *partition) {
		p.uncommitted.deadLetters = []stream.DeadLetter{{Offset: 39}}
	})
	f("each dead letter is of a record that is read but not committed", func(_ *shard, p *partition) {
		p.uncommitted.deadLetters = []stream.DeadLetter{{Offset: 100}}
	})

	// Its times.
	f("the watermark is at most the largest event time", func(_ *shard, p *partition) { p.progress.watermark = 71e9 })
	f("skipped windows are final", func(_ *shard, p *partition) { p.skipped.through = 61e9 })
	f("only final windows wait for a revision", func(_ *shard, p *partition) {
		p.unrevised.all.Gap = Gap{From: 50e9, To: 61e9}
	})
	f("no window closes beyond a record that waits at the gate", func(s *shard, p *partition) {
		addGate(s)
		s.gate.holds[p].earliestWaiting = 65e9
		s.closedThrough = 66e9
	})
	f("no clock time is after that of the last poll", func(_ *shard, p *partition) { p.idle.activeSince++ })
	f("no clock time is after that of the last poll", func(_ *shard, p *partition) { p.progress.raisedAt = 101e9 })
	f("no clock time is after that of the last poll", func(_ *shard, p *partition) { p.progress.caughtUpAt = 101e9 })
	f("the usual delay is whole seconds, from 0 to longestDelay", func(_ *shard, p *partition) {
		p.progress.usualDelay = longestDelay + 1e9
	})
	f("the age of history is 0, or whole seconds from longestDelay on", func(_ *shard, p *partition) {
		p.progress.historyAge = longestDelay - 1e9
	})
	f("the samples of times and delays stay within their sizes", func(_ *shard, p *partition) {
		p.progress.delays.values = make([]int64, delaySampleSize+1)
	})

	// Whether it is fetched.
	stopReading := func(s *shard, p *partition) {
		s.allResumed = false
		p.flow.resumed = false
	}
	f("only a partition with a commit is resumed", func(_ *shard, p *partition) { p.lastCommit.offset = stream.None })
	f("only a resumed partition is paused", func(s *shard, p *partition) {
		stopReading(s, p)
		p.flow.paused = true
	})
	f("allResumed is set only if every partition is resumed", func(_ *shard, p *partition) { p.flow.resumed = false })
	f("anyPaused is set if align may have to resume a partition", func(_ *shard, p *partition) { p.flow.paused = true })
	f("a partition stays resumed", stopReading)

	// Its values that never go back.
	f("the committed offset never goes back", func(s *shard, p *partition) {
		p.offsets.committed--
		p.lastCommit.offset--
		s.otherSizes[0].partition(p.ID).offsets.committed--
	})
	f("the largest event time never goes back", func(_ *shard, p *partition) { p.progress.largestTime-- })
	afterTwoChanges("the applied offset never goes back",
		func(_ *shard, p *partition) { p.offsets.applied = 50 },
		func(_ *shard, p *partition) { p.offsets.applied = 49 })
	afterTwoChanges("the offset up to which a gate has looked never goes back",
		func(s *shard, p *partition) {
			addGate(s)
			p.offsets.lookedAhead = 110
		},
		func(_ *shard, p *partition) { p.offsets.lookedAhead = 109 })
	afterTwoChanges("the watermark never goes back",
		func(_ *shard, p *partition) { p.progress.watermark = 70e9 },
		func(_ *shard, p *partition) { p.progress.watermark = 69e9 })
	afterTwoChanges("the time at which a partition was caught up never goes back",
		func(_ *shard, p *partition) { p.progress.caughtUpAt = 90e9 },
		func(_ *shard, p *partition) { p.progress.caughtUpAt = 89e9 })

	for _, says := range allInvariants() {
		if !tested[says] {
			t.Errorf("no case breaks the invariant %q", says)
		}
	}
}

// allInvariants returns the sentences of all tables.
func allInvariants() []string {
	var all []string
	for _, invariant := range shardInvariants {
		all = append(all, invariant.says)
	}
	for _, invariant := range shardChangeInvariants {
		all = append(all, invariant.says)
	}
	for _, invariant := range partitionInvariants {
		all = append(all, invariant.says)
	}
	for _, invariant := range partitionChangeInvariants {
		all = append(all, invariant.says)
	}
	return all
}

func TestInvariantsOfRollupsAreChecked(t *testing.T) {
	w := validWorker(t)
	_, p := w.sizes[1].find(testkit.P1)
	p.skipped.through = 61e9
	err := w.CheckInvariants(&EarlierState{})
	want := fmt.Sprintf("in window size 1, at the clock time %d: partition %v: the invariant", validWorkerNow, p.ID)
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got the error %v, want one that says: %s", err, want)
	}
}
