package dashboard

import (
	"bytes"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/status"
)

// BenchmarkScrape asks a process of 1,000 pipelines with 10,000 partitions for its
// metrics, as Prometheus does.
func BenchmarkScrape(b *testing.B) {
	all := make([]status.Pipeline, 1000)
	for i := range all {
		all[i] = ofTopics(fmt.Sprintf("pipeline-%04d", i), 5, 2)
	}
	source, clients := func() []status.Pipeline { return all }, NewClients()
	for name, gatherer := range map[string]func(Source, *Clients, Build, Clock) prometheus.Gatherer{"pipelines": Totals, "partitions": Gatherer} {
		b.Run(name, func(b *testing.B) {
			h := Handler(source, gatherer(source, clients, Build{"v1", "go1"}, time.Now), time.Now)
			get := func(compress string) *httptest.ResponseRecorder {
				w, r := httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, "/metrics", nil)
				r.Header.Set("Accept-Encoding", compress)
				h.ServeHTTP(w, r)
				return w
			}
			for b.Loop() {
				get("gzip")
			}
			plain := get("").Body.Bytes()
			b.ReportMetric(float64(bytes.Count(plain, []byte("\n"))), "lines")
			b.ReportMetric(float64(len(plain))/1e6, "MB")
			b.ReportMetric(float64(get("gzip").Body.Len())/1e6, "MB(gzip)")
		})
	}
}

// ofTopics is a pipeline with a sink for each topic.
func ofTopics(name string, topics, partitions int) status.Pipeline {
	p := healthy()
	one, counts := p.Worker.Shards[0], maps.Clone(p.Counts)
	p.Name, p.Worker.Shards = name, nil
	for i := range topics {
		s := one
		s.Shard = fmt.Sprintf("%s.topic-%02d-aggregated", name, i)
		s.Sink, s.Partitions = s.Shard, nil
		for j := range partitions {
			q := one.Partitions[0]
			q.Topic, q.ID = fmt.Sprintf("%s.topic-%02d", name, i), int32(j)
			s.Partitions = append(s.Partitions, q)
			p.Counts[q.Partition], p.Offsets[q.Partition] = counts[one.Partitions[0].Partition], 100
			p.Logs[q.Partition] = status.Log{Start: 40, End: 100}
		}
		p.Worker.Shards = append(p.Worker.Shards, s)
	}
	for id := range counts {
		delete(p.Counts, id)
		delete(p.Offsets, id)
	}
	delete(p.Logs, stream.Partition{Topic: "dome"})
	p.Progress = status.Follow(nil, p.Worker, p.Logs)
	return p
}
