package dashboard

import (
	"fmt"

	"github.com/aggrun/aggrun/pipeline/core/engine"
)

// This file makes one value of those of a pipeline's partitions or shards. A process can
// have thousands of them, and each line of metrics costs Prometheus memory. Queries that
// sum up pipelines, as sum by (pipeline) (aggrun_records_total), give the same either way.

// total says how values become one.
type total struct {
	word string // in docs/reference/metrics.md
	help string // added to the help of the metric; %s is partitions or shards
	of   func(a, b reading, label string) reading
}

// reading is the value of a partition or shard.
type reading struct {
	x    float64
	idle bool // the watermark does not wait for it
}

var (
	sum = &total{"sum", "This is the sum over the pipeline's %s.", func(a, b reading, _ string) reading {
		return reading{x: a.x + b.x}
	}}
	largest = &total{"maximum", "This is the maximum over the pipeline's %s.", func(a, b reading, _ string) reading {
		return reading{x: max(a.x, b.x)}
	}}
	ifAny = &total{"1 if any value is 1", "This is 1 if the condition holds for any of the pipeline's %s.", largest.of}

	// A topic without new records would hold these back for ever.
	leastAwaited = &total{"minimum, ignoring idle partitions or shards", "This is the minimum over the pipeline's non-idle %s, or the maximum if they are all idle.", func(a, b reading, _ string) reading {
		return awaited(a, b, min(a.x, b.x), max(a.x, b.x))
	}}
	largestAwaited = &total{"maximum, ignoring idle shards", "This is the maximum over the pipeline's non-idle %s, or the minimum if they are all idle.", func(a, b reading, _ string) reading {
		return awaited(a, b, max(a.x, b.x), min(a.x, b.x))
	}}

	states = &total{"1 if any shard is in that state (for `ok`, only if all shards are)", "A state is reported as 1 if any of the pipeline's %s is in that state, except for ok, which requires all of them to be ok.", func(a, b reading, label string) reading {
		if label == stateOK {
			return reading{x: min(a.x, b.x)}
		}
		return reading{x: max(a.x, b.x)}
	}}
)

// awaited returns the reading that is not idle. If neither is, it returns the first
// value, and if both are, the second.
func awaited(a, b reading, neither, both float64) reading {
	switch {
	case a.idle && b.idle:
		return reading{both, true}
	case a.idle:
		return b
	case b.idle:
		return a
	}
	return reading{x: neither}
}

// isIdle reports whether no partition of a shard has new records.
func isIdle(s *engine.ShardStatus) bool {
	for i := range s.Partitions {
		if !s.Partitions[i].Idle {
			return false
		}
	}
	return true
}

// summed returns the metric as it is with one value for a pipeline.
func (m metric) summed() metric {
	if m.total == nil {
		return m
	}
	what := "partitions"
	switch m.labels[0] {
	case perShard[0]:
		what = "shards"
	case perExport[0]:
		what = "exported sinks"
	}
	m.help += " " + fmt.Sprintf(m.total.help, what)
	m.labels = m.labels[len(perPartition):]
	return m
}
