package plan_test

import (
	"encoding/binary"
	"errors"
	"fmt"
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

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/tools/testsize"
	"github.com/aggrun/aggrun/pipeline/broker/embedded/testcluster"
	"github.com/aggrun/aggrun/pipeline/command/plan"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/kafka"
	"github.com/aggrun/aggrun/pipeline/verify/commandtest"
)

// This file plans pull requests against a deployed spec. Its tests also run on a real Kafka.

// plannedSpec is deployed, and is the base of each pull request. The line #new stands for added pipelines.
const plannedSpec = `
pipelines:
  dome:
    source: {topics: MY-dome, where: 'state == "tracking"', derive: {warm: temp + 1}}
    window: {size: 2s, grace: 2s}
    operations: [mean, max]
    aggregates: {spread: max(temp) - min(temp)}
    sink: {topic: MY-dome-stats}
  peaks:
    source: {topics: MY-dome-stats, registry: sink, fields: [max_temp]}
    window: 10s
    operations: [max]
  mast:
    source: {topics: MY-mast, format: json, time: {field: at, unit: ms}}
    window: {size: 5s, grace: 1s}
    aggregates: {gust: max(speed), calm: min(speed)}
    sink: {topic: MY-mast-stats, partitions: 1}
  mounts:
    source: {topics: ["MY-mount-*"]}
    window: {size: 4s, grace: 1s}
    operations: [min, stdev]
    sink: {topic: "{topic}-stats", partitions: 2}
  #new
`

// pullRequest is a change of plannedSpec, and the codes of its errors and warnings. Those of errors end
// with !. A code in alone or offline that is "=" stands for the codes of online.
type pullRequest struct {
	name    string
	edits   []string // pairs of old and new text
	online  string   // with --base
	alone   string   // online, without --base
	offline string   // with --base and --schemas
}

func added(pipeline string) []string { return []string{"#new", pipeline} }

// asAggregate replaces the operation of peaks by an aggregate of the same name.
func asAggregate(function string) []string {
	return []string{", fields: [max_temp]", "", "operations: [max]", "aggregates: {max_max_temp: " + function + "(max_temp)}"}
}

