package kafka

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/verify/testkit"
	"github.com/twmb/franz-go/pkg/kadm"
)

const spansSpec = `
pipelines:
  runs:
    source: {topics: [bench], format: json}
    window: {from: reports, start: {field: from, unit: ms}, end: {field: to, unit: ms}, keep: run, wait: %s, grace: 10ms}
    min_sample_size: 1
    aggregates: {sum: sum(x)}
    sink: out
`

// spanWorld has readings of 1, 2, 4 and so on, 10 ms apart.
type spanWorld struct {
	*world
	first time.Time
}

func newSpanWorld(t *testing.T, ago time.Duration) spanWorld {
	w := spanWorld{newWorld(t, 1, map[string]int32{"bench": 1, "reports": 1}), time.Now().Add(-ago).Truncate(time.Second)}
	for i := range 12 {
		w.putTexts("bench", 0, w.at(10*i), fmt.Sprintf(`{"x": %d}`, 1<<i))
	}
	return w
}

func (w spanWorld) at(ms int) time.Time { return w.first.Add(time.Duration(ms) * time.Millisecond) }

func (w spanWorld) declare(name string, from, to, written int) {
	w.putTexts("reports", 0, w.at(written), fmt.Sprintf(`{"run": %q, "from": %d, "to": %d}`, name, w.at(from).UnixMilli(), w.at(to).UnixMilli()))
}

// sums returns the key and the sum of each result.
func (w spanWorld) sums() (all []string) {
	for _, text := range w.texts("out") {
		key, _, _ := strings.Cut(text, " ")
		_, sum, _ := strings.Cut(text, `"sum":`)
		all = append(all, key+" "+strings.TrimSuffix(sum, "}"))
	}
	return all
}

func (w spanWorld) want(sums ...string) {
	w.t.Helper()
	if got := w.sums(); !slices.Equal(got, sums) {
		w.t.Errorf("results %q, want %q", got, sums)
	}
}

func TestRecordsWaitForTheirSpans(t *testing.T) {
	runBeside(t)
	w, text := newSpanWorld(t, time.Minute), fmt.Sprintf(spansSpec, "1h")
	w.declare("a", 10, 30, 40)
	counts, err := w.runPlain(text, false)
	if f := counts.Records(); err != nil || f.Aggregated != 2 || f.Outside != 1 || f.Sum() != 3 {
		t.Fatalf("the first run: %+v, %v", f, err)
	}

	log, stop := w.start(testkit.Parsed(t, text))
	w.declare("b", 40, 60, 70)
	w.await("the second result", func() bool { return len(w.sums()) == 2 })
	w.declare("b", 40, 60, 80)
	w.declare("corrected", 50, 70, 80)
	w.putTexts("reports", 0, w.at(80), `{"run": "open"}`)
	w.declare("c", 70, 90, 100)
	w.await("the third result", func() bool { return len(w.sums()) == 3 })
	stop()
	w.want(`["a"] 6`, `["b"] 48`, `["c"] 384`)
	for _, line := range []string{"they begin before the end of an earlier one", "the records that declare them cannot be read"} {
		if !strings.Contains(log.String(), line) {
			t.Errorf("the log lacks %q:\n%s", line, log)
		}
	}
}

func TestSpanThatWasHeldUpIsWhole(t *testing.T) {
	runBeside(t)
	w, text := newSpanWorld(t, time.Hour), fmt.Sprintf(spansSpec, "1m")
	if counts, err := w.runPlain(text, false); err != nil || counts.Records().Outside != 12 {
		t.Fatalf("the first run: %+v, %v", counts, err)
	}
	w.declare("a", 10, 30, 40)
	_, stop := w.start(testkit.Parsed(t, text))
	w.await("the result of a span that came before the start", func() bool { return len(w.sums()) == 1 })
	w.declare("b", 40, 60, 70)
	w.await("the result of a span that came after it", func() bool { return len(w.sums()) == 2 })
	stop()
	w.want(`["a"] 6`, `["b"] 48`)
}

func TestBackfillOfSpans(t *testing.T) {
	runBeside(t)
	w := newSpanWorld(t, time.Hour)
	for i, name := range []string{"begins before", "a", "b", "ends after"} {
		w.declare(name, 30*i, 30*i+20, 30*i+30)
	}
	ctx, cancel := context.WithTimeout(context.Background(), patient)
	defer cancel()
	for _, written := range []int64{2, 0} {
		plans := []*planner.Plan{testkit.Parsed(t, fmt.Sprintf(spansSpec, "1m"))}
		reports, err := Backfill(ctx, w.config("w"), plans, BackfillRequest{From: w.at(5), To: w.at(105), Mode: BackfillOnlyMissing})
		if err != nil || reports[0].Written != written {
			t.Fatalf("%+v, %v; want %d results", reports, err, written)
		}
	}
	w.want(`["a"] 24`, `["b"] 192`)
}

func TestMissingTopicOfSpansIsRefused(t *testing.T) {
	runBeside(t)
	w := newWorld(t, 1, map[string]int32{"bench": 1})
	if _, err := w.runPlain(fmt.Sprintf(spansSpec, "1m"), false); err == nil || !strings.Contains(err.Error(), "topic reports of window.from does not exist") {
		t.Errorf("error %v", err)
	}
}

