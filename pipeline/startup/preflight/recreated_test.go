package preflight_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format/records"
	"github.com/aggrun/aggrun/pipeline/kafka"
	"github.com/aggrun/aggrun/pipeline/startup/preflight"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/twmb/franz-go/pkg/kadm"
)

// The offsets that a group has of a topic say nothing about another topic of the same name. All
// records of the new one are read, also if it has more than were read of the old one by then.
func TestTopicMadeAnew(t *testing.T) {
	w := world.New(t, 1, map[string]int32{"mount": 1})
	w.Put("mount", 0, "", world.Epoch, world.Fields{"value0": 1.0}, world.Fields{"value0": 2.0})
	if sum, err := program.RunAll(w, world.Sums1s, 1, true); err != nil || sum.Aggregated != 2 {
		t.Fatalf("%+v, %v", sum, err)
	}
	admin := kadm.NewClient(w.Client)
	offsets, err := admin.FetchOffsets(t.Context(), "g.p")
	if err != nil {
		t.Fatal(err)
	}
	w.MakeAnew("mount")
	if _, err := admin.CommitOffsets(t.Context(), "g.p", offsets.Offsets()); err != nil { // as a worker does that runs meanwhile
		t.Fatal(err)
	}
	w.Put("mount", 0, "", world.Epoch.Add(time.Minute), world.Fields{"value0": 1.0}, world.Fields{"value0": 2.0}, world.Fields{"value0": 3.0}, world.Fields{"value0": 4.0}, world.Fields{"value0": 5.0})
	if sum, err := program.RunAll(w, world.Sums1s, 1, true); err != nil || sum.Aggregated != 5 {
		t.Errorf("%+v, %v; want 5 aggregated", sum, err)
	}
}

// A topic that was made anew while no worker ran does not hold up the others. The broker has
// removed its offsets, and the results in its sink say where to continue.
func TestOneTopicMadeAnew(t *testing.T) {
	w := world.New(t, 1, map[string]int32{"mount-a": 1, "mount-b": 1})
	text := strings.Replace(world.Sums1s, "source: mount", "source: mount-*", 1)
	for _, topic := range []string{"mount-a", "mount-b"} {
		w.Put(topic, 0, "", world.Epoch, world.Fields{"value0": 1.0}, world.Fields{"value0": 2.0})
	}
	if sum, err := program.RunAll(w, text, 1, true); err != nil || sum.Aggregated != 4 {
		t.Fatalf("%+v, %v", sum, err)
	}
	w.MakeAnew("mount-b")
	for _, topic := range []string{"mount-a", "mount-b"} {
		w.Put(topic, 0, "", world.Epoch.Add(time.Minute), world.Fields{"value0": 1.0}, world.Fields{"value0": 2.0}, world.Fields{"value0": 3.0})
	}
	if sum, err := program.RunAll(w, text, 1, true); err != nil || sum.Aggregated != 6 {
		t.Errorf("%+v, %v; want 6 aggregated", sum, err)
	}
}

// The same holds for a worker that runs while the topic is made anew. It writes no window twice.
func TestTopicMadeAnewWhileRunning(t *testing.T) {
	w := world.New(t, 1, map[string]int32{"mount": 1})
	w.Put("mount", 0, "", world.Epoch, world.Fields{"value0": 1.0}, world.Fields{"value0": 2.0})
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	cfg := program.Config(w, "w")
	cfg.Timing.Discover = 50 * time.Millisecond
	ended := make(chan error, 1)
	go func() {
		_, err := kafka.Run(ctx, cfg, []*planner.Plan{testkit.Parsed(t, world.Sums1s+"    idle: 50ms\n")})
		ended <- err
	}()
	w.Await("a result of the old topic", func() bool { return w.Count("mount-aggregated") == 1 })
	w.MakeAnew("mount")
	w.Put("mount", 0, "", world.Epoch, world.Fields{"value0": 7.0}) // of a window that is written
	w.Put("mount", 0, "", world.Epoch.Add(time.Minute), world.Fields{"value0": 1.0}, world.Fields{"value0": 2.0}, world.Fields{"value0": 3.0})
	w.Await("a result of the new topic", func() bool { return w.Count("mount-aggregated") == 2 })
	cancel()
	if err := <-ended; err != nil {
		t.Error(err)
	}
	w.WantLines("mount-aggregated", `mount {"count":2,"sum_index":null,"sum_stamp":null,"sum_value0":3,"time":0.5}
mount {"count":3,"sum_index":null,"sum_stamp":null,"sum_value0":6,"time":60.5}`)
}

