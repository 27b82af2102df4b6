package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/aggrun/aggrun/cmd/aggrun/internal/gctuning"
	"github.com/aggrun/aggrun/cmd/aggrun/internal/progress"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/worker/backfill"
	"github.com/aggrun/aggrun/pipeline/worker/supervisor"
	"github.com/aggrun/aggrun/spec"
)

func backfillCommand(s streams) *cobra.Command {
	o := &backfillOptions{}
	c := &cobra.Command{
		Use:   "backfill",
		Short: "Compute past windows while the live pipeline keeps running",
		Long: `Backfill computes the windows that lie entirely between --from and --to. It uses all
the records that are still in the source topics, including those that arrived late.
The live pipeline keeps running, and its offsets and dead letters are not touched.
With session windows, it computes the sessions that overlap the range.

Choose where the results go with --sink, --only-missing or --overwrite. If a backfill
is interrupted, run the same command again to write the remaining results.

After a change of the groups or the window size, --overwrite leaves the old results
beside the new ones. Add --withdraw to write a tombstone for each of them, provided
that the consumers of the sink can read records without a value.`,
		Example: `  # Try a changed spec on yesterday's records, and write to a separate topic.
  aggrun backfill -f examples/seed --from yesterday --to today --sink '{topic}-trial'

  # Repair a wrong formula, or add records that arrived late.
  aggrun backfill -f examples/seed --overwrite \
      --from 2026-01-31T12:00:00Z --to 2026-01-31T15:00:00Z`,
		RunE: func(c *cobra.Command, _ []string) error { return o.run(c.Context(), s) },
	}
	o.bind(c.Flags())
	s.completeFlag(c, "only", o.completePipelines)
	return c
}

// backfillOptions are the flags of backfill.
type backfillOptions struct {
	recomputing
	only, topics []string
	rangeFlags
	sink                   string
	onlyMissing, overwrite bool
	withdraw               bool
	lateness               string
}

func (o *backfillOptions) bind(fs *pflag.FlagSet) {
	o.specs.bind(fs)
	fs.StringSliceVar(&o.only, "only", nil, "backfill only the pipelines `NAME,...`")
	fs.StringArrayVar(&o.topics, "topic", nil, "backfill"+topicUsage)
	o.bindRange(fs)
	fs.StringVar(&o.sink, "sink", "", "write to `TOPIC` instead of the live sink; accepts the same template as sink.topic")
	fs.BoolVar(&o.onlyMissing, "only-missing", false, "write only the results that are missing from the live sink")
	fs.BoolVar(&o.overwrite, "overwrite", false, "write the results that have changed to the live sink again, with the same keys and timestamps")
	fs.BoolVar(&o.withdraw, "withdraw", false, "with --overwrite, write a tombstone for each existing result that the "+
		"spec no longer yields")
	fs.StringVar(&o.lateness, "max-lateness", "", "stop looking for late records once timestamps are `DURATION` past "+
		"--to; by default the source is read to its end")
	o.completeFrom.bind(fs, completeSourcesUsage)
	o.bindCluster(fs)
}

func (o *backfillOptions) run(ctx context.Context, s streams) error {
	request, err := o.request()
	if err != nil {
		return err
	}
	loaded, all, err := o.load()
	if err != nil {
		return err
	}
	plans, err := only(all, o.only)
	if err != nil {
		return err
	}
	if request.From, request.To, err = o.between(plans, time.Now()); err != nil {
		return err
	}
	if plans, err = o.elsewhere(plans, all); err != nil {
		return err
	}
	meter := progress.New(s.err)
	meter.Log = (&logging{level: choice{word: "info"}, format: o.format}).logger(meter)
	request.Progress = func(p backfill.Progress) { meter.Show(p.Pipeline, p.Step, p.Done, p.Total) }
	cfg, err := o.config(s, loaded, plans, all, meter)
	if err != nil {
		return err
	}
	if err := withFailpoints(&cfg, s.env); err != nil {
		return err
	}
	gctuning.MakeRoom(ctx)
	reports, err := supervisor.Backfill(ctx, cfg, plans, request)
	meter.Clear()
	for _, r := range reports {
		printBackfill(s.out, r)
	}
	if err != nil && ctx.Err() != nil {
		return errors.New("the backfill was interrupted. Run the same command again to write the remaining results")
	}
	return err
}

