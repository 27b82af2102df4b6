package supervisor_test

import (
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/pipeline/verify/world"
)

// These tests check that repeated runs do not close the window of a first stage's silent shard too early.

func TestRunsWaitForASilentShardForIdle(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		w := newTwoStages(t)
		w.parts = testkit.Parsed(t, strings.Replace(partsSpec, "idle: 10s", "idle: 1h", 1))
		w.click(1, -10*time.Minute)
		w.click(0, 0)
		paused := time.Now()
		w.runToEnd(false, w.parts, w.whole)
		w.runToEnd(false, w.parts, w.whole)
		w.click(1, -10*time.Minute-time.Since(paused))
		w.runToEnd(true, w.parts, w.whole)
		w.wantTotal(2, 3)
	})
}

func TestCloseOpenOfOneShardDoesNotSpreadToASilentOne(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		w := newTwoStages(t)
		w.setWindows("1h", "1h")
		w.click(0, 0)
		w.click(1, 3*time.Minute) // This clock is ahead, so the window of its shard has to stay open.
		w.runToEnd(true, w.parts, w.whole)
		w.runToEnd(true, w.parts, w.whole)
		w.click(1, 0)
		time.Sleep(2 * time.Hour)
		w.runToEnd(true, w.parts, w.whole)
		w.wantTotal(1, 3)
	})
}

// After an hour, the next result of the first stage is that of half past. The raw topic can still get earlier records.
func TestFirstStageDoesNotTakeASilentRawSourcePastTheClock(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		w := newTwoStages(t)
		w.setWindows("1h", "1m")
		w.whole = testkit.Parsed(t, `pipelines: {whole: {source: {topics: [parts, raw], format: json}, window: 1m,
  aggregates: {clicks: sum(n)}, sink: {topic: whole, partitions: 1}}}`)
		w.Create("raw", nil)
		w.click(0, 0)
		time.Sleep(time.Hour)
		both := program.Launch(w.World, w.live, w.parts, w.whole)
		for range 60 {
			w.click(0, 0)
			time.Sleep(2 * time.Second)
		}
		w.PutTexts("raw", 0, time.Now(), `{"n":1}`)
		both.Stop()
		time.Sleep(2 * time.Hour)
		w.runToEnd(true, w.parts, w.whole)
		w.wantTotal(3, 62)
	})
}
