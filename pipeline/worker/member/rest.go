package member

import (
	"errors"
	"fmt"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file lets a partition rest if its broker cannot read the log, for example because the header of a batch is damaged.
// Joining the group again would not help, and would hold up all other shards. The error may also pass, so the partition is
// fetched again and again. It does not count as idle meanwhile, because its end is beyond what the worker has applied.

const (
	restLength = time.Second
	// lastingFailures is the number of consecutive failed fetches at which the error is reported.
	lastingFailures = 10
	// recoveredAfter is the pause after which failures no longer count as consecutive. kgo does not report an empty fetch.
	recoveredAfter = time.Minute
)

// isOfUnreadableLog reports whether a broker has failed to read the log of one partition.
func isOfUnreadableLog(fetchErr kgo.FetchError) bool {
	return fetchErr.Partition >= 0 && (errors.Is(fetchErr.Err, kerr.CorruptMessage) || errors.Is(fetchErr.Err, kerr.UnknownServerError))
}

// rest pauses a partition for a moment, and reports its error if that lasts.
func (r *reader) rest(id stream.Partition, cur *cursor, cause error) {
	if time.Since(cur.failedAt) > recoveredAfter {
		cur.failures = 0
	}
	cur.failedAt = time.Now()
	cur.failures++
	if cur.failures >= lastingFailures {
		f := finding.Problem(finding.TopicsUnusable, "Topic %s, partition %d cannot be fetched at offset %d: %s",
			id.Topic, id.ID, cur.nextOffset, words.Stop(cause.Error()))
		cur.problem = new(f.Titled("A broker cannot read a partition").On(id.Topic).In(fmt.Sprint("partition ", id.ID)).
			Do("Look for the cause in the broker's log. If a batch is damaged, make a replica with an intact copy the leader. " +
				"The partition then continues by itself, and other shards are not held up."))
		r.Problems.Observe(*cur.problem)
	}

	cur.rests = true
	r.client.PauseFetchPartitions(cluster.ByTopic([]stream.Partition{id}))
	r.spawn(func() {
		_ = cluster.Pause(r.ctx, restLength)
		r.send(change{kind: endRest, id: id})
	})
}

// noteRecovery ends the problem of a partition that has brought records again.
func (r *reader) noteRecovery(cur *cursor) {
	if cur.problem != nil {
		r.Problems.ClearObserved(*cur.problem)
	}
	cur.problem = nil
	cur.failures = 0
}

// endRests lets the client fetch some partitions again.
func (r *reader) endRests(ids []stream.Partition) {
	for _, id := range ids {
		if cur := r.cursors[id]; cur != nil {
			cur.rests = false
		}
	}
	r.resumeFetching(ids)
}
