package kafka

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

	"github.com/aggrun/aggrun/pipeline/codec"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/spec"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"
)

// runAs runs a changed spec to the end, and returns its log. It leaves the last windows open.
func (w *world) runAs(change func(*spec.Pipeline), flags func(*Config)) (*journal, error) {
	p := w.launch(func(c *Config) {
		if c.UntilEnd = true; flags != nil {
			flags(c)
		}
	}, w.plan(change))
	return &p.log, <-p.done
}

func (w *world) mustRunAs(change func(*spec.Pipeline), flags func(*Config)) *journal {
	w.t.Helper()
	log, err := w.runAs(change, flags)
	if err != nil {
		w.t.Fatal(err)
	}
	return log
}

// refusal runs a spec that must be refused with some words.
func (w *world) refusal(change func(*spec.Pipeline), want ...string) string {
	w.t.Helper()
	_, err := w.runAs(change, nil)
	for _, words := range want {
		if err == nil || !strings.Contains(err.Error(), words) {
			w.t.Fatalf("got %v, want %q", err, words)
		}
	}
	return err.Error()
}

// following returns the flags of a last run that follows a refusal.
func following(t *testing.T, option, refusal string) func(*Config) {
	return func(c *Config) {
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
			w := newWorld(t, 4, map[string]int32{"src-a": 2})
			w.feedAll(200, sources[:2]...)
			w.mustRunAs(nil, nil)
			if strings.HasPrefix(option, "id: t` in the pipeline and") {
				kadm.NewClient(w.client).DeleteGroup(t.Context(), "g.t")
			}
			w.feedAll(100, sources[:2]...)
			renamed := func(p *spec.Pipeline) { p.Name, p.Operations = "new", []string{"sum", "max"} }
			refusal := w.refusal(renamed, "sink src-a-aggregated already has results of pipeline t up to ", option)
			w.mustRunAs(func(p *spec.Pipeline) {
				if renamed(p); strings.HasPrefix(option, "id") {
					p.ID = "t"
				}
			}, following(t, option, refusal))
			w.check(w.results(w.topics()...), math.MaxInt64)
		})
	}
}

// The group of another pipeline's export ends like that of a pipeline called export. Its offsets must not suggest that
// the results of that pipeline came from other topics.
func TestExportIsNoPredecessor(t *testing.T) {
	w := newWorld(t, 4, map[string]int32{"src-a": 2})
	w.feedAll(200, sources[:2]...)
	named := func(name string) func(*spec.Pipeline) {
		return func(p *spec.Pipeline) {
			p.Name = name
			p.Sink.Topic = "all"
		}
	}
	w.mustRunAs(named("export"), nil)
	admin := kadm.NewClient(w.client)
	if _, err := admin.DeleteGroup(t.Context(), "g.export"); err != nil {
		t.Fatal(err)
	}
	var offsets kadm.Offsets
	offsets.Add(kadm.Offset{Topic: "all", At: 1, LeaderEpoch: -1})
	if err := admin.CommitAllOffsets(t.Context(), "g.other.export", offsets); err != nil {
		t.Fatal(err)
	}
	w.refusal(named("new"), "sink all already has results of pipeline export up to ")
}

// writeAsKafkaAggregator writes the first windows of src-a without keys and headers, and with the noise that
// Faust's window ranges leave in time.
func (w *world) writeAsKafkaAggregator(windows int) {
	w.t.Helper()
	const schema = `{"type":"record","name":"SrcAAggregated","fields":[{"name":"time","type":"double"},{"name":"window_size","type":"double"},
		{"name":"count","type":"long"},{"name":"sum_value0","type":"double"}]}`
	client, _ := sr.NewClient(sr.URLs(w.sink))
	s, err := client.CreateSchema(context.Background(), "src-a-aggregated-value", sr.Schema{Schema: schema})
	if err != nil {
		w.t.Fatal(err)
	}
	w.create("src-a-aggregated", nil)
	for _, k := range slices.SortedFunc(maps.Keys(w.truth), func(a, b window) int { return cmp.Compare(a.end, b.end) })[:windows] {
		start := float64(k.end-sizeMS) / 1000
		value := codec.AppendDoubles(nil, int32(s.ID), (start+(start+1-0.1)+0.1)/2, 1)
		value = append(binary.AppendVarint(value, w.truth[k].count), codec.AppendDoubles(nil, 0, w.truth[k].sum)[5:]...)
		if err := w.client.ProduceSync(context.Background(), &kgo.Record{Topic: k.sink, Value: value}).FirstErr(); err != nil {
			w.t.Fatal(err)
		}
	}
}

