package main

// This file reads the specs again at SIGHUP, and hands them to the pipelines that run.

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"os/signal"
	"reflect"
	"syscall"
	"time"

	"github.com/aggrun/aggrun/dashboard"
	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/worker/supervisor"
	"github.com/aggrun/aggrun/spec"
)

// hangupsKey is the key of a context's channel that stands in for SIGHUP. Tests run several workers
// in one process, and a signal would reach them all.
type hangupsKey struct{}

// hangups catches SIGHUP until stop is called. Signals that come during a reload lead to one more.
func hangups(ctx context.Context) (signals <-chan os.Signal, stop func()) {
	if own, ok := ctx.Value(hangupsKey{}).(chan os.Signal); ok {
		return own, func() {}
	}
	caught := make(chan os.Signal, 1)
	signal.Notify(caught, syscall.SIGHUP)
	return caught, func() { signal.Stop(caught) }
}

// reloader reloads the specs of a command line.
type reloader struct {
	specs   specs
	only    []string
	started *spec.Spec // has the connections in use; nil if those of specs are not used
	metrics *dashboard.Reloads
}

// attach makes the Run of cfg reload at each signal, until ctx ends.
func (r reloader) attach(ctx context.Context, cfg *supervisor.Config, signals <-chan os.Signal) {
	requests, log, monitor := make(chan supervisor.Reload), cfg.Log, cfg.Monitor
	cfg.Reloads = requests
	r.specs.flags = nil // its notes are no lines of a log
	go func() {
		for {
			select {
			case <-ctx.Done():
				return
			case <-signals:
				log.Info("Reloading the specs.")
				if err := r.reload(ctx, requests); ctx.Err() == nil {
					r.metrics.Note(err, time.Now())
					logRejection(log, err)
					monitor.NoteReload(err)
				}
			}
		}
	}()
}

func (r reloader) reload(ctx context.Context, requests chan<- supervisor.Reload) error {
	loaded, all, err := r.specs.load()
	if err != nil {
		return err
	}
	if what := changedConnection(r.started, loaded); what != "" {
		return fmt.Errorf("%s has changed, which a reload cannot apply. Restart the process instead", what)
	}
	plans, err := only(all, r.only)
	if err != nil {
		return err
	}
	answer := make(chan error, 1)
	select {
	case requests <- supervisor.Reload{Plans: plans, Writers: all, Done: func(err error) { answer <- err }}:
		return <-answer
	case <-ctx.Done():
		return ctx.Err()
	}
}

// changedConnection returns the path of a connection setting in which two specs differ, or "". The
// pipelines of such a spec must not run with the old settings: they may be meant for another cluster.
func changedConnection(old, next *spec.Spec) string {
	if old == nil {
		return ""
	}
	for _, s := range []struct {
		path      string
		old, next any
	}{
		{"kafka.brokers", old.Kafka.Brokers, next.Kafka.Brokers},
		{"kafka.group", old.Kafka.Group, next.Kafka.Group},
		{"kafka", old.Kafka, next.Kafka},
		{"registries", old.Registries, next.Registries},
	} {
		if !reflect.DeepEqual(s.old, s.next) {
			return s.path
		}
	}
	return ""
}

// logRejection logs each reason for which a reload was rejected on a line of its own.
func logRejection(log *slog.Logger, err error) {
	const rejected = "The reload was rejected, so the pipelines keep running with their previous specs. Fix the " +
		"error and reload again."
	for _, cause := range finding.Causes(err) {
		log.Error(rejected, "error", cause)
	}
}
