package backfill_test

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/verify/program"
)

// Results from before shard: partition name no shard. Once a shard has written such a result again, the updates topic
// has versions of one group with and without a shard. Late records still have to revise it.
func TestRevisionOfAGroupOfAFormerShard(t *testing.T) {
	dryCase(t, "two late records", 1, func(w dryWorld) {
		put := func(hours float64) {
			record := &kgo.Record{Topic: "t1", Key: []byte("a"), Timestamp: atHour(hours), Value: []byte(`{"x":1}`)}
			w.want("producing", w.Client.ProduceSync(w.T.Context(), record).FirstErr(), nil)
		}
		settings := []string{"source: {topics: t1, format: json}", "group_by: $key", revisingLong}
		put(0.5)
		put(1.5)
		w.runLive(hourlySums(settings...))
		byPartition := hourlySums(append(settings, "shard: partition", "partitioner: murmur2")...)
		loseOffsets(w.World)
		program.MustRun(w.World, byPartition, program.KeepOpen, startingOn(1)) // It writes the first hour again.
		for range 2 {
			put(0.6)
			w.runLive(byPartition)
		}
		var counts []int64
		for _, record := range w.InOrder(revisionsTopic) {
			counts = append(counts, cluster.VersionOf(record, 0).Count)
		}
		w.want("the counts of the versions", counts, "[1 1 2 3]")
	})
}
