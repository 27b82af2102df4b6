package program

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"strings"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/command/audit"
	"github.com/aggrun/aggrun/pipeline/command/plan"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/kafka"
	"github.com/aggrun/aggrun/pipeline/startup/preflight"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/aggrun/aggrun/pipeline/worker/backfill"
	"github.com/aggrun/aggrun/pipeline/worker/supervisor"
	"github.com/aggrun/aggrun/spec"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file runs the commands other than a worker: backfill, audit and plan.

// Audit returns the summary of an audit, and a text with its log and the reasons of its verdicts.
func Audit(w *world.World, text string, from, to time.Time) (*audit.Summary, string) {
	w.T.Helper()
	var log bytes.Buffer
	cfg := Config(w, "")
	cfg.Registries = nil
	cfg.Log = slog.New(slog.NewTextHandler(&log, nil))
	summary, err := audit.Run(w.T.Context(), cfg, []*planner.Plan{testkit.Parsed(w.T, text)}, audit.Options{
		From:     from,
		To:       to,
		Selects:  func(spec.Window) bool { return true },
		Allows:   func(string, string) bool { return false },
		Progress: func(string, string, int64, int64) {},
		Report: func(r *audit.Result) error {
			log.WriteString(r.Reason + "\n")
			return nil
		},
	})
	if err != nil {
		w.T.Fatal(err)
	}
	return summary, log.String()
}

// MustBackfill runs a backfill that has to succeed, and returns its log.
func MustBackfill(w *world.World, text string, request backfill.Request, flags ...func(*kafka.Config)) string {
	w.T.Helper()
	_, log, err := Backfill(w, text, request, flags...)
	if err != nil {
		w.T.Fatalf("%v\n%s", err, log)
	}
	return log
}

// Inspect checks the pipeline of a spec, and returns its report.
func Inspect(w *world.World, text string, options ...kgo.Opt) preflight.Report {
	w.T.Helper()
	ctx, cancel := context.WithTimeout(w.T.Context(), world.Patient)
	defer cancel()
	cfg, plans := Config(w, "plan"), []*planner.Plan{testkit.Parsed(w.T, text)}
	cfg.Options = append(cfg.Options, options...)
	in, err := supervisor.Inspect(ctx, cfg, plans)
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

// Planned returns the severities and messages of a plan's findings with one code.
func Planned(w *world.World, text string, code finding.Code) string {
	w.T.Helper()
	report, err := plan.Preview(w.T.Context(), Config(w, "plan"), []*planner.Plan{testkit.Parsed(w.T, text)}, nil, plan.Options{})
	if err != nil {
		w.T.Fatal(err)
	}
	var all []string
	for _, f := range report.Findings {
		if f.Code == code {
			all = append(all, fmt.Sprintf("%v: %s", f.Severity, f.Message))
		}
	}
	return strings.Join(all, "\n")
}

// Backfill runs a backfill of a spec up to now, and returns its first report and its log.
func Backfill(w *world.World, text string, request backfill.Request, flags ...func(*kafka.Config)) (backfill.Report, string, error) {
	w.T.Helper()
	time.Sleep(3 * time.Minute) // Then the windows that have just ended are past their grace period.
	var log bytes.Buffer
	cfg := Config(w, "")
	cfg.Registries = nil
	cfg.Log = slog.New(slog.NewTextHandler(&log, nil))
	for _, flag := range flags {
		flag(&cfg)
	}
	if request.To.IsZero() {
		request.To = time.Now()
	}
	reports, err := supervisor.Backfill(w.T.Context(), cfg, []*planner.Plan{testkit.Parsed(w.T, text)}, request)
	if len(reports) == 0 {
		return backfill.Report{}, log.String(), err
	}
	return reports[0], log.String(), err
}

// WantBackfill runs a backfill, compares how many results it has written and withdrawn, and returns its log.
func WantBackfill(w *world.World, text string, request backfill.Request, written, withdrawn int64, flags ...func(*kafka.Config)) string {
	w.T.Helper()
	report, log, err := Backfill(w, text, request, flags...)
	if err != nil || report.Written != written || report.Withdrawn != withdrawn {
		w.T.Errorf("got %+v and %v, want %d written and %d withdrawn:\n%s", report, err, written, withdrawn, log)
	}
	return log
}
