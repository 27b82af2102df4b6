package reset_test

import (
	"context"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/aggrun/aggrun/internal/tools/testsize"
	"github.com/aggrun/aggrun/pipeline/broker/embedded"
	"github.com/aggrun/aggrun/pipeline/broker/embedded/testcluster"
	"github.com/aggrun/aggrun/pipeline/command/reset"
	"github.com/aggrun/aggrun/pipeline/kafka"
	"github.com/aggrun/aggrun/pipeline/verify/commandtest"
)

// This file has the pipeline that the tests share, and reads what a reset has found. Names in the expected texts lack the
// prefix of the test. The flags, the question and the printed list are tested in cmd/aggrun.

func TestMain(m *testing.M) {
	testsize.Waiting()
	os.Exit(testsize.Suite{M: m}.Run())
}

type stage struct {
	*commandtest.Stage
	change func(*kafka.Config) // applies to each run and reset; may be nil
	only   []string            // the pipelines that are run or reset, if they are not all
}

func newStage(t *testing.T) *stage { return &stage{Stage: commandtest.New(t)} }

// anotherCluster starts an embedded cluster that has the same names and the same registries as the stage.
func (s *stage) anotherCluster() *stage {
	s.T.Helper()
	e, err := embedded.Start(embedded.Options{})
	s.Must(err)
	s.T.Cleanup(func() { _ = e.Close() })
	return &stage{Stage: commandtest.On(s.T, &testcluster.Cluster{
		Prefix: s.Prefix, Brokers: e.Brokers(), SourceRegistry: s.SourceRegistry, SinkRegistry: s.SinkRegistry, Embedded: e,
	})}
}

// pipelines returns a stage whose commands apply only to some pipelines.
func (s *stage) pipelines(names ...string) *stage {
	return &stage{Stage: s.Stage, change: s.change, only: names}
}

// with returns a stage whose commands have another configuration.
func (s *stage) with(change func(*kafka.Config)) *stage {
	return &stage{Stage: s.Stage, change: change, only: s.only}
}

// inGroup returns a stage whose commands have another --group.
func (s *stage) inGroup(group string) *stage {
	return s.with(func(cfg *kafka.Config) { cfg.Group = s.Expand(group) })
}

// meters writes a spec of the pipeline MY-p with some settings, and of other pipelines.
func (s *stage) meters(settings string, others ...string) string {
	return s.Spec(metersText(settings) + "  " + strings.Join(others, "\n  "))
}

// exportedMeters is like meters, for a spec with a database.
func (s *stage) exportedMeters(settings string) string {
	return s.Spec("databases: {main: {postgres: {env: AGGRUN_PLANNED_DATABASE}}}\n" + metersText(settings))
}

func metersText(settings string) string {
	return "pipelines:\n  MY-p: {source: {topics: MY-m*, format: json}, window: {size: 1s, grace: 1s}, operations: mean, " + settings + "}\n"
}

// fillMeters fills the topic MY-m with five windows of two meters, and a bad record. It returns the start of the first window.
func (s *stage) fillMeters() time.Time {
	topic := s.CreateTopic(s.T, "m", 1)
	from := time.Now().Add(-time.Minute).Truncate(10 * time.Second)
	all := []*kgo.Record{{Topic: topic, Timestamp: from, Value: []byte("{")}}
	for i := range 10 {
		at := from.Add(time.Duration(i) * time.Second / 2)
		all = append(all, &kgo.Record{Topic: topic, Timestamp: at, Value: fmt.Appendf(nil, `{"meter":"m%d","kwh":%d}`, i%2, i)})
	}
	s.Produce(all...)
	return from
}

// createAvroSource creates the topic MY-m-000, which has a schema and no records.
func (s *stage) createAvroSource() {
	const schema = `{"type":"record","name":"R","fields":[{"name":"time","type":"double"},{"name":"value0","type":"float"}]}`
	s.Register(s.SourceRegistry, s.CreateTopic(s.T, "m-000", 1), schema)
}

// runAll lets a worker write all windows.
func (s *stage) runAll(spec string) {
	s.T.Helper()
	s.Run(spec, func(cfg *kafka.Config) {
		cfg.CloseOpen = true
		if s.change != nil {
			s.change(cfg)
		}
	}, s.only...)
}

