package preflight_test

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/kafka"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/aggrun/aggrun/pipeline/worker/member"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	beforeMax     = "message.timestamp.before.max.ms"
	differenceMax = "message.timestamp.difference.max.ms"
	oneDayMS      = "86400000"
	unlimitedMS   = "9223372036854775807"

	// hoursAndMonths writes out, out-1mo, out-updates and out-1mo-updates.
	hoursAndMonths = "pipelines: {p: {source: {topics: sales, format: json}, window: 1h, rollups: 1mo, operations: sum, updates: {revise: 2d}, sink: {topic: out%s}}}"
)

// salesWorld returns a world whose source has one record of some age.
func salesWorld(t *testing.T, age time.Duration) *world.World {
	w := world.New(t, 1, nil)
	w.Create("sales", map[string]string{"retention.ms": "-1"})
	w.PutTexts("sales", 0, time.Now().Add(-age), `{"x":1}`)
	return w
}

// topicsWith returns the topics of which plan has a finding with a code, sorted.
func topicsWith(w *world.World, code finding.Code, text string) (topics []string) {
	w.T.Helper()
	for _, f := range program.Inspect(w, text).Findings {
		if f.Code == code {
			topics = append(topics, f.Topic)
		}
	}
	slices.Sort(topics)
	return topics
}

// wantWarned checks that plan warns of each of some topics, that a start logs one line for all, and that it succeeds.
// It returns the log.
func wantWarned(w *world.World, text string, code finding.Code, message string, topics ...string) string {
	w.T.Helper()
	if got := topicsWith(w, code, text); !slices.Equal(got, topics) {
		w.T.Errorf("plan reports %s for %q, want %q", code, got, topics)
	}
	log, err := program.RunLogged(w, text)
	if len(topics) > 1 {
		w.WantLog(log, fmt.Sprintf("affected=%d", len(topics)))
	}
	if n := strings.Count(log, message); err != nil || n != min(len(topics), 1) {
		w.T.Errorf("the start has logged %d warnings, want %d: %v\n%s", n, min(len(topics), 1), err, log)
	}
	return log
}

func TestCompactedSinksAreReported(t *testing.T) {
	for _, c := range []struct {
		topic, policy string
		want          []string
	}{
		{"out", "compact", []string{"out"}},
		{"out-1mo", "compact,delete", []string{"out-1mo"}},
		{"out-updates", "delete, compact", []string{"out-updates"}},
		{"out-1mo-updates", "compact", []string{"out-1mo-updates"}},
		{"out", "delete", nil},
	} {
		t.Run(c.topic+" "+c.policy, world.Virtually(func(t *testing.T) {
			w := salesWorld(t, 0)
			w.Create(c.topic, map[string]string{"cleanup.policy": c.policy})
			wantWarned(w, fmt.Sprintf(hoursAndMonths, ""), "results-compacted", "--add-config cleanup.policy=delete", c.want...)
		}))
	}
}

const refusalWarning = "the broker will refuse results"

func TestTimestampLimitsAreReported(t *testing.T) {
	type settings = map[string]string
	for name, c := range map[string]struct {
		topic    string
		settings settings
		history  time.Duration
		start    string
		command  string // how the advised command ends; "" if nothing is to be reported
	}{
		"hours fit a day":          {topic: "out", settings: settings{beforeMax: oneDayMS}},
		"months do not":            {topic: "out-1mo", settings: settings{beforeMax: oneDayMS}, command: beforeMax + "=" + unlimitedMS},
		"months fit 16 days":       {topic: "out-1mo", settings: settings{beforeMax: "1382400000"}},
		"their revisions do not":   {topic: "out-1mo-updates", settings: settings{beforeMax: "1382400000"}, command: beforeMax + "=" + unlimitedMS},
		"revisions of hours":       {topic: "out-updates", settings: settings{beforeMax: oneDayMS}, command: beforeMax + "=" + unlimitedMS},
		"revisions fit three days": {topic: "out-updates", settings: settings{beforeMax: "259200000"}},
		"no limit":                 {topic: "out-1mo", settings: settings{beforeMax: unlimitedMS}},
		"only the future":          {topic: "out-1mo", settings: settings{"message.timestamp.after.max.ms": "3600000"}},
		"LogAppendTime":            {topic: "out-1mo", settings: settings{beforeMax: oneDayMS, "message.timestamp.type": "LogAppendTime"}},
		"Kafka 3.5":                {topic: "out-1mo", settings: settings{differenceMax: oneDayMS}, command: differenceMax + "=" + unlimitedMS},
		"3.6 falls back":           {topic: "out-1mo", settings: settings{beforeMax: unlimitedMS, differenceMax: oneDayMS}, command: differenceMax + "=" + unlimitedMS},
		"3.6 prefers the new one":  {topic: "out-1mo", settings: settings{beforeMax: "1382400000", differenceMax: oneDayMS}},
		"3.6 with both": {
			topic: "out-1mo", settings: settings{beforeMax: oneDayMS, differenceMax: oneDayMS},
			command: beforeMax + "=" + unlimitedMS + "," + differenceMax + "=" + unlimitedMS,
		},
		"history":                  {topic: "out", settings: settings{beforeMax: oneDayMS}, history: 72 * time.Hour, command: beforeMax + "=" + unlimitedMS},
		"history in updates":       {topic: "out-updates", settings: settings{beforeMax: "259200000"}, history: 96 * time.Hour, command: beforeMax + "=" + unlimitedMS},
		"history that is not read": {topic: "out", settings: settings{beforeMax: oneDayMS}, history: 72 * time.Hour, start: "latest"},
	} {
		t.Run(name, world.Virtually(func(t *testing.T) {
			w := salesWorld(t, c.history)
			w.Create(c.topic, c.settings)
			text := fmt.Sprintf(hoursAndMonths, "")
			if c.start != "" {
				text = strings.Replace(text, "window:", "start: "+c.start+", window:", 1)
			}
			if c.command == "" {
				wantWarned(w, text, "results-refused", refusalWarning)
				return
			}
			log := wantWarned(w, text, "results-refused", refusalWarning, c.topic)
			if want := "--entity-name " + c.topic + " --add-config " + c.command + "`"; !strings.Contains(log, want) {
				t.Errorf("the log lacks %s", want)
			}
		}))
	}
}

