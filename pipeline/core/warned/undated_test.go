package warned

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file compares Undated with a twin that looks at a whole log at once.

// logged is a record. It is undated if it has a warning, and time is then its arrival.
type logged struct {
	time    int64
	warning stream.Warnings
}

// timeLimit is the largest event time of a usable record.
const timeLimit = points - 10

func drawLog(d *rand.Rand) []logged {
	log := make([]logged, d.IntN(30))
	for i := range log {
		log[i].time = 15 + 3*int64(i) - d.Int64N(8)
		switch d.IntN(10) {
		case 0, 1:
			log[i].warning = someWarnings[d.IntN(2)]
			log[i].time += d.Int64N(12)
		case 2:
			log[i].time = timeLimit + 1
		}
	}
	return log
}

// placed returns the warnings of the undated records of a log. Those that lie between the same two neighbours share a
// range. A neighbour is a usable record that is no earlier than any before it.
func placed(log []logged, grace int64) *twin {
	var all twin
	previous := int64(stream.None)
	var between []logged
	place := func(next int64, hasNext bool) {
		r := Range{From: previous, To: previous + 1}
		if previous == stream.None && hasNext {
			r.From = next
		}
		for _, undated := range between {
			r.Warning |= undated.warning
			r.From = min(r.From, undated.time)
			r.To = max(r.To, undated.time+1)
		}
		r.From = max(r.From, 0) - grace
		if hasNext {
			r.To = min(r.To, next+grace+1)
		}
		all.add(r)
	}
	for _, record := range log {
		switch {
		case record.warning != 0:
			between = append(between, record)
		case previous <= record.time && record.time <= timeLimit:
			place(record.time, true)
			between = nil
			previous = record.time
		}
	}
	place(0, false)
	return &all
}

// The ranges do not depend on how a log is cut into batches, or on restarts between them.
func TestUndated(t *testing.T) {
	eachSeed(t, func(d *rand.Rand) {
		log := drawLog(d)
		grace := d.Int64N(5)
		u := Undated{Grace: grace, Largest: stream.None}
		var got twin
		for from := 0; from < len(log); {
			to := min(from+1+d.IntN(8), len(log))
			var offsets, times []int64
			var undated []Rejection
			for offset := from; offset < to; offset++ {
				if record := log[offset]; record.warning != 0 {
					undated = append(undated, Rejection{Offset: int64(offset), Warning: record.warning, Arrival: record.time})
				} else {
					offsets = append(offsets, int64(offset))
					times = append(times, record.time)
				}
			}
			u.Walk(offsets, times, timeLimit, undated, got.add)
			from = to

			if d.IntN(3) == 0 {
				stored, _ := DecodeSection(Section{Unsettled: u.Stored()}.Encode())
				u = Undated{Grace: grace, Largest: u.Largest}
				u.Restore(stored.Unsettled)
			}
		}
		got.add(u.Unsettled())
		if want := placed(log, grace); got != *want {
			t.Errorf("the log %v with a grace of %d gives\n%b, want\n%b", log, grace, got, *want)
		}
	})
}

func TestRejectionOf(t *testing.T) {
	const now, limit = 1000, 1100
	const tooFar = limit + FutureHorizon + 1
	for _, c := range []struct {
		name         string
		bad          stream.BadRecord
		hasTimeField bool
		dated        []int64
		isUndated    bool
		arrival      int64
	}{
		{"by its timestamp", stream.BadRecord{Timestamp: 900}, false, []int64{900}, false, 900},
		{"without a timestamp", stream.BadRecord{}, false, nil, true, now},
		{"an unreadable field", stream.BadRecord{Timestamp: 900}, true, nil, true, 900},
		{"readable fields", stream.BadRecord{Timestamp: 900, Times: []int64{5, limit}}, true, []int64{5, limit}, false, 900},
		{"beyond max_future", stream.BadRecord{Timestamp: limit + 1}, false, []int64{limit + 1}, true, now},
		{"beyond the horizon", stream.BadRecord{Timestamp: tooFar}, false, nil, true, now},
	} {
		r := RejectionOf(&c.bad, c.hasTimeField, limit, now)
		var dated []int64
		r.AddDated(func(single Range) { dated = append(dated, single.From) })
		if !slices.Equal(dated, c.dated) || r.IsUndated() != c.isUndated || r.Arrival != c.arrival {
			t.Errorf("%s: dated %v, undated %t, arrival %d", c.name, dated, r.IsUndated(), r.Arrival)
		}
	}
}

// The header of a batch proves that it has a record of 12:30, although the next record is of 12:10.
func TestRangeOfABatchReachesItsTimestamp(t *testing.T) {
	const minute, noon = int64(60e9), int64(12 * 3600e9)
	u := Undated{Grace: minute, Largest: noon}
	u.Reject(stream.WindowsPartial, noon+30*minute)
	r, settled := u.Pass(noon + 10*minute)
	if !settled || r.From != noon-minute || r.To != noon+30*minute+1 {
		t.Errorf("the range is %+v, and is settled: %t", r, settled)
	}
}
