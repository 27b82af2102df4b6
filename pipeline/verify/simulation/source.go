package simulation

import (
	"errors"
	"math"
	"sort"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/state"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// source is the log of one source partition. Everything that will ever be in it is
// written before the schedule begins. As time goes on, more of it becomes visible.
type source struct {
	id      stream.Partition
	born    int64 // when the partition is made
	slow    bool  // a poll brings one or two records only
	entries []entry
	holds   []hold
	trims   []trim

	hadHolds, hadTrims bool // it has replaced a log that had transactions, or that had lost records
}

// entry is one offset.
type entry struct {
	at     int64 // when it is appended
	time   int64 // event time
	stamp  int64 // the record's timestamp, by which offsets are looked up
	a, b   float64
	x      float64 // the value that conditions use
	n      float64 // what identifies it for unique; 0: nothing does
	lostN  float64 // what n was before retention took the record from deduplication (unique.go), or 0
	key    string  // the record key; "" for none
	schema int32
	what   content
	g, h   uint8 // values to group by, as indexes into keys
	q      quantity
	arrays [][]float64 // by arrayNames, with nil for one that is absent; only if script.hasArrays is set

	lettered     bool // under unique, or with readings: it was refused for its time or its schema id
	wasAhead     bool // under unique: it was refused for its time, although its schema id had been learned
	wasUnknown   bool // it was handed to some worker as a bad record, because the registry did not know its schema id
	wasDuplicate bool // under unique: it was a duplicate until retention removed its originals
	decided      bool // with readings: a commit has decided whether it is refused for its schema id (schemas.go)

	dismissal dismissal   // only if script.hasChecks is set
	future    futureCheck // only if script.nearFuture is set
	// filteredBy is set under unique, if a snapshot keeps what where has decided with the tables of that earlier spec.
	filteredBy *script `stored:"-"`
}

// isData reports whether a reader of committed records gets the entry, as a good record or as a bad one.
func (e *entry) isData() bool { return e.what == record || e.what == garbage }

// identity returns what identifies a record for unique, even if deduplication has lost it. It is 0 if nothing does.
func (e *entry) identity() float64 { return max(e.n, e.lostN) }

// hasReadableTime reports whether the time field of a bad record can be read all the same. That is so for half of the
// damaged records, and for none whose schema is unknown.
func (e *entry) hasReadableTime() bool { return e.what == garbage && e.at%2 == 0 }

// content is what a reader of committed records finds at an offset. Stored schedules have these numbers.
type content uint8

const (
	record  content = iota
	garbage         // cannot be decoded
	control         // a transaction's marker
	aborted         // data of an aborted transaction, which the reader filters out
)

// hold is a producer's transaction. While it is open, readers of committed records see
// nothing from its first offset on.
type hold struct{ offset, from, until int64 }

// trim is a step of retention: from a time on, the log begins at a later offset.
type trim struct{ at, offset int64 }

// high returns the end of the log.
func (s *source) high(now int64) int64 {
	return int64(sort.Search(len(s.entries), func(i int) bool { return s.entries[i].at > now }))
}

// stable returns the last stable offset.
func (s *source) stable(now int64) int64 {
	end := s.high(now)
	for _, h := range s.holds {
		if h.from <= now && now < h.until {
			end = min(end, h.offset)
		}
	}
	return end
}

// begin returns the oldest offset that is kept.
func (s *source) begin(now int64) int64 {
	begin := int64(0)
	for _, t := range s.trims {
		if t.at <= now {
			begin = max(begin, t.offset)
		}
	}
	return begin
}

// look answers the look-ups of Plan.Locate for one session, which has its own clock.
type look struct {
	w    *world
	skew int64
	fail bool // the broker does not answer
}

var errLook = errors.New("list offsets: no answer")

func (l look) Bounds(ids []stream.Partition) (map[stream.Partition]checkpoint.Bounds, error) {
	if l.fail {
		return nil, errLook
	}
	m := make(map[stream.Partition]checkpoint.Bounds, len(ids))
	for _, id := range ids {
		s := l.w.source(id)
		m[id] = checkpoint.Bounds{Start: s.begin(l.w.now), End: l.end(s)}
	}
	return m, nil
}

// Load implements state.Loader.
func (l look) Load(wanted []state.Pointer) (map[state.Pointer][][]byte, error) {
	if l.fail {
		return nil, errLook
	}
	return l.w.state.Load(wanted)
}

func (l look) end(s *source) stream.End {
	return stream.End{Stable: s.stable(l.w.now), High: s.high(l.w.now), Asked: l.w.now + l.skew}
}

// AtTime looks at every offset, including markers, as the broker does.
func (l look) AtTime(ids []stream.Partition, t int64) (map[stream.Partition]checkpoint.TimedOffset, error) {
	m := make(map[stream.Partition]checkpoint.TimedOffset, len(ids))
	for _, id := range ids {
		s := l.w.source(id)
		high := s.high(l.w.now)
		found := checkpoint.TimedOffset{Offset: high, Time: stream.None}
		for o := s.begin(l.w.now); o < high; o++ {
			if e := &s.entries[o]; e.stamp >= t {
				found = checkpoint.TimedOffset{Offset: o, Time: e.stamp}
				break
			}
		}
		m[id] = found
	}
	return m, nil
}

func (l look) Newest(ids []stream.Partition) (map[stream.Partition]int64, error) {
	m := make(map[stream.Partition]int64, len(ids))
	for _, id := range ids {
		m[id] = l.w.source(id).newest(l.w.now)
	}
	return m, nil
}

// newest returns the largest timestamp of the records in the log, or none.
func (s *source) newest(now int64) int64 {
	newest := none
	for offset := s.begin(now); offset < s.high(now); offset++ {
		if e := &s.entries[offset]; e.what != control {
			newest = max(newest, e.stamp)
		}
	}
	return newest
}

// Sample implements checkpoint.Sampler. Like a reader of committed records, it finds no markers and no aborted ones.
func (l look) Sample(ranges map[stream.Partition]checkpoint.Range, decodes func(stream.Partition) bool) (map[stream.Partition]checkpoint.Sample, error) {
	samples := map[stream.Partition]checkpoint.Sample{}
	for id, r := range ranges {
		var sample checkpoint.Sample
		for _, e := range l.w.source(id).entries[r.From:max(r.From, r.To)] {
			if e.what == record || e.what == garbage {
				sample.Timestamps = append(sample.Timestamps, e.stamp)
			}
			if e.what == record && decodes(id) && l.w.knows(e.schema) {
				sample.EventTimes = append(sample.EventTimes, e.time)
			}
		}
		samples[id] = sample
	}
	return samples, nil
}

// Retention implements checkpoint.Retainer.
func (l look) Retention(string) int64 { return l.w.script.retentionOfTopics() }

// retentionOfTopics returns the retention.ms of the source topics in ns, or 0 if they keep their records for ever. Records
// may be deleted earlier than that, as they are by size or by hand.
func (s *script) retentionOfTopics() int64 { return max(s.retention, s.snapshots.retention("")) }

// never is a time that does not come.
const never = math.MaxInt64
