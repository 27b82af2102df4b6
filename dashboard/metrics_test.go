package dashboard

import (
	"flag"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"
	"github.com/prometheus/client_golang/prometheus/testutil/promlint"
	"github.com/prometheus/common/expfmt"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/pipeline/status"
)

var update = flag.Bool("update", false, "write docs/reference/metrics.md and testdata/metrics.txt")

// The whole output for a pipeline, in Prometheus' form. Users rely on the names and
// labels, so a change of them needs an entry in CHANGELOG.md.
func TestMetrics(t *testing.T) {
	p := healthy()
	still(&p, 2*time.Minute)
	for path, apart := range map[string]bool{"testdata/metrics.txt": false, "testdata/partitions.txt": true} {
		text, err := testutil.CollectAndFormat(registered(apart, p), expfmt.TypeTextPlain, names()...)
		if err != nil {
			t.Fatal(err)
		}
		golden(t, path, string(text))
	}
}

// registered returns a registry with the metrics of pipelines.
func registered(apart bool, all ...status.Pipeline) *prometheus.Registry {
	registry := prometheus.NewPedanticRegistry()
	registry.MustRegister(newCollector(func() []status.Pipeline { return all }, func() time.Time { return now }, apart))
	return registry
}

func names() (all []string) {
	for _, m := range metrics() {
		all = append(all, m.name)
	}
	return all
}

func golden(t *testing.T, path, text string) {
	t.Helper()
	if *update {
		if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if got, err := os.ReadFile(path); err != nil || string(got) != text {
		t.Errorf("%s is not what the table says (%v): go test ./dashboard -update\n%s", path, err, text)
	}
}

// Names, units and kinds follow Prometheus' conventions.
func TestLint(t *testing.T) {
	for _, apart := range []bool{false, true} {
		problems, err := testutil.GatherAndLint(registered(apart, healthy()))
		if err != nil {
			t.Fatal(err)
		}
		for _, p := range problems {
			t.Errorf("%s: %s", p.Metric, p.Text)
		}
	}
	for _, m := range metrics() {
		if !strings.HasPrefix(m.name, "aggrun_") || m.help == "" || m.unit == "" || !strings.HasSuffix(m.help, ".") {
			t.Errorf("%s: %q in %q", m.name, m.help, m.unit)
		}
	}
}

// Pipelines are reported side by side. Clients that come and go are counted together.
func TestClients(t *testing.T) {
	clients := NewClients()
	switch kgo.Hook(clients).(type) {
	case kgo.HookFetchRecordBuffered, kgo.HookFetchRecordUnbuffered:
		t.Error("the hook sees fetched records, so a worker with metrics cannot reuse its buffers")
	}
	source := func() []status.Pipeline {
		p, q := healthy(), healthy()
		q.Name = "q"
		return []status.Pipeline{p, q}
	}
	for range 3 {
		client, err := kgo.NewClient(kgo.WithHooks(clients))
		if err != nil {
			t.Fatal(err)
		}
		clients.OnBrokerConnect(kgo.BrokerMetadata{NodeID: 1}, 0, nil, nil)
		client.Close()
	}
	g := Gatherer(source, clients, Build{"v1", "go1"}, time.Now)
	if err := testutil.GatherAndCompare(g, strings.NewReader(`# HELP aggrun_kafka_connects_total Total number of connections opened
# TYPE aggrun_kafka_connects_total counter
aggrun_kafka_connects_total{node_id="1"} 3
`), "aggrun_kafka_connects_total"); err != nil {
		t.Error(err)
	}
	found, err := g.Gather()
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range found {
		if strings.Contains(f.GetName(), "buffered") {
			t.Errorf("%s is of the first client alone", f.GetName())
		}
	}
	if problems, err := promlint.NewWithMetricFamilies(found).Lint(); err != nil || len(problems) > 0 {
		t.Errorf("%v %v", problems, err)
	}
}

func TestMetricsOfRepair(t *testing.T) {
	p := healthy()
	p.Losses = []status.Loss{{Records: 1}, {Records: 7, Repair: &status.Repair{From: time.UnixMilli(60_500), To: time.UnixMilli(120_500)}}}
	text, err := testutil.CollectAndFormat(registered(false, p), expfmt.TypeTextPlain, names()...)
	for _, want := range []string{
		`aggrun_records_late_idle_total{pipeline="p"} 7`, `aggrun_idle_needed_seconds{pipeline="p"} +Inf`,
		`aggrun_repair_from_timestamp_seconds{pipeline="p"} 60`, `aggrun_repair_to_timestamp_seconds{pipeline="p"} 121`,
	} {
		if !strings.Contains(string(text), want+"\n") {
			t.Errorf("no line %s: %v", want, err)
		}
	}
}
