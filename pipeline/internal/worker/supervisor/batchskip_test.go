package supervisor_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/internal/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/internal/verify/program"
	"github.com/aggrun/aggrun/pipeline/internal/verify/world"
	"github.com/aggrun/aggrun/pipeline/kafka"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// batchSpec returns the pipeline p, which reads the topic a and writes JSON to the topic p.
func batchSpec(source, settings string) string {
	return "pipelines: {p: {source: {topics: a, format: json, " + source + "}, sink: {topic: p, format: json}, " + settings + "}}"
}

const minuteCounts = "window: 1m, aggregates: {n: count()}"

// A pipeline stops at a batch that is too large, at offset 130. The operator does what the error advises, and the
// pipeline has to continue with the results that it gives for the same records without that batch, or warn.
func TestAdviceSkipsALargeBatch(t *testing.T) {
	const (
		before, after = 130, 900 // records
		sessions      = "window: {session: 5s, max: 10m}, group_by: id, aggregates: {n: count()}"
		toNextOffset  = "set the offset of the group to 131,"
		further       = "If this error returns, move the offset further"
		often         = 10 * time.Second
	)
	tooLarge := zeroBatch(cluster.MaxBatch + 1)
	for name, c := range map[string]struct {
		source, settings string
		step             time.Duration // between two records
		advice           string
		offsets          []int64 // The operator tries these in turn, and only the last one is far enough.
		inexact          int     // results that differ, each with a warning
	}{
		"timestamps": {"", minuteCounts, often, toNextOffset, []int64{131}, 0},
		"time field": {"time: t", minuteCounts, often, toNextOffset, []int64{131}, 0},
		"rollups":    {"", minuteCounts + ", rollups: [1h]", often, toNextOffset, []int64{131}, 0},
		"hopping":    {"", "window: {size: 10m, advance: 1m}, aggregates: {n: count()}", often, toNextOffset, []int64{131}, 0},
		"sessions":   {"", sessions, often, toNextOffset, []int64{131}, 0},
		"counter":    {"", "window: 1m, aggregates: {n: increase(t)}", often, toNextOffset, []int64{131}, 1}, // Its first window lacks the sample before it.

		"unique":                {"unique: t", minuteCounts, often, further, []int64{131, 310}, 0},
		"unique and time field": {"unique: t, time: t", minuteCounts, often, further, []int64{310}, 0},
		"unique and sessions":   {"unique: t", sessions, often, further, []int64{310, 490}, 0},
		"unique, slow topic":    {"unique: t", minuteCounts, time.Minute, further, []int64{190, 220}, 0},
	} {
		t.Run(name, world.Virtually(func(t *testing.T) {
			text := batchSpec(c.source, c.settings)
			first := time.Now().Truncate(time.Hour).Add(-24 * time.Hour)
			undisturbed := world.New(t, 14, map[string]int32{"a": 1})
			undisturbed.PutEvery("a", first, c.step, before+after)
			program.MustRun(undisturbed, text)
			want := undisturbed.Texts("p")

			w := world.New(t, 14, map[string]int32{"a": 1})
			w.PutEvery("a", first, c.step, before)
			program.MustRun(w, text, program.KeepOpen)
			appendBatch(w, stream.Partition{Topic: "a"}, tooLarge)
			w.PutEvery("a", first.Add(before*c.step), c.step, after)
			_, err := program.RunWith(w, text, program.KeepOpen)
			resultsAtStop := len(w.Texts("p"))

			for _, offset := range c.offsets {
				if err == nil || !strings.Contains(err.Error(), c.advice) {
					t.Fatalf("before the move to %d: got %v, want ...%s...", offset, err, c.advice)
				}
				var moved kadm.Offsets
				moved.Add(kadm.Offset{Topic: "a", At: offset, LeaderEpoch: -1})
				if err := kadm.NewClient(w.Client).CommitAllOffsets(t.Context(), "g.p", moved); err != nil {
					t.Fatal(err)
				}
				_, err = program.RunWith(w, text, func(config *kafka.Config) { config.Accept, config.CloseOpen = true, false })
			}
			if err != nil {
				t.Fatal(err)
			}
			program.MustRun(w, text) // The next start needs no flag.

			got := w.Texts("p")
			if len(got) <= resultsAtStop || len(slices.Compact(slices.Clone(got))) < len(got) {
				t.Errorf("the sink had %d results at the stop, and has no new ones or has repeats: %v", resultsAtStop, got)
			}
			inexact := slices.DeleteFunc(w.InOrder("p"), func(r *kgo.Record) bool {
				return slices.Contains(want, string(r.Key)+" "+string(r.Value))
			})
			if len(inexact) != c.inexact {
				t.Errorf("%d results differ from the undisturbed run, want %d", len(inexact), c.inexact)
			}
			for _, r := range inexact {
				if !world.WarningsIn(r).Has(stream.WindowsUncertain) {
					t.Errorf("the result %s differs, and has no warning", r.Value)
				}
			}
		}))
	}
}

// The backfill's range begins an hour after the batch, which only its deduplication reads. Moving the offsets of the
// live pipeline would not help it, and would cost that pipeline its open windows.
func TestBackfillAdvisesNoMoveOfOffsets(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		w := world.New(t, 14, map[string]int32{"a": 1})
		first := time.Now().Truncate(time.Hour).Add(-6 * time.Hour)
		w.PutEvery("a", first, 10*time.Second, 180)
		appendBatch(w, stream.Partition{Topic: "a"}, zeroBatch(cluster.MaxBatch+1))
		w.PutEvery("a", first.Add(30*time.Minute), 10*time.Second, 900)

		request := kafka.BackfillRequest{From: first.Add(90 * time.Minute), To: first.Add(100 * time.Minute), Mode: kafka.BackfillOverwrite}
		_, _, err := program.Backfill(w, batchSpec("unique: {by: t, within: 2d}", minuteCounts), request)
		if err == nil || !strings.Contains(err.Error(), tooLargeText) || strings.Contains(err.Error(), "--accept-offsets") {
			t.Errorf("got %v", err)
		}
	})
}
