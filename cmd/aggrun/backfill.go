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

	"github.com/aggrun/aggrun/cmd/aggrun/internal/collector"
	"github.com/aggrun/aggrun/cmd/aggrun/internal/connection"
	"github.com/aggrun/aggrun/cmd/aggrun/internal/flags"
	"github.com/aggrun/aggrun/cmd/aggrun/internal/progress"
	"github.com/aggrun/aggrun/internal/words"
	"github.com/aggrun/aggrun/pipeline"
	"github.com/aggrun/aggrun/pipeline/kafka"
	"github.com/aggrun/aggrun/spec"
)

func backfillCommand(s streams) *cobra.Command {
	o := &backfillOptions{}
	c := &cobra.Command{
		Use:   "backfill",
		Short: "Compute old windows beside the live pipeline",
		Long: `Backfill computes the windows that lie entirely between --from and --to, from all
records that the source has of them, also those that were late. The live pipeline
keeps running: its offsets and its dead letters are not touched. Of sessions, it
computes those that overlap the range.

Say where the results go with --sink, --only-missing or --overwrite. After an
interruption, run the same command again: it writes only what is still missing.`,
		Example: `  # Try a changed spec on yesterday, in a topic of its own.
  aggrun backfill -f examples/seed --from yesterday --to today --sink '{topic}-trial'

  # Repair a wrong formula, or add records that came late.
  aggrun backfill -f examples/seed --overwrite \
      --from 2026-01-31T12:00:00Z --to 2026-01-31T15:00:00Z`,
		RunE: func(c *cobra.Command, _ []string) error { return o.run(c.Context(), s) },
	}
	o.bind(c.Flags())
	_ = c.RegisterFlagCompletionFunc("only", o.completePipelines) // the flag exists
	return c
}

// backfillOptions are the flags of backfill.
type backfillOptions struct {
	specs
	connection.Flags
	logging
	only                   []string
	group                  groupFlag
	from, to               flags.When
	completeFrom           completeFromFlag
	sink                   string
	onlyMissing, overwrite bool
	lateness               string
}

func (o *backfillOptions) bind(fs *pflag.FlagSet) {
	o.specs.bind(fs)
	fs.StringSliceVar(&o.only, "only", nil, "only the pipelines `NAME,...`")
	fs.Var(&o.from, "from", "no window starts before this: earliest, "+flags.Times)
	fs.Var(&o.to, "to", "no window ends after this: latest, or a time as for --from; a date means the start of that day")
	fs.StringVar(&o.sink, "sink", "", "write to `TOPIC`, a template like sink.topic, and not to the live sink")
	fs.BoolVar(&o.onlyMissing, "only-missing", false, "write the results that the live sink lacks")
	fs.BoolVar(&o.overwrite, "overwrite", false, "write the results to the live sink again, with the same keys and timestamps")
	fs.StringVar(&o.lateness, "max-lateness", "", "look for late records only until the timestamps are `DURATION` after --to; by default to the end of the source")
	o.completeFrom.bind(fs, "the sources have all their records from this time on, even if aggrun suspects that retention has removed some: earliest, or a time as for --from")
	o.group.bind(fs, "the --group `NAME` of aggrun run")
	o.bindLog(fs, "warn")
	o.bindVM(fs)
	o.BindAddresses(fs, spec.SourceRegistry, spec.SinkRegistry)
	o.BindSecurity(fs, spec.SourceRegistry, spec.SinkRegistry)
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
	request.Progress = func(p kafka.BackfillProgress) { meter.Show(p.Pipeline, p.Step, p.Done, p.Total) }
	cfg := kafka.Config{Group: o.group.over(loaded), Writers: all, Log: o.logger(meter), Fatal: fatal(s), Timing: timing}
	if cfg.CompleteFrom, err = o.completeFrom.over(plans); err != nil {
		return err
	}
	if err := o.Over(&cfg, loaded, s.env); err != nil {
		return err
	}
	if len(cfg.Brokers) == 0 {
		return connection.ErrNoBrokers
	}
	if err := withFailpoints(&cfg, s.env); err != nil {
		return err
	}
	collector.MakeRoom(ctx)
	reports, err := kafka.Backfill(ctx, cfg, plans, request)
	meter.Clear()
	for _, r := range reports {
		printBackfill(s.out, r)
	}
	if err != nil && ctx.Err() != nil {
		return errors.New("the backfill was interrupted: run the same command again to write the rest")
	}
	return err
}

