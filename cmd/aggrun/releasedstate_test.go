package main

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"github.com/twmb/avro"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"

	"github.com/aggrun/aggrun/embedded"
	"github.com/aggrun/aggrun/embedded/testcluster"
)

// These tests check that later versions continue from what a release has stored.
// Each file in testdata/released/state has the state of a cluster on which a
// release was stopped while windows were open: topics, schemas, results, dead
// letters, and the committed offsets with their metadata.

var recordAs = flag.String("record", "", "store the state that this version leaves as `NAME`, at a release")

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
				s.checkState(c, begun[c.name])
			}
		})
	}
}

// stateStage returns a stage that is always embedded. Its names have no prefix,
// because the stored state contains them.
func stateStage(t *testing.T) *stage {
	t.Helper()
	c, err := embedded.Start(embedded.Options{Dir: folderWithSources(t)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	s := newStageOn(t, &testcluster.Cluster{Brokers: c.Brokers(), SourceRegistry: c.SourceRegistry(), SinkRegistry: c.SinkRegistry(), Embedded: c})
	for _, c := range stateChecks {
		s.CreateTopic(t, c.name, 1)
		s.CreateTopic(t, c.name+"-dead-letter", 1)
	}
	return s
}

// folderWithSources returns the folder of a broker that has the source topics, with
// the same ids each time. Checkpoints are for a topic's id, which no request can set.
func folderWithSources(t *testing.T) string {
	t.Helper()
	var topics []map[string]any
	for _, name := range stateSources {
		var id [16]byte
		copy(id[:], name)
		topics = append(topics, map[string]any{"name": name, "id": id[:], "partitions": 2, "replicas": 1, "configs": map[string]string{"retention.ms": "-1"}})
	}
	text, err := json.Marshal(map[string]any{"version": 1, "topics": topics})
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	files := fstest.MapFS{"kafka/meta.json": {Data: []byte(`{"version":1,"cluster_id":"state"}`)}, "kafka/topics.json": {Data: text}}
	if err := os.CopyFS(dir, files); err != nil {
		t.Fatal(err)
	}
	return dir
}

// stored is a line of a state. One of its fields is set.
type stored struct {
	Schema *storedSchema `json:",omitempty"`
	Record *storedRecord `json:",omitempty"`
	Offset *storedOffset `json:",omitempty"`
}

type storedSchema struct {
	Sink          bool `json:",omitempty"` // it is in the sink registry
	Subject, Text string
	ID            int
}

type storedRecord struct {
	Topic     string
	Partition int32
	Time      int64 // ms
	Key       string
	Value     []byte
	Headers   []storedHeader `json:",omitempty"`
}

type storedHeader struct{ Key, Value string }

type storedOffset struct {
	Group, Topic string
	Partition    int32
	At           int64
	Epoch        int32
	Metadata     string
}

// load restores a state.
func (s *stage) load(file string) {
	s.t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		s.t.Fatal(err)
	}
	for d := json.NewDecoder(bytes.NewReader(text)); d.More(); {
		var line stored
		if err := d.Decode(&line); err != nil {
			s.t.Fatal(err)
		}
		switch {
		case line.Schema != nil:
			s.loadSchema(line.Schema)
		case line.Record != nil:
			s.produce(line.Record.record())
		case line.Offset != nil:
			o, all := line.Offset, kadm.Offsets{}
			all.Add(kadm.Offset{Topic: o.Topic, Partition: o.Partition, At: o.At, LeaderEpoch: o.Epoch, Metadata: o.Metadata})
			if err := s.admin.CommitAllOffsets(s.context(), o.Group, all); err != nil {
				s.t.Fatal(err)
			}
		}
	}
}

func (s *stage) loadSchema(x *storedSchema) {
	s.t.Helper()
	found, err := s.registry(s.registryURL(x.Sink)).CreateSchema(s.context(), x.Subject, sr.Schema{Schema: x.Text})
	if err != nil || found.ID != x.ID {
		s.t.Fatalf("schema %s has id %d, and had %d: %v", x.Subject, found.ID, x.ID, err)
	}
}

func (s *stage) registryURL(sink bool) string {
	if sink {
		return s.SinkRegistry
	}
	return s.SourceRegistry
}

func (r *storedRecord) record() *kgo.Record {
	made := &kgo.Record{Topic: r.Topic, Partition: r.Partition, Timestamp: time.UnixMilli(r.Time), Key: []byte(r.Key), Value: r.Value}
	for _, h := range r.Headers {
		made.Headers = append(made.Headers, kgo.RecordHeader{Key: h.Key, Value: []byte(h.Value)})
	}
	return made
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
	w := s.start("run", "-f", s.spec(statePipelines))
	testcluster.Eventually(t, func() bool {
		return !slices.ContainsFunc(stateChecks, func(c stateCheck) bool { return len(s.records(c.name)) == 0 })
	})
	s.endsWell(w)
	s.produce(s.stateSource(schema, id, 32, 50)...)
	var text bytes.Buffer
	for _, line := range s.state() {
		if err := json.NewEncoder(&text).Encode(line); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.WriteFile(file, text.Bytes(), 0o644); err != nil {
		t.Fatal(err)
	}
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

// state returns everything that is on the cluster.
func (s *stage) state() (lines []stored) {
	s.t.Helper()
	for _, sink := range []bool{false, true} {
		registry := s.registry(s.registryURL(sink))
		subjects, err := registry.Subjects(s.context())
		if err != nil {
			s.t.Fatal(err)
		}
		for _, subject := range subjects {
			x, err := registry.SchemaByVersion(s.context(), subject, -1)
			if err != nil {
				s.t.Fatal(err)
			}
			lines = append(lines, stored{Schema: &storedSchema{sink, subject, x.Schema.Schema, x.ID}})
		}
	}
	slices.SortStableFunc(lines, func(a, b stored) int { return cmp.Compare(a.Schema.ID, b.Schema.ID) })
	topics := slices.Clone(stateSources)
	for _, c := range stateChecks {
		topics = append(topics, c.name, c.name+"-dead-letter")
	}
	for _, topic := range topics {
		for _, r := range s.records(topic) {
			x := &storedRecord{Topic: topic, Partition: r.Partition, Time: r.Timestamp.UnixMilli(), Key: string(r.Key), Value: r.Value}
			for _, h := range r.Headers {
				x.Headers = append(x.Headers, storedHeader{h.Key, string(h.Value)})
			}
			lines = append(lines, stored{Record: x})
		}
	}
	for _, c := range stateChecks {
		offsets, err := s.admin.FetchOffsets(s.context(), "group."+c.name)
		if err != nil {
			s.t.Fatal(err)
		}
		for _, o := range offsets.Sorted() {
			lines = append(lines, stored{Offset: &storedOffset{"group." + c.name, o.Topic, o.Partition, o.At, o.LeaderEpoch, o.Metadata}})
		}
	}
	return lines
}
