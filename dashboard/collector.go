package dashboard

import (
	"errors"
	"slices"
	"strings"
	"sync"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	dto "github.com/prometheus/client_model/go"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/plugin/kprom"

	"github.com/aggrun/aggrun/pipeline/status"
)

// Totals gathers the metrics of the table with one value for a pipeline, those of the
// Kafka clients if there are any, and those of the process.
func Totals(source Source, clients *Clients, build Build, now Clock) prometheus.Gatherer {
	return gatherer(newCollector(source, now, false), clients, build)
}

// Gatherer gathers the same metrics, with values for each partition and shard where there
// are such. They can be many: 17 for each partition.
func Gatherer(source Source, clients *Clients, build Build, now Clock) prometheus.Gatherer {
	return gatherer(newCollector(source, now, true), clients, build)
}

func gatherer(table *collector, clients *Clients, build Build) prometheus.Gatherer {
	own := prometheus.NewRegistry()
	own.MustRegister(
		table, newBuildInfo(build),
		collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}),
	)
	if clients == nil {
		return own
	}
	return separate{own, clients}
}

// separate gathers from registries that have no metric in common. prometheus.Gatherers
// would check and sort every value a second time.
type separate []prometheus.Gatherer

// Gather implements prometheus.Gatherer.
func (all separate) Gather() (found []*dto.MetricFamily, err error) {
	for _, g := range all {
		some, failed := g.Gather()
		found, err = append(found, some...), errors.Join(err, failed)
	}
	slices.SortFunc(found, func(a, b *dto.MetricFamily) int { return strings.Compare(a.GetName(), b.GetName()) })
	return found, err
}

// newBuildInfo returns the metric that says which program this is.
func newBuildInfo(b Build) prometheus.Collector {
	g := prometheus.NewGauge(prometheus.GaugeOpts{
		Name: "aggrun_build_info", Help: "Always 1. The labels give the aggrun and Go versions.",
		ConstLabels: prometheus.Labels{"version": b.Version, "goversion": b.Go},
	})
	g.Set(1)
	return g
}

// collector reads the table's metrics from snapshots.
type collector struct {
	source Source
	now    Clock
	apart  bool // partitions and shards have values of their own
	rows   []row
}

type row struct {
	metric
	desc  *prometheus.Desc
	value prometheus.ValueType
}

func newCollector(source Source, now Clock, apart bool) *collector {
	c := &collector{source: source, now: now, apart: apart}
	for _, m := range metrics() {
		if !apart {
			m = m.summed()
		}
		r := row{m, prometheus.NewDesc(m.name, m.help, append([]string{"pipeline"}, m.labels...), nil), prometheus.GaugeValue}
		if m.kind == counter {
			r.value = prometheus.CounterValue
		}
		c.rows = append(c.rows, r)
	}
	return c
}

// Describe implements prometheus.Collector.
func (c *collector) Describe(out chan<- *prometheus.Desc) {
	for _, r := range c.rows {
		out <- r.desc
	}
}

// Collect implements prometheus.Collector. All values come from the same snapshots.
func (c *collector) Collect(out chan<- prometheus.Metric) {
	now, all := c.now(), c.source()
	for i := range all {
		p := &all[i]
		for j := range c.rows {
			r := &c.rows[j]
			if r.kind == histogram {
				out <- durations(r.desc, p)
				continue
			}
			v := values{row: r, pipeline: p.Name, apart: c.apart, out: out}
			r.read(p, now, &v)
			v.end()
		}
	}
}

// durations returns the only histogram of the table.
func durations(desc *prometheus.Desc, p *status.Pipeline) prometheus.Metric {
	d := &p.Commits
	return prometheus.MustNewConstHistogram(desc, d.Count, d.Sum.Seconds(), d.Cumulated(), p.Name)
}

// Clients counts what the Kafka clients of a process do, with kprom. It is a hook for
// each of them (kgo.WithHooks). A pipeline has three clients, and those of a session
// end with the session. Metrics of each client would be thousands, and would begin
// anew. So all clients are counted together, by broker.
type Clients struct {
	*kprom.Metrics
	registry *prometheus.Registry
	once     sync.Once
}

// NewClients makes the hook.
func NewClients() *Clients {
	registry := prometheus.NewRegistry()
	return &Clients{
		registry: registry,
		Metrics: kprom.NewMetrics("aggrun_kafka", kprom.Registry(registry),
			kprom.FetchAndProduceDetail(kprom.ByNode, kprom.Batches, kprom.Records, kprom.CompressedBytes, kprom.UncompressedBytes, kprom.ConsistentNaming)),
	}
}

// OnNewClient implements kgo.HookNewClient. kprom makes its metrics for each new
// client, so it is told only of the first one.
func (c *Clients) OnNewClient(client *kgo.Client) {
	c.once.Do(func() { c.Metrics.OnNewClient(client) })
}

// OnClientClosed implements kgo.HookClientClosed. kprom is not told, since it would
// remove its metrics.
func (c *Clients) OnClientClosed(*kgo.Client) {}

// Gather implements prometheus.Gatherer. It leaves out what is buffered, since kprom
// asks only the first client for it.
func (c *Clients) Gather() ([]*dto.MetricFamily, error) {
	found, err := c.registry.Gather()
	var kept []*dto.MetricFamily
	for _, f := range found {
		if !strings.Contains(f.GetName(), "_buffered_") {
			kept = append(kept, f)
		}
	}
	return kept, err
}
