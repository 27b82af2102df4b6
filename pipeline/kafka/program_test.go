package kafka

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"log/slog"
	"math"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/internal/core/engine"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/internal/startup/preflight"
	"github.com/aggrun/aggrun/pipeline/internal/verify/testkit"
	"github.com/aggrun/aggrun/pipeline/internal/verify/world"
	"github.com/aggrun/aggrun/pipeline/status"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file repeats what these tests need of verify/program, which imports this package.

// programMustBackfill runs a backfill that has to succeed, and returns its log.
func programMustBackfill(w *world.World, text string, request BackfillRequest, flags ...func(*Config)) string {
	w.T.Helper()
	_, log, err := programBackfill(w, text, request, flags...)
	if err != nil {
		w.T.Fatalf("%v\n%s", err, log)
	}
	return log
}

// programLaunchSpec starts a live worker with the timeouts that users have.
func programLaunchSpec(w *world.World, text string, options ...kgo.Opt) *programProcess {
	return programLaunch(w, func(c *Config) {
		c.Timing = Timing{}
		c.Registries = nil
		c.Options = append(c.Options, options...)
	}, testkit.Parsed(w.T, text))
}

// ProblemsOf returns a line for each active problem of a pipeline.
func (p *programProcess) ProblemsOf(pipeline string) (all string) {
	for _, problem := range p.State(pipeline).Problems {
		all += fmt.Sprintf("%s: %s\n", problem.Code, problem.First().Text())
	}
	return all
}

func programKeepOpen(c *Config) { c.CloseOpen = false }

func programLeavesOut(w *world.World, p *programProcess, topics int, why string) {
	w.T.Helper()
	w.Await("topics are left out: "+why, func() bool {
		u := p.State("t").Unusable
		return u.Topics == topics && strings.Contains(u.Why, why)
	})
}

// programInspect checks the pipeline of a spec, and returns its report.
func programInspect(w *world.World, text string, options ...kgo.Opt) preflight.Report {
	w.T.Helper()
	ctx, cancel := context.WithTimeout(w.T.Context(), world.Patient)
	defer cancel()
	cfg, plans := programConfig(w, "plan"), []*planner.Plan{testkit.Parsed(w.T, text)}
	cfg.Options = append(cfg.Options, options...)
	in, err := Inspect(ctx, cfg, plans)
	if err != nil {
		w.T.Fatal(err)
	}
	defer in.Close()
	reports, err := in.Check(ctx, plans, 100)
	if err != nil {
		w.T.Fatal(err)
	}
	return reports[0]
}

// programRunAll does the same as runSpec, and returns the sum of the reports' counts.
func programRunAll(w *world.World, text string, workers int, closeOpen bool) (sum engine.Counts, first error) {
	w.T.Helper()
	plan := testkit.Parsed(w.T, text)
	ctx, cancel := context.WithTimeout(context.Background(), world.Patient)
	defer cancel()
	done := make(chan error, workers)
	var mu sync.Mutex
	for i := range workers {
		cfg := programConfig(w, fmt.Sprint("w", i))
		cfg.UntilEnd, cfg.CloseOpen = true, closeOpen
		go func() {
			reports, err := Run(ctx, cfg, []*planner.Plan{plan})
			mu.Lock()
			for _, c := range reports[0].Counts {
				sum.Add(c)
			}
			mu.Unlock()
			done <- err
		}()
	}
	for range workers {
		if err := <-done; err != nil && first == nil {
			first = err
		}
	}
	return sum, first
}

// programWithRegistry gives a process the registry of the sources, and none for results.
func programWithRegistry(w *world.World) func(*Config) {
	return func(c *Config) { c.Registries = map[string]string{"source": w.Source} }
}

