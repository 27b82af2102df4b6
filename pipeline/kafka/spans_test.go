package kafka_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/aggrun/aggrun/pipeline/worker/backfill"
)

func TestRecordsWaitForTheirSpans(t *testing.T) {
	world.RunBeside(t)
	w, text := world.NewSpanWorld(t, time.Minute), fmt.Sprintf(world.SpansSpec, "1h")
	w.Declare("a", 10, 30, 40)
	counts, err := program.RunPlain(w.World, text, false)
	if f := counts.Records(); err != nil || f.Aggregated != 2 || f.Outside != 1 || f.Sum() != 3 {
		t.Fatalf("the first run: %+v, %v", f, err)
	}

	log, stop := program.Start(w.World, testkit.Parsed(t, text))
	w.Declare("b", 40, 60, 70)
	w.Await("the second result", func() bool { return len(w.Sums()) == 2 })
	w.Declare("b", 40, 60, 80)
	w.Declare("corrected", 50, 70, 80)
	w.PutTexts("reports", 0, w.At(80), `{"run": "open"}`)
	w.Declare("c", 70, 90, 100)
	w.Await("the third result", func() bool { return len(w.Sums()) == 3 })
	stop()
	w.Want(`["a"] 6`, `["b"] 48`, `["c"] 384`)
	for _, line := range []string{"they begin before the end of an earlier one", "the records that declare them cannot be read"} {
		if !strings.Contains(log.String(), line) {
			t.Errorf("the log lacks %q:\n%s", line, log)
		}
	}
}

func TestSpanThatWasHeldUpIsWhole(t *testing.T) {
	world.RunBeside(t)
	w, text := world.NewSpanWorld(t, time.Hour), fmt.Sprintf(world.SpansSpec, "1m")
	if counts, err := program.RunPlain(w.World, text, false); err != nil || counts.Records().Outside != 12 {
		t.Fatalf("the first run: %+v, %v", counts, err)
	}
	w.Declare("a", 10, 30, 40)
	_, stop := program.Start(w.World, testkit.Parsed(t, text))
	w.Await("the result of a span that came before the start", func() bool { return len(w.Sums()) == 1 })
	w.Declare("b", 40, 60, 70)
	w.Await("the result of a span that came after it", func() bool { return len(w.Sums()) == 2 })
	stop()
	w.Want(`["a"] 6`, `["b"] 48`)
}

func TestMissingTopicOfSpansIsRefused(t *testing.T) {
	world.RunBeside(t)
	w := world.New(t, 1, map[string]int32{"bench": 1})
	if _, err := program.RunPlain(w, fmt.Sprintf(world.SpansSpec, "1m"), false); err == nil || !strings.Contains(err.Error(), "topic reports of window.from does not exist") {
		t.Errorf("error %v", err)
	}
}

func TestCloseOpenLeavesEmptySpansThatAreStillToCome(t *testing.T) {
	world.RunBeside(t)
	w, text := world.NewSpanWorld(t, time.Minute), fmt.Sprintf(world.SpansSpec, "1h, empty: true")
	w.Declare("a", 10, 30, 40)
	w.Declare("over", 200, 300, 310)
	w.Declare("planned", 1_800_000, 1_900_000, 320)
	if _, err := program.RunPlain(w.World, text, true); err != nil {
		t.Fatal(err)
	}
	w.Want(`["a"] 6`, `["over"] null`)
}

