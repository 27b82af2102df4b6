package main

import (
	"context"
	"encoding/binary"
	"fmt"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/avro"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"

	"github.com/aggrun/aggrun/pipeline/broker/embedded/testcluster"
)

// stage is a cluster for command lines, and a reader of what they leave. The reader
// shares no code with aggrun, and decodes Avro with another library.
type stage struct {
	*testcluster.Cluster
	t       *testing.T
	client  *kgo.Client
	admin   *kadm.Client
	schemas map[string]*avro.Schema // by registry and id
	env     map[string]string       // variables of commands, in addition to those of the cluster
	hangups chan os.Signal          // stands in for SIGHUP, for the next command
}

func newStage(t *testing.T) *stage {
	t.Helper()
	t.Parallel()
	return newStageOn(t, testcluster.New(t))
}

func newStageOn(t *testing.T, c *testcluster.Cluster) *stage {
	t.Helper()
	s := &stage{Cluster: c, t: t, schemas: map[string]*avro.Schema{}}
	s.client = s.Client(t, kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchMaxBytes(3<<20))
	s.admin = kadm.NewClient(s.client)
	return s
}

// patient bounds every wait of a test.
const patient = 2 * time.Minute

func (s *stage) context() context.Context {
	ctx, cancel := context.WithTimeout(context.Background(), patient)
	s.t.Cleanup(cancel)
	return ctx
}

// spec writes a spec. MY- in it stands for the prefix of the test's names.
func (s *stage) spec(text string) string {
	s.t.Helper()
	path := filepath.Join(s.t.TempDir(), "spec.yaml")
	if err := os.WriteFile(path, []byte(strings.ReplaceAll(text, "MY-", s.Prefix)), 0o600); err != nil {
		s.t.Fatal(err)
	}
	return path
}

// outcome is the result of a command.
type outcome struct {
	code           int
	stdout, stderr string
}

// work is a command that runs in this process.
type work struct {
	stop   context.CancelFunc
	done   chan outcome
	stderr *buffer
}

// start starts a command line with the cluster in its environment.
func (s *stage) start(args ...string) *work {
	ctx, cancel := context.WithCancel(s.context())
	if s.hangups != nil {
		ctx = context.WithValue(ctx, hangupsKey{}, s.hangups)
	}
	w := &work{cancel, make(chan outcome, 1), &buffer{}}
	environment := map[string]string{
		"AGGRUN_BROKERS":         strings.Join(s.Brokers, ","),
		"AGGRUN_SOURCE_REGISTRY": s.SourceRegistry,
		"AGGRUN_SINK_REGISTRY":   s.SinkRegistry,
		"AGGRUN_GROUP":           s.Prefix + "group",
		"AGGRUN_LISTEN":          "0",

		"AGGRUN_PARTITION_METRICS": "true", // so that audit sees the account of each partition
	}
	maps.Copy(environment, s.env)
	env := func(name string) (string, bool) { v, ok := environment[name]; return v, ok }
	go func() {
		var out buffer
		ended, audited := make(chan struct{}), make(chan struct{})
		go func() {
			defer close(audited)
			s.audit(w.stderr, ended)
		}()
		code := execute(ctx, args, streams{out: &out, err: w.stderr, env: env})
		close(ended)
		<-audited
		w.done <- outcome{code, out.String(), w.stderr.String()}
	}()
	return w
}

// end stops the command and returns its outcome.
func (w *work) end() outcome {
	w.stop()
	return <-w.done
}

// run runs a command line to its end.
func (s *stage) run(args ...string) outcome {
	w := s.start(args...)
	defer w.stop()
	return <-w.done
}

// must runs a command line that must succeed.
func (s *stage) must(args ...string) outcome {
	s.t.Helper()
	o := s.run(args...)
	if o.code != 0 {
		s.t.Fatalf("aggrun %s: exit code %d\n%s", strings.Join(args, " "), o.code, o.stderr)
	}
	return o
}

// mustDropLateRecords runs a command line with --until-end that must finish its work, and then fail for late records.
func (s *stage) mustDropLateRecords(args ...string) outcome {
	s.t.Helper()
	o := s.run(args...)
	if o.code != 1 || !strings.Contains(o.stderr, "came too late") || !strings.Contains(o.stderr, "`aggrun backfill ") {
		s.t.Fatalf("aggrun %s: want exit code 1 and a backfill for late records, got %d\n%s", strings.Join(args, " "), o.code, o.stderr)
	}
	return o
}

// buffer is a strings.Builder for several goroutines.
type buffer struct {
	mu sync.Mutex
	b  strings.Builder
}

func (b *buffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.b.Write(p)
}

func (b *buffer) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.b.String()
}

// history creates n example topics, MY-NAME-000 and so on, and writes records to
// them.
func (s *stage) history(name string, n int, fields string, produce ...string) []string {
	s.t.Helper()
	topics := []string{"--name", s.Prefix + name, "--topics", fmt.Sprint(n)}
	s.must(append([]string{"init-example", "--fields", fields}, topics...)...)
	s.must(append(append([]string{"produce"}, topics...), produce...)...)
	var names []string
	for i := range n {
		names = append(names, fmt.Sprintf("%s%s-%03d", s.Prefix, name, i))
	}
	return names
}

