package plan

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/internal/retry"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/startup/localrun"
	"github.com/aggrun/aggrun/pipeline/startup/preflight"
	"github.com/aggrun/aggrun/pipeline/worker/supervisor"
	"github.com/twmb/franz-go/pkg/kadm"
)

// online is the world of a cluster.
type online struct {
	*supervisor.Inspector
	options   Options
	databases Databases
	listed    kadm.TopicDetails
	tails     map[string]*cluster.Tail // the recent records that all versions are tried on
}

// Online reviews plans against a cluster, and against the databases of their exports.
func Online(ctx context.Context, from *supervisor.Inspector, databases Databases, plans, base []*planner.Plan, o Options) (*Report, error) {
	w := &online{Inspector: from, databases: databases, options: o, tails: map[string]*cluster.Tail{}}
	report, err := run(ctx, w, plans, base, o)
	if err == nil && !o.Based {
		report.Unchecked = []string{"removed pipelines, and the old values of settings (give --base)"}
	}
	return report, err
}

func (w *online) changesSchemas(*version) bool { return false }

func (w *online) inspect(ctx context.Context, versions []*version) error {
	next := slices.DeleteFunc(slices.Clone(versions), func(v *version) bool { return v.isBase })
	base := slices.DeleteFunc(slices.Clone(versions), func(v *version) bool { return !v.isBase })
	reports, err := w.check(ctx, next)
	if err != nil {
		return err
	}
	if _, err := w.check(ctx, base); ctx.Err() != nil {
		return err // otherwise it is no obstacle: the permissions may cover only the new specs
	}
	if w.listed, err = w.Cluster().List(ctx, time.Hour); err != nil {
		return err
	}
	mirrors := findMirrors(w.listed)
	for _, v := range versions {
		for _, t := range v.topics {
			t.mirrored = mirrors.of(t.name, w.tails[t.name])
		}
		v.findings = slices.Concat(v.findings, v.unusedPatterns(w.listed.Names()), v.mirroredSources())
		if err := w.findFallbacks(ctx, v); err != nil && !v.isBase {
			return err
		}
	}
	w.readSinkSettings(ctx, versions)
	var creators []*version
	for _, v := range next {
		createsLater := w.addLaterCreations(v, reports[v])
		if createsLater || len(reports[v].Create) > 0 {
			creators = append(creators, v)
		}
	}
	w.checkNewSinks(ctx, creators, reports)
	if len(next) > 0 { // What concerns the whole cluster is said only once.
		next[0].findings = append(next[0].findings, w.checkTransactions(ctx)...)
	}
	if err := w.readDeployed(ctx, versions, reports); err != nil {
		return err
	}
	findStageSkips(next, reports)
	return w.surveyExports(ctx, next)
}

// checkTransactions warns if the cluster is too small for its own settings, so that no worker could begin a transaction.
func (w *online) checkTransactions(ctx context.Context) []finding.Finding {
	wanted, brokers := cluster.TransactionReplicas(ctx, w.Cluster())
	if wanted <= brokers {
		return nil
	}
	f := finding.New(finding.TooFewBrokers, "Workers cannot write results, because the cluster has %s, but is set up to keep "+
		"%d replicas of its transaction log. Set %s to at most %d on the brokers, and restart them.",
		words.Count(brokers, "broker"), wanted, cluster.TransactionSettings, brokers)
	f.AlwaysNews = true
	return []finding.Finding{f}
}

// check runs the checks of startup on versions of the same specs.
func (w *online) check(ctx context.Context, versions []*version) (map[*version]preflight.Report, error) {
	if len(versions) == 0 {
		return nil, nil
	}
	var plans []*planner.Plan
	for _, v := range versions {
		plans = append(plans, v.Plan)
	}
	in := *w.Inspector
	in.Config.Writers = versions[0].writers
	reports, err := in.Check(ctx, plans, fewRecords)
	byVersion := map[*version]preflight.Report{}
	for i, v := range versions {
		byVersion[v], v.findings, v.positions = reports[i], reports[i].Findings, reports[i].Positions
		v.costs = reports[i].Harmless
		v.checkedSinks = reports[i].Sinks
		for _, a := range reports[i].Topics {
			v.topics = append(v.topics, w.topicOf(v, a))
		}
		v.addAwaited()
		v.newSinks = map[string][]string{}
		for _, sink := range reports[i].Create {
			v.creates = append(v.creates, "topic "+sink)
			settings := preflight.DescribeNewSink(v.SizeOf(sink).Spec, reports[i].DurabilityOf(sink))
			v.newSinks[settings] = append(v.newSinks[settings], sink)
		}
		if reports[i].CreateState && reports[i].Refusal == nil {
			v.creates = append(v.creates, "topic "+reports[i].State)
		}
		for _, schema := range reports[i].Register {
			v.creates = append(v.creates, "schema "+schema.Subject)
		}
	}
	return byVersion, err
}

