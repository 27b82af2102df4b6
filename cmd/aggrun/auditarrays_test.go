package main

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/pipeline/broker/embedded/testcluster"
)

// This file tests how the commands write and print the results of [:]. Most records of an auditStage have no array, so
// most windows have null in its place, or lack the field if their writer has not met it.

// inEachFormat runs a case for each format of a sink.
func inEachFormat(t *testing.T, play func(s *auditStage, format string)) {
	cases := map[string]func(*auditStage){}
	for _, format := range []string{"avro", "json", "influx"} {
		cases[format] = func(s *auditStage) {
			s.set(auditedSource(`fields: ["*[:]"]`), auditedSink("format: "+format), "operations: [count, sum, max]", "min_sample_size: 1")
			play(s, format)
		}
	}
	playAudits(t, cases)
}

// addFields writes a record of group a at 12:30 that adds nothing to the total.
func (s *auditStage) addFields(day int, fields string) {
	at := december(day, 12).Add(30 * time.Minute)
	s.produce(&kgo.Record{Topic: s.Prefix + "in", Timestamp: at, Value: fmt.Appendf(nil, `{"t":%d,"g":"a","x":0,%s}`, at.Unix(), fields)})
}

// deployWaves lets a worker read waves on 2 and 3 December. They come after later records, and so need a long grace.
// The sum of the fourth elements is huge, but finite, so that no format gives it a warning.
func (s *auditStage) deployWaves(lines ...string) {
	s.addFields(2, `"wave":[1,null,7.25,1e308]`)
	s.addFields(2, `"wave":[2,null,0.5,0,null]`)
	s.addFields(3, `"wave":[],"other":[null]`)
	s.deployLate(lines...)
}

// deployLate is like deploy, but counts the records that were added after those of the stage.
func (s *auditStage) deployLate(lines ...string) {
	s.add(9, "b")
	s.deploy(append(lines, "window: {size: 1d, grace: 4d}")...)
}

// spelled returns a number as a format writes it.
func spelled(format string, x float64) string {
	if format == "avro" {
		return string(binary.LittleEndian.AppendUint64(nil, math.Float64bits(x)))
	}
	return fmt.Sprint(x)
}

// elementIn returns what an audit calls an element in a format.
func elementIn(format, array string, position int) string {
	if format == "influx" {
		return fmt.Sprintf("%s_%d", array, position)
	}
	return fmt.Sprintf("%s[%d]", array, position)
}

func (s *auditStage) wantDiffering(want ...string) {
	s.t.Helper()
	_, findings := s.reportOf(2, "")
	var finding struct{ Fields []string }
	if len(findings) != 1 || json.Unmarshal([]byte(findings[0]), &finding) != nil || !slices.Equal(finding.Fields, want) {
		s.t.Fatalf("want one result that differs in %q, got %.2000q", want, findings)
	}
}

// wantLatest looks for an array in the latest versions of the results in a topic, as tail prints them.
func (s *auditStage) wantLatest(topic, format, array, flattened string) {
	s.t.Helper()
	if format == "influx" {
		array = flattened
	}
	s.wantPrinted(s.must("tail", s.Prefix+topic, "--since", "earliest", "--latest", "--format", "json"), array)
}

func TestEndToEndAuditFindsOneWrongElement(t *testing.T) {
	inEachFormat(t, func(s *auditStage, format string) {
		s.deployWaves()
		s.finds(0, "", 8)
		s.finds(0, "--from 2025-12-04", 2) // Only the worker has met the arrays.
		s.falsify("1d", spelled(format, 7.75), spelled(format, 7.750000000000001))
		s.finds(0, "", 8)

		s.falsify("1d", spelled(format, 7.750000000000001), spelled(format, 8.75))
		element := elementIn(format, "sum_wave_each", 2)
		s.wantDiffering(element)
		s.says(2, "", "7 equal, 1 different", element+": 7.75 from the source, 8.75 in Kafka\n")
		s.wantPrinted(s.run("explain", "-f", s.path(), "--at", "2025-12-02", "--for", "g=a"), "The published result differs in "+element+".")
		s.repair(s.finds(2, "", 7, "1d 2 a different 24/24"), 8)
		s.wantLatest("1d", format, `"sum_wave_each":[3,null,7.75,`, `"sum_wave_each_0":3,"sum_wave_each_2":7.75,`)
	})
}

