package kafka

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/internal/commandapi/planapi"
	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/internal/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/verify/testkit"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// retentionPolicy imitates a service that caps the retention of new topics.
type retentionPolicy struct {
	days         int64 // the cap
	limitsSize   bool  // retention.bytes must not be set
	checksAll    bool  // a topic without a retention of its own is refused too
	hidesRefusal bool  // a request that only validates is accepted whatever it asks for
}

func daysMS(n int64) string { return fmt.Sprint(n * 24 * time.Hour.Milliseconds()) }

func (p retentionPolicy) allows(topic kmsg.CreateTopicsRequestTopic) bool {
	hasRetention := false
	for _, c := range topic.Configs {
		n, _ := strconv.ParseInt(*c.Value, 10, 64)
		if c.Name == "retention.bytes" && p.limitsSize {
			return false
		}
		if c.Name == cluster.RetentionMS {
			hasRetention = true
			if n < 0 || n > p.days*24*time.Hour.Milliseconds() {
				return false
			}
		}
	}
	return hasRetention || !p.checksAll || topic.Topic != itsState
}

// enforce makes the brokers apply a policy. Their default retention is its cap.
func (w *world) enforce(p retentionPolicy) {
	w.fake.ControlKey(int16(kmsg.CreateTopics), func(kreq kmsg.Request) (kmsg.Response, error, bool) {
		w.fake.KeepControl()
		req := kreq.(*kmsg.CreateTopicsRequest)
		resp := req.ResponseKind().(*kmsg.CreateTopicsResponse)
		for _, topic := range req.Topics {
			answer := kmsg.NewCreateTopicsResponseTopic()
			answer.Topic = topic.Topic
			hasOwn := slices.ContainsFunc(topic.Configs, func(c kmsg.CreateTopicsRequestTopicConfig) bool { return c.Name == cluster.RetentionMS })
			switch {
			case req.ValidateOnly && p.hidesRefusal:
			case !p.allows(topic):
				answer.ErrorCode = kerr.PolicyViolation.Code
				answer.ErrorMessage = new("the plan does not allow this retention")
			case !req.ValidateOnly:
				continue
			case !hasOwn:
				answer.Configs = []kmsg.CreateTopicsResponseTopicConfig{{Name: cluster.RetentionMS, Value: new(daysMS(p.days))}}
			}
			resp.Topics = append(resp.Topics, answer)
		}
		return resp, nil, len(resp.Topics) > 0
	})
}

// planFinds returns the messages with a code that plan prints for a spec.
func (w *world) planFinds(text string, code finding.Code) string {
	w.t.Helper()
	cfg := w.config("plan")
	cfg.Registries = nil
	report, err := Preview(w.t.Context(), cfg, []*planner.Plan{testkit.Parsed(w.t, text)}, nil, planapi.Options{})
	if err != nil {
		w.t.Fatal(err)
	}
	var messages []string
	for _, f := range report.Findings {
		if f.Code == code {
			messages = append(messages, f.Message)
		}
	}
	return strings.Join(messages, "\n")
}

func TestStateTopicUnderARetentionCap(t *testing.T) {
	for name, c := range map[string]struct {
		policy   retentionPolicy
		settings string
		days     int64  // the retention that the state topic gets
		warning  string // "" if there must be none
	}{
		"30 days":                {retentionPolicy{days: 30}, counter, 14, ""},
		"7 days":                 {retentionPolicy{days: 7}, counter, 7, "without a worker for more than 6d"},
		"3 days":                 {retentionPolicy{days: 3}, counter, 3, "without a worker for more than 2d"},
		"2 days and snapshots":   {retentionPolicy{days: 2}, month, 2, "without a worker for more than 1d"},
		"a limit on the size":    {retentionPolicy{days: 30, limitsSize: true}, counter, 14, "does not allow retention.bytes=-1"},
		"no word on validations": {retentionPolicy{days: 3, hidesRefusal: true}, counter, 3, "without a worker for more than 2d"},
	} {
		t.Run(name, virtually(func(t *testing.T) {
			w := newWorld(t, 1, nil)
			w.create("meters", map[string]string{cluster.RetentionMS: daysMS(2)})
			w.enforce(c.policy)
			w.read(0, 2)
			text := fmt.Sprintf(stateSpec, c.settings)

			planned := w.planFinds(text, "state-retention") + w.planFinds(text, finding.StateTopic)
			if !c.policy.hidesRefusal && (!strings.Contains(planned, c.warning) || c.warning == "" && planned != "") {
				t.Errorf("plan says %q, want %q", planned, c.warning)
			}
			log := w.mustRun(text, keepOpen)
			if got := w.ownRetention(itsState); got != daysMS(c.days) {
				t.Errorf("the state topic has retention.ms %s, want %d days", got, c.days)
			}
			warnings := strings.Count(log, "The cluster does not")
			if !strings.Contains(log, c.warning) || warnings != min(len(c.warning), 1) {
				t.Errorf("want one warning with %q in\n%s", c.warning, log)
			}
			w.read(4)
			if log := w.mustRun(text, keepOpen); strings.Contains(log, "The cluster does not") {
				t.Errorf("the next run warns again:\n%s", log)
			}
		}))
	}
}

// State is written again once a day, so it would be lost under a cap of one day.
func TestRetentionCapIsTooShortForState(t *testing.T) {
	for want, policy := range map[string]retentionPolicy{
		"limits the retention of that topic to 1d": {days: 1},
		"the plan does not allow this retention":   {days: 1, checksAll: true},
	} {
		t.Run(want, virtually(func(t *testing.T) {
			w := newWorld(t, 1, map[string]int32{"meters": 1})
			w.enforce(policy)
			w.read(0, 2)
			text := fmt.Sprintf(stateSpec, counter)
			if planned := w.planFinds(text, finding.StateTopic); !strings.Contains(planned, want) {
				t.Errorf("plan says %q", planned)
			}
			if _, err := w.runLogged(text); !strings.Contains(fmt.Sprint(err), want) || len(w.texts("out")) > 0 {
				t.Errorf("the run ends with %v", err)
			}
		}))
	}
}

func TestOtherTopicsUnderARetentionCap(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		const text = `pipelines: {m: {source: {topics: meters, format: json}, window: 1d, operations: sum, updates: {revise: 2d},
  on_error: dead_letter, dead_letter_topic: dead, sink: {topic: out%s}}}`
		w := newWorld(t, 1, map[string]int32{"meters": 1})
		w.enforce(retentionPolicy{days: 3})
		w.putTexts("meters", 0, epoch, "no JSON")
		w.read(0, 1, 2, 3, 50)

		forEver := fmt.Sprintf(text, ", config: {retention.ms: -1}")
		if planned := w.planFinds(forEver, finding.SinkInvalid); !strings.Contains(planned, "the plan does not allow this retention") {
			t.Errorf("plan says %q of a sink that the policy refuses", planned)
		}
		if planned := w.planFinds(fmt.Sprintf(text, ""), finding.SinkInvalid); planned != "" {
			t.Errorf("plan says %q", planned)
		}
		w.mustRun(fmt.Sprintf(text, ""))
		for _, topic := range []string{"out", "out-updates", "dead"} {
			if len(w.texts(topic)) == 0 {
				t.Errorf("topic %s is empty", topic)
			}
		}
	})
}
