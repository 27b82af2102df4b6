package simulation

import (
	"cmp"
	"fmt"
	"slices"
	"testing"
	"time"
	_ "time/tzdata" // the tests need only Go

	"github.com/aggrun/aggrun/internal/tools/testsize"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/verify/simulation/seeds"
	"github.com/aggrun/aggrun/spec"
)

// This file has the schedules of specs without grace and idle. The usual judges check that each result has exactly the
// records that were in time. These tests add that all records are in time. Package declared does the same for spans.

const (
	// delayMargin is what a delay leaves of the default wait. The clock of a worker may be 2 s fast, and its news of an
	// idle partition may be 3 s old.
	delayMargin = 5 * sec
	// longestSilence is the longest time for which a partition with held records does not advance.
	longestSilence = 120*sec - delayMargin
	// midnight begins a day in London, whose clocks show UTC in winter.
	midnight = 1_701_388_800 * sec

	shortenedForMemory = "schedules that waited less for memory"
	shortenedForReplay = "schedules that waited less for max_replay"
	producedRecords    = "records"
)

// windowKinds are the kinds of windows, which take turns from seed to seed.
var windowKinds = []struct {
	name string
	draw func(s *script, d dice)
}{
	{"short windows", func(s *script, d dice) { s.spec.Window.Size = pick[time.Duration](d, 1, 3, 9) * time.Second }},
	{"long windows", func(s *script, d dice) { s.spec.Window.Size = pick[time.Duration](d, 10, 25, 60) * time.Second }},
	{"hopping windows", func(s *script, d dice) {
		s.spec.Window.Advance = pick[time.Duration](d, 1, 2, 10) * time.Second
		s.spec.Window.Size = s.spec.Window.Advance * pick[time.Duration](d, 2, 3, 5)
	}},
	{"series", func(s *script, d dice) {
		s.spec.Window.Size = pick[time.Duration](d, 5, 20) * time.Second
		s.drawCarry(d)
	}},
	{"sessions", func(s *script, d dice) {
		gap := pick[time.Duration](d, 1, 4, 10) * time.Second
		s.spec.Window = spec.Window{Session: gap, Max: gap * pick[time.Duration](d, 2, 3)}
		s.judging.by = judgeOfSessions
	}},
	{"rollups", func(s *script, d dice) {
		s.spec.Window.Size = pick[time.Duration](d, 2, 5, 10) * time.Second
		s.drawRollups(d, false)
		s.judging.by = judgeOfRollups
	}},
	{"calendar windows", func(s *script, _ dice) {
		london, err := time.LoadLocation("Europe/London")
		if err != nil {
			panic(err)
		}
		s.spec.Window = spec.Window{Size: 24 * time.Hour, Timezone: london}
		s.snapshots = &snapshotting{dice: s.waiting.dice, records: 41}
	}},
}

// TestDefaultWait checks that no record is late if it is delayed by less than the default grace, and its partition or
// topic pauses for less than the default idle.
func TestDefaultWait(t *testing.T) {
	playWaiting(t, 4, nil, func(seed uint64) *script {
		s := drawWithDefaults(seed)
		s.drawDelayedSources(100, longestSilence)
		return s
	})
}

// TestDefaultWaitGivesWayToMemory lets the workers wait less at random moments. Records may then be late, but only after a
// worker has said so.
func TestDefaultWaitGivesWayToMemory(t *testing.T) {
	playWaiting(t, 1, []string{shortenedForMemory}, func(seed uint64) *script {
		s := drawWithDefaults(seed)
		s.waiting.memoryRunsShort = true
		s.drawDelayedSources(100, longestSilence)
		return s
	})
}

// TestDefaultWaitGivesWayToReplay has a max_replay that is too low for the default wait. No commit may need a longer replay,
// since a restart would be refused.
func TestDefaultWaitGivesWayToReplay(t *testing.T) {
	playWaiting(t, 3, []string{shortenedForReplay}, func(seed uint64) *script {
		s := drawWithDefaults(seed)
		s.waiting.limitsReplay = true
		s.drawDelayedSources(10, 20*sec)             // A longer pause, or more delays, would need more room under any wait.
		s.spec.MaxReplay = 2 * s.replayOfLeastWait() // The default wait has to give way.
		return s
	})
}

// TestScanOfUnsortedHistory checks that a first run under --until-end counts all records, in whatever order they are.
func TestScanOfUnsortedHistory(t *testing.T) {
	playWaiting(t, 2, nil, func(seed uint64) *script {
		s := drawWithDefaults(seed)
		s.untilEnd = true
		s.closeOpen = s.waiting.chance(50)
		s.drawUnsortedHistory()
		return s
	})
}