// records returns the committed records of a topic, once no transaction is open.
// Those of each partition are in the order of their offsets.
func (s *stage) records(topic string) []*kgo.Record {
	s.t.Helper()
	ctx := s.context()
	ends := s.settled(topic)
	from := map[int32]kgo.Offset{}
	for p, end := range ends {
		if end > 0 {
			from[p] = kgo.NewOffset().At(0)
		} else {
			delete(ends, p)
		}
	}
	if len(ends) == 0 {
		return nil
	}
	client := s.Client(s.t, kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: from}),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.KeepControlRecords(), kgo.ConsumeResetOffset(kgo.NoResetOffset()))
	defer client.Close()
	var records []*kgo.Record
	for len(ends) > 0 {
		fetches := client.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			s.t.Fatalf("read %s: %v", topic, err)
		}
		fetches.EachRecord(func(r *kgo.Record) {
			if r.Offset+1 >= ends[r.Partition] {
				delete(ends, r.Partition)
			}
			if !r.Attrs.IsControl() {
				records = append(records, r)
			}
		})
	}
	return records
}

// settled waits until a topic has no open transaction, and returns its end offsets.
func (s *stage) settled(topic string) map[int32]int64 {
	s.t.Helper()
	ctx := s.context()
	ends := map[int32]int64{}
	testcluster.Eventually(s.t, func() bool {
		stable, err := s.admin.ListCommittedOffsets(ctx, topic)
		high, err2 := s.admin.ListEndOffsets(ctx, topic)
		if err != nil || err2 != nil || stable.Error() != nil || high.Error() != nil {
			return false
		}
		same := true
		stable.Each(func(o kadm.ListedOffset) {
			h, _ := high.Lookup(topic, o.Partition)
			same = same && h.Offset == o.Offset
			ends[o.Partition] = o.Offset
		})
		return same
	})
	return ends
}

// decode reads a value by its schema in a registry.
func (s *stage) decode(registry string, r *kgo.Record) map[string]any {
	s.t.Helper()
	_, fields := s.decoded(registry, r)
	return fields
}

// decoded reads a value, and returns its schema too.
func (s *stage) decoded(registry string, r *kgo.Record) (*avro.Schema, map[string]any) {
	s.t.Helper()
	if len(r.Value) < 5 || r.Value[0] != 0 {
		s.t.Fatalf("%s/%d/%d: %x is not in the wire format", r.Topic, r.Partition, r.Offset, r.Value)
	}
	fields := map[string]any{}
	schema := s.schema(registry, int(binary.BigEndian.Uint32(r.Value[1:])))
	if rest, err := schema.Decode(r.Value[5:], &fields); err != nil || len(rest) > 0 {
		s.t.Fatalf("%s/%d/%d: %v, %d bytes left", r.Topic, r.Partition, r.Offset, err, len(rest))
	}
	return schema, fields
}

func (s *stage) schema(registry string, id int) *avro.Schema {
	s.t.Helper()
	key := fmt.Sprintf("%s %d", registry, id)
	if schema, ok := s.schemas[key]; ok {
		return schema
	}
	text, err := s.registry(registry).SchemaByID(s.context(), id)
	if err != nil {
		s.t.Fatal(err)
	}
	s.schemas[key] = avro.MustParse(text.Schema)
	return s.schemas[key]
}

func (s *stage) registry(url string) *sr.Client {
	s.t.Helper()
	client, err := sr.NewClient(sr.URLs(url), sr.HTTPClient(&http.Client{Timeout: patient}))
	if err != nil {
		s.t.Fatal(err)
	}
	return client
}

// register registers a schema for a topic's values in the source registry.
func (s *stage) register(topic, text string) (*avro.Schema, int) {
	s.t.Helper()
	found, err := s.registry(s.SourceRegistry).CreateSchema(s.context(), topic+"-value", sr.Schema{Schema: text})
	if err != nil {
		s.t.Fatal(err)
	}
	return avro.MustParse(text), found.ID
}

// subjects returns the subjects of this test in a registry.
func (s *stage) subjects(registry string) (mine []string) {
	s.t.Helper()
	all, err := s.registry(registry).Subjects(s.context())
	if err != nil {
		s.t.Fatal(err)
	}
	for _, name := range all {
		if strings.HasPrefix(name, s.Prefix) {
			mine = append(mine, name)
		}
	}
	slices.Sort(mine) // registries return them in the order in which they were registered
	return mine
}

// value encodes a record in the wire format.
func (s *stage) value(schema *avro.Schema, id int, fields map[string]any) []byte {
	s.t.Helper()
	header := binary.BigEndian.AppendUint32([]byte{0}, uint32(id))
	value, err := schema.AppendEncode(header, fields)
	if err != nil {
		s.t.Fatal(err)
	}
	return value
}

func (s *stage) produce(records ...*kgo.Record) {
	s.t.Helper()
	if err := s.client.ProduceSync(s.context(), records...).FirstErr(); err != nil {
		s.t.Fatal(err)
	}
}
