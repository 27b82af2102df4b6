package main

import (
	"encoding/binary"
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/avro"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/pipeline/broker/embedded/testcluster"
)

// These tests check that later versions continue from what a release has stored.
// Each file in testdata/released/state has the state of a cluster on which a
// release was stopped while windows were open: topics, schemas, results, dead
// letters, and the committed offsets with their metadata.

var recordAs = flag.String("record", "", "store the state that this release leaves, under its `VERSION`")

// statePipelines are the pipelines of the states. The first one gives no grace,
// whose default was 0s in the first release. So it also checks that a changed spec
// takes over. A state has only the pipelines that were here when it was recorded.
const statePipelines = `
pipelines:
  plain: {source: {topics: [dome], fields: [value]}, window: 1s, operations: [count, mean, max], sink: plain}
  hopping: {source: {topics: [dome], fields: [value]}, window: {size: 4s, advance: 1s, grace: 500ms}, operations: [mean, stdev], sink: hopping}
  groups: {source: {topics: [dome], fields: [value]}, group_by: site, window: {size: 2s, grace: 0s}, operations: [median], sink: groups}
  timed: {source: {topics: [dome], fields: [value], time: {field: at, unit: ms}}, window: {size: 1s, grace: 1s}, operations: [median, max], sink: timed}
  json: {source: {topics: [door], format: json, fields: [value]}, group_by: site, window: 2s, operations: [mean, max], sink: {topic: json, format: json}}
  json-timed: {source: {topics: [door], format: json, fields: [value], time: {field: at, unit: ms}}, window: 1s, operations: [median], sink: {topic: json-timed, format: avro}}
  either: {source: {topics: [door], format: json, fields: [value], where: 'job == "api" or app == "api"'}, window: 2s, operations: [mean], sink: either}
`

// stateCheck describes a pipeline for the tests. Its sink has the same name.
type stateCheck struct {
	name, source    string
	size, advance   int64 // ms
	grouped, timed  bool
	operations      []string
	where, wasWhere func(fields map[string]any) bool // now, and for the results in the state
}

var stateChecks = []stateCheck{
	{name: "plain", source: "dome", size: 1000, advance: 1000, operations: []string{"count", "mean", "max"}},
	{name: "hopping", source: "dome", size: 4000, advance: 1000, operations: []string{"mean", "stdev"}},
	{name: "groups", source: "dome", size: 2000, advance: 2000, grouped: true, operations: []string{"median"}},
	{name: "timed", source: "dome", size: 1000, advance: 1000, timed: true, operations: []string{"median", "max"}},
	{name: "json", source: "door", size: 2000, advance: 2000, grouped: true, operations: []string{"mean", "max"}},
	{name: "json-timed", source: "door", size: 1000, advance: 1000, timed: true, operations: []string{"median"}},
	{name: "either", source: "door", size: 2000, advance: 2000, operations: []string{"mean"}, where: either, wasWhere: bothAndEither},
}

// either is the condition of the pipeline of that name.
func either(fields map[string]any) bool { return fields["job"] == "api" || fields["app"] == "api" }

// beforeEither are the states of releases that had the rule of bothAndEither.
var beforeEither = []string{"0.1.0.jsonl", "0.2.0.jsonl"}

// bothAndEither is that condition in releases where true or missing was missing.
func bothAndEither(fields map[string]any) bool {
	return fields["job"] != nil && fields["app"] != nil && either(fields)
}

// stateSources have the same values, in Avro and in JSON.
var stateSources = []string{"dome", "door"}

const stateSchema = `{"type":"record","name":"dome","fields":[{"name":"value","type":"double"},{"name":"site","type":"string"},{"name":"at","type":"long"}]}`

func TestReleasedState(t *testing.T) {
	if *recordAs != "" {
		recordState(t, filepath.Join("testdata/released/state", *recordAs+".jsonl"))
	}
	files, err := filepath.Glob("testdata/released/state/*.jsonl")
	if err != nil || len(files) == 0 {
		t.Fatal("no state", err)
	}
	for _, file := range files {
		t.Run(filepath.Base(file), func(t *testing.T) {
			t.Parallel()
			s := stateStage(t)
			s.load(file)
			checks := slices.DeleteFunc(slices.Clone(stateChecks), func(c stateCheck) bool { return len(s.records(c.source)) == 0 })
			begun := map[string][]*kgo.Record{}
			for _, c := range checks {
				begun[c.name] = s.records(c.name)
			}
			s.must("run", "-f", s.spec(statePipelines), "--only", strings.Join(slices.Sorted(maps.Keys(begun)), ","), "--until-end", "--close-open")
			for _, c := range checks {
				if !slices.Contains(beforeEither, filepath.Base(file)) {
					c.wasWhere = c.where
				}
				s.checkState(c, begun[c.name])
			}
		})
	}
}

// stateStage returns a stage with the sources and sinks of statePipelines.
func stateStage(t *testing.T) *stage {
	t.Helper()
	s := stageIn(t, folderWithSources(t, map[string]string{"dome": forEver, "door": forEver}))
	for _, c := range stateChecks {
		s.CreateTopic(t, c.name, 1)
		s.CreateTopic(t, c.name+"-dead-letter", 1)
	}
	return s
}

