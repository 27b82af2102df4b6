package backfill_test

import (
	"fmt"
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
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// The tests of this file run having and top against a broker. They tell groups apart by their counts.

// daysWith returns a spec with daily sums by id, and further settings.
func daysWith(settings string) string {
	return `pipelines: {p: {source: {topics: t1, format: json}, group_by: id, window: 1d, aggregates: {v: sum(x)},
  sink: {topic: out, partitions: 1, config: {retention.ms: -1}}, ` + settings + "}}"
}

// putIDs writes a record for each letter of ids, on a day of April that counts from 0.
func putIDs(w *world.World, dayOfApril int, ids string) {
	w.T.Helper()
	var texts []string
	for _, id := range ids {
		texts = append(texts, fmt.Sprintf(`{"id":"%c","x":1}`, id))
	}
	w.PutTexts("t1", 0, world.April.Add(time.Duration(dayOfApril)*world.Day), texts...)
}

func TestChangeOfHavingKeepsTheOpenWindow(t *testing.T) {
	for settings, want := range map[string][]int64{
		"having: v > 2":                             {3, 4},
		"top: {n: 1, by: v}":                        {4},
		"having: added > 5, top: {n: 1, by: v}":     {2, 3, 4},
		"having: v > 2, top: {n: 1, by: v * added}": {3, 4},
		"having: min_x > 5, operations: min":        {2, 3, 4},
	} {
		t.Run(settings, world.Virtually(func(t *testing.T) {
			w := world.New(t, 1, nil)
			w.Create("t1", map[string]string{"retention.ms": "3600000"})
			putIDs(w, 0, "aabbbccc")
			program.MustRun(w, daysWith("having: v > 100"), func(c *kafka.Config) { c.CloseOpen = false })
			purge(w, "t1")
			putIDs(w, 0, "c")
			program.MustRun(w, strings.Replace(daysWith(settings), "sum(x)", "sum(x), added: max(x)", 1))
			w.WantCounts("out", want...)
		}))
	}
}

func TestResumeAfterWindowsWithoutResults(t *testing.T) {
	for _, removed := range []int64{0, 4} {
		t.Run(fmt.Sprint(removed, " records are gone"), world.Virtually(func(t *testing.T) {
			w := world.New(t, 1, map[string]int32{"t1": 1})
			text := daysWith("having: v != 2")
			for i, ids := range []string{"aaa", "aa", "aa", "aa"} {
				putIDs(w, i, ids)
			}
			program.MustRun(w, text)
			loseOffsets(w)
			w.DeleteBefore("t1", removed) // What is left of the second day must not raise a false alert.
			putIDs(w, 4, "aaaa")
			program.MustRun(w, text, resumeFromSink)
			w.WantCounts("out", 3, 4)
			if n := len(w.InOrder("out")); n != 2 {
				t.Errorf("the sink has %d results, want 2", n)
			}
		}))
	}
}

func TestNewRollupHasTheRecordsOfResultsThatWereLeftOut(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		w := world.New(t, 1, map[string]int32{"t1": 1})
		for i := range 4 {
			putIDs(w, i, "aab")
		}
		program.MustRun(w, daysWith("having: v > 4"), func(c *kafka.Config) { c.CloseOpen = false })
		program.MustRun(w, daysWith("having: v > 4, rollups: [1mo]"))
		w.WantCounts("out")
		w.WantCounts("out-1mo", 8)
	})
}

func TestBackfillUnderHavingAndTop(t *testing.T) {
	onlyMissing := backfill.Request{Mode: backfill.OnlyMissing}
	lateRecords := func(t *testing.T, text string) *world.World {
		w := world.New(t, 1, map[string]int32{"t1": 1})
		putIDs(w, 0, "aaaaabbc")
		putIDs(w, 1, "a")
		program.MustRun(w, text)
		w.WantCounts("out", 5, 2)
		putIDs(w, 0, "cc")
		putIDs(w, 1, "aaa")
		return w
	}
	t.Run("having", world.Virtually(func(t *testing.T) {
		text := daysWith("having: v > 1")
		w := lateRecords(t, text)
		program.MustBackfill(w, text, onlyMissing)
		w.WantCounts("out", 5, 2, 3, 4)

		stricter := daysWith("having: v > 100")
		w.WantLog(wantRemovals(w, stricter, backfill.Request{}, 4), "would now leave out")
		report, _, _ := program.Backfill(w, stricter, onlyMissing)
		w.WantLog(report.LeftOut, "passes having")
	}))
	t.Run("top", world.Virtually(func(t *testing.T) {
		text := daysWith("having: v > 1, top: {n: 2, by: v}")
		w := lateRecords(t, text)
		w.WantLog(program.MustBackfill(w, text, onlyMissing), "these windows already have results")
		w.WantCounts("out", 5, 2, 4)
		wantRemovals(w, text, backfill.Request{}, 1)
		w.WantCounts("out", 5, 2, 3, 4)
	}))
	t.Run("the winner has lost its earlier sample", world.Virtually(func(t *testing.T) {
		text := strings.Replace(daysWith("having: v > 0, top: {n: 1, by: v}"), "sum(x)", "increase(x)", 1)
		w := world.New(t, 1, map[string]int32{"t1": 1})
		w.PutTexts("t1", 0, world.April, `{"id":"a","x":100}`)
		for i := range 9 {
			w.PutTexts("t1", 0, world.April.Add(time.Duration(i)*world.Day), fmt.Sprintf(`{"id":"b","x":%d}`, 100+i))
		}
		w.PutTexts("t1", 0, world.April.Add(8*world.Day), `{"id":"a","x":150}`)
		program.MustRun(w, text)
		before := len(w.Table("out"))
		w.DeleteBefore("t1", 1)
		w.WantLog(wantRemovals(w, text, backfill.Request{}, 0), "may be right")
		if after := len(w.Table("out")); after != before {
			t.Errorf("the backfill has added %d winners", after-before)
		}
	}))
}

