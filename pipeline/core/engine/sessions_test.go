package engine

import (
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/aggrun/aggrun/internal/tools/testsize"
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
)

// With several rows in each record, neither restarts nor the sizes of batches change a bit.
func TestSessionsOfSeveralRows(t *testing.T) {
	for seed := range uint64(testsize.Rounds(30, 2000)) {
		r := rand.New(rand.NewPCG(seed, 0))
		more := []string{"max_groups: 2, window: {session: 4s, max: 10s, grace: 15s}", "window: {session: 9s, max: 20s, grace: 9s}"}[seed%2]
		calm, restarted, x := newLedger(t, more), newLedger(t, more), 0.1
		for now := 100 * second; now < 200*second; now += 5 * second {
			records := randomRecords(r, now, &x)
			calm.add(records...)
			calm.commit(now - 10*second)
			for _, record := range records {
				restarted.add(record)
			}
			restarted.commit(now - 10*second)
			restarted.restart()
		}
		calm.commit(farAhead)
		restarted.commit(farAhead)
		if calm.counts != restarted.counts || !slices.Equal(calm.results, restarted.results) || !maps.Equal(calm.held(), restarted.held()) {
			t.Fatalf("seed %d: counts, results or dead letters differ after restarts:\n%+v\n%+v", seed, calm.counts, restarted.counts)
		}
		if wrong := calm.audit(true); wrong != "" || calm.shard.store.Held > 0 {
			t.Fatalf("seed %d: %s: %+v; %d states are held", seed, wrong, calm.counts, calm.shard.store.Held)
		}
	}
}

func TestSessionsWithAWrongClock(t *testing.T) {
	for name, wrong := range map[string]object{
		"ahead of the worker's clock": {clockNow + 200*second, "fast", 1},
		"left out by where":           {clockNow - second, "fast", -1},
	} {
		l := newLedger(t, "window: {session: 30s}")
		l.add([]object{{clockNow - 50*second, "a", 1}}, []object{wrong}, []object{{clockNow - 40*second, "a", 1}})
		l.commit(clockNow - 45*second)
		l.restart()
		l.add([]object{{clockNow - 39*second, "a", 1}})
		if l.commit(farAhead); l.counts.Late > 0 || l.written != l.counts.Aggregated {
			t.Errorf("%s: %+v, and %d records in results", name, l.counts, l.written)
		}
	}
}

// A session of a day has 2,880 panes, and one state.
func TestLongSessionHoldsOneState(t *testing.T) {
	const day = 86400 * second
	l := newLedger(t, "window: {session: 30s, max: 2d}")
	for at := -day; at < 0; at += 10 * second {
		l.log = append(l.log, []object{{at, "a", 1}})
	}
	l.read()
	if l.commit(0); l.shard.store.Held != 1 || len(l.results) > 0 {
		t.Errorf("%d states and %d results, want one open session", l.shard.store.Held, len(l.results))
	}
}

// For a day, each commit makes a record late that its own partition does not, while a session stays open.
func TestFloorsFitInACommit(t *testing.T) {
	const day = 86400 * second
	l := newLedger(t, "window: {session: 2d, max: 2d}")
	l.add([]object{{-day, "a", 1}})
	for at := -day + 60*second; at < 0; at += 120 * second {
		l.commit(at)
		l.add([]object{{l.shard.committedThrough - 1, "b", 1}})
	}
	l.commit(0)
	p := l.partition()
	k := p.checkpoint(l.shard, l.shard.committedThrough)
	if floors, size := len(k.Sessions().Changes), len(k.Encode(p.offsets.applied)); floors < 32 || size > checkpoint.MaxMetadata/2 {
		t.Errorf("%d floors in %d bytes", floors, size)
	}
	l.restart()
	if l.commit(farAhead); l.written != 1 {
		t.Errorf("%d records in results, want 1", l.written)
	}
}

// The sink has the sessions up to 100 s, and the log had one record at the resume. The second one has missed its session.
func TestLateRecordWhileSessionsCatchUp(t *testing.T) {
	const written = 100 * second
	for _, late := range [][]object{
		{{90 * second, "b", 1}},
		{{90 * second, "b", 1}, {91 * second, "b", 1}},
	} {
		l := newLedger(t, "window: {session: 5s, max: 20s, grace: 30s}")
		stored := checkpoint.Checkpoint{Largest: stream.None, CommittedThrough: written, Skipped: written, Forgotten: stream.None}
		stored.Sections[checkpoint.SectionSessions] = checkpoint.CatchingUp(l.shard.plan.Windows, written).Encode()
		stored.Sections[checkpoint.SectionWritten] = checkpoint.Written{Through: written, From: 1}.Section()
		l.shard = emptyShard(l.plan, 0)
		l.shard.restore(checkpoint.Position{Partition: testkit.P0, Stop: stream.None, Checkpoint: stored}, clockNow)

		l.add([]object{{98 * second, "a", 1}}, late, []object{{101 * second, "a", 1}})
		l.commit(written)
		l.restart()
		l.commit(farAhead)
		if got := l.counts.Records(); got != (Outcomes{Aggregated: 2, Late: 1}) || l.written != 2 || len(l.letters) != 1 {
			t.Errorf("%+v, with %d rows in results and %d dead letters", got, l.written, len(l.letters))
		}
	}
}