func TestEndToEndAuditLateArrays(t *testing.T) {
	inEachFormat(t, func(s *auditStage, format string) {
		s.deployWaves()
		s.addFields(2, `"wave":[0,0,0,0,0,6],"unseen":[1]`)
		s.says(2, "", "7 equal, 1 different", "count: 27 from the source, 26 in Kafka")
		s.repair(s.finds(2, "", 7, "1d 2 a different 24/24"), 8)
		s.wantLatest("1d", format, `"max_wave_each":[2,0,7.25,1e+308,0,6]`, `"max_wave_each_5":6`)
	})
}

// Three operations of 24,000 elements fit in Avro and JSON. Line protocol has room for one of them.
func TestEndToEndAuditLongArrays(t *testing.T) {
	inEachFormat(t, func(s *auditStage, format string) {
		s.addFields(2, `"wave":[`+strings.Repeat("1,", 23_999)+`1]`)
		s.deployLate()
		var flags string
		var warned []string
		if format == "influx" {
			s.says(2, "", "8 equal", "--allow values-missing")
			flags = "--allow values-missing"
			warned = []string{"1d 2 a equal 24/24 values-missing"}
		}
		s.finds(0, flags, 8, warned...)

		s.addFields(2, `"wave":[`+strings.Repeat("2,", 23_999)+`2]`)
		o := s.ask(2, flags)
		s.wantPrinted(o, elementIn(format, "count_wave_each", 0)+": 2 from the source, 1 in Kafka", "997 more")
		if len(o.stdout) > 2000 {
			s.t.Errorf("the report has %d bytes", len(o.stdout))
		}
		report, _ := s.reportOf(2, flags)
		s.repair(report, 8, warned...)
	})
}

func TestEndToEndOverwriteComparesArrays(t *testing.T) {
	inEachFormat(t, func(s *auditStage, format string) {
		wantWritten := func(want int, flags ...string) {
			s.t.Helper()
			before := len(s.records(s.Prefix + "1d"))
			s.must(append([]string{"backfill", "-f", s.path(), "--from", "2025-12-01", "--to", "2025-12-05"}, flags...)...)
			if got := len(s.records(s.Prefix+"1d")) - before; got != want {
				s.t.Fatalf("backfill %v writes %d results, want %d", flags, got, want)
			}
		}
		s.deployWaves()
		wantWritten(0, "--only-missing")
		wantWritten(0, "--overwrite")
		s.repeatAll("1d")
		wantWritten(8, "--overwrite")
		wantWritten(0, "--overwrite")
		wantWritten(0, "--overwrite", "--from", "2025-12-04") // This run does not meet the arrays.
		s.falsify("1d", spelled(format, 7.75), spelled(format, 8.75))
		wantWritten(1, "--overwrite")
		wantWritten(0, "--overwrite")
		s.finds(0, "", 8)
		s.removeBefore("1d", -1)
		s.must("backfill", "-f", s.path(), "--from", "2025-12-01", "--to", "2025-12-05", "--only-missing")
		s.finds(0, fourDays, 8)
		s.wantLatest("1d", format, `"sum_wave_each":[3,null,7.75,`, `"sum_wave_each_2":7.75,`)
	})
}

func TestEndToEndRevisionsOfArrays(t *testing.T) {
	inEachFormat(t, func(s *auditStage, format string) {
		s.deployWaves(revisingForEver)
		before := len(s.records(s.Prefix + "1d-updates"))
		s.addFields(2, `"wave":[0,0,0,0,0,6]`)
		s.deploy()
		s.deploy()
		if revisions := len(s.records(s.Prefix+"1d-updates")) - before; revisions != 1 {
			s.t.Errorf("one late record has caused %d revisions", revisions)
		}
		s.wantLatest("1d-updates", format, `"max_wave_each":[2,0,7.25,1e+308,0,6]`, `"max_wave_each_5":6`)
		s.finds(0, "", 8)

		s.falsify("1d-updates", spelled(format, 7.75), spelled(format, 8.75))
		s.wantDiffering(elementIn(format, "sum_wave_each", 2))
		s.repair(s.finds(2, "", 7, "1d 2 a different 24/24"), 8)
	})
}

