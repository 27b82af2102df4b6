package main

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

	"github.com/aggrun/aggrun/internal/specfields"
)

// revisedPipeline is what the edits below are made in. NAME is the name of the pipeline, and DIR has its tables.
const revisedPipeline = `{source: {topics: [a, b], format: json, derive: {d: v + 1, e: v + 2}, where: d > 0,
    lookup: {l: {file: DIR/one.csv, key: g}}},
    group_by: g, window: 1m, idle: 1h, aggregates: {n: sum(e * l.factor)}, operations: [sum], updates: {revise: 36000d},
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
	{"window.grace", "1m", "{size: 1m, grace: 10s}", false},
	{"rollups, sink.topic of rollups, sink.name of rollups", "1m", ", rollups: [2m]", false},
	{"aggregates", "sum(e", "max(e", false},
	{"operations, min_sample_size, small_sample", "[sum]", "[sum, max], min_sample_size: 3, small_sample: first_value", false},
	{"max_future, max_replay, max_groups, max_samples", "1m", ", max_future: 2h, max_replay: 999, max_groups: 9, max_samples: 999", false},
	{"description, start, idle", "idle: 1h", "idle: 2h, description: text, start: latest", false},
	{"late, on_error, dead_letter_topic", "1m", ", late: drop, on_error: skip, dead_letter_topic: letters", false},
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
func (s *stage) revisionSpecs() (base, next string) {
	dir := s.t.TempDir()
	for name, factor := range map[string]string{"one.csv": "1", "copy.csv": "1", "two.csv": "2"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte("g,factor\nx,"+factor+"\n"), 0o600); err != nil {
			s.t.Fatal(err)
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
	return s.specOf(before...), s.specOf(after...)
}

func endsRevisions(v verdict) bool {
	return strings.Contains(v.codes, "revisions-ended") || strings.Contains(v.codes, "table-ends-revisions")
}

// Each edit is planned in three ways and then deployed. A late record shows whether the revisions have really ended.
func TestPlanSaysWhichChangesEndRevisions(t *testing.T) {
	t.Parallel()
	s := stageIn(t, folderWithSources(t, map[string]string{"a": "-1", "b": "-1", "c1": "-1"}))
	send := func(after time.Duration) {
		at := backfillEpoch.Add(after)
		value := fmt.Appendf(nil, `{"at": %d, "g": "x", "v": 1, "inner": {"g": "x", "v": 1}}`, at.Unix())
		for _, topic := range []string{"a", "b", "c1"} {
			for partition := range int32(2) {
				s.produce(&kgo.Record{Topic: topic, Partition: partition, Key: []byte("four"), Timestamp: at, Value: value})
			}
		}
	}
	base, next := s.revisionSpecs()
	send(time.Second)
	send(10 * time.Minute)
	s.must("run", "-f", base, "--until-end")

	plans := map[string]map[string]verdict{
		"offline":        s.planned("-f", next, "--base", base, "--offline"),
		"with a base":    s.planned("-f", next, "--base", base),
		"without a base": s.planned("-f", next),
	}
	send(2 * time.Second)
	log := s.must("run", "-f", next, "--until-end").stderr
	afterwards := s.planned("-f", next)
	for i, e := range revisionEdits {
		name := fmt.Sprint("p", i)
		isRevised := regexp.MustCompile(`Revised windows.* pipeline=` + name + `\b`).MatchString(log)
		if isRevised == e.ends {
			t.Errorf("%q: that the worker revises is %t", e.to, isRevised)
		}
		for how, verdicts := range plans {
			if endsRevisions(verdicts[name]) != e.ends {
				t.Errorf("%q: that revisions end is %t, but the plan %s has %q", e.to, e.ends, how, verdicts[name].codes)
			}
		}
		if endsRevisions(afterwards[name]) {
			t.Errorf("%q: after the deployment, the plan still says:\n%s", e.to, afterwards[name].text)
		}
	}
}

// The source no longer has the first records of April, so the month continues under both specs.
func TestPlanSaysThatMixedWindowsEndRevisions(t *testing.T) {
	t.Parallel()
	s := aprilStage(t)
	within := func(period string) string {
		return s.specOf("p: {source: {topics: a, format: json, unique: {by: $time, within: " + period + "}}, window: 1d, " +
			"rollups: [1mo], aggregates: {total: sum(v)}, updates: {revise: " + period + "}, sink: {topic: out, config: {retention.ms: -1}}}")
	}
	base := within("1h")
	s.runUntilMidApril(base)
	// The clock decides what can be revised, so the new period and the retention have to reach back to April.
	forever := []kadm.AlterConfig{{Name: "retention.ms", Value: kadm.StringPtr("-1")}}
	if _, err := s.admin.AlterTopicConfigs(s.context(), forever, "a"); err != nil {
		t.Fatal(err)
	}
	args := []string{"-f", within("36500d"), "--keep-open-windows"}
	m := meters{stage: s}
	m.says(s.planned(args...)["p"].text, "ends the revisions of the 1mo windows that end by 2024-05-01")
	m.says(s.planned(append(args, "--base", base, "--offline")...)["p"].text, "continue under both specs, the change ends the revisions")
}

func TestOnlyRevisableWindowsLoseRevisions(t *testing.T) {
	t.Parallel()
	s := aprilStage(t)
	with := func(where, updates string) string {
		return s.specOf("p: {source: {topics: a, format: json, where: " + where + "}, window: 1d, aggregates: {total: sum(v)}, " +
			updates + "sink: {topic: out, config: {retention.ms: -1}}}")
	}
	const same, other = "v > -1", "v > -2"
	const none, short, long = "", "updates: {revise: 5m}, ", "updates: {revise: 36000d}, "
	s.runUntilMidApril(with(same, none))
	f := func(old, where, next string, online, offline bool) {
		t.Helper()
		for flag, ends := range map[string]bool{"--offline=false": online, "--offline": offline} {
			got := s.planned("-f", with(where, next), "--base", with(same, old), flag)["p"]
			if endsRevisions(got) != ends {
				t.Errorf("%q to %q with %s: that revisions end is %t, but the plan has %q", old, next, flag, ends, got.codes)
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
	s := aprilStage(t)
	// f plans a change of the value for $ in some settings.
	f := func(settings, old, next string, ends bool) {
		t.Helper()
		with := func(value string) string {
			return s.spec("databases: {db: {postgres: {env: URL}}}\npipelines: {p: {window: 1m, aggregates: {n: count()}, " +
				strings.Replace(settings, "$", value, 1) + "}}")
		}
		got, isPlanned := s.planned("-f", with(next), "--base", with(old), "--offline")["p"]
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
