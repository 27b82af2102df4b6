package chain

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/aggrun/aggrun/internal/tools/testsize"
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/stages"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/verify/allowance"
	"github.com/aggrun/aggrun/pipeline/verify/simulation/invariants"
	"github.com/aggrun/aggrun/pipeline/verify/simulation/seeds"
)

// The events that the schedules have to reach.
const (
	kills           = "kills"
	longDeaths      = "workers that stay dead"
	leftOpen        = "kills that leave a transaction open"
	aborts          = "aborted transactions"
	slowMarkers     = "markers that come late"
	moves           = "moves of a shard"
	stalls          = "stalled fetches"
	pauses          = "partitions that are paused for alignment"
	slowLooks       = "looks that are held up"
	failedLooks     = "looks that fail"
	missingEnds     = "ends that a look does not get"
	slowMarks       = "marks that are held up"
	slowAssignments = "assignments that are held up"
	idleMarks       = "marks of an idle stage"
	backlogs        = "backlogs that are read ahead"
	runsToEnd       = "runs under --until-end"
	afterNoise      = "first records after nothing but tombstones"
	earlyCloses     = "runs under --close-open before that of the first stage"
	singles         = "comparisons with a real single pipeline"
	threeStages     = "schedules with three stages"
	results         = "results"
)

func TestSchedules(t *testing.T) {
	var allowances allowance.Tally
	defer func() { t.Log(&allowances) }()
	seeds.Run(t, seeds.Kind{
		Count: testsize.Rounds(20, 2000),
		Failed: []uint64{
			3,         // --close-open wrote results that were ahead of the clock, and the next stage refused them
			693, 1322, // a first stage moved the watermark ahead of the clock while a raw source was idle
			581, 619, // the usual delay of an idle first stage was ignored while another one was busy
			2075, 2343, 6292, 7847, 8168, // a first stage without records was assumed to have no delay
			17, 24, // a partition that kept getting tombstones stopped the next stage
			9450, 34683, // few other seeds catch the mutants silent-shard-passes-clock and grace-of-idle-shard
		},
		Events: seeds.From(2000, kills, longDeaths, leftOpen, aborts, slowMarkers, moves, stalls, pauses, slowLooks, failedLooks,
			missingEnds, slowMarks, slowAssignments, idleMarks, backlogs, runsToEnd, singles, threeStages, results,
			string(bySilence), string(byOneSource), string(byAll), string(byCloseOpen), string(byRuns), afterNoise, earlyCloses),
		Play: func(run *seeds.Schedule) error {
			return playSchedule(run, false, &allowances)
		},
	})
}

// TestTroubles adds lost records, new topics, changed specs and backfills to the schedules.
func TestTroubles(t *testing.T) {
	var allowances allowance.Tally
	defer func() { t.Log(&allowances) }()
	seeds.Run(t, seeds.Kind{
		Count: testsize.Rounds(20, 1000),
		Failed: []uint64{
			141, 161, // a day closed before the result came that straddles its end
			344, 782, // a third stage did not wait for a first one whose topics were hidden
			363,         // a third stage closed a window before the second had passed the first one's gap on
			3528,        // an offset before the start of the log was never committed again, so a run did not end
			6281, 13572, // a watermark that had overlooked a hidden shard stayed in force after the permission was granted
			12334,        // a pattern whose commits were all hidden gave no warning
			12826,        // --close-open made a stage with window.empty write results that the next one took for future records
			10817, 16593, // a new topic made up for a hidden one in the number of topics
		},
		Events: seeds.From(1000, cutBeforeStart, startSettings, outages, cutSinks, newTopics, unusableTopics, hiddenTopics, staleLists,
			changedFilters, resizes, backfills, withdrawals, filledWindows, laterSkips, stageSkips, threeStages,
			exactResults, warnedResults, calmResults, carrying(stream.StageRewritten), carrying(stream.StageNotFollowed),
			carrying(stream.WindowsPartial), carrying(stream.WindowsUncertain), carrying(stream.StartEstimated)),
		Play: func(run *seeds.Schedule) error { return playSchedule(run, true, &allowances) },
	})
}

func playSchedule(run *seeds.Schedule, troubled bool, allowances *allowance.Tally) error {
	b := newBroker(run, troubled)
	err := b.play()
	if err == nil {
		err = b.judgeAsOnePipeline(allowances)
	}
	return errors.Join(err, b.invariants.Err())
}