var harmful = []pullRequest{
	{"Avro field misspelled", []string{"min(temp)", "min(tmep)"}, "field-missing! values-changed", "=", "="},
	{"topic misspelled", []string{"topics: MY-mast,", "topics: MY-mats,"}, "topic-missing! topics-added topics-dropped", "topic-missing! topics-dropped", "no-schema-file topics-added topics-dropped"},
	{"format forgotten", added("wind: {source: MY-mast, window: 1s, operations: [max]}"), "wrong-format!", "=", "="},
	{"source compacted", added("table: {source: MY-compacted, window: 1s, operations: [max]}"), "source-compacted!", "=", ""},
	{"retention too short", added("brief: {source: MY-brief, window: {size: 5m, grace: 1h}, operations: [max]}"), "source-retention!", "=", ""},
	{"added back without offsets", added("former: {source: MY-dome, window: {size: 1s, grace: 1s}, operations: [max], sink: MY-former}"), "windows-written-twice!", "=", ""},
	{"more replicas than brokers", added("lift: {source: MY-lift, window: 1s, operations: [max], sink: {replication: 9}}"), "sink-invalid!", "=", ""},
	{"setting of a new sink misspelled", added("lift: {source: MY-lift, window: 1s, operations: [max], sink: {config: {cleanup.polcy: delete}}}"), "sink-invalid!", "=", ""},
	{"nulls as NaN", []string{"partitions: 2}", "partitions: 2, nulls: nan}"}, "schema-changed sink-incompatible!", "=", "="},
	{"renamed", []string{"  mast:", "  wind:"}, "pipeline-renamed! windows-written-twice!", "windows-written-twice!", "pipeline-renamed!"},
	{"where matches nothing", []string{`"tracking"`, `"TRACKING"`}, "no-results values-changed", "=", "values-changed"},
	{"where narrowed", []string{`"tracking"`, `"tracking" && temp > 3`}, "values-changed", "=", "="},
	{"wrong time unit", []string{"unit: ms", "unit: s"}, "standing-by! values-changed", "=", "values-changed"},
	{"JSON field misspelled", []string{"calm:", "lull: min(sped), calm:"}, "always-null field-not-seen", "=", "field-not-seen"},
	{"glob misspelled", []string{"mount-*", "mont-*"}, "no-topic topics-dropped", "=", "no-schema-file topics-added topics-dropped"},
	{"second glob misspelled", []string{`"MY-mount-*"`, `"MY-mount-*", "MY-lfit-*"`}, "pattern-unused", "=", "topics-added"},
	{"topic excluded", []string{`mount-*"]`, `mount-*"], exclude: [MY-mount-b]`}, "topics-dropped", "=", "="},
	{"exclude misspelled", []string{`mount-*"]`, `mount-*"], exclude: [MY-mont-b]`}, "pattern-unused", "=", "="},
	{"glob widened to a regex", []string{`topics: ["MY-mount-*"]`, `regex: "MY-(mount-.*|lift)"`}, "topics-added", "=", "="},
	{"start in the future", added("lift: {source: MY-lift, window: 1s, operations: [max], start: 2200-01-01T00:00:00Z}"), "start-in-future", "=", "="},
	{"new sink compacted", added("lift: {source: MY-lift, window: 1s, operations: [max], sink: {config: {cleanup.policy: compact}}}"), "sink-compacted", "=", "="},
	{"dead letters moved", []string{"window: {size: 5s, grace: 1s}", "window: {size: 5s, grace: 1s}\n    dead_letter_topic: MY-rejects"}, "dead-letters-moved", "", "="},
	{"operation replaced by another aggregate", asAggregate("min"), "values-changed", "=", "="},
	{"topic added", []string{`"MY-mount-*"`, `"MY-mount-*", MY-lift`}, "topics-added", "=", "="},
	{"sink of another spec", added("lift: {source: MY-lift, window: 1s, operations: [max], sink: MY-former}"), "sink-shared", "=", ""},
	{"sink renamed", []string{"MY-mast-stats", "MY-wind-stats"}, "sink-changed", "=", "="},
	{"sink renamed to an empty topic", []string{"MY-mast-stats", "MY-empty"}, "sink-changed", "=", "="},
	{"sink renamed to one with results", []string{"MY-mast-stats", "MY-former"}, "setting-ignored sink-changed sink-shared", "=", "sink-changed"},
	{"sink renamed that a stage reads", []string{"{topic: MY-dome-stats}", "{topic: MY-stats}"}, "sink-changed sink-in-use!", "sink-changed", "="},
	{"sink from Avro to JSON", []string{"partitions: 2}", "partitions: 2, format: json}"}, "format-changed", "=", "="},
	{"format that a stage reads", []string{"{topic: MY-dome-stats}", "{topic: MY-dome-stats, format: json}"}, "format-changed sink-in-use!", "=", "="},
	{"one sink for all topics", []string{"{topic}-stats", "MY-all"}, "sink-changed takeover-refused!", "=", "="},
	{"record renamed", []string{"partitions: 2}", "partitions: 2, name: mount}"}, "schema-changed", "=", "="},
	{"window changed", []string{"size: 2s", "size: 5s"}, "window-changed", "=", "="},
	{"group_by added", []string{"window: {size: 4s, grace: 1s}", "window: {size: 4s, grace: 1s}\n    group_by: state"}, "groups-changed", "=", "="},
	{"operation removed that a stage reads", []string{"[mean, max]", "[mean]"}, "field-in-use! field-removed", "=", "="},
	{"aggregate removed", []string{", calm: min(speed)", ""}, "field-removed", "=", "="},
	{"field left out", []string{`mount-*"]`, `mount-*"], fields: [temp]`}, "field-removed", "=", "="},
	{"field renamed", []string{`mount-*"]`, `mount-*"], map: {load: weight}`}, "field-removed", "=", "="},
	{"formula changed", []string{"gust: max(speed)", "gust: max(speed) * 3.6"}, "values-changed", "=", "="},
	{"operands swapped", []string{"max(temp) - min(temp)", "min(temp) - max(temp)"}, "values-changed", "=", "="},
	{"derived field changed", []string{"temp + 1", "temp + 2"}, "values-changed", "=", "="},
	{"having added", []string{"window: {size: 5s, grace: 1s}", "window: {size: 5s, grace: 1s}\n    having: gust > 1000"}, "values-changed", "=", "="},
	{"having misspelled", added("lift: {source: MY-lift, window: 1s, operations: [max], having: max_tmep > 1}"), "result-name-unusable", "=", "="},
	{"JSON dated by the start", []string{"partitions: 1", "partitions: 1, time: start"}, "sink-time-changed", "=", "="},
	{"Avro dated by the start and renamed", []string{"partitions: 2}", "partitions: 2, time: start, name: mount}"}, "schema-changed sink-time-changed", "=", "="},
	{"JSON dated by the end", []string{"partitions: 1", "partitions: 1, time: end, timestamps: true"}, "sink-time-changed", "=", "="},
	{"JSON result typed", []string{"partitions: 1", "partitions: 1, types: {gust: string}"}, "schema-changed", "=", "="},
	{"Avro result typed", []string{"partitions: 2}", "partitions: 2, types: {min_temp: long}}"}, "schema-changed sink-incompatible!", "=", "="},
	{"less grace", []string{"grace: 2s", "grace: 0s"}, "limit-tightened", "=", "="},
	{"pipeline removed", []string{"  peaks:\n    source: {topics: MY-dome-stats, registry: sink, fields: [max_temp]}\n    window: 10s\n    operations: [max]\n", ""}, "pipeline-removed", "", "="},
	{"start changed", []string{"window: {size: 5s, grace: 1s}", "window: {size: 5s, grace: 1s}\n    start: -1h"}, "start-ignored", "", "="},
	{"partitions changed", []string{"partitions: 1", "partitions: 8"}, "setting-ignored", "=", "="},
	{"retention changed", []string{"partitions: 1", "partitions: 1, config: {retention.ms: 30d}"}, "setting-ignored", "=", "="},
	{"max_groups without groups", []string{"window: {size: 5s, grace: 1s}", "window: {size: 5s, grace: 1s}\n    max_groups: 5"}, "setting-ignored", "=", "="},
	{"too few groups", added("few: {source: MY-lift, window: 9s, operations: [max], group_by: temp, max_groups: 1}"), "bad-records", "=", ""},
	{"increase of a gauge", added("wind: {source: {topics: MY-mast, format: json}, window: 1h, aggregates: {n: increase(20 - speed)}}"), "counter-drops", "=", ""},
	{"month of samples", added("wind: {source: {topics: MY-mast, format: json}, window: 1h, rollups: [1mo], max_samples: 100000, aggregates: {run: integral(speed)}}"), "too-many-samples", "=", ""},
	{"wrong partitioner", added("keyed: {source: MY-mount-a, window: 1s, operations: [max], group_by: $key, shard: partition, partitioner: crc32}"), "would-stop!", "=", ""},
	{"new stage forgets the registry", added("top: {source: MY-lift-aggregated, window: 9s, operations: [max]}\n  lift: {source: MY-lift, window: 1s, operations: [max]}"), "wrong-registry!", "=", ""},
	{"new stage misspells a field", added("top: {source: {topics: MY-lift-aggregated, registry: sink, fields: [max_tmp]}, window: 9s, operations: [max]}\n  lift: {source: MY-lift, window: 1s, operations: [max]}"), "field-in-use!", "=", "="},
}

