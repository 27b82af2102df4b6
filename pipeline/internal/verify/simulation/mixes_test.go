package simulation

import (
	"slices"
	"testing"
	"time"

	"github.com/aggrun/aggrun/internal/testsize"
	"github.com/aggrun/aggrun/pipeline/internal/verify/simulation/seeds"
	"github.com/aggrun/aggrun/spec"
)

// TestMixes plays schedules of clock windows and sessions in which every feature and every mishap is drawn by itself.
// The other kinds concentrate on one feature, and have at most one mishap.
func TestMixes(t *testing.T) {
	report := newReport(t)
	seeds.Run(t, seeds.Kind{
		Count: testsize.Rounds(20, 300),
		Failed: slices.Concat([]uint64{
			136, 235, 649, // a change of time dropped the leeways of sessions, so a fast clock made other records late
			770,     // the judge missed a removed record that max_future had refused
			5903,    // the judge of sessions did not wait for the usual delay of records
			9257,    // the judge overlooked a removed record that had counted while it was ahead of the clock
			11497,   // the judge saw another basis in a change of a source that had not been read
			23961,   // the judge of sessions expected a new spec to go back to a record that max_future had refused
			37958,   // the judge of sessions overlooked that a second worker had finished a takeover
			146,     // after a resume from the sink with another time, a record counted twice without a warning
			164,     // a recreated topic had had a record that was ahead of the clock, and its window carried no warning
			6933,    // start-estimated reached beyond the clock, because --close-open had made later sessions final
			7686,    // the judge expected a warning for an undated first record that was long before its timestamp
			10035,   // a duplicate repeated a deleted record that was dated after a resume from the sink
			11412,   // a series had lost a sample of a pane that hopping windows share with final ones
			1700444, // the judge of sessions counted records from before the start against max_groups
		}, latestFailures, laterFailures, earlyFailures),
		Events: func(n int) []string {
			rare := []string{revisionsGivenUp, "a learned schema under unique with a halt"}
			usual := slices.Concat(mixEvents(), settingEvents, []string{sessionStraggler})
			usual = slices.DeleteFunc(usual, func(event string) bool { return slices.Contains(rare, event) })
			for _, mix := range slices.Concat(latestMixes(), wideMixes()) {
				rare = append(rare, mix.name)
			}
			return slices.Concat(seeds.From(900, usual...)(n), seeds.From(5000, rare...)(n))
		},
		Play: func(run *seeds.Schedule) error {
			w := mixedWorld(run, nil)
			err := report.verdict(run, w)
			w.countPairs(run.Counts)
			w.countLatestMixes(run.Counts)
			return err
		},
	})
}

// latestFailures are the seeds that have failed without any of the mixes that wideDice draws.
var latestFailures = []uint64{
	11085, 13115, 24685, // after a rollout, one window size counted a record that the others refused for max_future
	14844,       // a resume took an intact topic for a recreated one, because it began with a record from a fast clock
	9345, 30945, // a rollup that began on truncated logs lacked a record that was ahead of the clock
	// The judges did not expect records that count while they are far ahead of the clock.
	3315, 5650, 5953, 9452, 28664, 30867, 52591, 61040, 93272, 234265,
	29793, 30795, 114871, 156187, // the judge expected that a higher max_gap brings back the series that had lapsed
	177334, // the judge forgot the sink of a rollup that was removed, and came back with a resume
}

// laterFailures are the seeds that have failed without any of the mixes that latestDice draws.
var laterFailures = []uint64{
	19932, // records of sessions counted as partly late after a resume
	15120, // a restart found other duplicates, because the registry had learned a schema
	11195, // after a rollout, one window size counted a record that the others refused for its schema
	23971, // after a resume on a truncated log, a duplicate in a skipped session counted as aggregated
	63981, // a resume took intact topics for recreated ones, because the spec had gained a time field
	2421,  // the judge overlooked a skip that a recreated topic had caused
	19811, // the judge counted a duplicate again whose original had expired
	60578, // the judge of sessions expected that old records are skipped, although they had arrived after a resume
	64154, // the judge expected that a missed reset lowers an increase, but this one was to a negative value
	62556, // --until-end ended while a shard that owed partial results had no owner
}

