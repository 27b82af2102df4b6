package plan_test

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/specfields"
	"github.com/aggrun/aggrun/pipeline/command/plan"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/kafka"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/aggrun/aggrun/spec"
)

// This file checks that plan says which changes end revisions. That is decided in openwindows.go and updates.go.

// revisedPipeline is what the edits below are made in. NAME is the name of the pipeline, and DIR has its tables.
const revisedPipeline = `{source: {topics: [a, b], format: json, derive: {d: v + 1, e: v + 2}, where: d > 0,
    lookup: {l: {file: DIR/one.csv, key: g}}},
    group_by: g, window: {grace: 1s, size: 1m}, idle: 1h, aggregates: {n: sum(e * l.factor)}, operations: [sum], updates: {revise: 36000d},
    sink: {topic: NAME, partitions: 1, config: {retention.ms: -1}}}`

// revisionEdit replaces a part of revisedPipeline. If to begins with a comma, it is added after that part.
type revisionEdit struct {
	fields   string // the paths of specfields that it changes, with commas between them
	from, to string
	ends     bool
}

var revisionEdits = []revisionEdit{
	{"source.where", "d > 0", "d > 1", true},
	{"source.where", "d > 0", "(v+1) > 0", false},
	{"source.derive", "v + 1", "v + 3", true},
	{"source.derive", "v + 2", "v + 3", false},
	{"source.topics", "[a, b]", "[a]", true},
	{"source.topics", "[a, b]", "[a, c1]", true},
	{"source.topics", "[a, b]", "[b, a, c1]", false},
	{"source.regex", "topics: [a, b]", "regex: '^[ab]$'", false},
	{"source.exclude", "[a, b]", "[a, 'b*'], exclude: [b]", true},
	{"source.time", "json", ", time: {field: at, unit: s}", true},
	{"source.within", "json", ", within: inner", true},
	{"source.key", "json", ", key: int32", false}, // Nothing reads the key.
	{"source.unique", "json", ", unique: at", true},
	{"source.fields, source.map", "json", ", fields: [v], map: {v: w}", false},
	{"source.exclude_fields, source.max_silence", "json", ", exclude_fields: [at], max_silence: 1d", false},
	{"source.booleans", "json", ", booleans: true", false},
	{"source.missing", "json", ", missing: [-9999]", true},
	{"source.expect", "json", ", expect: v > 0", false},
	{"source.dismiss", "json", ", dismiss: [a/0/1000]", false},
	{"source.lookup rows", "one.csv", "two.csv", true},
	{"source.lookup.file, source.lookup.encoding", "one.csv", "copy.csv, encoding: gbk", false},
	{"source.lookup", "key: g", "key: {g: inner.g}", false},
	{"group_by", "group_by: g", "group_by: [g, v]", true},
	{"window", "1m", "2m", true},
	{"window.grace", "grace: 1s", "grace: 10s", false},
	{"rollups, sink.topic of rollups, sink.name of rollups", "1m}", ", rollups: [2m]", false},
	{"aggregates", "sum(e", "max(e", false},
	{"operations, min_sample_size, small_sample", "[sum]", "[sum, max], min_sample_size: 3, small_sample: first_value", false},
	{"max_future, max_replay, max_groups, max_samples", "1m}", ", max_future: 2h, max_replay: 999, max_groups: 9, max_samples: 999", false},
	{"description, start, idle", "idle: 1h", "idle: 2h, description: text, start: latest", false},
	{"late, on_error, dead_letter_topic", "1m}", ", late: drop, on_error: skip, dead_letter_topic: letters", false},
	{"updates.every, updates.revise, updates.topic", "36000d", "36500d, every: 1s, topic: '{sink}-latest'", false},
	{"sink.time", "NAME", ", time: start", true},
	{"sink.topic, sink.format, sink.name, sink.namespace, sink.nulls", "NAME", "NAME-new, format: avro, name: R, namespace: n, nulls: nan", false},
	{"sink.fields, sink.timestamps, sink.types", "NAME", ", fields: '{field}_{operation}', timestamps: true, types: {n: long}", false},
	{"sink.create, sink.partitions, sink.replication, sink.config", "partitions: 1, config: {", "create: false, partitions: 2, replication: 1, config: {segment.ms: 99999, ", false},
}

