package program

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"sync"

	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/kafka"
	"github.com/aggrun/aggrun/pipeline/status"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/aggrun/aggrun/pipeline/worker/supervisor"
)

// This file runs a pipeline to the end of its topics. Late records do not count as a failure here.

// RunSpec runs a spec with some workers to the end of the topics, and closes the open
// windows.
func RunSpec(w *world.World, text string, workers int) error {
	w.T.Helper()
	_, err := RunAll(w, text, workers, true)
	return err
}

// RunAll does the same as RunSpec, and returns the sum of the reports' counts.
func RunAll(w *world.World, text string, workers int, closeOpen bool) (sum engine.Counts, first error) {
	w.T.Helper()
	plan := testkit.Parsed(w.T, text)
	ctx, cancel := context.WithTimeout(context.Background(), world.Patient)
	defer cancel()
	done := make(chan error, workers)
	var mu sync.Mutex
	for i := range workers {
		cfg := Config(w, fmt.Sprint("w", i))
		cfg.UntilEnd, cfg.CloseOpen = true, closeOpen
		go func() {
			reports, err := kafka.Run(ctx, cfg, []*planner.Plan{plan})
			mu.Lock()
			for _, c := range reports[0].Counts {
				sum.Add(c)
			}
			mu.Unlock()
			done <- testkit.UnlessLate(err)
		}()
	}
	for range workers {
		if err := <-done; err != nil && first == nil {
			first = err
		}
	}
	return sum, first
}

// Finish runs a plan to the end of the topics, and returns its last state.
func Finish(w *world.World, plan *planner.Plan) status.Pipeline {
	w.T.Helper()
	cfg := Config(w, "w")
	cfg.UntilEnd, cfg.CloseOpen = true, true
	if _, err := kafka.Run(w.T.Context(), cfg, []*planner.Plan{plan}); testkit.UnlessLate(err) != nil {
		w.T.Fatal(err)
	}
	all := cfg.Monitor.Pipelines()
	if len(all) != 1 || all[0].State != status.Finished {
		w.T.Fatalf("%+v", all)
	}
	return all[0]
}

// RunPlain runs a spec to the end of the topics, without any registry.
func RunPlain(w *world.World, text string, closeOpen bool) (sum engine.Counts, err error) {
	w.T.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), world.Patient)
	defer cancel()
	cfg := Config(w, "w")
	cfg.UntilEnd, cfg.CloseOpen, cfg.Registries = true, closeOpen, nil
	reports, err := kafka.Run(ctx, cfg, []*planner.Plan{testkit.Parsed(w.T, text)})
	for _, c := range reports[0].Counts {
		sum.Add(c)
	}
	return sum, testkit.UnlessLate(err)
}

// RunLogged runs a spec as RunPlain does, and returns the log.
func RunLogged(w *world.World, text string) (string, error) {
	w.T.Helper()
	var log bytes.Buffer
	cfg := Config(w, "w")
	cfg.UntilEnd, cfg.Registries, cfg.Log = true, nil, slog.New(slog.NewTextHandler(&log, nil))
	_, err := kafka.Run(context.Background(), cfg, []*planner.Plan{testkit.Parsed(w.T, text)})
	return log.String(), testkit.UnlessLate(err)
}

// UntilEnd runs a worker to the end of the topics.
func UntilEnd(w *world.World, change func(*kafka.Config)) (supervisor.Report, error) {
	ctx, cancel := context.WithTimeout(context.Background(), world.Patient)
	defer cancel()
	cfg := Config(w, "w")
	cfg.UntilEnd, cfg.CloseOpen = true, true
	if change != nil {
		change(&cfg)
	}
	reports, err := kafka.Run(ctx, cfg, []*planner.Plan{w.Plan(nil)})
	if ctx.Err() != nil {
		w.T.Error("the run did not end")
	}
	return reports[0], err
}

// RunWithLog is RunSpec for one worker, and returns its log.
func RunWithLog(w *world.World, text string) (string, error) {
	ctx, cancel := context.WithTimeout(w.T.Context(), world.Patient)
	defer cancel()
	var log bytes.Buffer
	cfg := Config(w, "w")
	cfg.UntilEnd, cfg.CloseOpen, cfg.Log = true, true, slog.New(slog.NewTextHandler(&log, nil))
	_, err := kafka.Run(ctx, cfg, []*planner.Plan{testkit.Parsed(w.T, text)})
	return log.String(), testkit.UnlessLate(err)
}

// MustRun runs a spec to the end, closes its windows, and returns its log.
func MustRun(w *world.World, text string, flags ...func(*kafka.Config)) string {
	w.T.Helper()
	log, err := RunWith(w, text, func(c *kafka.Config) {
		for _, flag := range flags {
			flag(c)
		}
	})
	if err != nil {
		w.T.Fatalf("%v\n%s", err, log)
	}
	return log
}

// RunWith runs a spec without registries to the end, closes its windows, and returns its log.
func RunWith(w *world.World, text string, flags func(*kafka.Config)) (string, error) {
	p := Launch(w, func(c *kafka.Config) { c.UntilEnd, c.CloseOpen, c.Registries = true, true, nil; flags(c) }, testkit.Parsed(w.T, text))
	err := <-p.Done
	return p.Log.String(), testkit.UnlessLate(err)
}
