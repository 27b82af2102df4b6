package supervisor_test

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/problems"
	"github.com/aggrun/aggrun/pipeline/broker/resultvalues"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/aggrun/aggrun/pipeline/format/avro"
	"github.com/aggrun/aggrun/pipeline/kafka"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/aggrun/aggrun/pipeline/worker/backfill"
	"github.com/aggrun/aggrun/pipeline/worker/member"
	"github.com/aggrun/aggrun/pipeline/worker/supervisor"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file tests registries that come back empty, and give their ids to other schemas.

// activeProblem returns the active problem with a code, or nil.
func activeProblem(p *program.Process, code finding.Code) *problems.Problem {
	all := p.State("p").Problems
	if i := slices.IndexFunc(all, func(a problems.Problem) bool { return a.Code == code }); i >= 0 {
		return &all[i]
	}
	return nil
}

// keepSending writes a record to each topic every ten seconds.
func (o *observatory) keepSending(d time.Duration) {
	for range d / (10 * time.Second) {
		o.send(o.names...)
		time.Sleep(10 * time.Second)
	}
}

// readable reports for each result in the sink of a topic whether the registry now has its schema under its id.
func (o *observatory) readable(topic string) (all []bool) {
	o.T.Helper()
	sinks := o.SinkRegistry()
	sink := topic + "-aggregated"
	results := o.InOrder(sink)
	slices.SortStableFunc(results, func(a, b *kgo.Record) int { return a.Timestamp.Compare(b.Timestamp) })
	for i, result := range results {
		if i+1 < len(results) && results[i+1].Timestamp.Equal(result.Timestamp) {
			continue // It has been replaced.
		}
		id, _, err := format.Header(result.Value)
		must(o.World, err)
		schema, err := sinks.ByID(o.T.Context(), sink+"-value", id)
		must(o.World, err)
		all = append(all, schema != nil && schema.Names()[0] == strings.ReplaceAll(sink, "-", "_"))
	}
	return all
}

// loseSinkSchemas empties the sink's registry, and lets other subjects take the first ids.
func (o *observatory) loseSinkSchemas(taken int) {
	o.sinks.empty()
	for i := range taken {
		name := "other" + strings.Repeat("s", i)
		o.sinks.register(name+"-value", deviceSchema(name))
	}
}

func TestSinkRegistryComesBackEmpty(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		o := newObservatory(t, 15) // These have more sinks than one check looks at.
		p := o.run("sum")
		o.keepSending(20 * time.Second)
		o.loseSinkSchemas(30)
		o.keepSending(90 * time.Second)

		problem := activeProblem(p, finding.SinkSchemaLost)
		if problem == nil || problem.Count != 30 || problem.Severity != finding.Error {
			t.Fatalf("got %+v, want an error for 30 sinks", problem)
		}
		if command := problem.Examples[0].Command; !strings.HasSuffix(command, "--only p --from earliest --to latest --overwrite") {
			t.Errorf("the command is %s", command)
		}
		for _, topic := range o.names {
			if readable := o.readable(topic); readable[0] || !readable[len(readable)-1] {
				t.Errorf("the results of %s are readable as %v, want the last and not the first", topic, readable)
			}
		}

		request := backfill.Request{Mode: backfill.Overwrite, To: time.Now().Add(-30 * time.Second)}
		_, err := supervisor.Backfill(t.Context(), program.Config(o.World, ""), []*planner.Plan{observatoryPlan(t, "sum")}, request)
		must(o.World, err)
		if readable := o.readable(o.names[0]); slices.Contains(readable, false) {
			t.Errorf("after the backfill, the results are readable as %v", readable)
		}
		time.Sleep(problems.Linger)
		if problem := activeProblem(p, finding.SinkSchemaLost); problem != nil {
			t.Errorf("the problem stays: %+v", problem)
		}
		must(o.World, p.Stop())
	})
}

func TestSinkRegistryThatIsEmptyAndRefusesSchemas(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		o := newObservatory(t, 1)
		p := o.run("sum")
		o.loseSinkSchemas(2)
		o.sinks.fail(func(r *http.Request) int {
			if r.Method == http.MethodPost {
				return http.StatusForbidden
			}
			return 0
		})
		o.keepSending(2 * problems.Linger)
		if problem := activeProblem(p, finding.SinkSchemaLost); problem == nil || !strings.Contains(problem.Examples[0].Message, "registering it again has failed") {
			t.Errorf("got %+v", problem)
		}
		o.sinks.fail(nil)
		o.keepSending(90 * time.Second)
		if readable := o.readable(o.names[0]); !readable[len(readable)-1] {
			t.Errorf("the results are readable as %v", readable)
		}
		must(o.World, p.Stop())
	})
}

