package member

import (
	"errors"
	"time"

	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/format/records"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file writes the tombstones with which a backfill withdraws results. They use the transactional id of the
// backfill's results, so a later backfill fences them too.

// Withdraw writes tombstones in one transaction, together with the offsets of c, which must have no records of its own.
// The outcomes are those of Commit, except that a change of the assignment is an error, because nobody polls any more.
func (m *Membership) Withdraw(c *engine.Commit, tombstones []*kgo.Record) (committed bool, err error) {
	if m.assignmentChangedSince(c) {
		return false, errAssignmentChanged
	}
	committed, err = m.transact(c, &outbox{commit: c, encoded: &records.Outgoing{}, tombstones: tombstones})
	timeoutGrew := m.overrun.ended(committed, time.Now())
	if timeoutGrew && err == nil {
		err = errOverrun
	}
	if errors.As(err, new(*engine.Refused)) {
		return false, cluster.StopFor(err, "results cannot be withdrawn: %v", err)
	}
	return committed, err
}

// backfillPartitioner places results by their keys, as kgo does by default. A tombstone goes to the partition that it
// names, unless that is negative. That is where its result is, even if the topic has got more partitions since.
func backfillPartitioner() kgo.Partitioner {
	return kgo.BasicConsistentPartitioner(func(topic string) func(*kgo.Record, int) int {
		byKey := kgo.StickyKeyPartitioner(nil).ForTopic(topic)
		return func(r *kgo.Record, partitions int) int {
			if records.IsWithdrawal(r) && r.Partition >= 0 {
				return int(r.Partition)
			}
			return byKey.Partition(r, partitions)
		}
	})
}