// TestWithoutMarks shows that the judge can fail: stages that estimate their watermarks lose records.
func TestWithoutMarks(t *testing.T) {
	schedules := testsize.Rounds(30, 200)
	wrong := 0
	for seed := range uint64(schedules) {
		b := newBroker(&seeds.Schedule{Seed: seed, Counts: map[string]int{}}, false)
		b.withoutMarks = true
		if errors.Is(b.play(), errWrong) {
			wrong++
		}
	}
	t.Logf("%d of %d schedules have written a wrong result", wrong, schedules)
	if wrong < schedules/5 {
		t.Error("the schedules are too gentle, because they hardly need the marks")
	}
}

func newBroker(run *seeds.Schedule, troubled bool) *broker {
	w := newWorld(run.Seed, troubled)
	b := &broker{
		world: w, Schedule: run, now: w.start,
		logs: map[stream.Partition][]entry{}, invariants: invariants.NewMonitor(run.Trace),
	}
	if troubled {
		b.drawTroubles()
	}
	return b
}

func (b *broker) play() error {
	b.logf("live %t, unit %d, delay %d, disorder %d, faults until %s, %s, partitions %v",
		b.live, b.unit, b.delay, b.disorder, b.inUnits(b.faultsEnd), b.ending, b.partitions)
	b.Counts[string(b.ending)]++
	if b.stages[len(b.stages)-1].name == "third" {
		b.Counts[threeStages]++
	}
	for _, s := range b.stages {
		g, err := b.newGroup(s)
		if err != nil {
			return err
		}
		b.groups = append(b.groups, g)
		b.plans = append(b.plans, g.plan)
		g.restart(0, max(s.startsAt, b.now))
		g.restart(1, max(s.startsAt, b.now))
	}

	if !b.live {
		b.rarity = oneOf(b.world, 1, 2, 6)
	}
	if err := b.runUntil(b.runsFrom, b.unit); err != nil {
		return err
	}
	b.rarity = 0
	if err := b.finish(); err != nil || b.troubled {
		return err
	}
	return b.compareWithOnePipeline()
}

func (b *broker) newGroup(s *stage) (*group, error) {
	b.logf("stage %+v", *s)
	plan, err := s.compile()
	if err != nil {
		return nil, err
	}
	g := &group{
		broker: b, stage: s, plan: plan, ids: b.existingPartitions(s),
		commits: map[stream.Partition]checkpoint.Committed{}, owner: map[string]int{},
	}
	for _, id := range g.ids {
		g.owner[plan.Shard(id)] = b.IntN(2)
	}
	return g, nil
}

// runUntil lets all workers take steps, at most pace apart, until a clock time.
func (b *broker) runUntil(end, pace int64) error {
	for b.now < end {
		b.pass(b.upTo(pace))
		if err := b.causeTroubles(); err != nil {
			return err
		}
		for _, i := range b.Perm(2 * len(b.groups)) {
			g := b.groups[i/2]
			if err := g.act(i % 2); err != nil {
				return fmt.Errorf("%s: %w", g.name, err)
			}
		}
	}
	return nil
}

// act lets a worker take a step, or suffer a fault.
func (g *group) act(i int) error {
	switch {
	case g.now < g.startsAt:
	case g.fault(kills, 80):
		g.restart(i, g.now)
	case g.fault(longDeaths, 250):
		g.restart(i, g.now+g.upTo(30*g.unit))
	case g.fault(moves, 80):
		g.owner[g.plan.Shard(oneOf(g.world, g.ids...))] ^= 1
		g.logf("%s now has the owners %v", g.name, g.owner)
		g.workers[0].own(g.share(0))
		g.workers[1].own(g.share(1))
	case g.fault(runsToEnd, 300):
		g.startRunToEnd(false)
	case g.workers[i].hasEnded(false):
		g.restart(i, g.now)
	default:
		err := g.workers[i].step()
		if !errors.Is(err, errKilled) {
			return err
		}
		g.restart(i, g.now)
	}
	return nil
}

func (g *group) share(i int) []stream.Partition {
	return slices.DeleteFunc(slices.Clone(g.ids), func(id stream.Partition) bool { return g.owner[g.plan.Shard(id)] != i })
}

