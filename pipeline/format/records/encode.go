package records

import (
	"context"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/aggrun/aggrun/spec"
)

// Headers of results.
const (
	HeaderPipeline  = "aggrun-pipeline"
	HeaderWindowEnd = "aggrun-window-end" // ms since the epoch
	HeaderShard     = "aggrun-shard"      // only under shard: partition: the source topic and partition, such as orders/3
	// HeaderWarnings has the finding codes that say why a result may not be exact, in alphabetical order and with commas
	// between them. A result without warnings has no such header.
	HeaderWarnings = "aggrun-warnings"
)

// Outgoing holds the records of a commit. The next commit reuses their memory, so they
// are valid until then. kgo no longer uses a record once it has called its promise.
// When a transaction has ended, it has called all of them.
//
// The records of one window share their headers. A caller may append to them, but must not change them in place.
type Outgoing struct {
	All     []*kgo.Record
	records []kgo.Record
	headers []kgo.RecordHeader
	bytes   []byte   // keys, values and headers
	blocks  [][]byte // those that were filled before bytes, then free ones
	filled  int      // how many of blocks are filled
	from    []byte   // the pipeline's name
	now     int64    // ns

	windowHeaders []kgo.RecordHeader // those of the current window, with no spare capacity

	sinkTime spec.SinkTime // It decides whether the results need HeaderMiddle and HeaderTime.
	types    typeWatch
	// largeLists has the lists that this commit has reported as too large.
	largeLists []largeList

	version stream.Result // memory of withStatus

	encoders []format.Encoder // for each run of results of one sink
	sinks    []string         // of the same runs
	runs     int              // how many of these have begun
}

// begin removes the earlier records and makes room for n.
func (o *Outgoing) begin(n int, pipeline string) {
	if cap(o.records) < n {
		n += n / 8 // the next commit may be a little larger
		o.records = make([]kgo.Record, n)
		o.All = make([]*kgo.Record, 0, n)
	}
	o.All, o.bytes, o.from, o.now = o.All[:0], o.bytes[:0], append(o.from[:0], pipeline...), time.Now().UnixNano()
	o.encoders, o.sinks, o.runs, o.filled = o.encoders[:0], o.sinks[:0], 0, 0
	o.headers = o.headers[:0]
}

// Continue removes the records, and prepares for more results of one of the same sinks, in the same schema.
func (o *Outgoing) Continue(results []stream.Result) {
	sink := results[0].Sink
	encoder := o.encoders[slices.Index(o.sinks, sink)]
	o.begin(len(results), string(o.from))
	o.encoders, o.sinks = append(o.encoders, encoder), append(o.sinks, sink)
}

// since returns what was appended to the bytes when there were n.
func (o *Outgoing) since(n int) []byte { return o.bytes[n:len(o.bytes):len(o.bytes)] }

// block is about how many bytes of records lie in one piece. One piece for all would be copied
// whenever it grows, and records would keep each copy in memory.
const block = 256 << 10

// makeRoom goes on to another block if this one is nearly full.
func (o *Outgoing) makeRoom() {
	if len(o.bytes) < block-block/16 {
		return
	}
	if o.filled == len(o.blocks) {
		o.blocks = append(o.blocks, make([]byte, 0, block))
	}
	o.bytes, o.blocks[o.filled] = o.blocks[o.filled][:0], o.bytes
	o.filled++
}

// sameWindow reports whether two results have the same sink and the same headers.
func sameWindow(a, b *stream.Result) bool {
	sameTimes := a.Start == b.Start && a.End == b.End && a.Closes() == b.Closes()
	sameLabels := a.Warnings == b.Warnings && a.Rewrite == b.Rewrite
	return sameTimes && sameLabels && a.Sink == b.Sink && a.Shard == b.Shard
}

// beginWindow makes the headers for r and for the results of the same window that follow it.
func (o *Outgoing) beginWindow(r *stream.Result, encoder format.Encoder) {
	first := len(o.headers)
	o.headers = append(o.headers, kgo.RecordHeader{Key: HeaderPipeline, Value: o.from})
	at := len(o.bytes)
	o.bytes = strconv.AppendInt(o.bytes, r.Closes()/1e6, 10)
	o.headers = append(o.headers, kgo.RecordHeader{Key: HeaderWindowEnd, Value: o.since(at)})
	if r.Shard != "" {
		at = len(o.bytes)
		o.bytes = append(o.bytes, r.Shard...)
		o.headers = append(o.headers, kgo.RecordHeader{Key: HeaderShard, Value: o.since(at)})
	}
	if o.sinkTime == spec.SinkTimeStart || o.sinkTime == spec.SinkTimeEnd {
		at = len(o.bytes)
		o.bytes = strconv.AppendInt(o.bytes, windowMiddle(r), 10)
		o.headers = append(o.headers, kgo.RecordHeader{Key: HeaderMiddle, Value: o.since(at)})
	}
	if o.sinkTime == spec.SinkTimeEnd {
		at = len(o.bytes)
		o.bytes = append(o.bytes, spec.SinkTimeEnd...)
		o.headers = append(o.headers, kgo.RecordHeader{Key: HeaderTime, Value: o.since(at)})
	}
	if r.Warnings != 0 {
		at = len(o.bytes)
		o.bytes = append(o.bytes, r.Warnings.String()...)
		o.headers = append(o.headers, kgo.RecordHeader{Key: HeaderWarnings, Value: o.since(at)})
	}
	if r.Rewrite != stream.Unlabelled {
		at = len(o.bytes)
		o.bytes = append(o.bytes, r.Rewrite.String()...)
		o.headers = append(o.headers, kgo.RecordHeader{Key: HeaderRewrite, Value: o.since(at)})
	}
	if r.Status != 0 {
		o.headers = append(o.headers, Written(o.now))
	}
	o.headers = appendGroupNames(o.headers, encoder)
	o.windowHeaders = slices.Clip(o.headers[first:])
}