func TestCloseOpenLeavesEmptySpansThatAreStillToCome(t *testing.T) {
	runBeside(t)
	w, text := newSpanWorld(t, time.Minute), fmt.Sprintf(spansSpec, "1h, empty: true")
	w.declare("a", 10, 30, 40)
	w.declare("over", 200, 300, 310)
	w.declare("planned", 1_800_000, 1_900_000, 320)
	if _, err := w.runPlain(text, true); err != nil {
		t.Fatal(err)
	}
	w.want(`["a"] 6`, `["over"] null`)
}

// The readings count as outside, and some are deleted before their spans are declared. The span a has those at the
// offsets 2 to 4, and b those at 7 and 8.
func TestSpanThatWasHeldUpIsSkippedIfRecordsAreGone(t *testing.T) {
	runBeside(t)
	f := func(name string, ago time.Duration, logStart int64, sums ...string) {
		t.Run(name, func(t *testing.T) {
			w := newSpanWorld(t, ago)
			if ago < day {
				w.keepForEver()
			}
			text := fmt.Sprintf(spansSpec, "1m")
			if counts, err := w.runPlain(text, false); err != nil || counts.Records().Outside != 12 {
				t.Fatalf("the first run: %+v, %v", counts, err)
			}
			if err := w.fake.DeleteRecords("bench", 0, logStart); err != nil {
				t.Fatal(err)
			}
			w.declare("a", 20, 50, 60)
			w.declare("b", 70, 90, 100)
			log, stop := w.start(testkit.Parsed(t, text))
			w.await("the result of b", func() bool { return slices.Contains(w.sums(), `["b"] 384`) })
			stop()
			w.want(sums...)
			wantWarning := len(sums) == 1
			if warned := strings.Contains(log.String(), "spans that begin before"); warned != wantWarning {
				t.Errorf("the log names skipped spans: %t, want %t:\n%s", warned, wantWarning, log)
			}
		})
	}
	f("expired", 30*day, 3, `["b"] 384`)
	f("deleted by hand from a topic without retention", time.Hour, 3, `["b"] 384`)
	f("only older records are gone", time.Hour, 1, `["a"] 28`, `["b"] 384`)
}

// All removed records are older than the end of the written span a, but the long span needs one of them.
func TestSkippedSpanThatOverlapsAWrittenOneIsNamed(t *testing.T) {
	runBeside(t)
	w := newSpanWorld(t, 30*day)
	text := fmt.Sprintf(spansSpec, "1m, overlap: true")
	w.declare("a", 40, 60, 70)
	if _, err := w.runPlain(text, false); err != nil {
		t.Fatal(err)
	}
	if err := w.fake.DeleteRecords("bench", 0, 2); err != nil {
		t.Fatal(err)
	}
	w.declare("long", 10, 80, 90)
	w.declare("b", 70, 90, 100)
	log, stop := w.start(testkit.Parsed(t, text))
	w.await("the result of b", func() bool { return slices.Contains(w.sums(), `["b"] 384`) })
	stop()
	w.want(`["a"] 48`, `["b"] 384`)
	if !strings.Contains(log.String(), "spans that begin before") {
		t.Errorf("the log does not name the skipped spans:\n%s", log)
	}
}

// keepForEver turns the retention of the readings off, so that expiry cannot explain why some are gone.
func (w spanWorld) keepForEver() {
	w.t.Helper()
	change := []kadm.AlterConfig{{Name: "retention.ms", Value: new("-1")}}
	if _, err := kadm.NewClient(w.client).AlterTopicConfigs(w.t.Context(), change, "bench"); err != nil {
		w.t.Fatal(err)
	}
}

// The source was quiet for two months, and its first remaining record lies within the span.
func TestSpanThatWasHeldUpIsWrittenAfterOldRecordsHaveExpired(t *testing.T) {
	runBeside(t)
	w := spanWorld{newWorld(t, 1, map[string]int32{"bench": 1, "reports": 1}), time.Now().Add(-time.Hour).Truncate(time.Second)}
	w.putTexts("bench", 0, w.first.Add(-60*day), `{"x": 1}`)
	w.putTexts("bench", 0, w.at(30), `{"x": 2}`)
	w.putTexts("bench", 0, w.at(80), `{"x": 4}`)
	text := fmt.Sprintf(spansSpec, "1m")
	if _, err := w.runPlain(text, false); err != nil {
		t.Fatal(err)
	}
	w.deleteBefore("bench", 1)
	w.declare("a", 20, 50, 60)
	w.declare("b", 70, 90, 100)
	w.mustRun(text)
	w.want(`["a"] 2`, `["b"] 4`)
}

// The result of the first span is older than all readings, but it has none, so it shows no loss.
func TestEmptySpanIsNoSignOfARecreatedTopic(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		w := newSpanWorld(t, time.Hour)
		text := fmt.Sprintf(spansSpec, "1m, empty: true")
		w.declare("dry", -9000, -8000, -7000)
		w.declare("a", -10, 30, 40)
		w.mustRun(text)
		w.mustBackfill(strings.Replace(text, "sum(x)", "max(x)", 1), BackfillRequest{Mode: BackfillOverwrite})
		w.want(`["a"] 4`, `["a"] 7`, `["dry"] null`, `["dry"] null`)
	})
}
