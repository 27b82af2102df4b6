package chain

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/spec"
)

// This file draws the stages and the raw records. Times and durations are in ns.

const (
	second = int64(time.Second)
	day    = 24 * 3600 * second
	// epoch is 26 October 2023, three days before a day of 25 hours in Berlin.
	epoch  = 1_698_278_400 * second
	groups = 3
)

var berlin = func() *time.Location {
	zone, err := time.LoadLocation("Europe/Berlin")
	if err != nil {
		panic(err)
	}
	return zone
}()

// record is a raw record or a result.
type record struct {
	at    int64 // the event time
	group int
	sums
}

// sums is what every stage adds up. The x of a raw record is large and random, so a sum shows which records it has.
type sums struct{ n, x int64 }

func (s sums) plus(other sums) sums { return sums{n: s.n + other.n, x: s.x + other.x} }

// arrival is a raw record with the clock time at which it is appended.
type arrival struct {
	record
	partition stream.Partition
	appended  int64
}

// sink is one window size of a stage.
type sink struct {
	topic                 string
	size, advance, offset int64
	local                 bool // the windows are days or weeks in Berlin
}

// stage is the spec of a pipeline.
type stage struct {
	name        string
	sources     []string
	sinks       []sink // that of window, and possibly that of a rollup
	grace       int64
	idle        int64 // 0 means off
	emptyFor    int64 // the max_gap of window.empty, or 0 without it
	dropped     int   // the group that where leaves out, or -1
	divisor     int64 // a row fails expect if its x leaves the remainder 1; 0 without expect
	byPartition bool
	options     planner.Options
	startsAt    int64 // the clock time at which it is first deployed, or 0 if it runs from the start

	// These are set only in a troubled world.
	pattern    string // names its sources in the spec, unless it is ""
	startFrom  int64  // the time of its start setting, or 0 for earliest
	wasDropped []dropping
}

// dropping says that the where of an earlier version of a spec has left out a group until a clock time.
type dropping struct {
	group int
	until int64
}

// ending says what makes the last windows close.
type ending string

const (
	bySilence   ending = "endings by silence"
	byOneSource ending = "endings in which one partition goes on"
	byAll       ending = "endings in which all partitions go on"
	byCloseOpen ending = "endings by --close-open"
	byRuns      ending = "endings by repeated runs under --until-end"
)

type world struct {
	*rand.Rand
	unit       int64    // all durations are drawn in proportion to this one
	stages     []*stage // each after those that it reads
	partitions map[string]int32
	rawTopics  []string
	arrivals   []arrival // in the order of appended
	delay      int64     // every raw record takes this long to arrive
	disorder   int64     // and up to this much longer, which is at most the grace of its reader
	start      int64     // the clock time at which the schedule begins, a little before the first record
	faultsEnd  int64     // the clock time after which there are no faults, and only the records of the ending
	deadline   int64     // the clock time by which everything has to be written
	ending     ending
	// tight worlds have the least grace and idle with which no record is late, so that no margin hides a mistake.
	tight bool
	// live worlds have no fault and no backlog, so the workers learn the delay. In other worlds, idle has to cover it.
	live bool
	// noisy partitions get a tombstone during each commit, so that their committed offsets are never at their ends.
	noisy map[stream.Partition]bool
	// runsFrom is the clock time at which repeated runs replace the workers, if that is the ending.
	runsFrom int64
	// troubled worlds also lose records, and have an operator (troubles_test.go).
	troubled bool
}

func (w *world) oneIn(n int) bool { return w.IntN(n) == 0 }

// upTo draws a multiple of a quarter unit, so that records often lie on the bounds of windows.
func (w *world) upTo(most int64) int64 {
	tick := w.unit / 4
	return w.Int64N(most/tick+1) * tick
}

func oneOf[T any](w *world, choices ...T) T { return choices[w.IntN(len(choices))] }

