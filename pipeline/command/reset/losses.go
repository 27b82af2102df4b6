package reset

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// This file finds the results that the next run cannot compute again.
//
// For example, a sink has the hours from 00:00 to 12:00, and retention has removed the source's records up to 04:30.
// The next run skips the windows that end by 05:00, so deleting the sink loses five hours for good.
//
// The answer only leads to a warning. So a question that cannot be answered, for lack of a permission or a registry,
// does not stop the reset either: the warning then says that the answer is not known.

// lossLimit bounds the time that the questions about all sources may take.
const lossLimit = time.Minute

// everything is later than the end of any window.
const everything = math.MaxInt64

// loss is what cannot be made again after a topic is deleted.
type loss struct {
	why     string // "" if nothing is lost
	through int64  // of a sink: the results of the windows that end by this time are lost, ns
	unknown error  // why it cannot be told what is lost
}

func (l *List) findLosses(ctx context.Context) error {
	limited, cancel := context.WithTimeout(ctx, lossLimit)
	defer cancel()
	sources := map[*planner.Plan]map[string][]string{}
	commits := map[*planner.Plan]map[string][]checkpoint.Committed{}
	for _, p := range l.request.Plans {
		sources[p] = l.sourcesByOutput(p)
		commits[p] = l.commitsByTopic(p)
	}
	items := l.where(func(i *Item) bool { return i.Kept == "" && i.Records > 0 && i.Kind != Updates })
	cluster.Each(items, func(item *Item) {
		var err error
		if item.Kind == DeadLetters {
			item.loss, err = l.lossOfLetters(limited, item)
		} else {
			item.loss, err = l.lossOfSink(limited, item, sources[item.Plan][item.Name])
			item.otherBasisThrough = otherBasisThrough(item, sources[item.Plan][item.Name], commits[item.Plan])
		}
		if err != nil {
			item.loss = loss{unknown: err}
		}
	})

	// A later stage also loses what it computed from results that an earlier stage loses. Each round goes one stage further.
	sinks := slices.DeleteFunc(items, func(i *Item) bool { return i.Kind != Sink })
	for range l.request.Plans[1:] {
		for _, later := range sinks {
			for _, earlier := range sinks {
				if earlier.losesResults() && slices.Contains(sources[later.Plan][later.Name], earlier.Name) {
					later.inheritLoss(earlier)
				}
			}
		}
	}
	return ctx.Err()
}

func (i *Item) losesResults() bool {
	return i.Kind == Sink && i.loss.why != "" && i.loss.through >= i.seen.oldest
}

func (i *Item) inheritLoss(earlier *Item) {
	windows := i.Plan.SizeOf(i.Name).Windows
	through := windows.EndOfLastStartedBefore(min(earlier.loss.through, earlier.seen.newest))
	if i.loss.why == "" || through > i.loss.through {
		i.loss = loss{why: "they come from results in " + earlier.Name + " that are lost too", through: through}
	}
}

func (l *List) lossOfSink(ctx context.Context, item *Item, sources []string) (loss, error) {
	missing, errs := l.request.Cluster.Missing(ctx, sources)
	for _, err := range errs {
		return loss{}, err
	}
	if len(missing) == len(sources) {
		return loss{why: "the source topics no longer exist or were removed from the spec", through: everything}, nil
	}
	if len(missing) > 0 {
		gone := words.List(slices.Sorted(maps.Keys(missing)), 3)
		return loss{}, fmt.Errorf("some of its source topics do not exist, and may have had records: %s", gone)
	}
	if err := l.checkSpans(ctx, item.Plan); err != nil {
		return loss{}, err
	}

	l.request.Cluster.Settings(ctx, sources) // Bounds then knows which topics are compacted
	ids, err := l.request.Cluster.Partitions(ctx, sources)
	if err != nil {
		return loss{}, err
	}
	logs := l.request.Cluster.Logs(ctx, cluster.NewClock())
	bounds, err := logs.Bounds(ids)
	if err != nil {
		return loss{}, err
	}
	if !isTruncated(bounds) {
		begin, err := l.beginOf(item, logs, bounds)
		return loss{why: "the source topics have no records that old, so they were probably deleted and recreated", through: begin}, err
	}

	var log checkpoint.Log = logs
	if hasTimeField(item.Plan) {
		if log, err = l.sampler(item.Plan, logs); err != nil {
			return loss{}, err
		}
	}
	// The next run has no checkpoints, so they cannot show that a window is complete.
	size := item.Plan.SizeOf(item.Name)
	history, err := size.History(ids, 0, nil, nil, bounds, log)
	through := max(history.IncompleteThrough, l.purgedThrough(item, bounds))
	return loss{why: "retention or compaction has removed source records that they may need", through: through}, err
}

// purgedThrough returns the end of the last window of a sink with records from a partition that is empty now, or None.
// If the partition was purged before its retention had passed, only its checkpoint knows how recent they were. The
// next run then takes these windows for complete, and writes them from the other partitions alone.
func (l *List) purgedThrough(item *Item, bounds map[stream.Partition]checkpoint.Bounds) int64 {
	commits := l.commits[l.groupsOf(item.Plan)[0]]
	windows := item.Plan.SizeOf(item.Name).Windows
	through := int64(stream.None)
	for id, b := range bounds {
		k, err := checkpoint.DecodeCheckpoint(commits[id].Metadata, commits[id].Offset)
		if err == nil && b.Emptied() && k.Largest != stream.None {
			through = max(through, windows.LastEnd(windows.Pane(k.Largest)))
		}
	}
	return through
}

