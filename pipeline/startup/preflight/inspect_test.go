package preflight_test

import (
	"errors"
	"fmt"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/broker/embedded"
	"github.com/aggrun/aggrun/pipeline/command/acls"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/kafka"
	"github.com/aggrun/aggrun/pipeline/startup/preflight"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/aggrun/aggrun/pipeline/worker/supervisor"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sr"
)

// state returns the topics, groups, offsets and sink subjects of the world.
func state(w *world.World) string {
	w.T.Helper()
	ctx, admin := w.T.Context(), kadm.NewClient(w.Client)
	topics, err1 := admin.ListTopics(ctx)
	groups, err2 := admin.ListGroups(ctx)
	offsets := admin.FetchManyOffsets(ctx, groups.Groups()...)
	client, err3 := sr.NewClient(sr.URLs(w.Sink))
	if err := errors.Join(err1, err2, err3); err != nil {
		w.T.Fatal(err)
	}
	subjects, err := client.Subjects(ctx)
	slices.Sort(subjects)
	state := fmt.Sprint(topics.Names(), groups.Groups(), offsets, err)
	for _, subject := range subjects {
		versions, err := client.SubjectVersions(ctx, subject)
		state += fmt.Sprint(subject, versions, err)
	}
	return state
}

// summary returns the findings of a report without their messages.
func summary(r preflight.Report) string {
	var all []string
	for _, f := range r.Findings {
		all = append(all, fmt.Sprintf("%s[%s] %s", f.Severity, f.Code, strings.TrimPrefix(f.Path, "pipelines.p.")))
	}
	return strings.Join(all, ", ")
}

// Check finds everything that is wrong at once, each at its place. A start is refused if and only if it
// finds an error, and neither of them writes anything then.
func TestCheckAgreesWithTheStart(t *testing.T) {
	const keep = ", sink: {config: {retention.ms: -1}}"
	for name, c := range map[string]struct{ before, spec, want string }{
		"nothing wrong":     {"", "source: src-a" + keep, ""},
		"misspelled fields": {"", "source: {topics: src-a, where: valu0 > 0, fields: [valu1]}" + keep, "error[field-missing] source.where, error[field-missing] source.fields[0], warning[nothing-aggregated] operations"},
		"misspelled topic":  {"", "source: {topics: src-x}", "error[topic-missing] source.topics"},
		"format forgotten":  {"", "source: {topics: plain}", "error[wrong-format] source.format"},
		"JSON misspelled":   {"", "source: {topics: plain, format: json, fields: [x, TS]}" + keep, "warning[field-not-seen] source.fields[1]"},
		"JSON, maybe rare":  {"", "source: {topics: plain, format: json, fields: [x, tss], exclude_fields: ts}" + keep, "note[field-not-seen] source.fields[1]"},
		"wrong unit":        {"", "source: {topics: plain, format: json, time: {field: ts, unit: ms}}" + keep, "error[wrong-time-unit] source.time"},
		"local time":        {"", "source: {topics: plain, format: json, derive: {at: ts - 8 * 3600 + 1}, time: at}" + keep, "warning[times-shifted] source.time"},
		"old records":       {"", "source: src-a, sink: {config: {retention.ms: 1d}}", "warning[sink-retention] sink.config"},
		"all at once": {"", "source: {topics: compacted, where: valu0 > 0}, sink: {create: false}",
			"error[source-retention] window, error[source-compacted] source.topics, error[field-missing] source.where, error[sink-missing] sink.create"},
		"incompatible sink":            {"source: src-a" + keep, "source: src-a, sink: {nulls: nan}", "error[sink-incompatible] sink"},
		"JSON to an incompatible sink": {"source: {topics: plain, format: json}, sink: {format: avro}", "source: {topics: plain, format: json}, sink: {format: avro, nulls: nan}", "error[sink-incompatible] sink"},
		"another shard":                {"source: src-a" + keep, "source: src-a, group_by: $partition, shard: partition", "error[takeover-refused] pipelines.p"},
	} {
		t.Run(name, func(t *testing.T) {
			w := world.New(t, 1, map[string]int32{"src-a": 1})
			w.Sink = embeddedRegistry(t)
			w.Create("plain", nil)
			w.Create("compacted", map[string]string{"cleanup.policy": "compact,delete", "retention.ms": "1000"})
			w.Describe("compacted")
			feed := func(at time.Time) {
				w.Feed(stream.Partition{Topic: "src-a"}, 20)
				w.PutTexts("plain", 0, at, fmt.Sprintf(`{"ts":%d,"x":1}`, at.Unix()))
			}
			whole := func(fields string) string { return "pipelines: {p: {window: 1s, operations: sum, " + fields + "}}" }
			if feed(world.Epoch); c.before != "" {
				if _, err := program.RunWithLog(w, whole(c.before)); err != nil {
					t.Fatal(err)
				}
				feed(world.Epoch.Add(time.Hour))
			}
			before, report := state(w), program.Inspect(w, whole(c.spec))
			if got := summary(report); got != c.want || state(w) != before {
				t.Errorf("got  %s\nwant %s\n%v\nbefore: %s\nafter: %s", got, c.want, report.Findings, before, state(w))
			}
			_, err := program.RunWithLog(w, whole(c.spec))
			if refused := strings.HasPrefix(c.want, "error"); refused != (err != nil) || refused && (state(w) != before || len(report.Create)+len(report.Register) > 0) {
				t.Errorf("the start gives %v, and was to create %v\nbefore: %s\nafter: %s", err, report.Create, before, state(w))
			}
		})
	}
}