// A new field makes the worker register a schema before any check has seen the empty registry.
func TestSinkSchemaGrowsBeforeTheCheck(t *testing.T) {
	for _, isLost := range []bool{true, false} {
		t.Run(fmt.Sprint(isLost), world.Virtually(func(t *testing.T) {
			o := newObservatory(t, 1)
			p := o.run("sum")
			if isLost {
				o.loseSinkSchemas(2)
			}
			o.evolve(o.names[0], "own0", "value0", "added")
			o.keepSending(80 * time.Second)
			problem := activeProblem(p, finding.SinkSchemaLost)
			if isLost != (problem != nil) || isLost && problem.Count != 2 {
				t.Errorf("got %+v", problem)
			}
			must(o.World, p.Stop())
		}))
	}
}

func TestOneSinkAmongManyLosesItsSchema(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		o := newObservatory(t, 15)
		p := o.run("sum")
		last := o.names[14] + "-aggregated"
		o.sinks.change(func() { // The subject is deleted for good.
			store := o.sinks.store
			store.texts[store.versions[last+"-value"][0]-1] = ""
			delete(store.versions, last+"-value")
		})
		time.Sleep(2 * time.Minute)
		if problem := activeProblem(p, finding.SinkSchemaLost); problem == nil || !slices.Equal(problem.Topics, []string{last}) {
			t.Errorf("got %+v", problem)
		}
		must(o.World, p.Stop())
	})
}

// An export reads all sinks with one decoder, and the sinks get each other's ids when they are registered again.
func TestDecoderOfResultsFollowsIDsThatSinksHaveSwapped(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		o := newObservatory(t, 1)
		r, err := newRun(program.Config(o.World, "export"), o.Plan(nil))
		must(o.World, err)
		defer r.Close()
		decoder := resultvalues.NewDecoder(r.SinkRegistry())
		for _, sinks := range [][]string{{"dome", "mount"}, {"mount", "dome"}} {
			o.sinks.empty()
			for _, sink := range sinks {
				value := withEmptyString(avro.AppendDoubles(nil, o.sinks.register(sink+"-value", deviceSchema(sink)), 1))
				fields, err := decoder.Fields(t.Context(), &kgo.Record{Topic: sink, Value: value}, nil)
				if must(o.World, err); fields[1].Name != sink {
					t.Errorf("the value of %s is read as that of %s", sink, fields[1].Name)
				}
			}
		}
	})
}

// The leader takes the registrations, while ids are looked up on a node that has none of the worker's schemas yet.
func TestRegistryNodeThatLagsHasLostNothing(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		o := newObservatory(t, 1)
		o.Sink = world.ServerFor(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if strings.HasPrefix(r.URL.Path, "/schemas/ids/") {
				http.Error(w, `{"error_code":40403}`, http.StatusNotFound)
			} else {
				o.sinks.ServeHTTP(w, r)
			}
		}))
		p := o.run("sum")
		o.evolve(o.names[0], "own0", "value0", "added")
		o.keepSending(80 * time.Second)
		if problem := activeProblem(p, finding.SinkSchemaLost); problem != nil {
			t.Errorf("got %s", problem.Examples[0].Message)
		}
		must(o.World, p.Stop())
	})
}

// Ids are looked up on a node that learns of each new one a second after the leader has given it out.
func TestEmptyRegistryWithANodeThatLags(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		o := newObservatory(t, 35) // Taking turns, their sinks need four checks.
		var lastPost atomic.Int64
		o.Sink = world.ServerFor(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.Method == http.MethodPost {
				lastPost.Store(time.Now().UnixNano())
			}
			if strings.HasPrefix(r.URL.Path, "/schemas/ids/") && time.Since(time.Unix(0, lastPost.Load())) < time.Second {
				http.Error(w, `{"error_code":40403}`, http.StatusNotFound)
			} else {
				o.sinks.ServeHTTP(w, r)
			}
		}))
		p := o.run("sum")
		o.loseSinkSchemas(70)
		time.Sleep(150 * time.Second)
		if problem := activeProblem(p, finding.SinkSchemaLost); problem == nil || problem.Count != 70 {
			t.Errorf("got %+v, want an error for 70 sinks", problem)
		}
		must(o.World, p.Stop())
	})
}