// The readings count as outside, and some are deleted before their spans are declared. The span a has those at the
// offsets 2 to 4, and b those at 7 and 8.
func TestSpanThatWasHeldUpIsSkippedIfRecordsAreGone(t *testing.T) {
	world.RunBeside(t)
	f := func(name string, ago time.Duration, logStart int64, sums ...string) {
		t.Run(name, func(t *testing.T) {
			w := world.NewSpanWorld(t, ago)
			if ago < world.Day {
				w.KeepForEver()
			}
			text := fmt.Sprintf(world.SpansSpec, "1m")
			if counts, err := program.RunPlain(w.World, text, false); err != nil || counts.Records().Outside != 12 {
				t.Fatalf("the first run: %+v, %v", counts, err)
			}
			if err := w.Fake.DeleteRecords("bench", 0, logStart); err != nil {
				t.Fatal(err)
			}
			w.Declare("a", 20, 50, 60)
			w.Declare("b", 70, 90, 100)
			log, stop := program.Start(w.World, testkit.Parsed(t, text))
			w.Await("the result of b", func() bool { return slices.Contains(w.Sums(), `["b"] 384`) })
			stop()
			w.Want(sums...)
			wantWarning := len(sums) == 1
			if warned := strings.Contains(log.String(), "spans that begin before"); warned != wantWarning {
				t.Errorf("the log names skipped spans: %t, want %t:\n%s", warned, wantWarning, log)
			}
		})
	}
	f("expired", 30*world.Day, 3, `["b"] 384`)
	f("deleted by hand from a topic without retention", time.Hour, 3, `["b"] 384`)
	f("only older records are gone", time.Hour, 1, `["a"] 28`, `["b"] 384`)
}

// All removed records are older than the end of the written span a, but the long span needs one of them.
func TestSkippedSpanThatOverlapsAWrittenOneIsNamed(t *testing.T) {
	world.RunBeside(t)
	w := world.NewSpanWorld(t, 30*world.Day)
	text := fmt.Sprintf(world.SpansSpec, "1m, overlap: true")
	w.Declare("a", 40, 60, 70)
	if _, err := program.RunPlain(w.World, text, false); err != nil {
		t.Fatal(err)
	}
	if err := w.Fake.DeleteRecords("bench", 0, 2); err != nil {
		t.Fatal(err)
	}
	w.Declare("long", 10, 80, 90)
	w.Declare("b", 70, 90, 100)
	log, stop := program.Start(w.World, testkit.Parsed(t, text))
	w.Await("the result of b", func() bool { return slices.Contains(w.Sums(), `["b"] 384`) })
	stop()
	w.Want(`["a"] 48`, `["b"] 384`)
	if !strings.Contains(log.String(), "spans that begin before") {
		t.Errorf("the log does not name the skipped spans:\n%s", log)
	}
}

// The source was quiet for two months, and its first remaining record lies within the span.
func TestSpanThatWasHeldUpIsWrittenAfterOldRecordsHaveExpired(t *testing.T) {
	world.RunBeside(t)
	w := world.SpanWorld{World: world.New(t, 1, map[string]int32{"bench": 1, "reports": 1}), First: time.Now().Add(-time.Hour).Truncate(time.Second)}
	w.PutTexts("bench", 0, w.First.Add(-60*world.Day), `{"x": 1}`)
	w.PutTexts("bench", 0, w.At(30), `{"x": 2}`)
	w.PutTexts("bench", 0, w.At(80), `{"x": 4}`)
	text := fmt.Sprintf(world.SpansSpec, "1m")
	if _, err := program.RunPlain(w.World, text, false); err != nil {
		t.Fatal(err)
	}
	w.DeleteBefore("bench", 1)
	w.Declare("a", 20, 50, 60)
	w.Declare("b", 70, 90, 100)
	program.MustRun(w.World, text)
	w.Want(`["a"] 2`, `["b"] 4`)
}

// The result of the first span is older than all readings, but it has none, so it shows no loss.
func TestEmptySpanIsNoSignOfARecreatedTopic(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		w := world.NewSpanWorld(t, time.Hour)
		text := fmt.Sprintf(world.SpansSpec, "1m, empty: true")
		w.Declare("dry", -9000, -8000, -7000)
		w.Declare("a", -10, 30, 40)
		program.MustRun(w.World, text)
		program.MustBackfill(w.World, strings.Replace(text, "sum(x)", "'max(x) ?? 0'", 1), backfill.Request{Mode: backfill.Overwrite})
		w.Want(`["a"] 4`, `["a"] 7`, `["dry"] 0`, `["dry"] null`)
	})
}