// earlyFailures are the seeds that have failed without any of the mixes that laterDice draws.
var earlyFailures = []uint64{
	2103, 3569, // empty windows stopped when the topic was recreated
	4317,         // under --until-end, the offset of an earlier topic passed for the end of the new one
	7465,         // two workers under --until-end waited for each other, because their clocks differed
	17483, 30139, // a rollup that was added after a later start began with a window that lacked records
	31434, // in a topic that was recreated after a resume, late records counted as skipped
	38978, // after a resume under --until-end, a late record of a rollup counted as skipped
	// A resume took intact topics for recreated ones, because the spec had gained a time field.
	3041, 7774, 9106, 12146, 15885, 2026122700317,
	// The judge took a shard whose committed topics were all recreated for a new one.
	17563, 17912,
	// These were faults of the judges.
	205, 322, 387, 602, 2374, 2739, 3803, 6898, 6993, 8092, 13777, 14618, 16684, 17514, 19466, 19814, 20209, 20728, 29011,
}

// laterDice returns the dice of a mix, and whether a seed has that mix, which percent of all seeds do. The seeds in
// earlyFailures never have it, because another schedule would no longer reach the bug for which they are kept.
func laterDice(seed, stream uint64, percent int) (d dice, drawn bool) {
	d = newDice(seed, stream)
	drawn = d.chance(percent)
	return d, drawn && !slices.Contains(earlyFailures, seed)
}

// latestDice is like laterDice, for the mixes that the seeds in laterFailures never have either.
func latestDice(seed, stream uint64, percent int) (d dice, drawn bool) {
	d, drawn = laterDice(seed, stream, percent)
	return d, drawn && !slices.Contains(laterFailures, seed)
}

// drawLatestMixes adds the mixes that clock windows and sessions share. Only drawWideMixes may come after it.
func (s *script) drawLatestMixes(seed uint64) {
	if d, drawn := latestDice(seed, 86, 20); drawn {
		s.approachMaxFuture(d)
	}
	if d, drawn := latestDice(seed, 87, 10); drawn && !s.searches() { // The other schedules have had their chance.
		s.learnLater(d)
	}
	if d, drawn := latestDice(seed, 88, 12); drawn {
		s.learnMany(d)
	}
	if d, drawn := latestDice(seed, 89, 20); drawn && s.devices != nil {
		s.cells = 2 + d.IntN(12) // drawAlignment spares the schedules with wrong clocks.
	}
	_, s.recreatesAny = latestDice(seed, 90, 50)
	if d, drawn := latestDice(seed, 91, 25); drawn && s.next != nil {
		s.widenRollout(d)
	}
}

// widenRollout adds to a rollout what the other draws never give it: another max_future for sessions, other series and
// another max_gap for a carry, and a topic that the new spec does not see at first for sessions and for --until-end.
func (s *script) widenRollout(d dice) {
	hasSessions := s.spec.Window.Session > 0
	if hasSessions && d.chance(50) {
		s.next.MaxFuture = pick[time.Duration](d, 0, 5, 60) * time.Second
		s.approachMaxFuture(d)
	}
	expires := s.snapshots != nil && s.snapshots.expires // See expireInAnyCase.
	if s.next.MaxGap != 0 && !expires {
		s.next.MaxGap = pick(d, 700*time.Millisecond, 3*time.Second, 10*time.Second)
		s.next.Series = s.next.Series[d.IntN(len(s.next.Series)+1):]
	}
	if hasSessions || s.untilEnd {
		s.drawUnmet(d)
		s.settleQuiet()
	}
}

