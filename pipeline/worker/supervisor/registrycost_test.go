package supervisor_test

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/aggrun/aggrun/internal/inquiry"
	"github.com/aggrun/aggrun/internal/tools/testsize"
	"github.com/aggrun/aggrun/pipeline/command/plan"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/format/avro"
	"github.com/aggrun/aggrun/pipeline/kafka"
	"github.com/aggrun/aggrun/pipeline/status"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/aggrun/aggrun/pipeline/worker/member"
	"github.com/aggrun/aggrun/pipeline/worker/supervisor"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sr"
)

// This file counts the requests that registries get for topics whose schemas all differ.

// schemaStore has the contents of a registry. With srfake, registering thousands of schemas would take minutes.
type schemaStore struct {
	texts    []string         // by id, less 1
	versions map[string][]int // their ids, by subject
}

func newSchemaStore() *schemaStore { return &schemaStore{versions: map[string][]int{}} }

func (s *schemaStore) add(subject, text string) (id int) {
	if !slices.Contains(s.texts, text) {
		s.texts = append(s.texts, text)
	}
	id = slices.Index(s.texts, text) + 1
	if !slices.Contains(s.versions[subject], id) {
		s.versions[subject] = append(s.versions[subject], id)
	}
	return id
}

// answer returns nil if a schema or subject does not exist.
func (s *schemaStore) answer(r *http.Request) any {
	path := strings.Split(r.URL.Path, "/")[1:]
	number, _ := strconv.Atoi(path[len(path)-1])
	ids := s.versions[path[1]]
	switch {
	case path[0] == "compatibility":
		return sr.CheckCompatibilityResult{Is: true}
	case r.Method == http.MethodPost:
		var schema sr.Schema
		json.NewDecoder(r.Body).Decode(&schema)
		return map[string]int{"id": s.add(path[1], schema.Schema)}
	case path[0] == "schemas" && number <= len(s.texts) && s.texts[number-1] != "":
		return sr.Schema{Schema: s.texts[number-1]}
	case len(ids) == 0:
		return nil
	case len(path) == 3:
		var numbers []int
		for i := range ids {
			numbers = append(numbers, i+1)
		}
		return numbers
	}
	number = cmp.Or(number, len(ids))
	return map[string]any{"subject": path[1], "version": number, "id": ids[number-1], "schema": s.texts[ids[number-1]-1]}
}

// countedRegistry is a registry that counts its requests, and can be slow, fail or lose its contents.
type countedRegistry struct {
	mu      sync.Mutex
	store   *schemaStore
	asked   map[string]int // by method and path
	latency time.Duration
	failure func(*http.Request) (status int) // may be nil; 0 lets a request pass
}

func newCountedRegistry() *countedRegistry {
	return &countedRegistry{store: newSchemaStore(), asked: map[string]int{}}
}

func (c *countedRegistry) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	c.mu.Lock()
	c.asked[r.Method+" "+r.URL.Path]++
	latency, failure := c.latency, c.failure
	c.mu.Unlock()
	time.Sleep(latency)
	if failure != nil && failure(r) != 0 {
		http.Error(w, `{"message":"not now"}`, failure(r))
		return
	}
	var answer any
	c.change(func() { answer = c.store.answer(r) })
	if answer == nil {
		http.Error(w, `{"error_code":40401}`, http.StatusNotFound)
		return
	}
	json.NewEncoder(w).Encode(answer)
}

func (c *countedRegistry) change(do func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	do()
}

func (c *countedRegistry) empty() { c.change(func() { c.store = newSchemaStore() }) }

func (c *countedRegistry) slow(latency time.Duration) { c.change(func() { c.latency = latency }) }

func (c *countedRegistry) fail(with func(*http.Request) int) { c.change(func() { c.failure = with }) }

// register adds a version to a subject, and returns its id. The request is not counted.
func (c *countedRegistry) register(subject, text string) (id int32) {
	c.change(func() { id = int32(c.store.add(subject, text)) })
	return id
}

// observatory is a world of topics that each have a schema of their own. Every fourth has an earlier version too.
type observatory struct {
	*world.World
	sources, sinks *countedRegistry
	names          []string
	reloads        chan supervisor.Reload
}

const observatorySpec = `pipelines: {p: {source: "src-*", window: {size: 1s, grace: 1s}, idle: 10s, rollups: 1m, operations: [%s]}}`

