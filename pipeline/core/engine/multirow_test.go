package engine

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/internal/tools/testsize"
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
)

const (
	second   = int64(1e9)
	clockNow = 1000 * second
	farAhead = 100 * clockNow
)

// object is one of a record. where passes it if x is positive.
type object struct {
	at  int64
	dev string
	x   float64
}

// ledger is a shard of one partition, with its log and what it has committed.
type ledger struct {
	t       *testing.T
	plan    *planner.Plan
	shard   *shard
	log     [][]object // by offset; nil is a tombstone
	counts  Counts
	letters []stream.DeadLetter // their Record is the objects that they hold
	results []string
	written int64 // rows in results
}

func newLedger(t *testing.T, more string) *ledger {
	plan := testkit.Parsed(t, "pipelines: {p: {source: {topics: mount-az, fields: x, where: x > 0}, operations: sum, group_by: dev, late: dead_letter, "+more+"}}")
	return &ledger{t: t, plan: plan, shard: emptyShard(plan, 1)}
}

func (l *ledger) partition() *partition { return l.shard.partitions[0] }

func (l *ledger) add(records ...[]object) {
	l.log = append(l.log, records...)
	l.read()
}

// read applies the rest of the log as one batch.
func (l *ledger) read() {
	var events []testkit.Event
	var rows []object
	var offsets, tombstones []int64
	several := false
	for o := l.partition().offsets.applied; o < int64(len(l.log)); o++ {
		if several = several || len(l.log[o]) > 1; l.log[o] == nil {
			tombstones = append(tombstones, o)
		}
		for _, v := range l.log[o] {
			events = append(events, testkit.Event{At: v.at, Numbers: map[string]float64{"x": v.x}, Texts: map[string]string{"dev": v.dev}})
			rows, offsets = append(rows, v), append(offsets, o)
		}
	}
	b := testkit.BatchOf(l.plan, testkit.P0, 0, events, "x")
	b.Offsets, b.Next, b.Several, b.Tombstones = offsets, int64(len(l.log)), several, tombstones
	b.Record = func(row int) any { return l.log[offsets[row]] }
	b.Part = func(some []int) any {
		var part []object
		for _, row := range some {
			part = append(part, rows[row])
		}
		return part
	}
	if err := l.shard.applyBatch(l.partition(), b, clockNow); err != nil {
		l.t.Fatal(err)
	}
}

// commit writes the windows that end at or before a time.
func (l *ledger) commit(through int64) {
	s, p := l.shard, l.partition()
	s.closedThrough = max(s.closedThrough, through)
	s.store.ResetResults()
	results, committing := s.emit(1 << 30)
	s.store.Compute(len(results))
	for _, r := range s.store.Results() {
		l.results, l.written = append(l.results, testkit.Bits([]stream.Result{r})), l.written+r.Count
	}
	s.raiseCommittedThrough(committing)
	l.counts.Add(p.uncommitted.counts)
	l.letters = append(l.letters, p.uncommitted.deadLetters...)
	p.offsets.committed, p.uncommitted.counts, p.uncommitted.deadLetters = p.offsets.applied, Counts{}, nil
}

// restart continues from the last commit in a new shard.
func (l *ledger) restart() {
	p := l.partition()
	pos := checkpoint.Position{Partition: p.ID, Offset: p.offsets.committed, Stop: stream.None, Checkpoint: p.checkpoint(l.shard, l.shard.committedThrough)}
	l.shard = emptyShard(l.plan, 0)
	l.shard.restore(pos, clockNow)
	l.read()
}

