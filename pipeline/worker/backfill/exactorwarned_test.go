package backfill_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/kafka"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/aggrun/aggrun/pipeline/worker/backfill"
	"github.com/aggrun/aggrun/spec"
)

// These tests check the header aggrun-warnings from the source to the sink, in live runs and in backfills.

// dated returns a record with a time field.
func dated(at time.Time, x string) string {
	return fmt.Sprintf(`{"at":%q,"x":%s}`, at.Format(time.RFC3339), x)
}

func TestOnlyTheWindowsOfABadRecordCarryItsWarning(t *testing.T) {
	overwrite := backfill.Request{Mode: backfill.Overwrite}
	// The records are imported long after their event times, so their timestamps say nothing.
	imported := func(t *testing.T, texts ...string) *world.World {
		w := world.New(t, 1, map[string]int32{"t1": 1})
		w.PutTexts("t1", 0, time.Now(), texts...)
		return w
	}
	good := func(dayOfMonth, hour int) string { return dated(world.OnApril(dayOfMonth, hour), "1") }
	text := fmt.Sprintf(world.WarnedDays, ", time: at", "")
	f := func(name string, texts []string, want ...string) {
		t.Run(name, world.Virtually(func(t *testing.T) {
			w := imported(t, texts...)
			program.MustRun(w, text)
			w.WantWarnings("out", want...)
			program.MustBackfill(w, text, overwrite)
			w.WantWarnings("out", want...)
		}))
	}
	f("its time can be read",
		[]string{good(1, 6), good(2, 6), good(3, 6), dated(world.OnApril(2, 9), `"on"`), good(3, 9)},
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
		[]string{good(1, 6), good(2, 6), dated(world.OnApril(2, 7).AddDate(10, 0, 0), "1"), good(2, 9), good(3, 6)},
		"1: 1", "2: 2 future-records", "3: 1")
}

func TestAllPagesOfAWindowCarryItsWarning(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		w := world.New(t, 1, map[string]int32{"t1": 1})
		var want []string
		for id := 'a'; id <= 'z'; id++ {
			w.PutTexts("t1", 0, world.OnApril(1, 6), fmt.Sprintf(`{"id":"%c","x":1}`, id))
			want = append(want, fmt.Sprintf("1 %c: 1 bad-records", id))
		}
		w.PutTexts("t1", 0, world.OnApril(1, 7), "{")
		text := fmt.Sprintf(world.WarnedDays, "", ", group_by: id")
		plan, err := planner.Compile(testkit.Parsed(t, text).Spec, planner.Options{Results: 8})
		if err != nil {
			t.Fatal(err)
		}
		cfg := program.Config(w, "a")
		cfg.UntilEnd = true
		cfg.CloseOpen = true
		cfg.Registries = nil
		if _, err := kafka.Run(t.Context(), cfg, []*planner.Plan{plan}); err != nil {
			t.Fatal(err)
		}
		w.WantWarnings("out", want...)
	})
}

func TestWindowsThatLoseATopicCarryAWarning(t *testing.T) {
	text := fmt.Sprintf(world.WarnedDays, "", ", idle: off")
	twoTopics := func(t *testing.T, lastOfSecond int) *world.World {
		w := world.New(t, 1, map[string]int32{"t1": 1, "t2": 1})
		w.PutTexts("t1", 0, world.OnApril(1, 6), `{"x":1}`)
		w.PutTexts("t1", 0, world.OnApril(2, 6), `{"x":1}`)
		w.PutTexts("t2", 0, world.OnApril(1, 6), `{"x":1}`)
		w.PutTexts("t2", 0, world.OnApril(lastOfSecond, 7), `{"x":1}`)
		program.MustRun(w, text, program.KeepOpen)
		w.PutTexts("t1", 0, world.OnApril(3, 6), `{"x":1}`)
		return w
	}
	withoutSecond := strings.Replace(text, `"t*"`, "t1", 1)
	t.Run("it is removed from the spec", world.Virtually(func(t *testing.T) {
		w := twoTopics(t, 2)
		program.MustRun(w, withoutSecond)
		w.WantWarnings("out", "1: 2", "2: 1 windows-partial", "3: 1")
	}))
	t.Run("it is removed, and has no records in open windows", world.Virtually(func(t *testing.T) {
		w := twoTopics(t, 1)
		program.MustRun(w, withoutSecond)
		w.WantWarnings("out", "1: 3", "2: 1", "3: 1")
	}))
	t.Run("it is removed, and deleted together with its offsets", world.Virtually(func(t *testing.T) {
		w := twoTopics(t, 2)
		deleteTopic(w, "t2")
		program.MustRun(w, withoutSecond)
		w.WantWarnings("out", "1: 2", "2: 1 windows-partial", "3: 1 windows-partial")
	}))
	t.Run("it is deleted, and may have had records until now", world.Virtually(func(t *testing.T) {
		w := twoTopics(t, 2)
		deleteTopic(w, "t2")
		program.MustRun(w, text)
		w.WantWarnings("out", "1: 2", "2: 1 windows-partial", "3: 1 windows-partial")
	}))
}