func observatoryPlan(t *testing.T, operations string) *planner.Plan {
	return testkit.Parsed(t, fmt.Sprintf(observatorySpec, operations))
}

// deviceSchema has a string, and then numbers.
func deviceSchema(numbers ...string) string {
	fields := `{"name":"origin","type":"string"}`
	for _, name := range numbers {
		fields += fmt.Sprintf(`,{"name":%q,"type":"double"}`, name)
	}
	return world.Record(fields)
}

func newObservatory(t *testing.T, topics int) *observatory {
	o := &observatory{World: world.New(t, 1, nil), sources: newCountedRegistry(), sinks: newCountedRegistry(), reloads: make(chan supervisor.Reload)}
	o.Source, o.Sink = world.ServerFor(t, o.sources), world.ServerFor(t, o.sinks)
	for i := range topics {
		name, own := fmt.Sprintf("src-%04d", i), fmt.Sprint("own", i)
		o.names = append(o.names, name)
		o.Create(name, nil)
		if i%4 == 3 {
			o.evolve(name, own)
		}
		o.evolve(name, own, "value0")
	}
	o.send(o.names...)
	return o
}

// evolve registers a version of a topic's schema, with which its records are written from now on.
func (o *observatory) evolve(topic string, numbers ...string) {
	o.IDs[topic] = o.sources.register(topic+"-value", deviceSchema(numbers...))
	o.Widths[topic] = len(numbers)
}

// send writes a record of the present to each topic.
func (o *observatory) send(topics ...string) {
	o.T.Helper()
	var records []*kgo.Record
	for _, topic := range topics {
		numbers := avro.AppendDoubles(nil, o.IDs[topic], make([]float64, o.Widths[topic])...)
		records = append(records, &kgo.Record{Topic: topic, Value: withEmptyString(numbers)})
	}
	if err := o.Client.ProduceSync(o.T.Context(), records...).FirstErr(); err != nil {
		o.T.Fatal(err)
	}
}

// withEmptyString puts the string of a deviceSchema between the schema id and the numbers.
func withEmptyString(numbers []byte) []byte { return slices.Insert(numbers, 5, 0) }

// run starts a worker with the default timing, and returns once it reads.
func (o *observatory) run(operations string) *program.Process {
	o.T.Helper()
	p := program.Launch(o.World, func(cfg *kafka.Config) {
		cfg.Timing = member.Timing{}
		cfg.Reloads = o.reloads
	}, observatoryPlan(o.T, operations))
	o.T.Cleanup(func() {
		if !p.HasEnded() {
			p.Cancel()
		}
	})
	o.awaitReading(p)
	return p
}

func (o *observatory) awaitReading(p *program.Process) {
	o.T.Helper()
	time.Sleep(5 * time.Second)
	for began := time.Now(); p.State("p").State != status.Reading; time.Sleep(time.Second) {
		if time.Since(began) > 10*time.Minute {
			o.T.Fatalf("the worker does not read: %+v", p.State("p").Problems)
		}
	}
	time.Sleep(5 * time.Second)
}

func (o *observatory) reload(operations string) error {
	done := make(chan error)
	o.reloads <- supervisor.Reload{Plans: []*planner.Plan{observatoryPlan(o.T, operations)}, Done: func(err error) { done <- err }}
	return <-done
}

func (o *observatory) preview(operations string) error {
	plans, base := []*planner.Plan{observatoryPlan(o.T, operations)}, []*planner.Plan{observatoryPlan(o.T, "sum")}
	cfg := program.Config(o.World, "plan")
	cfg.Timing = member.Timing{}
	_, err := plan.Preview(o.T.Context(), cfg, plans, base, plan.Options{Based: true})
	return err
}

// asked returns the requests of both registries since the last call, and their number.
func (o *observatory) asked() (all map[string]int, total int) {
	all = map[string]int{}
	for name, c := range map[string]*countedRegistry{"source": o.sources, "sink": o.sinks} {
		c.change(func() {
			for request, n := range c.asked {
				all[name+" "+request] = n
				total += n
			}
			clear(c.asked)
		})
	}
	return all, total
}