// embeddedRegistry returns a registry that checks compatibility.
func embeddedRegistry(t *testing.T) string {
	c, err := embedded.Start(embedded.Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	return c.SinkRegistry()
}

// A topic that only a glob matches, and that the pipeline can do without, is no error.
func TestCheckOfAnUnsuitableTopic(t *testing.T) {
	w := world.New(t, 1, map[string]int32{"src-a": 1})
	w.Create("src-b", map[string]string{"cleanup.policy": "compact"})
	report := program.Inspect(w, `pipelines: {p: {source: {topics: "src-*"}, window: 1s, operations: sum}}`)
	if got := summary(report); got != "warning[source-compacted] source.topics" || !slices.Equal(report.Create, []string{"src-a-aggregated"}) {
		t.Errorf("got %s, to create %v", got, report.Create)
	}
}

// The report has what was read, and what a start would do. The permissions of acls.ForPlan are enough for it.
func TestCheckWithItsPermissionsAlone(t *testing.T) {
	const text = `pipelines: {p: {source: src-a, window: {size: 1s, grace: 1s}, operations: sum, sink: {config: {retention.ms: -1}}}}`
	var granted []kfake.ACL
	for _, a := range acls.ForPlan(kafka.Config{Group: "g"}, []*planner.Plan{testkit.Parsed(t, text)}) {
		resource, _ := kmsg.ParseACLResourceType(a.Resource)
		operation, _ := kmsg.ParseACLOperation(a.Operation)
		granted = append(granted, kfake.ACL{Resource: resource, Name: a.Name, Pattern: kmsg.ACLResourcePatternTypeLiteral, Operation: operation, Allow: true})
	}
	w := world.NewGuarded(t, 1, map[string]int32{"src-a": 1}, world.AsUser("root"), kfake.EnableSASL(), kfake.EnableACLs(),
		kfake.Superuser("PLAIN", "root", "root"), kfake.User("PLAIN", "ci", "ci", granted...))
	id := stream.Partition{Topic: "src-a"}
	w.Feed(id, 150)
	r := program.Inspect(w, text, world.AsUser("ci"))
	if tail := r.Topics[0].Tail; summary(r) != "" || !r.First || len(r.Create) != 1 || len(r.Register) != 1 || len(r.Positions) != 1 || len(tail.Records) != 100 || tail.Bounds[id].End.Stable != 150 {
		t.Errorf("before the first start: %+v", r)
	}
	cfg := program.Config(w, "w")
	cfg.UntilEnd, cfg.Options = true, append(cfg.Options, w.Root...)
	if _, err := kafka.Run(t.Context(), cfg, []*planner.Plan{testkit.Parsed(t, text)}); err != nil {
		t.Fatal(err)
	}
	if r = program.Inspect(w, text, world.AsUser("ci")); summary(r) != "" || r.First || len(r.Create)+len(r.Register) > 0 || r.Commits[id].Offset != 150 {
		t.Errorf("after it: %+v", r)
	}
	if _, err := kadm.NewClient(w.Client).DeleteGroup(t.Context(), "g.p"); err != nil {
		t.Fatal(err)
	}
	if got := summary(program.Inspect(w, text, world.AsUser("ci"))); got != "error[windows-written-twice] sink.topic" {
		t.Errorf("without offsets: %s", got)
	}
}

func TestInspectNamesWhatDoesNotAnswer(t *testing.T) {
	w := world.New(t, 1, world.TwoTopics())
	gone := httptest.NewServer(nil)
	cfg := program.Config(w, "plan")
	cfg.Registries["sink"] = gone.URL
	gone.Close()
	w.Fake.Close()
	_, err := supervisor.Inspect(t.Context(), cfg, []*planner.Plan{w.Plan(nil)})
	if text := fmt.Sprint(err); !strings.Contains(text, "cannot reach any broker at "+cfg.Brokers[0]) || !strings.Contains(text, "the sink registry does not answer") {
		t.Errorf("got %v", err)
	}
}

// A source with its own retention.ms does not reveal the default that a new sink would get from the broker. That does
// not matter, because only a retention in the spec can be too short for a new sink.
func TestSinkRetentionWithUnknownDefault(t *testing.T) {
	w := world.New(t, 1, nil)
	w.Create("events", map[string]string{"retention.ms": "-1"})
	w.PutTexts("events", 0, time.Now(), fmt.Sprintf(`{"at":%q,"x":1}`, time.Now().Add(-20*world.Day).Format(time.RFC3339)))
	f := func(settings string, warns bool) {
		t.Helper()
		report := program.Inspect(w, "pipelines: {p: {source: {topics: events, format: json, time: at}, operations: sum, "+settings+"}}")
		if strings.Contains(summary(report), "warning[sink-retention]") != warns {
			t.Errorf("%s: %v", settings, report.Findings)
		}
	}
	f("window: 1m", false)
	f("window: 1d", false)
	f("window: 1d, start: -3d", false)
	f("window: 1d, sink: {config: {retention.ms: 10d}}", true)
	f("window: 1d, sink: {config: {retention.ms: 30d}}", false)
}
