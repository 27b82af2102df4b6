package engine

import (
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
)

// narrow is a client that takes the offsets of two partitions at once, and remembers them.
type narrow struct {
	*flow
	t       *testing.T
	at      map[stream.Partition]int64
	refuses int
}

func (c *narrow) Commit(commit *Commit) (bool, error) {
	if len(commit.Offsets) > 2 {
		c.refuses++
		return false, ErrOffsetsRefused
	}
	for _, o := range commit.Offsets {
		c.at[o.Partition] = o.At
	}
	for _, b := range c.batches {
		if at := c.at[b.Partition]; len(commit.Results) > 0 && c.reads && at != b.Next {
			c.t.Errorf("results have the records of %v up to %d, and %d is committed", b.Partition, b.Next, at)
		}
	}
	return c.flow.Commit(commit)
}

// If the offsets of a shard are too many for one commit, several follow each other. Results come only
// when the offsets of all records in them are committed. A broker that takes less than usual is
// served too.
func TestCommitsInParts(t *testing.T) {
	for name, room := range map[string]int{"as the plan says": 1000, "as the broker shows": 0} {
		plan, err := planner.Compile(testkit.Sample(testkit.OfTopics(nil)), planner.Options{Offsets: room})
		if err != nil {
			t.Fatal(err)
		}
		c := &narrow{flow: newStream(plan, 2, 400, 0), t: t, at: map[stream.Partition]int64{}}
		w := NewWorker(plan, c, false)
		for i := range 50 {
			c.reads = i > 2
			c.step(t, w)
		}
		if most := 3; c.results < 40 || room > 0 && c.refuses > 0 || c.refuses > most {
			t.Errorf("%s: %d results, %d commits refused", name, c.results, c.refuses)
		}
	}
}

// If a broker has refused offsets for another reason than their size, commits become large again.
func TestRoomIsRegained(t *testing.T) {
	c := newRefusing(testkit.Compiled(t, seconds), stream.None, azimuth, elevation)
	w := NewWorker(c.plan, c, false)
	w.firstSize().offsetLimit.bytes = 1
	if c.steps(t, w, 20*time.Minute); w.firstSize().offsetLimit.bytes < 500 {
		t.Errorf("there is room for %d bytes after %d commits", w.firstSize().offsetLimit.bytes, w.firstSize().offsetLimit.commits)
	}
}
