package preflight_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/kafka"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/aggrun/aggrun/spec"
	"github.com/twmb/franz-go/pkg/kadm"
)

// wantRefusal checks that a start is refused, and that plan has a finding for that.
func wantRefusal(w *world.World, text string, code finding.Code, want string) {
	w.T.Helper()
	if found := program.Inspect(w, text).Findings; !slices.ContainsFunc(found, func(f finding.Finding) bool { return f.Code == code }) {
		w.T.Errorf("plan finds %v, want %s", found, code)
	}
	if _, err := program.RunPlain(w, text, false); !strings.Contains(fmt.Sprint(err), want) {
		w.T.Errorf("got %v, want %q", err, want)
	}
}

func TestExpiredOffsetsStopAMonth(t *testing.T) {
	for way, flag := range map[string]func(*kafka.Config){
		"--resume-from-sink": func(c *kafka.Config) { c.FromSink = true },
		"--start":            func(c *kafka.Config) { c.Start = &spec.Start{Kind: spec.StartEarliest} },
	} {
		t.Run(way, func(t *testing.T) {
			w, _ := program.MonthWorld(t)
			text := fmt.Sprintf(world.Monthly, "")
			if _, err := kadm.NewClient(w.Client).DeleteGroup(t.Context(), "g.m"); err != nil {
				t.Fatal(err)
			}
			w.PutTexts("meters", 0, world.Epoch.Add(time.Second), `{"a":4}`)
			w.PutTexts("meters", 0, world.Epoch.AddDate(0, 1, 0), `{"a":8}`)
			wantRefusal(w, text, finding.OffsetsExpired, way)
			log, err := program.RunWith(w, text, flag)
			if got := w.Texts("months"); err != nil || len(got) != 1 || !strings.Contains(got[0], `"sum_a":8`) || !strings.Contains(log, "skipped and never written") {
				t.Errorf("got %v, %v; want the next month alone, and a log that names this one:\n%s", got, err, log)
			}
		})
	}
}

func TestCompactedStateTopicIsRefused(t *testing.T) {
	w := world.New(t, 1, nil)
	w.Create("meters", map[string]string{"retention.ms": "172800000"})
	w.Create(planner.StateTopic("g.m"), map[string]string{"cleanup.policy": "compact"})
	wantRefusal(w, fmt.Sprintf(world.Monthly, ""), finding.StateTopic, "cleanup.policy=delete")
}

// The new topic has the rest of the month, which is not written as if it were the whole.
func TestMonthOfARecreatedTopicIsSkipped(t *testing.T) {
	w := world.New(t, 1, map[string]int32{"meters": 1})
	w.PutTexts("meters", 0, time.Now(), `{"a":1}`)
	p := program.Launch(w, func(c *kafka.Config) { c.Registries = nil }, testkit.Parsed(t, fmt.Sprintf(world.Monthly, "")))
	w.Await("its record is committed", func() bool {
		info := w.Fake.GroupInfo("g.m")
		return info != nil && info.Commits["meters"][0].Offset == 1
	})
	w.MakeAnew("meters")
	w.Await("the month is named", func() bool { return p.Log.Count("skipped and never written") > 0 })
	if err := p.Stop(); err != nil {
		t.Error(err)
	}
}

func TestOffsetsSetBackWriteNoWindowTwice(t *testing.T) {
	const text = "pipelines: {m: {source: {topics: [meters], format: json}, window: 1m, rollups: [2m], aggregates: {up: increase(a)}, min_sample_size: 1, sink: {topic: 'up-{size}'}}}"
	w := world.New(t, 1, map[string]int32{"meters": 1})
	put := func(minutes ...int) {
		for _, m := range minutes {
			w.PutTexts("meters", 0, world.Epoch.Truncate(time.Hour).Add(time.Duration(m)*time.Minute), fmt.Sprintf(`{"a":%d}`, m))
		}
	}
	put(0, 1, 2, 3, 4, 5)
	if _, err := program.RunPlain(w, text, true); err != nil {
		t.Fatal(err)
	}
	var back kadm.Offsets
	back.AddOffset("meters", 0, 1, -1)
	if err := kadm.NewClient(w.Client).CommitAllOffsets(t.Context(), "g.m", back); err != nil {
		t.Fatal(err)
	}
	put(6, 7)
	log, err := program.RunWith(w, text, func(c *kafka.Config) { c.Accept = true })
	if short, long := w.Texts("up-1m"), w.Texts("up-2m"); err != nil || len(short) != 8 || len(long) != 4 || !strings.Contains(log, "aggrun backfill") {
		t.Errorf("got %d and %d results, %v; want 8 and 4, and a log that points to backfill:\n%s", len(short), len(long), err, log)
	}
}

// State beside topics without offsets is no sign that offsets have expired, if the group has others.
func TestNewTopicsOfAPipelineWithState(t *testing.T) {
	w := world.New(t, 1, world.FedTopics())
	w.FeedAll(50, world.Sources...)
	counting := func(topics string) *planner.Plan {
		return w.Plan(func(p *spec.Pipeline) { p.Operations, p.Sources[0].Topics = []string{"increase"}, []string{topics} })
	}
	add := func(topic string) stream.Partition {
		w.Describe(topic)
		w.Create(topic, nil)
		w.Feed(stream.Partition{Topic: topic}, 50)
		return stream.Partition{Topic: topic}
	}
	p := program.Launch(w, nil, counting("src-*"))
	w.CaughtUp(world.Sources...)
	added := add("src-c")
	w.Await("the new topic is read or left out", func() bool { return !w.Behind(added) || p.State("t").Unusable.Topics > 0 })
	if why := p.State("t").Unusable.Why; p.Stop() != nil || why != "" {
		t.Errorf("a topic that appears while the first worker runs: %s", why)
	}
	add("other")
	cfg := program.Config(w, "w")
	cfg.UntilEnd = true
	if _, err := kafka.Run(t.Context(), cfg, []*planner.Plan{counting("other")}); err != nil {
		t.Errorf("a topic that replaces all others: %v", err)
	}
}
