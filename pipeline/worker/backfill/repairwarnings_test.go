package backfill_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/aggrun/aggrun/pipeline/worker/backfill"
)

// These tests check that a repair neither clears a warning whose cause remains, nor replaces a good window with a worse
// one, when it cannot read all the records that the live pipeline had.

func TestRepairsAfterATopicWasDeleted(t *testing.T) {
	overwrite := backfill.Request{Mode: backfill.Overwrite}
	text := fmt.Sprintf(world.WarnedDays, "", ", idle: off, updates: {revise: 90d}")
	withDeletedTopic := func(t *testing.T) *world.World {
		w := world.New(t, 1, map[string]int32{"t1": 1, "t2": 1})
		for _, topic := range []string{"t1", "t2"} {
			w.PutTexts(topic, 0, world.OnApril(1, 6), `{"x":1}`)
			w.PutTexts(topic, 0, world.OnApril(2, 6), `{"x":1}`)
		}
		program.MustRun(w, text, program.KeepOpen)
		deleteTopic(w, "t2")
		return w
	}
	t.Run("a backfill", world.Virtually(func(t *testing.T) {
		w := withDeletedTopic(t)
		program.MustRun(w, text)
		program.MustBackfill(w, text, overwrite)
		w.WantWarnings("out", "1: 2", "2: 1 start-estimated")

		program.MustBackfill(w, text, overwrite, completeFrom(world.OnApril(1, 0)))
		w.WantWarnings("out", "1: 1", "2: 1")
	}))
	t.Run("a backfill before any worker has noticed", world.Virtually(func(t *testing.T) {
		w := withDeletedTopic(t)
		program.MustBackfill(w, text, overwrite)
		w.WantWarnings("out", "1: 2")
	}))
	t.Run("a backfill with a spec that leaves the topic out", world.Virtually(func(t *testing.T) {
		w := withDeletedTopic(t)
		program.MustBackfill(w, strings.Replace(text, `"t*"`, "t1", 1), overwrite)
		w.WantWarnings("out", "1: 1")
	}))
	t.Run("a revision", world.Virtually(func(t *testing.T) {
		w := withDeletedTopic(t)
		program.MustRun(w, text)
		w.PutTexts("t1", 0, world.OnApril(2, 9), `{"x":1}`)
		program.MustRun(w, text)
		w.WantWarnings("out-updates", "1: 2", "2: 2 start-estimated")
	}))
	t.Run("a rollup that is added", world.Virtually(func(t *testing.T) {
		w := withDeletedTopic(t)
		program.MustRun(w, text, program.KeepOpen)
		program.MustRun(w, strings.Replace(text, "idle: off", "idle: off, rollups: [1mo]", 1))
		w.WantWarnings("out-1mo", "1: 2 start-estimated,windows-partial")
	}))
}

// The record of 4 June is rejected on the 1st. A search by timestamp for the records of the 4th does not find it.
func TestBackfillClearsFutureRecordsOnlyIfItReadsFarEnoughBack(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		text := fmt.Sprintf(world.WarnedDays, ", time: at", ", max_future: 1h")
		w := world.New(t, 1, map[string]int32{"t1": 1})
		first := time.Now()
		fourth := first.Add(3 * world.Day)
		w.PutTexts("t1", 0, first, dated(fourth, "1"), dated(first, "1"))
		program.MustRun(w, text, program.KeepOpen)
		for range 4 {
			time.Sleep(world.Day + time.Hour)
			w.PutTexts("t1", 0, time.Now(), dated(time.Now(), "1"))
		}
		program.MustRun(w, text, program.KeepOpen)
		w.WantWarnings("out", "1: 1 future-records", "2: 1", "3: 1", "4: 1 future-records")

		program.MustBackfill(w, text, backfill.Request{From: fourth, Mode: backfill.Overwrite})
		w.WantWarnings("out", "1: 1 future-records", "2: 1", "3: 1", "4: 1 future-records")
		program.MustBackfill(w, text, backfill.Request{From: first, Mode: backfill.Overwrite})
		w.WantWarnings("out", "1: 1", "2: 1", "3: 1", "4: 2")
	})
}

func TestMaxLatenessKeepsAWindowWhoseTotalWouldFall(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		text := fmt.Sprintf(world.WarnedDays, ", time: at", "")
		w := world.New(t, 1, map[string]int32{"t1": 1})
		w.PutTexts("t1", 0, world.OnApril(1, 9), dated(world.OnApril(1, 6), "1"))
		w.PutTexts("t1", 0, world.OnApril(2, 2), dated(world.OnApril(1, 23), "1"))
		program.MustRun(w, text)
		log := program.MustBackfill(w, text, backfill.Request{To: world.OnApril(2, 0), Lateness: time.Hour, Mode: backfill.Overwrite})
		w.WantWarnings("out", "1: 2")
		w.WantLog(log, "fewer records for 1 window", "without that flag")
	})
}

// With having, no totals are compared. But a result whose records may be gone must not be called obsolete.
func TestLeftoversOfEstimatedWindowsMayBeRight(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		text := fmt.Sprintf(world.WarnedDays, "", ", having: v > 0")
		w := world.New(t, 1, nil)
		w.Create("t1", map[string]string{"retention.ms": "-1"})
		for _, dayOfMonth := range []int{4, 1, 2, 3, 5} {
			w.PutTexts("t1", 0, world.OnApril(dayOfMonth, 6), `{"x":1}`)
		}
		program.MustRun(w, text)
		w.DeleteBefore("t1", 1)
		wantRemovals(w, text, backfill.Request{}, 0)
	})
}

// The other topic of the sink still has its first records, so only a look at each topic alone shows the loss.
func TestOneOfTwoTopicsWasRecreated(t *testing.T) {
	text := fmt.Sprintf(world.WarnedDays, "", ", idle: off, updates: {revise: 90d}")
	withRecreatedTopic := func(t *testing.T) *world.World {
		w := world.New(t, 1, map[string]int32{"t1": 1, "t2": 1})
		w.PutOne("t1", world.OnApril(1, 6))
		w.PutOne("t2", world.OnApril(1, 6))
		program.MustRun(w, text)
		w.MakeAnew("t2")
		w.PutOne("t2", world.OnApril(3, 6))
		return w
	}
	t.Run("--start after lost offsets", world.Virtually(func(t *testing.T) {
		w := withRecreatedTopic(t)
		loseOffsets(w)
		program.MustRun(w, text, startingOn(2))
		w.WantWarnings("out", "1: 2", "3: 1 start-estimated,windows-uncertain")
	}))
	t.Run("a backfill after lost offsets", world.Virtually(func(t *testing.T) {
		w := withRecreatedTopic(t)
		loseOffsets(w)
		program.MustBackfill(w, text, backfill.Request{Mode: backfill.Overwrite})
		w.WantWarnings("out", "1: 2", "3: 1 start-estimated")
	}))
	t.Run("a revision", world.Virtually(func(t *testing.T) {
		w := withRecreatedTopic(t)
		program.MustRun(w, text)
		w.PutOne("t1", world.OnApril(3, 9))
		program.MustRun(w, text)
		w.WantWarnings("out-updates", "1: 2", "3: 2 start-estimated")
	}))
}
