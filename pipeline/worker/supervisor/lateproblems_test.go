package supervisor_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/problems"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/pipeline/verify/world"
)

// pumps is a live pipeline whose partition 0 gets a punctual record every 5 s.
type pumps struct{ *world.World }

func runPumps(t *testing.T, name string, partitions int32, settings string, story func(*testing.T, pumps)) {
	plan := testkit.Parsed(t, "pipelines: {p: {source: {topics: pumps, format: json}, "+settings+"}}")
	t.Run(name, world.Virtually(func(t *testing.T) {
		w := world.New(t, 1, map[string]int32{"pumps": partitions})
		stop := program.RunsLive(w, []*planner.Plan{plan})
		defer stop()
		story(t, pumps{w})
	}))
}

// flow lets some time pass. Partition 1 gets a record too for each of the delays.
func (w pumps) flow(d time.Duration, delays ...time.Duration) {
	for range d / (5 * time.Second) {
		w.PutTexts("pumps", 0, time.Now(), `{"x":1}`)
		for _, delay := range delays {
			w.PutTexts("pumps", 1, time.Now().Add(-delay), `{"x":1}`)
		}
		time.Sleep(5 * time.Second)
	}
}

// problem returns the text of an active problem, or "".
func (w pumps) problem(code finding.Code) string {
	for _, p := range w.Monitor.Pipelines()[0].Problems {
		if p.Code == code {
			return p.First().Text()
		}
	}
	return ""
}

// wantText checks that a text has some parts, and lacks those that begin with "!".
func wantText(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if part, isUnwanted := strings.CutPrefix(part, "!"); strings.Contains(text, part) == isUnwanted {
			t.Errorf("whether the text has %q should be %v: %s", part, !isUnwanted, text)
		}
	}
}

// One late record makes a number wrong, and leaves no warning on the result.
func TestOneLateRecordIsAProblem(t *testing.T) {
	f := func(settings string, delay time.Duration, parts ...string) {
		runPumps(t, settings, 1, settings, func(t *testing.T, w pumps) {
			w.flow(5 * time.Minute)
			w.PutTexts("pumps", 0, time.Now().Add(-delay), `{"x":1}`)
			w.flow(20 * time.Second)
			wantText(t, w.problem(finding.LateRecords), append(parts, "1 record from topic pumps")...)
			w.flow(problems.Linger)
			wantText(t, w.problem(finding.LateRecords), "!record")
		})
	}
	const sum = ", operations: sum"
	f("window: 10s"+sum, 3*time.Minute, "grace: 3m", "updates.revise")
	f("window: {size: 5m, advance: 10s}"+sum, 3*time.Minute, "grace: 3m", "missing from the windows that were already written")
	f("window: {size: 10s, grace: 1s}"+sum, 30*time.Second, "remove `grace` from the window", "!grace:")
	f("window: 1s, rollups: [1m]"+sum, time.Minute, "grace: 2m") // A shorter one would make the rollup wait less.
	f("window: 10s, max_replay: 12"+sum, 100*time.Second, "wait-shortened", "!grace:", "!idle")
	f("window: {session: 10s}"+sum, 3*time.Minute, "grace: ", "!updates")
	f("window: 10s, having: count > 1"+sum, 3*time.Minute, "grace: ", "!updates")
	f("window: 10s, aggregates: {n: increase(x)}", 3*time.Minute, "grace: ", "!updates")
}

func TestLateRecordsNameTheirGroupOrKey(t *testing.T) {
	var many []string // The slow pump comes after more others than are remembered.
	for i := range 200 {
		many = append(many, fmt.Sprint("p", i))
	}
	crowd := slices.Clone(many)
	for i := 50; i < 200; i += 2 {
		crowd[i] = "slow"
	}
	f := func(name, settings string, names []string, parts ...string) {
		runPumps(t, name, 1, "window: 10s, operations: sum"+settings, func(t *testing.T, w pumps) {
			began := time.Now()
			w.flow(3 * time.Minute)
			for _, name := range names {
				value := fmt.Appendf(nil, `{"x": 1, "pump": %q}`, name)
				record := &kgo.Record{Topic: "pumps", Key: []byte(name), Timestamp: began, Value: value}
				if err := w.Client.ProduceSync(t.Context(), record).FirstErr(); err != nil {
					t.Fatal(err)
				}
			}
			w.flow(20 * time.Second)
			wantText(t, w.problem(finding.LateRecords), append(parts, "from topic pumps")...)
		})
	}
	f("a group", ", group_by: pump", []string{"a", "a"}, `They belong to the group ["a"].`)
	f("a key", "", []string{"a"}, `It belongs to the key "a".`)
	f("no key", "", []string{""}, "!belong")
	f("one among many", ", group_by: pump", crowd, `The largest share belongs to the group ["slow"].`)
	f("all alike", "", many, "!belong")
	f("markup", "", []string{"`rm`\n%s"}, `the key "\x60rm\x60\n%s".`)
	f("a long key", "", []string{strings.Repeat("k", 5000)}, `kkk...".`, "!"+strings.Repeat("k", 200))
}

func TestSlowClocks(t *testing.T) {
	const settings = "window: 10s, operations: sum"
	runPumps(t, "its records are late", 2, settings, func(t *testing.T, w pumps) {
		w.flow(5 * time.Minute)
		w.flow(2*time.Minute, time.Hour)
		wantText(t, w.problem(finding.LateAfterIdle), "producer's clock", "!idle: ", "!updates")
		wantText(t, w.problem(finding.PartitionBehind), "!Partition")
	})
	runPumps(t, "its records are counted", 2, settings, func(t *testing.T, w pumps) {
		w.flow(25 * time.Second)
		w.flow(2*time.Minute, time.Hour)
		wantText(t, w.problem(finding.PartitionBehind), "Partition 1 of topic pumps", "1h behind", "clock")
		w.flow(10*time.Second, 0)
		wantText(t, w.problem(finding.PartitionBehind), "!Partition")
	})
}