var harmless = []pullRequest{
	{name: "nothing"},
	{name: "quiet alert", edits: added("lift: {source: MY-lift, window: 1s, operations: [max], having: max_temp > 1000}")},
	{name: "description", edits: []string{"  dome:", "  dome:\n    description: the dome"}},
	{name: "operation added", edits: []string{"[mean, max]", "[stdev, mean, max]"}},
	{name: "aggregate added", edits: []string{"gust:", "usual: mean(speed), gust:"}},
	{name: "derived field added", edits: []string{"warm: temp + 1", "warm: temp + 1, cold: temp - 1"}},
	{name: "helper and aggregate added", edits: []string{"format: json,", "format: json, derive: {knots: speed * 1.94},", "gust:", "knots: max(knots), gust:"}},
	{name: "field added", edits: []string{"[max_temp]", "[max_temp, mean_load]"}},
	{name: "field added to both stages", edits: []string{"[mean, max]", "[mean, max, min]", "[max_temp]", "[max_temp, min_temp]"}},
	{name: "fields written out", edits: []string{`mount-*"]`, `mount-*"], fields: [load, temp]`}},
	{name: "pipeline added", edits: added("lift: {source: MY-lift, window: 1s, operations: [max, stdev], start: latest}")},
	{name: "pipeline with sink settings", edits: added("lift: {source: MY-lift, window: 1s, operations: [max], sink: {replication: 1, config: {retention.ms: 30d}}}")},
	{name: "two stages added", edits: added("top: {source: {topics: MY-lift-aggregated, registry: sink, fields: [max_temp]}, window: 9s, operations: [max]}\n  lift: {source: MY-lift, window: 1s, operations: [max]}")},
	{name: "pipeline of rare records", edits: added("rare: {source: {topics: MY-lift, where: 'load == 0'}, window: 1s, operations: [max]}")},
	{name: "timestamps added", edits: []string{"partitions: 2}", "partitions: 2, timestamps: true}", "partitions: 1", "partitions: 1, timestamps: true"}},
	{name: "more grace", edits: []string{"grace: 2s", "grace: 10s"}},
	{name: "glob written out", edits: []string{`"MY-mount-*"`, "MY-mount-a, MY-mount-b"}},
	{name: "glob as a regex", edits: []string{`topics: ["MY-mount-*"]`, `regex: "MY-mount-.*"`}},
	{name: "glob as a regex of the same topics", edits: []string{`topics: ["MY-mount-*"]`, `regex: "MY-mount-[a-z]+"`}},
	{name: "operation as an aggregate", edits: asAggregate("max"), alone: "values-changed"},
	{name: "renamed with id", edits: []string{"  mast:", "  wind:\n    id: mast"}},
	{name: "reordered", edits: []string{"[min, stdev]", "[stdev, min]", "gust: max(speed), calm: min(speed)", "calm: min(speed), gust: max(speed)"}},
	{name: "defaults written out", edits: []string{"window: {size: 4s, grace: 1s}", "window: {size: 4000ms, advance: 4s, grace: 1s}\n    late: drop\n    start: earliest"}},
	{name: "higher limits", edits: []string{"window: {size: 4s, grace: 1s}", "window: {size: 4s, grace: 1s}\n    max_future: 1h\n    idle: 3m\n    late: dead_letter"}},
	{name: "expressions respelled", edits: []string{`'state == "tracking"'`, `"(state=='tracking')"`, "max(temp) - min(temp)", "(max( temp ))-min(temp)"}, alone: "values-changed"},
}

