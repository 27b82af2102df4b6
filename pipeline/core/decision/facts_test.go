package decision

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file has the words in which the rules are written. Each case begins with a backfill into another sink that has
// computed a result with 10 records, which no topic has. Its facts then change that situation, in their order.

const thisSpec, otherSpec, worker = 7, 8, 0 // the SpecVersion of a stored result

type situation struct {
	run        Run
	window     Window
	result     Result
	neighbours []Result // the other computed results of the window
}

type fact func(*situation)

func all(facts ...fact) fact {
	return func(s *situation) {
		for _, f := range facts {
			f(s)
		}
	}
}

func situationOf(facts ...fact) *situation {
	s := &situation{run: Run{SpecVersion: thisSpec}, result: Result{Computed: Computed{Exists: true, Count: 10}}}
	all(facts...)(s)
	return s
}

func (s *situation) decide() Decision {
	window := s.window
	if s.result.Computed.Exists && window.NeedsAllResults(&s.run) {
		window.Add(&s.run, &s.result)
		for i := range s.neighbours {
			window.Add(&s.run, &s.neighbours[i])
		}
	}
	return Decide(&s.run, &window, &s.result)
}

// The run.
func elsewhere(s *situation)       { s.run.Mode = Elsewhere }
func onlyMissing(s *situation)     { s.run.Mode = OnlyMissing }
func overwrite(s *situation)       { s.run.Mode = Overwrite }
func withdraws(s *situation)       { s.run.Withdraws = true }
func withUpdates(s *situation)     { s.run.HasUpdates = true }
func having(s *situation)          { s.run.Filters = true }
func baselineZero(s *situation)    { s.run.CountsFromZero = true }
func byPartition(s *situation)     { s.run.ByPartition = true }
func groupsByTable(s *situation)   { s.run.GroupsByTable = true }
func tablesPlaceRows(s *situation) { s.run.TablesPlaceRecords = true }
func writesRanks(s *situation)     { s.run.WritesRanks = true }

func revising(s *situation) {
	s.run.Mode = Revising
	s.run.HasUpdates = true
}

// The window.
func leftoverInputs(s *situation) { s.window.HasLeftoverInputs = true }
func replacedInputs(s *situation) { s.window.HasReplacedInputs = true }
func vouchedFor(s *situation)     { s.window.IsVouchedFor = true }
func mayHaveShrunk(s *situation)  { s.window.MayHaveShrunk = true }
func firstWindow(s *situation)    { s.window.IsFirst = true }
func otherSize(s *situation)      { s.window.Overlap.HasOtherSize = true }
func hasResults(s *situation)     { s.window.Overlap.HasResults = true }
func unyieldedGroup(s *situation) {
	s.window.Overlap = Overlap{HasResults: true, HasUnyieldedGroup: true}
}
func beforeEdit(s *situation)   { s.window.Revision.PrecedesEdit = true }
func losesLookups(s *situation) { s.window.Revision.LosesLookups = true }

func overlapsOthers(s *situation) { s.window.MayOverlapOthers = true }

func storedTotal(n int64) fact   { return func(s *situation) { s.window.StoredTotal = n } }
func storedResults(n int) fact   { return func(s *situation) { s.window.StoredResults = n } }
func groupsInSink(n int) fact    { return func(s *situation) { s.window.Revision.GroupsInSink = n } }
func groupsInUpdates(n int) fact { return func(s *situation) { s.window.Revision.GroupsInUpdates = n } }

// ranked says that the spec has top, and that the sink has n results of the window.
func ranked(n int) fact { return all(having, func(s *situation) { s.window.Ranked = n }) }

// neighbour adds another computed result to the window.
func neighbour(facts ...fact) fact {
	return func(s *situation) { s.neighbours = append(s.neighbours, situationOf(facts...).result) }
}

// The computed result.
func leadIn(s *situation)         { s.result.Computed.IsLeadIn = true }
func outsideRequest(s *situation) { s.result.Computed.IsOutsideRequest = true }
func doubtful(s *situation)       { s.result.IsDoubtful = true }
func otherChanges(s *situation)   { s.result.Computed.Changes = 1 }
func notYielded(s *situation)     { s.result.Computed = Computed{} }

func count(n int64) fact             { return func(s *situation) { s.result.Computed.Count = n } }
func carries(w stream.Warnings) fact { return func(s *situation) { s.result.Computed.Warnings = w } }

// The stored versions.
func inSink(specVersion uint32, count int64, details ...func(*Stored)) fact {
	return func(s *situation) { s.result.InSink = storedAs(specVersion, count, details) }
}

func inUpdates(specVersion uint32, count int64, details ...func(*Stored)) fact {
	return all(withUpdates, func(s *situation) { s.result.InUpdates = storedAs(specVersion, count, details) })
}

func storedAs(specVersion uint32, count int64, details []func(*Stored)) Stored {
	stored := Stored{Exists: true, SpecVersion: specVersion, Count: count}
	for _, detail := range details {
		detail(&stored)
	}
	return stored
}

