package engine

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/warned"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/spec"
)

// Metadata that is too long stops a pipeline, and no warning is worth that. So a commit has to fit even if each window size
// has every warning, in thousands of ranges that do not compress, beside the clock readings of a replay.
func TestWarningsFitTheMetadata(t *testing.T) {
	for _, c := range []struct {
		name    string
		rollups int
		offset  time.Duration // of the windows; an odd one makes all their times long
		replay  time.Duration // for how long the ticks reach back
	}{
		{"one size", 0, time.Nanosecond, 7 * 24 * time.Hour},
		{"two sizes", 1, time.Nanosecond, 24 * time.Hour},
		{"the most sizes", 7, 0, 10 * time.Minute},
	} {
		w := workerWithSizes(t, c.rollups, c.offset)
		d := rand.New(rand.NewPCG(1, 2))
		var nested []checkpoint.Nested
		for _, size := range w.sizes {
			s, p := size.find(testkit.P0)
			for minute := range int64(c.replay / time.Minute) {
				p.updateTick(minute*1_000_000, worstNow+minute*checkpoint.Minute, 0, false)
			}
			p.offsets.applied = worstOffset
			giveAllWarnings(d, s, p)

			k := p.checkpoint(s, worstNow)
			k.Ticks = p.replay.ticks
			stored, _ := k.Warned()
			if got := stored.Over(stream.None, warned.Farthest); got != stream.KnownWarnings {
				t.Errorf("%s: a checkpoint has only the warnings %v", c.name, got)
			}
			nested = append(nested, checkpoint.Nested{Label: int64(s.plan.Spec.Window.Size), Metadata: k.Encode(worstOffset)})
		}
		length := len(checkpoint.Nest(nested, worstOffset))
		t.Logf("%s: %d bytes", c.name, length)
		if length > checkpoint.MaxMetadata {
			t.Errorf("%s: the metadata has %d bytes, more than %d", c.name, length, checkpoint.MaxMetadata)
		}
	}
}

const (
	worstNow    = int64(1_700_000_000e9)
	worstOffset = int64(1) << 40
)

// workerWithSizes returns a worker that has one partition, and windows of a second with some rollups.
func workerWithSizes(t *testing.T, rollups int, offset time.Duration) *Worker {
	pos := withRollup(0, 10, 10, 10)
	rollup := pos.Rollups[0]
	pos.Rollups = nil
	plan := testkit.Compiled(t, func(p *spec.Pipeline) {
		p.Window.Size = time.Second
		p.Window.Offset = offset
		for i := range rollups {
			size := time.Duration(2+i) * time.Second
			p.Rollups = append(p.Rollups, spec.Rollup{Name: size.String(), Size: size, Sink: "every-" + size.String()})
			pos.Rollups = append(pos.Rollups, rollup)
		}
	})
	synced := Synced{Owned: []stream.Partition{pos.Partition}, Counts: map[string]int32{pos.Topic: 1}}
	fetch := Fetch{Now: worstNow, Events: []Event{synced, Assigned{Positions: []checkpoint.Position{pos}}}}
	w := NewWorker(plan, &told{fetches: []Fetch{fetch}}, false)
	if err := w.Step(); err != nil {
		t.Fatal(err)
	}
	return w
}

// giveAllWarnings gives a partition each warning at random times of the next month. Those of a start cover all earlier
// times too.
func giveAllWarnings(d *rand.Rand, s *shard, p *partition) {
	for warning := range stream.KnownWarnings.Each() {
		for range 200 {
			r := warned.Before(warning, worstNow+d.Int64N(warned.FutureHorizon))
			if warning.Has(stream.FromRecords) {
				r.From = r.To - 1
			}
			s.warn(p, r)
		}
	}
	p.warnings.undated.Reject(stream.BadRecords|stream.FutureRecords, worstNow)
	p.warnings.deletedBefore = worstNow + 1
}
