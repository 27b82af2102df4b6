package kafka

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/verify/testkit"
	"github.com/aggrun/aggrun/pipeline/records"
)

// wantRanks compares the last version of each result of the second day of April, as its id followed by its rank.
func (w *world) wantRanks(want string) {
	w.t.Helper()
	secondDay := april.Truncate(day).Add(day + day/2).Unix()
	ranks := map[string]string{}
	for _, r := range w.inOrder("out") {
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
			w.t.Fatal(err)
		}
		if int64(v.Time) == secondDay {
			ranks[string(r.Key)] = v.ID + string(v.Place)
		}
	}
	if got := strings.Join(slices.Sorted(maps.Values(ranks)), " "); got != want {
		w.t.Errorf("the ranks are %q, want %q", got, want)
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
		t.Run(settings, virtually(func(t *testing.T) {
			w := newWorld(t, 1, nil)
			w.create("t1", map[string]string{"retention.ms": "3600000"})
			w.putIDs(1, "abbccdd")
			w.mustRun(daysWith("top: {n: 1, by: v}"), func(c *Config) { c.CloseOpen = false })
			w.purge("t1")
			w.putIDs(1, "c")
			w.mustRun(strings.Replace(daysWith(settings), "sum(x)", "sum(x), added: max(x)", 1))
			w.wantRanks(want)
		}))
	}
}

func TestRanksContinueOnFurtherPages(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		w := newWorld(t, 1, map[string]int32{"t1": 1})
		w.putIDs(1, "abcdefgh"+"bdeh"+"eh"+"h")
		text := daysWith("top: {n: 6, by: v, rank: place, ties: break}")
		plan, err := planner.Compile(testkit.Parsed(t, text).Spec, planner.Options{Results: 2})
		if err != nil {
			t.Fatal(err)
		}
		w.putIDs(5, "a")
		w.finish(plan)
		w.wantRanks("a5 b3 c6 d4 e2 h1")
	})
}

// A late record of one group changes the rank of another, whose own records are the same as before.
func TestBackfillRewritesARankThatHasChanged(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		w := newWorld(t, 1, map[string]int32{"t1": 1})
		w.putIDs(1, "aaabbc")
		w.mustRun(daysWith("top: {n: 2, by: v}"))
		text := daysWith("top: {n: 2, by: v, rank: place}")
		w.wantNoLog(w.wantRemovals(text, BackfillRequest{}, 0), "whole ranking")
		w.wantRanks("a1 b2")

		w.putIDs(1, "ccc")
		w.wantLog(w.mustBackfill(text, BackfillRequest{Mode: BackfillOnlyMissing}), "already have results")
		w.wantRanks("a1 b2")
		withdraw := BackfillRequest{Mode: BackfillOverwrite, Withdraw: true}
		w.mustBackfill(text, withdraw)
		w.wantRanks("a2 c1")

		// A revision run does not decode values, so the header has to tell the two ranks apart.
		marks := map[string]bool{}
		for _, r := range w.inOrder("out") {
			if mark := records.BackfillMark(r); mark != nil && string(r.Key) == `["a"]` {
				marks[string(mark)] = true
			}
		}
		if len(marks) != 2 {
			t.Errorf("the two backfilled versions of a have the headers %v", marks)
		}

		before := len(w.inOrder("out"))
		w.mustBackfill(text, withdraw)
		if after := len(w.inOrder("out")); after != before {
			t.Errorf("a backfill that changes nothing has written %d records", after-before)
		}
	})
}

// The truncated log begins with old records, so the second day looks complete although its winner has lost records.
func TestBackfillKeepsTheWholeRankingOfAFirstWindow(t *testing.T) {
	for name, remaining := range map[string]string{"fewer records": "abb", "another winner": "bbd", "no record left": "bb"} {
		t.Run(name, virtually(func(t *testing.T) {
			w := newWorld(t, 1, map[string]int32{"t1": 1})
			text := daysWith("top: {n: 2, by: v, rank: place}")
			w.putIDs(1, "aaa")
			w.putIDs(0, strings.Repeat("c", 300))
			w.putIDs(1, remaining)
			w.putIDs(2, "aaaaa")
			w.mustRun(text)
			w.deleteBefore("t1", 3)
			log := w.mustBackfill(text, BackfillRequest{Mode: BackfillOverwrite, Withdraw: true})
			w.wantRanks("a1 b2")
			w.wantLog(log, "keep their whole ranking", "--complete-from")
		}))
	}
}

func TestAbsentEntryInPerIsAProblem(t *testing.T) {
	for per, want := range map[string]string{"tags.hots": "top.per uses tags.hots, but no group", "tags.host": "", "tags.*": ""} {
		t.Run(per, virtually(func(t *testing.T) {
			w := newWorld(t, 1, map[string]int32{"t1": 1})
			w.putTexts("t1", 0, april, `{"id":"a","x":1}`, `{"id":"b","tags":{"host":"h"}}`)
			text := strings.Replace(daysWith("top: {n: 1, by: v, per: "+per+"}"), "group_by: id", "group_by: [id, tags.*]", 1)
			got := w.finish(testkit.Parsed(t, text)).Problems
			if (want == "") != (len(got) == 0) || !strings.Contains(fmt.Sprint(got), want) {
				t.Errorf("got %v, want %q", got, want)
			}
		}))
	}
}
