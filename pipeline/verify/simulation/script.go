package simulation

import (
	"fmt"
	"math"
	"time"

	"github.com/aggrun/aggrun/spec"
)

const (
	ms  = int64(1e6)
	sec = int64(1e9)
)

// script is a schedule before it is played: the spec, the logs, which processes run when,
// and what goes wrong. It holds no functions, so that it can be stored (schedule_test.go). The zero value of a new field
// must leave the stored scripts as they were.
type script struct {
	spec      spec.Pipeline
	next      *spec.Pipeline // the spec that is rolled out in its place; nil: none
	unmet     int64          // when a topic is made that processes with the next spec do not see at first; 0: never
	sources   []*source      // one for each partition
	t0        int64          // the first process starts at or after this time
	learned   []int64        // when the registry learns the schema id firstUnknown+i
	lives     []life
	faults    []fault
	denials   []denial
	polls     int // how many records of a partition one poll brings, at most
	doze      int64
	untilEnd  bool
	closeOpen bool
	halt      halt  // the event for which the pipeline has to stop
	loss      int64 // when the group loses its offsets, and the pipeline continues after its sinks; 0: never
	anew      int64 // when a topic is deleted and made anew; 0: never
	truncates int64 // when the logs lose records that no open window needs; 0: never
	retention int64 // for how long the topics keep their records, if nothing else deletes any before the start; 0: for ever
	tidy      bool  // apart from the faults, nothing goes wrong by chance
	quiet     int64
	language  language
	cells     int           // the bound at which partitions that are ahead are paused; 0: never reached
	devices   []device      // the producers of each partition; none: one producer with a right clock
	clocks    dice          // decide which device made a record
	clippers  dice          // decide which records the logs lose
	sparse    int64         // time between records; 0: records are frequent
	offsets   int           // about how many bytes the offsets of a commit have; 0: any number
	snapshots *snapshotting // nil: windows are too short for them
	repeating *repeating    // nil: no source has a unique
	failing   *failing      // nil: on_error is never fail
	upgrade   *upgrade      // nil: all processes run this release
	waiting   *waiting      // nil: the spec sets grace and idle
	fastBy    int64         // how far the clock of one more device is ahead during a rollout, in ns; 0: there is none
	suffix    string        // of the sinks, if the spec is that of a rollup
	lag       int64         // how long a transaction may take to complete after its end was answered

	notesReadings bool // the judge is told when each record was read (readings.go)
	nearFuture    bool // some records are close to the limit of max_future, and the readings decide on them (future.go)
	recreatesAny  bool // a topic with transactions or with removed records can be made anew too

	hasArrays bool // the records have arrays, and the specs select them (arrays.go)

	hasChecks         bool // the specs can have expect and dismiss (expect.go, dismiss.go)
	changesOnlyChecks bool // they differ in nothing else

	judging judging

	// These are empty unless the schedule can have lookups, having or top.
	editions    editions `stored:"-"`
	overResults resultExpressions
	events      map[string]int `stored:"-"` // has a 1 for each event of these features that the schedule has reached
}

// judging says who referees a script.
type judging struct {
	by    judgeKind
	mixed bool // for updates: every second session runs without them
	exact bool // for sessions: the logs or the readings tell which records are late by their own partition
}

// judgeKind names a referee. It is empty for the judge of a single size of clock windows.
type judgeKind string

const (
	judgeOfRollups   judgeKind = "rollups"
	judgeOfUpdates   judgeKind = "updates" // It includes the judge of rollups.
	judgeOfRevisions judgeKind = "revisions"
	judgeOfSessions  judgeKind = "sessions"
)

const firstUnknown = 100

// The sinks: one for each topic, one for all topics, and one for all topics in which the
// sources' regex captures the same text.
const (
	ownSink      = "{topic}-aggregated"
	oneSink      = "all-aggregated"
	capturedSink = "{1}-aggregated"
)

// life is when a process starts, and when it leaves for good.
type life struct {
	start, leave int64 // leave is never, or a time
	instance     string
	named        bool  // it keeps its transactional id when it starts again
	skew         int64 // error of its clock
	swallows     bool  // its client may skip the callbacks of loss
	turns        []turn
}

// feed is what the producers of a partition do.
type feed struct {
	from, until   int64 // range of event time, ns
	gap           int64 // average time between events
	steady        bool  // the time between events is always gap
	disorder      int64
	wild          int // percent of records that are out of order by more than disorder
	garbage       int // percent
	future        int // percent
	unknown       int // percent
	transactional bool
	silent, held  []span // silent: nothing happens; held: what happens is appended at the end
}

type span struct{ from, until int64 }

func (s span) has(t int64) bool { return s.from <= t && t < s.until }