// startWorker starts a worker that runs until the returned function is called.
func (s *stage) startWorker(spec string) (stop func()) {
	cfg, plans := s.Load(spec)
	ctx, cancel := context.WithCancel(s.Context())
	ended := make(chan error, 1)
	go func() {
		_, err := kafka.Run(ctx, cfg, plans)
		ended <- err
	}()
	return func() {
		cancel()
		s.Must(<-ended)
	}
}

// find calls use with the list of a reset.
func (s *stage) find(spec string, use func(*reset.List) error) error {
	s.T.Helper()
	cfg, plans := s.Load(spec, s.only...)
	if s.change != nil {
		s.change(&cfg)
	}
	return reset.Run(s.Context(), cfg, plans, use)
}

// found is the list of a reset.
type found struct {
	*reset.List
	s *stage
}

// list returns what a reset would do.
func (s *stage) list(spec string) found {
	s.T.Helper()
	return s.mustFind(spec, func(*reset.List) error { return nil })
}

// reset is like list, and deletes the items.
func (s *stage) reset(spec string) found {
	s.T.Helper()
	return s.mustFind(spec, s.deleteAll)
}

func (s *stage) deleteAll(list *reset.List) error { return list.Delete(s.Context()) }

func (s *stage) mustFind(spec string, use func(*reset.List) error) found {
	s.T.Helper()
	f := found{s: s}
	s.Must(s.find(spec, func(list *reset.List) error {
		f.List = list
		return use(list)
	}))
	return f
}

// refuses checks that a reset fails.
func (s *stage) refuses(spec, pattern string) {
	s.T.Helper()
	s.wantError(s.find(spec, s.deleteAll), pattern)
}

func (s *stage) wantError(err error, pattern string) {
	s.T.Helper()
	if err == nil {
		s.T.Fatalf("there is no error, want %q", pattern)
	}
	s.wantMatch("error", pattern, err.Error())
}

// wantMatch checks that one of some texts matches a regular expression.
func (s *stage) wantMatch(what, pattern string, texts ...string) {
	s.T.Helper()
	text := s.short(strings.Join(texts, "\n"))
	if !regexp.MustCompile("(?m)" + pattern).MatchString(text) {
		s.T.Fatalf("no %s matches %q:\n%s", what, pattern, text)
	}
}

func (s *stage) short(text string) string { return strings.ReplaceAll(text, s.Prefix, "") }

// items returns a line for each item, such as "sink out: delete 5 records" or "sink out: keep: it is empty".
func (f found) items() (lines []string) {
	for _, item := range f.Items {
		action := "keep: " + item.Kept
		if item.Kept == "" {
			action = fmt.Sprintf("delete %d records", item.Records)
		}
		lines = append(lines, f.s.short(fmt.Sprintf("%s %s: %s", item.Kind, item.Name, action)))
	}
	return lines
}

// has looks for a pattern in the items.
func (f found) has(pattern string) found {
	f.s.T.Helper()
	f.s.wantMatch("item", pattern, f.items()...)
	return f
}

// keeps checks that an item is kept, and a pattern for the beginning of the reason.
func (f found) keeps(name, reason string) found {
	f.s.T.Helper()
	return f.has(" " + regexp.QuoteMeta(name) + ": keep: " + reason)
}

func (f found) deletes(n int) found {
	f.s.T.Helper()
	if got := len(f.Doomed()); got != n {
		f.s.T.Fatalf("%d items are deleted, want %d:\n%s", got, n, strings.Join(f.items(), "\n"))
	}
	return f
}

// keepsNothing checks that there are items, and that all of them are deleted.
func (f found) keepsNothing() found {
	f.s.T.Helper()
	return f.deletes(max(len(f.Items), 1))
}

func (f found) warns(pattern string) found {
	f.s.T.Helper()
	f.s.wantMatch("warning", pattern, f.Warnings()...)
	return f
}

func (f found) warnsOfNothing() found {
	f.s.T.Helper()
	if warnings := f.Warnings(); len(warnings) > 0 {
		f.s.T.Errorf("nothing is lost, but the warnings are %q", warnings)
	}
	return f
}

