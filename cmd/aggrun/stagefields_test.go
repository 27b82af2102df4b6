package main

import (
	"regexp"
	"strings"
	"testing"
)

// These tests check what plan and a worker say about the field names and the windows of a second stage, once the
// cluster is involved. The scripts stage-fields and stage-windows have the cases that follow from the specs alone.

const misspeltSum = "window: 10s, aggregates: {clicks: sum(endde)}"

func TestEndToEndPlanReportsUnwrittenFieldOnce(t *testing.T) {
	s := newStage(t)
	wrong := s.specOf(firstStage(oneShard), secondStage(readsParts, misspeltSum))
	right := s.specOf(firstStage(oneShard), secondStage(readsParts, sumOfParts))
	s.runFirstStage(firstStage(oneShard))

	report := s.run("plan", "-f", wrong).stdout
	want := "error[field-in-use]: Pipeline whole reads endde, which parts does not write (did you mean ended?)"
	if !strings.Contains(report, want) || strings.Count(report, "error[")+strings.Count(report, "warning[") != 1 {
		t.Errorf("want only %s:\n%s", want, report)
	}
	s.must("plan", "--strict", "--allow", "field-in-use", "-f", wrong)
	s.must("plan", "--strict", "-f", right)

	log := s.must("run", "--until-end", "-f", wrong).stderr
	if !strings.Contains(log, "field-in-use") || strings.Contains(log, "field-not-seen") {
		t.Errorf("want field-in-use in place of field-not-seen:\n%s", log)
	}
	if log := s.must("run", "--until-end", "-f", right).stderr; strings.Contains(log, "field-in-use") {
		t.Errorf("the right name is reported:\n%s", log)
	}
}

// A worker refuses a field that no Avro schema has, so allowing field-in-use must not make the plan pass.
func TestEndToEndPlanKeepsRefusalOfUnwrittenField(t *testing.T) {
	s := newStage(t)
	first := strings.Replace(firstStage(oneShard), "MY-parts", "{topic: MY-parts, format: avro}", 1)
	s.runFirstStage(first)
	path := s.specOf(first, "whole: {source: {topics: MY-parts, registry: sink}, "+misspeltSum+"}")
	report := s.run("plan", "-f", path).stdout
	if !strings.Contains(report, "error[field-missing]") || strings.Contains(report, "field-in-use") {
		t.Errorf("want field-missing alone:\n%s", report)
	}
}

func TestEndToEndPlanWarnsOfResizedStage(t *testing.T) {
	s := newStage(t)
	s.runFirstStage(firstStage(oneShard))
	sums := secondStage(readsParts, "window: 1m, aggregates: {clicks: sum(n)}")
	maxima := secondStage(readsParts, "window: 1m, aggregates: {most: max(n)}")
	s.wantOfStages("warning stage-resized", s.specOf(firstStage("window: 20s"), sums))
	shifted := firstStage("window: {size: 10s, offset: 5s}")
	s.wantOfStages(misaligned+", warning stage-resized", s.specOf(sums, shifted))
	s.wantOfStages("", s.specOf(firstStage("window: 20s"), maxima))
	s.wantOfStages("", s.specOf(firstStage("window: {size: 10s, empty: true}"), sums))
}

func TestEndToEndPlanListsSinksOfSecondStages(t *testing.T) {
	s := newStage(t)
	s.CreateTopic(t, "clicks", 1)
	path := s.specOf(firstStage(oneShard), secondStage(readsParts, sumOfParts))
	creates := func(report, sink string) bool {
		return regexp.MustCompile(`creates .*topic \S+-` + sink + `\b`).MatchString(report)
	}
	if report := s.must("plan", "-f", path).stdout; !creates(report, "parts") || !creates(report, "whole") {
		t.Errorf("want the sinks of both stages:\n%s", report)
	}
	if report := s.must("plan", "-f", path, "--only", "whole").stdout; creates(report, "parts") || !creates(report, "whole") {
		t.Errorf("want only the sink of the second stage:\n%s", report)
	}
	s.CreateTopic(t, "whole", 1)
	if report := s.run("plan", "-f", path).stdout; !creates(report, "parts") || creates(report, "whole") {
		t.Errorf("want only the sink that is missing:\n%s", report)
	}
}
