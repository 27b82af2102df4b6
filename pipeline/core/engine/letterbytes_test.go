package engine_test

import (
	"math/rand/v2"
	"testing"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/aggrun/aggrun/pipeline/format/records"
	"github.com/twmb/franz-go/pkg/kgo"
)

const letterLimit = 3 * format.MaxValue

// stepWithLetter takes a step that brings a bad record of 1 MiB, unless the partition is paused. It returns how many
// of the partition's records are not committed.
func (r *rig) stepWithLetter(id stream.Partition) (waiting int64) {
	if !r.paused[id] {
		var buffer records.Buffer
		buffer.Reserve(1)
		bad := &kgo.Record{Topic: id.Topic, Offset: r.ends[id], Value: make([]byte, format.MaxValue)}
		r.must(r.serde.Decode(r.t.Context(), id, []*kgo.Record{bad}, &buffer))
		r.ends[id]++
		r.fetch.Batches = append(r.fetch.Batches, buffer.Batches...)
	}
	r.fetch.Letters = stream.LetterLimit{Bytes: letterLimit, SizeOf: records.LetterSize}
	r.must(r.worker.Step())
	return r.ends[id] - r.commits[id].Offset
}

// The clock stands still and the letters are few, so only their bytes can make a commit due.
func TestLargeDeadLettersAreCommittedByTheirBytes(t *testing.T) {
	r := newRig(t, longPlan(t, "window: 1d, operations: sum"))
	for range 20 {
		if waiting := r.stepWithLetter(both[0]); waiting*format.MaxValue > letterLimit || r.paused[both[0]] {
			t.Fatalf("%d dead letters of a MiB wait for their commit, and these partitions are paused: %v", waiting, r.paused)
		}
	}
}

func TestPartitionWithDeadLettersWaitsForTheReplayOfAnother(t *testing.T) {
	r := newRig(t, longPlan(t, "window: 1d, operations: sum"))
	r.retains = true
	r.unsaved = true
	bad, replaying := both[0], both[1]
	r.offerMessy(rand.New(rand.NewPCG(1, 1)), replaying, 5)
	r.must(r.worker.Step())
	r.must(r.worker.Flush())
	r.must(r.restart(false))
	for range 20 {
		r.stepWithLetter(bad)
	}
	if !r.paused[bad] || r.ends[bad] > 3 || r.commits[bad].Offset != 0 {
		t.Fatalf("the worker has read %d bad records of a MiB, and committed %d", r.ends[bad], r.commits[bad].Offset)
	}

	r.ends[replaying] = 0
	r.offerMessy(rand.New(rand.NewPCG(1, 1)), replaying, 5)
	for range 20 {
		r.stepWithLetter(bad)
	}
	if r.paused[bad] || r.commits[bad].Offset < 15 {
		t.Errorf("the worker has committed only %d records after the replay", r.commits[bad].Offset)
	}
}
