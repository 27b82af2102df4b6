// Package explain lists the source rows behind the results of one window, for aggrun explain. It only reads.
//
// The engine computes the window with all its groups, as in a backfill, because a filter would change unique, top and
// the series that move between groups. A witness sees what the engine decides about each row.
//
// No row is kept in memory, so the window is computed twice, from the same offsets:
//
//  1. The first computation finds what has to be known before a row is printed: the bounds of a session or a span
//     (window.go), the columns (rows.go), and the earlier samples of counters (baselines.go).
//  2. The second one prints the rows that --for selects (selector.go, rows.go).
//
// Then come the records that cannot be decoded (bad.go), and the comparison with the published results (results.go).
package explain

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/aggrun/aggrun/internal/inquiry"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format/records"
	"github.com/aggrun/aggrun/pipeline/worker/backfill"
	"github.com/aggrun/aggrun/pipeline/worker/supervisor"
	"github.com/aggrun/aggrun/spec"
)

// explainer explains one window.
type explainer struct {
	Options
	plan     *planner.Plan
	kind     spec.WindowKind
	selector *selector
	window   window // It is zero until it is known.

	source backfill.DrySource
	run    *backfill.DryRun

	// These are what the first computation has found.
	results   []backfill.Computed     // the selected ones; those that having or top leaves out have no Record
	owners    map[owner]bool          // of these results
	fields    map[string]*groupFields // the fields of operations, by selector.valuesIn
	histories map[track]*history
}

// Run passes the source rows behind the results of one window to o.Row, and writes nothing to the cluster. size is one of a
// plan's Sizes. Run fails if there are no rows, but the report then still has any results.
func Run(ctx context.Context, cfg supervisor.Config, size *planner.Plan, o Options) (Report, error) {
	size = size.Alone()[0]
	e, err := newExplainer(size, o)
	if err != nil {
		return Report{}, err
	}
	in, err := supervisor.Inspect(ctx, cfg, []*planner.Plan{size})
	if err != nil {
		return Report{}, err
	}
	defer in.Close()
	in.Config.Selects = e.selectedTopics()
	src, err := in.DrySource(inquiry.Join(ctx), size)
	if err != nil {
		return Report{}, err
	}
	return e.explain(ctx, src)
}

// newExplainer checks the options against a plan with one window size.
func newExplainer(plan *planner.Plan, o Options) (e *explainer, err error) {
	e = &explainer{
		Options:   o,
		plan:      plan,
		kind:      plan.Spec.Window.Kind(),
		owners:    map[owner]bool{},
		fields:    map[string]*groupFields{},
		histories: map[track]*history{},
	}
	if year := o.At.Year(); year < 1900 || year > 2100 { // A dry run reaches no further.
		return nil, fmt.Errorf("--at must be between the years 1900 and 2100, but is in %d", year)
	}
	if e.selector, err = newSelector(e.plan, o.For); err != nil {
		return nil, err
	}
	if e.kind == spec.KindClock {
		err = e.choose(e.clockWindows())
	}
	return e, err
}

// selectedTopics returns the preflight.Known.Selects that leaves the topics of the selected sink.
func (e *explainer) selectedTopics() func(pipeline, topic string) bool {
	if e.selector.sink == "" {
		return nil
	}
	return func(_, topic string) bool { return e.selector.hasSink(e.plan.Sink(topic)) }
}

func (e *explainer) explain(ctx context.Context, source backfill.DrySource) (report Report, err error) {
	e.source = source
	if sinks := len(source.Topics.BySink()); sinks > 1 {
		e.Note(fmt.Sprintf("this explains the results of %d sinks. For those of one topic, add --for '$topic=%s'.", sinks, source.Topics[0].Name))
	}
	if err := e.awaitTransactions(ctx); err != nil {
		return report, err
	}
	if err := e.locate(ctx); err != nil {
		return report, err
	}
	if err := e.survey(ctx); err != nil {
		return report, err
	}
	if err := e.chooseResults(); err != nil {
		return report, err
	}

	p := e.newPrinter(ctx)
	if err := e.run.Repeat(ctx, p, func(*stream.Result) {}); err != nil {
		return report, err
	}
	if err := p.printBadRecords(); err != nil {
		return report, err
	}
	p.countUnsaid()
	report = Report{Start: e.local(e.window.start), End: e.local(e.window.end), Rows: p.counts}
	report.Results, err = e.compare(ctx, p.samples)
	if err == nil && len(p.counts) == 0 {
		err = e.noRows()
	}
	return report, err
}

// transactionPatience is how long explain waits for open transactions. Unlike with an audit, somebody is waiting for it.
const transactionPatience = 10 * time.Second