// draw makes the schedule of a seed.
func draw(seed uint64) *script {
	d := newDice(seed, 1)
	s := &script{
		t0: 1_700_000_000*sec + d.between(0, 3600*sec), polls: pick(d, 3, 8, 30, 200),
		doze: pick(d, 200*ms, 600*ms), tidy: d.chance(85), untilEnd: d.chance(9),
	}
	s.closeOpen = s.untilEnd && d.chance(30)
	s.drawSpec(d)
	s.drawSparse(newDice(seed, 16))
	s.drawLanguage(newDice(seed, 5))
	s.drawRollout(newDice(seed, 11))
	s.drawClocks(newDice(seed, 20))
	s.drawSources(d)
	s.drawOutliers(newDice(seed, 23))
	s.drawLives(d)
	switch {
	case s.untilEnd:
	case s.next != nil:
		s.drawTurns(newDice(seed, 12))
		s.drawUnmet(newDice(seed, 14))
		if d.chance(5) {
			s.flood(d)
		}
	case d.chance(4):
		s.halt = pick(d, truncated, trimmed, foreign, expired, schemaGone)
		s.spec.Start = spec.Start{Kind: spec.StartEarliest}
	case d.chance(2):
		s.flood(d)
	default:
		s.drawLoss(newDice(seed, 13))
		s.drawAnew(newDice(seed, 21))
	}
	s.drawFaults(d)
	s.drawDenials(newDice(seed, 10))
	s.settleQuiet()
	s.drawAlignment(newDice(seed, 6))
	s.drawLag(newDice(seed, 9))
	if few := newDice(seed, 22); few.chance(20) {
		s.offsets = 1 + few.IntN(2000) // one to four partitions
	}
	return s
}

func (s *script) drawSpec(d dice) {
	size := pick[time.Duration](d, 1, 2, 3, 5) * time.Second
	p := spec.Pipeline{
		Name: "p", Sources: []spec.Source{{Topics: []string{"t*"}}},
		Window:      spec.Window{Size: size, Grace: pick(d, 0, size/4, size, 2*size)},
		Operations:  []string{"count", "mean"},
		MinSample:   pick(d, 1, 2, 3),
		SmallSample: pick(d, spec.FirstValue, spec.NullValue),
		Idle:        pick[time.Duration](d, 1, 2, 2, 4, 10) * time.Second,
		MaxFuture:   pick[time.Duration](d, 30, 60, 300) * time.Second,
		MaxReplay:   1e6, MaxGroups: 10_000,
		Late:    pick(d, spec.LateDrop, spec.LateDeadLetter, spec.LateDeadLetter),
		OnError: pick(d, spec.OnErrorDeadLetter, spec.OnErrorDeadLetter, spec.OnErrorSkip),
		Sink:    spec.Sink{Topic: pick(d, ownSink, oneSink)},
		Start:   spec.Start{Kind: spec.StartEarliest},
	}
	for _, op := range []string{"sum", "min", "max", "median", "first", "last"} {
		if d.chance(25) {
			p.Operations = append(p.Operations, op)
		}
	}
	if d.chance(12) {
		p.Idle = 0
	}
	switch d.IntN(10) {
	case 0:
		p.Start.Kind = spec.StartLatest
	case 1:
		p.Start = spec.Start{Kind: spec.StartTime, Time: time.Unix(0, s.t0-d.between(1, 15*sec))}
	case 2:
		p.Start = spec.Start{Kind: spec.StartAgo, Ago: time.Duration(d.between(1, 15*sec))}
	}
	s.spec = p
}

func (s *script) drawLives(d dice) {
	n := pick(d, 2, 2, 2, 3)
	for i := range n {
		l := life{
			start: s.t0 + d.between(0, sec), leave: never,
			instance: fmt.Sprintf("i%d", i), named: d.chance(50), swallows: d.chance(40),
		}
		if i > 0 {
			l.start += d.between(0, 10*sec)
		}
		if d.chance(30) {
			l.skew = d.between(-2*sec, 2*sec)
		}
		if i > 0 && d.chance(20) {
			l.leave = l.start + d.between(5*sec, 25*sec)
		}
		s.lives = append(s.lives, l)
	}
}

// settleQuiet computes the time from which on all records are written and nothing goes
// wrong any more.
func (s *script) settleQuiet() {
	s.quiet = max(s.t0, s.loss+5*sec, s.anew+5*sec)
	for _, src := range s.sources {
		s.quiet = max(s.quiet, src.born)
		if n := len(src.entries); n > 0 {
			s.quiet = max(s.quiet, src.entries[n-1].at)
		}
	}
	for _, l := range s.lives {
		s.quiet = max(s.quiet, l.start)
		if l.leave != never {
			s.quiet = max(s.quiet, l.leave)
		}
		for _, t := range l.turns {
			s.quiet = max(s.quiet, t.at)
		}
	}
	for _, f := range s.faults {
		s.quiet = max(s.quiet, f.until)
	}
	for _, n := range s.denials {
		if n.until != never {
			s.quiet = max(s.quiet, n.until)
		}
	}
}

func (s *script) hasSessions() bool { return s.spec.Window.Session > 0 }

// records returns the number of records in the sources.
func (s *script) records() (n int) {
	for _, src := range s.sources {
		for _, e := range src.entries {
			if e.what == record {
				n++
			}
		}
	}
	return n
}

var nan = math.NaN()