// addAwaited adds the named topics that do not exist yet, and that another pipeline will create.
func (v *version) addAwaited() {
	for _, name := range without(v.Exact(), namesOf(v.topics)) {
		if source, ok := v.SourceOf(name); ok {
			v.topics = append(v.topics, &topic{name: name, source: source})
		}
	}
}

func (w *online) topicOf(v *version, a *preflight.Topic) *topic {
	t := &topic{name: a.Name, source: a.Source, partitions: len(a.Partitions), types: a.Schemas}
	t.refused = a.Err != nil && !(v.isBase && retry.Denied.Has(a.Err))
	if a.Tail == nil {
		return t
	}
	if w.tails[t.name] == nil {
		w.tails[t.name] = a.Tail
	}
	tail := w.tails[t.name]
	for _, b := range tail.Bounds {
		t.records += b.End.High - b.Start
	}
	for i := 0; a.Settings.Compacted() && i < len(v.positions); i++ { // its older records are not read
		if pos := &v.positions[i]; pos.Topic == a.Name {
			t.records -= max(0, pos.Offset-tail.Bounds[pos.Partition].Start)
		}
	}
	if t.rate = rateOf(tail); v.Spec.Sources[t.source].Format.Schemaless() {
		t.values = oneOfEachShape(v.Spec.Sources[t.source], tail)
	}
	return t
}

// rateOf estimates records per second, from the timestamps of the last records of each partition.
func rateOf(tail *cluster.Tail) (rate float64) {
	times := map[int32][]int64{}
	for _, r := range tail.Records {
		times[r.Partition] = append(times[r.Partition], r.Timestamp.UnixMilli())
	}
	for _, of := range times {
		if span := slices.Max(of) - slices.Min(of); span > 0 {
			rate += 1000 * float64(len(of)-1) / float64(span)
		}
	}
	return rate
}

// readSinkSettings finds how the sinks were created that exist.
func (w *online) readSinkSettings(ctx context.Context, versions []*version) {
	var configured, keys []string
	for _, v := range versions {
		if len(v.Spec.Sink.Config) > 0 {
			configured, keys = append(configured, v.sinks()...), append(keys, sortedKeys(v.Spec.Sink.Config)...)
		}
	}
	settings := w.Cluster().NamedSettings(ctx, slices.DeleteFunc(configured, func(sink string) bool { return !w.listed.Has(sink) }), sorted(keys))
	for _, v := range versions {
		v.existing = map[string]sinkState{}
		for _, sink := range v.sinks() {
			if w.listed.Has(sink) && settings[sink].Err == nil { // Check has reported an error
				partitions := w.listed[sink].Partitions
				v.existing[sink] = sinkState{len(partitions), partitions.NumReplicas(), settings[sink].Value}
			}
		}
	}
}

func (w *online) try(ctx context.Context, versions []*version, n int64) error {
	versions = slices.DeleteFunc(slices.Clone(versions), func(v *version) bool { return slices.ContainsFunc(v.findings, isError) })
	if n > fewRecords {
		var names []string
		for _, v := range versions {
			names = append(names, namesOf(v.topics)...)
		}
		for name, tail := range w.Cluster().Tails(ctx, slices.DeleteFunc(sorted(names), func(name string) bool { return w.tails[name] == nil }), n) {
			w.tails[name] = tail
		}
	}
	var mu sync.Mutex
	var errs []error
	cluster.Each(versions, func(v *version) {
		if err := w.tryOne(ctx, v); err != nil && !v.isBase {
			mu.Lock()
			defer mu.Unlock()
			errs = append(errs, fmt.Errorf("pipeline %s: %w", v.Spec.Name, err))
		}
	})
	return errors.Join(errs...)
}

func (w *online) tryOne(ctx context.Context, v *version) error {
	schemas, err := w.Schemas(v.Plan)
	if err != nil {
		return err
	}
	sizes := resultSizes{}
	serde := schemas.EncodingTrial(localrun.NewRegistry().Client, slog.New(slog.DiscardHandler))
	in := localrun.Input{Serde: serde, Now: time.Now(), OnResult: sizes.add}
	for _, t := range v.topics {
		if tail := w.tails[t.name]; tail != nil && !t.refused {
			in.Topics = append(in.Topics, localrun.Topic{Name: t.name, Partitions: t.partitions, Records: tail.Records})
		}
	}
	v.sample, err = localrun.Run(ctx, v.Plan, in)
	if errors.As(err, new(*stream.Stop)) {
		v.stopped, err = err, nil
	}
	if v.sample != nil {
		v.sample.Symptoms = append(v.sample.Symptoms, w.oversized(ctx, v, sizes)...)
	}
	return err
}
