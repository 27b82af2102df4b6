package audit_test

import (
	"encoding/binary"
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/pipeline/command/audit"
)

// This file has the cases for the results of [:]. Most records of an auditStage have no array, so most windows have null in
// its place, or lack the field if their writer has not met it.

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
	s.Produce(&kgo.Record{Topic: s.Prefix + "in", Timestamp: at, Value: fmt.Appendf(nil, `{"t":%d,"g":"a","x":0,%s}`, at.Unix(), fields)})
}

// deployWaves lets a worker read waves on 2 and 3 December. They come after later records, and so need a long grace.
// The sum of the fourth elements is infinite.
func (s *auditStage) deployWaves(lines ...string) {
	s.addFields(2, `"wave":[1,null,7.25,1e308]`)
	s.addFields(2, `"wave":[2,null,0.5,1e308,null]`)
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

func TestEndToEndAuditKeepsArraysFromBecomingNull(t *testing.T) {
	inEachFormat(t, func(s *auditStage, format string) {
		s.deployWaves()
		differs := "1d 2 a different 24/24"
		if format != "avro" { // Only Avro can hold the infinite sum.
			differs += " values-missing"
		}
		s.set(auditedSource(`fields: ["*[:]"], exclude_fields: ["wave[2]"]`))
		s.wantRepairs(s.finds(fails, "", 7, differs), 0, elementIn(format, "sum_wave_each", 2)+" would become null")
		s.set(auditedSource(`fields: ["*[:]"], exclude_fields: [wave]`))
		s.wantRepairs(s.finds(fails, "", 7, differs), 0, "count_wave_each", " would become null")
	})
}

func TestEndToEndAuditArraysInAnotherFormat(t *testing.T) {
	inEachFormat(t, func(s *auditStage, format string) {
		s.addFields(2, `"wave":[1,null,7.25]`)
		s.deployLate()
		s.falsify("1d", spelled(format, 7.25), spelled(format, 8.25))
		for _, other := range []string{"avro", "json", "influx"} {
			s.set(auditedSink("format: " + other))
			element := "sum_wave_each[2]"
			if format == "influx" || other == "influx" {
				element = "sum_wave_each_2"
			}
			report := s.wantDiffering(element)
			s.wantPhrases(report, "aggrun backfill")
			if got := report.results[0]; audit.ByPath(got.Source)[element] != "7.25" || audit.ByPath(got.Kafka)[element] != "8.25" {
				s.T.Errorf("want 7.25 from the source and 8.25 in Kafka for %s, got %+v", element, got)
			}
		}
	})
}

// In line protocol, the position comes after whatever sink.fields puts behind the field.
func TestEndToEndAuditElementsUnderOtherNames(t *testing.T) {
	deploy := func(s *auditStage) {
		s.addFields(2, `"wave":[1,2]`)
		s.deployLate(auditedSource(`fields: ["wave[:]"]`), auditedSink(`format: influx, fields: "{field}_{operation}"`),
			"operations: [count, sum]")
	}
	playAudits(t, map[string]func(*auditStage){
		"only Kafka has an element": func(s *auditStage) {
			deploy(s)
			s.falsify("1d", "wave_each_sum_1=2", "wave_each_sum_1=2,wave_each_sum_2=99")
			s.wantDiffering("wave_each_sum_2")
			s.wantRepairs(s.finds(fails, "", 7, "1d 2 a different 24/24"), 0, "wave_each_sum_2 would become null")
		},
		"a count of 0 says nothing": func(s *auditStage) {
			deploy(s)
			s.falsify("1d", "wave_each_sum_1=2", "wave_each_sum_1=2,wave_each_count_2=0")
			s.finds(passes, "", 8)
		},
	})
}

func TestEndToEndAuditNullsAfterChangeToLines(t *testing.T) {
	cases := map[string]func(*auditStage){}
	for stored, want := range map[string][]string{
		"null": {"sum_wave_each_0", "sum_wave_each_1"}, "[1,null]": {"sum_wave_each_1"}, "[1]": {"sum_wave_each_1"},
	} {
		cases[strings.Trim(stored, "[]")] = func(s *auditStage) {
			s.addFields(2, `"wave":[1,2]`)
			s.deployLate(auditedSource(`fields: ["wave[:]"]`), auditedSink("format: json"), "operations: [sum]")
			s.falsify("1d", "[1,2]", stored)
			s.set(auditedSink("format: influx"), "operations: [sum, max]") // The stored results cannot have max.
			s.wantDiffering(want...)
		}
	}
	playAudits(t, cases)
}

func TestEndToEndAuditTellsArraysFromOtherLists(t *testing.T) {
	playAudits(t, map[string]func(*auditStage){
		"warnings": func(s *auditStage) {
			position := s.addBad(december(5, 12), `{"g":"a","x"`)
			s.add(6, "a")
			s.deploy(auditedSource("fields: [x]"), auditedSink(`format: json, fields: "{field}"`), "operations: [sum]")
			s.deploy(auditedSource("fields: [x], dismiss: " + position))
			report := s.ask(fails, "")
			s.repair(report, 10)
		},
		"the spec has lost its last array": func(s *auditStage) {
			s.deployWaves(auditedSource(`fields: [x, "wave[:]"]`), auditedSink("format: json"), "operations: [sum]")
			s.set(auditedSource("fields: [x]"))
			s.wantRepairs(s.finds(fails, "", 7, "1d 2 a different 24/24 values-missing"), 0, "sum_wave_each would become null")
		},
	})
}