func newWorld(seed uint64, troubled bool) *world {
	w := &world{Rand: rand.New(rand.NewPCG(seed, 31)), partitions: map[string]int32{}, noisy: map[stream.Partition]bool{}}
	w.troubled = troubled
	w.unit = oneOf(w, second, second, 60*second, day/8)
	w.start = epoch - 3*w.unit
	w.faultsEnd = epoch + 20*w.unit + w.upTo(40*w.unit)
	w.deadline = w.faultsEnd + 600*w.unit
	w.disorder = oneOf(w, 0, w.upTo(2*w.unit))
	w.delay = oneOf(w, 0, 0, 0, w.upTo(4*w.unit))
	w.tight = w.oneIn(2)
	w.live = w.unit == second && w.oneIn(4) && !troubled
	if w.live {
		w.delay = oneOf(w, 0, w.Int64N(15)*second)
	}
	w.ending = oneOf(w, bySilence, bySilence, byOneSource, byAll, byCloseOpen)
	// These choices have a generator of their own, so that the seeds which have failed keep their stages and records.
	extras := rand.New(rand.NewPCG(seed, 32))
	hasNoise := extras.IntN(4) == 0
	w.runsFrom = w.faultsEnd
	if extras.IntN(6) == 0 {
		w.ending = byRuns
		w.runsFrom = w.start + extras.Int64N(3)*10*w.unit
	}

	topic := w.addStage("first", 0, w.addFirstTopics())
	topic = w.addStage("second", 1, w.withOtherSource(topic))
	if w.oneIn(2) {
		w.addStage("third", 2, w.withOtherSource(topic))
	}

	raw := w.partitionsOf(w.rawTopics...)
	survivor := oneOf(w, raw...)
	for _, id := range raw {
		// Silence closes no window under --until-end, so each topic needs a partition that goes on.
		w.addRecords(id, w.ending == byAll || w.ending == byOneSource && id == survivor || w.ending == byRuns && id.ID == 0)
		w.noisy[id] = hasNoise && extras.IntN(2) == 0
	}
	slices.SortStableFunc(w.arrivals, func(a, b arrival) int { return cmp.Compare(a.appended, b.appended) })
	return w
}

func (w *world) addRawTopics() (topics []string) {
	for range oneOf(w, 1, 1, 1, 2) {
		topic := fmt.Sprint("raw", len(w.rawTopics))
		w.partitions[topic] = 1 + w.Int32N(3)
		w.rawTopics = append(w.rawTopics, topic)
		topics = append(topics, topic)
	}
	return topics
}

// addFirstTopics returns the sources of the first stage. In a troubled world, a pattern can match them and no others.
func (w *world) addFirstTopics() (topics []string) {
	if !w.troubled {
		return w.addRawTopics()
	}
	for i := range 1 + w.IntN(3) {
		topic := fmt.Sprint("in", i)
		w.partitions[topic] = 1 + w.Int32N(2)
		topics = append(topics, topic)
	}
	w.rawTopics = slices.Clone(topics)
	return topics
}

// withOtherSource returns the sources of a later stage, which sometimes has more than the sink of the stage before.
func (w *world) withOtherSource(topic string) []string {
	switch w.IntN(6) {
	case 0:
		return append(w.addRawTopics(), topic)
	case 1:
		return []string{topic, w.addStage(fmt.Sprint("beside", len(w.stages)), 0, w.addRawTopics())}
	case 2:
		return slices.Compact([]string{topic, w.stages[0].sinks[0].topic})
	}
	return []string{topic}
}

// addStage adds a stage that has depth others before it, and returns one of its sink topics.
func (w *world) addStage(name string, depth int, sources []string) string {
	s := &stage{
		name:        name,
		sources:     sources,
		sinks:       w.drawSinks(name, depth),
		idle:        w.unit,
		emptyFor:    oneOf(w, 0, 0, 0, 0, w.unit+w.upTo(12*w.unit)),
		dropped:     oneOf(w, -1, -1, -1, w.IntN(groups)),
		byPartition: w.oneIn(4) != (depth == 0),
	}
	if !w.tight {
		s.grace = w.upTo(2 * w.unit)
		s.idle += w.upTo(5 * w.unit)
	}
	if !w.live {
		s.idle += w.delay
		s.startsAt = w.start + oneOf(w, 0, 0, 0, w.upTo(w.faultsEnd-epoch))
	}
	if slices.ContainsFunc(sources, w.isRaw) {
		s.grace += w.disorder
	}
	if (w.ending == byAll || w.ending == byCloseOpen) && w.oneIn(3) {
		s.idle = 0
	}
	if w.oneIn(3) {
		s.options = planner.Options{Results: 1 + w.IntN(3), Cells: 1 + w.IntN(8), Offsets: oneOf(w, 0, 1, 300)}
	}
	for _, out := range s.sinks {
		w.partitions[out.topic] = 1 + w.Int32N(3)
	}
	w.stages = append(w.stages, s)
	return oneOf(w, s.sinks...).topic
}