func TestTimestampLimitInSinkConfig(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		w := salesWorld(t, 0)
		text := fmt.Sprintf(hoursAndMonths, ", config: {"+beforeMax+": 1d}")
		wantWarned(w, text, "results-refused", refusalWarning, "out-1mo", "out-1mo-updates", "out-updates")
		if got := ownSettings(w, "out-1mo")[beforeMax]; got != oneDayMS {
			t.Errorf("the sink has %s=%s, want the value of sink.config", beforeMax, got)
		}
	})
}

// ownSettings returns the settings with which a topic was created.
func ownSettings(w *world.World, topic string) map[string]string {
	own := map[string]string{}
	for name, value := range w.Fake.TopicInfo(topic).Configs {
		own[name] = *value
	}
	return own
}

// hasDefaults makes the brokers report defaults of topic settings that kfake does not have. Their policy refuses new
// topics that set the forbidden one.
func hasDefaults(w *world.World, defaults map[string]string, forbidden string) {
	own := map[string][]kmsg.CreateTopicsRequestTopicConfig{} // only the cluster's goroutine uses it
	w.Fake.ControlKey(int16(kmsg.CreateTopics), func(kreq kmsg.Request) (kmsg.Response, error, bool) {
		w.Fake.KeepControl()
		req := kreq.(*kmsg.CreateTopicsRequest)
		resp := req.ResponseKind().(*kmsg.CreateTopicsResponse)
		for _, topic := range req.Topics {
			answer := kmsg.NewCreateTopicsResponseTopic()
			answer.Topic = topic.Topic
			for name, value := range defaults {
				answer.Configs = append(answer.Configs, kmsg.CreateTopicsResponseTopicConfig{Name: name, Value: &value})
			}
			if slices.ContainsFunc(topic.Configs, func(c kmsg.CreateTopicsRequestTopicConfig) bool { return c.Name == forbidden }) {
				answer.ErrorCode = kerr.PolicyViolation.Code
			}
			if req.ValidateOnly || answer.ErrorCode != 0 {
				resp.Topics = append(resp.Topics, answer)
			} else {
				own[topic.Topic] = topic.Configs
			}
		}
		return resp, nil, len(resp.Topics) > 0
	})
	w.Fake.ControlKey(int16(kmsg.DescribeConfigs), func(kreq kmsg.Request) (kmsg.Response, error, bool) {
		w.Fake.KeepControl()
		req := kreq.(*kmsg.DescribeConfigsRequest)
		resp := req.ResponseKind().(*kmsg.DescribeConfigsResponse)
		for _, asked := range req.Resources {
			answer := kmsg.DescribeConfigsResponseResource{ResourceType: asked.ResourceType, ResourceName: asked.ResourceName}
			add := func(name string, value *string, source kmsg.ConfigSource) {
				if slices.Contains(asked.ConfigNames, name) {
					answer.Configs = append(answer.Configs, kmsg.DescribeConfigsResponseResourceConfig{Name: name, Value: value, Source: source})
				}
			}
			for name, value := range defaults {
				add(name, &value, kmsg.ConfigSourceStaticBrokerConfig)
			}
			for _, c := range own[asked.ResourceName] {
				add(c.Name, c.Value, kmsg.ConfigSourceDynamicTopicConfig)
			}
			resp.Resources = append(resp.Resources, answer)
		}
		return resp, nil, true
	})
}

