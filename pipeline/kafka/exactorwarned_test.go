package kafka

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/verify/testkit"
	"github.com/aggrun/aggrun/pipeline/records"
	"github.com/aggrun/aggrun/spec"
)

// These tests check the header aggrun-warnings from the source to the sink, in live runs and in backfills.

// warnedDays is a spec with daily windows. Its verbs take further settings of the source, and of the pipeline.
const warnedDays = `pipelines: {p: {source: {topics: "t*", format: json%s}, window: 1d, min_sample_size: 1,
  aggregates: {v: "sum(x)"}, sink: {topic: out, partitions: 1, time: start}%s}}`

// wantWarnings compares the last result of each day of April and each group with texts such as "3 a: 2 bad-records",
// which have the day, the id of the group if there is one, the count and the header.
func (w *world) wantWarnings(topic string, want ...string) {
	w.t.Helper()
	last := map[string]string{}
	for _, r := range w.inOrder(topic) {
		var value struct {
			Time  float64
			Count int
			ID    string
		}
		if err := json.Unmarshal(r.Value, &value); err != nil {
			w.t.Fatal(err)
		}
		name := strings.TrimSpace(fmt.Sprint(time.Unix(int64(value.Time), 0).UTC().Day(), " ", value.ID))
		last[name] = strings.TrimSpace(fmt.Sprintf("%s: %d %s", name, value.Count, strings.Join(records.WarningsOf(r), ",")))
	}
	if got := slices.Sorted(maps.Values(last)); !slices.Equal(got, want) {
		w.t.Errorf("%s has %q, want %q", topic, got, want)
	}
}

// onApril returns a time on a day of April.
func onApril(dayOfMonth, hour int) time.Time {
	return time.Date(2026, 4, dayOfMonth, hour, 0, 0, 0, time.UTC)
}

// dated returns a record with a time field.
func dated(at time.Time, x string) string {
	return fmt.Sprintf(`{"at":%q,"x":%s}`, at.Format(time.RFC3339), x)
}

func TestOnlyTheWindowsOfABadRecordCarryItsWarning(t *testing.T) {
	overwrite := BackfillRequest{Mode: BackfillOverwrite}
	// The records are imported long after their event times, so their timestamps say nothing.
	imported := func(t *testing.T, texts ...string) *world {
		w := newWorld(t, 1, map[string]int32{"t1": 1})
		w.putTexts("t1", 0, time.Now(), texts...)
		return w
	}
	good := func(dayOfMonth, hour int) string { return dated(onApril(dayOfMonth, hour), "1") }
	text := fmt.Sprintf(warnedDays, ", time: at", "")
	f := func(name string, texts []string, want ...string) {
		t.Run(name, virtually(func(t *testing.T) {
			w := imported(t, texts...)
			w.mustRun(text)
			w.wantWarnings("out", want...)
			w.mustBackfill(text, overwrite)
			w.wantWarnings("out", want...)
		}))
	}
	f("its time can be read",
		[]string{good(1, 6), good(2, 6), good(3, 6), dated(onApril(2, 9), `"on"`), good(3, 9)},
		"1: 1", "2: 1 bad-records", "3: 2")
	f("it lies between two records of one day",
		[]string{good(1, 6), good(2, 6), "{", good(2, 9), good(3, 6)},
		"1: 1", "2: 2 bad-records", "3: 1")
	f("it lies between two days",
		[]string{good(1, 6), good(2, 6), "{", good(3, 6), good(4, 6)},
		"1: 1", "2: 1 bad-records", "3: 1 bad-records", "4: 1")
	f("it is the first record",
		[]string{"{", good(1, 6), good(2, 6)},
		"1: 1 bad-records", "2: 1")
	f("it is the last record",
		[]string{good(1, 6), good(2, 6), "{"},
		"1: 1", "2: 1 bad-records")
	f("it is dated in a distant future",
		[]string{good(1, 6), good(2, 6), dated(onApril(2, 7).AddDate(10, 0, 0), "1"), good(2, 9), good(3, 6)},
		"1: 1", "2: 2 future-records", "3: 1")
}

func TestAllPagesOfAWindowCarryItsWarning(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		w := newWorld(t, 1, map[string]int32{"t1": 1})
		var want []string
		for id := 'a'; id <= 'z'; id++ {
			w.putTexts("t1", 0, onApril(1, 6), fmt.Sprintf(`{"id":"%c","x":1}`, id))
			want = append(want, fmt.Sprintf("1 %c: 1 bad-records", id))
		}
		w.putTexts("t1", 0, onApril(1, 7), "{")
		text := fmt.Sprintf(warnedDays, "", ", group_by: id")
		plan, err := planner.Compile(testkit.Parsed(t, text).Spec, planner.Options{Results: 8})
		if err != nil {
			t.Fatal(err)
		}
		cfg := w.config("a")
		cfg.UntilEnd = true
		cfg.CloseOpen = true
		cfg.Registries = nil
		if _, err := Run(t.Context(), cfg, []*planner.Plan{plan}); err != nil {
			t.Fatal(err)
		}
		w.wantWarnings("out", want...)
	})
}

