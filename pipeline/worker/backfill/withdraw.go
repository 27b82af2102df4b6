package backfill

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format/records"
)

// This file has --withdraw, which writes a tombstone for each leftover: an existing result that the spec no longer
// yields. Package decision decides which results these are, and settle.go collects them.
//
// Say that meter m2 was missing from a lookup table, so that the hour from 12:00 has results for site A and for no
// site. After the table is corrected, the backfill replaces the result of site A, and withdraws the other one.
//
// The tombstones follow all results, in transactions of their own, because only then is it known which windows were
// kept. A backfill that is interrupted in between leaves the leftovers standing, and the next one finds them again. A
// withdrawn result counts as missing, so a backfill that is repeated after its end finds none.

// Check returns an error if the fields of a request contradict each other.
func (r Request) Check() error {
	switch {
	case r.Withdraw && r.Mode != Overwrite:
		return errors.New("--withdraw needs --overwrite, because it removes the results that the new ones supersede")
	case r.Withdraw && r.Lateness != 0:
		return errors.New("--withdraw cannot be used with --max-lateness, because a result whose records came later " +
			"than that would be withdrawn although it is right")
	}
	return nil
}

// refuseWithdrawal returns the reason why the pipeline cannot use --withdraw, or nil.
func (t *task) refuseWithdrawal(ctx context.Context) error {
	if t.Plan.Spec.Window.Spans != nil {
		return stream.Stopf("--withdraw cannot be used with window.from, because a result may be right although that " +
			"topic no longer has the record that declared its span. Run the backfill without --withdraw")
	}
	topics := t.sinks()
	if updates := t.Plan.Spec.Updates; updates.Enabled() {
		for _, sink := range t.sinks() {
			topics = append(topics, updates.TopicOf(sink))
		}
	}
	settings := t.Cluster.Settings(ctx, topics)
	for _, topic := range topics {
		if err := settings[topic].Err; err != nil {
			return err
		}
		if settings[topic].Compacted() {
			return stream.Stopf("--withdraw cannot be used because topic %s is compacted. All windows of a group have "+
				"the same key, so a tombstone for one of them would delete the others too. Run the backfill without "+
				"--withdraw, or set cleanup.policy=delete", topic)
		}
	}
	return nil
}

// Withdrawer writes tombstones in one transaction, with the offsets of a commit that has no records. It is implemented
// by member.Membership.
type Withdrawer interface {
	Withdraw(c *engine.Commit, tombstones []*kgo.Record) (committed bool, err error)
}

// withdrawal has the tombstones of one result. There is one for each partition that has a version of the result, in
// the sink and in the updates topic. They are committed together. A result that has to be kept can have a copy with a
// warning in their place.
type withdrawal struct {
	inSink, inUpdates []*kgo.Record
	// includesUpdates says that the decision withdraws the result from the updates topic. That topic then gets a
	// tombstone even if only the sink has a version of the result.
	includesUpdates bool
}

// tombstoner makes the tombstones of a backfill.
type tombstoner struct {
	marker          marker
	partitionCounts cluster.PartitionCounts // of the sinks and the updates topics
	// ungrouped has the windows, by windowOf, for which the backfill has yielded a result without groups.
	ungrouped map[resultID]bool
}

// tombstoneFor returns the tombstone for a record, which is the given result.
func (t tombstoner) tombstoneFor(record *kgo.Record, r *stream.Result) *kgo.Record {
	tombstone := records.Withdrawal(record, r.Start, r.End)
	mark := provenance{Version: cluster.Version{SpecVersion: t.marker.specVersion}}.header()
	tombstone.Headers = append(tombstone.Headers, mark, t.marker.topicsHeader(r))
	isOfGroup := strings.HasPrefix(r.Key, "[")
	if t.ungrouped[windowOf(r)] && !isOfGroup { // The same result is still there, under another key.
		records.Supersede(tombstone, records.SupersededKey)
	}
	return tombstone
}

// withTombstone adds a tombstone to those of its result in one topic. It replaces one for an earlier version in the
// same partition.
func withTombstone(tombstones []*kgo.Record, next *kgo.Record) []*kgo.Record {
	others := slices.DeleteFunc(tombstones, func(r *kgo.Record) bool {
		return r.Partition == next.Partition && cluster.SharesShard(records.ShardOf(r), records.ShardOf(next))
	})
	return append(others, next)
}

// complete adds what the tombstones of a result lack, once all its versions have been found.
func (t tombstoner) complete(w *withdrawal) {
	// The result may be older than the updates topic, whose consumers may have started from a copy of the sink.
	if w.includesUpdates && len(w.inUpdates) == 0 {
		tombstone := *w.inSink[0]
		tombstone.Topic = t.marker.plan.Spec.Updates.TopicOf(tombstone.Topic)
		tombstone.Partition = -1 // The key decides.
		w.inUpdates = []*kgo.Record{&tombstone}
	}
	w.inSink = t.withHomeTombstones(w.inSink)
	w.inUpdates = t.withHomeTombstones(w.inUpdates)
	label := kgo.RecordHeader{Key: records.HeaderRewrite, Value: []byte(stream.RewritesWindow.String())}
	for _, tombstone := range w.inSink {
		tombstone.Headers = append(slices.Clip(tombstone.Headers), label)
		tombstone.Headers = t.marker.withUpdatesTopic(tombstone.Headers, tombstone.Topic)
	}
}

// withHomeTombstones repeats the tombstones of a result in the present partition of its key, if the key has moved. Only
// there are they in order with the later versions of the result, so those in the former partitions are marked as superseded.
func (t tombstoner) withHomeTombstones(tombstones []*kgo.Record) []*kgo.Record {
	all := slices.Clone(tombstones)
	for _, tombstone := range tombstones {
		home := cluster.HomeOf(tombstone, t.partitionCounts[tombstone.Topic])
		if home < 0 || tombstone.Partition < 0 || tombstone.Partition == home {
			continue
		}
		atHome := *tombstone
		atHome.Partition = home
		atHome.Headers = slices.Clone(tombstone.Headers)
		all = withTombstone(all, &atHome)
		records.Supersede(tombstone, records.SupersededPartition)
	}
	return all
}

// withdrawalsAtOnce is the most results that one transaction withdraws.
const withdrawalsAtOnce = 10_000

// withdraw commits the records of some withdrawals, and counts these in done. emptyCommit has the offsets for that.
func withdraw(to Withdrawer, emptyCommit *engine.Commit, pending []*withdrawal, done *int64) error {
	limit := withdrawalsAtOnce
	for len(pending) > 0 {
		next := pending[:min(limit, len(pending))]
		committed, err := to.Withdraw(emptyCommit, tombstonesOf(next))
		if committed {
			*done += int64(len(next))
			pending = pending[len(next):]
		} else {
			limit = (len(next) + 1) / 2 // The transaction may have been too large for a quota.
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// tombstonesOf returns copies of the tombstones, because a producer changes the records that it is given.
func tombstonesOf(withdrawals []*withdrawal) []*kgo.Record {
	written := records.Written(time.Now().UnixNano())
	var copies []*kgo.Record
	for _, w := range withdrawals {
		for _, tombstone := range slices.Concat(w.inSink, w.inUpdates) {
			copied := *tombstone
			copied.Headers = append(slices.Clip(copied.Headers), written)
			copies = append(copies, &copied)
		}
	}
	return copies
}