// checkState compares a sink with its source. Each window must be there once, with
// the values of all its records, and so must the dead letter. Some of the results,
// but not all, must have been there at the start: begun. Each window follows one rule.
func (s *stage) checkState(c stateCheck, begun []*kgo.Record) {
	s.t.Helper()
	want := c.windows(s.stateSamples(c.source))
	if len(begun) == 0 || len(begun) >= len(want) {
		s.t.Errorf("%s: %d of %d results were there at the start", c.name, len(begun), len(want))
	}
	for _, r := range s.records(c.name) {
		got := s.stateFields(s.SinkRegistry, r)
		window := c.window(r.Timestamp.UnixMilli()-c.size/2, got)
		in := want[window]
		delete(want, window)
		where := c.where
		if slices.ContainsFunc(begun, func(old *kgo.Record) bool { return old.Timestamp.Equal(r.Timestamp) }) {
			where = c.wasWhere
		}
		if where != nil {
			in = slices.DeleteFunc(in, func(x sample) bool { return !where(x.fields) })
		}
		if count, _ := number(got["count"]); len(in) == 0 || int(count) != len(in) {
			s.t.Errorf("%s: window %s has %v records, want %d; 0: it should not be there, or not again", c.name, window, got["count"], len(in))
		}
		for name, v := range naive(in, map[string]string{"value": "value"}, c.operations) {
			if !near(got[name], v) {
				s.t.Errorf("%s: window %s: %s is %v, want %v", c.name, window, name, got[name], v)
			}
		}
	}
	for window := range want {
		s.t.Errorf("%s: window %s is missing", c.name, window)
	}
	if n := len(s.records(c.name + "-dead-letter")); n != 1 {
		s.t.Errorf("%s: %d dead letters, want 1", c.name, n)
	}
}

// stateSamples returns the records of a source, except the bad one.
func (s *stage) stateSamples(topic string) (all []sample) {
	s.t.Helper()
	for _, r := range s.records(topic) {
		if fields := s.stateFields(s.SourceRegistry, r); fields != nil {
			all = append(all, sample{r, r.Timestamp.UnixMilli(), fields})
		}
	}
	return all
}

// stateFields reads a record in Avro or JSON. It returns nil for a bad record.
func (s *stage) stateFields(registry string, r *kgo.Record) (fields map[string]any) {
	s.t.Helper()
	if json.Unmarshal(r.Value, &fields) != nil && r.Value[0] == 0 && binary.BigEndian.Uint32(r.Value[1:]) != unknownSchema {
		return s.decode(registry, r)
	}
	return fields
}

// window names a window by its start in ms and by its group, which is in fields.
func (c stateCheck) window(start int64, fields map[string]any) string {
	if c.grouped {
		return fmt.Sprintf("%s of %v", at(start), fields["site"])
	}
	return at(start)
}

// windows returns the records of each window and group.
func (c stateCheck) windows(source []sample) map[string][]sample {
	of := map[string][]sample{}
	for _, x := range source {
		ms := x.ms
		if c.timed {
			field, _ := number(x.fields["at"])
			ms = int64(field)
		}
		for start := ms - ms%c.advance; start > ms-c.size; start -= c.advance {
			window := c.window(start, x.fields)
			of[window] = append(of[window], x)
		}
	}
	return of
}

// unknownSchema is the schema id of the bad record in Avro.
const unknownSchema = 77

// recordState runs the pipelines over the first part of a source, and stores the
// state that they leave.
func recordState(t *testing.T, file string) {
	t.Helper()
	s := stateStage(t)
	schema, id := s.register("dome", stateSchema)
	s.produce(s.stateSource(schema, id, 0, 32)...)
	// The records cover less time than the default grace. One second has the same hash, and lets some windows close.
	brief := strings.NewReplacer("window: 1s", "window: {size: 1s, grace: 1s}", "window: 2s", "window: {size: 2s, grace: 1s}")
	w := s.start("run", "-f", s.spec(brief.Replace(statePipelines)))
	testcluster.Eventually(t, func() bool {
		return !slices.ContainsFunc(stateChecks, func(c stateCheck) bool { return len(s.records(c.name)) == 0 })
	})
	s.endsWell(w)
	s.produce(s.stateSource(schema, id, 32, 50)...)
	topics, groups := slices.Clone(stateSources), []string(nil)
	for _, c := range stateChecks {
		topics, groups = append(topics, c.name, c.name+"-dead-letter"), append(groups, "group."+c.name)
	}
	s.save(file, topics, groups)
}

// stateSource returns records of the sources, five a second in each partition. One
// of each source is bad.
func (s *stage) stateSource(schema *avro.Schema, id, from, to int) (all []*kgo.Record) {
	s.t.Helper()
	for i := from; i < to; i++ {
		for p := range 2 {
			ms := time.Date(2024, 1, 1, 0, 0, 0, 0, time.UTC).UnixMilli() + int64(i*200+p*70)
			fields := map[string]any{"value": float64((i*7+p*3)%13) / 4, "site": string(rune('a' + i/2%2)), "at": ms - int64(i%3*150)}
			value := s.value(schema, id, fields)
			plain := fmt.Appendf(nil, `{"value":%v,"site":%q,"at":%d%s}`, fields["value"], fields["site"], fields["at"], stateTags[(i+p)%len(stateTags)])
			if i == 25 && p == 1 {
				binary.BigEndian.PutUint32(value[1:], unknownSchema)
				plain = plain[:10]
			}
			all = append(all, &kgo.Record{Topic: "dome", Partition: int32(p), Timestamp: time.UnixMilli(ms), Value: value},
				&kgo.Record{Topic: "door", Partition: int32(p), Timestamp: time.UnixMilli(ms), Value: plain})
		}
	}
	return all
}

// stateTags are further fields of the records in JSON.
var stateTags = []string{`,"job":"api","app":"web"`, `,"job":"api"`, `,"job":"db","app":"api"`, `,"app":"api"`, `,"job":"db"`, `,"job":"db","app":"web"`}