// programCheckAccounts compares the offsets that are accounted for with how far commits moved.
// Each test of a run ends with it (world.config).
func programCheckAccounts(t *testing.T, m *Monitor) {
	t.Helper()
	for _, p := range m.Pipelines() {
		for id, moved := range p.Offsets {
			if c := p.Counts[id]; c.Offsets() != moved || c.LatePartial > c.Aggregated {
				t.Errorf("pipeline %s, %v: commits moved %d offsets, and %d are accounted for: %+v", p.Name, id, moved, c.Offsets(), c)
			}
		}
		for id, c := range p.Counts {
			if _, known := p.Offsets[id]; !known {
				t.Errorf("pipeline %s, %v: %+v are accounted for, and nothing was committed", p.Name, id, c)
			}
		}
	}
}

// programFinish runs a plan to the end of the topics, and returns its last state.
func programFinish(w *world.World, plan *planner.Plan) status.Pipeline {
	w.T.Helper()
	cfg := programConfig(w, "w")
	cfg.UntilEnd, cfg.CloseOpen = true, true
	if _, err := Run(w.T.Context(), cfg, []*planner.Plan{plan}); err != nil {
		w.T.Fatal(err)
	}
	all := cfg.Monitor.Pipelines()
	if len(all) != 1 || all[0].State != status.Finished {
		w.T.Fatalf("%+v", all)
	}
	return all[0]
}

// programRunPlain runs a spec to the end of the topics, without any registry.
func programRunPlain(w *world.World, text string, closeOpen bool) (sum engine.Counts, err error) {
	w.T.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), world.Patient)
	defer cancel()
	cfg := programConfig(w, "w")
	cfg.UntilEnd, cfg.CloseOpen, cfg.Registries = true, closeOpen, nil
	reports, err := Run(ctx, cfg, []*planner.Plan{testkit.Parsed(w.T, text)})
	for _, c := range reports[0].Counts {
		sum.Add(c)
	}
	return sum, err
}

// programRunLogged runs a spec as runPlain does, and returns the log.
func programRunLogged(w *world.World, text string) (string, error) {
	w.T.Helper()
	var log bytes.Buffer
	cfg := programConfig(w, "w")
	cfg.UntilEnd, cfg.Registries, cfg.Log = true, nil, slog.New(slog.NewTextHandler(&log, nil))
	_, err := Run(context.Background(), cfg, []*planner.Plan{testkit.Parsed(w.T, text)})
	return log.String(), err
}

// programStart runs a worker until stop is called. It returns the worker's log.
func programStart(w *world.World, plan *planner.Plan, options ...kgo.Opt) (log *world.Journal, stop func()) {
	log = &world.Journal{}
	cfg := programConfig(w, "")
	cfg.Log = slog.New(slog.NewTextHandler(log, nil))
	cfg.Options = append(cfg.Options, options...)
	w.Monitor = cfg.Monitor
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() {
		_, err := Run(ctx, cfg, []*planner.Plan{plan})
		done <- err
	}()
	return log, func() {
		w.T.Helper()
		cancel()
		if err := <-done; err != nil {
			w.T.Error(err)
		}
	}
}

// programProcess is a Run in the background.
type programProcess struct {
	*Monitor
	Log    world.Journal
	Cancel context.CancelFunc
	Done   chan error
}

func programLaunch(w *world.World, change func(*Config), plans ...*planner.Plan) *programProcess {
	cfg := programConfig(w, "")
	ctx, cancel := context.WithCancel(w.T.Context())
	p := &programProcess{Monitor: cfg.Monitor, Cancel: cancel, Done: make(chan error, 1)}
	cfg.Log = slog.New(slog.NewTextHandler(&p.Log, nil))
	if change != nil {
		change(&cfg)
	}
	go func() {
		_, err := Run(ctx, cfg, plans)
		p.Done <- err
	}()
	w.T.Cleanup(func() {
		if w.T.Failed() {
			w.T.Log(&p.Log)
		}
	})
	return p
}

func (p *programProcess) Stop() error    { p.Cancel(); return <-p.Done }
func (p *programProcess) HasEnded() bool { return len(p.Done) > 0 }

