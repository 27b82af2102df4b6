package kafka

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/internal/verify/testkit"
	"github.com/aggrun/aggrun/spec"
	"github.com/twmb/franz-go/pkg/kadm"
)

// runWith runs a spec without registries to the end, closes its windows, and returns its log.
func (w *world) runWith(text string, flags func(*Config)) (string, error) {
	p := w.launch(func(c *Config) { c.UntilEnd, c.CloseOpen, c.Registries = true, true, nil; flags(c) }, testkit.Parsed(w.t, text))
	err := <-p.done
	return p.log.String(), err
}

// wantRefusal checks that a start is refused, and that plan has a finding for that.
func (w *world) wantRefusal(text string, code finding.Code, want string) {
	w.t.Helper()
	if found := w.inspect(text).Findings; !slices.ContainsFunc(found, func(f finding.Finding) bool { return f.Code == code }) {
		w.t.Errorf("plan finds %v, want %s", found, code)
	}
	if _, err := w.runPlain(text, false); !strings.Contains(fmt.Sprint(err), want) {
		w.t.Errorf("got %v, want %q", err, want)
	}
}

func TestExpiredOffsetsStopAMonth(t *testing.T) {
	for way, flag := range map[string]func(*Config){
		"--resume-from-sink": func(c *Config) { c.FromSink = true },
		"--start":            func(c *Config) { c.Start = &spec.Start{Kind: spec.StartEarliest} },
	} {
		t.Run(way, func(t *testing.T) {
			w, _ := monthWorld(t)
			text := fmt.Sprintf(monthly, "")
			if _, err := kadm.NewClient(w.client).DeleteGroup(t.Context(), "g.m"); err != nil {
				t.Fatal(err)
			}
			w.putTexts("meters", 0, epoch.Add(time.Second), `{"a":4}`)
			w.putTexts("meters", 0, epoch.AddDate(0, 1, 0), `{"a":8}`)
			w.wantRefusal(text, finding.OffsetsExpired, way)
			log, err := w.runWith(text, flag)
			if got := w.texts("months"); err != nil || len(got) != 1 || !strings.Contains(got[0], `"sum_a":8`) || !strings.Contains(log, "skipped and never written") {
				t.Errorf("got %v, %v; want the next month alone, and a log that names this one:\n%s", got, err, log)
			}
		})
	}
}

func TestCompactedStateTopicIsRefused(t *testing.T) {
	w := newWorld(t, 1, nil)
	w.create("meters", map[string]string{"retention.ms": "172800000"})
	w.create(planner.StateTopic("g.m"), map[string]string{"cleanup.policy": "compact"})
	w.wantRefusal(fmt.Sprintf(monthly, ""), finding.StateTopic, "cleanup.policy=delete")
}

// The new topic has the rest of the month, which is not written as if it were the whole.
func TestMonthOfARecreatedTopicIsSkipped(t *testing.T) {
	w := newWorld(t, 1, map[string]int32{"meters": 1})
	w.putTexts("meters", 0, time.Now(), `{"a":1}`)
	p := w.launch(func(c *Config) { c.Registries = nil }, testkit.Parsed(t, fmt.Sprintf(monthly, "")))
	w.await("its record is committed", func() bool {
		info := w.fake.GroupInfo("g.m")
		return info != nil && info.Commits["meters"][0].Offset == 1
	})
	w.makeAnew("meters")
	w.await("the month is named", func() bool { return p.log.count("skipped and never written") > 0 })
	if err := p.stop(); err != nil {
		t.Error(err)
	}
}

func TestOffsetsSetBackWriteNoWindowTwice(t *testing.T) {
	const text = "pipelines: {m: {source: {topics: [meters], format: json}, window: 1m, rollups: [2m], aggregates: {up: increase(a)}, min_sample_size: 1, sink: {topic: 'up-{size}'}}}"
	w := newWorld(t, 1, map[string]int32{"meters": 1})
	put := func(minutes ...int) {
		for _, m := range minutes {
			w.putTexts("meters", 0, epoch.Truncate(time.Hour).Add(time.Duration(m)*time.Minute), fmt.Sprintf(`{"a":%d}`, m))
		}
	}
	put(0, 1, 2, 3, 4, 5)
	if _, err := w.runPlain(text, true); err != nil {
		t.Fatal(err)
	}
	var back kadm.Offsets
	back.AddOffset("meters", 0, 1, -1)
	if err := kadm.NewClient(w.client).CommitAllOffsets(t.Context(), "g.m", back); err != nil {
		t.Fatal(err)
	}
	put(6, 7)
	log, err := w.runWith(text, func(c *Config) { c.Accept = true })
	if short, long := w.texts("up-1m"), w.texts("up-2m"); err != nil || len(short) != 8 || len(long) != 4 || !strings.Contains(log, "aggrun backfill") {
		t.Errorf("got %d and %d results, %v; want 8 and 4, and a log that points to backfill:\n%s", len(short), len(long), err, log)
	}
}

// State beside topics without offsets is no sign that offsets have expired, if the group has others.
func TestNewTopicsOfAPipelineWithState(t *testing.T) {
	w := newWorld(t, 1, twoTopics())
	w.feedAll(50, sources...)
	counting := func(topics string) *planner.Plan {
		return w.plan(func(p *spec.Pipeline) { p.Operations, p.Sources[0].Topics = []string{"increase"}, []string{topics} })
	}
	add := func(topic string) stream.Partition {
		w.describe(topic)
		w.create(topic, nil)
		w.feed(stream.Partition{Topic: topic}, 50)
		return stream.Partition{Topic: topic}
	}
	p := w.launch(nil, counting("src-*"))
	w.caughtUp(sources...)
	added := add("src-c")
	w.await("the new topic is read or left out", func() bool { return !w.behind(added) || p.state("t").Unusable.Topics > 0 })
	if why := p.state("t").Unusable.Why; p.stop() != nil || why != "" {
		t.Errorf("a topic that appears while the first worker runs: %s", why)
	}
	add("other")
	cfg := w.config("w")
	cfg.UntilEnd = true
	if _, err := Run(t.Context(), cfg, []*planner.Plan{counting("other")}); err != nil {
		t.Errorf("a topic that replaces all others: %v", err)
	}
}
