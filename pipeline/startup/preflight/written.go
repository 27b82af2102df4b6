package preflight

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/internal/groupname"
	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format/records"
)

// This file finds how far the windows of the plan are written in sinks, whoever wrote them: this pipeline,
// the same under a former name, another one that had the topic, or kafka-aggregator. Results with the same
// window, groups and values count as ours unless something shows that they are of other records.

// written is what a sink has of the plan's windows.
type written struct {
	topics Topics
	end    int64   // of the last window, ns; None if there is none
	by     *writer // of that window; nil: this pipeline

	fields  []stream.Field
	writers map[string]*writer // by id
	others  map[string]bool    // the ids of those that wrote other results
}

// writer is another writer of a sink, and what its consumer group tells about it.
type writer struct {
	id        string                 // "": it is not aggrun
	group     string                 // "": it is not known
	denied    bool                   // the group that it would have beside ours may not be described
	commit    *checkpoint.Checkpoint // of one of the sink's topics; nil if there is none
	elsewhere bool                   // it has commits, and none of these topics
}

// kafkaAggregatorGroup is the consumer group of every kafka-aggregator.
const kafkaAggregatorGroup = "kafkaaggregator"

// findWritten looks through some sinks of the usable topics. trimmed lists those that have lost records,
// and have none of the plan's windows.
func findWritten(ctx context.Context, c *check, usable Topics, sinks []string) (found map[string]*written, trimmed []string, err error) {
	found = nothingWritten(usable)
	trimmed, err = c.cluster.LastResults(ctx, c.plan, sinks, cluster.SinkLimit, c.Log, func(r *kgo.Record) (bool, error) {
		return judge(ctx, c, found[r.Topic], r)
	})
	return found, trimmed, err
}

// Judge returns the end of the window that a record in a sink is the plan's result of, ns, or None.
type Judge func(ctx context.Context, r *kgo.Record) (end int64, err error)

// NewJudge returns the judge of a first start, for the sinks of the usable topics.
func NewJudge(plan *planner.Plan, from Cluster, schemas Schemas, known Known, usable Topics) Judge {
	c, found := newCheck(plan, from, schemas, known), nothingWritten(usable)
	return func(ctx context.Context, r *kgo.Record) (int64, error) {
		w := found[r.Topic]
		w.end = stream.None
		_, err := judge(ctx, c, w, r)
		return w.end, err
	}
}

func nothingWritten(usable Topics) map[string]*written {
	found := map[string]*written{}
	for _, shared := range usable.BySink() {
		found[shared[0].Sink] = &written{topics: shared, end: stream.None, writers: map[string]*writer{}, others: map[string]bool{}}
	}
	return found
}

// judge reports whether a record is a result that the plan would write, and notes it in w.
func judge(ctx context.Context, c *check, w *written, r *kgo.Record) (same bool, err error) {
	if end, ours := records.WindowEnd(r, c.plan.Spec.Identity()); ours {
		if end >= w.end {
			w.end, w.by = end, nil
		}
		return true, nil
	}
	result, err := decodeResult(ctx, c, r)
	if err != nil {
		return false, err
	}
	if w.fields == nil {
		w.fields = operatedFields(ctx, c, w.topics)
	}
	id := cluster.WriterOf(r)
	end, same := sameWindow(c, r, result)
	if same = same && sameGroups(c, r, result) && sameValues(c, result, w.fields); same && w.writers[id] == nil {
		if w.writers[id], err = findWriter(ctx, c, id, w.topics); err != nil {
			return false, err
		}
	}
	if !same || !sameRecords(c, w.writers[id], string(r.Key), w.topics) {
		w.others[id] = true
		return false, nil
	}
	if end > w.end {
		w.end, w.by = end, w.writers[id]
	}
	return true, nil
}

// sameRecords reports whether a result with a key may be of the records that the plan takes from topics.
// Another where does not rule that out, since a rename may come with any change.
func sameRecords(c *check, by *writer, key string, topics Topics) bool {
	grouped, oneSink := len(c.plan.Spec.Keys()) > 0, c.plan.OneSink()
	namesTopic := by.id != "" && !grouped && key != by.id
	if namesTopic && !topics.Has(key) {
		return false
	}
	return by.commit != nil || !by.elsewhere || namesTopic || grouped && !oneSink // offsets of a dropped topic expire
}

// findWriter looks for the group of a pipeline: beside ours, or else under another prefix.
func findWriter(ctx context.Context, c *check, id string, topics Topics) (*writer, error) {
	if id == "" {
		return &writer{group: kafkaAggregatorGroup}, nil
	}
	by := &writer{id: id}
	listed, _ := c.cluster.Groups(ctx) // then only the one beside ours is known
	listed = slices.DeleteFunc(listed, func(group string) bool {
		_, ok := groupname.Prefix(group, id)
		return !ok
	})
	for _, group := range append([]string{groupOf(c, id)}, listed...) {
		commits, err := c.cluster.Commits(ctx, group)
		if err != nil && !cluster.IsStop(err) {
			return nil, err
		}
		// If the writer has the id export, the groups of all exports have names like its own.
		_, isNamedLikeExport := groupname.Exporter(group)
		if isNamedLikeExport && group != groupOf(c, id) && !commits.HasCheckpoint() {
			continue
		}
		by.denied, by.elsewhere = by.denied || err != nil, by.elsewhere || len(commits) > 0
		for _, p := range topics.partitions() {
			if k, err := checkpoint.DecodeCheckpoint(commits[p].Metadata, commits[p].Offset); err == nil {
				return &writer{id: id, group: group, commit: &k}, nil
			}
		}
	}
	return by, nil
}

// groupOf returns the group of another pipeline under our prefix.
func groupOf(c *check, id string) string {
	return strings.TrimSuffix(c.Group, c.plan.Spec.Identity()) + id
}

// warnOfShared warns of a sink that has other results.
func warnOfShared(c *check, sink string, w *written) {
	var names []string
	for _, id := range slices.Sorted(maps.Keys(w.others)) {
		if w.by == nil || w.by.id != id { // or else they are its earlier results
			names = append(names, cmp.Or(id, "another program"))
		}
	}
	if len(names) > 0 {
		f := finding.New(finding.SinkShared, "Sink %s has other results too, written by %s, so its consumers get "+
			"several kinds of records. To keep them apart, write to another sink.topic.", sink, words.List(names, mostListed))
		c.warn("sink.topic", f.On(sink).With("sink", sink, "written_by", words.Few(names)))
	}
}