// State returns the status of a pipeline, which is empty until the process has begun to start that pipeline.
func (p *programProcess) State(name string) status.Pipeline {
	for _, is := range p.Pipelines() {
		if is.Name == name {
			return is
		}
	}
	return status.Pipeline{Name: name}
}

// programConclude stops a process when it has read everything, and checks each window of the world's topics.
func programConclude(w *world.World, p *programProcess) {
	w.T.Helper()
	w.CaughtUp(world.Sources...)
	if err := p.Stop(); err != nil {
		w.T.Error(err)
	}
	if _, err := programUntilEnd(w, func(c *Config) { c.Options = w.Root }); err != nil {
		w.T.Fatal(err)
	}
	w.Check(w.Results(w.Topics()...), math.MaxInt64)
}

// programUntilEnd runs a worker to the end of the topics.
func programUntilEnd(w *world.World, change func(*Config)) (Report, error) {
	ctx, cancel := context.WithTimeout(context.Background(), world.Patient)
	defer cancel()
	cfg := programConfig(w, "w")
	cfg.UntilEnd, cfg.CloseOpen = true, true
	if change != nil {
		change(&cfg)
	}
	reports, err := Run(ctx, cfg, []*planner.Plan{w.Plan(nil)})
	if ctx.Err() != nil {
		w.T.Error("the run did not end")
	}
	return reports[0], err
}

// programMonthWorld has a source that keeps two days, and a pipeline that has read and lost two records of a month.
func programMonthWorld(t *testing.T) (w *world.World, stateTopic string) {
	w = world.New(t, 1, nil)
	w.Create("meters", map[string]string{"retention.ms": "172800000"})
	for _, text := range []string{`{"a":1}`, `{"b":5,"a":2}`} {
		w.PutTexts("meters", 0, world.Epoch, text)
		if _, err := programRunPlain(w, fmt.Sprintf(world.Monthly, ""), false); err != nil {
			t.Fatal(err)
		}
		if err := w.Fake.DeleteRecords("meters", 0, w.End(stream.Partition{Topic: "meters"})); err != nil {
			t.Fatal(err)
		}
	}
	return w, planner.StateTopic(programConfig(w, "w").Group + ".m")
}

// programPricedDays is a world in which the customers a and b have used one unit on each day from 1 to 3 April. They have a
// partition each, and the last day is open.
type programPricedDays struct {
	*world.World
	Settings string // of the pipeline
	Where    string
	Since    string
}

// SpecWithRows writes a table to a new path, because the tests load each text of a spec only once.
func (d *programPricedDays) SpecWithRows(rows string) string {
	path := filepath.Join(d.T.TempDir(), "customers.csv")
	if err := os.WriteFile(path, []byte("id,from,plan,price\n"+rows), 0o600); err != nil {
		d.T.Fatal(err)
	}
	return fmt.Sprintf(`pipelines: {p: {source: {topics: t1, format: json%s, lookup: {c: {file: %q, key: id%s}}}, %s, window: 1d,
  idle: off, aggregates: {cost: sum(x * c.price)}, sink: {topic: out, partitions: 1, time: start}, updates: {revise: 90d}}}`,
		d.Where, path, d.Since, d.Settings)
}

func (d *programPricedDays) RunWithRows(rows string) (log string) {
	d.T.Helper()
	return programMustRun(d.World, d.SpecWithRows(rows), programKeepOpen)
}

// programRunWithLog is runSpec for one worker, and returns its log.
func programRunWithLog(w *world.World, text string) (string, error) {
	ctx, cancel := context.WithTimeout(w.T.Context(), world.Patient)
	defer cancel()
	var log bytes.Buffer
	cfg := programConfig(w, "w")
	cfg.UntilEnd, cfg.CloseOpen, cfg.Log = true, true, slog.New(slog.NewTextHandler(&log, nil))
	_, err := Run(ctx, cfg, []*planner.Plan{testkit.Parsed(w.T, text)})
	return log.String(), err
}