func keepOpen(c *Config) { c.CloseOpen = false }

func TestWindowsThatLoseATopicCarryAWarning(t *testing.T) {
	text := fmt.Sprintf(warnedDays, "", ", idle: off")
	twoTopics := func(t *testing.T, lastOfSecond int) *world {
		w := newWorld(t, 1, map[string]int32{"t1": 1, "t2": 1})
		w.putTexts("t1", 0, onApril(1, 6), `{"x":1}`)
		w.putTexts("t1", 0, onApril(2, 6), `{"x":1}`)
		w.putTexts("t2", 0, onApril(1, 6), `{"x":1}`)
		w.putTexts("t2", 0, onApril(lastOfSecond, 7), `{"x":1}`)
		w.mustRun(text, keepOpen)
		w.putTexts("t1", 0, onApril(3, 6), `{"x":1}`)
		return w
	}
	withoutSecond := strings.Replace(text, `"t*"`, "t1", 1)
	t.Run("it is removed from the spec", virtually(func(t *testing.T) {
		w := twoTopics(t, 2)
		w.mustRun(withoutSecond)
		w.wantWarnings("out", "1: 2", "2: 1 windows-partial", "3: 1")
	}))
	t.Run("it is removed, and has no records in open windows", virtually(func(t *testing.T) {
		w := twoTopics(t, 1)
		w.mustRun(withoutSecond)
		w.wantWarnings("out", "1: 3", "2: 1", "3: 1")
	}))
	t.Run("it is removed, and deleted together with its offsets", virtually(func(t *testing.T) {
		w := twoTopics(t, 2)
		w.deleteTopic("t2")
		w.mustRun(withoutSecond)
		w.wantWarnings("out", "1: 2", "2: 1 windows-partial", "3: 1 windows-partial")
	}))
	t.Run("it is deleted, and may have had records until now", virtually(func(t *testing.T) {
		w := twoTopics(t, 2)
		w.deleteTopic("t2")
		w.mustRun(text)
		w.wantWarnings("out", "1: 2", "2: 1 windows-partial", "3: 1 windows-partial")
	}))
}

// A meter moves from the group a to the group b, and the log loses one of its records. Replacing only b would count the
// meter twice.
func TestBackfillKeepsAWorseWindowAsAWhole(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		w := newWorld(t, 1, nil)
		w.create("t1", map[string]string{"retention.ms": "-1"})
		w.putTexts("t1", 0, onApril(3, 5), `{"old":"a","new":"b","x":1}`)
		for _, dayOfMonth := range []int{1, 2, 3, 4} {
			w.putTexts("t1", 0, onApril(dayOfMonth, 6), `{"old":"a","new":"b","x":1}`)
		}
		w.mustRun(fmt.Sprintf(warnedDays, ", derive: {id: old}", ", group_by: id"))
		w.deleteBefore("t1", 1)

		moved := fmt.Sprintf(warnedDays, ", derive: {id: new}", ", group_by: id")
		log := w.mustBackfill(moved, BackfillRequest{Mode: BackfillOverwrite})
		w.wantLog(log, "fewer records for 1 window between 2026-04-03T00:00:00Z and 2026-04-04T00:00:00Z")
		w.wantWarnings("out", "1 a: 1", "2 a: 1", "2 b: 1 start-estimated", "3 a: 2", "4 a: 1", "4 b: 1 start-estimated")

		// The leftovers of the group a do not count towards the totals that the next backfill compares.
		w.putTexts("t1", 0, onApril(4, 7), `{"old":"a","new":"c","x":1}`)
		w.mustBackfill(moved, BackfillRequest{Mode: BackfillOverwrite}, completeFrom(onApril(4, 0)))
		w.wantWarnings("out", "1 a: 1", "2 a: 1", "2 b: 1 start-estimated", "3 a: 2", "4 a: 1", "4 b: 1", "4 c: 1")
	})
}

// The log begins with so many old records that no window carries start-estimated, and still one has lost a record.
func TestBackfillKeepsAWindowThatOnlyALossCanHaveLowered(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		w := newWorld(t, 1, nil)
		w.create("t1", map[string]string{"retention.ms": "-1"})
		w.putTexts("t1", 0, onApril(3, 5), `{"x":2}`)
		w.putTexts("t1", 0, onApril(1, 6), slices.Repeat([]string{`{"x":1}`}, 1000)...)
		for _, dayOfMonth := range []int{2, 3, 4} {
			w.putTexts("t1", 0, onApril(dayOfMonth, 6), `{"x":1}`, `{"x":2}`)
		}
		text := fmt.Sprintf(warnedDays, "", "")
		w.mustRun(text)
		w.deleteBefore("t1", 1)
		w.mustBackfill(text, BackfillRequest{Mode: BackfillOverwrite})
		w.wantWarnings("out", "1: 1000", "2: 2", "3: 3", "4: 2")

		// Another filter explains lower counts.
		w.mustBackfill(fmt.Sprintf(warnedDays, ", where: x == 1", ""), BackfillRequest{From: onApril(3, 0), Mode: BackfillOverwrite})
		w.wantWarnings("out", "1: 1000", "2: 2", "3: 1", "4: 1")
	})
}