// TestEndToEndPlan deploys a spec, and plans pull requests against it: every fourth in one of three ways,
// or at full size each in all of them.
func TestEndToEndPlan(t *testing.T) {
	s := newStage(t)
	s.fillPlannedTopics()
	base, schemas := s.Spec(plannedSpec), t.TempDir()
	s.Run(base, nil)
	former := s.Spec("pipelines: {former: {source: MY-dome, window: {size: 1s, grace: 1s}, operations: [max], sink: MY-former}}")
	s.Run(former, func(cfg *kafka.Config) { cfg.Group = s.Prefix + "expired" })
	s.download(schemas, base)
	s.download(schemas, s.Spec("pipelines: {lift: {source: MY-lift, window: 1s, operations: [max]}}"))
	before := s.inventory()
	var plans sync.WaitGroup
	slots := make(chan struct{}, 4)
	for i, pr := range slices.Concat(harmful, harmless) {
		for old := range slices.Chunk(pr.edits, 2) {
			if strings.Count(plannedSpec, old[0]) != 1 {
				t.Fatalf("%s: the spec does not have %q once", pr.name, old[0])
			}
		}
		next := s.Spec(strings.NewReplacer(pr.edits...).Replace(plannedSpec))
		slots <- struct{}{}
		plans.Go(func() {
			defer func() { <-slots }()
			for way, how := range []review{{base: base}, {}, {base: base, schemas: schemas}} {
				if want := []string{pr.online, pr.alone, pr.offline}[way]; testsize.Long() || i%4 == 0 && way == i%3 {
					s.checkPlan(pr.name, strings.Replace(want, "=", pr.online, 1), next, how)
				}
			}
		})
	}
	plans.Wait()
	if after := s.inventory(); after != before {
		t.Errorf("plan has changed the cluster from\n%s\nto\n%s", before, after)
	}
}

