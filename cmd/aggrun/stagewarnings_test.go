package main

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// These tests check what plan and a worker say about pipelines that read the results of others.

const (
	oneShard   = "window: 10s"
	manyShards = "window: 10s, group_by: $partition, shard: partition"
	sumOfParts = "window: 10s, aggregates: {clicks: sum(n)}"
	readsParts = "topics: MY-parts"

	losesResults = "warning stage-unordered"
	addsVersions = "warning updates-counted"
	misaligned   = "warning stage-misaligned"
)

func firstStage(settings string) string {
	return "parts: {source: {topics: MY-clicks, format: json}, sink: MY-parts, " +
		"aggregates: {n: count(), ended: window_end(), seen: last_time(ms), made: max(ms)}, " + settings + "}"
}

func secondStage(source, settings string) string {
	return "whole: {source: {format: json, " + source + "}, sink: MY-whole, " + settings + "}"
}

func (s *stage) specOf(pipelines ...string) string {
	return s.spec("pipelines: {" + strings.Join(pipelines, ", ") + "}")
}

// wantOfStages compares the severities and codes of plan's findings about stages.
func (s *stage) wantOfStages(want, path string, flags ...string) {
	s.t.Helper()
	var report struct {
		Findings []struct{ Code, Severity, Message string }
	}
	o := s.run(append([]string{"plan", "--format", "json", "-f", path}, flags...)...)
	if json.Unmarshal([]byte(o.stdout), &report) != nil {
		s.t.Fatal(o.stdout, o.stderr)
	}
	related := []string{"updates-counted", "limit-tightened", "invalid-spec", "source-timestamps", "sink-timestamps"}
	var got []string
	for _, f := range report.Findings {
		if strings.HasPrefix(f.Code, "stage-") || slices.Contains(related, f.Code) {
			got = append(got, f.Severity+" "+f.Code)
			s.t.Log(f.Message)
		}
	}
	if strings.Join(slices.Compact(got), ", ") != want {
		s.t.Errorf("got %q, want %q", got, want)
	}
}

// putClicks writes a click into each of the windows [from, to) of 10 s after a time.
func (s *stage) putClicks(partition int32, began time.Time, from, to int) {
	var clicks []*kgo.Record
	for i := from; i < to; i++ {
		at := began.Add(time.Duration(10*i+2) * time.Second)
		clicks = append(clicks, &kgo.Record{Topic: s.Prefix + "clicks", Partition: partition, Timestamp: at, Value: []byte(`{"ms":1}`)})
	}
	s.produce(clicks...)
}

// runFirstStage writes the results of some clicks.
func (s *stage) runFirstStage(pipeline string) {
	s.CreateTopic(s.t, "clicks", 2)
	began := time.Now().Add(-time.Hour).Truncate(time.Minute)
	s.putClicks(0, began, 0, 5)
	s.putClicks(1, began, 0, 5)
	s.must("run", "--until-end", "--close-open", "-f", s.specOf(pipeline))
}

func TestStageWarningsOffline(t *testing.T) {
	s := newStage(t)
	f := func(want, first, source, second string) {
		t.Helper()
		s.wantOfStages(want, s.specOf(firstStage(first), secondStage(source, second)), "--offline")
	}
	const (
		sessions  = "window: {session: 1m}, group_by: user"
		spans     = "window: {from: {topic: MY-shifts, format: json}, start: a, end: b}"
		longGrace = "window: {size: 10s, grace: 2m}, aggregates: {clicks: sum(n)}"
		tinyGrace = "window: {size: 10s, grace: 1s}, aggregates: {clicks: sum(n)}"
		inSession = "window: {session: 1m, grace: 1s}, aggregates: {clicks: sum(n)}"
		withOther = "topics: [MY-parts, MY-other]"
		updates   = "topics: MY-parts-updates"
		partial   = "window: 10s, updates: {every: 1s}"
		revised   = "window: 10s, updates: {every: 1s, revise: 1h}"
	)
	f("", manyShards, readsParts, sumOfParts)
	f("", manyShards, withOther, sumOfParts)
	f(losesResults, manyShards, readsParts+", time: time", sumOfParts)
	f("", oneShard, readsParts+", time: time", sumOfParts)
	f("", oneShard, readsParts+", time: ended", sumOfParts)
	f("", oneShard, readsParts+", time: at, derive: {at: time - window_size / 2}", sumOfParts)
	f(losesResults, oneShard, readsParts+", time: made", longGrace)
	f(losesResults, oneShard+", group_by: user", readsParts+", time: seen", inSession)
	f(losesResults+", "+misaligned, "window: 1m, group_by: user", readsParts+", time: seen", tinyGrace)
	f(misaligned, "window: 1m, group_by: user", readsParts+", time: seen", sumOfParts)
	f(misaligned, "window: 1m, group_by: user", readsParts+", time: seen", longGrace)
	f("", "window: 5s, group_by: user", readsParts+", time: seen", sumOfParts)
	f(losesResults, oneShard, withOther+", time: time", sumOfParts)
	f("", oneShard, withOther+", time: time", sumOfParts+", idle: 'off'")
	f(losesResults, sessions, readsParts, sumOfParts)
	f("", sessions, readsParts+", time: window_end", sumOfParts)
	f(losesResults, spans, readsParts, sumOfParts)
	f("", spans, readsParts+", time: ended", sumOfParts)
	f(losesResults, manyShards, readsParts, inSession)
	f("", oneShard, readsParts, inSession)

	f(addsVersions, partial, updates, sumOfParts)
	f(addsVersions, partial, updates, "window: 1m, operations: [mean, max]")
	f("", partial, updates, "window: 1m, aggregates: {most: max(n)}")
	f("", partial, readsParts, sumOfParts)
	f("", revised, updates+`, where: 'window_status == "final"'`, sumOfParts)
	f("", partial, updates+`, where: 'window_status != "partial"'`, sumOfParts)
	f(addsVersions, revised, updates+`, where: 'window_status != "partial"'`, sumOfParts)
	f(losesResults, manyShards+", updates: {every: 1s}", updates+`, where: 'window_status == "final"'`, sumOfParts)

	f("note stage-grace", manyShards, readsParts, longGrace)
	f("", manyShards, withOther, longGrace)
	f("", "window: 1h", readsParts, "window: {size: 1d, grace: 2m}, operations: max")
	f("note stage-idle-off", manyShards, readsParts, sumOfParts+", idle: 'off'")
	f("note stage-idle-off", manyShards+", idle: 'off'", readsParts, sumOfParts)
	f("", oneShard, readsParts, sumOfParts+", idle: 'off'")

	// Neither the recipe of earlier releases nor the shortening or removal of its grace fails --strict.
	released := s.specOf(firstStage(manyShards), secondStage(readsParts, longGrace))
	s.must("plan", "--offline", "--strict", "-f", released)
	s.wantOfStages("note limit-tightened", s.specOf(firstStage(manyShards), secondStage(readsParts, tinyGrace)), "--offline", "--base", released)
	s.must("plan", "--offline", "--strict", "-f", s.specOf(firstStage(manyShards), secondStage(readsParts, sumOfParts)), "--base", released)

	// A change to the first stage alone can bring the warning.
	timed := secondStage(readsParts+", time: time", sumOfParts)
	lossy := s.specOf(firstStage(manyShards), timed)
	s.wantOfStages(losesResults, lossy, "--offline", "--base", s.specOf(firstStage(oneShard), timed))
	s.wantOfStages("note stage-unordered", lossy, "--offline", "--base", s.specOf(firstStage(manyShards+", idle: 5s"), timed))
}

