package main

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/internal/report/advice"
	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/tools/testsize"
)

// This file follows the advice of findings: it must end the finding, and bring no other.

// adviceCase is a pipeline that has a finding with advice.
type adviceCase struct {
	code     finding.Code
	settings string // of the pipeline p, in YAML
	says     string // a part of the message, if the spec is in YAML
	others   string // further pipelines
	base     string // the pipelines of --base
	env      map[string]string
}

const (
	maxima     = ", window: 1s, operations: max"
	ofMast     = "source: {topics: MY-mast, format: json, "
	ofMeters   = "source: {topics: MY-meters, format: json}, window: 1m, aggregates: {used: increase(kwh)}"
	ofSpans    = "source: MY-lift, operations: max, window: {start: began, end: ended, from: {format: json, topic: "
	ofDevices  = "source: {topics: MY-devices, format: json, time: "
	counted    = ofDevices + "polled}, window: 5m, aggregates: "
	meterVolts = "source: MY-dome, sink: MY-volts" + maxima

	ofParts     = "source: {topics: MY-parts, format: json, "
	byPartition = ofMast + "}, sink: MY-parts, group_by: $partition, shard: partition" + maxima
)

var adviceCases = []adviceCase{
	{code: finding.InvalidSpec, settings: "source: MY-lift, window.grace: 34s" + maxima, says: "window: {size: 1s, grace: 34s}` in the pipeline"},
	{code: finding.InvalidSpec, settings: ofMast + "time: {field: at, unit: ms}}, time.timezone: UTC" + maxima, says: "timezone: UTC` in source.time"},
	{code: finding.InvalidSpec, settings: "source: MY-lift, group_by: $partition, partitioner: crc32" + maxima},
	{code: finding.InvalidSpec, settings: ofMast + "}, sink: {namespace: org.example}" + maxima},
	{code: finding.InvalidSpec, settings: "source: {topics: MY-lift, derive: {name: state}}, group_by: name, sink: {name: '{name}'}" + maxima},
	{code: finding.RegistryMissing, settings: "source: MY-mast" + maxima, env: map[string]string{"AGGRUN_SOURCE_REGISTRY": "", "AGGRUN_SINK_REGISTRY": ""}, says: "source has no format"},
	{code: finding.TopicMissing, settings: "source: MY-lfit" + maxima, says: "did you mean"},
	{code: finding.TopicMissing, settings: "source: {topics: [MY-lift, MY-dime]}" + maxima, says: "did you mean"},
	{code: finding.WrongFormat, settings: "sources: [MY-lift, MY-mast]" + maxima, says: "in place of sources[1]"},
	{code: finding.WrongFormat, settings: "source: {topics: MY-lift, format: json}" + maxima},
	{code: finding.FormatDoubtful, settings: "source: {topics: MY-lines, format: {type: protobuf, schema: 'SCHEMA'}}, sink: {config: {retention.ms: -1}}, window: 1s, aggregates: {n: count()}"},
	{code: finding.StageUnordered, settings: ofParts + "time: time}" + maxima, others: "parts: {" + byPartition + "}"},
	{code: finding.StageUnordered, settings: ofParts + "}" + maxima, others: "parts: {" + ofMast + "}, sink: MY-parts, window: {session: 1m}, operations: max}"},
	{code: finding.StageGrace, settings: ofParts + "}, window: {size: 1s, grace: 2m}, operations: max", others: "parts: {" + byPartition + "}"},
	{code: finding.WrongRegistry, settings: "source: MY-lift-aggregated" + maxima, others: "lift: {source: MY-lift" + maxima + "}"},
	{code: finding.FieldInUse, settings: ofParts + "where: site == berlin}" + maxima, says: "needs quotes", others: "parts: {" + ofMast + "}, sink: MY-parts, group_by: site" + maxima + "}"},
	{code: finding.FieldMissing, settings: "source: {topics: MY-lift, where: state == tracking && temp > 1}" + maxima, says: `where: 'state == "tracking" && temp > 1'`},
	{code: finding.FieldMissing, settings: "source: {topics: MY-grown, fields: [x, text], derive: {y: x + 1}}" + maxima, says: "text_number: number(text)` in source.derive"},
	{code: finding.FieldNotSeen, settings: "source: {topics: MY-meters, format: json}, window: 1s, aggregates: {n: count_if(site != berlin)}", says: "needs quotes"},
	{code: finding.DefaultsIgnored, settings: "source: {topics: MY-grown, fields: x}, group_by: site" + maxima},
	{code: finding.DefaultsIgnored, settings: `source: {topics: MY-grown, fields: x, where: 'site != "b" || x > 0'}` + maxima},
	{code: finding.NumbersNotAggregated, settings: "source: {topics: MY-plugs, format: json, fields: ['plug.*']}" + maxima, says: "number(plug.power_w)"},
	{code: finding.WrongTimeUnit, settings: ofMast + "time: at}" + maxima, says: "time: {field: at, unit: ms}` in the source"},
	{code: finding.WrongTimeUnit, settings: "source: {topics: MY-meters, format: json, time: day}, window: 1s, aggregates: {n: count()}", says: "event_time"},
	{code: finding.HistogramsLeftOut, settings: "source: {topics: MY-metrics, format: otlp}, window: 1s, aggregates: {n: count()}"},
	{code: finding.SinkMissing, settings: "source: MY-lift, sink: {create: false}" + maxima},
	{code: finding.SinkRetention, settings: "source: MY-old, sink: {config: {retention.ms: 1d}}" + maxima},
	{code: finding.SinkNameShared, settings: "source: MY-lift, rollups: [2s], sink: {name: lift}" + maxima},
	{code: finding.SinkCompacted, settings: "source: MY-lift, sink: {config: {cleanup.policy: compact}}" + maxima},
	{code: finding.WindowsWrittenTwice, settings: meterVolts},
	{code: finding.PipelineRenamed, settings: meterVolts, base: "meter-volts: {" + meterVolts + "}"},
	{code: finding.SpansLost, settings: ofSpans + "MY-overlapping}}"},
	{code: finding.SpansInTAI, settings: ofSpans + "MY-tai}}"},
	{code: finding.SourceMirrored, settings: "source: {topics: MY-copy, format: json}" + maxima},
	{code: finding.StartInFuture, settings: "source: MY-lift, start: '2200-01-01T00:00:00Z'" + maxima},
	{code: finding.SeriesMerged, settings: ofMeters + ", group_by: site", base: "p: {" + ofMeters + ", group_by: site, series: meter}", says: "series: [meter]"},
	{code: finding.SeriesMerged, settings: ofMeters + ", group_by: site", base: "p: {" + ofMeters + ", group_by: [site, meter]}"},
	{code: finding.HeldValuesLost, settings: ofMast + "}, window: 1s, aggregates: {way: integral(speed)}"},
	{code: finding.SettingIgnored, settings: "source: MY-lift, max_groups: 5" + maxima},
	{code: finding.SettingIgnored, settings: ofMast + "where: speed >= 0, expect: speed != nil}" + maxima},
	{code: finding.SettingIgnored, settings: ofMast + "where: speed != nil, expect: speed != nil}" + maxima},

	{code: finding.CounterDrops, settings: "source: {topics: MY-ports, format: influx}, group_by: $partition, window: 1s, aggregates: {n: increase(octets)}"},
	{code: finding.CounterCorrected, settings: counted + "{n: increase(restarted), m: rate(restarted) * 8}"},
	{code: finding.CounterWraps, settings: counted + "{n: increase(octets)}"},
	{code: finding.RestartsTakenBack, settings: counted + "{n: increase(repeated)}"},
	{code: finding.LifetimeCounted, settings: "source: {topics: MY-collected, format: otlp}, window: 1m, aggregates: {n: increase(value)}", says: "start_times: false"},
	{code: finding.CounterConditional, settings: counted + "{n: 'increase(peak ? kwh : nil)'}"},
	{code: finding.BaselinesLost, settings: counted + "{n: increase(done)}, series: job"},
	{code: finding.ReadingsOnBoundary, settings: ofDevices + "minute}, window: 5m, aggregates: {n: increase(kwh)}"},
	{code: finding.CounterForgotten, settings: ofDevices + "returned}, window: 1h, aggregates: {n: increase(kwh)}"},
	{code: finding.RateOfEvents, settings: ofDevices + "event}, window: 5m, aggregates: {n: rate(kwh)}"},
	{code: finding.HeldPastNull, settings: ofDevices + "polled}, window: {size: 5m, empty: true}, aggregates: {n: integral(watts)}"},
	{code: finding.HeldTooLong, settings: ofDevices + "failed}, window: {size: 5m, empty: true}, aggregates: {n: integral(kwh)}"},
	{code: finding.HeldInRollup, settings: ofDevices + "paused}, window: {size: 1h, empty: true}, rollups: 1mo, aggregates: {n: integral(kwh)}"},
	{code: finding.HeldValueLapsed, settings: ofDevices + "paused}, window: 1h, aggregates: {n: integral(kwh)}"},
}