// wantEachOnce fails if a request was repeated since the last call of asked. It returns the number of requests.
func (o *observatory) wantEachOnce(what string) int {
	o.T.Helper()
	all, total := o.asked()
	for _, request := range slices.Sorted(maps.Keys(all)) {
		if all[request] > 1 {
			o.T.Errorf("%s made %d requests, and %d of them are %s", what, total, all[request], request)
			break
		}
	}
	return total
}

func TestEachQuestionIsAskedOnce(t *testing.T) {
	const few, many = 4, 40
	totals := map[int]map[string]int{few: {}, many: {}}
	for topics, total := range totals {
		world.InVirtualTime(t, func(t *testing.T) {
			o := newObservatory(t, topics)
			p := o.run("sum")
			total["the first start"] = o.wantEachOnce("the first start")
			must(o.World, p.Stop())
			must(o.World, o.preview("sum, max"))
			total["plan"] = o.wantEachOnce("plan")

			p = o.run("sum")
			o.send(o.names...)
			time.Sleep(5 * time.Second)
			total["a start"] = o.wantEachOnce("a start")
			// There are three subjects for each topic, and two more requests if it has an earlier version.
			if most := 3*topics + 2*topics/4; total["a start"] > most {
				t.Errorf("a start of %d unchanged topics made %d requests, want %d", topics, total["a start"], most)
			}

			must(o.World, o.reload("sum, max"))
			o.awaitReading(p)
			total["a reload"] = o.wantEachOnce("a reload")
			must(o.World, p.Stop())
		})
	}
	t.Log(totals)
	for what, n := range totals[few] {
		if totals[many][what] > 12*n {
			t.Errorf("%s makes %d requests for %d topics, and %d for %d", what, n, few, totals[many][what], many)
		}
	}
}

func must(w *world.World, err error) {
	w.T.Helper()
	if err != nil {
		w.T.Fatal(err)
	}
}

// wantField fails unless the latest schema of a topic's sink has a field.
func (o *observatory) wantField(topic, field string) {
	o.T.Helper()
	client, err := sr.NewClient(sr.URLs(o.Sink), sr.HTTPClient(http.DefaultClient))
	must(o.World, err)
	latest, err := client.SchemaByVersion(o.T.Context(), topic+"-aggregated-value", -1)
	must(o.World, err)
	if !strings.Contains(latest.Schema.Schema, `"`+field+`"`) {
		o.T.Errorf("the sink of %s lacks %s: %s", topic, field, latest.Schema.Schema)
	}
}

// No record has the new versions, so only the subjects tell about them.
func TestReloadsAndRestartsSeeTheLatestVersions(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		o := newObservatory(t, 3)
		p := o.run("sum")
		recreated, evolved, other := o.names[0], o.names[1], o.names[2]
		o.evolve(evolved, "second")
		must(o.World, o.reload("sum, max"))
		o.awaitReading(p)
		o.wantField(evolved, "max_second")

		o.send(o.names...)
		time.Sleep(5 * time.Second)
		o.send(o.names...)
		o.Await("there is a result", func() bool { return p.State("p").Results >= 3 })
		// The worker is stopped for the deletion, during which its client would wait for a lock and halt virtual time.
		must(o.World, p.Stop())
		must(o.World, o.Fake.DeleteTopic(recreated))
		p = o.run("sum, max")
		o.evolve(evolved, "third")
		o.asked()
		o.Create(recreated, nil)
		o.Await("the pipeline restarts", func() bool { return p.Log.Count("restarts to include it") > 0 })
		o.awaitReading(p)
		all, _ := o.asked()
		for request, n := range all {
			if strings.Contains(request, other) && (n > 1 || !strings.HasSuffix(request, "/versions/latest")) {
				t.Errorf("the restart has asked %d times about a topic that has not changed: %s", n, request)
			}
		}
		o.wantField(evolved, "max_third")
		must(o.World, p.Stop())
	})
}

// The check takes longer than a minute in both sizes.
func TestReloadWithASlowRegistry(t *testing.T) {
	topics, latency := 50, 3*time.Second
	if testsize.Long() {
		topics, latency = 1000, 100*time.Millisecond
	}
	world.InVirtualTime(t, func(t *testing.T) {
		o := newObservatory(t, topics)
		p := o.run("sum")
		o.sources.slow(latency)
		o.sinks.slow(latency)
		began := time.Now()
		must(o.World, o.reload("sum, max"))
		if took := time.Since(began); took <= time.Minute {
			t.Errorf("the check took only %v, so this test shows nothing", took)
		}
		o.awaitReading(p)
		o.wantField(o.names[topics-1], "max_value0")
		must(o.World, p.Stop())
	})
}