func (e *explainer) awaitTransactions(ctx context.Context) error {
	deadline := time.Now().Add(transactionPatience)
	_, open, err := cluster.AwaitStable(ctx, e.source.Cluster, e.source.Inputs(), cluster.HighMarks{}, deadline, func([]stream.Partition) {})
	if len(open) > 0 {
		e.Note("an open transaction hides the last records of " + cluster.NamePartitions(open) + ", so rows may be missing.")
	}
	return err
}

// locate begins a dry run that covers every window which --at can mean.
func (e *explainer) locate(ctx context.Context) (err error) {
	request := backfill.DryRequest{From: e.local(e.window.start), To: e.local(e.window.end), WithOpen: true}
	if e.kind != spec.KindClock {
		margin := time.Microsecond // Sessions only have to overlap the request, whereas spans have to lie within it.
		if e.kind == spec.KindSpans {
			margin += e.plan.Spec.Window.Longest()
		}
		request.From = e.At.Add(-margin)
		request.To = e.At.Add(margin)
	}
	request.Progress = func(p backfill.Progress) { e.Progress(p.Step, p.Done, p.Total) }
	e.run, err = backfill.Locate(ctx, e.source, request)
	if errors.As(err, new(backfill.NoWindow)) {
		return errExpired
	}
	return err
}

var errExpired = errors.New("the window cannot be explained, because records that it needs may have expired. Retention or " +
	"compaction has removed records, or the source was recreated. " + strings.TrimSuffix(backfill.CompleteFromAdvice, "."))

// survey runs the first computation.
func (e *explainer) survey(ctx context.Context) error {
	type resultID struct {
		window
		sink, shard, key string
	}
	seen := map[resultID]bool{}
	keep := func(c backfill.Computed) {
		id := resultID{windowOf(c.Result), c.Sink, c.Shard, c.Key}
		if seen[id] || !e.fitsAt(id.window) || !e.selector.hasSink(c.Sink) || !e.selector.hasGroup(c.Group) {
			return
		}
		seen[id] = true
		e.results = append(e.results, cloneResult(c))
	}
	err := e.run.Compute(ctx, backfill.DryHooks{
		Begin: func(w *engine.Worker) { w.SetWitness(surveyor{e}) },
		Results: func(all []backfill.Computed) error {
			for _, c := range all {
				keep(c)
			}
			return nil
		},
	})
	if err != nil || !e.run.HasLeftOutResults() {
		return err
	}
	return e.run.Repeat(ctx, nil, func(r *stream.Result) { keep(backfill.Computed{Result: r}) })
}

// cloneResult returns a copy that shares no memory with the engine.
func cloneResult(c backfill.Computed) backfill.Computed {
	c.Result = new(c.Clone())
	c.Key = strings.Clone(c.Key)
	c.Group = cloneGroup(c.Group)
	if c.Record != nil {
		c.Record = records.Clone(c.Record)
	}
	return c
}

func cloneGroup(group []stream.GroupValue) (cloned []stream.GroupValue) {
	for _, value := range group {
		cloned = append(cloned, slices.Clone(value))
	}
	return cloned
}

// chooseResults settles the window and the groups, and drops all other results.
func (e *explainer) chooseResults() error {
	for _, topic := range e.source.Topics {
		sink := e.plan.Sink(topic.Name)
		expired, _ := e.run.Expired(sink)
		if e.selector.hasSink(sink) && e.At.UnixNano() < expired.To && expired != (engine.Gap{}) {
			return errExpired
		}
	}
	e.selector.narrow(e.results)
	matching := len(e.results)
	e.results = slices.DeleteFunc(e.results, func(c backfill.Computed) bool { return !e.selector.hasGroup(c.Group) })
	if len(e.results) < matching {
		e.Note("a value of --for was read as JSON, but another group has the same text as a string. To select that group, " +
			"put the value in double quotes.")
	}

	var candidates []window
	for _, c := range e.results {
		candidates = append(candidates, windowOf(c.Result))
	}
	if candidates != nil {
		if err := e.choose(candidates); err != nil {
			return err
		}
	}
	e.results = slices.DeleteFunc(e.results, func(c backfill.Computed) bool { return windowOf(c.Result) != e.window })
	for _, c := range e.results {
		e.owners[e.ownerOf(c.Sink, c.Group)] = true
	}
	return nil
}

func (e *explainer) noRows() error {
	var selection string
	if len(e.For) > 0 {
		selection = " for " + strings.Join(e.For, " and ")
	}
	if e.window != (window{}) {
		return fmt.Errorf("the source has no rows%s in the window from %s", selection, e.describe(e.window))
	}
	kind := "session"
	if e.kind == spec.KindSpans {
		kind = "span"
	}
	if e.Length > 0 {
		kind += " of " + e.Length.String()
	}
	message := fmt.Sprintf("no %s at %s has rows%s", kind, e.At.Format(time.RFC3339Nano), selection)
	if e.run.HasLostRecords() {
		message += ", unless some of its records have expired"
	}
	return errors.New(message)
}
