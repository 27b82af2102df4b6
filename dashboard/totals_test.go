package dashboard

import (
	"fmt"
	"strings"
	"testing"
	"time"

	dto "github.com/prometheus/client_model/go"

	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/status"
)

// wide is a pipeline of three shards: dome is read, slow is behind, and no record comes
// for silent since an hour.
func wide() status.Pipeline {
	p := healthy()
	dome := p.Worker.Shards[0]
	shard := func(topic string, behind time.Duration, lag int64, idle bool) engine.ShardStatus {
		s, at := dome, ago(behind).UnixNano()
		s.Shard, s.Sink, s.Watermark, s.CommittedThrough = topic+"-out", topic+"-out", at, at
		q := dome.Partitions[0]
		q.Topic, q.Watermark, q.Largest, q.Idle = topic, at, at, idle
		q.End = stream.End{Stable: q.Applied + lag, High: q.Applied + lag}
		s.Partitions = []engine.PartitionStatus{q}
		p.Counts[q.Partition], p.Offsets[q.Partition] = engine.Counts{Aggregated: 10}, 10
		return s
	}
	p.Worker.Shards = []engine.ShardStatus{dome, shard("slow", time.Minute, 70, false), shard("silent", time.Hour, 0, true)}
	p.Worker.Shards[1].Due = ago(50 * time.Second).UnixNano()
	p.Worker.Shards[0].Due, p.Worker.Shards[2].Due = now.Add(time.Second).UnixNano(), stream.None
	p.Progress = status.Follow(nil, p.Worker, p.Logs)
	return p
}

// Each metric has one value for a pipeline. Sums are those that PromQL would give; a
// silent topic holds no time back.
func TestTotals(t *testing.T) {
	p := wide()
	one := valuesOf(t, false, p)
	for name, want := range map[string]float64{
		`aggrun_records_total{fate="aggregated"}`:            90 + 90 + 10 + 10,
		`aggrun_records_total{fate="late"}`:                  6,
		`aggrun_offsets_committed_total{}`:                   220,
		`aggrun_partition_lag_records{}`:                     70,
		`aggrun_partition_idle{}`:                            1,
		`aggrun_partition_paused{}`:                          0,
		`aggrun_partitions{state="reading"}`:                 3,
		`aggrun_partitions{state="idle"}`:                    1,
		`aggrun_shard_overdue_seconds{}`:                     50,
		`aggrun_shard_event_time_lag_seconds{}`:              60,
		`aggrun_shard_watermark_timestamp_seconds{}`:         float64(ago(time.Minute).Unix()),
		`aggrun_shard_closed_through_timestamp_seconds{}`:    float64(ago(time.Minute).Unix()),
		`aggrun_partition_largest_event_timestamp_seconds{}`: float64(ago(time.Second).Unix()),
		`aggrun_shard_state{state="ok"}`:                     1,
		`aggrun_shard_state{state="stopped"}`:                0,
	} {
		if got, there := one[name]; !there || got != want {
			t.Errorf("%s is %v, want %v", name, got, want)
		}
	}
	p.Worker.Shards[1].Hold = engine.Hold{Reason: "no permission"}
	one = valuesOf(t, false, p)
	if one[`aggrun_shard_state{state="stopped"}`] != 1 || one[`aggrun_shard_state{state="ok"}`] != 0 {
		t.Error("a shard of three is stopped, and the pipeline's state does not say so")
	}
	for i := range p.Worker.Shards {
		p.Worker.Shards[i].Partitions = p.Worker.Shards[2].Partitions
	}
	if got := valuesOf(t, false, p)[`aggrun_shard_event_time_lag_seconds{}`]; got != 3 {
		t.Errorf("all is idle, and the lag is %v: not that of the newest records", got)
	}
}

// A pipeline's metrics do not grow with its partitions. The sums of the other lines are
// the same.
func TestTotalsAreSums(t *testing.T) {
	p := wide()
	sums, apart := map[string]float64{}, valuesOf(t, true, p)
	for name, x := range apart {
		metric, labels, _ := strings.Cut(name, "{")
		for _, l := range strings.Split(strings.TrimSuffix(labels, "}"), ",") {
			if strings.HasPrefix(l, "fate=") || strings.HasPrefix(l, "state=") {
				metric += l
			}
		}
		sums[metric] += x
	}
	checked := 0
	for _, m := range metrics() {
		if m.total != sum {
			continue
		}
		for name, x := range valuesOf(t, false, p) {
			metric, label, _ := strings.Cut(strings.TrimSuffix(name, "}"), "{")
			if metric == m.name {
				if checked++; sums[metric+label] != x {
					t.Errorf("%s is %v, and the partitions have %v", name, x, sums[metric+label])
				}
			}
		}
	}
	if few := len(valuesOf(t, false, healthy())); checked < 10 || len(valuesOf(t, false, p)) != few || len(apart) < 2*few {
		t.Errorf("%d sums were compared; %d values for one shard, %d for three, and %d with --partition-metrics", checked, few, len(valuesOf(t, false, p)), len(apart))
	}
}

// Counters are 0 from the start, since Prometheus does not count the value with which a
// counter begins. What is not known is left out.
func TestNothingIsReadYet(t *testing.T) {
	one := valuesOf(t, false, status.Pipeline{Name: "p"})
	for _, name := range []string{`aggrun_records_total{fate="dead_letter"}`, `aggrun_records_late_partial_total{}`, `aggrun_offsets_committed_total{}`, `aggrun_dead_letters_total{}`} {
		if x, there := one[name]; !there || x != 0 {
			t.Errorf("%s is %v (there: %v)", name, x, there)
		}
	}
	for name := range one {
		if strings.HasPrefix(name, "aggrun_partition_") || strings.HasPrefix(name, "aggrun_shard_") {
			t.Errorf("there is no partition, and %s", name)
		}
	}
}

// valuesOf returns the values of a pipeline's metrics, by name and labels, except for histograms.
func valuesOf(t *testing.T, apart bool, p status.Pipeline) map[string]float64 {
	t.Helper()
	found, err := registered(apart, p).Gather()
	if err != nil {
		t.Fatal(err)
	}
	all := map[string]float64{}
	for _, f := range found {
		for _, m := range f.GetMetric() {
			var labels []string
			for _, l := range m.GetLabel() {
				if l.GetName() != "pipeline" {
					labels = append(labels, fmt.Sprintf("%s=%q", l.GetName(), l.GetValue()))
				}
			}
			name := f.GetName() + "{" + strings.Join(labels, ",") + "}"
			if f.GetType() != dto.MetricType_HISTOGRAM {
				all[name] = m.GetCounter().GetValue() + m.GetGauge().GetValue()
			}
		}
	}
	return all
}