// A meter moves from the group a to the group b, and the log loses one of its records. Replacing only b would count the
// meter twice.
func TestBackfillKeepsAWorseWindowAsAWhole(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		w := world.New(t, 1, nil)
		w.Create("t1", map[string]string{"retention.ms": "-1"})
		w.PutTexts("t1", 0, world.OnApril(3, 5), `{"old":"a","new":"b","x":1}`)
		for _, dayOfMonth := range []int{1, 2, 3, 4} {
			w.PutTexts("t1", 0, world.OnApril(dayOfMonth, 6), `{"old":"a","new":"b","x":1}`)
		}
		program.MustRun(w, fmt.Sprintf(world.WarnedDays, ", derive: {id: old}", ", group_by: id"))
		w.DeleteBefore("t1", 1)

		moved := fmt.Sprintf(world.WarnedDays, ", derive: {id: new}", ", group_by: id")
		log := program.MustBackfill(w, moved, backfill.Request{Mode: backfill.Overwrite})
		w.WantLog(log, "fewer records for 1 window between 2026-04-03T00:00:00Z and 2026-04-04T00:00:00Z")
		w.WantWarnings("out", "1 a: 1", "2 a: 1", "2 b: 1 start-estimated", "3 a: 2", "4 a: 1", "4 b: 1 start-estimated")

		// The leftovers of the group a do not count towards the totals that the next backfill compares.
		w.PutTexts("t1", 0, world.OnApril(4, 7), `{"old":"a","new":"c","x":1}`)
		program.MustBackfill(w, moved, backfill.Request{Mode: backfill.Overwrite}, completeFrom(world.OnApril(4, 0)))
		w.WantWarnings("out", "1 a: 1", "2 a: 1", "2 b: 1 start-estimated", "3 a: 2", "4 a: 1", "4 b: 1", "4 c: 1")
	})
}

// The log begins with so many old records that no window carries start-estimated, and still one has lost a record.
func TestBackfillKeepsAWindowThatOnlyALossCanHaveLowered(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		w := world.New(t, 1, nil)
		w.Create("t1", map[string]string{"retention.ms": "-1"})
		w.PutTexts("t1", 0, world.OnApril(3, 5), `{"x":2}`)
		w.PutTexts("t1", 0, world.OnApril(1, 6), slices.Repeat([]string{`{"x":1}`}, 1000)...)
		for _, dayOfMonth := range []int{2, 3, 4} {
			w.PutTexts("t1", 0, world.OnApril(dayOfMonth, 6), `{"x":1}`, `{"x":2}`)
		}
		text := fmt.Sprintf(world.WarnedDays, "", "")
		program.MustRun(w, text)
		w.DeleteBefore("t1", 1)
		program.MustBackfill(w, text, backfill.Request{Mode: backfill.Overwrite})
		w.WantWarnings("out", "1: 1000", "2: 2", "3: 3", "4: 2")

		// Another filter explains lower counts.
		program.MustBackfill(w, fmt.Sprintf(world.WarnedDays, ", where: x == 1", ""), backfill.Request{From: world.OnApril(3, 0), Mode: backfill.Overwrite})
		w.WantWarnings("out", "1: 1000", "2: 2", "3: 1", "4: 1")
	})
}

