package records

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/aggrun/aggrun/pipeline/format/registry"
	"github.com/aggrun/aggrun/spec"
)

// rowDecoder fills a batch from the records of one partition. It first gathers, for
// some records, what is needed to decode them: records lie far apart in memory, and a
// processor can wait for several at once. Where possible, it gathers no pointers: while
// the garbage collector works, writing a pointer costs more than decoding a number.
type rowDecoder struct {
	rows    *Buffer
	batch   *stream.Batch
	topic   topicShard
	from    []*kgo.Record   // the batch's records, in offset order
	time    *spec.TimeField // the field that holds event time; nil: the record's timestamp is it
	ownTime bool            // the format has a place for it, and a row without one has the timestamp
	keys    []stream.Column // those that hold the record's key as a string
	headers []stream.Column // those that hold a header
	ctx     context.Context // of the batch: a key may need its schema
	now     time.Time       // when decoding of the batch began

	derivers []*deriver // by source
	deriver  *deriver   // of the batch's source

	join func(t topicShard, names []string) (*decoder, planner.Layout, error)
	err  error // ends the session; nothing is decoded after it

	// layout has the columns that decoder fills. The shard's own layout may have grown since, for
	// another goroutine. Layouts only grow at their ends, so what is here does not change.
	layout planner.Layout

	frames
	usual   int32    // if positive, records with this id before their body need no other decoder
	schema  int32    // stands for the schemas of the gathered records in a batch
	failing *decoder // that of the last value or key, if it cannot be used
	flawed  bool     // the gathered record is only read for where
	cuts    []cut    // for each of the batch's Multi

	unread *kgo.Record // one of the batch with rows of a kind that is not read; nil: there is none

	id      registry.ID   // the writer schema of the gathered records
	decoder *decoder      // the decoder of id; nil: none yet
	n       int           // the number of gathered records
	places  [gathered]int // of the records in from
	times   [gathered]int64
	bodies  [gathered][]byte

	runPlaces [format.MaxRun]int // the place of one record, once for each row of a run (several.go)
}

// gathered is the number of records that are gathered before they are decoded.
const gathered = 128

// begin starts a batch of records.
func (rs *rowDecoder) begin(t topicShard, layout planner.Layout, to *Buffer, id stream.Partition, from []*kgo.Record) {
	rs.rows, rs.batch, rs.topic, rs.from, rs.decoder, rs.n, rs.err = to, to.batch(id, len(from)), t, from, nil, 0, nil
	rs.keys, rs.headers, rs.layout, rs.usual, rs.cuts = rs.keys[:0], rs.headers[:0], layout, 0, nil
	for _, c := range layout.Columns {
		if c.Path == keyPath && rs.deriver.source.Spec.Key == "" {
			rs.keys = append(rs.keys, c)
		} else if stream.IsHeader(c.Path) {
			rs.headers = append(rs.headers, c)
		}
	}
	rs.widen()
}

func (rs *rowDecoder) widen() { rs.rows.widen(rs.batch, &rs.layout) }

// end completes the batch.
func (rs *rowDecoder) end() {
	rs.decode()
	b, last := rs.batch, rs.from[len(rs.from)-1]
	b.Fields = rs.layout.Fields
	b.Quoted = rs.layout.Quoted
	b.Next, b.Epoch = last.Offset+1, last.LeaderEpoch
	if rs.rows.seal(b, rs.from); b.Several {
		b.Part = partsOf(*b, rs.cuts)
	}
	if !rs.rows.SkipDerived {
		rs.deriver.Precompute(b, &rs.rows.precomputed)
	}
}

// drop removes the references to the records.
func (rs *rowDecoder) drop() {
	rs.from, rs.ctx, rs.cuts, rs.unread = nil, nil, nil, nil
	clear(rs.bodies[:])
}

// add gathers the record at a place. Its schema is the current one.
func (rs *rowDecoder) add(place int, at int64, body []byte) {
	i := rs.n
	rs.places[i], rs.times[i], rs.bodies[i] = place, at, body
	if rs.n++; rs.n == gathered {
		rs.decode()
	}
}

// decode makes rows of the gathered records.
func (rs *rowDecoder) decode() {
	most := rs.n // rows at once; after a record whose time is refused, one by one, since those after it are read again
	for i := 0; i < rs.n && rs.err == nil; {
		b, row, end := rs.batch, len(rs.batch.Offsets), min(i+most, rs.n)
		rs.rows.extend(b, row+end-i)
		b.Times = append(b.Times, rs.times[i:end]...)
		n, err := rs.decoder.codec.DecodeRun(rs.bodies[i:end], row, b)
		if good, wrong := rs.complete(row, rs.places[i:i+n]); wrong != nil {
			n, err, most = good, wrong, 1
		}
		b.Times = b.Times[:row+n]
		rs.keep(rs.places[i : i+n])
		switch i += n; {
		case errors.Is(err, format.ErrSeveral): // This comes first, because some formats return it for every record.
			rs.splitOrRefuse(i, err)
			i++
		case errors.Is(err, format.ErrNothing) && rs.nullIsDeletion(rs.bodies[i]):
			rs.batch.Bad = append(rs.batch.Bad, stream.BadRecord{Offset: rs.from[rs.places[i]].Offset, LeftOut: true, Deleted: 1})
			i++
		case errors.Is(err, format.ErrNothing) || errors.Is(err, format.ErrFiltered):
			rs.batch.Bad = append(rs.batch.Bad, stream.BadRecord{Offset: rs.from[rs.places[i]].Offset, LeftOut: true})
			i++
		case err != nil && !rs.joined(err, rs.decoder.tests, rs.from[rs.places[i]], rs.bodies[i]):
			rs.splitOrRefuse(i, err)
			i++
		}
	}
	if rs.n > 0 && rs.err == nil && rs.decoder.watch != nil {
		rs.decoder.watch.check(rs)
	}
	rs.n = 0
}