// playWaiting plays each kind of windows for some rounds, and for more in a long test.
func playWaiting(t *testing.T, rounds int, events []string, draw func(seed uint64) *script) {
	report := newReport(t)
	seeds.Run(t, seeds.Kind{
		Count:  len(windowKinds) * testsize.Rounds(rounds, 10*rounds),
		Events: seeds.From(len(windowKinds), append(events, producedRecords, names[killed])...),
		Play: func(run *seeds.Schedule) error {
			w := worldOf(run, draw)
			shortenings := map[engine.WaitLimit]int{}
			w.script.waiting.shortenings = shortenings
			if w.script.spec.Window.Timezone != nil && !w.script.untilEnd {
				w.at(w.script.quiet+w.script.patience(), w.endBeforeNextMidnight)
			}
			w.play()
			if len(shortenings) == 0 {
				w.checkAllCounted()
			} else if !w.script.waiting.mayGiveWay() {
				w.judge.violate("the wait was shortened without a limit: %v", shortenings)
			}
			run.Counts[shortenedForMemory] += min(shortenings[engine.ByMemory], 1)
			run.Counts[shortenedForReplay] += min(shortenings[engine.ByReplay], 1)
			run.Counts[producedRecords] += w.script.records()
			run.Counts[names[killed]] += w.reached[killed]
			if err := report.add(run, w); err != nil {
				return fmt.Errorf("%s: %w", windowKinds[run.Seed%uint64(len(windowKinds))].name, err)
			}
			return nil
		},
	})
}

// endBeforeNextMidnight ends a schedule of days, since it would take too long to play the whole second day.
func (w *world) endBeforeNextMidnight() {
	w.over = true
	for _, l := range w.judge.ledgers {
		if len(l.windows) > 0 && l.windows[0].start < midnight {
			w.judge.violate("%s: the first day is still open", l.sink)
		}
	}
}

// checkAllCounted checks that every record that was produced and passes where has counted in all its windows of each size.
func (w *world) checkAllCounted() {
	if w.partial > 0 {
		w.judge.violate("%d records were late for some of their windows", w.partial)
	}
	judges := []*judge{w.judge}
	if r, ok := w.referee.(*rollupJudge); ok {
		for _, rollup := range r.sizes[1:] {
			judges = append(judges, rollup.judge)
		}
	}
	for _, j := range judges {
		for _, src := range w.script.sources {
			for offset := range src.entries {
				e := &src.entries[offset]
				if e.what == record && j.passes(src.id.Topic, e) && j.countedAt(e) == none {
					j.violate("%v offset %d, of %s, came at %s and is not counted", src.id, offset, w.clockTime(e.time), w.clockTime(e.at))
				}
			}
		}
	}
}

// drawWithDefaults returns a schedule without logs, whose spec leaves out grace and idle. It begins shortly before midnight.
func drawWithDefaults(seed uint64) *script {
	d := newDice(seed, 50)
	s := &script{
		t0: midnight - d.between(30*sec, 150*sec), polls: pick(d, 8, 30, 200), doze: 1500 * ms, tidy: d.chance(85),
		waiting: &waiting{dice: newDice(seed, 51)},
	}
	s.drawSpec(d)
	s.drawLanguage(newDice(seed, 5))
	p := &s.spec
	p.Start = spec.Start{Kind: spec.StartEarliest}
	p.MaxGroups = 10_000
	p.MaxFuture = 5 * time.Minute
	p.Late = spec.LateDeadLetter
	p.Window = spec.Window{}
	windowKinds[seed%uint64(len(windowKinds))].draw(s, d)

	p.Window.Grace = time.Duration(defaultGrace(p.Window))
	p.Window.GraceUnset = true
	p.Idle = 2 * time.Minute
	p.IdleUnset = true
	s.drawLives(d)
	return s
}

// drawPartitions adds one or two topics, and returns the partitions of each.
func (s *script) drawPartitions() (topics [][]*source) {
	d := s.waiting.dice
	for i := range max(1+d.IntN(2), len(s.spec.Sources)) {
		var partitions []*source
		for id := range int32(1 + d.IntN(3)) {
			partitions = append(partitions, &source{id: stream.Partition{Topic: s.topic(i), ID: id}})
		}
		topics = append(topics, partitions)
		s.sources = append(s.sources, partitions...)
	}
	return topics
}

// produce returns the records that a producer makes for a partition in a span of time. Each is appended at its event time.
func (s *script) produce(to *source, times span, gap int64) (log []entry) {
	p := &producer{dice: s.waiting.dice, s: s, to: to}
	for at := times.from; at < times.until; at += p.between(1, 2*gap) {
		e := entry{at: at, time: at, schema: 1, a: p.value(), b: nan}
		p.enrich(&e)
		e.stamp = at
		log = append(log, e)
	}
	return log
}

