package kafka

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

// These tests check that a repair neither clears a warning whose cause remains, nor replaces a good window with a worse
// one, when it cannot read all the records that the live pipeline had.

func TestRepairsAfterATopicWasDeleted(t *testing.T) {
	overwrite := BackfillRequest{Mode: BackfillOverwrite}
	text := fmt.Sprintf(warnedDays, "", ", idle: off, updates: {revise: 90d}")
	withDeletedTopic := func(t *testing.T) *world {
		w := newWorld(t, 1, map[string]int32{"t1": 1, "t2": 1})
		for _, topic := range []string{"t1", "t2"} {
			w.putTexts(topic, 0, onApril(1, 6), `{"x":1}`)
			w.putTexts(topic, 0, onApril(2, 6), `{"x":1}`)
		}
		w.mustRun(text, keepOpen)
		w.deleteTopic("t2")
		return w
	}
	t.Run("a backfill", virtually(func(t *testing.T) {
		w := withDeletedTopic(t)
		w.mustRun(text)
		w.mustBackfill(text, overwrite)
		w.wantWarnings("out", "1: 2", "2: 1 start-estimated")

		w.mustBackfill(text, overwrite, completeFrom(onApril(1, 0)))
		w.wantWarnings("out", "1: 1", "2: 1")
	}))
	t.Run("a backfill before any worker has noticed", virtually(func(t *testing.T) {
		w := withDeletedTopic(t)
		w.mustBackfill(text, overwrite)
		w.wantWarnings("out", "1: 2")
	}))
	t.Run("a backfill with a spec that leaves the topic out", virtually(func(t *testing.T) {
		w := withDeletedTopic(t)
		w.mustBackfill(strings.Replace(text, `"t*"`, "t1", 1), overwrite)
		w.wantWarnings("out", "1: 1")
	}))
	t.Run("a revision", virtually(func(t *testing.T) {
		w := withDeletedTopic(t)
		w.mustRun(text)
		w.putTexts("t1", 0, onApril(2, 9), `{"x":1}`)
		w.mustRun(text)
		w.wantWarnings("out-updates", "1: 2", "2: 2 start-estimated")
	}))
	t.Run("a rollup that is added", virtually(func(t *testing.T) {
		w := withDeletedTopic(t)
		w.mustRun(text, keepOpen)
		w.mustRun(strings.Replace(text, "idle: off", "idle: off, rollups: [1mo]", 1))
		w.wantWarnings("out-1mo", "1: 2 start-estimated,windows-partial")
	}))
}

// The record of 4 June is rejected on the 1st. A search by timestamp for the records of the 4th does not find it.
func TestBackfillClearsFutureRecordsOnlyIfItReadsFarEnoughBack(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		text := fmt.Sprintf(warnedDays, ", time: at", ", max_future: 1h")
		w := newWorld(t, 1, map[string]int32{"t1": 1})
		first := time.Now()
		fourth := first.Add(3 * day)
		w.putTexts("t1", 0, first, dated(fourth, "1"), dated(first, "1"))
		w.mustRun(text, keepOpen)
		for range 4 {
			time.Sleep(day + time.Hour)
			w.putTexts("t1", 0, time.Now(), dated(time.Now(), "1"))
		}
		w.mustRun(text, keepOpen)
		w.wantWarnings("out", "1: 1 future-records", "2: 1", "3: 1", "4: 1 future-records")

		w.mustBackfill(text, BackfillRequest{From: fourth, Mode: BackfillOverwrite})
		w.wantWarnings("out", "1: 1 future-records", "2: 1", "3: 1", "4: 1 future-records")
		w.mustBackfill(text, BackfillRequest{From: first, Mode: BackfillOverwrite})
		w.wantWarnings("out", "1: 1", "2: 1", "3: 1", "4: 2")
	})
}

func TestMaxLatenessKeepsAWindowWhoseTotalWouldFall(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		text := fmt.Sprintf(warnedDays, ", time: at", "")
		w := newWorld(t, 1, map[string]int32{"t1": 1})
		w.putTexts("t1", 0, onApril(1, 9), dated(onApril(1, 6), "1"))
		w.putTexts("t1", 0, onApril(2, 2), dated(onApril(1, 23), "1"))
		w.mustRun(text)
		log := w.mustBackfill(text, BackfillRequest{To: onApril(2, 0), Lateness: time.Hour, Mode: BackfillOverwrite})
		w.wantWarnings("out", "1: 2")
		w.wantLog(log, "fewer records for 1 window", "without that flag")
	})
}

// With having, no totals are compared. But a result whose records may be gone must not be called obsolete.
func TestLeftoversOfEstimatedWindowsMayBeRight(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		text := fmt.Sprintf(warnedDays, "", ", having: v > 0")
		w := newWorld(t, 1, nil)
		w.create("t1", map[string]string{"retention.ms": "-1"})
		for _, dayOfMonth := range []int{4, 1, 2, 3, 5} {
			w.putTexts("t1", 0, onApril(dayOfMonth, 6), `{"x":1}`)
		}
		w.mustRun(text)
		w.deleteBefore("t1", 1)
		w.wantRemovals(text, BackfillRequest{}, 0)
	})
}

// The other topic of the sink still has its first records, so only a look at each topic alone shows the loss.
func TestOneOfTwoTopicsWasRecreated(t *testing.T) {
	text := fmt.Sprintf(warnedDays, "", ", idle: off, updates: {revise: 90d}")
	withRecreatedTopic := func(t *testing.T) *world {
		w := newWorld(t, 1, map[string]int32{"t1": 1, "t2": 1})
		w.putOne("t1", onApril(1, 6))
		w.putOne("t2", onApril(1, 6))
		w.mustRun(text)
		w.makeAnew("t2")
		w.putOne("t2", onApril(3, 6))
		return w
	}
	t.Run("--start after lost offsets", virtually(func(t *testing.T) {
		w := withRecreatedTopic(t)
		w.loseOffsets()
		w.mustRun(text, startingOn(2))
		w.wantWarnings("out", "1: 2", "3: 1 start-estimated,windows-uncertain")
	}))
	t.Run("a backfill after lost offsets", virtually(func(t *testing.T) {
		w := withRecreatedTopic(t)
		w.loseOffsets()
		w.mustBackfill(text, BackfillRequest{Mode: BackfillOverwrite})
		w.wantWarnings("out", "1: 2", "3: 1 start-estimated")
	}))
	t.Run("a revision", virtually(func(t *testing.T) {
		w := withRecreatedTopic(t)
		w.mustRun(text)
		w.putOne("t1", onApril(3, 9))
		w.mustRun(text)
		w.wantWarnings("out-updates", "1: 2", "3: 2 start-estimated")
	}))
}