// programRunsLive starts a worker, and returns what stops it.
func programRunsLive(w *world.World, plans []*planner.Plan) (stop func()) {
	ctx, cancel := context.WithCancel(w.T.Context())
	cfg, done := programConfig(w, "w"), make(chan error)
	cfg.Timing, w.Monitor = Timing{}, cfg.Monitor // with short ones, an hour would take many steps
	go func() { _, err := Run(ctx, cfg, plans); done <- err }()
	return func() {
		if cancel(); <-done != nil && ctx.Err() == nil {
			w.T.Error("the worker has failed")
		}
	}
}

// programMustRun runs a spec to the end, closes its windows, and returns its log.
func programMustRun(w *world.World, text string, flags ...func(*Config)) string {
	w.T.Helper()
	log, err := programRunWith(w, text, func(c *Config) {
		for _, flag := range flags {
			flag(c)
		}
	})
	if err != nil {
		w.T.Fatalf("%v\n%s", err, log)
	}
	return log
}

// programBackfill runs a backfill of a spec up to now, and returns its first report and its log.
func programBackfill(w *world.World, text string, request BackfillRequest, flags ...func(*Config)) (BackfillReport, string, error) {
	w.T.Helper()
	time.Sleep(time.Minute) // the windows that have just ended are past their grace
	var log bytes.Buffer
	cfg := programConfig(w, "")
	cfg.Registries = nil
	cfg.Log = slog.New(slog.NewTextHandler(&log, nil))
	for _, flag := range flags {
		flag(&cfg)
	}
	if request.To.IsZero() {
		request.To = time.Now()
	}
	reports, err := Backfill(w.T.Context(), cfg, []*planner.Plan{testkit.Parsed(w.T, text)}, request)
	if len(reports) == 0 {
		return BackfillReport{}, log.String(), err
	}
	return reports[0], log.String(), err
}

// programRunWith runs a spec without registries to the end, closes its windows, and returns its log.
func programRunWith(w *world.World, text string, flags func(*Config)) (string, error) {
	p := programLaunch(w, func(c *Config) { c.UntilEnd, c.CloseOpen, c.Registries = true, true, nil; flags(c) }, testkit.Parsed(w.T, text))
	err := <-p.Done
	return p.Log.String(), err
}

// programWantBackfill runs a backfill, compares how many results it has written and withdrawn, and returns its log.
func programWantBackfill(w *world.World, text string, request BackfillRequest, written, withdrawn int64, flags ...func(*Config)) string {
	w.T.Helper()
	report, log, err := programBackfill(w, text, request, flags...)
	if err != nil || report.Written != written || report.Withdrawn != withdrawn {
		w.T.Errorf("got %+v and %v, want %d written and %d withdrawn:\n%s", report, err, written, withdrawn, log)
	}
	return log
}

func programConfig(w *world.World, instance string) Config {
	var out io.Writer = io.Discard
	if os.Getenv("AGGRUN_TEST_LOG") != "" {
		out = os.Stderr
	}
	monitor := NewMonitor()
	w.T.Cleanup(func() { programCheckAccounts(w.T, monitor) })
	return Config{
		Monitor: monitor, Options: world.NetworkOf(w.T).ClientOptions(),
		Brokers: w.Fake.ListenAddrs(), Registries: map[string]string{"source": w.Source, "sink": w.Sink},
		Group: "g", Instance: instance, Log: slog.New(slog.NewTextHandler(out, nil)).With("worker", instance),
		Timing: Timing{
			Session: 1500 * time.Millisecond, Heartbeat: 100 * time.Millisecond, Rebalance: 1500 * time.Millisecond,
			Transaction: 2 * time.Second, Discover: 300 * time.Millisecond, MetadataMin: 20 * time.Millisecond, Schema: 100 * time.Millisecond,
		},
		Fatal: func(err error) { panic(err) },
	}
}
