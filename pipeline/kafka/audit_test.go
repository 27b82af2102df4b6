package kafka

import (
	"bytes"
	"log/slog"
	"time"

	"github.com/aggrun/aggrun/internal/commandapi/auditapi"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/verify/testkit"
	"github.com/aggrun/aggrun/spec"
)

// This file has the cases of audit and explain that need a clock. The others are in cmd/aggrun.

// audit returns the summary of an audit, and a text with its log and the reasons of its verdicts.
func (w *world) audit(text string, from, to time.Time) (*auditapi.Summary, string) {
	w.t.Helper()
	var log bytes.Buffer
	cfg := w.config("")
	cfg.Registries = nil
	cfg.Log = slog.New(slog.NewTextHandler(&log, nil))
	summary, err := Audit(w.t.Context(), cfg, []*planner.Plan{testkit.Parsed(w.t, text)}, auditapi.Options{
		From:     from,
		To:       to,
		Selects:  func(spec.Window) bool { return true },
		Allows:   func(string, string) bool { return false },
		Progress: func(string, string, int64, int64) {},
		Report: func(r *auditapi.Result) error {
			log.WriteString(r.Reason + "\n")
			return nil
		},
	})
	if err != nil {
		w.t.Fatal(err)
	}
	return summary, log.String()
}
