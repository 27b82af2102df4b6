package main

import (
	"bytes"
	"cmp"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/fstest"
	"time"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"

	"github.com/aggrun/aggrun/pipeline/broker/embedded"
	"github.com/aggrun/aggrun/pipeline/broker/embedded/testcluster"
)

// This file saves the state of a cluster in a file, and loads it.

// recordings returns the files in a folder of testdata/released. With -record, it first calls record to add one.
func recordings(t *testing.T, folder string, record func(file string)) []string {
	t.Helper()
	folder = filepath.Join("testdata/released", folder)
	if *recordAs != "" {
		if err := os.MkdirAll(folder, 0o755); err != nil {
			t.Fatal(err)
		}
		record(filepath.Join(folder, *recordAs+".jsonl"))
	}
	files, err := filepath.Glob(filepath.Join(folder, "*.jsonl"))
	if err != nil || len(files) == 0 {
		t.Fatal("no state", err)
	}
	return files
}

// stageIn returns a stage that is always embedded, and has its data in a folder. Its names have no
// prefix, because the stored state contains them.
func stageIn(t *testing.T, dir string) *stage {
	t.Helper()
	c, err := embedded.Start(embedded.Options{Dir: dir})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	return newStageOn(t, &testcluster.Cluster{Brokers: c.Brokers(), SourceRegistry: c.SourceRegistry(), SinkRegistry: c.SinkRegistry(), Embedded: c})
}

// forEver is the retention.ms of a topic that keeps all records.
const forEver = "-1"

// stageWithTopics returns a stage whose topics have two partitions, keep all records, and have the same ids each time.
func stageWithTopics(t *testing.T, topics ...string) *stage {
	t.Helper()
	retentions := map[string]string{}
	for _, topic := range topics {
		retentions[topic] = forEver
	}
	return stageIn(t, folderWithSources(t, retentions))
}

// folderWithSources returns the folder of a broker that has the source topics, with
// the same ids each time. Checkpoints are for a topic's id, which no request can set.
func folderWithSources(t *testing.T, retentions map[string]string) string {
	t.Helper()
	var topics []map[string]any
	for name, retention := range retentions {
		var id [16]byte
		copy(id[:], name)
		topics = append(topics, map[string]any{"name": name, "id": id[:], "partitions": 2, "replicas": 1, "configs": map[string]string{"retention.ms": retention}})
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
	RawKey    []byte `json:",omitempty"` // instead of Key, if it is not UTF-8
	Value     []byte
	Headers   []storedHeader `json:",omitempty"`
	// EndsTransaction says that a transaction marker takes the next offset. It is only set in topics that a stored group
	// reads, because the offsets of a second stage count these markers.
	EndsTransaction bool `json:",omitempty"`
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
		case line.Record != nil && line.Record.EndsTransaction:
			s.produceWithMarker(line.Record.record())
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

// produceWithMarker writes a record in a transaction of its own.
func (s *stage) produceWithMarker(r *kgo.Record) {
	s.t.Helper()
	client := s.Client(s.t, kgo.TransactionalID("load"), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	defer client.Close()
	if err := client.BeginTransaction(); err != nil {
		s.t.Fatal(err)
	}
	if err := client.ProduceSync(s.context(), r).FirstErr(); err != nil {
		s.t.Fatal(err)
	}
	if err := client.EndTransaction(s.context(), kgo.TryCommit); err != nil {
		s.t.Fatal(err)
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
	made := &kgo.Record{Topic: r.Topic, Partition: r.Partition, Timestamp: time.UnixMilli(r.Time), Key: append([]byte(r.Key), r.RawKey...), Value: r.Value}
	for _, h := range r.Headers {
		made.Headers = append(made.Headers, kgo.RecordHeader{Key: h.Key, Value: []byte(h.Value)})
	}
	return made
}

// save writes the state of the cluster to a file.
func (s *stage) save(file string, topics, groups []string) {
	s.t.Helper()
	var text bytes.Buffer
	for _, line := range s.state(topics, groups) {
		if err := json.NewEncoder(&text).Encode(line); err != nil {
			s.t.Fatal(err)
		}
	}
	if err := os.WriteFile(file, text.Bytes(), 0o644); err != nil {
		s.t.Fatal(err)
	}
}

// state returns all schemas, the records of some topics, and the offsets of some groups.
func (s *stage) state(topics, groups []string) (lines []stored) {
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
	offsets := s.storedOffsets(groups)
	for _, topic := range topics {
		isRead := slices.ContainsFunc(offsets, func(line stored) bool { return line.Offset.Topic == topic })
		records := s.records(topic)
		for _, r := range records {
			x := &storedRecord{Topic: topic, Partition: r.Partition, Time: r.Timestamp.UnixMilli(), Key: string(r.Key), Value: r.Value}
			if !utf8.Valid(r.Key) {
				x.Key, x.RawKey = "", r.Key
			}
			for _, h := range r.Headers {
				x.Headers = append(x.Headers, storedHeader{h.Key, string(h.Value)})
			}
			isNext := func(next *kgo.Record) bool { return next.Partition == r.Partition && next.Offset == r.Offset+1 }
			x.EndsTransaction = isRead && r.Attrs.IsTransactional() && !slices.ContainsFunc(records, isNext)
			lines = append(lines, stored{Record: x})
		}
	}
	return append(lines, offsets...)
}

// storedOffsets returns the committed offsets of some groups.
func (s *stage) storedOffsets(groups []string) (lines []stored) {
	s.t.Helper()
	for _, group := range groups {
		offsets, err := s.admin.FetchOffsets(s.context(), group)
		if err != nil {
			s.t.Fatal(err)
		}
		for _, o := range offsets.Sorted() {
			lines = append(lines, stored{Offset: &storedOffset{group, o.Topic, o.Partition, o.At, o.LeaderEpoch, o.Metadata}})
		}
	}
	return lines
}