func TestCheckOfSinksThatPassesOrFailsChangesNothing(t *testing.T) {
	for _, status := range []int{0, http.StatusServiceUnavailable, http.StatusForbidden, http.StatusUnauthorized, http.StatusNotFound} {
		t.Run(http.StatusText(status), world.Virtually(func(t *testing.T) {
			o := newObservatory(t, 2)
			p := o.run("sum")
			o.sinks.fail(func(*http.Request) int { return status })
			o.asked()
			o.keepSending(2 * time.Minute)
			all, total := o.asked()
			for request := range all {
				if !strings.HasPrefix(request, "sink GET /schemas/ids/") {
					t.Errorf("the worker has asked %s", request)
				}
			}
			const sinks, checks, requestsEach = 4, 2, 2
			if total == 0 || total > sinks*checks*requestsEach {
				t.Errorf("the worker has made %d requests", total)
			}
			if is := p.State("p"); len(is.Problems) > 0 || is.Results < 20 {
				t.Errorf("there are %d results, and the problems %+v", is.Results, is.Problems)
			}
			must(o.World, p.Stop())
		}))
	}
}

func TestSourceRegistryUsesAnIDAgain(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		o := newObservatory(t, 1)
		p := o.run("sum")
		topic := o.names[0]
		o.sources.empty()
		o.evolve(topic, "a", "b", "c")
		o.asked()
		o.keepSending(2 * time.Minute)
		problem := activeProblem(p, finding.SchemaIDReused)
		if problem == nil || !strings.Contains(problem.Examples[0].Message, "source registry now has another schema under id 1") {
			t.Fatalf("got %+v", problem)
		}
		if bad := activeProblem(p, finding.BadRecords); bad == nil || !strings.Contains(bad.Examples[0].Message, "source registry") {
			t.Errorf("the bad records are reported as %+v", bad)
		}
		if all, _ := o.asked(); all["source GET /schemas/ids/1"] > 2 {
			t.Errorf("the worker has asked %v", all)
		}

		// A producer that has cached the old schema is still understood.
		o.Widths[topic] = 2
		before := accounts(p.State("p")).Aggregated
		o.keepSending(problems.Linger + 20*time.Second)
		if is := p.State("p"); accounts(is).Aggregated <= before || activeProblem(p, finding.SchemaIDReused) != nil {
			t.Errorf("the counts are %+v, and the problems %+v", accounts(is), is.Problems)
		}
		must(o.World, p.Stop())
	})
}

func TestBadRecordsAreNotBlamedOnTheRegistry(t *testing.T) {
	for name, change := range map[string]func(*countedRegistry){
		"healthy": func(*countedRegistry) {},
		"empty":   (*countedRegistry).empty,
		"down":    func(c *countedRegistry) { c.fail(func(*http.Request) int { return http.StatusServiceUnavailable }) },
	} {
		t.Run(name, world.Virtually(func(t *testing.T) {
			o := newObservatory(t, 1)
			p := o.run("sum")
			change(o.sources)
			o.Widths[o.names[0]] = 1
			o.asked()
			o.keepSending(2 * time.Minute)
			if active := p.State("p").Problems; activeProblem(p, finding.BadRecords) == nil || activeProblem(p, finding.SchemaIDReused) != nil ||
				activeProblem(p, finding.RegistrySilent) != nil {
				t.Errorf("the problems are %+v", active)
			}
			const checks, requestsEach = 2, 2
			if all, _ := o.asked(); all["source GET /schemas/ids/1"] > checks*requestsEach {
				t.Errorf("the worker has asked %v", all)
			}
			must(o.World, p.Stop())
		}))
	}
}

func TestSourceRegistryUsesTheIDOfAKeyAgain(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		o := newObservatory(t, 1)
		topic := o.names[0]
		send := func(numbers ...string) {
			key := avro.AppendDoubles(nil, o.sources.register(topic+"-key", deviceSchema(numbers...)), make([]float64, len(numbers))...)
			value := avro.AppendDoubles(nil, o.IDs[topic], 0, 0)
			r := &kgo.Record{Topic: topic, Key: withEmptyString(key), Value: withEmptyString(value)}
			must(o.World, o.Client.ProduceSync(t.Context(), r).FirstErr())
			time.Sleep(2 * time.Minute)
		}
		p := program.Launch(o.World, func(cfg *kafka.Config) { cfg.Timing = member.Timing{} },
			testkit.Parsed(t, `pipelines: {p: {source: "src-*", window: 1s, operations: sum, group_by: $key.unit}}`))
		send("unit")
		o.sources.empty()
		o.evolve(topic, "own0", "value0")
		send("site", "unit")
		if problem := activeProblem(p, finding.SchemaIDReused); problem == nil || !strings.Contains(problem.Examples[0].Message, "under id 2") {
			t.Errorf("the problems are %+v", p.State("p").Problems)
		}
		must(o.World, p.Stop())
	})
}
