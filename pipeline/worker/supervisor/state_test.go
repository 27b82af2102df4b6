package supervisor_test

import (
	"context"
	"fmt"
	"log/slog"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/internal/tools/testsize"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/kafka"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// eager returns a plan that takes a snapshot after each record, if it takes any.
func eager(t *testing.T, text string) *planner.Plan {
	plan := testkit.Parsed(t, text)
	s := &plan.Snapshots
	s.First, s.Next, s.Gap = 0, 0, int64(time.Millisecond)
	return plan
}

// denyState takes an operation on the state topic from the workers' user.
func denyState(w *world.World, operation kadm.ACLOperation) {
	w.T.Helper()
	w.Deny(world.ItsState, operation)
	anyTopic := kadm.NewACLs().Clusters().ResourcePatternType(kadm.ACLPatternLiteral).Operations(kadm.OpCreate).Deny("User:worker").DenyHosts("*")
	if _, err := kadm.NewClient(w.Client).CreateACLs(w.T.Context(), anyTopic); err != nil {
		w.T.Fatal(err)
	}
}

// runAsWorker runs a plan to the end of its source.
func runAsWorker(w *world.World, plan *planner.Plan) (*world.Journal, error) {
	log := &world.Journal{}
	ctx, cancel := context.WithTimeout(w.T.Context(), world.Patient)
	defer cancel()
	cfg := program.Config(w, "w")
	cfg.UntilEnd, cfg.Registries, cfg.Log = true, nil, slog.New(slog.NewTextHandler(log, nil))
	cfg.Options, cfg.Timing.Refusal = append(cfg.Options, world.AsUser("worker")), time.Millisecond
	_, err := kafka.Run(ctx, cfg, []*planner.Plan{plan})
	return log, err
}

// Each pipeline runs twice, since Read is needed only at a restart. The source loses its records in between,
// unless the pipeline can do without snapshots.
func TestStateTopicIsDenied(t *testing.T) {
	for operation, says := range map[kadm.ACLOperation]string{
		kadm.OpCreate: "create topic ", kadm.OpWrite: "write to topic ", kadm.OpRead: "read topic ",
		kadm.OpDescribe: "use the state topic ", kadm.OpDescribeConfigs: "describe the configuration of topic ",
	} {
		for name, settings := range map[string]string{"counter": world.Counter, "month": world.Month, "hour": world.Hour, "short": world.FiveMinutes} {
			if !testsize.Plays(name+operation.String(), 2) {
				continue
			}
			t.Run(name+" "+operation.String(), func(t *testing.T) {
				w := world.NewWithACLs(t, 1, nil)
				w.Create("meters", map[string]string{"retention.ms": "172800000"})
				denyState(w, operation)
				plan := eager(t, fmt.Sprintf(world.StateSpec, settings))
				w.Read(0, 2)
				_, err := runAsWorker(w, plan)
				if settings == world.Month && err == nil {
					err = w.Fake.DeleteRecords("meters", 0, 2)
				}
				w.Read(4)
				log, again := runAsWorker(w, plan)
				if settings == world.Counter || settings == world.Month {
					if !strings.Contains(fmt.Sprint(again), "no permission to "+says+world.ItsState) {
						t.Errorf("the runs end with %v, and %v", err, again)
					}
					return
				}
				denial := regexp.MustCompile("(" + world.ItsState + ":|no permission to list).*") // one match for each line
				warnings := map[string]int{world.Hour: 1}[settings]
				if operation == kadm.OpDescribeConfigs { // only its creation asks for them
					warnings = 0
				}
				if n := len(w.Texts("out")); err != nil || again != nil || n != 2 || len(denial.FindAllString(log.String(), -1)) != warnings {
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
			w := world.NewWithACLs(t, 1, nil)
			for topic, retention := range map[string]string{"in-kept": "-1", "in-brief": "172800000"} {
				w.Create(topic, map[string]string{"retention.ms": retention})
				w.PutTexts(topic, 0, world.Epoch, `{"a":1}`)
				w.PutTexts(topic, 0, world.Epoch.AddDate(0, 2, 0), `{"a":2}`)
			}
			denyState(w, kadm.OpCreate)
			_, err := runAsWorker(w, testkit.Parsed(t, "pipelines: {m: {source: {topics: ["+c.topics+"], format: json}, idle: 'off', "+world.Month+", sink: {topic: "+c.sink+"}}}"))
			want := "topic in-brief: its retention.ms is 172800000, so its open windows need snapshots: no permission to create topic " + world.ItsState
			if n := len(w.Texts("in-kept.out")); n != c.results || !strings.Contains(fmt.Sprint(err), want) {
				t.Errorf("%d results, want %d: %v", n, c.results, err)
			}
		})
	}
}

// A worker whose upload gets no answer goes on committing.
func TestSlowUploadHoldsUpNoCommit(t *testing.T) {
	w := world.New(t, 1, map[string]int32{"meters": 1, world.ItsState: 1})
	id := w.Fake.TopicInfo(world.ItsState).TopicID
	uploads, release := make(chan bool, 1), make(chan bool)
	w.Fake.ControlKey(int16(kmsg.Produce), func(req kmsg.Request) (kmsg.Response, error, bool) {
		w.Fake.KeepControl()
		if req.(*kmsg.ProduceRequest).Topics[0].TopicID == id {
			select {
			case uploads <- true:
			default:
			}
			w.Fake.SleepControl(func() { <-release })
		}
		return nil, nil, false
	})
	w.Read(0)
	log, stop := program.Start(w, eager(t, fmt.Sprintf(world.StateSpec, world.Hour)))
	w.Await("an upload has begun", func() bool { return len(uploads) > 0 })
	for i := 1; i <= 3; i++ {
		w.Read(2 * i)
		w.Await("a result is committed", func() bool { return len(w.Texts("out")) == i })
	}
	close(release)
	stop()
	if log.Count("abort")+log.Count("code=group-rejoined") > 0 {
		t.Errorf("the log says\n%s", log)
	}
}

// The worker says what has happened, writes its carry again, and loses no increase.
func TestStateTopicIsDeletedUnderAWorker(t *testing.T) {
	w := world.New(t, 1, map[string]int32{"meters": 1})
	w.Read(0, 2)
	plan := testkit.Parsed(t, fmt.Sprintf(world.StateSpec, world.Counter))
	log, stop := program.Start(w, plan)
	w.Await("a result is committed", func() bool { return len(w.Texts("out")) == 1 })
	if _, err := kadm.NewClient(w.Client).DeleteTopic(t.Context(), world.ItsState); err != nil {
		t.Fatal(err)
	}
	w.Read(4)
	w.Await("the next is committed", func() bool { return len(w.Texts("out")) == 2 })
	stop()
	if _, err := program.RunPlain(w, fmt.Sprintf(world.StateSpec, world.Counter), true); err != nil {
		t.Fatal(err)
	}
	if got := strings.Join(w.Texts("out"), "\n"); strings.Count(got, `"increase_a":20`) != 2 || log.Count("The state topic was deleted") != 1 {
		t.Errorf("the results are\n%s\nand the log says\n%s", got, log)
	}
}
