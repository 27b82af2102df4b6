package detect

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/warned"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
)

// lookupPlan returns a plan and its only lookup.
func lookupPlan(t *testing.T) (*planner.Plan, *planner.Lookup) {
	t.Helper()
	table := filepath.Join(t.TempDir(), "meters.csv")
	if err := os.WriteFile(table, []byte("id,factor\na,2\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	plan := testkit.Parsed(t, fmt.Sprintf("pipelines: {p: {source: {topics: meter, format: json, lookup: {m: {file: %q, key: id}}}, "+
		"window: 10m, aggregates: {kwh: sum(x * m.factor)}}}", table))
	return plan, plan.Sources[0].Lookups[0]
}

func TestMissesLastWhileTheirWindowIsOpen(t *testing.T) {
	plan, lookup := lookupPlan(t)
	m := NewMisses(plan)
	missed := func(rows int64) []*engine.Misses {
		return []*engine.Misses{{Lookup: lookup, Lacks: []*engine.Lack{{Lookup: lookup, Rows: rows, Latest: 100}}}}
	}
	openFrom := func(from int64) *engine.Status {
		return &engine.Status{Joined: true, Shards: []engine.ShardStatus{{Warned: []warned.Affected{{Warning: stream.LookupMisses, From: from}}}}}
	}
	wantFindings(t, "replayed misses", m.Check(missed(0), false, start))
	wantFindings(t, "new misses", m.Check(missed(2), false, start), "2 records")

	now := start
	for i := range 10 {
		now = now.Add(time.Minute)
		m.Check(nil, false, now)
		current, hasSettled := m.CheckOpen(openFrom(60), now)
		wantFindings(t, "while the window is open", current, "2 records")
		if hasSettled != (i == 0) {
			t.Errorf("hasSettled is %t at status %d", hasSettled, i)
		}
	}
	current, _ := m.CheckOpen(&engine.Status{Joined: true}, now)
	wantFindings(t, "after it is written", current)
	current, _ = m.CheckOpen(openFrom(120), now)
	wantFindings(t, "if a later window has the warning", current, "Open windows will be written with the warning")
	m.Check(nil, true, now)
	current, _ = m.CheckOpen(openFrom(120), now)
	wantFindings(t, "if its misses await their commit", current)

	if _, known := m.Unrepaired(nil, time.Minute); known {
		t.Error("a reload repairs a result that has just been written")
	}
	left, _ := m.Unrepaired(nil, time.Hour)
	wantFindings(t, "misses of this run", left, "2 records")
}

func TestUnmatchedTableGetsAMinute(t *testing.T) {
	plan, lookup := lookupPlan(t)
	var u Unmatched
	check := func(after time.Duration, isFinal bool, want int) {
		t.Helper()
		if found, _ := u.Check(&plan.Spec, start.Add(after), isFinal); len(found) != want {
			t.Errorf("after %v, with isFinal %t: got %v, want %d", after, isFinal, found, want)
		}
	}
	u.Follow([]engine.Matching{{Lookup: lookup, Unmatched: 1e6}}, start)
	check(time.Second, false, 0)
	check(time.Second, true, 1)
	u.Follow([]engine.Matching{{Lookup: lookup, Unmatched: 1}}, start.Add(50*time.Second))
	check(time.Minute, false, 1)
	u.Follow([]engine.Matching{{Lookup: lookup, Matched: true}}, start.Add(time.Minute))
	check(time.Hour, true, 0)
}
