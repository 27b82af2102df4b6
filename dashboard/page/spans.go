package page

import (
	"encoding/json"
	"slices"
	"time"

	"github.com/aggrun/aggrun/dashboard"
	"github.com/aggrun/aggrun/pipeline/broker/results"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file has what the page says about windows that another topic declares.

func (s *standing) nextSpan(shard *engine.ShardStatus, now time.Time) *Next {
	n, spans := s.newNext(shard), s.Plan.Spec.Window.Spans
	switch {
	case shard.Hold.Reason != "":
		n.Text = "Spans will be written " + whenResumed(shard)
	case shard.Replaying:
		n.Text = "Open spans are being restored by reading their records again."
	case s.Plan.Spec.Window.Empty && !slices.ContainsFunc(shard.Partitions, func(q engine.PartitionStatus) bool { return q.Largest != stream.None }):
		n.Text = "Spans without records are written once the source has had its first record."
	case spans.Overlap:
		n.Text = "A span of " + spans.Topic() + " is written " + dashboard.Span(spans.Wait) + " after its end, when all overlapping spans are known."
	case shard.Due == stream.None:
		n.Text = "Records wait until " + spans.Topic() + " declares the next span."
	default:
		n.Text = "A span is written once every partition has passed its end time."
	}
	n.list(s, slices.DeleteFunc(waitedFor(shard), func(q *engine.PartitionStatus) bool { return q.Waits }), max(shard.Due, shard.ClosedThrough), now)
	return n
}

// seriesOf returns the series in which results with a key are plotted. What they keep of their spans is left
// out, unless group_by has it too, or each span would be a series of its own.
func (s *standing) seriesOf(of results.Series) results.Series {
	spec := &s.Plan.Spec
	names := spec.Keys()
	if len(names) == len(spec.GroupBy) {
		return of
	}
	var values, group []json.RawMessage
	_ = json.Unmarshal([]byte(of.Key), &values) // then there are none
	for i, v := range values {
		if i >= len(names) || slices.Contains(spec.GroupBy, names[i]) {
			group = append(group, v)
		}
	}
	if group == nil {
		return results.Series{Sink: of.Sink}
	}
	key, _ := json.Marshal(group) // they are JSON
	return results.Series{Sink: of.Sink, Key: string(key)}
}

// plotted returns the series of keys, each once.
func (s *standing) plotted(keys []results.Series) []results.Series {
	all := make([]results.Series, len(keys))
	for i, key := range keys {
		all[i] = s.seriesOf(key)
	}
	slices.SortFunc(all, results.Series.Compare)
	return slices.Compact(all)
}

// keysOf returns those of the keys whose results are in some series.
func (s *standing) keysOf(series, keys []results.Series) []results.Series {
	return slices.DeleteFunc(slices.Clone(keys), func(key results.Series) bool { return !slices.Contains(series, s.seriesOf(key)) })
}

// recordsOf returns the results of one series.
func (s *standing) recordsOf(of results.Series, found []results.Record) []results.Record {
	return slices.DeleteFunc(slices.Clone(found), func(r results.Record) bool { return s.seriesOf(results.Series{Sink: r.Topic, Key: r.Key}) != of })
}
