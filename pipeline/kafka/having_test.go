package kafka

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/verify/testkit"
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
func (w *world) putIDs(dayOfApril int, ids string) {
	w.t.Helper()
	var texts []string
	for _, id := range ids {
		texts = append(texts, fmt.Sprintf(`{"id":"%c","x":1}`, id))
	}
	w.putTexts("t1", 0, april.Add(time.Duration(dayOfApril)*day), texts...)
}

func TestChangeOfHavingKeepsTheOpenWindow(t *testing.T) {
	for settings, want := range map[string][]int64{
		"having: v > 2":                             {3, 4},
		"top: {n: 1, by: v}":                        {4},
		"having: added > 5, top: {n: 1, by: v}":     {2, 3, 4},
		"having: v > 2, top: {n: 1, by: v * added}": {3, 4},
		"having: min_x > 5, operations: min":        {2, 3, 4},
	} {
		t.Run(settings, virtually(func(t *testing.T) {
			w := newWorld(t, 1, nil)
			w.create("t1", map[string]string{"retention.ms": "3600000"})
			w.putIDs(0, "aabbbccc")
			w.mustRun(daysWith("having: v > 100"), func(c *Config) { c.CloseOpen = false })
			w.purge("t1")
			w.putIDs(0, "c")
			w.mustRun(strings.Replace(daysWith(settings), "sum(x)", "sum(x), added: max(x)", 1))
			w.wantCounts("out", want...)
		}))
	}
}

func TestResumeAfterWindowsWithoutResults(t *testing.T) {
	for _, removed := range []int64{0, 4} {
		t.Run(fmt.Sprint(removed, " records are gone"), virtually(func(t *testing.T) {
			w := newWorld(t, 1, map[string]int32{"t1": 1})
			text := daysWith("having: v != 2")
			for i, ids := range []string{"aaa", "aa", "aa", "aa"} {
				w.putIDs(i, ids)
			}
			w.mustRun(text)
			w.loseOffsets()
			w.deleteBefore("t1", removed) // What is left of the second day must not raise a false alert.
			w.putIDs(4, "aaaa")
			w.mustRun(text, resumeFromSink)
			w.wantCounts("out", 3, 4)
			if n := len(w.inOrder("out")); n != 2 {
				t.Errorf("the sink has %d results, want 2", n)
			}
		}))
	}
}

func TestNewRollupHasTheRecordsOfResultsThatWereLeftOut(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		w := newWorld(t, 1, map[string]int32{"t1": 1})
		for i := range 4 {
			w.putIDs(i, "aab")
		}
		w.mustRun(daysWith("having: v > 4"), func(c *Config) { c.CloseOpen = false })
		w.mustRun(daysWith("having: v > 4, rollups: [1mo]"))
		w.wantCounts("out")
		w.wantCounts("out-1mo", 8)
	})
}

func TestBackfillUnderHavingAndTop(t *testing.T) {
	onlyMissing := BackfillRequest{Mode: BackfillOnlyMissing}
	lateRecords := func(t *testing.T, text string) *world {
		w := newWorld(t, 1, map[string]int32{"t1": 1})
		w.putIDs(0, "aaaaabbc")
		w.putIDs(1, "a")
		w.mustRun(text)
		w.wantCounts("out", 5, 2)
		w.putIDs(0, "cc")
		w.putIDs(1, "aaa")
		return w
	}
	t.Run("having", virtually(func(t *testing.T) {
		text := daysWith("having: v > 1")
		w := lateRecords(t, text)
		w.mustBackfill(text, onlyMissing)
		w.wantCounts("out", 5, 2, 3, 4)

		stricter := daysWith("having: v > 100")
		w.wantLog(w.wantRemovals(stricter, BackfillRequest{}, 4), "would now leave out")
		report, _, _ := w.backfill(stricter, onlyMissing)
		w.wantLog(report.LeftOut, "passes having")
	}))
	t.Run("top", virtually(func(t *testing.T) {
		text := daysWith("having: v > 1, top: {n: 2, by: v}")
		w := lateRecords(t, text)
		w.wantLog(w.mustBackfill(text, onlyMissing), "these windows already have results")
		w.wantCounts("out", 5, 2, 4)
		w.wantRemovals(text, BackfillRequest{}, 1)
		w.wantCounts("out", 5, 2, 3, 4)
	}))
	t.Run("the winner has lost its earlier sample", virtually(func(t *testing.T) {
		text := strings.Replace(daysWith("having: v > 0, top: {n: 1, by: v}"), "sum(x)", "increase(x)", 1)
		w := newWorld(t, 1, map[string]int32{"t1": 1})
		w.putTexts("t1", 0, april, `{"id":"a","x":100}`)
		for i := range 9 {
			w.putTexts("t1", 0, april.Add(time.Duration(i)*day), fmt.Sprintf(`{"id":"b","x":%d}`, 100+i))
		}
		w.putTexts("t1", 0, april.Add(8*day), `{"id":"a","x":150}`)
		w.mustRun(text)
		before := len(w.table("out"))
		w.deleteBefore("t1", 1)
		w.wantLog(w.wantRemovals(text, BackfillRequest{}, 0), "may be right")
		if after := len(w.table("out")); after != before {
			t.Errorf("the backfill has added %d winners", after-before)
		}
	}))
}

