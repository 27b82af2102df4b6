package declared

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/spec"
)

const (
	tick   = int64(250e6) // times are multiples of it, so that records often lie on the bounds of spans
	second = 4 * tick
	epoch  = 1_700_000_000 * second
)

// record is a record of a source. One without rows is bad.
type record struct {
	appended  int64
	rows      []row
	future    bool  // beyond max_future
	meant     int64 // the time of a bad or future record had nothing gone wrong, or 0 if that is not known
	stamp     int64 // the timestamp of a bad record
	straggler bool  // dated long before all spans
}

// row is left out by where if x is negative.
type row struct {
	at    int64
	x     float64
	group int64

	// The other fields are for unique. These hold for the log as it is.
	id          int64
	duplicate   bool // unique drops it
	repeatsKept bool // an earlier row has its id, and is at most unique.within away
	// repeatsRecent says that such a row has arrived at most unique.within before it.
	repeatsRecent bool
	isUnchecked   bool // it is so far behind the time that unique has reached that its original may be forgotten

	// These are the same for a log that has lost nothing.
	duplicateInFullLog, repeatsAny, isUncheckedInFullLog bool
}

type declaration struct {
	appended, stamp, start, end int64
	name                        int64
}

type settings struct {
	grace, idle, wait       int64
	overlap, empty, oneSink bool
	several                 bool  // records have several rows
	dirty                   bool  // records are late or ahead, and spans break their promises
	maxGroups               int   // 0: no group_by
	within, end             int64 // of unique, or 0; of the logs
	outliers                bool  // records with wrong clocks lie where logs are cut
	isSampled               bool  // a start can read the first records of a log
	waiting
	mixes
	queries
	checks
	arrays
}

type world struct {
	settings
	ids     []stream.Partition
	logs    map[stream.Partition][]record
	spans   [][]declaration
	removed map[stream.Partition]int64 // how many records retention has removed before the pipeline starts
}

type dice struct{ *rand.Rand }

func (d dice) oneIn(n int) bool      { return d.IntN(n) == 0 }
func (d dice) upTo(most int64) int64 { return d.Int64N(most/tick+1) * tick }

func newWorld(d dice) *world {
	w := &world{logs: map[stream.Partition][]record{}, removed: map[stream.Partition]int64{}, settings: settings{
		grace: d.upTo(3 * second), idle: 4*second + d.upTo(8*second), end: epoch + 30*second + d.upTo(60*second),
		overlap: d.oneIn(2), empty: d.oneIn(3), oneSink: d.oneIn(2), several: d.oneIn(5), dirty: d.oneIn(3),
		maxGroups: []int{0, 0, 2, 3}[d.IntN(4)],
	}}
	for _, topic := range []string{"a", "b"} {
		for id := range int32(1 + d.IntN(2)) {
			w.ids = append(w.ids, stream.Partition{Topic: topic, ID: id})
			w.logs[w.ids[len(w.ids)-1]] = w.newLog(d)
		}
	}
	w.declare(d)
	return w
}

// newLog makes a partition that falls silent now and then, or one whose records all come with a delay.
func (w *world) newLog(d dice) (log []record) {
	every, delay := tick+d.upTo(2*second), int64(0)
	if d.oneIn(4) {
		delay = d.upTo(8 * second)
	}
	for now := epoch; now < w.end; now += d.upTo(every) {
		r := record{appended: now}
		for n := 0; n == 0 || w.several && d.oneIn(2); n++ {
			r.rows = append(r.rows, row{at: now - delay - d.upTo(w.grace), x: float64(d.Int64N(1<<36) - 1<<32), group: d.Int64N(3)})
		}
		switch {
		case d.oneIn(50):
			r.meant = r.rows[0].at
			r.stamp = now
			r.rows = nil
		case d.oneIn(80):
			r.meant = r.rows[0].at
			r.rows = []row{{at: now + int64(time.Hour)}}
			r.future = true
		case w.dirty && d.oneIn(15):
			r.rows[0].at += d.upTo(40*second) - 30*second
		}
		if log = append(log, r); (delay == 0 || w.dirty) && d.oneIn(40) {
			now += d.upTo(40 * second)
		}
	}
	return log
}

