package preflight_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/startup/preflight"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/twmb/franz-go/pkg/kgo"
)

// A result of another writer counts if the plan could have written it: with that window, those groups and one of its values.
func TestJudgeOfResults(t *testing.T) {
	play(t, "written", func(s *scene) {
		s.topic("t", `{"x":1,"site":"a"}`)
		f := func(title, settings string, r *kgo.Record, counts bool, options ...option) {
			c := s.with(options...)
			plan := c.prepare(reading("t") + ", sink: out" + settings)
			topics, err := preflight.Sources(s.T.Context(), plan, c.brokers, c.schemas, c.Known)
			if err != nil {
				s.T.Fatal(err)
			}
			want := int64(stream.None)
			if counts {
				want = sceneTime.UnixNano()
			}
			end, err := preflight.NewJudge(plan, c.brokers, c.schemas, c.Known, topics)(s.T.Context(), r)
			if err != nil || end != want {
				s.T.Errorf("%s: got %d and %v, want %d", title, end, err, want)
			}
		}
		of := func(writer, key, fields string) *kgo.Record { return result("out", writer, key, 0, fields) }
		timed := func(middle int64, size int) *kgo.Record {
			return &kgo.Record{Topic: "out", Value: fmt.Appendf(nil, `{"time":%d,"window_size":%d,"count":1,"n":1}`, sceneTime.Unix()+middle, size)}
		}
		f("our own result, whatever it has", "", of("p", "", `,"other":1`), true)
		f("the same aggregate", "", of("q", "q", `,"n":1`), true)
		f("another aggregate", "", of("q", "q", `,"other":1`), false)
		f("only the count, where the plan has more", "", of("q", "q", ""), false)
		f("an operation of the plan", ", operations: [min, max]", of("q", "q", `,"max_x":1`), true)
		f("another operation", ", operations: [min, max]", of("q", "q", `,"mean_x":1`), false)
		f("an operation on another field", ", operations: [min, max]", of("q", "q", `,"max_y":1`), false)
		f("no result", "", &kgo.Record{Topic: "out", Value: []byte(`{"n":1}`)}, false)
		f("no time", "", &kgo.Record{Topic: "out", Value: []byte(`{"window_size":60,"n":1}`)}, false)
		encoded := of("q", `["a"]`, "")
		encoded.Value = append(world.Framed(99), slices.Concat(world.Double(float64(sceneTime.Unix()-30)), world.Double(60), []byte{2})...)
		f("a result whose schema is unknown has only its window and key", ", group_by: site", encoded, true)
		f("no headers", "", timed(-30, 60), true)
		f("a shorter window", "", timed(-15, 30), false)
		f("a longer window", "", timed(-60, 120), false)
		const sessions = ", window: {session: 10s}"
		closed := func(middle int64) *kgo.Record {
			r := of("q", "q", "")
			r.Value = timed(middle, 20).Value
			r.Timestamp = sceneTime.Add(time.Duration(middle) * time.Second)
			return r
		}
		f("a session with the same gap", sessions, closed(-20), true)
		f("a session with another gap", sessions, closed(-21), false)
		f("the same groups", ", group_by: site", of("q", `["a"]`, `,"site":"a","n":1`), true)
		f("other groups", ", group_by: site", of("q", `["a"]`, `,"host":"a","n":1`), false)
		f("more groups", ", group_by: site", of("q", `["a","b"]`, `,"site":"a","host":"b","n":1`), false)
		f("the key names our topic", "", of("q", "t", `,"n":1`), true)
		f("the key names another topic", "", of("q", "u", `,"n":1`), false)
		elsewhere := committed("g.q", cluster.Commits{{Topic: "u"}: {}})
		f("the writer reads other topics", "", of("q", "q", `,"n":1`), false, elsewhere)
		f("and has groups", ", group_by: site", of("q", `["a"]`, `,"site":"a","n":1`), false, elsewhere)
		f("but its key names ours", "", of("q", "t", `,"n":1`), true, elsewhere)

		s.topic("out")
		s.produce(of("q", "q", `,"other":1`), of("", "", `,"other":1`))
		s.check("a sink with other results", reading("t")+", sink: out", finding.SinkShared)
		s.topic("changed")
		s.produce(result("changed", "q", "q", 2, `,"other":1`), result("changed", "q", "q", 1, `,"n":1`))
		s.with(byWorker, fromSink).check("the earlier results of a predecessor are no other results", reading("t")+", sink: changed")
		s.topic("t-aggregated")
		s.produce(result("t-aggregated", "q", `["a"]`, 1, `,"site":"a","n":1`))
		s.with(byWorker, fromSink, elsewhere).check("the name of the sink shows the topic", reading("t")+", group_by: site")
	})
}