func TestRecordWithSeveralRows(t *testing.T) {
	const before, open, next = 5 * second, 15 * second, 25 * second
	long := strings.Repeat("d", 20_000)
	for name, c := range map[string]struct {
		record        []object
		fate, rows    Outcomes
		held, largest int64 // held: objects in the dead letter
	}{
		"all count":               {[]object{{open + 1, "a", 1}, {open + 2, "b", 1}, {open + 3, "c", -1}}, Outcomes{Aggregated: 1}, Outcomes{Aggregated: 2, Filtered: 1}, 0, open + 3},
		"one is ahead":            {[]object{{next, "a", 1}, {farAhead, "a", 1}}, Outcomes{Bad: 1}, Outcomes{Bad: 2}, 2, open},
		"a filtered one is ahead": {[]object{{next, "a", 1}, {farAhead, "a", -1}}, Outcomes{Aggregated: 1}, Outcomes{Aggregated: 1, Filtered: 1}, 0, next},
		"alone, filtered, ahead":  {[]object{{farAhead, "a", -1}}, Outcomes{Filtered: 1}, Outcomes{Filtered: 1}, 0, open},
		"a group too many":        {[]object{{open + 1, "b", 1}, {open + 2, "c", 1}, {next, "c", -1}}, Outcomes{Bad: 1}, Outcomes{Bad: 3}, 3, open},
		"too many in a new pane":  {[]object{{open, "a", 1}, {next, "a", 1}, {next, "b", 1}, {next, "c", 1}}, Outcomes{Bad: 1}, Outcomes{Bad: 4}, 4, open},
		"an earlier pane is full": {[]object{{next, "c", 1}, {open, "b", 1}, {open, "c", 1}}, Outcomes{Bad: 1}, Outcomes{Aggregated: 1, Bad: 2}, 2, next},
		"a group is too long":     {[]object{{next, "a", 1}, {open, long, 1}}, Outcomes{Bad: 1}, Outcomes{Bad: 2}, 2, open},
		"alone, too long":         {[]object{{next, long, 1}}, Outcomes{Bad: 1}, Outcomes{Bad: 1}, 1, open},
		"one is late":             {[]object{{before, "a", 1}, {next, "a", 1}}, Outcomes{Aggregated: 1, LatePartial: 1}, Outcomes{Aggregated: 1, Late: 1}, 1, next},
		"all are late":            {[]object{{before, "a", 1}, {before, "b", 1}}, Outcomes{Late: 1}, Outcomes{Late: 2}, 2, open},
		"tombstone":               {nil, Outcomes{Tombstones: 1}, Outcomes{}, 0, open},
	} {
		l := newLedger(t, "window: 10s, max_groups: 2")
		l.add([]object{{open, "a", 1}})
		l.commit(10 * second)
		l.counts = Counts{}
		l.add(c.record)
		l.commit(10 * second)
		l.restart()
		l.commit(farAhead)
		if got := l.counts; got.Records() != c.fate || got.Rows() != c.rows || l.written != 1+c.rows.Aggregated {
			t.Errorf("%s: the record %+v, its rows %+v, %d in results; want %+v and %+v", name, got.Records(), got.Rows(), l.written, c.fate, c.rows)
		}
		held := int64(0)
		for _, d := range l.letters {
			held += int64(len(d.Record.([]object)))
		}
		if held != c.held || len(l.letters) > 1 || l.partition().progress.largestTime != c.largest {
			t.Errorf("%s: %d dead letters hold %d objects, the largest time is %d; want %d and %d", name, len(l.letters), held, l.partition().progress.largestTime, c.held, c.largest)
		}
	}
}

// In a backlog the watermark follows from a sample of event times. Refused records are not in it.
func TestRefusedRecordsAreNotSampled(t *testing.T) {
	l := newLedger(t, "window: 1h, max_groups: 1")
	events := []testkit.Event{at(900, map[string]float64{"x": 1}, map[string]string{"dev": "a"})}
	for range 2000 {
		events = append(events, at(800, map[string]float64{"x": 1}, map[string]string{"dev": "b"}))
	}
	b := testkit.BatchOf(l.plan, testkit.P0, 0, events, "x")
	b.End = stream.End{Stable: 1e6, High: 1e6, Asked: clockNow}
	l.partition().progress.caughtUpAt, l.partition().progress.targetEnd = stream.None, b.End
	if err := l.shard.applyBatch(l.partition(), b, clockNow); err != nil || l.partition().progress.watermark != stream.None {
		t.Errorf("the watermark is %d, %v; want none", l.partition().progress.watermark, err)
	}
}