// dateBadRecords gives the bad records the timestamps of good ones, in place of the time at which they were appended.
// They can then be out of order, and belong to a span that closes while they wait behind a later record.
func (w *world) dateBadRecords() {
	for _, log := range w.logs {
		for i := range log {
			log[i].stamp = log[i].meant
		}
	}
}

// declare makes the spans. Each is declared soon after its end, and some are declared twice.
func (w *world) declare(d dice) {
	longest, delay := tick+d.upTo(12*second), d.upTo(6*second)
	w.wait, w.spans = longest+delay+second, make([][]declaration, 1+d.IntN(2))
	var all []declaration
	for now, last := epoch, int64(0); ; {
		if d.oneIn(12) {
			now += d.upTo(40 * second)
		}
		s := declaration{start: now + d.upTo(3*second)*int64(d.IntN(2)), name: d.Int64N(1000)}
		if s.end = s.start + tick + d.upTo(longest-tick); s.end > w.end {
			break
		}
		if s.appended, now = s.end+d.upTo(delay), s.end; w.overlap {
			now = s.start + d.upTo(6*second)
		} else {
			s.appended = max(s.appended, last)
		}
		s.stamp, last = s.appended-d.upTo(second), s.appended
		if all = append(all, w.spoil(d, s)); d.oneIn(10) {
			s.appended += d.upTo(2 * second)
			all = append(all, s)
		}
	}
	slices.SortStableFunc(all, func(a, b declaration) int { return cmp.Compare(a.appended, b.appended) })
	for _, s := range all {
		i := int(s.name) % len(w.spans)
		w.spans[i] = append(w.spans[i], s)
	}
}

func (w *world) spoil(d dice, s declaration) declaration {
	switch {
	case !w.dirty:
	case d.oneIn(6): // held up on its way
		s.appended += d.upTo(2 * w.wait)
	case d.oneIn(12): // declared late
		s.appended += d.upTo(2 * w.wait)
		s.stamp = s.appended
	case d.oneIn(12):
		s.start += d.upTo(8*second) - 4*second
	}
	return s
}

// plan has one sum for each partition, so that a result shows which records it has.
func (w *world) plan(version int, o planner.Options) (*planner.Plan, error) {
	plan, err := planner.Compile(testkit.Sample(func(p *spec.Pipeline) {
		p.Sources[0].Topics, p.Sources[0].Where, p.Operations = []string{"a", "b"}, "x >= 0", nil
		p.Aggregates = []spec.Named{
			{Name: "p0", Text: "sum(p == 0 ? x : 0)"}, {Name: "p1", Text: "sum(p == 1 ? x : 0)"},
			{Name: "p2", Text: "sum(p == 2 ? x : 0)"}, {Name: "p3", Text: "sum(p == 3 ? x : 0)"},
			{Name: "other", Text: []string{"min(x)", "max(x)"}[version]},
		}
		p.Window = spec.Window{Grace: time.Duration(w.grace), Empty: w.empty, Spans: &spec.Spans{
			From: spec.Source{Path: "window.from", Topics: []string{"spans"}}, Keep: []string{"name"},
			Start: spec.TimeField{Field: "start"}, End: spec.TimeField{Field: "end"}, Wait: time.Duration(w.wait), Overlap: w.overlap,
		}}
		p.Idle, p.Late, p.MinSample = time.Duration(w.idle), spec.LateDeadLetter, 1
		if w.within > 0 {
			p.Sources[0].Unique = &spec.Unique{By: []string{"id"}, Within: time.Duration(w.within)}
		}
		if w.oneSink {
			p.Sink.Topic = "all"
		}
		if w.maxGroups > 0 {
			p.GroupBy, p.MaxGroups = []string{"g"}, w.maxGroups
		}
		w.applyWaiting(p)
		w.applyTo(p, version)
		w.applyQueries(p, version)
		w.applyChecks(&p.Sources[0], version)
		w.applyArrays(p, version)
	}), o)
	if err == nil {
		plan.Sources[0].Unique.Block = block
		plan.Sources[0].Unique.Reach = reach
	}
	return plan, err
}
