package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/aggrun/aggrun/cmd/aggrun/internal/display"
	"github.com/aggrun/aggrun/cmd/aggrun/internal/flags"
	"github.com/aggrun/aggrun/cmd/aggrun/internal/progress"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/broker/results"
	"github.com/aggrun/aggrun/pipeline/command/explain"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/spec"
)

func explainCommand(s streams) *cobra.Command {
	o := &explainOptions{}
	c := &cobra.Command{
		Use:   "explain",
		Short: "Print the source rows behind the results of one window",
		Long: `Explain prints the source rows of the window that contains --at, with the fields,
derived fields and lookup columns that the spec uses. It changes nothing on the cluster.
If each topic has its own sink, choose one with --for '$topic=NAME'.

The column $outcome says whether a row was counted, or was a duplicate, filtered or bad.
The outcome baseline marks an earlier sample from which a counter or a gauge continues.
A baseline without a reading marks when a held value has left the group. The column
$unexpected lists the conditions of source.expect that a row has failed.

The flag --for takes a name from group_by or window.keep, or an entry such as tags.host.
Its value is plain text or JSON, so null selects the group without a value.

The recomputed and the published results follow the rows. With JSON and CSV they go to
standard error, so that the output holds only the rows of the groups that --for selects.
The exit code is 1 if there are no such rows or the window has expired, and 2 if the window
is closed and its rows do not give the published results. Warnings, exported tables, and
fields that the spec has gained or lost are not compared.`,
		Example: `  # Show the records behind the results of five minutes ago.
  aggrun explain -f examples/seed --at 5m

  # List the events behind one line of an invoice.
  aggrun explain -f metering.yaml --at 2025-12-01 --window 1mo \
      --for customer=acme --format csv`,
		RunE: func(c *cobra.Command, _ []string) error { return o.run(c.Context(), s) },
	}
	o.bind(c.Flags())
	s.completeFlag(c, "only", o.completePipelines)
	return c
}

// explainOptions are the flags of explain.
type explainOptions struct {
	recomputing
	only       []string
	at         flags.When
	window     string
	conditions []string
	output     choice
}

func (o *explainOptions) bind(fs *pflag.FlagSet) {
	o.specs.bind(fs)
	fs.StringSliceVar(&o.only, "only", nil, "explain the pipeline `NAME`, if the specs have several")
	fs.Var(&o.at, "at", "any time in the window: "+flags.Times)
	fs.StringVar(&o.window, "window", "", "choose the rollup, session or span of this `SIZE`, such as 1mo")
	fs.StringArrayVar(&o.conditions, "for", nil, "print only the rows of the groups with `NAME=VALUE`; can be repeated")
	o.output = choice{results.Formats[0], results.Formats}
	fs.Var(&o.output, formatFlag, "print a table, one JSON object per line, or CSV")
	o.completeFrom.bind(fs, strings.Replace(completeSourcesUsage, "--from", "--at", 1))
	o.bindCluster(fs)
}

func (o *explainOptions) run(ctx context.Context, s streams) error {
	if o.at.Time(time.UTC, time.Now()).IsZero() {
		return errors.New("--at must give a time in the window: " + flags.Times)
	}
	loaded, all, err := o.load()
	if err != nil {
		return err
	}
	plan, length, err := o.chooseSize(all)
	if err != nil {
		return err
	}
	meter := progress.New(s.err)
	meter.Log = o.logger(meter)
	cfg, err := o.config(s, loaded, []*planner.Plan{plan}, all, meter)
	if err != nil {
		return err
	}

	rows := newRowPrinter(s.out, o.output.word, shortenerOf(&plan.Spec, display.IsTerminal(s.out)))
	report, err := explain.Run(ctx, cfg, plan, explain.Options{
		At:     o.at.Time(cmp.Or(plan.Spec.Window.Timezone, time.UTC), time.Now()),
		Length: length,
		For:    o.conditions,
		Row: func(names []string, values []any) error {
			meter.Clear()
			return rows.print(names, values)
		},
		Note: func(text string) { fmt.Fprintln(meter, "note: "+words.Line(text)) },
		Progress: func(step string, done, total int64) {
			if rows.count == 0 { // Afterwards the meter would overwrite rows on a terminal.
				meter.Show(plan.Spec.Name, step, done, total)
			}
		},
	})
	meter.Clear()
	err = cmp.Or(err, rows.flush())
	if o.window == "" && len(plan.Sizes()) > 1 {
		sizes := lengthsOf(plan)
		fmt.Fprintf(s.err, "note: this explains a window of %s. Use --window for the rollups: %s\n", sizes[0], strings.Join(sizes[1:], ", "))
	}
	if o.output.word == "table" {
		printExplained(s.out, report, shortenerOf(&plan.Spec, display.IsTerminal(s.out)))
	} else {
		printExplained(s.err, report, shortenerOf(&plan.Spec, display.IsTerminal(s.err)))
	}
	if err != nil && ctx.Err() != nil {
		return errors.New("explain was interrupted, so its rows are incomplete")
	}
	if err == nil && slices.ContainsFunc(report.Results, func(r explain.Result) bool { return r.Differs }) {
		return errNotPassed
	}
	return err
}

// chooseSize returns the plan of the pipeline and window size to explain. Sessions and spans have no sizes, so for them
// it returns --window as a length.
func (o *explainOptions) chooseSize(all []*planner.Plan) (*planner.Plan, time.Duration, error) {
	plans, err := only(all, o.only)
	if err != nil {
		return nil, 0, err
	}
	if len(plans) != 1 {
		return nil, 0, fmt.Errorf("choose one pipeline with --only: %s", strings.Join(planNames(plans), ", "))
	}
	plan := plans[0]
	if o.window == "" {
		return plan, 0, nil
	}
	if plan.Spec.Window.Kind() != spec.KindClock {
		length, err := spec.ParseDuration(o.window)
		if err != nil || length <= 0 {
			return nil, 0, fmt.Errorf("--window must be the length of a session or a span, such as 90s, but is %q", o.window)
		}
		return plan, length, nil
	}
	for _, size := range plan.Sizes() {
		if hasSize(size.Spec.Window, o.window) {
			return size, 0, nil
		}
	}
	return nil, 0, fmt.Errorf("pipeline %s has no window of %s. Set --window to one of: %s",
		plan.Spec.Name, o.window, strings.Join(lengthsOf(plan), ", "))
}

// lengthsOf names the window sizes of a plan.
func lengthsOf(plan *planner.Plan) (lengths []string) {
	for _, size := range plan.Sizes() {
		lengths = append(lengths, size.Spec.Window.Length())
	}
	return lengths
}