func TestRepairsClearWarnings(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		table := filepath.Join(t.TempDir(), "prices.csv")
		write := func(rows string) {
			if err := os.WriteFile(table, []byte("item,price\n"+rows), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		w := world.New(t, 1, map[string]int32{"t1": 1})
		w.PutTexts("t1", 0, world.OnApril(1, 6), `{"item":"tea","x":1}`, `{"item":"milk","x":1}`)
		w.PutTexts("t1", 0, world.OnApril(2, 6), `{"item":"tea","x":1}`)
		text := fmt.Sprintf(world.WarnedDays, fmt.Sprintf(", lookup: {list: {file: %q, key: item}}", table), ", updates: {revise: 90d}")
		text = strings.Replace(text, "sum(x)", "sum(x * list.price)", 1)
		write("tea,2\n")
		program.MustRun(w, text)
		w.WantWarnings("out", "1: 2 lookup-misses", "2: 1")
		w.WantWarnings("out-updates", "1: 2 lookup-misses", "2: 1")

		write("tea,2\nmilk,0\n") // The values stay the same, so only the warning tells the versions apart.
		reloaded := text + "\n"  // The tests load each text only once, together with its tables.
		program.MustBackfill(w, reloaded, backfill.Request{Mode: backfill.Overwrite})
		w.WantWarnings("out", "1: 2", "2: 1")
		w.WantWarnings("out-updates", "1: 2", "2: 1")
		if written := len(w.InOrder("out-updates")); written != 3 {
			t.Errorf("the updates topic has %d results, want two final ones and one revision", written)
		}

		expected := strings.Replace(text, "list.price", "(list.price ?? 0)", 1)
		write("tea,2\n")
		program.MustBackfill(w, expected, backfill.Request{Mode: backfill.Overwrite})
		w.WantWarnings("out", "1: 2", "2: 1")
	})
}

func TestSessionsThatLoseATopicCarryAWarning(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		text := `pipelines: {p: {source: {topics: "t*", format: json}, window: {session: 2h}, idle: off, min_sample_size: 1,
  aggregates: {v: "sum(x)"}, sink: {topic: out, partitions: 1}}}`
		w := world.New(t, 1, map[string]int32{"t1": 1, "t2": 1})
		w.PutTexts("t1", 0, world.OnApril(1, 6), `{"x":1}`)
		w.PutTexts("t2", 0, world.OnApril(1, 7), `{"x":1}`)
		program.MustRun(w, text, program.KeepOpen)
		deleteTopic(w, "t2")
		program.MustRun(w, text)
		w.WantWarnings("out", "1: 1 windows-partial")
	})
}

// startingOn is --start with a day of April.
func startingOn(dayOfMonth int) func(*kafka.Config) {
	return func(c *kafka.Config) { c.Start = &spec.Start{Kind: spec.StartTime, Time: world.OnApril(dayOfMonth, 0)} }
}

// The second record is of 1 April by its time field, and of 2 April by its timestamp. So both versions count it.
func TestStartAfterResultsOfAnotherTime(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		w := world.New(t, 1, map[string]int32{"t1": 1})
		w.PutTexts("t1", 0, world.OnApril(1, 6), dated(world.OnApril(1, 6), "1"))
		w.PutTexts("t1", 0, world.OnApril(2, 1), dated(world.OnApril(1, 23), "1"))
		program.MustRun(w, fmt.Sprintf(world.WarnedDays, ", time: at", ""))
		loseOffsets(w)
		program.MustRun(w, fmt.Sprintf(world.WarnedDays, "", ""), startingOn(2))
		w.WantWarnings("out", "1: 2", "2: 1 windows-uncertain")
	})
}

func TestPartitionThatIsAddedToAMirrorHasNoWarning(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		text := fmt.Sprintf(world.WarnedDays, "", ", group_by: [id, $topic, $partition], shard: partition")
		w := world.New(t, 1, map[string]int32{"t1": 1})
		w.PutTexts("t1", 0, world.OnApril(1, 6), `{"id":"a","x":1}`)
		program.MustRun(w, text)
		loseOffsets(w)
		deleteTopic(w, "t1")
		w.Create("t1", nil)
		w.PutTexts("t1", 0, world.OnApril(3, 6), `{"id":"a","x":1}`)

		p := program.Launch(w, startingOn(2), testkit.Parsed(t, text))
		time.Sleep(10 * time.Second)
		growTo(w, "t1", 2)
		w.Client.ForceMetadataRefresh()
		time.Sleep(10 * time.Second)
		w.PutTexts("t1", 1, world.OnApril(4, 6), `{"id":"b","x":1}`)
		w.Await("the new partition has a commit", func() bool { return w.Fake.GroupInfo("g.p").Commits["t1"][1].Offset == 1 })
		if err := p.Stop(); err != nil {
			t.Fatal(err)
		}
		program.MustRun(w, text)
		w.WantWarnings("out", "1 a: 1", "3 a: 1 start-estimated,windows-uncertain", "4 b: 1")
	})
}