// commitsByTopic returns the commits of a pipeline's consumer group for each source topic.
func (l *List) commitsByTopic(p *planner.Plan) map[string][]checkpoint.Committed {
	byTopic := map[string][]checkpoint.Committed{}
	for id, commit := range l.commits[l.groupsOf(p)[0]] {
		byTopic[id.Topic] = append(byTopic[id.Topic], commit)
	}
	return byTopic
}

// otherBasisThrough returns the time up to which the windows of a sink were written from other topics or with other
// settings than the pipeline has now, or None. If a shared sink has lost one of its topics, the logs of the others do not
// show that, but their checkpoints do. A checkpoint does not say which of the two has changed.
func otherBasisThrough(item *Item, sources []string, commitsByTopic map[string][]checkpoint.Committed) int64 {
	through := int64(stream.None)
	topicsThen := 0
	topicsNow := checkpoint.CommittedTopics{}
	for _, topic := range sources {
		for _, commit := range commitsByTopic[topic] {
			k, err := checkpoint.DecodeCheckpoint(commit.Metadata, commit.Offset)
			if err != nil {
				continue
			}
			through = max(through, k.Basis().Since, k.EditedThrough())
			topicsThen = max(topicsThen, k.Basis().Topics)
			topicsNow[topic] = true
		}
	}
	if topicsNow.HasLostOne(topicsThen) { // No worker has run since a topic has left.
		return item.seen.newest
	}
	if through == stream.None {
		return through
	}
	windows := item.Plan.SizeOf(item.Name).Windows
	return min(windows.EndOfLastStartedBefore(through), item.seen.newest)
}

// mayLoseMore reports whether a sink has results with another basis that its loss does not cover.
func (i *Item) mayLoseMore() bool {
	isCovered := i.loss.unknown != nil || i.losesResults() && i.loss.through >= i.otherBasisThrough
	return i.Kind == Sink && i.Records > 0 && i.otherBasisThrough >= i.seen.oldest && !isCovered
}

func isTruncated(bounds map[stream.Partition]checkpoint.Bounds) bool {
	for _, b := range bounds {
		if b.Start > 0 {
			return true
		}
	}
	return false
}

func hasTimeField(p *planner.Plan) bool {
	return slices.ContainsFunc(p.Spec.Sources, func(s spec.Source) bool { return s.Time != nil })
}

func (l *List) sampler(p *planner.Plan, logs cluster.Logs) (cluster.Sampler, error) {
	schemas, err := l.request.Schemas(p)
	if err != nil {
		return cluster.Sampler{}, fmt.Errorf("the event times of its source records cannot be read: %w", err)
	}
	return logs.Decoding(schemas.Trial), nil
}

// beginOf estimates the earliest event time in logs that have lost no record, ns. Results of earlier windows must come
// from an earlier topic of the same name. It returns None if the logs are known to begin before the results.
func (l *List) beginOf(item *Item, logs cluster.Logs, bounds map[stream.Partition]checkpoint.Bounds) (int64, error) {
	const sampled = 1000 // offsets of each partition, since its first record need not be the oldest
	heads := map[stream.Partition]checkpoint.Range{}
	for id, b := range bounds {
		if b.End.Stable > 0 {
			heads[id] = checkpoint.Range{To: min(b.End.Stable, sampled)}
		}
	}
	if len(heads) == 0 {
		return everything, nil
	}
	if !hasTimeField(item.Plan) { // usually the first timestamps settle it, without reading records
		first, err := logs.First(slices.Collect(maps.Keys(heads)))
		if err != nil {
			return stream.None, err
		}
		for _, record := range first {
			if record.Time < item.seen.oldest {
				return stream.None, nil
			}
		}
	}

	sampler, err := l.sampler(item.Plan, logs)
	if err != nil {
		return stream.None, err
	}
	times, err := sampler.EventTimes(heads)
	if err != nil {
		return stream.None, err
	}
	all := slices.Concat(slices.Collect(maps.Values(times))...)
	if len(all) == 0 {
		return stream.None, errors.New("the first records of its source topics cannot be read with this spec")
	}
	begin := slices.Min(all)
	if size := item.Plan.SizeOf(item.Name); size.Spec.Window.Kind() == spec.KindClock {
		begin = size.Pane(begin) // so that the warning names the end of a window
	}
	return begin, nil
}

// checkSpans returns an error if the topic that declares a pipeline's windows has lost some of them.
func (l *List) checkSpans(ctx context.Context, p *planner.Plan) error {
	if p.Spec.Window.Spans == nil {
		return nil
	}
	topics := p.Spec.Window.Spans.From.Topics
	bounds, err := l.request.Cluster.Bounds(ctx, topics)
	if err == nil && isTruncated(bounds) {
		return fmt.Errorf("retention has removed records of %s, which declares its windows", words.List(topics, 3))
	}
	return err
}

// lossOfLetters finds out whether a dead letter is the only copy of a record.
func (l *List) lossOfLetters(ctx context.Context, item *Item) (loss, error) {
	topics := cluster.TopicsOf(slices.Collect(maps.Keys(item.seen.originals)))
	topics = slices.DeleteFunc(topics, func(topic string) bool { return !l.topics.Has(topic) })
	bounds, err := l.request.Cluster.Bounds(ctx, topics)
	if err != nil {
		return loss{}, err
	}
	for id, offset := range item.seen.originals {
		if b := bounds[id]; offset < b.Start || offset >= b.End.High {
			return loss{why: "their originals are no longer in the source topics"}, nil
		}
	}
	return loss{}, nil
}
