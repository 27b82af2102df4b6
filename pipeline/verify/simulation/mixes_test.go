package simulation

import (
	"slices"
	"testing"
	"time"

	"github.com/aggrun/aggrun/internal/tools/testsize"
	"github.com/aggrun/aggrun/pipeline/verify/simulation/seeds"
	"github.com/aggrun/aggrun/spec"
)

// TestMixes plays schedules of clock windows and sessions in which every feature and every mishap is drawn by itself.
// The other kinds concentrate on one feature, and have at most one mishap.
func TestMixes(t *testing.T) {
	report := newReport(t)
	seeds.Run(t, seeds.Kind{
		Count: testsize.Rounds(20, 300),
		Stored: []uint64{
			136, 235, 649, // a change of time dropped the leeways of sessions, so a fast clock made other records late
			770,                 // the judge missed a removed record that max_future had refused
			5903,                // the judge of sessions did not wait for the usual delay of records
			9257,                // the judge overlooked a removed record that had counted while it was ahead of the clock
			11497,               // the judge saw another basis in a change of a source that had not been read
			23961,               // the judge of sessions expected a new spec to go back to a record that max_future had refused
			37958,               // the judge of sessions overlooked that a second worker had finished a takeover
			146,                 // after a resume from the sink with another time, a record counted twice without a warning
			164,                 // a recreated topic had had a record that was ahead of the clock, and its window carried no warning
			6933,                // start-estimated reached beyond the clock, because --close-open had made later sessions final
			7686,                // the judge expected a warning for an undated first record that was long before its timestamp
			10035,               // a duplicate repeated a deleted record that was dated after a resume from the sink
			11412,               // a series had lost a sample of a pane that hopping windows share with final ones
			1700444,             // the judge of sessions counted records from before the start against max_groups
			11085, 13115, 24685, // after a rollout, one window size counted a record that the others refused for max_future
			14844,       // a resume took an intact topic for a recreated one, because it began with a record from a fast clock
			9345, 30945, // a rollup that began on truncated logs lacked a record that was ahead of the clock
			// The judges did not expect records that count while they are far ahead of the clock.
			3315, 5650, 5953, 9452, 28664, 30867, 52591, 61040, 93272, 234265,
			29793, 30795, 114871, 156187, // the judge expected that a higher max_gap brings back the series that had lapsed
			910492,     // the judge expected a series to continue from a deleted record that a change of time had moved beyond the clock
			177334,     // the judge forgot the sink of a rollup that was removed, and came back with a resume
			19932,      // records of sessions counted as partly late after a resume
			15120,      // a restart found other duplicates, because the registry had learned a schema
			11195,      // after a rollout, one window size counted a record that the others refused for its schema
			23971,      // after a resume on a truncated log, a duplicate in a skipped session counted as aggregated
			63981,      // a resume took intact topics for recreated ones, because the spec had gained a time field
			2421,       // the judge overlooked a skip that a recreated topic had caused
			19811,      // the judge counted a duplicate again whose original had expired
			60578,      // the judge of sessions expected that old records are skipped, although they had arrived after a resume
			64154,      // the judge expected that a missed reset lowers an increase, but this one was to a negative value
			62556,      // --until-end ended while a shard that owed partial results had no owner
			2103, 3569, // empty windows stopped when the topic was recreated
			4317,         // under --until-end, the offset of an earlier topic passed for the end of the new one
			7465,         // two workers under --until-end waited for each other, because their clocks differed
			17483, 30139, // a rollup that was added after a later start began with a window that lacked records
			31434, // in a topic that was recreated after a resume, late records counted as skipped
			38978, // after a resume under --until-end, a late record of a rollup counted as skipped
			8451,  // after a resume on a recreated topic, a rollup that had no results yet got no warning
			// A resume took intact topics for recreated ones, because the spec had gained a time field.
			3041, 7774, 9106, 12146, 15885, 2026122700317,
			// The judge took a shard whose committed topics were all recreated for a new one.
			17563, 17912,
			// The judge remembered the open windows of a shard that had neither offsets nor results left.
			2968,
			// The judge took a record for a duplicate although its original had never counted, and was lost.
			14629,
			// These were faults of the judges.
			205, 322, 387, 602, 2374, 2739, 3803, 6898, 6993, 8092, 13777, 14618, 16684, 17514, 19466, 19814, 20209, 20728, 29011,
		},
		Events: func(n int) []string {
			rare := []string{revisionsGivenUp, "a learned schema under unique with a halt"}
			usual := slices.Concat(mixEvents(), settingEvents, []string{sessionStraggler})
			usual = slices.DeleteFunc(usual, func(event string) bool { return slices.Contains(rare, event) })
			for _, combination := range rareCombinations() {
				rare = append(rare, combination.name)
			}
			return slices.Concat(seeds.From(900, usual...)(n), seeds.From(5000, rare...)(n))
		},
		Play: func(run *seeds.Schedule) error {
			w := worldOf(run, func(seed uint64) *script { return drawMixed(seed, nil) })
			if w.script.hasSessions() && w.hasStraggler() {
				run.Counts[sessionStraggler]++
			}
			err := report.verdict(run, w)
			w.countPairs(run.Counts)
			w.countRareCombinations(run.Counts)
			return err
		},
	})
}