var errNoTime = errors.New("the value has no time of its own, and the record has no timestamp")

// complete applies source.missing to rows whose values are decoded, and adds keys, headers and derived event times.
// It returns how many rows there are before the first wrong one, and what is wrong with that one.
func (rs *rowDecoder) complete(row int, places []int) (n int, err error) {
	if n = len(places); rs.flawed && n > 0 {
		return 0, errFlawed
	}
	rs.decoder.missing.blank(rs.batch, row, row+n)
	for i := 0; i < n && len(rs.keys) > 0; i++ {
		rs.meta(rs.batch, rs.from[places[i]], row+i)
	}
	for i := 0; i < n && rs.key != nil; i++ {
		if err = rs.readKey(rs.key, rs.key.of.codec, rs.from[places[i]], row+i, rs.batch); err != nil {
			n = i
		}
	}
	for _, k := range rs.checkedKeys {
		for i := 0; i < n && rs.err == nil; i++ {
			rs.readCheckedKey(k, rs.from[places[i]], row+i)
		}
	}
	for i := 0; i < n && len(rs.headers) > 0; i++ {
		if wrong := readHeaders(rs.headers, rs.from[places[i]], row+i, rs.batch); wrong != nil {
			n, err = i, wrong
		}
	}
	for i := 0; i < n && rs.deriver.source.Stamps != planner.Absent; i++ {
		rs.deriver.readStamp(rs.from[places[i]], row+i, rs.batch)
	}
	if rs.ownTime {
		if i := slices.Index(rs.batch.Times[row:row+n], stream.None); i >= 0 {
			n, err = i, errNoTime
		}
	}
	if rs.time != nil && rs.deriver.source.TimeIndex() >= 0 {
		if timed, wrong := rs.deriver.times(rs.batch, row, row+n, rs.decoder.seconds); wrong != nil {
			n, err = timed, wrong
		}
		rs.deriver.KeepTimeSteps(row)
	}
	return n, err
}

// joined reports whether err only says that the record has new fields. They have columns
// now, and the record is read again. Records that where leaves out must not stop the pipeline by
// their many fields, so they leave half of the room to the others.
func (rs *rowDecoder) joined(err error, tests format.Decoder, r *kgo.Record, body []byte) bool {
	found, ok := errors.AsType[format.NewFields](err)
	if !ok || len(rs.layout.Fields)+len(found) > planner.MostJoined/2 && rs.leavesOut(tests, r, body) {
		return false
	}
	had := len(rs.layout.Fields) + len(rs.layout.Quoted)
	if rs.decoder, rs.layout, rs.err = rs.join(rs.topic, found); rs.err != nil {
		return true
	}
	rs.widen()
	return len(rs.layout.Fields)+len(rs.layout.Quoted) > had // If no field has joined, reading the record again would never end.
}

// keep adds the rows of records whose columns are filled.
func (rs *rowDecoder) keep(places []int) {
	b := rs.batch
	for _, place := range places {
		b.Offsets = append(b.Offsets, rs.from[place].Offset)
		b.Schemas = append(b.Schemas, rs.schema)
	}
}

// bad sets a record aside, after it decoded the records before it.
func (rs *rowDecoder) bad(r *kgo.Record, reason string) *stream.BadRecord {
	rs.decode()
	rs.batch.Bad = append(rs.batch.Bad, badRecord(r, reason))
	return &rs.batch.Bad[len(rs.batch.Bad)-1]
}

func badRecord(r *kgo.Record, reason string) stream.BadRecord {
	timestamp, _ := eventTime(r) // It is 0 if the record has no usable one.
	return stream.BadRecord{Offset: r.Offset, Reason: reason, Record: CloneStart(r), Timestamp: timestamp}
}

// furthest limits event time, ms, since windows and grace are added to it.
const furthest = (1 << 62) / 1_000_000

// inMillis reports whether the timestamp probably fits into 64 bits of nanoseconds. One beyond
// the years 1677 to 2262, as from a producer that gives µs as ms, wraps around. The wrapped time
// is a whole number of ms only once in 15,625 times.
func inMillis(r *kgo.Record) bool { return r.Timestamp.UnixNano()%1e6 == 0 }

// eventTime returns the record's timestamp in ns, or why it has none.
func eventTime(r *kgo.Record) (at int64, reason string) {
	switch ns := r.Timestamp.UnixNano(); {
	case ns == -1e6:
		return 0, "the record has no timestamp"
	case ns%1e6 != 0: // not a whole number of ms
		return 0, "the record's timestamp is out of range"
	case ns > furthest*1e6 || ns < -furthest*1e6:
		return 0, fmt.Sprintf("timestamp %d ms is out of range", ns/1e6)
	default:
		return ns, ""
	}
}