// drawDelayedSources writes about four minutes of records, while faults strike. At most some percent of them are delayed
// one by one. In addition, partitions and whole topics pause for up to some time.
func (s *script) drawDelayedSources(percent int, longestPause int64) {
	d := s.waiting.dice
	times := span{s.t0 - d.between(0, 10*sec), s.t0 + 240*sec}
	drawPause := func() span {
		from := max(times.from, d.between(times.from-60*sec, times.until)) // Some partitions are empty at first.
		return span{from, from + pick(d, longestPause, d.between(sec, longestPause))}
	}
	for _, partitions := range s.drawPartitions() {
		var ofTopic []span
		if d.chance(40) {
			ofTopic = append(ofTopic, drawPause())
		}
		for _, src := range partitions {
			own := times
			if d.chance(20) { // Its producer stops for good, perhaps before its first record.
				own.until = d.between(times.from-60*sec, times.until)
			}
			src.entries = s.produce(src, own, pick(d, sec, 2*sec, 4*sec))
			s.delay(src.entries, percent)
			pauses := slices.Clone(ofTopic)
			if d.chance(40) {
				pauses = append(pauses, drawPause())
			}
			for _, pause := range pauses {
				holdBack(src.entries, pause, times.from)
			}
		}
	}
	for _, after := range []int64{0, 100 * sec, 200 * sec} {
		s.drawFaultsAfter(after)
	}
	s.settleQuiet()
}

// delay lets at most some percent of the records of a log come later, by up to the default grace.
func (s *script) delay(log []entry, percent int) {
	d := s.waiting.dice
	longest := int64(s.spec.Window.Grace) - delayMargin
	percent = min(percent, pick(d, 0, 10, 50, 100))
	for i := range log {
		if d.chance(percent) {
			log[i].at += pick(d, longest, d.between(0, longest), d.between(0, longest))
		}
	}
	slices.SortStableFunc(log, func(a, b entry) int { return cmp.Compare(a.at, b.at) })
}

// holdBack lets the records that would come during a pause come at its end. A partition is silent from its last record
// that has advanced its event time, so the pause ends early if that silence would get too long. No partition has a record
// before the time begin.
func holdBack(log []entry, pause span, begin int64) {
	silentSince := begin
	largest := none
	for _, e := range log {
		if e.at < pause.from && e.time > largest {
			largest = e.time
			silentSince = e.at
		}
	}
	pause.until = min(pause.until, silentSince+longestSilence)
	for i := range log {
		if pause.has(log[i].at) {
			log[i].at = pause.until
		}
	}
}

// drawFaultsAfter adds the usual faults, but for a later part of the schedule. One of them is a kill.
func (s *script) drawFaultsAfter(d int64) {
	first := len(s.faults)
	s.drawFaults(s.waiting.dice)
	at := s.t0 + s.waiting.between(sec, 30*sec)
	s.faults = append(s.faults, fault{what: kill, process: s.waiting.IntN(len(s.lives)), at: at, until: at})
	for i := range s.faults[first:] {
		f := &s.faults[first+i]
		f.at += d
		f.until += d
		// Two processes with one name stop only if they fence each other twice in a minute. In a silence they would take
		// turns for ever, since each begins the two minutes of idle anew.
		if f.what == twin {
			f.what = freeze
		}
	}
}

// replayOfLeastWait returns a replay that is long enough for a grace of 1 s and an idle of 10 s. That is the most records
// that come for one shard while its longest window is open, and for one more minute of pauses, outages and waiting.
func (s *script) replayOfLeastWait() int64 {
	length := max(s.spec.Window.Size, 2*s.spec.Window.Max)
	for _, r := range s.spec.Rollups {
		length = max(length, r.Size)
	}
	arrivals := map[string][]int64{} // by shard
	for _, src := range s.sources {
		shard := s.sink(src.id.Topic)
		if s.spec.Shard == spec.ShardPartition {
			shard = fmt.Sprint(src.id)
		}
		for _, e := range src.entries {
			arrivals[shard] = append(arrivals[shard], e.at)
		}
	}
	most := 1
	for _, times := range arrivals {
		slices.Sort(times)
		for first, at := range times {
			end, _ := slices.BinarySearch(times, at+int64(length)+60*sec)
			most = max(most, end-first)
		}
	}
	return int64(most)
}

// drawUnsortedHistory writes the same ten minutes of several devices into each partition, one device after another or
// shuffled. The processes start when all of it is there, and are slow enough for faults to strike.
func (s *script) drawUnsortedHistory() {
	d := s.waiting.dice
	s.drawPartitions()
	for _, src := range s.sources {
		for range pick(d, 0, 2, 3) {
			from := midnight - d.between(200*sec, 400*sec)
			src.entries = append(src.entries, s.produce(src, span{from, from + 600*sec}, pick(d, 2*sec, 5*sec))...)
		}
		if d.chance(25) {
			d.Shuffle(len(src.entries), func(i, k int) { src.entries[i], src.entries[k] = src.entries[k], src.entries[i] })
		}
		for i := range src.entries {
			src.entries[i].at = midnight + 500*sec
		}
	}
	s.t0 = midnight + 600*sec
	s.polls = pick(d, 3, 8)
	s.cells = pick(d, 0, 16, 64) // With few group states, the watermark of a backlog and its commits follow at once.
	s.lives = nil
	s.drawLives(d)
	for i := range s.lives {
		s.lives[i].leave = never
	}
	s.drawFaults(d)
	for range 3 {
		at := s.t0 + d.between(sec, 20*sec)
		s.blackOut(d, fault{at: at, until: at})
	}
	s.settleQuiet()
}
