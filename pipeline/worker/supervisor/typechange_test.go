package supervisor_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/problems"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format/avro"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"
)

// The second worker reads only records with the string, so it has to learn the former type from the registry.
func TestChangedFieldTypeIsAProblem(t *testing.T) {
	w := world.New(t, 54, map[string]int32{"src-a": 1})
	client, err := sr.NewClient(sr.URLs(w.Source))
	if err != nil {
		t.Fatal(err)
	}
	log, stop := program.Start(w, w.Plan(nil))
	w.Feed(stream.Partition{Topic: "src-a"}, 100)
	w.Await("the sink has results", func() bool { return w.Count("src-a-aggregated") > 0 })
	changed, err := client.CreateSchema(t.Context(), "src-a-value", sr.Schema{
		Schema: `{"type":"record","name":"src_a","fields":[{"name":"time","type":"double"},{"name":"value0","type":"string"}]}`,
	})
	if err != nil {
		t.Fatal(err)
	}
	want := fmt.Sprintf("Field value0 of topic src-a changed from double to string in schema %d, so its statistics are null.", changed.ID)
	isActive := func() bool {
		all := w.Monitor.Pipelines()
		return len(all) > 0 && slices.ContainsFunc(all[0].Problems, func(p problems.Problem) bool {
			return p.Code == finding.FieldTypeChanged && p.Examples[0].Message == want && p.Examples[0].Subject == "topic src-a, field value0"
		})
	}
	if isActive() {
		t.Error("the problem is active before a record has used the schema")
	}
	for minute := range int64(3) {
		value := append(avro.AppendDoubles(nil, int32(changed.ID), 0), "\x0821.5"...)
		r := &kgo.Record{Topic: "src-a", Timestamp: time.UnixMilli(world.EpochMS + (minute+1)*60_000), Value: value}
		if err := w.Client.ProduceSync(t.Context(), r).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	w.Await("the problem is active", isActive)
	w.Await("the windows with numbers are written", func() bool { return w.Monitor.Pipelines()[0].Results >= int64(len(w.Truth)) })
	stop()
	if n := log.Count("code=field-type-changed"); n != 1 {
		t.Errorf("logged %d times:\n%s", n, log)
	}

	_, stop = program.Start(w, w.Plan(nil))
	defer stop()
	w.Await("the problem is active after a restart", isActive)
}
