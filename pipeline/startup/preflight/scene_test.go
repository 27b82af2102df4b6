package preflight_test

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/aggrun/aggrun/connect"
	"github.com/aggrun/aggrun/internal/report/advice"
	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/aggrun/aggrun/pipeline/format/records"
	"github.com/aggrun/aggrun/pipeline/format/registry"
	"github.com/aggrun/aggrun/pipeline/kafka"
	"github.com/aggrun/aggrun/pipeline/startup/preflight"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/aggrun/aggrun/spec"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// This file has the fixture for the tests that call Check directly. A scene is a world in virtual time whose brokers and
// registries can be made to fail. Each case names the codes that it expects, and the file of the scene in testdata has the
// complete reports. Run the tests with -update to write these files, and read the diff.

var update = flag.Bool("update", false, "write the reports in testdata anew")

var (
	errDown   = errors.New("the service is down")
	errDenied = cluster.Denied(kerr.TopicAuthorizationFailed, "use the topic")
)

// sceneTime is when each scene begins.
var sceneTime = time.Date(2026, 6, 1, 0, 0, 0, 0, time.UTC)

type scene struct {
	*world.World
	connection *kgo.Client
	options    []kgo.Opt
	dir        string // of the files that specs name
	reports    strings.Builder
}

// play runs a scene, and compares its reports with testdata/name.txt.
func play(t *testing.T, name string, cases func(s *scene)) {
	world.InVirtualTime(t, func(t *testing.T) {
		s := &scene{World: world.New(t, 1, nil)}
		s.options = append(world.NetworkOf(t).ClientOptions(), kgo.SeedBrokers(s.Fake.ListenAddrs()...))
		var err error
		s.connection, err = kgo.NewClient(append(s.options, kgo.MetadataMinAge(20*time.Millisecond), cluster.OffsetsByName())...)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(s.connection.Close)
		cases(s)
		compareReports(t, name, s.reports.String())
	})
}

// playWithoutCluster is play for the checks that need only specs and schemas.
func playWithoutCluster(t *testing.T, name string, cases func(s *scene)) {
	s := &scene{World: &world.World{T: t}}
	cases(s)
	compareReports(t, name, s.reports.String())
}