func mixedWorld(run *seeds.Schedule, q *queries) *world {
	if d, drawn := laterDice(run.Seed, 81, 25); drawn {
		return mixedSessionWorld(run, d, q)
	}
	d := newDice(run.Seed, 70)
	s := draw(run.Seed)
	s.widenSpecs(run.Seed)
	if s.next != nil && newDice(run.Seed, 77).chance(15) {
		s.runToEnd()
	}
	s.drawMishaps(d)
	if d.chance(40) {
		s.drawCarry(newDice(run.Seed, 71))
	}
	if d.chance(40) {
		s.drawSnapshots(newDice(run.Seed, 72))
	}
	if d.chance(40) {
		s.drawRollups(newDice(run.Seed, 73), true)
		if more := newDice(run.Seed, 76); more.chance(50) {
			s.changeRollupsToo(more)
		}
	}
	if d.chance(40) {
		s.setUpdates(d, spec.Updates{Every: pick[time.Duration](d, 100, 400, 1000, 2500) * time.Millisecond})
	}
	revising := newDice(run.Seed, 78)
	revises := !s.carries() && revising.chance(35) // the spec refuses revise with a carry
	if revises {
		s.drawRevise(revising, newDice(run.Seed, 79))
	} else {
		s.drawTruncation(newDice(run.Seed, 79))
	}
	if changing, drawn := laterDice(run.Seed, 80, 60); drawn && s.next != nil {
		s.changeSettings(changing)
	}
	q.drawEarly(s)
	if d.chance(40) {
		s.drawUnique(newDice(run.Seed, 74), run.Counts)
	}
	if expiring, drawn := laterDice(run.Seed, 85, 30); drawn && s.snapshots != nil {
		s.expireInAnyCase(expiring)
	}
	if learning, drawn := laterDice(run.Seed, 82, 40); drawn && s.searches() {
		s.learnLater(learning)
	}
	s.drawLatestMixes(run.Seed)
	s.drawWideMixes(run.Seed)
	q.drawLate(s)
	w := newWorld(s, run.Seed, run.Trace)
	if s.spec.Updates.Revise > 0 || s.rolledOut().spec.Updates.Revise > 0 {
		w.referee = newRevisionsJudge(newUpdatesJudge(w, false, run.Counts))
	} else {
		w.referee = newUpdatesJudge(w, d.chance(10), run.Counts)
	}
	return w
}

