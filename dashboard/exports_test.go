package dashboard

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/status"
)

// exporting returns a healthy pipeline that exports some sinks.
func exporting(sinks ...status.Export) status.Pipeline {
	p := healthy()
	p.Exports = sinks
	p.Exported = status.Exported{Enabled: true, Rows: 70, Withdrawn: 2}
	return p
}

func TestExportsAreJudged(t *testing.T) {
	current := status.Export{Table: "a", Sink: "a", Current: ago(time.Second)}
	hung := status.Export{Table: "e", Sink: "e", Current: ago(time.Hour)}
	busy := status.Export{Table: "b", Sink: "b", Lag: 5, Current: ago(2 * time.Second)}
	slow := status.Export{Table: "c", Sink: "c", Lag: 5, Current: ago(time.Hour)}
	blocked := status.Export{Table: "d", Sink: "d", Blocked: true, Current: ago(3 * time.Second)}
	check := func(state status.State, grade Grade, text string, sinks ...status.Export) {
		t.Helper()
		p := exporting(sinks...)
		p.State = state
		got := Judge(&p, Trend{}, now)
		if got.Grade != grade || strings.ReplaceAll(got.Text, thin, " ") != text {
			t.Errorf("got %v: %s\nwant %v: %s", got.Grade, got.Text, grade, text)
		}
		all := []status.Pipeline{p}
		if failed := len(Stuck(all, now)) + len(Troubles(all, now)) + len(unstarted(all, now)); failed > 0 {
			t.Errorf("a health check fails because of the export: %s", text)
		}
	}
	check(status.Reading, Well, "Keeping up", current, busy)
	check(status.Reading, Waits, "Table c is 1 h behind", slow)
	check(status.Reading, Waits, "Table e is 1 h behind", hung)
	check(status.Reading, Waits, "Table e is 1 h behind (the worst of 2 tables)", current, hung)
	check(status.Reading, Broken, "Table d is blocked, 3 s behind (the worst of 3 tables)", current, slow, blocked)
	check(status.StandingBy, Away, "Exporting 2 sinks: all source partitions are assigned to other workers", current, busy)
	check(status.StandingBy, Waits, "Table c is 1 h behind (the worst of 2 tables)", busy, slow)
}

func TestMetricsOfExports(t *testing.T) {
	sinks := []status.Export{{Table: "usage", Sink: "slow", Lag: 9, Blocked: true, Current: ago(time.Minute)}}
	for i := range 300 {
		sinks = append(sinks, status.Export{Table: "usage", Sink: fmt.Sprint(i), Lag: 1, Current: ago(time.Second)})
	}
	check := func(apart bool, p status.Pipeline, series int, want map[string]float64) {
		t.Helper()
		got := valuesOf(t, apart, p)
		if added := len(got) - len(valuesOf(t, apart, healthy())); added != series {
			t.Errorf("the export adds %d series, want %d", added, series)
		}
		for name, x := range want {
			if value, exists := got[name]; !exists || value != x {
				t.Errorf("%s is %v (%v), want %v", name, value, exists, x)
			}
		}
	}
	check(false, exporting(sinks...), 6, map[string]float64{
		"aggrun_export_sinks{}":             301,
		"aggrun_export_lag_records{}":       309,
		"aggrun_export_behind_seconds{}":    60,
		"aggrun_export_blocked{}":           1,
		"aggrun_export_rows_total{}":        70,
		"aggrun_export_withdrawals_total{}": 2,
	})
	check(true, exporting(sinks...), 3+3*301, map[string]float64{
		`aggrun_export_blocked{sink="slow",table="usage"}`: 1,
		`aggrun_export_blocked{sink="0",table="usage"}`:    0,
	})
	// The counters outlast the sinks, or Prometheus would take a rebalance for a restart.
	check(false, exporting(), 3, map[string]float64{"aggrun_export_sinks{}": 0, "aggrun_export_rows_total{}": 70})
}