// drawSinks draws windows that often, but not always, are multiples of those of the earlier stages.
func (w *world) drawSinks(name string, depth int) []sink {
	size := oneOf(w, w.unit<<depth, 2*w.unit<<depth, w.unit, (1+w.Int64N(12))*w.unit)
	if w.troubled && !w.oneIn(4) { // Windows that do not fit carry a warning anyway, which would hide a missing one.
		size = oneOf(w, w.unit<<depth, w.unit<<(2*depth))
	}
	out := sink{topic: name + "-out", size: size, advance: size}
	rollup := sink{topic: name + "-rollup", size: 2 * size, advance: 2 * size}
	switch {
	case w.unit == day/8 && w.oneIn(2):
		out = sink{topic: out.topic, size: day, advance: day, local: true}
		rollup = sink{topic: rollup.topic, size: 7 * day, advance: 7 * day, local: true}
	case w.oneIn(4):
		out.size *= 2 + w.Int64N(3)
		return []sink{out}
	case w.oneIn(8):
		out.offset = w.upTo(size - 1)
		return []sink{out}
	}
	if w.oneIn(4) {
		return []sink{out, rollup}
	}
	return []sink{out}
}

// addRecords fills a raw partition, which may be busy, quiet or empty, and falls silent now and then.
func (w *world) addRecords(id stream.Partition, goesOn bool) {
	ownGroup := w.IntN(groups)
	isKeyed := w.oneIn(3)
	add := func(now int64) {
		r := record{at: now - w.delay - w.upTo(w.disorder), group: w.IntN(groups), sums: sums{n: 1, x: w.Int64N(1 << 30)}}
		if isKeyed {
			r.group = ownGroup
		}
		w.arrivals = append(w.arrivals, arrival{record: r, partition: id, appended: now})
	}
	gap := oneOf[int64](w, 1, 3, 8, 30) * w.unit
	for now := oneOf(w, epoch, epoch, epoch, epoch+w.upTo(40*w.unit), w.faultsEnd); now < w.faultsEnd; now += w.upTo(gap) {
		add(now)
		if w.oneIn(10) {
			now += w.upTo(oneOf[int64](w, 8, 30) * w.unit)
		}
	}
	for now := w.faultsEnd; goesOn && now < w.deadline; now += w.upTo(8 * w.unit) {
		add(now)
	}
}

func (w *world) isRaw(topic string) bool { return slices.Contains(w.rawTopics, topic) }

func (w *world) partitionsOf(topics ...string) (ids []stream.Partition) {
	for _, topic := range topics {
		for id := range w.partitions[topic] {
			ids = append(ids, stream.Partition{Topic: topic, ID: id})
		}
	}
	return ids
}

func (s *stage) compile() (*planner.Plan, error) {
	return planner.Compile(testkit.Sample(func(p *spec.Pipeline) {
		out := s.sinks[0]
		p.Name = s.name
		p.Sources[0].Topics = s.sources
		if s.pattern != "" {
			p.Sources[0].Topics = []string{s.pattern}
		}
		if s.startFrom != 0 {
			p.Start = spec.Start{Kind: spec.StartTime, Time: time.Unix(0, s.startFrom)}
		}
		p.Sources[0].Where = fmt.Sprintf("kind != %d", s.dropped)
		if s.divisor > 0 {
			p.Sources[0].Expect = []string{fmt.Sprintf("x %% %d != 1", s.divisor)}
		}
		p.GroupBy = []string{"g"}
		p.Operations = nil
		p.Aggregates = []spec.Named{{Name: "records", Text: "sum(n)"}, {Name: "total", Text: "sum(x)"}}
		p.Idle = time.Duration(s.idle)
		p.MaxGap = time.Duration(s.emptyFor)
		p.Sink.Topic = out.topic
		p.Window = spec.Window{
			Size: time.Duration(out.size), Advance: time.Duration(out.advance), Offset: time.Duration(out.offset),
			Grace: time.Duration(s.grace), Empty: s.emptyFor > 0,
		}
		if out.local {
			p.Window.Timezone = berlin
		}
		for _, longer := range s.sinks[1:] {
			rollup := spec.Rollup{Name: "longer", Size: time.Duration(longer.size), Sink: longer.topic}
			if longer.local {
				rollup.Unit = spec.UnitWeek
			}
			p.Rollups = append(p.Rollups, rollup)
		}
		if s.byPartition {
			p.Shard = spec.ShardPartition
			p.GroupBy = append(p.GroupBy, "$topic", "$partition")
		}
	}), s.options)
}