// expireInAnyCase lets the sources lose the records that snapshots hold, even if there is a mishap or a rollout.
//
// The exception is a rollout that changes what the open windows hold. Without their records, it either stops until an
// operator decides, or leaves those values null that the snapshots lack, such as new aggregates or the first values
// for a higher min_sample_size. drawWideMixes draws that, and expiredchange.go judges it.
func (s *script) expireInAnyCase(d dice) {
	if s.next != nil && d.chance(50) {
		*s.next = s.spec
		s.next.Window.Grace += time.Second
	}
	next := s.rolledOut().spec
	if sameContent(s.spec, next) && s.spec.MinSample == next.MinSample {
		s.snapshots.expires = true
	}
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

// ingredient is a feature or a mishap. A mishap counts only if it has really happened.
type ingredient struct {
	name string
	in   func(*world) bool
}

// ingredients are what the schedules of clock windows are made of.
var ingredients = []ingredient{
	{"a carry", func(w *world) bool { return len(w.script.columns()) > 0 }},
	{"snapshots", func(w *world) bool { return w.script.snapshots != nil }},
	{"expiry behind snapshots", func(w *world) bool { return w.script.snapshots != nil && w.script.snapshots.expired > 0 }},
	{"rollups", func(w *world) bool { return len(w.script.spec.Rollups) > 0 }},
	{"partial results", func(w *world) bool { return w.script.spec.Updates.Every > 0 }},
	{"revisions", func(w *world) bool { return w.script.spec.Updates.Revise > 0 }},
	{"unique", func(w *world) bool { return w.script.repeating != nil }},
	{"shard: partition", func(w *world) bool { return w.script.spec.Shard == spec.ShardPartition }},
	{"several sources", func(w *world) bool { return len(w.script.spec.Sources) > 1 }},
	{"a sink that refuses results", func(w *world) bool { return len(w.script.denials) > 0 }},
	{"retention during the run", func(w *world) bool { return w.script.truncates > 0 }},
	{"a later start", func(w *world) bool { return w.script.spec.Start.Kind != spec.StartEarliest }},
	{"--until-end", func(w *world) bool { return w.script.untilEnd }},
	{"split commits", func(w *world) bool { return w.reached[inParts] > 0 }},
	{"a rollout", func(w *world) bool { return w.reached[rolledOut] > 0 }},
	{"lost offsets", func(w *world) bool { return w.reached[followed] > 0 }},
	{"a recreated topic", func(w *world) bool { return w.reached[madeAnew] > 0 }},
	{"a learned schema", (*world).learnedSchema},
	{"a learned schema under unique", func(w *world) bool { return w.script.repeating != nil && w.learnedSchema() }},
	{"a halt", func(w *world) bool { return w.halted }},
}

// mixEvents lists every pair of ingredients that can occur, so that no draw can exclude one unnoticed.
func mixEvents() []string {
	impossible := []string{
		"a carry with revisions",                // the spec refuses it
		"shard: partition with several sources", // the spec refuses it
		"shard: partition with lost offsets",    // --resume-from-sink refuses it
		"shard: partition with split commits",   // such a shard has only one offset
	}
	pairs := slices.Concat(pairsOf("", ingredients), pairsOf(ofSessions, sessionIngredients()))
	return slices.DeleteFunc(pairs, func(pair string) bool { return slices.Contains(impossible, pair) })
}

// ofSessions begins the name of a pair in a schedule of sessions.
const ofSessions = "sessions: "

func pairsOf(prefix string, all []ingredient) (pairs []string) {
	for i, a := range all {
		for _, b := range all[i+1:] {
			pairs = append(pairs, prefix+a.name+" with "+b.name)
		}
	}
	return pairs
}

func (w *world) countPairs(counts map[string]int) {
	prefix := ""
	all := slices.Clone(ingredients)
	if w.script.spec.Window.Session > 0 {
		prefix = ofSessions
		all = sessionIngredients()
	}
	present := slices.DeleteFunc(all, func(i ingredient) bool { return !i.in(w) })
	for _, pair := range pairsOf(prefix, present) {
		counts[pair]++
	}
}

// latestMixes returns the events of drawLatestMixes. They are too rare to be demanded with every other ingredient, so
// they are paired with those that the other kinds of schedules keep them apart from.
func latestMixes() []ingredient {
	skips := func(w *world) bool { return w.script.spec.OnError == spec.OnErrorSkip }
	keepsCarry := func(w *world) bool { return w.reached[rolledOut] > 0 && w.script.next.MaxGap != 0 }
	hasSessions := func(w *world) bool { return w.script.spec.Window.Session > 0 }
	all := []ingredient{
		{"a replay that ends the schedule, because of too many schema ids", func(w *world) bool { return w.inexactReplay }},
		{"a learned schema under on_error: skip, without a search", func(w *world) bool {
			return skips(w) && !w.script.searches() && w.learnedSchema()
		}},
		{"wrong clocks with a low bound for pausing", func(w *world) bool {
			return w.script.devices != nil && 0 < w.script.cells && w.script.cells < 8*32
		}},
		{"a rollout that changes max_future for sessions", func(w *world) bool {
			return hasSessions(w) && w.referee.(*sessionJudge).sawTakeover && w.script.spec.MaxFuture != w.script.next.MaxFuture
		}},
		{"a rollout that changes max_gap", func(w *world) bool {
			return keepsCarry(w) && w.script.spec.MaxGap != w.script.next.MaxGap
		}},
		{"a rollout that changes series", func(w *world) bool {
			return keepsCarry(w) && !slices.Equal(w.script.spec.Series, w.script.next.Series)
		}},
		{"a rollout of sessions soon after a new topic", func(w *world) bool { return hasSessions(w) && w.script.unmet != 0 }},
		{"a rollout under --until-end soon after a new topic", func(w *world) bool { return w.script.untilEnd && w.script.unmet != 0 }},
		{"a recreated topic that had transactions", func(w *world) bool {
			return slices.ContainsFunc(w.script.sources, func(src *source) bool { return src.hadHolds })
		}},
		{"a recreated topic that had lost records", func(w *world) bool {
			return slices.ContainsFunc(w.script.sources, func(src *source) bool { return src.hadTrims })
		}},
	}
	refusals := []ingredient{
		{"a record just beyond max_future", (*world).refusedNarrowly},
		{"a learned schema among too many ids", (*world).learnedOneOfMany},
	}
	partners := []ingredient{
		{"a rollout", func(w *world) bool { return w.reached[rolledOut] > 0 }},
		{"on_error: skip", skips},
		{"a searching unique", func(w *world) bool { return w.script.repeating != nil && w.script.repeating.searched }},
		{"sessions", hasSessions},
	}
	for _, refusal := range refusals {
		for _, partner := range partners {
			both := func(w *world) bool { return partner.in(w) && refusal.in(w) }
			all = append(all, ingredient{refusal.name + " with " + partner.name, both})
		}
	}
	return all
}

func (w *world) countLatestMixes(counts map[string]int) {
	for _, mix := range slices.Concat(latestMixes(), wideMixes()) {
		if mix.in(w) {
			counts[mix.name]++
		}
	}
}
