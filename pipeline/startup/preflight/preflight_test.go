package preflight

import (
	"context"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format/registry"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/spec"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// brokersInMemory has topics of one partition with the same settings and the same last record. It has the
// methods that the checks of a backfill call: those of a start, without finding where it begins.
type brokersInMemory struct {
	Cluster
	topics   []string
	settings map[string]string
	record   string
	key      string   // that of the record
	earlier  []string // the records before the last few, which only plan reads
}

func (b brokersInMemory) List(context.Context, time.Duration) (kadm.TopicDetails, error) {
	list := kadm.TopicDetails{}
	for _, name := range b.topics {
		list[name] = kadm.TopicDetail{Topic: name, Partitions: kadm.PartitionDetails{0: {Topic: name}}}
	}
	return list, nil
}

func (b brokersInMemory) Missing(_ context.Context, topics []string) (missing, errs map[string]error) {
	missing = map[string]error{}
	for _, name := range topics {
		if !slices.Contains(b.topics, name) {
			missing[name] = kerr.UnknownTopicOrPartition
		}
	}
	return missing, nil
}

func (b brokersInMemory) ValidateCreation(context.Context, string, kmsg.CreateTopicsRequestTopic) (cluster.Settings, error) {
	return cluster.Settings{}, nil
}

func (b brokersInMemory) Settings(_ context.Context, topics []string) map[string]cluster.Settings {
	all := map[string]cluster.Settings{}
	for _, name := range topics {
		all[name] = cluster.Settings{Value: b.settings}
	}
	return all
}

func (b brokersInMemory) Tails(_ context.Context, topics []string, _ int64) map[string]*cluster.Tail {
	all := map[string]*cluster.Tail{}
	for _, name := range topics {
		tail := &cluster.Tail{Bounds: map[stream.Partition]checkpoint.Bounds{{Topic: name}: {End: stream.End{Stable: 1000}}}}
		for i, value := range b.earlier {
			tail.Records = append(tail.Records, &kgo.Record{Topic: name, Offset: int64(i), Value: []byte(value)})
		}
		last := &kgo.Record{Topic: name, Offset: 999, Timestamp: time.Unix(1_700_000_000, 0), Value: []byte(b.record)}
		if b.key != "" {
			last.Key = []byte(b.key)
		}
		tail.Records = append(tail.Records, last)
		all[name] = tail
	}
	return all
}

func (brokersInMemory) Commits(context.Context, string) (cluster.Commits, error) {
	return cluster.Commits{}, nil
}

func TestFindingsOfTopicsAndRecords(t *testing.T) {
	const usual = "source: {topics: mast, format: json}, window: 1m, aggregates: {top: max(speed)}"
	for name, c := range map[string]struct {
		pipeline string
		change   func(*brokersInMemory)
		want     []finding.Code
		create   []string
	}{
		"nothing wrong":   {pipeline: usual, create: []string{"mast-aggregated"}},
		"sink exists":     {pipeline: usual, change: func(b *brokersInMemory) { b.topics = append(b.topics, "mast-aggregated") }},
		"topic missing":   {pipeline: usual, change: func(b *brokersInMemory) { b.topics = nil }, want: []finding.Code{finding.TopicMissing}},
		"no topic yet":    {pipeline: "source: {topics: 'tank-*', format: json}, window: 1m, operations: [max]", want: []finding.Code{finding.NoTopic}},
		"sink missing":    {pipeline: usual + ", sink: {create: false}", want: []finding.Code{finding.SinkMissing}},
		"compacted":       {pipeline: usual, change: func(b *brokersInMemory) { b.settings[cluster.CleanupPolicy] = "compact" }, want: []finding.Code{finding.SourceCompacted}},
		"short retention": {pipeline: usual, change: func(b *brokersInMemory) { b.settings[cluster.RetentionMS] = "1000" }, want: []finding.Code{finding.SourceRetention}},
		"misspelt field": {
			pipeline: usual, change: func(b *brokersInMemory) { b.record = `{"sped":1}` },
			want: []finding.Code{finding.FieldNotSeen}, create: []string{"mast-aggregated"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			brokers := brokersInMemory{topics: []string{"mast"}, settings: map[string]string{}, record: `{"speed":1}`}
			if c.change != nil {
				c.change(&brokers)
			}
			plan := testkit.Parsed(t, "pipelines: {wind: {"+c.pipeline+"}}")
			known := Known{Writers: []*planner.Plan{plan}, Backfill: true, Log: slog.New(slog.DiscardHandler)}
			report, err := Check(t.Context(), plan, brokers, cluster.NewSchemas(plan, make([]*registry.Client, 1), nil, nil), known)
			var got []finding.Code
			for _, f := range report.Findings {
				if f.Severity != finding.Note {
					got = append(got, f.Code)
				}
			}
			if err != nil || !slices.Equal(got, c.want) || !slices.Equal(report.Create, c.create) {
				t.Errorf("found %v, creates %v, %v; want %v and %v", report.Findings, report.Create, err, c.want, c.create)
			}
		})
	}
}

func TestBackfillDoesNotWarnOfSettingsThatItTurnsOff(t *testing.T) {
	plan := *testkit.Parsed(t, `pipelines: {wind: {source: {topics: mast, format: json}, window: 1m, operations: max,
  max_groups: 5, updates: {every: 10s}, late: dead_letter, on_error: fail, dead_letter_topic: lost}}`)
	plan.Spec.Late = spec.LateDrop
	plan.Spec.Updates = spec.Updates{}
	brokers := brokersInMemory{topics: []string{"mast"}, record: `{"speed":1}`}
	known := Known{Backfill: true, Log: slog.New(slog.DiscardHandler)}
	report, err := Check(t.Context(), &plan, brokers, cluster.NewSchemas(&plan, make([]*registry.Client, 1), nil, nil), known)
	ignored := slices.DeleteFunc(report.Log, func(f finding.Finding) bool { return f.Code != finding.SettingIgnored })
	if err != nil || len(ignored) != 1 || !strings.Contains(ignored[0].Message, "max_groups") {
		t.Errorf("got %v and %v, want only the warning about max_groups", ignored, err)
	}
}

func TestMaxSamplesIsIgnoredOnlyIfNothingIsKept(t *testing.T) {
	for settings, want := range map[string]int{
		"window: 1m, aggregates: {a: sum(x)}":                 1,
		"window: 1m, aggregates: {a: 'collect_list(x, 5)'}":   0,
		"window: {session: 1m}, aggregates: {a: increase(x)}": 0,
	} {
		plan := testkit.Parsed(t, "pipelines: {p: {source: mast, max_samples: 1000, "+settings+"}}")
		if got := SpecFindings(plan, nil); len(got) != want {
			t.Errorf("%s: got %v, want %d warnings", settings, got, want)
		}
	}
}