// randomRecords draws records around a time. Each object has an x of its own.
func randomRecords(r *rand.Rand, around int64, x *float64) [][]object {
	records := make([][]object, 1+r.IntN(6))
	for i := range records {
		for range r.IntN(5) {
			*x++
			v := object{around + r.Int64N(25*second) - 15*second, fmt.Sprint(r.IntN(5)), *x}
			if r.IntN(5) == 0 {
				v.x = -v.x
			}
			switch r.IntN(40) {
			case 0:
				v.at = farAhead
			case 1:
				v.dev = strings.Repeat("d", 20_000)
			}
			records[i] = append(records[i], v)
		}
	}
	return records
}

// Records and rows each add up, every row that where passes is in a result or in a dead letter but not in
// both, and restarts change nothing.
func TestAccountsAddUp(t *testing.T) {
	for seed := range uint64(testsize.Rounds(100, 5000)) {
		r := rand.New(rand.NewPCG(seed, 0))
		more := fmt.Sprintf("max_groups: %d, window: {size: %ds, advance: 10s}", 1+r.IntN(5), 10+10*(seed%2))
		calm, restarted, x := newLedger(t, more), newLedger(t, more), 0.0
		for now := 100 * second; now < 200*second; now += 5 * second {
			records := randomRecords(r, now, &x)
			calm.add(records...)
			calm.commit(now - 10*second)
			for _, record := range records {
				restarted.add(record)
			}
			restarted.commit(now - 10*second)
			if restarted.restart(); restarted.partition().progress.largestTime != calm.partition().progress.largestTime {
				t.Fatalf("seed %d: the largest time is %d after a restart, else %d", seed, restarted.partition().progress.largestTime, calm.partition().progress.largestTime)
			}
		}
		calm.commit(farAhead)
		restarted.commit(farAhead)
		if calm.counts != restarted.counts || !slices.Equal(calm.results, restarted.results) || !maps.Equal(calm.held(), restarted.held()) {
			t.Fatalf("seed %d: counts, results or dead letters differ after restarts:\n%+v\n%+v", seed, calm.counts, restarted.counts)
		}
		if wrong := calm.audit(seed%2 == 0); wrong != "" {
			t.Fatalf("seed %d: %s: %+v", seed, wrong, calm.counts)
		}
	}
}

// held returns the objects in dead letters that where passes.
func (l *ledger) held() map[object]bool {
	held := map[object]bool{}
	for _, d := range l.letters {
		for _, v := range d.Record.([]object) {
			if v.x > 0 {
				held[v] = true
			}
		}
	}
	return held
}

// audit says what does not add up.
func (l *ledger) audit(tumbling bool) string {
	all, records, rows := slices.Concat(l.log...), l.counts.Records(), l.counts.Rows()
	passing := int64(0)
	for _, v := range all {
		if v.x > 0 {
			passing++
		}
	}
	bad := int64(len(slices.DeleteFunc(slices.Clone(l.letters), func(d stream.DeadLetter) bool { return d.Late })))
	switch n := int64(len(l.log)); {
	case records.Sum() != n || l.counts.Offsets() != n:
		return "records do not add up"
	case rows.Sum() != int64(len(all)) || rows.Sum() != n-l.counts.Other+l.counts.Further:
		return "rows do not add up"
	case records.Bad != bad:
		return "bad records and their dead letters differ"
	case rows.Aggregated+int64(len(l.held())) != passing:
		return "a row is aggregated and in a dead letter, or neither"
	case tumbling && rows.Aggregated != l.written:
		return "the results have other rows than were counted"
	}
	return ""
}
