package reset

import (
	"context"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/internal/groupname"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/aggrun/aggrun/pipeline/format/records"
)

// This file keeps the topics that have records of another writer. One such record anywhere is enough, so all are read.
//
// A mirror copies the header that names the pipeline, so the way in which a record was written counts too. Every
// release of aggrun writes results and dead letters in transactions. MirrorMaker, kcat and most other tools do not,
// and a mirror that does has a transactional id of its own.

// readLimit bounds the reading of all topics.
const readLimit = 10 * time.Minute

// contents is what the records of a topic say about one pipeline.
type contents struct {
	named    bool // a record has the pipeline's header, even if it is a copy
	here     bool // brokers know the producer of a record by a transactional id of the pipeline's own groups
	byWorker bool // a record is not from a backfill

	key       string                     // of one result
	schemas   map[int32]bool             // the schema ids of the results
	oldest    int64                      // the end of the earliest window, ns
	newest    int64                      // the end of the latest window, ns
	originals map[stream.Partition]int64 // the lowest source offset of the dead letters
}

func (l *List) checkRecords(ctx context.Context) (err error) {
	if l.checked, err = l.request.Cluster.StableBounds(ctx, namesOf(l.doomedOutputs()), cluster.SinkLimit, l.request.Log); err != nil {
		return err
	}
	l.readTransactionalIDs(ctx)
	for _, last := range []int64{cluster.TailLeast, math.MaxInt64} { // the first round spares reading a stranger's large topic
		if err := l.readLast(ctx, last); err != nil {
			return err
		}
	}
	return nil
}

// readTransactionalIDs ignores errors. Brokers before 3.0 cannot list transactional ids, and they forget an id
// after a week without use anyway, so the other evidence has to be enough without them.
func (l *List) readTransactionalIDs(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	listed, _ := l.request.Admin.ListTransactions(ctx, nil, nil)
	l.transactionalIDs = map[int64]string{}
	for id, transaction := range listed {
		l.transactionalIDs[transaction.ProducerID] = id
	}
}

// doomedOutputs leaves out state topics. Their records name no writer, but their names have the group.
func (l *List) doomedOutputs() []*Item {
	return slices.DeleteFunc(l.doomedTopics(), func(i *Item) bool { return i.Kind == State })
}

// readLast checks and counts the last records of each partition.
func (l *List) readLast(ctx context.Context, n int64) error {
	items := map[string][]*Item{} // pipelines that are reset together may share a topic
	for _, item := range l.doomedOutputs() {
		items[item.Name] = append(items[item.Name], item)
		item.Records = 0
		item.seen = contents{schemas: map[int32]bool{}, oldest: math.MaxInt64, newest: stream.None, originals: map[stream.Partition]int64{}}
	}
	unread := cluster.LastOf(l.checked, func(string) int64 { return n })
	maps.DeleteFunc(unread, func(id stream.Partition, _ checkpoint.Range) bool { return items[id.Topic] == nil })
	failed, err := l.request.Cluster.Read(ctx, readLimit, unread, func(r *kgo.Record) { l.note(items[r.Topic], r) })
	for topic, err := range failed {
		keepAll(items[topic], "its records cannot be checked: %v", err)
	}
	for id := range unread {
		keepAll(items[id.Topic], "its records could not all be checked in %v", readLimit)
	}
	return err
}

// note counts a record for its writer among the owners of a topic, or keeps the topic.
func (l *List) note(owners []*Item, r *kgo.Record) {
	writer := cluster.WriterOf(r)
	i := slices.IndexFunc(owners, func(i *Item) bool { return i.Plan.Spec.Identity() == writer })
	switch {
	case writer == "":
		keepAll(owners, "it contains records from another program")
		return
	case i < 0:
		keepAll(owners, "it contains records from pipeline %q", writer)
		return
	}

	item := owners[i]
	item.seen.named = true
	producer, known := l.transactionalIDs[r.ProducerID]
	switch {
	case !r.Attrs.IsTransactional():
		keepAll(owners, "its records look like copies from a mirror or an archive, because they were not written in a transaction")
	case known && !isOfPipeline(producer, writer):
		keepAll(owners, "its records look like copies from a mirror or an archive, because the transactional id %q wrote them", producer)
	default:
		item.Records++
		item.seen.add(item.Kind, r)
		item.seen.here = item.seen.here || known && l.isOwnProducer(item.Plan, producer)
	}
}

// isOfPipeline reports whether a transactional id belongs to the pipeline with an id, under any --group. Transactional
// ids are the name of a consumer group, a dot, and the name of an instance.
func isOfPipeline(transactionalID, id string) bool {
	return strings.Contains(transactionalID, groupname.Of("", id)+".") || strings.Contains(transactionalID, groupname.OfBackfill("", id)+".")
}

func (l *List) isOwnProducer(p *planner.Plan, transactionalID string) bool {
	return slices.ContainsFunc(l.groupsOf(p), func(group string) bool { return strings.HasPrefix(transactionalID, group+".") })
}

func (c *contents) add(kind Kind, r *kgo.Record) {
	c.byWorker = c.byWorker || records.BackfillMark(r) == nil
	if kind == DeadLetters {
		_, from, offset, _ := records.Origin(r)
		if lowest, met := c.originals[from]; !met || offset < lowest {
			c.originals[from] = offset
		}
		return
	}
	if c.key == "" {
		c.key = string(r.Key)
	}
	if id, _, err := format.Header(r.Value); err == nil {
		c.schemas[id] = true
	}
	if end, isResult := records.WindowEnd(r, cluster.WriterOf(r)); isResult {
		c.oldest = min(c.oldest, end)
		c.newest = max(c.newest, end)
	}
}

func keepAll(items []*Item, format string, args ...any) {
	for _, item := range items {
		item.keep(format, args...)
	}
}