func TestSinkOfKafkaAggregator(t *testing.T) {
	for _, option := range []string{"--resume-from-sink", "--start"} {
		t.Run(option, func(t *testing.T) {
			w := newWorld(t, 4, map[string]int32{"src-a": 2})
			w.feedAll(900, sources[:2]...)
			w.writeAsKafkaAggregator(20)
			w.refusal(func(p *spec.Pipeline) { p.Sink.Format = spec.FormatJSON }, "has results of kafka-aggregator") // without its schema
			refusal := w.refusal(nil, "has results of kafka-aggregator", option)
			if strings.Contains(refusal, "id:") {
				t.Errorf("kafka-aggregator has no id: %s", refusal)
			}
			w.mustRunAs(nil, following(t, option, refusal))
			w.check(w.results(w.topics()...), math.MaxInt64)
		})
	}
}

// Pipelines of different specs may share a sink, unless they write the same results.
func TestSharedSink(t *testing.T) {
	w := newWorld(t, 4, twoTopics())
	w.feedAll(100, sources...)
	as := func(name string, change func(*spec.Pipeline)) func(*spec.Pipeline) {
		return func(p *spec.Pipeline) {
			p.Name, p.Sources[0].Topics, p.Sink.Topic, p.Sink.Format = name, []string{"src-a"}, "all", spec.FormatJSON
			change(p)
		}
	}
	w.mustRunAs(as("first", func(*spec.Pipeline) {}), func(c *Config) { c.Group = "team" })
	w.refusal(as("same", func(*spec.Pipeline) {}), "write `id: first` in the pipeline and use --group team.")
	w.refusal(as("where", func(p *spec.Pipeline) { p.Sources[0].Where = "value0 > 500" }), "use `--start earliest`")
	for name, change := range map[string]func(*spec.Pipeline){
		"source": func(p *spec.Pipeline) { p.Sources[0].Topics = []string{"src-b"} },
		"window": func(p *spec.Pipeline) { p.Window.Size *= 2 },
		"offset": func(p *spec.Pipeline) { p.Window.Offset = time.Second / 2 },
		"values": func(p *spec.Pipeline) { p.Operations = []string{"max"} },
		"groups": func(p *spec.Pipeline) { p.GroupBy = []string{"$partition"} },
	} {
		if log, err := w.runAs(as(name, change), nil); err != nil || log.count("Sink all has other results too") != 1 {
			t.Errorf("%s: %v, want a warning:\n%s", name, err, log)
		}
	}
	w.mustRunAs(as("later", func(p *spec.Pipeline) { p.Start.Kind = spec.StartLatest }), nil)
}

// A topic moves to a pipeline that runs already. That waits until the other one lets go, and continues
// after its results.
func TestMovedTopic(t *testing.T) {
	w := newWorld(t, 4, twoTopics())
	reading := func(name string, topics ...string) *planner.Plan {
		return w.plan(func(p *spec.Pipeline) { p.Name, p.Sources[0].Topics = name, topics })
	}
	w.feedAll(200, sources...)
	from, to := w.launch(nil, reading("from", "src-b")), w.launch(nil, reading("t", "src-a"))
	w.await("both write", func() bool { return w.count("src-a-aggregated") > 0 && w.count("src-b-aggregated") > 0 })
	if err := to.stop(); err != nil {
		t.Fatal(err)
	}
	w.refusal(func(p *spec.Pipeline) {
		p.Name, p.Sources[0].Topics, p.Start.Kind = "new", []string{"src-b"}, spec.StartLatest
	}, "has results of pipeline from")
	to = w.launch(nil, reading("t", "src-a", "src-b"))
	w.leavesOut(to, 1, "pipeline from still writes its results into sink src-b-aggregated")
	before := w.count("src-b-aggregated")
	w.feedAll(100, sources...)
	w.await("the topic is still at work", func() bool { return w.count("src-b-aggregated") > before })
	if err := from.stop(); err != nil {
		t.Fatal(err)
	}
	w.feedAll(100, sources...)
	w.conclude(to)
	if to.log.count("its sink src-b-aggregated already has results") != 1 || to.log.count("the pipeline restarts") != 1 {
		t.Error("want one restart, which continues after the results")
	}
}