func TestRepairsClearWarnings(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		table := filepath.Join(t.TempDir(), "prices.csv")
		write := func(rows string) {
			if err := os.WriteFile(table, []byte("item,price\n"+rows), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		w := newWorld(t, 1, map[string]int32{"t1": 1})
		w.putTexts("t1", 0, onApril(1, 6), `{"item":"tea","x":1}`, `{"item":"milk","x":1}`)
		w.putTexts("t1", 0, onApril(2, 6), `{"item":"tea","x":1}`)
		text := fmt.Sprintf(warnedDays, fmt.Sprintf(", lookup: {list: {file: %q, key: item}}", table), ", updates: {revise: 90d}")
		text = strings.Replace(text, "sum(x)", "sum(x * list.price)", 1)
		write("tea,2\n")
		w.mustRun(text)
		w.wantWarnings("out", "1: 2 lookup-misses", "2: 1")
		w.wantWarnings("out-updates", "1: 2 lookup-misses", "2: 1")

		write("tea,2\nmilk,0\n") // The values stay the same, so only the warning tells the versions apart.
		reloaded := text + "\n"  // The tests load each text only once, together with its tables.
		w.mustBackfill(reloaded, BackfillRequest{Mode: BackfillOverwrite})
		w.wantWarnings("out", "1: 2", "2: 1")
		w.wantWarnings("out-updates", "1: 2", "2: 1")
		if written := len(w.inOrder("out-updates")); written != 3 {
			t.Errorf("the updates topic has %d results, want two final ones and one revision", written)
		}

		expected := strings.Replace(text, "list.price", "(list.price ?? 0)", 1)
		write("tea,2\n")
		w.mustBackfill(expected, BackfillRequest{Mode: BackfillOverwrite})
		w.wantWarnings("out", "1: 2", "2: 1")
	})
}

func TestSessionsThatLoseATopicCarryAWarning(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		text := `pipelines: {p: {source: {topics: "t*", format: json}, window: {session: 2h}, idle: off, min_sample_size: 1,
  aggregates: {v: "sum(x)"}, sink: {topic: out, partitions: 1}}}`
		w := newWorld(t, 1, map[string]int32{"t1": 1, "t2": 1})
		w.putTexts("t1", 0, onApril(1, 6), `{"x":1}`)
		w.putTexts("t2", 0, onApril(1, 7), `{"x":1}`)
		w.mustRun(text, keepOpen)
		w.deleteTopic("t2")
		w.mustRun(text)
		w.wantWarnings("out", "1: 1 windows-partial")
	})
}

// startingOn is --start with a day of April.
func startingOn(dayOfMonth int) func(*Config) {
	return func(c *Config) { c.Start = &spec.Start{Kind: spec.StartTime, Time: onApril(dayOfMonth, 0)} }
}

// The second record is of 1 April by its time field, and of 2 April by its timestamp. So both versions count it.
func TestStartAfterResultsOfAnotherTime(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		w := newWorld(t, 1, map[string]int32{"t1": 1})
		w.putTexts("t1", 0, onApril(1, 6), dated(onApril(1, 6), "1"))
		w.putTexts("t1", 0, onApril(2, 1), dated(onApril(1, 23), "1"))
		w.mustRun(fmt.Sprintf(warnedDays, ", time: at", ""))
		w.loseOffsets()
		w.mustRun(fmt.Sprintf(warnedDays, "", ""), startingOn(2))
		w.wantWarnings("out", "1: 2", "2: 1 windows-uncertain")
	})
}

func TestPartitionThatIsAddedToAMirrorHasNoWarning(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		text := fmt.Sprintf(warnedDays, "", ", group_by: [id, $topic, $partition], shard: partition")
		w := newWorld(t, 1, map[string]int32{"t1": 1})
		w.putTexts("t1", 0, onApril(1, 6), `{"id":"a","x":1}`)
		w.mustRun(text)
		w.loseOffsets()
		w.deleteTopic("t1")
		w.create("t1", nil)
		w.putTexts("t1", 0, onApril(3, 6), `{"id":"a","x":1}`)

		p := w.launch(startingOn(2), testkit.Parsed(t, text))
		time.Sleep(10 * time.Second)
		w.growTo("t1", 2)
		w.client.ForceMetadataRefresh()
		time.Sleep(10 * time.Second)
		w.putTexts("t1", 1, onApril(4, 6), `{"id":"b","x":1}`)
		w.await("the new partition has a commit", func() bool { return w.fake.GroupInfo("g.p").Commits["t1"][1].Offset == 1 })
		if err := p.stop(); err != nil {
			t.Fatal(err)
		}
		w.mustRun(text)
		w.wantWarnings("out", "1 a: 1", "3 a: 1 start-estimated,windows-uncertain", "4 b: 1")
	})
}