// drawMixed draws a schedule of TestMixes, with the lookups and filters that q adds.
func drawMixed(seed uint64, q *queries) *script {
	if d := newDice(seed, 81); d.chance(25) {
		return drawMixedSessions(seed, d, q)
	}
	d := newDice(seed, 70)
	s := draw(seed)
	s.drawMixes(seed, specMixes)
	if s.next != nil && newDice(seed, 77).chance(15) {
		s.runToEnd()
	}
	s.drawMishaps(d)
	if d.chance(40) {
		s.drawCarry(newDice(seed, 71))
	}
	if d.chance(40) {
		s.drawSnapshots(newDice(seed, 72))
	}
	if d.chance(40) {
		s.drawRollups(newDice(seed, 73), true)
		if more := newDice(seed, 76); more.chance(50) {
			s.changeRollupsToo(more)
		}
	}
	if d.chance(40) {
		s.setUpdates(d, spec.Updates{Every: pick[time.Duration](d, 100, 400, 1000, 2500) * time.Millisecond})
	}
	revising := newDice(seed, 78)
	revises := !s.carries() && revising.chance(35) // the spec refuses revise with a carry
	if revises {
		s.drawRevise(revising, newDice(seed, 79))
	} else {
		s.drawTruncation(newDice(seed, 79))
	}
	if changing := newDice(seed, 80); changing.chance(60) && s.next != nil {
		s.changeSettings(changing)
	}
	q.drawEarly(s)
	if d.chance(40) {
		s.drawUnique(newDice(seed, 74))
	}
	s.drawMixes(seed, finalMixes)
	q.drawLate(s)
	if s.spec.Updates.Revise > 0 || s.rolledOut().spec.Updates.Revise > 0 {
		s.judging.by = judgeOfRevisions
	} else {
		s.judging = judging{by: judgeOfUpdates, mixed: d.chance(10)}
	}
	return s
}

// runToEnd turns a schedule with a rollout into runs under --until-end. These are short, so the rollout comes early.
func (s *script) runToEnd() {
	s.untilEnd = true
	s.unmet = 0
	for _, l := range s.lives {
		for i := range l.turns {
			l.turns[i].at = s.t0 + (l.turns[i].at-s.t0)/5
		}
	}
}

// drawMishaps adds mishaps to a schedule, whichever it has already, and whether or not a spec is rolled out.
func (s *script) drawMishaps(d dice) {
	if d.chance(25) && s.spec.Shard != spec.ShardPartition { // --resume-from-sink refuses shard: partition
		s.loss = s.t0 + d.between(5*sec, 30*sec)
	}
	if d.chance(25) {
		s.anew = s.t0 + d.between(5*sec, 25*sec)
	}
	if d.chance(10) {
		s.halt = pick(d, truncated, trimmed, foreign, expired, schemaGone)
	}
	if s.halt == expired {
		s.loss = 0 // that is the same event, after which the pipeline is started with --resume-from-sink
	}
	if d.chance(20) {
		s.offsets = 1 + d.IntN(2000)
	}
	if s.untilEnd {
		// The runs are short, so their mishaps have to come early.
		s.loss -= max(s.loss-s.t0, 0) * 9 / 10
		s.anew -= max(s.anew-s.t0, 0) * 9 / 10
	}
	s.settleQuiet()
}