// The results that are kept fill several pages, and the first attempt to commit them is aborted.
func TestLeftOutResultsAreCountedOnce(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		w := newWorld(t, 1, map[string]int32{"t1": 1})
		w.putIDs(0, "abcdefghij"+"acdefhj")
		w.putIDs(5, "a")
		plan, err := planner.Compile(testkit.Parsed(t, daysWith("having: v > 1, top: {n: 1, by: v}")).Spec, planner.Options{Results: 2})
		if err != nil {
			t.Fatal(err)
		}
		w.fake.ControlKey(int16(kmsg.TxnOffsetCommit), func(r kmsg.Request) (kmsg.Response, error, bool) {
			topic := r.(*kmsg.TxnOffsetCommitRequest).Topics[0]
			answer := r.ResponseKind().(*kmsg.TxnOffsetCommitResponse)
			answer.Topics = []kmsg.TxnOffsetCommitResponseTopic{{
				Topic:      topic.Topic,
				Partitions: []kmsg.TxnOffsetCommitResponseTopicPartition{{ErrorCode: kerr.RebalanceInProgress.Code}},
			}}
			return answer, nil, topic.Partitions[0].Offset > 0
		})
		is := w.finish(plan)
		w.wantCounts("out", slices.Repeat([]int64{2}, 7)...)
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
		t.Run(settings, virtually(func(t *testing.T) {
			w := newWorld(t, 1, map[string]int32{"t1": 1})
			w.putTexts("t1", 0, april, `{"id":"a","x":1,"tags":{"code":"none"}}`, `{"id":"b","tags":{"host":"h","code":"200"}}`)
			text := strings.Replace(daysWith("operations: max, "+settings), "group_by: id", "group_by: [id, tags.*]", 1)
			got := w.finish(testkit.Parsed(t, text)).Problems
			if (want == "") != (len(got) == 0) || !strings.Contains(fmt.Sprint(got), want) {
				t.Errorf("got %v, want %q", got, want)
			}
		}))
	}
}

// The delay of an alert in a backlog must not be reported for as long as no other alert follows.
func TestDelayEndsWithResultsThatAreLeftOut(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		w := newWorld(t, 1, map[string]int32{"t1": 1})
		w.putIDs(0, "aa")
		w.putIDs(5, "a")
		plan, err := planner.Compile(testkit.Parsed(t, daysWith("having: v > 1")).Spec, planner.Options{Results: 1})
		if err != nil {
			t.Fatal(err)
		}
		if is := w.finish(plan); is.Results != 1 || is.Delay != 0 {
			t.Errorf("%d results, delay %v", is.Results, is.Delay)
		}
	})
}

// The truncated log begins with old records, so the second day looks complete although its winner has lost records.
func TestOverwriteAddsNoWinnerToTheFirstWindowOfATruncatedLog(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		w := newWorld(t, 1, map[string]int32{"t1": 1})
		text := daysWith("top: {n: 1, by: v}")
		w.putIDs(1, "aaa")
		w.putIDs(0, strings.Repeat("c", 300))
		w.putIDs(1, "abb")
		w.putIDs(2, "aaaaa")
		w.mustRun(text)
		before := len(w.table("out"))
		w.deleteBefore("t1", 3)
		log := w.wantRemovals(text, BackfillRequest{}, 0)
		if after := len(w.table("out")); after != before {
			t.Errorf("the backfill has added %d winners", after-before)
		}
		w.wantLog(log, "top now selects", "--complete-from")
	})
}

// After late records, another group passes having. That looks like a change of group_by, so the warning names both.
func TestOnlyMissingExplainsAConflictUnderHaving(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		w := newWorld(t, 1, map[string]int32{"t1": 1})
		text := daysWith("having: v < 2")
		w.putIDs(0, "a")
		w.mustRun(text)
		w.putIDs(0, "ab")
		w.wantLog(w.mustBackfill(text, BackfillRequest{Mode: BackfillOnlyMissing}), "no longer pass having")
	})
}
