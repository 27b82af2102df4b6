package simulation

import (
	"slices"

	"github.com/aggrun/aggrun/spec"
)

// This file lists the combinations that the schedules of TestMixes have to reach.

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
	if w.script.hasSessions() {
		prefix = ofSessions
		all = sessionIngredients()
	}
	present := slices.DeleteFunc(all, func(i ingredient) bool { return !i.in(w) })
	for _, pair := range pairsOf(prefix, present) {
		counts[pair]++
	}
}

// rareCombinations returns the events of the mixes. They are too rare to be demanded with every other ingredient, so
// most are only paired with those that the other kinds of schedules keep them apart from.
func rareCombinations() []ingredient {
	skips := func(w *world) bool { return w.script.spec.OnError == spec.OnErrorSkip }
	keepsCarry := func(w *world) bool { return w.reached[rolledOut] > 0 && w.script.next.MaxGap != 0 }
	hasSessions := func(w *world) bool { return w.script.hasSessions() }
	changedSessions := func(w *world) bool { return hasSessions(w) && w.referee.(*sessionJudge).sawTakeover }
	all := []ingredient{
		{"a replay that ends the schedule, because of too many schema ids", func(w *world) bool { return w.inexactReplay }},
		{"a learned schema under on_error: skip, without a search", func(w *world) bool {
			return skips(w) && !w.script.searches() && w.learnedSchema()
		}},
		{"wrong clocks with a low bound for pausing", func(w *world) bool {
			return w.script.devices != nil && 0 < w.script.cells && w.script.cells < 8*32
		}},
		{"a rollout that changes max_future for sessions", func(w *world) bool {
			return changedSessions(w) && w.script.spec.MaxFuture != w.script.next.MaxFuture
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
		{"a derived group with two sources", func(w *world) bool {
			return len(w.script.spec.Sources) > 1 && w.reached[groupedByDerived] > 0
		}},
		{"a captured sink with shard: partition", func(w *world) bool {
			return w.script.spec.Sink.Topic == capturedSink && w.script.spec.Shard == spec.ShardPartition
		}},
		{"a stop for a damaged snapshot of expired records", func(w *world) bool { return w.beyondRepair }},
		{"a stop for a change of expired records", func(w *world) bool {
			return w.script.snapshots != nil && w.script.snapshots.stoppedByChange
		}},
		{"any rollout with expiry behind snapshots", func(w *world) bool {
			return w.script.snapshots != nil && w.script.snapshots.expiresAtAnyChange && w.reached[rolledOut] > 0
		}},
		{"a fast device during a rollout", func(w *world) bool { return w.script.fastBy > 0 && w.reached[rolledOut] > 0 }},
		{"a rollout under --close-open", func(w *world) bool { return w.script.closeOpen && w.reached[rolledOut] > 0 }},
		{ofSessions + "a fast device during a rollout", func(w *world) bool { return changedSessions(w) && w.script.fastBy > 0 }},
		{ofSessions + "sparse feeds", func(w *world) bool { return hasSessions(w) && w.script.sparse > 0 }},
		{ofSessions + "an outage of a device", func(w *world) bool { return hasSessions(w) && w.script.devices != nil }},
		{ofSessions + "timestamps that differ from the time field", func(w *world) bool {
			differs := func(e entry) bool { return e.what == record && e.stamp != e.time }
			return hasSessions(w) && !w.script.nearFuture && slices.ContainsFunc(w.script.sources[0].entries, differs)
		}},
		{ofSessions + "a change of time", func(w *world) bool {
			return changedSessions(w) && w.scripts[0].timed("t0") != w.scripts[1].timed("t0")
		}},
		{ofSessions + "a change of max_groups", func(w *world) bool {
			return changedSessions(w) && w.script.spec.MaxGroups != w.script.next.MaxGroups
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
	for _, partner := range append(slices.Clone(ingredients), ingredient{"sessions", hasSessions}) {
		both := func(w *world) bool { return w.script.failing != nil && w.script.failing.stops > 0 && partner.in(w) }
		all = append(all, ingredient{"a stop under on_error: fail with " + partner.name, both})
	}
	return all
}

func (w *world) countRareCombinations(counts map[string]int) {
	for _, combination := range rareCombinations() {
		if combination.in(w) {
			counts[combination.name]++
		}
	}
}
