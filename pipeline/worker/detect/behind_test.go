package detect

import (
	"slices"
	"testing"

	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// Partition 0 is punctual. Each case gives the event time of partition 1 in each second of an hour.
func TestPartitionsThatAreBehind(t *testing.T) {
	f := func(name string, reached func(second int64) int64, change func(*engine.ShardStatus), want ...int64) {
		t.Helper()
		var all Laggards
		var changes []int64 // the seconds at which the problem appears and clears
		for second := range int64(3600) {
			at := func(id int32, second int64) engine.PartitionStatus {
				eventTime := start.UnixNano() + second*1e9
				return engine.PartitionStatus{Partition: stream.Partition{Topic: "t", ID: id}, Largest: eventTime, Watermark: eventTime}
			}
			shard := engine.ShardStatus{Grace: 120e9, Idle: 120e9, Partitions: []engine.PartitionStatus{at(0, second), at(1, reached(second))}}
			if change != nil {
				change(&shard)
			}
			found := all.Check(&engine.Status{Now: start.UnixNano() + second*1e9, Shards: []engine.ShardStatus{shard}})
			if wasActive := len(changes)%2 == 1; wasActive != (len(found) > 0) {
				changes = append(changes, second)
			}
		}
		if !slices.Equal(changes, want) {
			t.Errorf("%s: the problem changes at %v, want %v", name, changes, want)
		}
	}
	slow := func(s int64) int64 { return s - 3600 }
	// After a stall from the first second on, a mirror copies speed seconds of records in each second.
	stalls := func(length, speed int64) func(int64) int64 {
		return func(s int64) int64 { return min(s, max(s-length, 0)*speed) }
	}
	f("a slow clock", slow, nil, 31)
	f("a slow clock with a record every 90 s", func(s int64) int64 { return slow(s / 90 * 90) }, nil, 180)
	f("a slow clock that stops", func(s int64) int64 { return slow(min(s, 100)) }, nil, 31, 341)
	f("a mirror catches up", stalls(600, 2), nil, 631, 960)
	f("the other is paused", slow, func(s *engine.ShardStatus) {
		s.Partitions[0].Paused = true
		s.Partitions[0].Watermark = s.Partitions[1].Watermark + 60e9
	}, 31)
	f("only a rollup waits for it", slow, func(s *engine.ShardStatus) {
		s.Rollups = []engine.ShardStatus{{Sink: "days", Partitions: slices.Clone(s.Partitions)}}
		s.Partitions[1].Idle = true
	}, 31)

	f("a delay within the defaults", func(s int64) int64 { return s - 120 }, nil)
	f("catching up after such a delay", stalls(120, 2), nil)
	f("a producer sends what it has held back", stalls(600, 100), nil)
	f("a rare but punctual record", func(s int64) int64 { return s / 600 * 600 }, nil)
	f("the spec expects such stalls", stalls(600, 2), func(s *engine.ShardStatus) { s.Idle = 900e9 })
	f("a backlog", slow, func(s *engine.ShardStatus) { s.Partitions[1].End.High = 1000 })
	f("it is not waited for", slow, func(s *engine.ShardStatus) { s.Partitions[1].Idle = true })
	f("a second stage", slow, func(s *engine.ShardStatus) { s.Partitions[1].Follows = true })
}
