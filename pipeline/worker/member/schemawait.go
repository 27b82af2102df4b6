package member

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/aggrun/aggrun/internal/inquiry"
	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file lets one partition wait for a writer schema while its reader goes on with the others. A registry gets 10 s
// to learn an id, and any time to recover from an outage, so lookups run in goroutines of their own. For example:
//
//  1. A fetch brings the offsets 100 to 199 of a partition, and the record at 150 has a new schema id.
//  2. The reader waits a moment for the lookup, which is usually enough. Otherwise it decodes only 100 to 149.
//  3. The reader drops the other records and pauses the partition. It tells the worker that offset 150 is withheld, so
//     that the partition does not count as idle, and its shard closes no window that these records may belong to.
//  4. When the lookup has ended, the partition is fetched again from 150, and the decoder gets the lookup's answer.
//
// Nothing from offset 150 on has reached the worker, so whoever has the partition after a rebalance or a restart reads
// these records as it would any others.

const (
	// lookupWait is how long a reader waits for all the lookups of one poll together.
	lookupWait = 250 * time.Millisecond
	// checkLookupEvery is how often a paused partition looks for its answer. Fetching the partition again discards what
	// the client has fetched of the others too, so that must not happen all the time.
	checkLookupEvery = time.Second
)

// errNoAnswerYet makes the decoder give up its batch.
var errNoAnswerYet = errors.New("the registry has not answered yet")

// lookup is a question for a writer schema. answer and err may be read once done is closed.
type lookup struct {
	question inquiry.Lookup
	done     chan struct{}
	answer   any
	err      error
}

// decodingContext returns the context in which the records of a cursor are decoded. A backfill and a run under
// --until-end are finished only when all their topics are, so their readers simply wait for the registry.
func (r *reader) decodingContext(cur *cursor) context.Context {
	if r.endsByItself() {
		return r.ctx
	}
	return inquiry.WithDelegate(r.ctx, func(question inquiry.Lookup, ask inquiry.Ask) (any, error) {
		if !cur.lacksAnswer {
			cur.lookup = r.findLookup(cur, question, ask)
			cur.lacksAnswer = !r.awaitBriefly(cur.lookup)
		}
		if cur.lacksAnswer {
			return nil, errNoAnswerYet
		}
		return cur.lookup.answer, cur.lookup.err
	})
}

// findLookup returns the cursor's own lookup if it has this question, or else one that is under way, even if the cursor
// that began it is gone, or else a new one.
func (r *reader) findLookup(cur *cursor, question inquiry.Lookup, ask inquiry.Ask) *lookup {
	if cur.lookup != nil && cur.lookup.question == question {
		return cur.lookup
	}
	r.lookups = slices.DeleteFunc(r.lookups, (*lookup).isDone)
	for _, l := range r.lookups {
		if l.question == question {
			return l
		}
	}
	l := &lookup{question: question, done: make(chan struct{})}
	r.lookups = append(r.lookups, l)
	r.spawn(func() {
		l.answer, l.err = ask(r.ctx)
		close(l.done)
	})
	return l
}

func (l *lookup) isDone() bool {
	select {
	case <-l.done:
		return true
	default:
		return false
	}
}

// awaitBriefly waits for a lookup for what the current poll has left of lookupWait, and reports whether it has ended.
func (r *reader) awaitBriefly(l *lookup) bool {
	began := time.Now()
	select {
	case <-l.done:
	case <-time.After(lookupWait - r.waitedForLookups):
	}
	r.waitedForLookups += time.Since(began)
	return l.isDone()
}

// withhold pauses a partition until its cursor's lookup has ended. first is the record that needs the answer.
func (r *reader) withhold(id stream.Partition, cur *cursor, first *kgo.Record) {
	cur.withheld = true
	cur.nextOffset = first.Offset
	cur.began = false
	r.client.PauseFetchPartitions(cluster.ByTopic([]stream.Partition{id}))

	l := cur.lookup
	r.spawn(func() {
		r.awaitLookup(id.Topic, l)
		r.send(change{kind: releaseWithheld, id: id, lookup: l})
	})
}

// awaitLookup waits until a lookup or the membership has ended, and meanwhile reports that a topic waits. It raises the
// problem again and again, because another partition of the topic clears it when its own wait ends.
func (m *Membership) awaitLookup(topic string, l *lookup) {
	f := finding.Problem(finding.SchemaUnusable, "Topic %s is waiting for the %s registry to provide schema id %s. "+
		"Other topics continue, unless they share its sink.", topic, l.question.Registry, l.question.ID).
		Titled("A topic is waiting for a schema").On(topic).With("schema", l.question.ID.String()).
		Do("Check that the producer uses the same registry. If the id stays unknown, its records are bad.")
	f.Severity = finding.Warning
	for cluster.Pause(m.ctx, checkLookupEvery) == nil {
		if l.isDone() {
			m.Problems.Clear(f.Code, topic)
			return
		}
		m.Problems.Raise(f)
	}
	m.Problems.AbandonTopic(f.Code, topic) // The next membership has to find it again.
}
