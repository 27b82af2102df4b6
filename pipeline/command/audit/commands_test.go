package audit_test

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/aggrun/aggrun/pipeline/command/audit"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/kafka"
	"github.com/aggrun/aggrun/pipeline/worker/backfill"
	"github.com/aggrun/aggrun/pipeline/worker/supervisor"
	"github.com/aggrun/aggrun/spec"
)

// This file runs workers, backfills and audits. A repair is a command line, so the tests write all
// their options as flags too. The real flags, the printed report and the exit codes are tested in cmd/aggrun.

// arguments has the values of each flag, by its name without dashes.
type arguments map[string][]string

// parse reads some flags. A flag takes the word that follows it, unless that is a flag too.
func (s *auditStage) parse(flags string) arguments {
	s.T.Helper()
	known := strings.Fields("f only topic window allow from to complete-from no-database overwrite withdraw start close-open resume-from-sink")
	args := arguments{"f": {s.path()}}
	name := ""
	for _, word := range strings.Fields(strings.ReplaceAll(s.Expand(flags), "'", "")) {
		if !strings.HasPrefix(word, "-") {
			args[name] = append(args[name], word)
			continue
		}
		name = strings.TrimLeft(word, "-")
		if !slices.Contains(known, name) {
			s.T.Fatalf("the flag %s is unknown", word)
		}
		if !args.has(name) {
			args[name] = []string{}
		}
	}
	return args
}

func (a arguments) has(name string) bool { return a[name] != nil }

// last returns the last value of a flag, or "".
func (a arguments) last(name string) string {
	if len(a[name]) == 0 {
		return ""
	}
	return a[name][len(a[name])-1]
}

// list returns the values of a flag, which may have commas in between.
func (a arguments) list(name string) []string {
	return strings.FieldsFunc(strings.Join(a[name], ","), func(r rune) bool { return r == ',' })
}

// command is what all commands need.
type command struct {
	arguments
	cfg   kafka.Config
	plans []*planner.Plan
}

func (s *auditStage) command(flags string) command {
	s.T.Helper()
	c := command{arguments: s.parse(flags)}
	c.cfg, c.plans = s.Load(c.last("f"), c.list("only")...)
	c.cfg.Registries[spec.SourceRegistry] = cmp.Or(s.sourceRegistry, s.SourceRegistry)
	if c.has("complete-from") {
		c.cfg.CompleteFrom = new(s.timeIn(c, "complete-from"))
	}
	return c
}

// timeIn returns the value of a flag, which is zero for earliest and latest. A date is in the time zone of the first plan.
func (s *auditStage) timeIn(c command, flag string) time.Time {
	s.T.Helper()
	text := c.last(flag)
	if text == "" || text == "earliest" || text == "latest" {
		return time.Time{}
	}
	layout := time.RFC3339Nano
	if len(text) == len(time.DateOnly) {
		layout = time.DateOnly
	}
	at, err := time.ParseInLocation(layout, text, cmp.Or(c.plans[0].Spec.Window.Timezone, time.UTC))
	s.Must(err)
	return at
}

// deploy is like set, and then lets a worker read all records.
func (s *auditStage) deploy(lines ...string) {
	s.T.Helper()
	s.set(lines...)
	s.work("")
}

// work lets a worker read all records.
func (s *auditStage) work(flags string) {
	s.T.Helper()
	c := s.command(flags)
	s.Run(c.last("f"), func(cfg *kafka.Config) {
		cfg.Registries = c.cfg.Registries
		cfg.CompleteFrom = c.cfg.CompleteFrom
		cfg.CloseOpen = c.has("close-open")
		cfg.FromSink = c.has("resume-from-sink")
		switch {
		case c.last("start") == "earliest":
			cfg.Start = &spec.Start{Kind: spec.StartEarliest}
		case c.has("start"):
			cfg.Start = &spec.Start{Kind: spec.StartTime, Time: s.timeIn(c, "start")}
		}
	})
}

// backfill overwrites results, from earliest to latest unless the flags have other bounds.
func (s *auditStage) backfill(flags string) {
	s.T.Helper()
	s.Must(s.tryBackfill(flags))
}

// tryBackfill is like backfill, but returns the error.
func (s *auditStage) tryBackfill(flags string) error {
	s.T.Helper()
	c := s.command(flags)
	if !c.has("overwrite") {
		s.T.Fatalf("the backfill lacks --overwrite: %s", flags)
	}
	_, err := supervisor.Backfill(s.Context(), c.cfg, c.plans, backfill.Request{
		From:     s.timeIn(c, "from"),
		To:       cmp.Or(s.timeIn(c, "to"), time.Now()),
		Mode:     backfill.Overwrite,
		Withdraw: c.has("withdraw"),
		Topics:   c.list("topic"),
	})
	return err
}

// runRepair runs a backfill that an audit has suggested.
func (s *auditStage) runRepair(repair audit.Repair) {
	s.T.Helper()
	flags, isBackfill := strings.CutPrefix(repair.Command, "aggrun backfill ")
	if !isBackfill || repair.Kind != audit.Shell {
		s.T.Fatalf("%+v is no backfill", repair)
	}
	s.backfill(flags)
}

// auditReport is all that an audit has reported.
type auditReport struct {
	flags   string
	Summary *audit.Summary // nil after an error
	results []*audit.Result
	text    string // the error, or else the result of facts
}

// outcome says how an audit ends.
type outcome string

const (
	passes outcome = "passes"
	fails  outcome = "fails"
	aborts outcome = "cannot finish"
)

// ask runs an audit from earliest to latest, unless the flags have other bounds, and checks its outcome.
func (s *auditStage) ask(want outcome, flags string) auditReport {
	s.T.Helper()
	c := s.command(flags)
	selects := func(w spec.Window) bool { return !c.has("window") || slices.Contains(c.list("window"), w.Length()) }
	c.plans = slices.DeleteFunc(c.plans, func(plan *planner.Plan) bool {
		return !slices.ContainsFunc(plan.Sizes(), func(size *planner.Plan) bool { return selects(size.Spec.Window) })
	})
	report := auditReport{flags: flags}
	summary, err := audit.Run(s.Context(), c.cfg, c.plans, audit.Options{
		From:       s.timeIn(c, "from"),
		To:         s.timeIn(c, "to"),
		NoDatabase: c.has("no-database"),
		Only:       c.list("only"),
		Topics:     c.list("topic"),
		Selects:    selects,
		Allows: func(pipeline, code string) bool {
			return slices.Contains(c.list("allow"), code) || slices.Contains(c.list("allow"), code+":"+pipeline)
		},
		Progress: func(string, string, int64, int64) {},
		Report: func(r *audit.Result) error {
			report.results = append(report.results, r)
			return nil
		},
	})
	report.Summary = summary

	got := fails
	if err != nil {
		got = aborts
		report.text = err.Error()
	} else {
		report.text = report.facts()
	}
	if err == nil && summary.Passed {
		got = passes
	}
	if got != want {
		s.T.Fatalf("the audit with %q %s, want that it %s:\n%s", flags, got, want, report.text)
	}
	return report
}