// The results that are kept fill several pages, and the first attempt to commit them is aborted.
func TestLeftOutResultsAreCountedOnce(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		w := world.New(t, 1, map[string]int32{"t1": 1})
		putIDs(w, 0, "abcdefghij"+"acdefhj")
		putIDs(w, 5, "a")
		plan, err := planner.Compile(testkit.Parsed(t, daysWith("having: v > 1, top: {n: 1, by: v}")).Spec, planner.Options{Results: 2})
		if err != nil {
			t.Fatal(err)
		}
		w.Fake.ControlKey(int16(kmsg.TxnOffsetCommit), func(r kmsg.Request) (kmsg.Response, error, bool) {
			topic := r.(*kmsg.TxnOffsetCommitRequest).Topics[0]
			answer := r.ResponseKind().(*kmsg.TxnOffsetCommitResponse)
			answer.Topics = []kmsg.TxnOffsetCommitResponseTopic{{
				Topic:      topic.Topic,
				Partitions: []kmsg.TxnOffsetCommitResponseTopicPartition{{ErrorCode: kerr.RebalanceInProgress.Code}},
			}}
			return answer, nil, topic.Partitions[0].Offset > 0
		})
		is := program.Finish(w, plan)
		w.WantCounts("out", slices.Repeat([]int64{2}, 7)...)
		if is.Aborted == 0 || is.Results != 7 || is.LeftOut != 4 || len(is.Problems) > 0 {
			t.Errorf("%d aborted, %d written, %d left out, problems: %v", is.Aborted, is.Results, is.LeftOut, is.Problems)
		}
	})
}

// An alert that can never fire looks like a quiet day, so it has to be a problem that monitoring sees.
func TestUnusableResultNameIsAProblem(t *testing.T) {
	for settings, want := range map[string]string{
		"having: max_y > max_x":                 "uses max_y, but no field",
		"having: max_y > 0, rollups: [1mo]":     "uses max_y, but no field",
		"having: tags.hots == 'h'":              "uses tags.hots, but no group",
		"top: {n: 1, by: id}":                   `uses id as a number, but it has had only other values so far, such as "a"`,
		"having: id":                            "uses id as a condition",
		"having: '(max_y ?? 0) > 0'":            "",
		"having: tags.host == 'x' && max_x > 5": "",
		"having: tags.code > 500":               "",
	} {
		t.Run(settings, world.Virtually(func(t *testing.T) {
			w := world.New(t, 1, map[string]int32{"t1": 1})
			w.PutTexts("t1", 0, world.April, `{"id":"a","x":1,"tags":{"code":"none"}}`, `{"id":"b","tags":{"host":"h","code":"200"}}`)
			text := strings.Replace(daysWith("operations: max, "+settings), "group_by: id", "group_by: [id, tags.*]", 1)
			got := program.Finish(w, testkit.Parsed(t, text)).Problems
			if (want == "") != (len(got) == 0) || !strings.Contains(fmt.Sprint(got), want) {
				t.Errorf("got %v, want %q", got, want)
			}
		}))
	}
}

// The delay of an alert in a backlog must not be reported for as long as no other alert follows.
func TestDelayEndsWithResultsThatAreLeftOut(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		w := world.New(t, 1, map[string]int32{"t1": 1})
		putIDs(w, 0, "aa")
		putIDs(w, 5, "a")
		plan, err := planner.Compile(testkit.Parsed(t, daysWith("having: v > 1")).Spec, planner.Options{Results: 1})
		if err != nil {
			t.Fatal(err)
		}
		if is := program.Finish(w, plan); is.Results != 1 || is.Delay != 0 {
			t.Errorf("%d results, delay %v", is.Results, is.Delay)
		}
	})
}

// The truncated log begins with old records, so the second day looks complete although its winner has lost records.
func TestOverwriteAddsNoWinnerToTheFirstWindowOfATruncatedLog(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		w := world.New(t, 1, map[string]int32{"t1": 1})
		text := daysWith("top: {n: 1, by: v}")
		putIDs(w, 1, "aaa")
		putIDs(w, 0, strings.Repeat("c", 300))
		putIDs(w, 1, "abb")
		putIDs(w, 2, "aaaaa")
		program.MustRun(w, text)
		before := len(w.Table("out"))
		w.DeleteBefore("t1", 3)
		log := wantRemovals(w, text, backfill.Request{}, 0)
		if after := len(w.Table("out")); after != before {
			t.Errorf("the backfill has added %d winners", after-before)
		}
		w.WantLog(log, "top now selects", "--complete-from")
	})
}

// After late records, another group passes having. That looks like a change of group_by, so the warning names both.
func TestOnlyMissingExplainsAConflictUnderHaving(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		w := world.New(t, 1, map[string]int32{"t1": 1})
		text := daysWith("having: v < 2")
		putIDs(w, 0, "a")
		program.MustRun(w, text)
		putIDs(w, 0, "ab")
		w.WantLog(program.MustBackfill(w, text, backfill.Request{Mode: backfill.OnlyMissing}), "no longer pass having")
	})
}