// TestEndToEndPlanAfterDeploy checks that a change is reported until it is deployed, and again when it is
// rolled back.
func TestEndToEndPlanAfterDeploy(t *testing.T) {
	s := newStage(t)
	s.fillPlannedTopics()
	const old = `pipelines: {p: {source: {topics: "MY-mount-*"}, window: {size: 1s, grace: 1s}, operations: [min]}}`
	first, second := s.Spec(old), s.Spec(strings.NewReplacer("size: 1s", "size: 2s", "[min]", "[min, max]", "mount-*", "mount-a").Replace(old))
	s.Run(first, nil)
	s.checkPlan("before", "topics-dropped window-changed", second, review{})
	if out := s.passingPlan(second, ""); !strings.Contains(out, "will hold windows of 1s and windows of 2s") {
		t.Errorf("the old window is not named:\n%s", out)
	}
	for edit, want := range map[[2]string]string{
		{"mount-*", "mont-*"}: "changed; waits for a topic",
		{"{p:", "{q:"}:        "renamed; startup would refuse it",
		{`*"}`, `*", format: json}, sink: {format: avro}`}: "changed; stands by",
		{"[min]", "[min], start: -1h"}:                     "changed; results stay the same",
	} {
		if out := s.planText(s.Spec(strings.Replace(old, edit[0], edit[1], 1)), review{base: first}); !strings.Contains(out, want) {
			t.Errorf("%s: want %q:\n%s", edit[1], want, out)
		}
	}
	s.fillAvro(s.Prefix+"mount-a", 2, time.Minute)
	s.Run(second, nil)
	s.checkPlan("after", "", second, review{})
	s.checkPlan("after, with a base", "", second, review{base: second})
	s.checkPlan("the same topic by a glob", "", s.Spec(strings.NewReplacer("size: 1s", "size: 2s", "[min]", "[min, max]", "mount-*", "mount-[a]").Replace(old)), review{})
	s.checkPlan("rollback", "field-removed topics-added window-changed", first, review{})
	s.checkPlan("a base that is not deployed", "field-removed topics-added window-changed", first, review{base: first})
}

