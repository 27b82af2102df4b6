package supervisor_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/twmb/franz-go/pkg/kgo"
)

// The start has no other reason to read the last records, so the worker looks at them.
func TestSchemaIDOfAnotherSubjectIsLogged(t *testing.T) {
	for subject, want := range map[string]int{"mount": 0, "other": 1} {
		w := world.New(t, 1, map[string]int32{"mount": 2})
		id := w.Register(world.Record(`{"name":"b","type":"int"}`), subject)
		w.Register(world.Record(`{"name":"a","type":"int"}`), "mount")
		for partition := range int32(2) {
			r := &kgo.Record{Topic: "mount", Partition: partition, Timestamp: world.Epoch, Value: world.Framed(id, 2)}
			if err := w.Client.ProduceSync(t.Context(), r).FirstErr(); err != nil {
				t.Fatal(err)
			}
		}
		log, err := program.RunWithLog(w, "pipelines:\n  p: {source: mount, window: 1s, operations: [count]}")
		if got := strings.Count(log, "not a version of subject"); err != nil || got != want {
			t.Errorf("with a schema of %s: %d warnings, want %d; %v\n%s", subject, got, want, err, log)
		}
	}
}

// A chunk has 4,096 rows, so the one record with the topic's own schema is decoded by itself.
func TestRecentRecordsInTwoChunks(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		w := world.New(t, 1, map[string]int32{"mount": 1})
		foreign := w.Register(world.Record(`{"name":"b","type":"int"}`), "other")
		own := w.Register(world.Record(`{"name":"a","type":"int"}`), "mount")
		var all []*kgo.Record
		for _, id := range append(slices.Repeat([]int{foreign}, 4096), own) {
			all = append(all, &kgo.Record{Topic: "mount", Timestamp: world.Epoch, Value: world.Framed(id, 2)})
		}
		must(w, w.Client.ProduceSync(t.Context(), all...).FirstErr())
		log, err := program.RunWithLog(w, "pipelines:\n  p: {source: mount, window: 1s, operations: [count]}")
		if err != nil || !strings.Contains(log, "not a version of subject") {
			t.Errorf("there is no warning; %v\n%s", err, log)
		}
	})
}
