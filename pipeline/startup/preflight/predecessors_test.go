package preflight_test

import (
	"cmp"
	"context"
	"encoding/binary"
	"maps"
	"math"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format/avro"
	"github.com/aggrun/aggrun/pipeline/kafka"
	"github.com/aggrun/aggrun/pipeline/startup/preflight"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/aggrun/aggrun/spec"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"
)

// runAs runs a changed spec to the end, and returns its log. It leaves the last windows open.
func runAs(w *world.World, change func(*spec.Pipeline), flags func(*kafka.Config)) (*world.Journal, error) {
	p := program.Launch(w, func(c *kafka.Config) {
		if c.UntilEnd = true; flags != nil {
			flags(c)
		}
	}, w.Plan(change))
	return &p.Log, <-p.Done
}

func mustRunAs(w *world.World, change func(*spec.Pipeline), flags func(*kafka.Config)) *world.Journal {
	w.T.Helper()
	log, err := runAs(w, change, flags)
	if err != nil {
		w.T.Fatal(err)
	}
	return log
}

// refusalOf runs a spec that must be refused with some words.
func refusalOf(w *world.World, change func(*spec.Pipeline), want ...string) string {
	w.T.Helper()
	_, err := runAs(w, change, nil)
	for _, words := range want {
		if err == nil || !strings.Contains(err.Error(), words) {
			w.T.Fatalf("got %v, want %q", err, words)
		}
	}
	return err.Error()
}

// following returns the flags of a last run that follows a refusal.
func following(t *testing.T, option, refusal string) func(*kafka.Config) {
	return func(c *kafka.Config) {
		c.CloseOpen, c.FromSink = true, strings.Contains(option, "--resume-from-sink")
		if option == "--start" {
			at, err := time.Parse(time.RFC3339, regexp.MustCompile("such as `--start (\\S+Z)`").FindStringSubmatch(refusal)[1])
			if c.Start = (&spec.Start{Kind: spec.StartTime, Time: at}); err != nil {
				t.Error(err)
			}
		}
	}
}

// A renamed pipeline is refused, and each option in the message leads to each window once.
func TestRenamedPipeline(t *testing.T) {
	for _, option := range []string{"id: t` in the pipeline.", "--resume-from-sink", "--start", "id: t` in the pipeline and start once with --resume-from-sink"} {
		t.Run(option, func(t *testing.T) {
			w := world.New(t, 4, map[string]int32{"src-a": 2})
			w.FeedAll(200, world.Sources[:2]...)
			mustRunAs(w, nil, nil)
			if strings.HasPrefix(option, "id: t` in the pipeline and") {
				kadm.NewClient(w.Client).DeleteGroup(t.Context(), "g.t")
			}
			w.FeedAll(100, world.Sources[:2]...)
			renamed := func(p *spec.Pipeline) { p.Name, p.Operations = "new", []string{"sum", "max"} }
			refusal := refusalOf(w, renamed, "sink src-a-aggregated already has results of pipeline t up to ", option)
			mustRunAs(w, func(p *spec.Pipeline) {
				if renamed(p); strings.HasPrefix(option, "id") {
					p.ID = "t"
				}
			}, following(t, option, refusal))
			w.Check(w.Results(w.Topics()...), math.MaxInt64)
		})
	}
}

// The group of another pipeline's export ends like that of a pipeline called export. Its offsets must not suggest that
// the results of that pipeline came from other topics.
func TestExportIsNoPredecessor(t *testing.T) {
	w := world.New(t, 4, map[string]int32{"src-a": 2})
	w.FeedAll(200, world.Sources[:2]...)
	named := func(name string) func(*spec.Pipeline) {
		return func(p *spec.Pipeline) {
			p.Name = name
			p.Sink.Topic = "all"
		}
	}
	mustRunAs(w, named("export"), nil)
	admin := kadm.NewClient(w.Client)
	if _, err := admin.DeleteGroup(t.Context(), "g.export"); err != nil {
		t.Fatal(err)
	}
	var offsets kadm.Offsets
	offsets.Add(kadm.Offset{Topic: "all", At: 1, LeaderEpoch: -1})
	if err := admin.CommitAllOffsets(t.Context(), "g.other.export", offsets); err != nil {
		t.Fatal(err)
	}
	refusalOf(w, named("new"), "sink all already has results of pipeline export up to ")
}