func TestAdviceHasCases(t *testing.T) {
	for _, code := range finding.Advised() {
		if !slices.ContainsFunc(adviceCases, func(c adviceCase) bool { return c.code == code }) {
			t.Errorf("%s has advice, and no case that applies it", code)
		}
	}
}

// syntaxes are those in which advice is followed. The quick size has YAML only where the text is compared.
func syntaxes(compared bool) []string {
	switch {
	case testsize.Long():
		return []string{"yaml", "cue", "json"}
	case compared:
		return []string{"yaml", "cue"}
	}
	return []string{"cue"}
}

func TestEndToEndAdvice(t *testing.T) {
	s := newStage(t)
	s.fillAdvisedTopics()
	s.must("run", "--until-end", "--close-open", "-f", s.spec("pipelines: {meter-volts: {"+meterVolts+"}}"))
	schema := filepath.Join(t.TempDir(), "reading.proto")
	if err := os.WriteFile(schema, []byte(`syntax = "proto3"; message Reading { int32 x = 2; }`), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, c := range adviceCases {
		c.settings = strings.Replace(c.settings, "SCHEMA", schema, 1)
		for _, syntax := range syntaxes(c.says != "") {
			t.Run(string(c.code)+"/"+syntax, func(t *testing.T) {
				t.Parallel()
				own := *s
				own.t, own.env = t, c.env
				own.followAdvice(c, syntax)
			})
		}
	}
}

type plannedFinding struct {
	Code    finding.Code
	Message string
	Advice  advice.Advice
}

// followAdvice pastes the advice of a case's finding, and that of each other finding that it has.
func (s *stage) followAdvice(c adviceCase, syntax string) {
	before := s.findingsOf(c, syntax)
	if !slices.ContainsFunc(before, func(f plannedFinding) bool {
		return f.Code == c.code && !f.Advice.IsZero() && (syntax != "yaml" || strings.Contains(f.Message, c.says))
	}) {
		s.t.Fatalf("want advice that says %q: %+v", c.says, before)
	}
	for _, f := range slices.DeleteFunc(slices.Clone(before), func(f plannedFinding) bool { return f.Advice.IsZero() }) {
		for _, line := range f.Advice.Lines {
			if line.Action != advice.Delete && !strings.Contains(f.Message, line.Text) {
				s.t.Errorf("the message lacks %s: %s", line.Text, f.Message)
			}
		}
		for _, left := range s.findingsOf(c, syntax, f.Advice.Lines...) {
			if left.Code == f.Code || !slices.ContainsFunc(before, func(old plannedFinding) bool { return old.Code == left.Code }) {
				s.t.Errorf("after %s: %s\nthere is %s: %s", f.Code, f.Message, left.Code, left.Message)
			}
		}
	}
}

// findingsOf plans a case with some lines pasted. It returns notes too.
func (s *stage) findingsOf(c adviceCase, syntax string, lines ...advice.Line) []plannedFinding {
	args := []string{"plan", "--format", "json", "-f", s.pasted(syntax, "pipelines: {p: {"+c.settings+"}, "+c.others+"}", lines...)}
	if c.base != "" {
		args = append(args, "--base", s.spec("pipelines: {"+c.base+"}"))
	}
	var report struct{ Findings []plannedFinding }
	if o := s.run(args...); json.Unmarshal([]byte(o.stdout), &report) != nil {
		s.t.Fatal(o.stdout, o.stderr)
	}
	return report.Findings
}

// The log has only the text of its advice.
func TestEndToEndAdviceForLateRecords(t *testing.T) {
	s := newStage(t)
	topic, began := s.CreateTopic(t, "clicks", 1), time.Now().Add(-time.Hour)
	for _, seconds := range []time.Duration{0, 40, 7, 8, 80} {
		s.produce(&kgo.Record{Topic: topic, Timestamp: began.Add(seconds * time.Second), Value: []byte(`{"x": 1}`)})
	}
	said := regexp.MustCompile("To accept records that are this late, write `(.*)` in the (window)")
	for _, syntax := range syntaxes(true) {
		run := func(sink string, lines ...advice.Line) []string {
			text := fmt.Sprintf("pipelines: {p: {id: %s, source: {topics: MY-clicks, format: json}, window: {session: 2s, grace: 1s}, operations: max, sink: MY-%[1]s}}", sink+syntax)
			return said.FindStringSubmatch(s.must("run", "--until-end", "--log-format", "json", "-f", s.pasted(syntax, text, lines...)).stderr)
		}
		found := run("before")
		if found == nil {
			t.Fatalf("%s: the log has no advice", syntax)
		}
		if again := run("after", advice.Line{Action: advice.Write, In: found[2], Text: strings.ReplaceAll(found[1], `\"`, `"`)}); again != nil {
			t.Errorf("after %s: %s", found[0], again[0])
		}
	}
}

// A removed series must be named where the pipeline is, and not at the unchanged window.
func TestPlanPlacesRemovedSeries(t *testing.T) {
	s := newStage(t)
	out := s.must("plan", "--offline", "--format", "json", "-f", s.spec("pipelines: {p: {"+ofMeters+"}}"), "--base", s.spec("pipelines: {p: {series: meter, "+ofMeters+"}}")).stdout
	if strings.Count(out, `"path": "pipelines.p.series"`) != 2 || !strings.Contains(out, "series-reset") || !strings.Contains(out, "series-merged") {
		t.Error(out)
	}
}

func (s *stage) fillAdvisedTopics() {
	s.fillPlannedTopics()
	s.fillAvro(s.CreateTopicWith(s.t, "old", 1, map[string]string{"retention.ms": "-1"}), 1, 400*24*time.Hour)
	plain := func(name string, value func(i int, at time.Time) string) {
		s.fill(s.CreateTopic(s.t, name, 1), 1, time.Minute, func(i int, at time.Time) []byte { return []byte(value(i, at)) })
	}
	seconds := func(at time.Time) float64 { return float64(at.UnixMilli()) / 1000 }
	plain("meters", func(i int, at time.Time) string {
		return fmt.Sprintf(`{"site": "berlin", "meter": "m%d", "kwh": %d, "day": %f}`, i%2, i%2*5000+i, seconds(at)/86400+25569)
	})
	plain("lines", func(int, time.Time) string { return "a x=12345 1100000000100000000" }) // also valid in Protobuf
	plain("ports", func(i int, _ time.Time) string { return fmt.Sprintf("net,port=p%d octets=%d", i%2, i%2*5000+i) })
	plain("metrics", func(_ int, at time.Time) string {
		points := fmt.Sprintf(`{"dataPoints": [{"timeUnixNano": "%d", "asInt": 1, "count": 1}]}`, at.UnixNano())
		return `{"resourceMetrics": [{"scopeMetrics": [{"metrics": [{"name": "a", "gauge": ` + points + `}, {"name": "b", "histogram": ` + points + `}]}]}]}`
	})
	s.fillDevices()
	s.fillCollected()
	plain("plugs", func(i int, _ time.Time) string {
		if i == 101 { // among the records that plan tries, and not among those that the advice follows from
			return `{"plug": {"volts": 230, "power_w": "N/A"}}`
		}
		return `{"plug": {"volts": 230, "power_w": "4.5"}}`
	})
	for name, span := range map[string][2]float64{"overlapping": {-5, 0}, "tai": {36.95, 37}} {
		plain(name, func(_ int, at time.Time) string {
			return fmt.Sprintf(`{"began": %.3f, "ended": %.3f}`, seconds(at)+span[0], seconds(at)+span[1])
		})
	}
	s.produce(&kgo.Record{Topic: s.CreateTopic(s.t, "copy", 1), Value: []byte(`{"x": 1}`), Headers: []kgo.RecordHeader{{Key: "__replicator_id"}}})

	const fields = `{"type": "record", "name": "r", "fields": [{"name": "x", "type": "int"}, {"name": "text", "type": "string"}%s]}`
	grown := s.CreateTopic(s.t, "grown", 1)
	for _, more := range []string{"", `, {"name": "site", "type": "string", "default": "a"}`} {
		schema, id := s.register(grown, fmt.Sprintf(fields, more))
		s.produce(&kgo.Record{Topic: grown, Value: s.value(schema, id, map[string]any{"x": 1, "text": "2", "site": "b"})})
	}
}

// fillDevices writes as many records as plan tries. They have several clocks and several counters, each with a symptom.
func (s *stage) fillDevices() {
	topic, began := s.CreateTopic(s.t, "devices", 1), time.Now().Truncate(time.Hour).Add(-4*time.Hour).Unix()
	var records []*kgo.Record
	for i := range int64(200) {
		record := map[string]any{
			"minute": began + 60*i, "polled": began + 60*i + 20, "event": began + i/4*123 + i%4, "failed": began + 10*i + i/150*3600,
			"paused": began + 60*i + (min(i/10, 1)-1)*3*86400, "returned": began + 60*i + (min(i/10, 1)-1)*70*86400,

			"kwh": 1000 + i, "peak": i/50%2 == 0, "restarted": 150 + i%2*100, "octets": i * 5e8 % (1 << 32),
			"repeated": max(i%2*100, 99*(1-i)), "job": i / 10, "done": 5 + i%10, "watts": 5,
		}
		if i >= 100 && i < 180 {
			record["watts"] = nil
		}
		value, _ := json.Marshal(record) // it cannot fail
		records = append(records, &kgo.Record{Topic: topic, Value: value})
	}
	s.produce(records...)
}

// fillCollected writes the lifetime total of a server, with the start time of a collector that has just started.
func (s *stage) fillCollected() {
	topic := s.CreateTopic(s.t, "collected", 1)
	began := time.Now().Truncate(time.Hour).Add(-time.Hour + time.Second)
	var records []*kgo.Record
	for i := range 30 {
		at := began.Add(time.Duration(10*i+2) * time.Second)
		point := fmt.Sprintf(`{"startTimeUnixNano": "%d", "timeUnixNano": "%d", "asInt": %d}`, began.UnixNano(), at.UnixNano(), 50_000_000+100*i)
		sum := `{"aggregationTemporality": 2, "isMonotonic": true, "dataPoints": [` + point + `]}`
		value := `{"resourceMetrics": [{"scopeMetrics": [{"metrics": [{"name": "requests", "sum": ` + sum + `}]}]}]}`
		records = append(records, &kgo.Record{Topic: topic, Value: []byte(value)})
	}
	s.produce(records...)
}