// add appends the record of a result of the current window.
func (o *Outgoing) add(r *stream.Result, encoder format.Encoder) {
	o.makeRoom()
	record := &o.records[len(o.All)]
	*record = kgo.Record{} // Filling the record in place is faster than copying a complete one.
	record.Topic = r.Sink
	record.Headers = o.windowHeaders
	record.Timestamp = time.Unix(0, o.stamp(r))
	at := len(o.bytes)
	o.bytes = append(o.bytes, r.Key...)
	record.Key = o.since(at)
	at = len(o.bytes)
	o.bytes = encoder.Append(o.bytes, o.withStatus(r))
	record.Value = o.since(at)
	o.markVersion(record, r)
	o.All = append(o.All, record)
}

// farthest is how far ahead of the clock the timestamp of a result may be. Brokers refuse an hour.
const farthest = 30 * time.Minute

// stamp returns the timestamp of a result: the middle of its window. If a long window is written early,
// the middle may be too far ahead. Then it is an earlier time in the window.
func (o *Outgoing) stamp(r *stream.Result) int64 {
	return max(r.Start, min(windowMiddle(r), o.now+int64(farthest)))
}

// Encode makes the records of a commit's results, after their schemas are registered.
// It keeps nothing of the results.
func (s *Serde) Encode(ctx context.Context, results []stream.Result, into *Outgoing) error {
	if err := s.Prepare(ctx, results, into); err != nil {
		return err
	}
	s.EncodeThrough(results, into)
	return nil
}

// Prepare is the first half of Encode, and the only one that can fail: it registers the schemas of
// a commit's results. It looks at their sinks, and at the types of the aggregates that have values.
func (s *Serde) Prepare(ctx context.Context, results []stream.Result, into *Outgoing) error {
	into.begin(len(results), s.plan.Spec.Identity())
	into.sinkTime = s.plan.Spec.Sink.Time
	into.types.sink = ""
	into.largeLists = nil
	for len(results) > 0 {
		sh, n := s.sinkShard(results[0].Sink), 1
		for n < len(results) && results[n].Sink == results[0].Sink {
			n++
		}
		s.learnTypes(sh, results[:n])
		s.learnKept(results[:n])
		encoder, err := s.encoding(ctx, sh, results[0].Sink)
		if err != nil {
			return err
		}
		into.encoders, into.sinks, results = append(into.encoders, encoder), append(into.sinks, results[0].Sink), results[n:]
	}
	return nil
}

// EncodeThrough is the second half of Encode. It takes the first of the prepared results, and makes
// the records that these do not have yet.
func (s *Serde) EncodeThrough(first []stream.Result, into *Outgoing) {
	hasTypes := len(s.plan.Spec.Sink.Types) > 0
	for i := len(into.All); i < len(first); i++ {
		r := &first[i]
		if i == 0 || r.Sink != first[i-1].Sink {
			into.runs++
			s.warnOfRounded(s.sinkShard(r.Sink), r)
		}
		encoder := into.encoders[into.runs-1]
		if i == 0 || !sameWindow(r, &first[i-1]) {
			into.beginWindow(r, encoder)
		}
		into.add(r, encoder)
		if hasTypes {
			s.watchTypes(&into.types, r)
		}
		if r.Warnings.Has(stream.ValuesUnfit) {
			s.reportLargeLists(into, r)
			s.reportLargeArrays(into, r)
		}
	}
}

func (s *Serde) sinkShard(sink string) *shard {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.bySink[sink]
}

// WindowEnd returns the window end of a result, ns, and whether the pipeline with this id wrote it.
func WindowEnd(r *kgo.Record, id string) (end int64, ours bool) {
	var writer, text []byte
	for _, h := range r.Headers {
		switch h.Key {
		case HeaderPipeline:
			writer = h.Value
		case HeaderWindowEnd:
			text = h.Value
		}
	}
	if text == nil { // A backfill asks this of every source record, and a failed parse allocates.
		return 0, false
	}
	ms, err := strconv.ParseInt(string(text), 10, 64)
	return ms * 1e6, string(writer) == id && err == nil
}

// ShardOf returns the source partition that a result names as its shard, such as orders/3, or "".
func ShardOf(r *kgo.Record) string {
	for _, h := range r.Headers {
		if h.Key == HeaderShard {
			return string(h.Value)
		}
	}
	return ""
}

// windowMiddle returns the middle of a result's window, in ns since the epoch.
func windowMiddle(r *stream.Result) int64 { return r.Start + (r.End-r.Start)/2 }

// WarningsOf returns the codes in the HeaderWarnings of a result, or nil if it has none.
func WarningsOf(r *kgo.Record) []string {
	codes := headerOf(r, HeaderWarnings)
	if len(codes) == 0 {
		return nil
	}
	return strings.Split(string(codes), ",")
}