// writeAsKafkaAggregator writes the first windows of src-a without keys and headers, and with the noise that
// Faust's window ranges leave in time.
func writeAsKafkaAggregator(w *world.World, windows int) {
	w.T.Helper()
	const schema = `{"type":"record","name":"SrcAAggregated","fields":[{"name":"time","type":"double"},{"name":"window_size","type":"double"},
		{"name":"count","type":"long"},{"name":"sum_value0","type":"double"}]}`
	client, _ := sr.NewClient(sr.URLs(w.Sink))
	s, err := client.CreateSchema(context.Background(), "src-a-aggregated-value", sr.Schema{Schema: schema})
	if err != nil {
		w.T.Fatal(err)
	}
	w.Create("src-a-aggregated", nil)
	for _, k := range slices.SortedFunc(maps.Keys(w.Truth), func(a, b world.Window) int { return cmp.Compare(a.End, b.End) })[:windows] {
		start := float64(k.End-world.SizeMS) / 1000
		value := avro.AppendDoubles(nil, int32(s.ID), (start+(start+1-0.1)+0.1)/2, 1)
		value = append(binary.AppendVarint(value, w.Truth[k].Count), avro.AppendDoubles(nil, 0, w.Truth[k].Sum)[5:]...)
		if err := w.Client.ProduceSync(context.Background(), &kgo.Record{Topic: k.Sink, Value: value}).FirstErr(); err != nil {
			w.T.Fatal(err)
		}
	}
}

func TestSinkOfKafkaAggregator(t *testing.T) {
	for _, option := range []string{"--resume-from-sink", "--start"} {
		t.Run(option, func(t *testing.T) {
			w := world.New(t, 4, map[string]int32{"src-a": 2})
			w.FeedAll(900, world.Sources[:2]...)
			writeAsKafkaAggregator(w, 20)
			w.KeepForEver("src-a-aggregated")
			refusalOf(w, func(p *spec.Pipeline) { p.Sink.Format = spec.FormatJSON }, "has results of kafka-aggregator") // without its schema
			refusal := refusalOf(w, nil, "has results of kafka-aggregator", option)
			if strings.Contains(refusal, "id:") {
				t.Errorf("kafka-aggregator has no id: %s", refusal)
			}
			mustRunAs(w, nil, following(t, option, refusal))
			w.Check(w.Results(w.Topics()...), math.MaxInt64)
		})
	}
}

// Pipelines of different specs may share a sink, unless they write the same results.
func TestSharedSink(t *testing.T) {
	w := world.New(t, 4, world.TwoTopics())
	w.FeedAll(100, world.Sources...)
	as := func(name string, change func(*spec.Pipeline)) func(*spec.Pipeline) {
		return func(p *spec.Pipeline) {
			p.Name, p.Sources[0].Topics, p.Sink.Topic, p.Sink.Format = name, []string{"src-a"}, "all", spec.FormatJSON
			change(p)
		}
	}
	mustRunAs(w, as("first", func(*spec.Pipeline) {}), func(c *kafka.Config) { c.Group = "team" })
	refusalOf(w, as("same", func(*spec.Pipeline) {}), "write `id: first` in the pipeline and use --group team.")
	refusalOf(w, as("where", func(p *spec.Pipeline) { p.Sources[0].Where = "value0 > 500" }), "use `--start earliest`")
	for name, change := range map[string]func(*spec.Pipeline){
		"source": func(p *spec.Pipeline) { p.Sources[0].Topics = []string{"src-b"} },
		"window": func(p *spec.Pipeline) { p.Window.Size *= 2 },
		"offset": func(p *spec.Pipeline) { p.Window.Offset = time.Second / 2 },
		"values": func(p *spec.Pipeline) { p.Operations = []string{"max"} },
		"groups": func(p *spec.Pipeline) { p.GroupBy = []string{"$partition"} },
	} {
		if log, err := runAs(w, as(name, change), nil); err != nil || log.Count("Sink all has other results too") != 1 {
			t.Errorf("%s: %v, want a warning:\n%s", name, err, log)
		}
	}
	mustRunAs(w, as("later", func(p *spec.Pipeline) { p.Start.Kind = spec.StartLatest }), nil)
}

