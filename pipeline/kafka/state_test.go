package kafka

import (
	"context"
	"fmt"
	"log/slog"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/internal/tools/testsize"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/verify/testkit"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// stateSpec takes what decides whether the pipeline needs its state topic.
const (
	stateSpec = "pipelines: {m: {source: {topics: [meters], format: json}, min_sample_size: 1, idle: 'off', %s, sink: {topic: out}}}"
	itsState  = "aggrun-state.g.m"

	counter     = "window: 1h, operations: [increase]"
	month       = "window: 1mo, operations: [sum]" // over a source that keeps two days
	hour        = "window: 1h, operations: [sum]"
	fiveMinutes = "window: 5m, operations: [sum]"
)

// eager returns a plan that takes a snapshot after each record, if it takes any.
func eager(t *testing.T, text string) *planner.Plan {
	plan := testkit.Parsed(t, text)
	s := &planner.Open(plan).Snapshots
	s.First, s.Next, s.Gap = 0, 0, int64(time.Millisecond)
	return plan
}

// read writes readings of the meter, which grows by 10 an hour.
func (w *world) read(hours ...int) {
	for _, i := range hours {
		w.putTexts("meters", 0, epoch.Add(time.Duration(i)*time.Hour), fmt.Sprintf(`{"a":%d}`, 10*i))
	}
}

// denyState takes an operation on the state topic from the workers' user.
func (w *world) denyState(operation kadm.ACLOperation) {
	w.t.Helper()
	w.deny(itsState, operation)
	anyTopic := kadm.NewACLs().Clusters().ResourcePatternType(kadm.ACLPatternLiteral).Operations(kadm.OpCreate).Deny("User:worker").DenyHosts("*")
	if _, err := kadm.NewClient(w.client).CreateACLs(w.t.Context(), anyTopic); err != nil {
		w.t.Fatal(err)
	}
}

// runAsWorker runs a plan to the end of its source.
func (w *world) runAsWorker(plan *planner.Plan) (*journal, error) {
	log := &journal{}
	ctx, cancel := context.WithTimeout(w.t.Context(), patient)
	defer cancel()
	cfg := w.config("w")
	cfg.UntilEnd, cfg.Registries, cfg.Log = true, nil, slog.New(slog.NewTextHandler(log, nil))
	cfg.Options, cfg.Timing.Refusal = append(cfg.Options, asUser("worker")), time.Millisecond
	_, err := Run(ctx, cfg, []*planner.Plan{plan})
	return log, err
}

// Each pipeline runs twice, since Read is needed only at a restart. The source loses its records in between,
// unless the pipeline can do without snapshots.
func TestStateTopicIsDenied(t *testing.T) {
	for operation, says := range map[kadm.ACLOperation]string{
		kadm.OpCreate: "create topic ", kadm.OpWrite: "write to topic ", kadm.OpRead: "read topic ",
		kadm.OpDescribe: "use the state topic ", kadm.OpDescribeConfigs: "describe the configuration of topic ",
	} {
		for name, settings := range map[string]string{"counter": counter, "month": month, "hour": hour, "short": fiveMinutes} {
			if !testsize.Plays(name+operation.String(), 2) {
				continue
			}
			t.Run(name+" "+operation.String(), func(t *testing.T) {
				w := newACLWorld(t, 1, nil)
				w.create("meters", map[string]string{"retention.ms": "172800000"})
				w.denyState(operation)
				plan := eager(t, fmt.Sprintf(stateSpec, settings))
				w.read(0, 2)
				_, err := w.runAsWorker(plan)
				if settings == month && err == nil {
					err = w.fake.DeleteRecords("meters", 0, 2)
				}
				w.read(4)
				log, again := w.runAsWorker(plan)
				if settings == counter || settings == month {
					if !strings.Contains(fmt.Sprint(again), "no permission to "+says+itsState) {
						t.Errorf("the runs end with %v, and %v", err, again)
					}
					return
				}
				denial := regexp.MustCompile("(" + itsState + ":|no permission to list).*") // one match for each line
				warnings := map[string]int{hour: 1}[settings]
				if operation == kadm.OpDescribeConfigs { // only its creation asks for them
					warnings = 0
				}
				if n := len(w.texts("out")); err != nil || again != nil || n != 2 || len(denial.FindAllString(log.String(), -1)) != warnings {
					t.Errorf("%d results, and the runs end with %v, and %v:\n%s", n, err, again, log)
				}
			})
		}
	}
}

// If the state topic may not be created, topics that do not need it are read, unless their windows need one that does.
func TestOnlyTopicsThatNeedSnapshotsWaitForCreate(t *testing.T) {
	for name, c := range map[string]struct {
		topics, sink string
		results      int
	}{
		"own sinks":            {"in-kept, in-brief", "'{topic}.out'", 1},
		"one sink of a glob":   {"'in-*'", "in-kept.out", 1},
		"one sink, both named": {"in-kept, in-brief", "in-kept.out", 0},
	} {
		t.Run(name, func(t *testing.T) {
			w := newACLWorld(t, 1, nil)
			for topic, retention := range map[string]string{"in-kept": "-1", "in-brief": "172800000"} {
				w.create(topic, map[string]string{"retention.ms": retention})
				w.putTexts(topic, 0, epoch, `{"a":1}`)
				w.putTexts(topic, 0, epoch.AddDate(0, 2, 0), `{"a":2}`)
			}
			w.denyState(kadm.OpCreate)
			_, err := w.runAsWorker(testkit.Parsed(t, "pipelines: {m: {source: {topics: ["+c.topics+"], format: json}, idle: 'off', "+month+", sink: {topic: "+c.sink+"}}}"))
			want := "topic in-brief: its retention.ms is 172800000, so its open windows need snapshots: no permission to create topic " + itsState
			if n := len(w.texts("in-kept.out")); n != c.results || !strings.Contains(fmt.Sprint(err), want) {
				t.Errorf("%d results, want %d: %v", n, c.results, err)
			}
		})
	}
}

// A worker whose upload gets no answer goes on committing.
func TestSlowUploadHoldsUpNoCommit(t *testing.T) {
	w := newWorld(t, 1, map[string]int32{"meters": 1, itsState: 1})
	id := w.fake.TopicInfo(itsState).TopicID
	uploads, release := make(chan bool, 1), make(chan bool)
	w.fake.ControlKey(int16(kmsg.Produce), func(req kmsg.Request) (kmsg.Response, error, bool) {
		w.fake.KeepControl()
		if req.(*kmsg.ProduceRequest).Topics[0].TopicID == id {
			select {
			case uploads <- true:
			default:
			}
			w.fake.SleepControl(func() { <-release })
		}
		return nil, nil, false
	})
	w.read(0)
	log, stop := w.start(eager(t, fmt.Sprintf(stateSpec, hour)))
	w.await("an upload has begun", func() bool { return len(uploads) > 0 })
	for i := 1; i <= 3; i++ {
		w.read(2 * i)
		w.await("a result is committed", func() bool { return len(w.texts("out")) == i })
	}
	close(release)
	stop()
	if log.count("abort")+log.count("code=group-rejoined") > 0 {
		t.Errorf("the log says\n%s", log)
	}
}

// The worker says what has happened, writes its carry again, and loses no increase.
func TestStateTopicIsDeletedUnderAWorker(t *testing.T) {
	w := newWorld(t, 1, map[string]int32{"meters": 1})
	w.read(0, 2)
	plan := testkit.Parsed(t, fmt.Sprintf(stateSpec, counter))
	log, stop := w.start(plan)
	w.await("a result is committed", func() bool { return len(w.texts("out")) == 1 })
	if _, err := kadm.NewClient(w.client).DeleteTopic(t.Context(), itsState); err != nil {
		t.Fatal(err)
	}
	w.read(4)
	w.await("the next is committed", func() bool { return len(w.texts("out")) == 2 })
	stop()
	if _, err := w.runPlain(fmt.Sprintf(stateSpec, counter), true); err != nil {
		t.Fatal(err)
	}
	if got := strings.Join(w.texts("out"), "\n"); strings.Count(got, `"increase_a":20`) != 2 || log.count("The state topic was deleted") != 1 {
		t.Errorf("the results are\n%s\nand the log says\n%s", got, log)
	}
}
