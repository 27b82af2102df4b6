package main

import (
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	dto "github.com/prometheus/client_model/go"
	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/dashboard"
	"github.com/aggrun/aggrun/pipeline/broker/embedded/testcluster"
)

// allWritten matches committed offsets of more than 0. All other metrics exist by then.
var allWritten = regexp.MustCompile(`(?m)^aggrun_offsets_committed_total\{.*\} [1-9]`)

// spansRead matches a record of window.from that is read. Its span ends before it starts.
var spansRead = regexp.MustCompile(`(?m)^aggrun_spans_total\{fate="backwards".*\} [1-9]`)

// TestReleasedMetrics checks that a worker answers at every address of the release,
// and has every metric and label. Without --partition-metrics it has every metric, with
// fewer labels. Files that name metrics are checked against the same answers.
func TestReleasedMetrics(t *testing.T) {
	adviseOnBreak(t)
	s := newStage(t)
	apart := s.families("apart")
	s.env = map[string]string{"AGGRUN_PARTITION_METRICS": ""}
	plain := s.families("plain")
	ofPartitions := []string{"topic", "partition", "sink", "shard", "table"}
	for _, line := range releasedLines(t, "metrics.txt") {
		words := strings.Fields(line)
		name, kind, labels := words[0], words[1], words[2:]
		checkMetric(t, apart[name], name, kind, labels)
		checkMetric(t, plain[name], name, kind, slices.DeleteFunc(labels, func(l string) bool { return slices.Contains(ofPartitions, l) }))
	}
	t.Run("named in files", func(t *testing.T) { checkNames(t, vocabulary(plain), vocabulary(apart)) })
}

// metricPipelines have a rollup, unique, updates, spans, a lookup and an export, which have metrics of their own. Only the
// first record of each second is unique, so the fate duplicate appears. The lookup matches no record, which is a problem.
// The export has no connection string, so it needs no database.
const metricPipelines = `
databases: {none: {postgres: {env: AGGRUN_TEST_NO_SUCH_VARIABLE}}}
pipelines:
  MY-NAME: {source: {topics: MY-NAME-000, derive: {second: floor($time)}, unique: second}, window: {size: 1s, grace: 1s}, rollups: 2s, updates: 1s, idle: 200ms, operations: [count], sink: MY-NAME-out, export: t}
  MY-NAME-spans: {source: {topics: MY-NAME-000, lookup: {t: {file: TABLE, key: time}}}, window: {from: {topic: MY-NAME-001, derive: {end: time - 1}}, start: time, end: end, grace: 1s}, idle: 10s, operations: [count], sink: MY-NAME-spans}
`

// releasedPaths are those that a worker answers with status 200. NAME stands for a pipeline.
var releasedPaths = []string{
	"/", "/metrics", "/livez", "/readyz", "/startedz", "/?pipeline=NAME", "/results.csv?pipeline=NAME", "/status.json", "/debug/pprof/", "/debug/pprof/goroutine",
	"/debug/pprof/heap", "/debug/pprof/profile?seconds=1", "/debug/pprof/trace?seconds=0.01",
	"/?pipeline=NAME&size=2s", "/results.csv?pipeline=NAME&size=2s", "/?pipeline=NAME&end=0", "/?pipeline=NAME&find=000",
	"/?pipeline=NAME&operation=count",
}

// families runs a worker, and returns the metrics that it serves, by name.
func (s *stage) families(name string) map[string]*dto.MetricFamily {
	s.t.Helper()
	s.history(name, 2, "1", "--max-messages", "300", "--frequency", "100", "--start", "-1m")
	table := filepath.Join(s.t.TempDir(), "table.csv")
	if err := os.WriteFile(table, []byte("time,site\n1,A\n"), 0o600); err != nil {
		s.t.Fatal(err)
	}
	w := s.start("run", "--pprof", "-f", s.spec(strings.NewReplacer("NAME", name, "TABLE", table).Replace(metricPipelines)))
	defer w.end()
	at, text := w.at(s.t), ""
	testcluster.Eventually(s.t, func() bool {
		_, text, _ = get(at + "/metrics")
		hasRollup := strings.Contains(text, "\naggrun_rollup_closed_through")
		hasDuplicates := strings.Contains(text, `fate="duplicate"`)
		hasProblem := strings.Contains(text, "\naggrun_problems{")
		hasExport := strings.Contains(text, "\naggrun_export_blocked{")
		return allWritten.MatchString(text) && hasExport && hasRollup && hasDuplicates && hasProblem && spansRead.MatchString(text)
	})
	for _, path := range releasedPaths {
		if code, _, err := get(at + strings.ReplaceAll(path, "NAME", s.Prefix+name)); err != nil || code != http.StatusOK {
			s.t.Errorf("%s: status %d, %v", path, code, err)
		}
	}
	parser := expfmt.NewTextParser(model.LegacyValidation)
	all, err := parser.TextToMetricFamilies(strings.NewReader(text))
	if err != nil {
		s.t.Fatal(err)
	}
	for name, family := range metricsOfTrouble(s.t) {
		if all[name] == nil {
			all[name] = family
		}
	}
	return all
}

// checkMetric compares a metric with its line in metrics.txt. If the line lists
// values of a label, as in state=ok,torn, each of them must exist.
func checkMetric(t *testing.T, family *dto.MetricFamily, name, kind string, labels []string) {
	t.Helper()
	if family == nil {
		t.Errorf("%s is missing", name)
		return
	}
	if now := strings.ToLower(family.GetType().String()); now != kind {
		t.Errorf("%s is a %s, and was a %s", name, now, kind)
	}
	values := map[string]map[string]bool{}
	for _, m := range family.GetMetric() {
		for _, l := range m.GetLabel() {
			if values[l.GetName()] == nil {
				values[l.GetName()] = map[string]bool{}
			}
			values[l.GetName()][l.GetValue()] = true
		}
	}
	for _, label := range labels {
		label, list, listed := strings.Cut(label, "=")
		if values[label] == nil {
			t.Errorf("%s has no label %s", name, label)
		}
		for value := range strings.SplitSeq(list, ",") {
			if listed && !values[label][value] {
				t.Errorf("%s: no %s is %q", name, label, value)
			}
		}
	}
}

// metricsOfTrouble returns the metrics that Kafka clients have only after a
// connection has failed.
func metricsOfTrouble(t *testing.T) map[string]*dto.MetricFamily {
	t.Helper()
	clients := dashboard.NewClients()
	client, err := kgo.NewClient(kgo.WithHooks(clients))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	broker := kgo.BrokerMetadata{NodeID: 1}
	clients.OnBrokerConnect(broker, 0, nil, io.EOF)
	clients.OnBrokerDisconnect(broker, nil)
	clients.OnBrokerE2E(broker, 0, kgo.BrokerE2E{ReadErr: io.EOF})
	clients.OnBrokerE2E(broker, 0, kgo.BrokerE2E{WriteErr: io.EOF})
	found, err := clients.Gather()
	if err != nil {
		t.Fatal(err)
	}
	all := map[string]*dto.MetricFamily{}
	for _, f := range found {
		all[f.GetName()] = f
	}
	return all
}