// plansOf divides the topics into groups of a size, and returns for each group as many pipelines as it has readers.
func (o *observatory) plansOf(size, readers int, operations string) (all []*planner.Plan) {
	const text = `pipelines: {p%d: {source: {topics: [%s]}, window: 1s, operations: [%s], sink: {topic: "{topic}-p%[1]d"}}}`
	for topics := range slices.Chunk(o.names, size) {
		for range readers {
			all = append(all, testkit.Parsed(o.T, fmt.Sprintf(text, len(all), strings.Join(topics, ","), operations)))
		}
	}
	return all
}

// runPlans starts a worker with the default timing, and gives it time to start its pipelines.
func (o *observatory) runPlans(plans []*planner.Plan) *program.Process {
	p := program.Launch(o.World, func(cfg *kafka.Config) {
		cfg.Timing = member.Timing{}
		cfg.Reloads = o.reloads
	}, plans...)
	time.Sleep(20 * time.Second)
	return p
}

// reloadPlans returns the outcome of a reload, or an error of its own if there is none in time.
func (o *observatory) reloadPlans(plans []*planner.Plan, within time.Duration) error {
	done := make(chan error, 1)
	o.reloads <- supervisor.Reload{Plans: plans, Done: func(err error) { done <- err }}
	select {
	case err := <-done:
		return err
	case <-time.After(within):
		return fmt.Errorf("the reload has not ended after %v", within)
	}
}

// The second pipeline of a topic makes no request, but waits for that of the first, which waits for a connection.
func TestSlowReloadOfPipelinesThatShareTopics(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		o := newObservatory(t, 5*8)
		p := o.runPlans(o.plansOf(8, 2, "sum"))
		o.sources.slow(7 * time.Second)
		o.sinks.slow(7 * time.Second)
		if err := o.reloadPlans(o.plansOf(8, 2, "sum, max"), time.Hour); err != nil {
			t.Error(err)
		}
		o.sources.slow(0)
		o.sinks.slow(0)
		time.Sleep(time.Minute)
		must(o.World, p.Stop())
	})
}

// An ingress that has lost its registry answers with 404. The retries of 96 topics then keep all connections busy.
func TestReloadGivesUpOnAnIngressWithoutRegistry(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		o := newObservatory(t, 12*8)
		p := o.runPlans(o.plansOf(8, 1, "sum"))
		o.sources.slow(time.Second)
		o.sources.fail(func(*http.Request) int { return http.StatusNotFound })
		err := o.reloadPlans(o.plansOf(8, 1, "sum, max"), 5*time.Minute)
		if !strings.Contains(fmt.Sprint(err), "the source registry") {
			t.Errorf("got %v, want an error that names the source registry", err)
		}
		must(o.World, p.Stop())
		time.Sleep(time.Second) // A request that was cancelled may still be asleep.
	})
}

// Each request takes less than its timeout, but there are more of them than connections. Several pipelines make the
// wait for a connection longer than the limit for one subject too.
func TestReloadThatWaitsForConnections(t *testing.T) {
	for _, c := range []struct{ pipelines, topics int }{{1, 10}, {5, 8}} {
		t.Run(fmt.Sprint(c), world.Virtually(func(t *testing.T) {
			o := newObservatory(t, c.pipelines*c.topics)
			plans := func(operations string) (all []*planner.Plan) {
				for topics := range slices.Chunk(o.names, c.topics) {
					const text = `pipelines: {p%d: {source: {topics: [%s]}, window: 1s, rollups: 1m, operations: [%s]}}`
					all = append(all, testkit.Parsed(t, fmt.Sprintf(text, len(all), strings.Join(topics, ","), operations)))
				}
				return all
			}
			p := program.Launch(o.World, func(cfg *kafka.Config) {
				cfg.Timing = member.Timing{}
				cfg.Reloads = o.reloads
			}, plans("sum")...)
			time.Sleep(20 * time.Second)
			o.sources.slow(7 * time.Second)
			o.sinks.slow(7 * time.Second)
			done := make(chan error)
			o.reloads <- supervisor.Reload{Plans: plans("sum, max"), Done: func(err error) { done <- err }}
			if err := <-done; err != nil {
				t.Error(err)
			}
			time.Sleep(5 * time.Minute)
			o.wantField(o.names[len(o.names)-1], "max_value0")
			if p.Log.Count("level=ERROR")+p.Log.Count("code=registry-silent") > 0 {
				t.Errorf("the log says\n%s", p.Log.String())
			}
			must(o.World, p.Stop())
			time.Sleep(7 * time.Second) // A request that was cancelled may still be asleep.
		}))
	}
}