func (f found) notes(pattern string) found {
	f.s.T.Helper()
	f.s.wantMatch("note", pattern, f.Notes()...)
	return f
}

// cleansUp checks the SQL for the exported rows, and a pattern for its note. Without statements, there may be no note.
func (f found) cleansUp(note string, statements ...string) found {
	f.s.T.Helper()
	var got []string
	for _, cleanup := range f.Cleanups() {
		f.s.wantMatch("cleanup", note, cleanup.Note)
		got = append(got, f.s.short(strings.Join(cleanup.Statements, "\n")))
	}
	if want := strings.Join(statements, "\n"); strings.Join(got, "\n") != want || len(got) > 0 && want == "" {
		f.s.T.Errorf("the statements are\n%s\nwant\n%s", strings.Join(got, "\n"), want)
	}
	return f
}

// leftAre checks which groups, topics and subjects of the test exist. Brokers list a deleted topic for a moment longer.
func (s *stage) leftAre(want string) {
	s.T.Helper()
	for tries := 100; s.left() != want; tries-- {
		if tries == 0 {
			s.T.Fatalf("the cluster has: %s\nwant: %s", s.left(), want)
		}
		time.Sleep(100 * time.Millisecond)
	}
}

func (s *stage) left() string {
	s.T.Helper()
	groups, err := s.Admin.ListGroups(s.Context())
	s.Must(err)
	subjects, err := s.Registry(s.SinkRegistry).Subjects(s.Context())
	s.Must(err)
	slices.Sort(subjects)
	all := slices.Concat(groups.Groups(), s.Topics(), subjects)
	all = slices.DeleteFunc(all, func(name string) bool { return !strings.Contains(name, s.Prefix) })
	return s.short(strings.Join(all, " "))
}

// mirror creates a topic with copies of some records, including their headers, as MirrorMaker does. With a
// transactional id it writes them in a transaction, like MirrorMaker with exactly-once delivery.
func (s *stage) mirror(originals []*kgo.Record, name, transactionalID string) {
	s.T.Helper()
	topic := s.CreateTopic(s.T, name, 1)
	var copies []*kgo.Record
	for _, r := range originals {
		copies = append(copies, &kgo.Record{Topic: topic, Key: r.Key, Value: r.Value, Headers: r.Headers, Timestamp: r.Timestamp})
	}
	if transactionalID == "" {
		s.Produce(copies...)
		return
	}
	s.produceInTransaction(transactionalID, copies...)
}

func (s *stage) produceInTransaction(transactionalID string, records ...*kgo.Record) {
	s.T.Helper()
	client := s.Client(s.T, kgo.TransactionalID(s.Prefix+transactionalID))
	s.Must(client.BeginTransaction())
	s.Must(client.ProduceSync(s.Context(), records...).FirstErr())
	s.Must(client.EndTransaction(s.Context(), kgo.TryCommit))
}

// The groups of the pipeline MY-p.
const (
	ofWorkers   = "MY-group.MY-p"
	ofBackfills = "MY-group-backfill-MY-p"
	ofExport    = ofWorkers + ".export"
)

// commitTo commits an offset of a topic's first partition, as another program or an operator would.
func (s *stage) commitTo(group, topic string, offset int64, metadata string) {
	s.T.Helper()
	var offsets kadm.Offsets
	offsets.Add(kadm.Offset{Topic: s.Prefix + topic, At: offset, LeaderEpoch: -1, Metadata: metadata})
	s.Must(s.Admin.CommitAllOffsets(s.Context(), s.Expand(group), offsets))
}

func (s *stage) offsetsOf(group string) kadm.OffsetResponses {
	s.T.Helper()
	offsets, err := s.Admin.FetchOffsets(s.Context(), s.Expand(group))
	s.Must(err)
	return offsets
}

// hideTransactionalIDs makes the embedded broker list none, as if they had expired or could not be described.
func (s *stage) hideTransactionalIDs() {
	s.Embedded.Fake().Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.ListTransactions}, Err: kerr.TransactionalIDAuthorizationFailed, Count: -1})
}