func TestEndToEndPartialResultsOfArrays(t *testing.T) {
	inEachFormat(t, func(s *auditStage, format string) {
		s.deploy("updates: {every: 1s}")
		worker := s.start("run", "-f", s.path())
		defer worker.end()
		awaitPartial := func(array, flattened string) {
			if format == "influx" {
				array = flattened
			}
			testcluster.Eventually(s.t, func() bool {
				printed := s.must("tail", s.Prefix+"1d-updates", "--since", "earliest", "--latest", "--format", "json").stdout
				return strings.Contains(printed, array)
			})
		}
		s.addFields(5, `"wave":[1,null,2]`)
		awaitPartial(`"sum_wave_each":[1,null,2]`, `"sum_wave_each_0":1,"sum_wave_each_2":2,`)
		s.addFields(5, `"wave":[3,null,4,5]`)
		awaitPartial(`"sum_wave_each":[4,null,6,5]`, `"sum_wave_each_0":4,"sum_wave_each_2":6,"sum_wave_each_3":5,`)
	})
}

func TestEndToEndSecondStageReadsArrays(t *testing.T) {
	inEachFormat(t, func(s *auditStage, format string) {
		source := `format: ` + format + `, fields: ["max_*[:]", "sum_wave_each[:]", "sum_wave_each[2]"]`
		most := `max(count_wave_each[*])`
		want := []string{`"min_max_wave_each_each":[2,null,7.25,1e+308,null]`, `"min_sum_wave_each_each":[3,null,7.75,`}
		if format == "avro" {
			source += ", registry: sink"
		}
		if format == "influx" {
			source = `format: influx, fields: ["max_wave_each_*", sum_wave_each_2]`
			most = "max(count_wave_each_0)"
			want = []string{`"min_max_wave_each_0":2`, `"min_max_wave_each_2":7.25`}
		}
		s.deployWaves()
		s.others = "  MY-all: {source: {topics: MY-1d, " + source + "}, window: 1d, operations: [min], min_sample_size: 1, " +
			"aggregates: {most: '" + most + "'}, sink: {topic: MY-all, format: json, config: {retention.ms: -1}}}"
		if o := s.run("plan", "-f", s.path()); strings.Contains(o.stdout, "[field-") {
			s.t.Errorf("plan objects to a field:\n%s", o.stdout)
		}
		if o := s.must("run", "--until-end", "-f", s.path()); strings.Contains(o.stderr, "field-in-use") {
			s.t.Errorf("the worker objects to a field:\n%s", o.stderr)
		}
		results := s.must("tail", s.Prefix+"all", "--since", "earliest", "--latest", "--format", "json")
		s.wantPrinted(results, append(want, `"min_sum_wave_each_2":7.75`, `"most":2`)...)
		s.ask(0, "")
	})
}

func TestEndToEndPlanReportsRemovedArray(t *testing.T) {
	playAudits(t, map[string]func(*auditStage){
		"json": func(s *auditStage) {
			s.others = `  MY-all: {source: {topics: MY-1d, format: json, fields: ["max_wave_each[:]"]}, window: 1d, operations: [min], ` +
				`aggregates: {most: "max(max_wave_each[2])"}, sink: {topic: MY-all, config: {retention.ms: -1}}}`
			s.deployWaves(auditedSource(`fields: [x, "wave[:]"]`), "operations: [max]")
			base := s.path()
			s.set(auditedSource("fields: [x]"))
			o := s.run("plan", "-f", s.path(), "--base", base)
			if !strings.Contains(o.stdout, "no longer writes max_wave_each, which") || strings.Count(o.stdout, "[field-in-use]") != 1 {
				s.t.Errorf("want one finding about the array:\n%s%s", o.stdout, o.stderr)
			}
		},
	})
}
