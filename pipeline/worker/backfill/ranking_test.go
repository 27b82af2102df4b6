package backfill_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/format/records"
	"github.com/aggrun/aggrun/pipeline/kafka"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/aggrun/aggrun/pipeline/worker/backfill"
)

// wantRanks compares the last version of each result of the second day of April, as its id followed by its rank.
func wantRanks(w *world.World, want string) {
	w.T.Helper()
	secondDay := world.April.Truncate(world.Day).Add(world.Day + world.Day/2).Unix()
	ranks := map[string]string{}
	for _, r := range w.InOrder("out") {
		var v struct {
			Time  float64
			ID    string
			Place json.RawMessage
		}
		if r.Value == nil {
			delete(ranks, string(r.Key))
			continue
		}
		if err := json.Unmarshal(r.Value, &v); err != nil {
			w.T.Fatal(err)
		}
		if int64(v.Time) == secondDay {
			ranks[string(r.Key)] = v.ID + string(v.Place)
		}
	}
	if got := strings.Join(slices.Sorted(maps.Values(ranks)), " "); got != want {
		w.T.Errorf("the ranks are %q, want %q", got, want)
	}
}

func TestRanksAfterAChangeInMidWindow(t *testing.T) {
	for settings, want := range map[string]string{
		"top: {n: 2, by: v, rank: place}":                    "b2 c1 d2",
		"top: {n: 2, by: v, rank: place, ties: break}":       "b2 c1",
		"top: {n: 1, by: added, rank: place, ties: break}":   "anull bnull cnull dnull",
		"having: v > 1, top: {n: 1, by: added, rank: place}": "bnull cnull dnull",
		"having: added > 0, top: {n: 1, by: v, rank: place}": "anull bnull cnull dnull",
	} {
		t.Run(settings, world.Virtually(func(t *testing.T) {
			w := world.New(t, 1, nil)
			w.Create("t1", map[string]string{"retention.ms": "3600000"})
			putIDs(w, 1, "abbccdd")
			program.MustRun(w, daysWith("top: {n: 1, by: v}"), func(c *kafka.Config) { c.CloseOpen = false })
			purge(w, "t1")
			putIDs(w, 1, "c")
			program.MustRun(w, strings.Replace(daysWith(settings), "sum(x)", "sum(x), added: max(x)", 1))
			wantRanks(w, want)
		}))
	}
}

func TestRanksContinueOnFurtherPages(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		w := world.New(t, 1, map[string]int32{"t1": 1})
		putIDs(w, 1, "abcdefgh"+"bdeh"+"eh"+"h")
		text := daysWith("top: {n: 6, by: v, rank: place, ties: break}")
		plan, err := planner.Compile(testkit.Parsed(t, text).Spec, planner.Options{Results: 2})
		if err != nil {
			t.Fatal(err)
		}
		putIDs(w, 5, "a")
		program.Finish(w, plan)
		wantRanks(w, "a5 b3 c6 d4 e2 h1")
	})
}

// A late record of one group changes the rank of another, whose own records are the same as before.
func TestBackfillRewritesARankThatHasChanged(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		w := world.New(t, 1, map[string]int32{"t1": 1})
		putIDs(w, 1, "aaabbc")
		program.MustRun(w, daysWith("top: {n: 2, by: v}"))
		text := daysWith("top: {n: 2, by: v, rank: place}")
		w.WantNoLog(wantRemovals(w, text, backfill.Request{}, 0), "whole ranking")
		wantRanks(w, "a1 b2")

		putIDs(w, 1, "ccc")
		w.WantLog(program.MustBackfill(w, text, backfill.Request{Mode: backfill.OnlyMissing}), "already have results")
		wantRanks(w, "a1 b2")
		withdraw := backfill.Request{Mode: backfill.Overwrite, Withdraw: true}
		program.MustBackfill(w, text, withdraw)
		wantRanks(w, "a2 c1")

		// A revision run does not decode values, so the header has to tell the two ranks apart.
		marks := map[string]bool{}
		for _, r := range w.InOrder("out") {
			if mark := records.BackfillMark(r); mark != nil && string(r.Key) == `["a"]` {
				marks[string(mark)] = true
			}
		}
		if len(marks) != 2 {
			t.Errorf("the two backfilled versions of a have the headers %v", marks)
		}

		before := len(w.InOrder("out"))
		program.MustBackfill(w, text, withdraw)
		if after := len(w.InOrder("out")); after != before {
			t.Errorf("a backfill that changes nothing has written %d records", after-before)
		}
	})
}

// The truncated log begins with old records, so the second day looks complete although its winner has lost records.
func TestBackfillKeepsTheWholeRankingOfAFirstWindow(t *testing.T) {
	for name, remaining := range map[string]string{"fewer records": "abb", "another winner": "bbd", "no record left": "bb"} {
		t.Run(name, world.Virtually(func(t *testing.T) {
			w := world.New(t, 1, map[string]int32{"t1": 1})
			text := daysWith("top: {n: 2, by: v, rank: place}")
			putIDs(w, 1, "aaa")
			putIDs(w, 0, strings.Repeat("c", 300))
			putIDs(w, 1, remaining)
			putIDs(w, 2, "aaaaa")
			program.MustRun(w, text)
			w.DeleteBefore("t1", 3)
			log := program.MustBackfill(w, text, backfill.Request{Mode: backfill.Overwrite, Withdraw: true})
			wantRanks(w, "a1 b2")
			w.WantLog(log, "keep their whole ranking", "--complete-from")
		}))
	}
}

func TestAbsentEntryInPerIsAProblem(t *testing.T) {
	for per, want := range map[string]string{"tags.hots": "top.per uses tags.hots, but no group", "tags.host": "", "tags.*": ""} {
		t.Run(per, world.Virtually(func(t *testing.T) {
			w := world.New(t, 1, map[string]int32{"t1": 1})
			w.PutTexts("t1", 0, world.April, `{"id":"a","x":1}`, `{"id":"b","tags":{"host":"h"}}`)
			text := strings.Replace(daysWith("top: {n: 1, by: v, per: "+per+"}"), "group_by: id", "group_by: [id, tags.*]", 1)
			got := program.Finish(w, testkit.Parsed(t, text)).Problems
			if (want == "") != (len(got) == 0) || !strings.Contains(fmt.Sprint(got), want) {
				t.Errorf("got %v, want %q", got, want)
			}
		}))
	}
}