func TestEndToEndPlanOfDeletedSink(t *testing.T) {
	s := newStage(t)
	s.fillAvro(s.CreateTopic(t, "dome", 1), 1, 5*time.Minute)
	deployed := s.Spec(`pipelines: {p: {source: MY-dome, window: {size: 1s, grace: 1s}, operations: [min], sink: MY-stats}}`)
	s.Run(deployed, nil)
	if _, err := s.Admin.DeleteTopic(s.Context(), s.Prefix+"stats"); err != nil {
		t.Fatal(err)
	}
	testcluster.Eventually(t, func() bool {
		return strings.Contains(s.planText(deployed, review{}), "until you create the topic")
	})
	s.checkPlan("deleted", "sink-missing", deployed, review{})
	s.fillAvro(s.CreateTopic(t, "mount", 1), 1, 5*time.Minute)
	grown := s.Spec(`pipelines: {p: {source: {topics: [MY-dome, MY-mount]}, window: {size: 1s, grace: 1s}, operations: [min], sink: MY-stats}}`)
	s.checkPlan("deleted, with another source topic", "sink-missing topics-added", grown, review{})

	s.CreateTopic(t, "stats", 1)
	testcluster.Eventually(t, func() bool {
		return strings.Contains(s.planText(deployed, review{}), "deleted and created again")
	})
	s.checkPlan("created again", "sink-changed", deployed, review{})
}

// A sink that does not exist may be a new one although sink.topic is the same, or one that only a dropped topic has used.
func TestEndToEndPlanTellsNewSinksFromDeletedOnes(t *testing.T) {
	s := newStage(t)
	for _, name := range []string{"dome", "mount"} {
		s.fillAvro(s.CreateTopic(t, name, 1), 1, 5*time.Minute)
	}
	reading := func(name, source, sink string) string {
		return s.Spec(`pipelines: {` + name + `: {source: ` + source + `, window: {size: 1s, grace: 1s}, operations: [min], sink: '` + sink + `'}}`)
	}
	s.Run(reading("p", "{regex: 'MY-(dome)'}", "MY-stats-{1}"), nil)
	s.checkPlan("another capture", "sink-changed takeover-refused!", reading("p", "{regex: 'MY-(do)me'}", "MY-stats-{1}"), review{})

	// A topic is dropped, its sink is deleted, and the topic is added again.
	for i, c := range []struct{ pipeline, sink, deleted string }{{"q", "{topic}-stats", "mount-stats"}, {"r", "MY-shared", "shared"}} {
		both := reading(c.pipeline, "{topics: [MY-dome, MY-mount]}", c.sink)
		s.Run(both, nil)
		s.fillAvro(s.Prefix+"dome", 1, time.Duration(3-i)*time.Minute) // newer than all earlier records
		s.Run(reading(c.pipeline, "MY-dome", c.sink), nil)
		if _, err := s.Admin.DeleteTopic(s.Context(), s.Prefix+c.deleted); err != nil {
			t.Fatal(err)
		}
		testcluster.Eventually(t, func() bool {
			return strings.Contains(s.planText(both, review{}), "If a running worker still writes there")
		})
		s.checkPlan(c.sink, "sink-missing topics-added", both, review{})
	}
}

