package engine

import (
	"testing"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
)

// A full list of unknown schema ids needs no room for another record of an id that it has.
func TestFullListOfSchemasTakesALaterRefusal(t *testing.T) {
	const ids = 32
	var bad []stream.BadRecord
	for offset := range int64(ids + 1) {
		bad = append(bad, stream.BadRecord{Offset: offset, Unknown: true, Schema: int32(offset % ids)})
	}
	p := readForDedup(t, bad)
	for _, record := range bad {
		if !p.replay.unknownSchemas.Refused(record.Schema, record.Offset) {
			t.Errorf("the next replay would not refuse offset %d", record.Offset)
		}
	}
}

// The fourth release did not list the unknown schema ids that deduplication met after a search. So an id that is not
// listed is no proof that the registry has lost it, and must not stop the pipeline.
func TestUnlistedSchemaBeforeTheReplay(t *testing.T) {
	p := readForDedup(t, []stream.BadRecord{{Offset: 0, Unknown: true, Schema: 7}})
	if !p.replay.unknownSchemas.Refused(7, 0) {
		t.Error("the next replay would not refuse the record")
	}
}

// The registry may have lost the schema of a record that has counted. Its repeats then count too, so the user is warned,
// unless the checkpoint says that the record was refused before.
func TestWarningForASchemaThatUniqueLacks(t *testing.T) {
	bad := []stream.BadRecord{{Offset: 0, Unknown: true, Schema: 7}, {Offset: 1, Unknown: true, Schema: 8}, {Offset: 2}}
	worker := dedupWorker(t, bad, checkpoint.Unknown{Schema: 7, Last: 0})
	if got, ok := worker.TakeLostSchema(); !ok || got.Offset != 1 || got.Schema != 8 {
		t.Errorf("%+v is reported, want offset 1 with schema id 8", got)
	}
	if got, ok := dedupWorker(t, bad[:1], checkpoint.Unknown{Schema: 7, Last: 0}).TakeLostSchema(); ok {
		t.Errorf("%+v is reported, although it was refused before", got)
	}
}

// readForDedup starts a worker from a commit that lists no schema id, and gives it records that only deduplication needs.
func readForDedup(t *testing.T, bad []stream.BadRecord) *partition {
	t.Helper()
	_, p := dedupWorker(t, bad).firstSize().find(testkit.P0)
	return p
}

// dedupWorker is like readForDedup for a commit that lists some schema ids, and returns the worker.
func dedupWorker(t *testing.T, bad []stream.BadRecord, listed ...checkpoint.Unknown) *Worker {
	t.Helper()
	plan := testkit.Parsed(t, "pipelines: {p: {source: {topics: mount-az, fields: x, unique: x}, operations: sum, window: 10s}}")
	end := int64(len(bad))
	stored := checkpoint.Checkpoint{Replay: end, Largest: stream.None, CommittedThrough: stream.None, Skipped: stream.None, Forgotten: stream.None}
	stored.Unknown = listed
	stored.Sections[checkpoint.SectionUnique] = checkpoint.DedupSection(plan.UniqueOf("mount-az"), 0)
	position := checkpoint.Position{Partition: testkit.P0, Offset: end, Committed: true, Stop: stream.None, Checkpoint: stored}
	synced := Synced{Owned: []stream.Partition{testkit.P0}, Counts: map[string]int32{"mount-az": 1}}
	client := &told{fetches: []Fetch{
		{Now: clockNow, Events: []Event{synced, Assigned{Positions: []checkpoint.Position{position}}}},
		{Now: clockNow, Batches: []stream.Batch{{Partition: testkit.P0, Next: end, Bad: bad}}},
	}}
	worker := NewWorker(plan, client, false)
	for len(client.fetches) > 0 {
		if err := worker.Step(); err != nil {
			t.Fatal(err)
		}
	}
	return worker
}
