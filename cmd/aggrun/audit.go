package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/aggrun/aggrun/cmd/aggrun/internal/auditprint"
	"github.com/aggrun/aggrun/cmd/aggrun/internal/gctuning"
	"github.com/aggrun/aggrun/cmd/aggrun/internal/planprint"
	"github.com/aggrun/aggrun/cmd/aggrun/internal/progress"
	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/command/audit"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/spec"
)

func auditCommand(s streams) *cobra.Command {
	o := &auditOptions{output: choice{word: "text", allowed: []string{"text", "json"}}}
	c := &cobra.Command{
		Use:   "audit",
		Short: "Check the stored results against the source",
		Long: `Audit computes the windows between --from and --to again, as a backfill would, and
compares them with the latest results in Kafka and in the exported table. It finds
late records and damaged rows, and prints the commands that correct them. With an
edited spec, it shows what a backfill would change. It only reads.

The exit code is 0 if every window size had a window to check, all results are equal,
and --allow accepts all warnings and rejected records. Otherwise it is 2, or 1 if the
audit could not finish.`,
		Example: `  # Check everything that the source still has.
  aggrun audit -f examples/seed --from earliest --to latest

  # Check a month before you send its invoices, and keep the report.
  aggrun audit -f metering.yaml --from 2025-12-01 --to 2026-01-01 \
      --format json > audit-2025-12.jsonl`,
		RunE: func(c *cobra.Command, _ []string) error { return o.run(c.Context(), s) },
	}
	o.bind(c.Flags())
	s.completeFlag(c, "only", o.completePipelines)
	s.completeFlag(c, "allow", completeCodes)
	return c
}

// auditOptions are the flags of audit.
type auditOptions struct {
	recomputing
	rangeFlags
	only, topics, allow, windows []string
	output                       choice
	noDatabase                   bool
}

func (o *auditOptions) bind(fs *pflag.FlagSet) {
	o.specs.bind(fs)
	fs.StringSliceVar(&o.only, "only", nil, "audit only the pipelines `NAME,...`")
	fs.StringArrayVar(&o.topics, "topic", nil, "audit"+topicUsage)
	o.bindRange(fs)
	fs.StringSliceVar(&o.windows, "window", nil, "audit only the windows and rollups of this `SIZE`, such as 1mo, and their earlier stages; repeatable")
	fs.StringSliceVar(&o.allow, "allow", nil, "accept the warnings and rejected records that match `CODE[:PIPELINE]`; repeatable")
	fs.Var(&o.output, "format", "output format; json has a line for each finding, and then a summary")
	fs.BoolVar(&o.noDatabase, "no-database", false, "compare only with Kafka, and not with exported tables")
	o.completeFrom.bind(fs, completeSourcesUsage)
	o.bindCluster(fs)
}

func (o *auditOptions) run(ctx context.Context, s streams) error {
	if err := o.requireRange(); err != nil {
		return err
	}
	loaded, all, err := o.load()
	if err != nil {
		return err
	}
	plans, err := o.selected(all)
	if err != nil {
		return err
	}
	options, err := o.options(plans, all)
	if err != nil {
		return err
	}
	meter := progress.New(s.err)
	meter.Log = o.logger(meter)
	cfg, err := o.config(s, loaded, plans, all, meter)
	if err != nil {
		return err
	}

	printer := auditprint.New(s.out, o.output.word)
	options.Progress = meter.Show
	options.Report = func(r *audit.Result) error {
		if o.output.word == "json" {
			meter.Clear()
		}
		return printer.Result(r)
	}
	gctuning.MakeAuditRoom(ctx)
	summary, err := audit.Run(ctx, cfg, plans, options)
	meter.Clear()
	if ctx.Err() != nil {
		return errors.New("the audit was interrupted")
	}
	if err != nil {
		return err
	}
	summary.CompleteFrom = o.completeFrom.String()
	summary.Allowed = append([]string{}, o.allow...)
	if err := printer.Summary(summary); err != nil || summary.Passed {
		return err
	}
	return errNotPassed
}

// selected returns the plans that --only and --window leave. A name or a size that selects nothing is a mistake, since the
// user would take it for checked.
func (o *auditOptions) selected(all []*planner.Plan) (plans []*planner.Plan, err error) {
	named, err := only(all, o.only)
	if err != nil {
		return nil, err
	}
	var windows []spec.Window
	var sizes []string
	for _, p := range named {
		first := len(windows)
		for _, size := range p.Sizes() {
			windows = append(windows, size.Spec.Window)
			if length := size.Spec.Window.Length(); hasSize(size.Spec.Window, length) && !slices.Contains(sizes, length) {
				sizes = append(sizes, length)
			}
		}
		if slices.ContainsFunc(windows[first:], o.selects) {
			plans = append(plans, p)
		}
	}
	for _, size := range o.windows {
		if !slices.ContainsFunc(windows, func(w spec.Window) bool { return hasSize(w, size) }) {
			return nil, fmt.Errorf("--window: no pipeline has a window of %s%s", size,
				textIf(len(sizes) > 0, "; the sizes are "+strings.Join(sizes, ", ")))
		}
	}
	return plans, nil
}

func (o *auditOptions) selects(w spec.Window) bool {
	return len(o.windows) == 0 || slices.ContainsFunc(o.windows, func(size string) bool { return hasSize(w, size) })
}

// options returns what the flags ask of the selected plans.
func (o *auditOptions) options(plans, all []*planner.Plan) (options audit.Options, err error) {
	options = audit.Options{NoDatabase: o.noDatabase, Only: o.only, Topics: o.topics, Selects: o.selects}
	now := time.Now()
	if options.From, options.To, err = o.between(plans, now); err != nil {
		return options, err
	}
	if o.to.Start(time.UTC, now).Kind == spec.StartLatest {
		options.To = time.Time{}
	}
	allowed := map[planprint.Allowance]bool{}
	for _, text := range o.allow {
		a, err := planprint.ParseAllowance(text)
		if err != nil {
			return options, fmt.Errorf("--allow: %w", err)
		}
		if a.Pipeline != "" && !slices.Contains(planNames(all), a.Pipeline) {
			return options, fmt.Errorf("--allow: there is no pipeline %s%s", a.Pipeline, planner.DidYouMean(a.Pipeline, planNames(all)))
		}
		allowed[a] = true
	}
	options.Allows = func(name, code string) bool {
		return allowed[planprint.Allowance{Code: finding.Code(code)}] || allowed[planprint.Allowance{Code: finding.Code(code), Pipeline: name}]
	}
	return options, nil
}