// A deleted topic comes back with a record of a window that is written: after a restart, or with shard: partition.
func TestDeletedTopicComesBack(t *testing.T) {
	for restart, more := range map[bool]string{true: "", false: "    shard: partition\n    group_by: $partition\n"} {
		w := world.New(t, 1, map[string]int32{"mount-a": 1, "mount-b": 1})
		plan := testkit.Parsed(t, strings.Replace(world.Sums1s, "source: mount", "source: mount-*", 1)+"    idle: 50ms\n"+more)
		w.Put("mount-a", 0, "", world.Epoch, world.Fields{"value0": 1.0})
		w.Put("mount-b", 0, "", world.Epoch, world.Fields{"value0": 1.0})
		p := program.Launch(w, nil, plan)
		w.Await("both results", func() bool { return p.State("p").Results == 2 })
		if restart {
			if err := errors.Join(p.Stop(), w.Fake.DeleteTopic("mount-b")); err != nil {
				t.Fatal(err)
			}
			w.Client.PurgeTopicsFromClient("mount-b")
			p = program.Launch(w, nil, plan)
			w.Await("the worker reads", func() bool { return p.Log.Count("partitions assigned") > 0 })
			w.Create("mount-b", nil)
		} else {
			w.MakeAnew("mount-b")
		}
		w.Put("mount-b", 0, "", world.Epoch, world.Fields{"value0": 7.0})
		w.Put("mount-b", 0, "", world.Epoch.Add(time.Minute), world.Fields{"value0": 8.0})
		w.Await("the next result", func() bool { return w.Count("mount-b-aggregated") >= 2 })
		if err, got := p.Stop(), w.Results("mount-b-aggregated"); err != nil || len(got) != 2 || got[0].Sum+got[1].Sum != 9 {
			t.Errorf("restart %v: %v, %v", restart, got, err)
		}
	}
}

func TestLogsThatBeginAfterTheirResults(t *testing.T) {
	play(t, "recreated", func(s *scene) {
		s.minutes("old", 300, 5)
		s.minutes("young", 5)
		s.minutes("trimmed", 6, 5)
		s.DeleteBefore("trimmed", 1)
		s.topic("out")
		empty := result("out", "p", "p", 400, "")
		empty.Value = bytes.Replace(empty.Value, []byte(`"count":1`), []byte(`"count":0`), 1)
		s.produce(empty, withHeader(result("out", "p", "p", 350, ""), records.HeaderBackfill, "1"), result("out", "p", "p", 299, ""))

		find := func(topics string, options ...option) (preflight.Recreated, []string, error) {
			c := s.with(options...)
			plan := c.prepare(reading(topics) + ", sink: out")
			logs := c.brokers.Logs(s.T.Context(), cluster.NewClock()).Decoding(c.schemas.Trial)
			var ids []stream.Partition
			for _, name := range plan.Exact() {
				ids = append(ids, stream.Partition{Topic: name})
			}
			bounds, err := logs.Bounds(ids)
			if err != nil {
				s.T.Fatal(err)
			}
			sizes := []*planner.Plan{plan}
			recreated, err := preflight.FindRecreated(s.T.Context(), c.brokers, sizes, bounds, logs)
			young, youngErr := preflight.FindYoung(s.T.Context(), c.brokers, sizes, plan.Exact(), bounds, logs)
			return recreated, slices.Sorted(maps.Keys(young)), errors.Join(err, youngErr)
		}
		for topics, want := range map[string]string{
			"old":              "map[] []",
			"young":            "map[young:2026-05-31T23:55:00Z] [young]",
			"trimmed":          "map[] []",
			"[old, young]":     "map[] [young]",
			"[trimmed, young]": "map[] [young]",
		} {
			recreated, young, err := find(topics)
			_, doubts := recreated.Doubt()
			if got := fmt.Sprint(moments(recreated.BeginTimes), young); got != want || err != nil || doubts {
				s.T.Errorf("%s: got %s and %v, want %s", topics, got, err, want)
			}
		}
		if _, _, err := find("young", failing("Missing out", errDown)); !errors.Is(err, errDown) {
			s.T.Errorf("brokers that do not answer give %v", err)
		}
		denied, _, err := find("young", failing("Missing out", errDenied))
		if err := errors.Join(err, denied.RequireShorter(time.Minute)); err != nil {
			s.T.Errorf("a sink of the same size is not required, but got %v", err)
		}
		doubt, _ := denied.Doubt()
		s.record("a shorter sink is denied", preflight.Report{Findings: []finding.Finding{doubt}}, denied.RequireShorter(time.Minute+1), []finding.Code{finding.WindowsPartial})
		s.with(fromEarliest, byWorker).check("a first start notes the young topics", reading("[old, young]")+", sink: out")
	})
}
