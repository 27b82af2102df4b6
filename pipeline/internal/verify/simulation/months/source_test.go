package months

import (
	"math"
	"slices"
	"sort"

	"github.com/aggrun/aggrun/pipeline/internal/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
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

// record has whole numbers, so that sums are exact in any order. Its timestamp is its event time.
type record struct {
	at          int64
	partition   stream.Partition
	meter, kind int
	v, w        float64
	reading     float64 // of the meter's counter, or NaN; only records of kind 0 have one
	previous    *record // the reading before it

	read, gone bool    // an offset after it was committed; it was removed
	unread     [2]bool // by size: a start has said that its window lacks it
	owed       int64   // since when the pipeline has to count it: the spec has had its topic; 0: never
}

func (r *record) field(name string) float64 {
	switch name {
	case "m":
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
	records []*record // in the order of time
}

func newSource(d dice, now int64) *source {
	s := &source{now: now, logs: map[stream.Partition]*log{}}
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
	r := &record{at: s.now, partition: to, meter: of, kind: kind, v: float64(1 + d.IntN(1000)), w: float64(1 + d.IntN(9)), reading: math.NaN()}
	if of < meters && kind == 0 {
		m := &s.meters[of]
		if r.reading, r.previous = float64(1+d.IntN(50)), m.last; m.last != nil && !d.oneIn(60) {
			r.reading += m.last.reading
		}
		m.last = r
	}
	s.records, s.logs[to].records = append(s.records, r), append(s.logs[to].records, r)
}

// trim removes the records before a time, and returns the last of each partition that it has removed.
func (s *source) trim(before int64) (last []*record) {
	for _, id := range s.ids {
		if l := s.logs[id]; l.search(before) > l.start {
			for ; l.start < l.search(before); l.start++ {
				l.records[l.start].gone = true
			}
			last = append(last, l.records[l.start-1])
		}
	}
	return last
}

func (l *log) search(t int64) int64 {
	return int64(sort.Search(len(l.records), func(i int) bool { return l.records[i].at >= t }))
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
		if at := max(l.search(t), l.start); at < s.end(id).High {
			all[id] = checkpoint.TimedOffset{Offset: at, Time: l.records[at].at}
		}
	}
	return all, nil
}

func (s *source) Newest(ids []stream.Partition) (map[stream.Partition]int64, error) {
	all := map[stream.Partition]int64{}
	for _, id := range ids {
		all[id] = stream.None
		if l := s.logs[id]; l.start < s.end(id).High {
			all[id] = l.records[len(l.records)-1].at
		}
	}
	return all, nil
}
