package checkpoint

import (
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
)

// Reached reports whether, under --until-end, the group has committed every record that was there
// at the start, and every window that these records close. Offsets do not show the windows: a
// commit with too many results leaves some for the next one. A worker with nothing left to do
// waits for this, since it may get shards that another member gives up or has not read as far.
// A commit beyond the end belongs to a member that reads on. Its windows are not waited for.
func (p Rules) Reached(o Origin, committed map[stream.Partition]Committed, closeOpen bool) bool {
	type end struct {
		closed, watermark   int64
		open, ahead, beyond bool
	}
	shards := map[string]end{}
	for id, stop := range o.Stops {
		c, ok := committed[id]
		k, err := DecodeCheckpoint(c.Metadata, c.Offset)
		if !ok || c.ofEarlierTopic() || c.Offset < stop && k.Spans().Front < stop {
			return false
		}
		if !p.kind().followsFromCommittedThrough() { // offsets cannot show which windows there are
			continue
		}
		if err != nil || k.Fingerprint != p.Fingerprint {
			continue // of another version or another program: the owner of the shard takes it over
		}
		// A partition can begin beyond its stop, which is before any open transaction. Then it has read nothing.
		readsOn := c.Offset > stop && k.Largest != stream.None
		shard := p.Shard(id)
		e, ok := shards[shard]
		if !ok {
			e = end{closed: stream.None, watermark: stream.None}
		}
		shards[shard] = end{
			closed: max(e.closed, k.Closed), watermark: max(e.watermark, k.leastWatermark(o.Now)),
			open: e.open || k.Replay < c.Offset, ahead: e.ahead || Ahead(k.Largest, o.Now), beyond: e.beyond || readsOn,
		}
	}
	for _, e := range shards {
		if e.beyond {
			continue
		}
		if closeOpen && e.open && !e.ahead {
			return false
		}
		if e.watermark != stream.None && e.closed < p.Pane(e.watermark-p.Grace) {
			return false
		}
	}
	return true
}

// leastWatermark is the least watermark of a partition that was read to the end it had at a time. The clock of its owner
// may be behind. If more were expected of that worker than it closes, two workers could wait for each other forever.
func (c *Checkpoint) leastWatermark(at int64) int64 { return min(c.Largest, at-c.Delay-clocksDiffer) }
