package supervisor_test

import (
	"cmp"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/internal/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/internal/verify/program"
	"github.com/aggrun/aggrun/pipeline/internal/verify/world"
	"github.com/aggrun/aggrun/pipeline/kafka"
	"github.com/twmb/franz-go/pkg/kadm"
)

// A pipeline stops at a batch that is too large, at offset 180. The operator does what the error advises, and the
// pipeline has to continue. The topic has a record for every ten seconds.
func TestAdviceSkipsALargeBatch(t *testing.T) {
	const (
		counts       = "window: 1m, aggregates: {n: count()}"
		toNextOffset = "set the offset of the group to 181,"
		halfHourOn   = 181 + 180
	)
	tooLarge := zeroBatch(cluster.MaxBatch + 1)
	for name, c := range map[string]struct {
		source, settings string
		advice           string
		offset           int64
		editedSource     string // replaces source after the stop, unless it is empty
	}{
		"timestamps": {"", counts, toNextOffset, 181, ""},
		"time field": {"time: t", counts, toNextOffset, 181, ""},
		"rollups":    {"", counts + ", rollups: [1h]", toNextOffset, 181, ""},
		"hopping":    {"", "window: {size: 10m, advance: 1m}, aggregates: {n: count()}", toNextOffset, 181, ""},
		"sessions":   {"", "window: {session: 5s}, group_by: id, aggregates: {n: count()}", toNextOffset, 181, ""},
		"counter":    {"", "window: 1m, aggregates: {n: increase(t)}", toNextOffset, 181, ""},

		"unique":                {"unique: t", counts, "well over 10m newer", halfHourOn, ""},
		"unique and time field": {"unique: t, time: t", counts, "well over 10m newer", halfHourOn, ""},
		"long unique":           {"unique: {by: t, within: 2d}", counts, "shorten unique.within", halfHourOn, "unique: t"},
	} {
		t.Run(name, world.Virtually(func(t *testing.T) {
			specWith := func(source string) string {
				return "pipelines: {p: {source: {topics: a, format: json, " + source + "}, sink: {topic: out, format: json}, " + c.settings + "}}"
			}
			w := world.New(t, 14, map[string]int32{"a": 1})
			first := time.Now().Truncate(time.Hour).Add(-6 * time.Hour)
			w.PutEvery("a", first, 10*time.Second, 180)
			program.MustRun(w, specWith(c.source), program.KeepOpen)
			appendBatch(w, stream.Partition{Topic: "a"}, tooLarge)
			w.PutEvery("a", first.Add(30*time.Minute), 10*time.Second, 900)

			_, err := program.RunWith(w, specWith(c.source), program.KeepOpen)
			if err == nil || !strings.Contains(err.Error(), c.advice) {
				t.Fatalf("got %v, want ...%s...", err, c.advice)
			}
			resultsAtStop := len(w.Texts("out"))

			var offsets kadm.Offsets
			offsets.Add(kadm.Offset{Topic: "a", At: c.offset, LeaderEpoch: -1})
			if err := kadm.NewClient(w.Client).CommitAllOffsets(t.Context(), "g.p", offsets); err != nil {
				t.Fatal(err)
			}
			accept := func(config *kafka.Config) { config.Accept = true }
			program.MustRun(w, specWith(cmp.Or(c.editedSource, c.source)), program.KeepOpen, accept)
			if len(w.Texts("out")) <= resultsAtStop {
				t.Errorf("the sink still has %d results", resultsAtStop)
			}
			program.MustRun(w, specWith(cmp.Or(c.editedSource, c.source))) // The next start needs no flag.
		}))
	}
}