// request checks the flags that say what to compute.
func (o *backfillOptions) request() (r backfill.Request, err error) {
	switch [3]bool{o.sink != "", o.onlyMissing, o.overwrite} {
	case [3]bool{0: true}:
		r.Mode = backfill.Elsewhere
	case [3]bool{1: true}:
		r.Mode = backfill.OnlyMissing
	case [3]bool{2: true}:
		r.Mode = backfill.Overwrite
	default:
		return r, errors.New("specify exactly one of --sink (write to another topic), --only-missing (fill gaps in " +
			"the live sink) or --overwrite (replace results in the live sink)")
	}
	if err := o.requireRange(); err != nil {
		return r, err
	}
	r.Withdraw = o.withdraw
	r.Topics = o.topics
	if o.lateness == "" {
		return r, r.Check()
	}
	if r.Lateness, err = spec.ParseDuration(o.lateness); err != nil || r.Lateness <= 0 {
		return r, fmt.Errorf("--max-lateness must be a positive duration such as 30m, but is %q", o.lateness)
	}
	return r, r.Check()
}

// elsewhere gives the plans the sink of --sink, which must be none of the live pipelines'.
func (o *backfillOptions) elsewhere(plans, live []*planner.Plan) ([]*planner.Plan, error) {
	plans, err := o.withSink(plans, o.sink)
	if err != nil || o.sink == "" {
		return plans, err
	}
	for _, p := range plans {
		for _, other := range live {
			if other.Spec.Name == p.Spec.Name && slices.Contains(sinkTemplates(other), p.Spec.Sink.Topic) || slices.ContainsFunc(knownSinks(p), other.Writes) {
				return nil, fmt.Errorf("--sink %s is already written by pipeline %s. Choose another topic. To repair "+
					"the live sink, use --only-missing or --overwrite instead", o.sink, other.Spec.Name)
			}
		}
	}
	return plans, nil
}

// withSink returns the plans with another sink.topic, unless that is empty.
func (f *specs) withSink(plans []*planner.Plan, sink string) ([]*planner.Plan, error) {
	if sink == "" {
		return plans, nil
	}
	var moved []*planner.Plan
	for _, p := range plans {
		plan, err := planner.Compile(p.Spec.WithSink(sink), planner.Options{})
		if err != nil {
			return nil, fmt.Errorf("--sink %s cannot be the sink.topic of pipeline %s:\n%w", sink, p.Spec.Name, err)
		}
		moved = append(moved, plan)
	}
	if len(sharedSinks(moved)) > 0 {
		return nil, fmt.Errorf("--sink %s would receive the results of several pipelines. Choose one of these with --only: %s", sink, strings.Join(planNames(plans), ", "))
	}
	return moved, nil
}

func printBackfill(w io.Writer, r backfill.Report) {
	printComputed(w, r)
	if r.Withdrawn > 0 {
		fmt.Fprintf(w, "%s: %s withdrawn\n", r.Pipeline, words.Count(r.Withdrawn, "leftover result"))
	}
}

func printComputed(w io.Writer, r backfill.Report) {
	if r.From.IsZero() {
		fmt.Fprintf(w, "%s: %s; 0 results written\n", r.Pipeline, cmp.Or(r.LeftOut, "there are no records in the windows to compute"))
		return
	}
	sinks := r.Sinks[0]
	if len(r.Sinks) > 1 {
		sinks = fmt.Sprintf("%d sinks", len(r.Sinks))
	}
	if r.Replaced > 0 {
		sinks += fmt.Sprintf(" (replacing %d)", r.Replaced)
	}
	fmt.Fprintf(w, "%s: %s from %s to %s; %s written to %s, %d already present\n",
		r.Pipeline, words.Count(r.Records, "record"), r.From.Format(time.RFC3339Nano), r.To.Format(time.RFC3339Nano),
		words.Count(r.Written, "result"), sinks, r.Present)
	if r.Fewer > 0 {
		fmt.Fprintf(w, "%s: the record count is lower than before in %d of the new results. Unless the spec now "+
			"filters out more, the source has lost records.\n", r.Pipeline, r.Fewer)
	}
	if r.Revised > 0 {
		fmt.Fprintf(w, "%s: %s written to the updates topic\n", r.Pipeline, words.Count(r.Revised, "revised result"))
	}
}