func compareReports(t *testing.T, name, got string) {
	path := filepath.Join("testdata", name+".txt")
	if *update {
		if err := os.WriteFile(path, []byte(got), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	gotCases, wantCases := strings.Split(got, "\n== "), strings.Split(string(want), "\n== ")
	if len(gotCases) != len(wantCases) {
		t.Fatalf("%s has %d cases, and the test has %d", path, len(wantCases)-1, len(gotCases)-1)
	}
	for i := range gotCases {
		if gotCases[i] != wantCases[i] {
			t.Errorf("%s differs.\ngot: %s\nwant: %s", path, gotCases[i], wantCases[i])
		}
	}
}

// topic creates a topic of one partition, with records that are a minute old.
func (s *scene) topic(name string, values ...string) {
	s.Create(name, nil)
	s.put(name, time.Minute, values...)
}

// wideTopic creates an empty topic with several partitions.
func (s *scene) wideTopic(name string, partitions int32) {
	if err := s.Fake.CreateTopic(name, partitions, nil); err != nil {
		s.T.Fatal(err)
	}
}

// put writes records to the first partition of a topic, beginning some time before the scene.
func (s *scene) put(topic string, ago time.Duration, values ...string) {
	s.PutTexts(topic, 0, sceneTime.Add(-ago), values...)
}

func (s *scene) produce(all ...*kgo.Record) {
	if err := s.Client.ProduceSync(s.T.Context(), all...).FirstErr(); err != nil {
		s.T.Fatal(err)
	}
}

// file writes a file for a spec, and returns its path in quotes.
func (s *scene) file(name, text string) string {
	if s.dir == "" {
		s.dir = s.T.TempDir()
	}
	path := filepath.Join(s.dir, name)
	if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
		s.T.Fatal(err)
	}
	return fmt.Sprintf("%q", path)
}

// deploy runs a pipeline to the end of its topics, and then waits for the next full minute so that later times are round.
func (s *scene) deploy(settings string, flags ...func(*kafka.Config)) {
	program.MustRun(s.World, specText(settings), flags...)
	time.Sleep(time.Until(time.Now().Truncate(time.Minute).Add(time.Minute)))
}

// reading returns the source of a pipeline that reads plain JSON, with further settings of that source.
func reading(topics string, settings ...string) string {
	return "source: {" + strings.Join(append([]string{"topics: " + topics, "format: json"}, settings...), ", ") + "}"
}

// pipelineText returns a pipeline of a spec. Unless the settings say otherwise, it sums x in windows of a minute.
func pipelineText(name, settings string) string {
	if !strings.Contains(settings, "window:") {
		settings += ", window: 1m"
	}
	if !strings.Contains(settings, "aggregates:") && !strings.Contains(settings, "operations:") {
		settings += ", aggregates: {n: sum(x)}"
	}
	return name + ": {" + settings + "}"
}

// specText returns a spec with the pipeline p, unless settings is a complete spec already.
func specText(settings string) string {
	if strings.HasPrefix(settings, "pipelines:") {
		return settings
	}
	return "pipelines: {" + pipelineText("p", settings) + "}"
}

// beside returns a spec with the pipelines p and q.
func beside(p, q string) string {
	return "pipelines: {" + pipelineText("p", p) + ", " + pipelineText("q", q) + "}"
}

// plans returns the plan of pipeline p, and all plans of its spec.
func (s *scene) plans(settings string) (p *planner.Plan, all []*planner.Plan) {
	s.T.Helper()
	text := specText(settings)
	loaded, ok := loadedSpecs.Load(text)
	if !ok {
		var err error
		if loaded, err = spec.LoadYAML("a", []byte(text)); err != nil {
			s.T.Fatalf("%s: %v", text, err)
		}
		loadedSpecs.Store(text, loaded)
	}
	for _, pipeline := range loaded.(*spec.Spec).Pipelines {
		plan, err := planner.Compile(pipeline, planner.Options{})
		if err != nil {
			s.T.Fatalf("%s: %v", text, err)
		}
		if pipeline.Name == "p" {
			p = plan
		}
		all = append(all, plan)
	}
	return p, all
}

// loadedSpecs has the specs by their text, because loading one takes longer than checking it.
var loadedSpecs sync.Map

// call is one call of Check. It is a call by aggrun plan, unless options change it.
type call struct {
	preflight.Known
	scene   *scene
	brokers faultyBrokers
	schemas faultySchemas
}

type option func(*call)

func byWorker(c *call)     { c.Sample = 0 }
func byBackfill(c *call)   { c.Sample, c.Backfill = 0, true }
func untilEnd(c *call)     { c.UntilEnd = true }
func fromSink(c *call)     { c.FromSink = true }
func accepting(c *call)    { c.Accept = true }
func fromEarliest(c *call) { c.Start = &spec.Start{Kind: spec.StartEarliest} }

// runningOn makes the call a worker's look for topics other than those that it reads.
func runningOn(topics ...string) option {
	return func(c *call) { c.Sample, c.Running = 0, &preflight.Running{Topics: topics} }
}

func remembering(m *preflight.Memory) option { return func(c *call) { c.Memory = m } }

// failing makes a method of the cluster or of the registries fail. Its name may be followed by a topic, group or subject.
func failing(method string, err error) option { return func(c *call) { c.brokers.errs[method] = err } }

// configured overrides settings of a topic, which are given as names and values.
func configured(topic string, settings ...string) option {
	return func(c *call) { c.brokers.settings[topic] = settings }
}

// committed replaces the commits of a group.
func committed(group string, commits cluster.Commits) option {
	return func(c *call) { c.brokers.commits[group] = commits }
}

var withoutOffsets = committed("g.p", cluster.Commits{})

// atWork makes a group seem to read the topics that it is asked about.
func atWork(group string) option { return func(c *call) { c.brokers.busy = group } }

func (s *scene) with(options ...option) *call {
	c := &call{scene: s}
	c.Known = preflight.Known{
		Group: "g.p", Sample: 100, Log: slog.New(slog.DiscardHandler),
		Commands: advice.Commands{Brokers: []string{"kafka:9092"}, Pipeline: "p", Flags: []string{"-f", "a.yaml"}},
		Limits:   preflight.Limits{Registry: time.Minute, Schema: time.Second},
	}
	c.brokers = faultyBrokers{
		Client: cluster.New(s.connection, cluster.Config{Options: slices.Clip(s.options), Retry: time.Second, Limit: time.Minute}),
		errs:   faults{}, settings: map[string][]string{}, commits: map[string]cluster.Commits{},
	}
	for _, change := range options {
		change(c)
	}
	return c
}

// prepare loads a spec, and connects to the registries.
func (c *call) prepare(settings string) (plan *planner.Plan) {
	s := c.scene
	s.T.Helper()
	time.Sleep(100 * time.Millisecond) // The connection forgets which topics it has seen.
	plan, c.Writers = s.plans(settings)
	source, err := registry.New(connect.Open("source", s.Source), c.Log)
	if err != nil {
		s.T.Fatal(err)
	}
	sources := make([]*registry.Client, len(plan.Spec.Sources))
	for i := range sources {
		if plan.Spec.Sources[i].NeedsRegistry() {
			sources[i] = source
		}
	}
	c.schemas = faultySchemas{cluster.NewSchemas(plan, sources, s.SinkRegistry(), source), c.brokers.errs}
	return plan
}

func (s *scene) check(title, settings string, want ...finding.Code) preflight.Report {
	s.T.Helper()
	return s.with().check(title, settings, want...)
}

// check calls Check for a spec, of which specText explains the form. want has the codes of all findings.
func (c *call) check(title, settings string, want ...finding.Code) preflight.Report {
	s := c.scene
	s.T.Helper()
	plan := c.prepare(settings)
	report, err := preflight.Check(s.T.Context(), plan, c.brokers, c.schemas, c.Known)
	s.record(title, report, err, want)
	return report
}

// offline calls CheckOffline.
func (s *scene) offline(title, settings string, topics []preflight.Described, want ...finding.Code) {
	s.T.Helper()
	plan, _ := s.plans(settings)
	report, err := preflight.CheckOffline(s.T.Context(), plan, topics)
	s.record(title, report, err, want)
}

// judging returns a function that records what a check of plans finds about a spec.
func (s *scene) judging(find func(*planner.Plan, []*planner.Plan) []finding.Finding) func(title, settings string, want ...finding.Code) {
	return func(title, settings string, want ...finding.Code) {
		s.T.Helper()
		s.record(title, preflight.Report{Findings: find(s.plans(settings))}, nil, want)
	}
}

func (s *scene) record(title string, r preflight.Report, err error, want []finding.Code) {
	s.T.Helper()
	var got []finding.Code
	for _, f := range r.Findings {
		got = append(got, f.Code)
	}
	slices.Sort(got)
	if !slices.Equal(got, slices.Sorted(slices.Values(want))) {
		s.T.Errorf("%s: found %v, want %v", title, got, want)
	}
	text := reportText(r, err)
	if s.dir != "" {
		text = strings.ReplaceAll(text, s.dir+string(filepath.Separator), "")
	}
	s.reports.WriteString("\n== " + title + "\n" + text)
}

// reportText returns what a caller can learn from a report, without the parts that are empty.
func reportText(r preflight.Report, err error) string {
	var b strings.Builder
	line := func(name string, value any) {
		if text := fmt.Sprint(value); !slices.Contains([]string{"", "[]", "map[]", "false", "<nil>", "0s"}, text) {
			fmt.Fprintf(&b, "%s: %s\n", name, text)
		}
	}
	describe := func(kind string, f finding.Finding) {
		line(strings.Join(strings.Fields(fmt.Sprintf("%s %s[%s] %s", kind, f.Severity, f.Code, strings.TrimPrefix(f.Path, "pipelines."))), " "), f.Text())
		line("\ttopic", f.Topic)
		line("\tpart", f.Part)
		line("\ttitle", f.Title)
		line("\tedits", f.Advice.Edits)
		attributes, _, _ := strings.Cut(fmt.Sprint(f.Attrs), "\n") // An error goes on to quote the spec.
		line("\tattributes", attributes)
		line("\talways news", f.AlwaysNews)
		if f.Key != f.Message {
			line("\tkey", strings.TrimSpace(f.Key))
		}
	}
	for _, f := range r.Findings {
		describe("", f)
		for _, logged := range r.Log {
			line("\tlogged", f.Same(logged))
		}
	}
	for _, f := range r.Log {
		if !slices.ContainsFunc(r.Findings, f.Same) {
			describe("log", f)
		}
	}
	line("failure", err)
	line("refusal", r.Refusal)
	line("usable", r.Topics.Usable().Names())
	line("excluded", r.Topics.Excluded().Names())
	line("because", r.Topics.Err())
	line("transient", r.Topics.Transient().Names())
	line("unused", r.Unused())
	for _, topic := range r.Topics {
		line(topic.Name+" needs a start", topic.NeedsStart)
		line(topic.Name+" expires after", topic.Expires)
	}
	line("follows", r.Follows)
	line("filtering", r.Filtering)
	line("first start", r.First)
	line("create", r.Create)
	for _, schema := range r.Register {
		line("register", schema.Subject)
	}
	line("state topic", r.State)
	line("create the state topic", r.CreateState)
	line("state", r.Origin.State)
	line("expired", r.Expired)
	line("written", moments(r.Origin.Written))
	line("starts over", moments(r.Origin.StartsOver))
	line("recreated", moments(r.Origin.RecreatedEarlier))
	for _, topic := range slices.Sorted(maps.Keys(r.Origin.FirstResults)) {
		first := r.Origin.FirstResults[topic]
		line("first result of "+topic, cluster.Moment(first.Start)+" to "+cluster.Moment(first.End))
	}
	line("stops", r.Origin.Stops)
	line("harmless", len(r.Harmless) > 0)
	return b.String()
}

func moments(times map[string]int64) map[string]string {
	texts := map[string]string{}
	for name, at := range times {
		texts[name] = cluster.Moment(at)
	}
	return texts
}

// faults has errors by the name of a method, which may be followed by the subject of the call.
type faults map[string]error

func (f faults) of(method, subject string) error { return cmp.Or(f[method], f[method+" "+subject]) }

// faultyBrokers is a cluster whose answers the options of a call can replace.
type faultyBrokers struct {
	*cluster.Client
	errs     faults
	settings map[string][]string
	commits  map[string]cluster.Commits
	busy     string
}

func (b faultyBrokers) List(ctx context.Context, age time.Duration) (kadm.TopicDetails, error) {
	list, err := b.Client.List(ctx, age)
	list = maps.Clone(list)
	for name, d := range list {
		d.Err = b.errs["List "+name]
		list[name] = d
	}
	return list, cmp.Or(b.errs["List"], err)
}

// Missing takes the fault "Absent" for the reason why a topic is missing.
func (b faultyBrokers) Missing(ctx context.Context, topics []string) (missing, errs map[string]error) {
	absent, _ := b.Client.Missing(ctx, topics)
	missing, errs = map[string]error{}, map[string]error{}
	for _, name := range topics {
		if err := b.errs.of("Missing", name); err != nil {
			errs[name] = err
		} else if err := cmp.Or(b.errs.of("Absent", name), absent[name]); err != nil {
			missing[name] = err
		}
	}
	return missing, errs
}

func (b faultyBrokers) Settings(ctx context.Context, topics []string) map[string]cluster.Settings {
	all := b.Client.Settings(ctx, topics)
	for name, s := range all {
		for pair := range slices.Chunk(b.settings[name], 2) {
			if setting, isDefault := strings.CutPrefix(pair[0], "default "); isDefault {
				s.Default[setting] = pair[1]
			} else {
				s.Value[setting] = pair[1]
			}
		}
		s.Err = b.errs.of("Settings", name)
		all[name] = s
	}
	return all
}

// ValidateCreation takes the fault "Creation" for a refusal, and reports the settings that were configured for the topic.
func (b faultyBrokers) ValidateCreation(_ context.Context, name string, _ kmsg.CreateTopicsRequestTopic) (cluster.Settings, error) {
	s := cluster.Settings{Value: map[string]string{}, Err: b.errs["Creation"]}
	for pair := range slices.Chunk(b.settings[name], 2) {
		s.Value[pair[0]] = pair[1]
	}
	return s, b.errs["ValidateCreation"]
}

func (b faultyBrokers) Unpermitted(_ context.Context, topics []string, op kmsg.ACLOperation) (map[string]error, error) {
	denied := map[string]error{}
	for _, name := range topics {
		denied[name] = b.errs.of(op.String(), name)
	}
	return denied, b.errs["Unpermitted"]
}

func (b faultyBrokers) Tails(ctx context.Context, topics []string, n int64) map[string]*cluster.Tail {
	all := b.Client.Tails(ctx, topics, n)
	for name, tail := range all {
		slices.SortStableFunc(tail.Records, func(x, y *kgo.Record) int { return cmp.Compare(x.Partition, y.Partition) })
		if err := b.errs.of("Tails", name); err != nil {
			all[name] = &cluster.Tail{Err: err}
		}
	}
	return all
}

func (b faultyBrokers) LastResults(
	ctx context.Context, plan *planner.Plan, sinks []string, limit time.Duration, log *slog.Logger, wanted func(*kgo.Record) (bool, error),
) ([]string, error) {
	for _, sink := range sinks {
		if err := b.errs.of("LastResults", sink); err != nil {
			return nil, err
		}
	}
	return b.Client.LastResults(ctx, plan, sinks, limit, log, wanted)
}

func (b faultyBrokers) FirstWindows(
	ctx context.Context, plan *planner.Plan, sinks []string, wanted func(*kgo.Record) bool,
) (first map[string]int64, unread map[string]error, err error) {
	first, _, err = b.Client.FirstWindows(ctx, plan, sinks, wanted)
	unread = map[string]error{}
	for _, sink := range sinks {
		if err := b.errs.of("FirstWindows", sink); err != nil {
			unread[sink] = err
			delete(first, sink)
		}
	}
	return first, unread, err
}

func (b faultyBrokers) Commits(ctx context.Context, group string) (cluster.Commits, error) {
	if err := b.errs.of("Commits", group); err != nil {
		return nil, err
	}
	if commits, ok := b.commits[group]; ok {
		return commits, nil
	}
	return b.Client.Commits(ctx, group)
}

// StableCommits has the commits of the group "stable", if there are any, as if they had been made during the check.
func (b faultyBrokers) StableCommits(ctx context.Context, group string, _ []stream.Partition) (cluster.Commits, error) {
	if later, ok := b.commits["stable"]; ok {
		b.commits[group] = later
	}
	commits, err := b.Commits(ctx, group)
	return commits, cmp.Or(b.errs["StableCommits"], err)
}

func (b faultyBrokers) Reading(_ context.Context, group string, _ []string) bool {
	return group == b.busy
}

// faultySchemas are registries whose answers the options of a call can replace.
type faultySchemas struct {
	*cluster.Schemas
	errs faults
}

func (r faultySchemas) Latest(ctx context.Context, source int, subject string) (*format.Schema, error) {
	if err := r.errs.of("Latest", subject); err != nil {
		return nil, err
	}
	return r.Schemas.Latest(ctx, source, subject)
}

func (r faultySchemas) Versions(ctx context.Context, source int, subject string) ([]*format.Schema, error) {
	if err := r.errs.of("Versions", subject); err != nil {
		return nil, err
	}
	return r.Schemas.Versions(ctx, source, subject)
}

func (r faultySchemas) OfSink(ctx context.Context, sink string) (*format.Schema, error) {
	if err := r.errs.of("OfSink", sink); err != nil {
		return nil, err
	}
	return r.Schemas.OfSink(ctx, sink)
}

func (r faultySchemas) Compatible(_ context.Context, sink string, _ *format.Schema) error {
	return r.errs.of("Compatible", sink)
}

// xOne is the usual record of a scene.
const xOne = `{"x":1}`

// commitsOf returns what a group has committed.
func (s *scene) commitsOf(group string) cluster.Commits {
	commits, err := s.with().brokers.Commits(s.T.Context(), group)
	if err != nil {
		s.T.Fatal(err)
	}
	return commits
}

// avroRecord returns the schema of a record. A field is a name and a type, as in "x int", and may end with a default.
func avroRecord(name string, fields ...string) string {
	var all []string
	for _, field := range fields {
		parts := strings.Fields(field)
		if !strings.ContainsAny(parts[1], "[{") {
			parts[1] = `"` + parts[1] + `"`
		}
		all = append(all, `{"name":"`+parts[0]+`","type":`+strings.Join(parts[1:], `,"default":`)+`}`)
	}
	return `{"type":"record","name":"` + name + `","fields":[` + strings.Join(all, ",") + `]}`
}

// avroTopic creates an empty topic whose subject has some versions.
func (s *scene) avroTopic(name string, versions ...string) {
	s.Create(name, nil)
	for _, schema := range versions {
		s.Register(schema, name)
	}
}

// putAvro writes a record with a schema that is registered under any subject.
func (s *scene) putAvro(topic, subject, schema string, body ...byte) {
	s.put(topic, time.Minute, string(world.Framed(s.Subject(subject, schema).ID, body...)))
}

// examples describes the topic t by some of its values.
func examples(values ...string) []preflight.Described {
	d := preflight.Described{Name: "t"}
	for _, value := range values {
		d.Values = append(d.Values, []byte(value))
	}
	return []preflight.Described{d}
}

// minutes creates a topic with a record in each of some minutes, which are counted back from the scene.
func (s *scene) minutes(topic string, ago ...int) {
	s.Create(topic, nil)
	for _, n := range ago {
		s.put(topic, time.Duration(n)*time.Minute, xOne)
	}
}

// result returns the result of the minute that ends some minutes before the scene. Without a writer, it has no headers.
func result(sink, writer, key string, ago int, fields string) *kgo.Record {
	end := sceneTime.Add(-time.Duration(ago) * time.Minute)
	middle := end.Add(-30 * time.Second)
	value := fmt.Appendf(nil, `{"time":%d,"window_size":60,"count":1%s}`, middle.Unix(), fields)
	r := &kgo.Record{Topic: sink, Timestamp: middle, Value: value}
	if key != "" {
		r.Key = []byte(key)
	}
	if writer != "" {
		r.Headers = []kgo.RecordHeader{
			{Key: records.HeaderPipeline, Value: []byte(writer)},
			{Key: records.HeaderWindowEnd, Value: fmt.Append(nil, end.UnixMilli())},
		}
	}
	return r
}

func withHeader(r *kgo.Record, name, value string) *kgo.Record {
	r.Headers = append(r.Headers, kgo.RecordHeader{Key: name, Value: []byte(value)})
	return r
}