func partial(s *Stored)     { s.IsPartial = true }
func sameDigest(s *Stored)  { s.HasSameDigest = true }
func otherValues(s *Stored) { s.HasOtherValues = true }
func identical(s *Stored)   { s.IsIdentical = true }
func whole(s *Stored)       { s.RewroteWindow = true }
func formerID(s *Stored)    { s.IsOfFormerID = true }
func formerShard(s *Stored) { s.IsOfFormerShard = true }
func otherShard(s *Stored)  { s.IsOfOtherShard = true }

func warned(w stream.Warnings) func(*Stored) { return func(s *Stored) { s.Warnings = w } }

// ofFormerShard says that keys decide the shards, and that the last version in the sink is from before these shards.
func ofFormerShard(specVersion uint32, count int64) fact {
	return all(byPartition, inSink(specVersion, count, formerShard), func(s *situation) {
		s.run.ShardsByKey = true
		s.result.Former = Former{Stands: true, Count: count}
	})
}

func formerHasMoved(s *situation)   { s.result.Former.HasMoved = true }
func formerIsReplaced(s *situation) { s.result.Former = Former{} }
func mayLackShard(s *situation)     { s.result.Former.MayLackShard = true }

// Why a stored result may not have been yielded.
func outsideRange(s *situation)    { s.result.Absence.IsOutsideRange = true }
func startOfLog(s *situation)      { s.result.Absence.IsAtStartOfLog = true }
func keptWindow(s *situation)      { s.result.Absence.IsInKeptWindow = true }
func estimatedWindow(s *situation) { s.result.Absence.IsInEstimatedWindow = true }
func edgeOfRange(s *situation)     { s.result.Absence.IsAtEdgeOfRange = true }
func lostSpan(s *situation)        { s.result.Absence.MayBeOfLostSpan = true }
func badRecords(s *situation)      { s.result.Absence.Rejections = stream.BadRecords }
func wasWarned(s *situation)       { s.result.Absence.Carried = stream.BadRecords }
func keepsTotal(s *situation)      { s.result.Absence.KeepsTotal = true }

func withdraw(reason Reason) Answer { return Answer{Action: Withdraw, Reason: reason} }

// rules checks one part of the decisions in situations that have some facts in common.
type rules struct {
	*testing.T
	common fact
}

func given(t *testing.T, common ...fact) rules { return rules{t, all(common...)} }

func (r rules) decision(facts []fact) Decision { return situationOf(r.common, all(facts...)).decide() }

func (r rules) sink(rule string, want Answer, facts ...fact) {
	r.Helper()
	if got := r.decision(facts).Sink; got != want {
		r.Errorf("%s\nThe answer for the sink is %s, want %s.", rule, describe(got), describe(want))
	}
}

func (r rules) updates(rule string, want Answer, facts ...fact) {
	r.Helper()
	if got := r.decision(facts).Updates; got != want {
		r.Errorf("%s\nThe answer for the updates topic is %s, want %s.", rule, describe(got), describe(want))
	}
}

// both checks the answers for the sink and for the updates topic.
func (r rules) both(rule string, want Answer, facts ...fact) {
	r.Helper()
	r.sink(rule, want, facts...)
	r.updates(rule, want, facts...)
}

func (r rules) excuse(rule string, want Reason, facts ...fact) {
	r.Helper()
	if got := r.decision(facts).Excuse; got != want {
		r.Errorf("%s\nThe excuse is %s, want %s.", rule, reasonNames[got], reasonNames[want])
	}
}

// cause has facts that suffice to keep a result for some reason.
type cause struct {
	reason Reason
	facts  fact
}

// inOrder checks that each cause keeps the result in both topics, also together with any of the causes after it.
func (r rules) inOrder(causes ...cause) {
	r.Helper()
	for i, first := range causes {
		for _, later := range causes[i:] {
			rule := fmt.Sprintf("%s is the reason, even if there is a cause for %s.", reasonNames[first.reason], reasonNames[later.reason])
			r.both(rule, keep(first.reason), later.facts, first.facts)
		}
	}
}

var reasonNames = strings.Fields(`None Missing Guessed Differs DiffersWithFewer LeadIn OutsideRequest TopicUnused Present
	Outdated SeemsCurrent Identical KnowsBetter Leftover OfFormerID LeftoverInputs AddsMisses MovesRecords NeedsWithdrawal Conflict
	NewWinner KeptRanks LowerTotal CountedMore FewerRecords LostSamples PerhapsNewer PerhapsDeclared InKeptWindow
	NotRecomputed PerhapsRemoved PerhapsMisjudged AtEdgeOfRange PerhapsRejected`)

func describe(a Answer) string {
	return []string{"Keep", "Write", "Withdraw"}[a.Action] + " for " + reasonNames[a.Reason]
}

func TestWhichReasonsProtect(t *testing.T) {
	if len(reasonNames) != int(PerhapsRejected)+1 {
		t.Fatalf("reasonNames has %d names for %d reasons", len(reasonNames), PerhapsRejected+1)
	}
	others := []Reason{
		None, Missing, Guessed, Differs, DiffersWithFewer, LeadIn, OutsideRequest, TopicUnused, Present, Outdated,
		SeemsCurrent, Identical, KnowsBetter, Leftover, OfFormerID,
	}
	for reason := None; reason <= PerhapsRejected; reason++ {
		if got := reason.Protects(); got == slices.Contains(others, reason) {
			t.Errorf("%s protects: %t", reasonNames[reason], got)
		}
	}
}