// withoutRevisionEdit has the beginnings of the paths that no edit changes.
var withoutRevisionEdit = []string{
	"having", "top", "series", "max_gap", "baseline", "window.empty", "window.from", // These exclude updates.revise.
	"name", "id", "shard", "partitioner", // A running pipeline cannot change its identity or its shards.
	"source.format", "source.registry", "without", "export", // These need other records or a database, and are planned offline.
}

func TestEveryFieldHasARevisionEdit(t *testing.T) {
	for _, field := range specfields.All() {
		changes := func(e revisionEdit) bool { return slices.Contains(strings.Split(e.fields, ", "), field.Path) }
		exempts := func(path string) bool { return strings.HasPrefix(field.Path+".", path+".") }
		if !slices.ContainsFunc(revisionEdits, changes) && !slices.ContainsFunc(withoutRevisionEdit, exempts) {
			t.Errorf("add an edit of %s to revisionEdits", field.Path)
		}
	}
}

// revisionSpecs returns two specs with a pipeline for each edit, before and after it.
func revisionSpecs(t *testing.T) (base, next []*planner.Plan) {
	dir := t.TempDir()
	for name, factor := range map[string]string{"one.csv": "1", "copy.csv": "1", "two.csv": "2"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte("g,factor\nx,"+factor+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	var before, after []string
	for i, e := range revisionEdits {
		if strings.HasPrefix(e.to, ",") {
			e.to = e.from + e.to
		}
		filled := strings.NewReplacer("NAME", fmt.Sprint("p", i), "DIR", dir)
		before = append(before, filled.Replace("NAME: "+revisedPipeline))
		after = append(after, filled.Replace("NAME: "+strings.Replace(revisedPipeline, e.from, e.to, 1)))
	}
	return plansOf(t, before...), plansOf(t, after...)
}

// plansOf compiles some pipelines, which can export to the database db.
func plansOf(t *testing.T, pipelines ...string) (plans []*planner.Plan) {
	t.Helper()
	text := "databases: {db: {postgres: {env: URL}}}\npipelines: {" + strings.Join(pipelines, ", ") + "}"
	loaded, err := spec.LoadYAML("spec", []byte(text))
	if err != nil {
		t.Fatal(err)
	}
	for _, p := range loaded.Pipelines {
		compiled, err := planner.Compile(p, planner.Options{})
		if err != nil {
			t.Fatal(err)
		}
		plans = append(plans, compiled)
	}
	return plans
}

// verdict is what plan says of one pipeline: all its text, and the codes of its errors and warnings.
type verdict struct{ text, codes string }

// verdicts reviews some plans, and returns the verdicts by name. base may be nil.
func verdicts(t *testing.T, cfg kafka.Config, next, base []*planner.Plan, offline bool) map[string]verdict {
	t.Helper()
	o := plan.Options{Offline: offline, Based: base != nil, KeepOpen: cfg.KeepOpen}
	report, err := plan.Preview(t.Context(), cfg, next, base, o)
	if err != nil {
		t.Fatal(err)
	}
	all := map[string]verdict{}
	for _, p := range report.Pipelines {
		all[p.Name] = verdict{text: fmt.Sprintln(p.Details)}
	}
	for _, f := range report.Findings {
		v := all[f.Pipeline]
		v.text += f.Message + "\n"
		if f.Severity > finding.Note {
			v.codes += " " + string(f.Code)
		}
		all[f.Pipeline] = v
	}
	return all
}

// runToEnd lets a worker read all records, and returns its log. The last windows stay open.
func runToEnd(w *world.World, plans []*planner.Plan) string {
	w.T.Helper()
	worker := program.Launch(w, func(cfg *kafka.Config) { cfg.UntilEnd = true }, plans...)
	if err := <-worker.Done; err != nil {
		w.T.Fatal(err)
	}
	return worker.Log.String()
}

// runUntilMidApril runs plans over 15 days of April 2024 with two records each, and removes the first 12 days from topic a.
func runUntilMidApril(t *testing.T, plans []*planner.Plan) *world.World {
	w := world.New(t, 1, nil)
	w.Create("a", map[string]string{"retention.ms": world.DaysMS(2)})
	for n := range 30 {
		w.PutTexts("a", 0, time.Date(2024, 4, 1, 6+12*n, 0, 0, 0, time.UTC), fmt.Sprintf(`{"v": 1, "n": %d}`, n))
	}
	runToEnd(w, plans)
	w.DeleteBefore("a", 24)
	return w
}

func endsRevisions(v verdict) bool {
	return strings.Contains(v.codes, "revisions-ended") || strings.Contains(v.codes, "table-ends-revisions")
}

// Each edit is planned in three ways and then deployed. A late record shows whether the revisions have really ended.
func TestPlanSaysWhichChangesEndRevisions(t *testing.T) {
	world.InVirtualTime(t, testPlanSaysWhichChangesEndRevisions)
}

func testPlanSaysWhichChangesEndRevisions(t *testing.T) {
	w := world.New(t, 1, nil)
	topics := []string{"a", "b", "c1"}
	for _, topic := range topics {
		if err := w.Fake.CreateTopic(topic, 2, map[string]string{"retention.ms": "-1"}); err != nil {
			t.Fatal(err)
		}
	}
	send := func(after time.Duration) {
		at := time.Date(2024, 1, 1, 0, 0, 0, 0, time.UTC).Add(after)
		value := fmt.Appendf(nil, `{"at": %d, "g": "x", "v": 1, "inner": {"g": "x", "v": 1}}`, at.Unix())
		for _, topic := range topics {
			for partition := range int32(2) {
				r := &kgo.Record{Topic: topic, Partition: partition, Key: []byte("four"), Timestamp: at, Value: value}
				if err := w.Client.ProduceSync(t.Context(), r).FirstErr(); err != nil {
					t.Fatal(err)
				}
			}
		}
	}
	base, next := revisionSpecs(t)
	send(time.Second)
	send(10 * time.Minute)
	runToEnd(w, base)

	cfg := program.Config(w, "plan")
	plans := map[string]map[string]verdict{
		"offline":        verdicts(t, cfg, next, base, true),
		"with a base":    verdicts(t, cfg, next, base, false),
		"without a base": verdicts(t, cfg, next, nil, false),
	}
	send(2 * time.Second)
	log := runToEnd(w, next)
	afterwards := verdicts(t, cfg, next, nil, false)
	for i, e := range revisionEdits {
		name := fmt.Sprint("p", i)
		isRevised := regexp.MustCompile(`Revised windows.* pipeline=` + name + `\b`).MatchString(log)
		if isRevised == e.ends {
			t.Errorf("%q: that the worker revises is %t", e.to, isRevised)
		}
		for how, byName := range plans {
			if endsRevisions(byName[name]) != e.ends {
				t.Errorf("%q: that revisions end is %t, but the plan %s has %q", e.to, e.ends, how, byName[name].codes)
			}
		}
		if endsRevisions(afterwards[name]) {
			t.Errorf("%q: after the deployment, the plan still says:\n%s", e.to, afterwards[name].text)
		}
	}
}

// The source no longer has the first records of April, so the month continues under both specs.
func TestPlanSaysThatMixedWindowsEndRevisions(t *testing.T) {
	world.InVirtualTime(t, testPlanSaysThatMixedWindowsEndRevisions)
}

func testPlanSaysThatMixedWindowsEndRevisions(t *testing.T) {
	within := func(period string) []*planner.Plan {
		return plansOf(t, "p: {source: {topics: a, format: json, unique: {by: $time, within: "+period+"}}, window: 1d, "+
			"rollups: [1mo], aggregates: {total: sum(v)}, updates: {revise: "+period+"}, sink: {topic: out, config: {retention.ms: -1}}}")
	}
	base := within("1h")
	w := runUntilMidApril(t, base)
	// The clock decides what can be revised, so the new period and the retention have to reach back to April.
	forever := []kadm.AlterConfig{{Name: "retention.ms", Value: kadm.StringPtr("-1")}}
	if _, err := kadm.NewClient(w.Client).AlterTopicConfigs(t.Context(), forever, "a"); err != nil {
		t.Fatal(err)
	}
	next := within("36500d")
	cfg := program.Config(w, "plan")
	cfg.KeepOpen = true
	wantParts(t, verdicts(t, cfg, next, nil, false)["p"].text, "ends the revisions of the 1mo windows that end by 2024-05-01")
	wantParts(t, verdicts(t, cfg, next, base, true)["p"].text, "continue under both specs, the change ends the revisions")
}

func TestOnlyRevisableWindowsLoseRevisions(t *testing.T) {
	world.InVirtualTime(t, testOnlyRevisableWindowsLoseRevisions)
}

func testOnlyRevisableWindowsLoseRevisions(t *testing.T) {
	with := func(where, updates string) []*planner.Plan {
		return plansOf(t, "p: {source: {topics: a, format: json, where: "+where+"}, window: 1d, aggregates: {total: sum(v)}, "+
			updates+"sink: {topic: out, config: {retention.ms: -1}}}")
	}
	const same, other = "v > -1", "v > -2"
	const none, short, long = "", "updates: {revise: 5m}, ", "updates: {revise: 36000d}, "
	w := runUntilMidApril(t, with(same, none))
	f := func(old, where, next string, online, offline bool) {
		t.Helper()
		for isOffline, ends := range map[bool]bool{false: online, true: offline} {
			got := verdicts(t, program.Config(w, "plan"), with(where, next), with(same, old), isOffline)["p"]
			if endsRevisions(got) != ends {
				t.Errorf("%q to %q (offline: %t): that revisions end is %t, but the plan has %q", old, next, isOffline, ends, got.codes)
			}
		}
	}
	f(long, other, long, true, true)
	f(none, other, long, false, false)
	f(short, other, short, false, true) // Only the cluster shows that the last window is years old.
	f(long, same, short, true, true)
	f(long, same, none, true, true)
	f(short, same, long, false, false)
}

func TestOfflinePlanSaysWhichFormatsEndRevisions(t *testing.T) {
	t.Parallel()
	// f plans a change of the value for $ in some settings.
	f := func(settings, old, next string, ends bool) {
		t.Helper()
		with := func(value string) []*planner.Plan {
			return plansOf(t, "p: {window: 1m, aggregates: {n: count()}, "+strings.Replace(settings, "$", value, 1)+"}")
		}
		got, isPlanned := verdicts(t, kafka.Config{}, with(next), with(old), true)["p"]
		if !isPlanned || endsRevisions(got) != ends {
			t.Errorf("%s: that revisions end is %t, but the plan says:\n%s", next, ends, got.text)
		}
	}
	const revising = "updates: {revise: 1d}, "
	f(revising+"source: {topics: a, format: $}", "json", "text", true)
	f("source: {topics: a, format: $}", "json", "text", false)
	f(revising+"source: {topics: a, format: influx}, without: $", "tags.a", "tags.b", true)
	f(revising+"source: {topics: a, registry: $}", "source", "sink", false)
	f(revising+"source: a, export: $", "one", "two", false)
}