func TestEndToEndStagesInSeparateSpecs(t *testing.T) {
	for name, c := range map[string]struct{ first, source, want string }{
		"shards":    {manyShards, readsParts, losesResults},
		"one shard": {oneShard, readsParts, ""},
		"merged":    {oneShard, "topics: [MY-parts, MY-clicks]", losesResults},
		"updates":   {oneShard + ", updates: {every: 1s}", "topics: MY-parts-updates", addsVersions},
	} {
		t.Run(name, func(t *testing.T) {
			s := newStage(t)
			s.runFirstStage(firstStage(c.first))
			path := s.specOf(secondStage(c.source, sumOfParts))
			s.wantOfStages(c.want, path)
			log := s.must("run", "--until-end", "-f", path).stderr
			if !strings.Contains(log, strings.TrimPrefix(c.want, "warning ")) {
				t.Errorf("the log lacks %s:\n%s", c.want, log)
			}
		})
	}
}

func TestEndToEndStageReadsUpdatesInAvro(t *testing.T) {
	s := newStage(t)
	s.runFirstStage(strings.Replace(firstStage(oneShard+", updates: {every: 1s}"), "MY-parts", "{topic: MY-parts, format: avro}", 1))
	s.wantOfStages(addsVersions, s.specOf("whole: {source: {topics: MY-parts-updates, registry: sink}, "+sumOfParts+"}"))
}

func TestEndToEndStageWarningsOfTheCluster(t *testing.T) {
	s := newStage(t)
	second := secondStage(readsParts, sumOfParts)
	path := s.specOf(firstStage(manyShards), second)
	s.wantOfStages("", path)
	s.runFirstStage(firstStage(manyShards))
	s.wantOfStages("", path)
	s.wantOfStages("warning stage-not-followed", path, "--group", s.Prefix+"other")
	s.wantOfStages(losesResults, s.specOf(second), "--base", path)

	s.produce(&kgo.Record{Topic: s.Prefix + "parts", Value: []byte(`{"n":1}`)})
	s.wantOfStages(losesResults, path)
}

func TestEndToEndStageIgnoresAFormerWriter(t *testing.T) {
	s := newStage(t)
	sink := s.CreateTopic(t, "parts", 1)
	s.produce(&kgo.Record{Topic: sink, Timestamp: time.Now().Add(-2 * time.Hour), Value: []byte(`{"n":1}`)})
	s.runFirstStage(firstStage(manyShards))
	s.wantOfStages("", s.specOf(firstStage(manyShards), secondStage(readsParts, sumOfParts)))
}

// The usual advice for such a source, to set source.time, would keep the second stage from following the first.
func TestEndToEndStageReadsReplacedTimestamps(t *testing.T) {
	s := newStage(t)
	s.CreateTopicWith(t, "parts", 1, map[string]string{"message.timestamp.type": "LogAppendTime"})
	s.wantOfStages("warning sink-timestamps", s.specOf(firstStage(manyShards), secondStage(readsParts, sumOfParts)))
}

func TestEndToEndStagesInACycle(t *testing.T) {
	s := newStage(t)
	s.CreateTopic(t, "a", 1)
	s.CreateTopic(t, "b", 1)
	const pipeline = "%s: {source: {topics: MY-%s, format: json}, window: 10s, aggregates: {n: sum(n)}, sink: MY-%[1]s}"
	path := s.specOf(fmt.Sprintf(pipeline, "a", "b"), fmt.Sprintf(pipeline, "b", "a"))
	s.wantOfStages(losesResults, path, "--offline")
	log := s.must("run", "--until-end", "-f", path).stderr
	if strings.Count(log, "depend on each other's results") != 2 {
		t.Errorf("want one warning for each pipeline:\n%s", log)
	}
}