// TestEndToEndPlanStandingWarnings checks that the warnings of a deployed spec do not fail harmless changes.
func TestEndToEndPlanStandingWarnings(t *testing.T) {
	s := newStage(t)
	s.fill(s.CreateTopic(t, "mast", 1), 1, time.Minute, func(i int, _ time.Time) []byte {
		return fmt.Appendf(nil, `{"speed": %d, "inner": {"x": 1}}`, i)
	})
	const old = `pipelines: {p: {source: {topics: [MY-mast, "MY-later-*"], format: json}, window: {size: 1s, grace: 1s}, operations: [min], aggregates: {a: max(rare)}}}`
	first := s.Spec(old)
	s.checkPlan("new", "always-null field-not-seen numbers-not-aggregated pattern-unused", first, review{})
	if out := s.passingPlan(first, ""); !strings.Contains(out, "field inner.x are not aggregated. To aggregate them, write `fields: [") {
		t.Errorf("the advice is not a sentence:\n%s", out)
	}
	s.Run(first, nil)
	for _, next := range []string{first, s.Spec(strings.Replace(old, "[min]", "[min, max]", 1))} {
		s.checkPlan("deployed", "", next, review{})
		s.checkPlan("deployed", "", next, review{base: first})
	}
	s.checkPlan("another rare field", "always-null field-not-seen", s.Spec(strings.Replace(old, "a: ", "b: max(sped), a: ", 1)), review{base: first})

	// A field that the producer has renamed is a warning although the spec has not changed.
	s.fill(s.CreateTopic(t, "later-a", 1), 1, time.Minute, func(i int, _ time.Time) []byte {
		return fmt.Appendf(nil, `{"speed": %d, "rare_count": 1}`, i)
	})
	s.checkPlan("renamed", "field-not-seen", first, review{base: first})
}

// stage is a cluster that may be a real one.
type stage struct {
	*commandtest.Stage
	loading sync.Mutex // Load remembers specs, and pull requests are planned side by side.
}

func newStage(t *testing.T) *stage { return &stage{Stage: commandtest.New(t)} }

// review says what a spec is compared with. It is offline if there are schemas.
type review struct{ base, schemas string }

func (s *stage) plan(path string, how review) *plan.Report {
	s.T.Helper()
	s.loading.Lock()
	cfg, plans := s.Load(path)
	var base []*planner.Plan
	if how.base != "" {
		_, base = s.Load(how.base)
	}
	s.loading.Unlock()
	o := plan.Options{Based: how.base != "", Offline: how.schemas != "", Schemas: how.schemas, Group: cfg.Group}
	if !o.Offline {
		o.Registries = cfg.Registries
	}
	report, err := plan.Preview(s.Context(), cfg, plans, base, o)
	if err != nil {
		s.T.Errorf("%s: %v", path, err)
		return &plan.Report{}
	}
	return report
}

// planText returns the summaries and the findings of a plan.
func (s *stage) planText(path string, how review) (text string) {
	s.T.Helper()
	report := s.plan(path, how)
	for _, p := range report.Pipelines {
		text += p.Summary + "\n"
	}
	for _, f := range report.Findings {
		text += f.String() + "\n"
	}
	return text
}

// checkPlan compares the errors and warnings of a plan with their codes.
func (s *stage) checkPlan(name, want, path string, how review) {
	s.T.Helper()
	report := s.plan(path, how)
	var codes []string
	for _, f := range report.Findings {
		if mark, counts := map[finding.Severity]string{finding.Error: "!", finding.Warning: ""}[f.Severity]; counts {
			codes = append(codes, string(f.Code)+mark)
		}
	}
	slices.Sort(codes)
	if got := strings.Join(slices.Compact(codes), " "); got != want {
		s.T.Errorf("%s %+v:\ngot  %s\nwant %s\n%v", name, how, got, want, report.Findings)
	}
}

// download writes the schema files of a spec into a folder.
func (s *stage) download(folder, path string) {
	s.T.Helper()
	cfg, plans := s.Load(path)
	files, err := plan.SchemaFiles(s.Context(), cfg, plans)
	s.Must(err)
	for _, f := range files {
		if f.Text == nil {
			s.T.Fatalf("topic %s has no file: %s", f.Topic, f.Problem)
		}
		s.Must(os.WriteFile(filepath.Join(folder, f.Name), f.Text, 0o600))
	}
}

// passingPlan returns the text of a plan that must have no error.
func (s *stage) passingPlan(path, base string) string {
	s.T.Helper()
	text := s.planText(path, review{base: base})
	if strings.Contains(text, "error[") {
		s.T.Errorf("the plan has an error:\n%s", text)
	}
	return text
}

