package published

import (
	"context"
	"log/slog"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format/records"
)

// This file reads the sinks and their updates topics.

// Read reads the topics up to their present ends, once the transactions that are open in them have ended.
func (all *Results) Read(ctx context.Context) error { return all.ReadTo(ctx, nil) }

// ReadTo is like Read, but stops before the given offsets, unless limits is nil. It continues where the last call ended.
func (all *Results) ReadTo(ctx context.Context, limits map[stream.Partition]int64) error {
	fromTimes := map[string]int64{}
	for topic, sink := range all.sinkOf {
		fromTimes[topic] = all.Periods[sink].From
	}
	unread, bounds, err := cluster.OffsetsOfResults(ctx, all.Cluster, fromTimes, 0, slog.New(slog.DiscardHandler))
	if err != nil {
		return err
	}
	for id, log := range bounds {
		all.partitionCounts.Add(id)
		wanted := unread[id]
		if wanted.To-wanted.From < log.End.Stable-log.Start {
			all.hasEarlier[id.Topic] = true
		}
	}
	for id, offsets := range unread {
		whole, hasBegun := all.Offsets[id]
		if hasBegun {
			offsets.From = max(offsets.From, whole.To)
		} else {
			whole.From = offsets.From
		}
		if limits != nil {
			offsets.To = min(offsets.To, limits[id])
		}
		if offsets.From >= offsets.To {
			delete(unread, id)
			continue
		}
		unread[id] = offsets
		all.Offsets[id] = checkpoint.Range{From: whole.From, To: offsets.To}
	}
	// The sinks come first, because only their records show who the former writers are.
	inUpdates := maps.Clone(unread)
	maps.DeleteFunc(unread, func(id stream.Partition, _ checkpoint.Range) bool { return all.sinkOf[id.Topic] != id.Topic })
	maps.DeleteFunc(inUpdates, func(id stream.Partition, _ checkpoint.Range) bool { return all.sinkOf[id.Topic] == id.Topic })
	note := func(r *kgo.Record) error { return all.note(ctx, r) }
	if err := cluster.ReadAll(ctx, all.Cluster, unread, all.Progress, note); err != nil {
		return err
	}
	return cluster.ReadAll(ctx, all.Cluster, inUpdates, all.Progress, note)
}

// note stores a record if it is, so far, the last version of a wanted result from its shard in its topic.
func (all *Results) note(ctx context.Context, r *kgo.Record) error {
	id, isWanted, err := all.identify(ctx, r)
	if err != nil || !isWanted {
		return err
	}
	all.LastOffsets[stream.Partition{Topic: r.Topic, ID: r.Partition}] = r.Offset
	if first, isKnown := all.FirstCloses[id.Sink]; !isKnown || id.Closes*1e6 < first {
		all.FirstCloses[id.Sink] = id.Closes * 1e6
	}
	key := id.compact()
	at := all.places[key]
	place := &at.inUpdates
	if r.Topic == id.Sink {
		place = &at.inSink
	}
	list, err := all.load(*place)
	if err != nil {
		return err
	}
	i := 0
	if len(list) > 0 { // Most results have only one version, whose headers need not be read.
		last := all.versionsOf(list)
		i = last.Add(all.versionOf(r))
	}
	if i < 0 {
		return nil
	}
	*place, err = all.store(slices.Replace(list, i, min(i+1, len(list)), r))
	all.places[key] = at
	return err
}

// identify returns which result a record is a version of. Partial results and those of other windows are not wanted.
func (all *Results) identify(ctx context.Context, r *kgo.Record) (id identity, isWanted bool, err error) {
	sink := all.sinkOf[r.Topic]
	isPartial := r.Topic != sink && records.Digest(r) == 0
	if (isPartial || len(r.Value) == 0) && !records.IsWithdrawal(r) {
		return id, false, nil
	}
	id = identity{ResultID: cluster.ResultIDOf(r)}
	id.Sink = sink
	writer := cluster.WriterOf(r)
	if !IsRewrite(r) {
		of := sinkWriter{sink, writer}
		all.activity[of] = all.activity[of].With(engine.Gap{From: id.Closes, To: id.Closes})
	}
	if period := all.Periods[sink]; id.Closes < period.From/1e6 || id.Closes > period.To/1e6 {
		return id, false, nil
	}
	if writer == all.Plan.Spec.Identity() {
		return id, true, nil
	}
	if all.Judge != nil && r.Topic == sink && len(r.Value) > 0 {
		end, err := all.Judge(ctx, r)
		if err != nil {
			return id, false, err
		}
		all.isFormer[writer] = end != stream.None
	}
	id.foreign = writer
	if all.isFormer[writer] {
		id.foreign = formerWriter
	}
	return id, id.foreign != "", nil
}