// request checks the flags that say what to compute.
func (o *backfillOptions) request() (r kafka.BackfillRequest, err error) {
	switch [3]bool{o.sink != "", o.onlyMissing, o.overwrite} {
	case [3]bool{0: true}:
		r.Mode = kafka.BackfillElsewhere
	case [3]bool{1: true}:
		r.Mode = kafka.BackfillOnlyMissing
	case [3]bool{2: true}:
		r.Mode = kafka.BackfillOverwrite
	default:
		return r, errors.New("give exactly one of --sink TOPIC (write elsewhere), --only-missing (fill gaps in the live sink) and --overwrite (write its windows again)")
	}
	if !o.from.Given() || !o.to.Given() {
		return r, errors.New("give --from and --to: earliest, latest, " + flags.Times)
	}
	if o.lateness == "" {
		return r, nil
	}
	if r.Lateness, err = spec.ParseDuration(o.lateness); err != nil || r.Lateness <= 0 {
		return r, fmt.Errorf("--max-lateness: found %q, want a duration above 0, such as 30m", o.lateness)
	}
	return r, nil
}

// between returns the times of --from and --to.
func (o *backfillOptions) between(plans []*pipeline.Plan, now time.Time) (from, to time.Time, err error) {
	zone, err := zoneFor(plans, &o.from, &o.to)
	if err != nil {
		return from, to, err
	}
	if from, to = o.from.Time(zone, now), o.to.Time(zone, now); !from.Before(to) {
		err = fmt.Errorf("--from %s is not before --to %s%s", &o.from, &o.to, textIf(o.to.Local() && from.Equal(to), ": a date means the start of that day, so give the next one"))
	}
	return from, to, err
}

// elsewhere gives the plans the sink of --sink, which must be none of the live pipelines'.
func (o *backfillOptions) elsewhere(plans, live []*pipeline.Plan) ([]*pipeline.Plan, error) {
	plans, err := o.withSink(plans, o.sink)
	if err != nil || o.sink == "" {
		return plans, err
	}
	for _, p := range plans {
		for _, other := range live {
			if other.Spec.Name == p.Spec.Name && slices.Contains(sinkTemplates(other), p.Spec.Sink.Topic) || slices.ContainsFunc(knownSinks(p), other.Writes) {
				return nil, fmt.Errorf("--sink %s is written by pipeline %s: give another topic; to repair the live sink, give --only-missing or --overwrite instead", o.sink, other.Spec.Name)
			}
		}
	}
	return plans, nil
}

// withSink returns the plans with another sink.topic, unless that is empty.
func (f *specs) withSink(plans []*pipeline.Plan, sink string) ([]*pipeline.Plan, error) {
	if sink == "" {
		return plans, nil
	}
	var moved []*pipeline.Plan
	for _, p := range plans {
		plan, err := pipeline.Compile(p.Spec.WithSink(sink), pipeline.Options{VM: f.vm})
		if err != nil {
			return nil, fmt.Errorf("--sink %s cannot be the sink.topic of pipeline %s:\n%w", sink, p.Spec.Name, err)
		}
		moved = append(moved, plan)
	}
	if len(sharedSinks(moved)) > 0 {
		return nil, fmt.Errorf("--sink %s would get the results of several pipelines: choose one with --only; there are %s", sink, strings.Join(planNames(plans), ", "))
	}
	return moved, nil
}

func printBackfill(w io.Writer, r kafka.BackfillReport) {
	if r.From.IsZero() {
		fmt.Fprintf(w, "%s: %s; 0 results written\n", r.Pipeline, cmp.Or(r.LeftOut, "no window to compute has records"))
		return
	}
	sinks := r.Sinks[0]
	if len(r.Sinks) > 1 {
		sinks = fmt.Sprintf("%d sinks", len(r.Sinks))
	}
	if r.Replaced > 0 {
		sinks += fmt.Sprintf(" (%d replace earlier ones)", r.Replaced)
	}
	fmt.Fprintf(w, "%s: %d records from %s to %s; %d results written to %s, %d were there already\n",
		r.Pipeline, r.Records, r.From.Format(time.RFC3339Nano), r.To.Format(time.RFC3339Nano), r.Written, sinks, r.Present)
	if r.Fewer > 0 {
		fmt.Fprintf(w, "%s: %d of the new results have fewer records than before; unless the spec now leaves out more, the source has lost records\n", r.Pipeline, r.Fewer)
	}
	if r.Revised > 0 {
		fmt.Fprintf(w, "%s: %s written to the updates topic\n", r.Pipeline, words.Count(r.Revised, "revised result"))
	}
}