// A topic moves to a pipeline that runs already. That waits until the other one lets go, and continues
// after its results.
func TestMovedTopic(t *testing.T) {
	w := world.New(t, 4, world.FedTopics())
	reading := func(name string, topics ...string) *planner.Plan {
		return w.Plan(func(p *spec.Pipeline) { p.Name, p.Sources[0].Topics = name, topics })
	}
	w.FeedAll(200, world.Sources...)
	from, to := program.Launch(w, nil, reading("from", "src-b")), program.Launch(w, nil, reading("t", "src-a"))
	w.Await("both write", func() bool { return w.Count("src-a-aggregated") > 0 && w.Count("src-b-aggregated") > 0 })
	if err := to.Stop(); err != nil {
		t.Fatal(err)
	}
	refusalOf(w, func(p *spec.Pipeline) {
		p.Name, p.Sources[0].Topics, p.Start.Kind = "new", []string{"src-b"}, spec.StartLatest
	}, "has results of pipeline from")
	to = program.Launch(w, nil, reading("t", "src-a", "src-b"))
	program.LeavesOut(w, to, 1, "pipeline from still writes its results into sink src-b-aggregated")
	before := w.Count("src-b-aggregated")
	w.FeedAll(100, world.Sources...)
	w.Await("the topic is still at work", func() bool { return w.Count("src-b-aggregated") > before })
	if err := from.Stop(); err != nil {
		t.Fatal(err)
	}
	w.FeedAll(100, world.Sources...)
	program.Conclude(w, to)
	if to.Log.Count("its sink src-b-aggregated already has results") != 1 || to.Log.Count("the pipeline restarts") != 1 {
		t.Error("want one restart, which continues after the results")
	}
}

func TestSinksOfAnotherWriter(t *testing.T) {
	play(t, "predecessors", func(s *scene) {
		s.minutes("t", 10, 9, 8)
		s.minutes("u", 10, 9)
		s.deploy("pipelines: {" + pipelineText("old", reading("[t, u]")) + "}")
		old, gone := s.commitsOf("g.old"), committed("g.old", cluster.Commits{})
		settings := reading("t")
		s.check("the pipeline was renamed", settings, finding.WindowsWrittenTwice)
		s.check("with two sinks", reading("[t, u]"), finding.WindowsWrittenTwice)
		s.with(gone).check("its offsets are gone", settings, finding.WindowsWrittenTwice)
		s.with(failing("Commits g.old", errDenied)).check("its group may not be described", settings, finding.WindowsWrittenTwice)
		s.with(failing("Commits g.old", errDown)).check("its group does not answer", settings)
		s.with(func(c *call) { c.Group = "h.p" }).check("its group has another prefix", settings, finding.WindowsWrittenTwice)
		s.check("its id is taken", "pipelines: {"+pipelineText("p", settings)+", "+pipelineText("old", reading("v"))+"}", finding.WindowsWrittenTwice)
		s.check("a start at its last window's end repeats nothing", settings+", start: '2026-05-31T23:53:00Z'")
		s.check("a start a window earlier does", settings+", start: '2026-05-31T23:52:00Z'", finding.WindowsWrittenTwice)
		s.with(atWork("g.old")).check("a writer at work is about to write them", reading("[t, u]")+", start: latest", finding.WindowsWrittenTwice)
		s.with(fromSink).check("--resume-from-sink continues", settings, finding.WindowsUncertain)
		s.with(fromSink, atWork("g.old"), untilEnd).check("a batch run does not wait for the writer", reading("[t, u]"), finding.SinkBusy, finding.SinkBusy)
		waiting := s.with(fromSink, atWork("g.old"), byWorker).check("a worker waits for it", reading("[t, u]"), finding.SinkBusy, finding.SinkBusy)
		running := func(c *call) { c.Sample, c.Running = 0, &preflight.Running{Excluded: waiting.Topics} }
		s.with(running, atWork("g.old")).check("it goes on waiting", settings, finding.SinkBusy)
		s.with(running).check("the writer has stopped", settings)

		s.topic("v")
		withOthers := committed("g.p", cluster.Commits{{Topic: "v"}: old[stream.Partition{Topic: "t"}]})
		s.with(withOthers, byWorker).check("a topic was moved here", reading("[t, v]"), finding.SinkContinued)

		s.topic("legacy")
		s.produce(result("legacy", "", "", 8, `,"n":1`))
		s.check("kafka-aggregator has written the sink", settings+", sink: legacy", finding.WindowsWrittenTwice)
		s.with(fromSink, atWork("kafkaaggregator"), byWorker).check("and still does", settings+", sink: legacy", finding.SinkBusy)
		s.topic("parts")
		s.produce(result("parts", "former", "[0]", 8, `,"partition":0,"n":1`))
		byPartition := settings + ", sink: parts, shard: partition, group_by: $partition"
		s.with(fromSink).check("partitions cannot continue after another writer", byPartition, finding.WindowsWrittenTwice)
		s.with(fromSink, atWork("g.old"), byWorker).check("the writer has moved on to another sink", reading("[t, v]")+", sink: t-aggregated")
		s.check("a source without records repeats nothing", reading("v")+", sink: legacy")
		s.with(failing("Commits g.former", errDenied)).check("a writer by partition may have its offsets", byPartition, finding.WindowsWrittenTwice)
	})
}