// The answers about other subjects must not keep the check of one that always fails waiting for ever.
func TestReloadGivesUpOnOneSubject(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		o := newObservatory(t, 20)
		p := o.run("sum")
		o.sinks.slow(time.Second)
		o.sinks.fail(func(r *http.Request) int {
			if strings.HasPrefix(r.URL.Path, "/compatibility/subjects/"+o.names[0]) {
				return http.StatusInternalServerError
			}
			return 0
		})
		want := `topic src-0000: the sink registry last answered with HTTP status 500 ("not now"): context deadline exceeded`
		if err := o.reload("sum, max"); !strings.HasSuffix(fmt.Sprint(err), want) {
			t.Errorf("got %v\nwant %s", err, want)
		}
		must(o.World, p.Stop())
		time.Sleep(time.Second) // A request that was cancelled may still be asleep.
	})
}

func TestCheckWithSlowBrokers(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		o := newObservatory(t, 2)
		must(o.World, o.run("sum").Stop())
		plans := []*planner.Plan{observatoryPlan(t, "sum, max")}
		cfg := program.Config(o.World, "check")
		cfg.Timing = member.Timing{}
		in, err := supervisor.Inspect(t.Context(), cfg, plans)
		must(o.World, err)
		defer in.Close()
		o.Fake.ControlKey(kmsg.ListOffsets.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
			o.Fake.SleepControl(func() { time.Sleep(time.Second) })
			return nil, nil, false
		})
		const limit = 2500 * time.Millisecond
		began := time.Now()
		_, err = inquiry.Limit(t.Context(), limit, func(ctx context.Context) (any, error) { return in.Check(ctx, plans, 1) })
		if took := time.Since(began); err != nil || took <= limit {
			t.Errorf("got %v after %v, want success after more than %v", err, took, limit)
		}
		time.Sleep(time.Second) // A request that was cancelled may still be asleep.
	})
}

func TestPlanWithASlowRegistry(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		o := newObservatory(t, 100)
		o.sources.slow(9 * time.Second)
		o.sinks.slow(9 * time.Second)
		began := time.Now()
		must(o.World, o.preview("sum"))
		if took := time.Since(began); took <= plan.Patience {
			t.Errorf("the plan took only %v, so this test shows nothing", took)
		}
	})
}

func TestReloadThatTimesOutNamesTheService(t *testing.T) {
	unavailable := func(*http.Request) int { return http.StatusServiceUnavailable }
	for service, stall := range map[string]func(*observatory){
		"the source registry": func(o *observatory) { o.sources.fail(unavailable) },
		"the sink registry":   func(o *observatory) { o.sinks.slow(time.Minute) },
		"the Kafka brokers": func(o *observatory) {
			o.Fake.ControlKey(kmsg.ListOffsets.Int16(), silent(o.Fake))
			o.Fake.ControlKey(kmsg.DescribeConfigs.Int16(), silent(o.Fake))
			o.Fake.ControlKey(kmsg.OffsetFetch.Int16(), silent(o.Fake))
		},
	} {
		t.Run(service, world.Virtually(func(t *testing.T) {
			o := newObservatory(t, 24)
			p := o.run("sum")
			stall(o)
			err := o.reload("sum, max")
			if want := "the changes cannot be checked: there was no answer from " + service + " for 1m"; fmt.Sprint(err) != want {
				t.Errorf("got %v\nwant %s", err, want)
			}
			must(o.World, p.Stop())
		}))
	}
}

// silent returns a control function that never answers.
func silent(fake *kfake.Cluster) func(kmsg.Request) (kmsg.Response, error, bool) {
	return func(kmsg.Request) (kmsg.Response, error, bool) {
		fake.KeepControl()
		return nil, nil, true
	}
}