func (s *stage) fillPlannedTopics() {
	s.CreateTopicWith(s.T, "compacted", 1, map[string]string{"cleanup.policy": "compact"})
	s.CreateTopicWith(s.T, "brief", 1, map[string]string{"retention.ms": "3600000"})
	s.CreateTopic(s.T, "empty", 1)
	for name, partitions := range map[string]int32{"dome": 1, "lift": 1, "mount-a": 2, "mount-b": 1} {
		s.fillAvro(s.CreateTopic(s.T, name, partitions), partitions, 5*time.Minute)
	}
	s.fill(s.CreateTopic(s.T, "mast", 1), 1, 5*time.Minute, func(i int, at time.Time) []byte {
		return fmt.Appendf(nil, `{"at": %d, "speed": %d}`, at.UnixMilli(), i%13)
	})
}

func (s *stage) fillAvro(topic string, partitions int32, ago time.Duration) {
	const text = `{"type": "record", "name": "reading", "fields": [
		{"name": "state", "type": "string"}, {"name": "temp", "type": "double"}, {"name": "load", "type": "double"}]}`
	id := s.Register(s.SourceRegistry, topic, text)
	schema, err := avro.Parse(text)
	s.Must(err)
	s.fill(topic, partitions, ago, func(i int, _ time.Time) []byte {
		record := map[string]any{"state": []string{"tracking", "tracking", "parked"}[i%3], "temp": float64(i % 7), "load": float64(i)}
		value, err := schema.AppendEncode(binary.BigEndian.AppendUint32([]byte{0}, uint32(id)), record)
		s.Must(err)
		return value
	})
}

// fill writes 30 s of records, more than plan tries at first. All have the same key.
func (s *stage) fill(topic string, partitions int32, ago time.Duration, value func(i int, at time.Time) []byte) {
	var records []*kgo.Record
	// The records always lie in the middle between two tenths of a second. If the clock decided that, they would now
	// and then fall on the bounds of the windows, which is a finding of its own.
	began := time.Now().Add(-ago).Truncate(time.Second).Add(50 * time.Millisecond)
	for i := range 300 {
		at := began.Add(time.Duration(i) * 100 * time.Millisecond)
		records = append(records, &kgo.Record{Topic: topic, Partition: int32(i) % partitions, Key: []byte("d"), Timestamp: at, Value: value(i, at)})
	}
	s.Produce(records...)
}

// inventory lists the test's topics with their ends, its groups with their offsets, and its sinks' subjects.
func (s *stage) inventory() string {
	ctx := s.Context()
	var lines []string
	topics, err := s.Admin.ListTopics(ctx)
	if err != nil {
		s.T.Fatal(err)
	}
	// Other tests may be deleting their topics, which would fail a request for the ends of all.
	own := slices.DeleteFunc(topics.Names(), func(name string) bool { return !strings.HasPrefix(name, s.Prefix) })
	ends, err := s.Admin.ListEndOffsets(ctx, own...)
	groups, err2 := s.Admin.ListGroups(ctx)
	subjects, err3 := s.Registry(s.SinkRegistry).Subjects(ctx)
	if err = errors.Join(err, err2, err3); err != nil {
		s.T.Fatal(err)
	}
	ends.Each(func(o kadm.ListedOffset) { lines = append(lines, fmt.Sprint(o.Topic, " ", o.Partition, " ", o.Offset)) })
	for _, group := range groups.Groups() {
		offsets, _ := s.Admin.FetchOffsets(ctx, group)
		lines = append(lines, fmt.Sprint(group, offsets.Sorted()))
	}
	for _, subject := range subjects {
		versions, _ := s.Registry(s.SinkRegistry).SubjectVersions(ctx, subject)
		lines = append(lines, fmt.Sprint(subject, versions))
	}
	slices.Sort(lines)
	return strings.Join(slices.DeleteFunc(lines, func(line string) bool { return !strings.HasPrefix(line, s.Prefix) }), "\n")
}