func TestNewSinksAcceptOldTimestamps(t *testing.T) {
	type settings = map[string]string
	all := []string{"out", "out-1mo", "out-1mo-updates", "out-updates"}
	for name, c := range map[string]struct {
		defaults  settings
		forbidden string
		want      settings // the limits with which the topics are created
		noted     []string
		warnings  int
	}{
		"no limit":  {defaults: settings{beforeMax: unlimitedMS}},
		"Kafka 4":   {defaults: settings{beforeMax: oneDayMS}, want: settings{beforeMax: unlimitedMS}, noted: all[1:]},
		"Kafka 3.5": {defaults: settings{differenceMax: oneDayMS}, want: settings{differenceMax: unlimitedMS}, noted: all[1:]},
		"Kafka 3.6": {
			defaults: settings{beforeMax: oneDayMS, differenceMax: oneDayMS},
			want:     settings{beforeMax: unlimitedMS, differenceMax: unlimitedMS}, noted: all[1:],
		},
		// Kafka 3.9 answers a validation without the value that the newer setting inherits from the older one.
		"Kafka 3.9 with the older setting": {
			defaults: settings{beforeMax: unlimitedMS, differenceMax: oneDayMS},
			want:     settings{beforeMax: unlimitedMS, differenceMax: unlimitedMS}, noted: all[1:],
		},
		"a policy against it":        {defaults: settings{beforeMax: oneDayMS}, forbidden: beforeMax, noted: all[1:], warnings: 3},
		"a policy against retention": {defaults: settings{beforeMax: oneDayMS}, forbidden: "retention.ms", want: settings{beforeMax: unlimitedMS}, noted: all[1:]},
	} {
		t.Run(name, world.Virtually(func(t *testing.T) {
			w := salesWorld(t, 0)
			hasDefaults(w, c.defaults, c.forbidden)
			text := fmt.Sprintf(hoursAndMonths, "")
			if got := topicsWith(w, "timestamp-limit-lifted", text); !slices.Equal(got, c.noted) {
				t.Errorf("plan notes the broker's limit for %q, want %q", got, c.noted)
			}
			log, err := program.RunLogged(w, text)
			if c.warnings > 1 {
				w.WantLog(log, fmt.Sprintf("affected=%d", c.warnings))
			}
			if n := strings.Count(log, refusalWarning); err != nil || n != min(c.warnings, 1) {
				t.Fatalf("the start has logged %d warnings, want %d: %v\n%s", n, min(c.warnings, 1), err, log)
			}
			for _, topic := range all {
				got := ownSettings(w, topic)
				if (got["retention.ms"] == "") != (c.forbidden == "retention.ms") {
					t.Errorf("%s is created with retention.ms=%q", topic, got["retention.ms"])
				}
				maps.DeleteFunc(got, func(name, _ string) bool { return !strings.HasSuffix(name, ".max.ms") })
				if !maps.Equal(got, c.want) {
					t.Errorf("%s is created with the limits %v, want %v", topic, got, c.want)
				}
			}
		}))
	}
}

// Both the worker's transactions and its revision runs name the setting when the broker refuses a timestamp.
func TestRefusedTimestampNamesTheSetting(t *testing.T) {
	for name, c := range map[string]struct {
		topic string
		age   time.Duration // of the next record
	}{
		"final":   {topic: "meter-hours", age: time.Hour},
		"revised": {topic: "meter-hours-updates", age: 2 * time.Hour},
	} {
		t.Run(name, world.Virtually(func(t *testing.T) {
			w := world.New(t, 1, map[string]int32{"meter": 1})
			program.ClosedHour(w)
			w.PutTexts("meter", 0, time.Now().Add(-c.age), `{"id":"b","x":4}`)
			w.Fake.Fault(kfake.Fault{Topic: c.topic, Err: kerr.InvalidTimestamp, Count: -1, Keys: []kmsg.Key{kmsg.Produce}})
			if name == "final" {
				w.PutTexts("meter", 0, time.Now().Add(time.Minute), `{"id":"b","x":8}`)
			}
			var log strings.Builder
			cfg := program.Config(w, "w")
			cfg.Timing = member.Timing{}
			cfg.Log = slog.New(slog.NewTextHandler(&log, nil))
			ctx, cancel := context.WithTimeout(t.Context(), 4*time.Minute) // The window waits for two.
			defer cancel()
			_, err := kafka.Run(ctx, cfg, w.MetersWith("updates: {revise: 3h}"))
			if !strings.Contains(log.String(), "raise the topic's "+beforeMax) {
				t.Errorf("the log does not name %s: %v\n%s", beforeMax, err, &log)
			}
		}))
	}
}