// restart replaces a worker by one that starts at a clock time.
func (g *group) restart(i int, at int64) {
	g.logf("worker %d of %s is down until %s", i, g.name, g.inUnits(at))
	g.workers[i] = g.newWorker(checkpoint.Origin{Now: at}, false)
	g.workers[i].own(g.share(i))
}

// startRunToEnd replaces the workers of a stage by a run under --until-end.
func (g *group) startRunToEnd(closeOpen bool) *worker {
	g.logf("%s runs to the end", g.name)
	g.discover()
	origin := checkpoint.Origin{Now: g.now, UntilEnd: true, Stops: map[stream.Partition]int64{}}
	for _, id := range g.ids {
		origin.Stops[id] = g.end(id).Stable
	}
	for _, link := range stages.Followed(g.plan, g.plans) {
		origin.FollowedSinks = append(origin.FollowedSinks, link.Topic)
	}
	clear(g.owner)
	g.restart(1, g.now)
	g.workers[0] = g.newWorker(origin, closeOpen)
	g.workers[0].own(g.ids)
	return g.workers[0]
}

// hasEnded reports whether a worker under --until-end would exit now.
func (w *worker) hasEnded(closeOpen bool) bool {
	return w.origin.UntilEnd && w.engine.Finished() && w.plan.Reached(w.origin, w.commits, closeOpen)
}

// finish waits until everything is written, and returns the judge's verdict.
func (b *broker) finish() error {
	if b.ending == byCloseOpen {
		return b.finishByCloseOpen()
	}
	for {
		if err := b.continueUntil(max(b.now, b.faultsEnd) + 40*b.unit); err != nil {
			return err
		}
		err := b.judge()
		if err == nil && b.ending == byRuns {
			b.ending = byCloseOpen // All windows are due after that.
			return b.finishByCloseOpen()
		}
		if !errors.Is(err, errMissing) || b.now > b.deadline {
			return err
		}
	}
}

func (b *broker) finishByCloseOpen() error {
	if b.oneIn(2) {
		b.Counts[earlyCloses]++
		if err := b.runAllToEnd(len(b.groups) - 1); err != nil {
			return err
		}
	}
	if err := b.runAllToEnd(0); err != nil {
		return err
	}
	return b.judge()
}

// continueUntil lets the stages work without faults until a clock time.
func (b *broker) continueUntil(end int64) error {
	if b.ending != byRuns {
		return b.runUntil(end, 3*b.unit)
	}
	for b.now < end {
		b.pass(b.upTo(12 * b.unit))
		if err := b.causeTroubles(); err != nil {
			return err
		}
		if err := b.runAllToEnd(len(b.groups)); err != nil {
			return err
		}
	}
	return nil
}

// runAllToEnd runs one stage after the other. Those from the index closeOpenFrom on get --close-open.
func (b *broker) runAllToEnd(closeOpenFrom int) error {
	for i, g := range b.groups {
		if err := g.runToEnd(i >= closeOpenFrom); err != nil {
			return fmt.Errorf("%s: %w", g.name, err)
		}
	}
	return nil
}

// runToEnd is a whole run under --until-end, during which no other worker takes a step.
func (g *group) runToEnd(closeOpen bool) error {
	g.writeMarkers(func(marker) bool { return true })
	run := g.startRunToEnd(closeOpen)
	for range 2000 {
		if err := run.step(); err != nil {
			return err
		}
		if run.hasEnded(closeOpen) {
			return nil
		}
	}
	return errors.New("a run under --until-end does not end")
}

// compareWithOnePipeline runs a single real pipeline over the raw records, if one can do the work of the stages.
func (b *broker) compareWithOnePipeline() error {
	single := b.asOnePipeline()
	if single == nil {
		return nil
	}
	b.Counts[singles]++
	topics := []string{single.sinks[0].topic, b.stages[len(b.stages)-1].sinks[0].topic}
	b.partitions[topics[0]] = 1
	g, err := b.newGroup(single)
	if err != nil {
		return err
	}
	if err := g.runToEnd(true); err != nil {
		return err
	}
	written := b.writtenSums()
	for key, total := range written {
		i := slices.Index(topics, key.topic)
		if i < 0 || !b.isDue(key) {
			continue
		}
		key.topic = topics[1-i]
		if written[key] != total {
			return fmt.Errorf("%s differs from %s", b.describe(key), topics[i])
		}
	}
	return nil
}
