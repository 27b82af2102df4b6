package months

import (
	"math"
	"slices"
	"sort"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file has the source topics, and the meters that write to them.

const (
	second = int64(1e9)
	hour   = 3600 * second
	day    = 24 * hour

	firstTopic, secondTopic = "a", "b"

	// meters is how many write regularly: the last one to the second topic. Visitors have the numbers from here on.
	meters = 4
)

// record has whole numbers, so that sums are exact in any order.
type record struct {
	id          int   // what unique goes by
	arrived     int64 // when it was written
	measured    int64 // its time field, which is when it arrived unless it is late
	at          int64 // its event time under the version that was started last: measured or stamp
	stamp       int64 // Kafka's timestamp, which is its time field plus the schedule's skew unless it is an outlier
	partition   stream.Partition
	meter, kind int
	v, w        float64
	reading     float64 // of the meter's counter, or NaN; only records of kind 0 have one
	previous    *record // the reading before it

	read, gone bool     // an offset after it was committed; it was removed
	unread     [2]bool  // by size: it was gone when a start needed it for an open window
	counted    [2]share // by size: whether the last written window with its time has it
	warned     [2]bool  // it is bad, and its window was written with that warning
	owed       int64    // since when the pipeline has to count it: the spec has had its topic; 0: never

	original  *record // the record that it repeats, or nil
	repeated  bool    // it is the original of another record
	forgotten bool    // it was gone at a start that had no snapshot of what unique remembers
	// isUntraceable says that such a start had no commit either, or found a log that begins with an older record.
	isUntraceable bool

	isMissingFromMirror bool // the source is now a mirror that begins at offset 0, and has never had the record
	isHiddenByMirror    bool // a start without commits has found nothing that gives that mirror away
	wasOwedAtFailover   bool // the pipeline had to count the record when it moved to that mirror

	rowless rowless // A record without rows is in no result, but its timestamp can mislead a search.
}

func (r *record) isLate() bool { return r.measured < r.arrived }

// eventTime returns the time of a record under a version with or without a time field.
func (r *record) eventTime(timed bool) int64 {
	if timed {
		return r.measured
	}
	return r.stamp
}

func (r *record) field(name string) float64 {
	switch name {
	case "at":
		return float64(r.measured / second)
	case "id":
		return float64(r.id)
	case "m", "$key":
		return float64(r.meter)
	case "g":
		return float64(r.meter % 2)
	case "k":
		return float64(r.kind)
	case "v":
		return r.v
	case "w":
		return r.w
	case "c":
		return r.reading
	case "d":
		return 3 * r.reading
	}
	panic("no field " + name)
}

type meter struct {
	partition stream.Partition
	last      *record // reading
	silent    int64   // until when
	restarts  bool    // its counter starts over with the next reading
}

// log is a partition. It remembers the records that were removed.
type log struct {
	records []*record
	start   int64
}

// source is both topics. It is a checkpoint.Log.
type source struct {
	now     int64
	logs    map[stream.Partition]*log
	ids     []stream.Partition
	meters  [meters]meter
	records []*record // in the order of event time, without those in rowless
	rowless []*record // in the order of arrival
	clocks  dice      // decide on outliers
	timed   bool      // the version that was started last has a time field

	features features
}

func newSource(d, clocks dice, now int64) *source {
	s := &source{now: now, clocks: clocks, logs: map[stream.Partition]*log{}}
	for range 1 + d.IntN(2) {
		s.addPartition(firstTopic)
	}
	for i := range meters - 1 {
		s.meters[i].partition = s.ids[d.IntN(len(s.ids))]
	}
	s.meters[meters-1].partition = s.addPartition(secondTopic)
	return s
}

func (s *source) addPartition(topic string) stream.Partition {
	id := stream.Partition{Topic: topic, ID: int32(len(s.partitions(topic)))}
	s.ids, s.logs[id] = append(s.ids, id), &log{}
	slices.SortFunc(s.ids, stream.Partition.Compare)
	return id
}

func (s *source) partitions(topics ...string) []stream.Partition {
	return slices.DeleteFunc(slices.Clone(s.ids), func(id stream.Partition) bool { return !slices.Contains(topics, id.Topic) })
}

// produce lets time pass, and returns the records that were written in it. The first meter writes so often that a month
// drops some of its readings.
func (s *source) produce(d dice, span int64) []*record {
	const rounds = 4
	before := len(s.records)
	for range rounds {
		s.now += span / rounds / second * second
		for i := range s.meters {
			m := &s.meters[i]
			if d.oneIn(150) {
				m.silent = s.now + d.Int64N(8*day)
			}
			if s.now > m.silent && (i == 0 || d.oneIn(4)) {
				s.write(d, i, m.partition, max(d.IntN(7)-4, 0))
			}
		}
		s.repeat()
	}
	if d.oneIn(25) {
		s.visit(d)
	}
	return s.records[before:]
}

// visit writes records of further meters, some of which a low max_groups refuses. The regular ones come first, so
// that no counter is refused.
func (s *source) visit(d dice) {
	for i, m := range s.meters {
		s.write(d, i, m.partition, 0)
	}
	for i := range meters {
		s.write(d, meters+i, s.meters[0].partition, d.IntN(3))
	}
}

func (s *source) write(d dice, of int, to stream.Partition, kind int) {
	s.writeOutliers(to)
	r := &record{id: len(s.records), measured: s.now, partition: to, meter: of, kind: kind, v: float64(1 + d.IntN(1000)), w: float64(1 + d.IntN(9)), reading: math.NaN()}
	if of < meters && kind == 0 {
		s.meters[of].read(d, r)
	}
	s.add(r)
}

// add appends a record to its partition.
func (s *source) add(r *record) {
	r.arrived = s.now
	r.stamp = r.measured + s.features.skew
	r.at = r.eventTime(s.timed)
	l := s.logs[r.partition]
	l.records = append(l.records, r)
	place := sort.Search(len(s.records), func(i int) bool { return s.records[i].at > r.at })
	s.records = slices.Insert(s.records, place, r)
}

// setTimed gives the records the event times of another version. All move by the same skew, so they stay in order.
func (s *source) setTimed(timed bool) {
	s.timed = timed
	for _, r := range s.records {
		r.at = r.eventTime(timed)
	}
}

// trim removes the records that were written before a time, and returns them.
func (s *source) trim(before int64) (gone []*record) {
	for _, id := range s.ids {
		l := s.logs[id]
		for end := l.search(before); l.start < end; l.start++ {
			l.records[l.start].gone = true
			gone = append(gone, l.records[l.start])
		}
	}
	return gone
}

func (l *log) search(t int64) int64 {
	return int64(sort.Search(len(l.records), func(i int) bool { return l.records[i].arrived >= t }))
}

func (s *source) end(id stream.Partition) stream.End {
	n := int64(len(s.logs[id].records))
	return stream.End{Stable: n, High: n, Asked: s.now}
}

func (s *source) Bounds(ids []stream.Partition) (map[stream.Partition]checkpoint.Bounds, error) {
	all := map[stream.Partition]checkpoint.Bounds{}
	for _, id := range ids {
		all[id] = checkpoint.Bounds{Start: s.logs[id].start, End: s.end(id)}
	}
	return all, nil
}

// AtTime answers as cluster.Logs does, which corrects what Kafka says shortly after DeleteRecords.
func (s *source) AtTime(ids []stream.Partition, t int64) (map[stream.Partition]checkpoint.TimedOffset, error) {
	all := map[stream.Partition]checkpoint.TimedOffset{}
	for _, id := range ids {
		l := s.logs[id]
		all[id] = checkpoint.TimedOffset{Offset: s.end(id).High, Time: stream.None}
		if i := slices.IndexFunc(l.records[l.start:], func(r *record) bool { return r.stamp >= t }); i >= 0 {
			at := l.start + int64(i)
			all[id] = checkpoint.TimedOffset{Offset: at, Time: l.records[at].stamp}
		}
	}
	return all, nil
}

func (s *source) Newest(ids []stream.Partition) (map[stream.Partition]int64, error) {
	all := map[stream.Partition]int64{}
	for _, id := range ids {
		all[id] = stream.None
		l := s.logs[id]
		for _, r := range l.records[l.start:] {
			all[id] = max(all[id], r.stamp)
		}
	}
	return all, nil
}

func (s *source) Sample(ranges map[stream.Partition]checkpoint.Range, decodes func(stream.Partition) bool) (map[stream.Partition]checkpoint.Sample, error) {
	all := map[stream.Partition]checkpoint.Sample{}
	for id, offsets := range ranges {
		var sample checkpoint.Sample
		for _, r := range s.logs[id].records[offsets.From:offsets.To] {
			sample.Timestamps = append(sample.Timestamps, r.stamp)
			if decodes(id) && !r.isRowless() {
				sample.EventTimes = append(sample.EventTimes, r.measured)
			}
		}
		all[id] = sample
	}
	return all, nil
}
