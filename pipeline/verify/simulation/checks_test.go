package simulation

import (
	"maps"
	"slices"
	"testing"

	"github.com/aggrun/aggrun/internal/tools/testsize"
	"github.com/aggrun/aggrun/pipeline/verify/simulation/seeds"
	"github.com/aggrun/aggrun/spec"
)

// This file adds the checks, which are source.expect and source.dismiss, to schedules of the other kinds.

// These events count the schedules in which a worker has continued the commit of a spec with other checks.
const (
	expectAdded       = "a rollout that adds expect"
	expectChanged     = "a rollout that changes expect"
	expectRemoved     = "a rollout that removes expect"
	onlyChecksChanged = "a rollout that changes nothing but the checks"
	checksOfSessions  = onlyChecksChanged + ", with sessions"
	checksOfSeries    = onlyChecksChanged + ", with series"
	checksOfRevisions = onlyChecksChanged + ", with revisions"
	checksOfExpired   = onlyChecksChanged + ", with expired records"
	checksReadAgain   = onlyChecksChanged + ", with a replay in place of an intact snapshot"
)

// TestChecks plays schedules with expect and dismiss, and with rollouts that add, change or remove them.
func TestChecks(t *testing.T) {
	report := newReport(t)
	events := []string{
		cleanBesideMarked, markedForLeftOut, cleanDespiteFiltered, cleanDespiteDuplicate, failedByType, failedByDerived,
		failedByLookup, failedInSnapshot, failedKeptCondition, failedRemovedCondition, uncheckedRow, failedSinceChange,
		dismissedDated, dismissedUndated, dismissedUnknown, dismissedInSession, dismissedInRollup, dismissedLater,
		dismissedInVain, dismissedNoLonger, dismissedUnderFail, dismissedReadable,
		expectAdded, expectChanged, expectRemoved, checksOfSessions, checksOfSeries, checksOfRevisions, checksOfExpired,
		checksReadAgain,
	}
	for _, kind := range slices.Sorted(maps.Keys(checkedResults)) {
		events = append(events, markedResult+kind, unmarkedResult+kind)
	}
	seeds.Run(t, seeds.Kind{
		Count: testsize.Rounds(21, 300),
		Stored: []uint64{
			217, // a mistyped row after the end of a run under --until-end caused a panic
		},
		Events: seeds.From(300, events...),
		Play: func(run *seeds.Schedule) error {
			w := worldOf(run, drawWithChecks)
			for _, s := range w.scripts {
				for _, source := range s.spec.Sources {
					w.logf("expect %q, dismiss %v", source.Expect, source.Dismiss)
				}
			}
			err := report.verdict(run, w)
			w.noteRolloutOfChecks()
			return err
		},
	})
}

// drawRevisedWithChecks draws a rollout that changes only the checks of a spec with updates.revise. Few other schedules have one.
func drawRevisedWithChecks(d dice) *script {
	for {
		s := drawMixed(d.Uint64(), nil)
		if s.next == nil || s.spec.Updates.Revise == 0 {
			continue
		}
		s.drawChecks(d)
		if s.changesOnlyChecks {
			return s
		}
	}
}

func drawWithChecks(seed uint64) *script {
	if d := newDice(seed, 153); d.chance(15) {
		return drawRevisedWithChecks(d)
	}
	mixed := func(seed uint64) *script { return drawMixed(seed, nil) }
	withQueries := func(seed uint64) *script { return drawMixed(seed, &queries{dice: newDice(seed, 110)}) }
	rolledOut := func(seed uint64) *script {
		d := newDice(seed, 151)
		for {
			if s := pick(d, mixed, withQueries)(d.Uint64()); s.next != nil {
				return s
			}
		}
	}
	s := pickBySeed(seed, mixed, withQueries, rolledOut, rolledOut, drawExpiredChange, drawExpiredChange, drawEarlyAlerts)
	s.drawChecks(newDice(seed, 150))
	if s.hasSnapshots() && newDice(seed, 152).chance(30) { // A new condition can then be tried on the records of a snapshot.
		s.snapshots.expires = false
		s.snapshots.expiresAtAnyChange = false
	}
	return s
}

// drawChecks has to come after all other draws, because it needs the final offsets of the records.
func (s *script) drawChecks(d dice) {
	s.hasChecks = true
	s.notesReadings = true // A dismissed record has no dead letter to tell whether its schema was known when it was read.
	if s.next != nil && d.chance(60) {
		*s.next = s.spec
		s.changesOnlyChecks = true
	}
	s.drawQuantities(d)

	// With the same dice, both specs get the same lists.
	ofExpect := d.Uint64()
	ofDismiss := d.Uint64()
	s.eachSpec(func(p *spec.Pipeline) {
		p.Sources = slices.Clone(p.Sources)
		drawExpect(newDice(ofExpect, 0), p)
		s.drawDismiss(newDice(ofDismiss, 0), p)
	})
	if s.next != nil && d.chance(80) {
		changeExpect(d, pick(d, &s.spec, s.next))
	}
	if s.next != nil && d.chance(60) {
		s.drawDismiss(d, pick(d, &s.spec, s.next))
	}
}

func (s *script) drawQuantities(d dice) {
	percent := pick(d, 3, 15)
	for _, src := range s.sources {
		for o := range src.entries {
			if d.chance(percent) {
				src.entries[o].q = pick(d, negativeQuantity, noQuantity, textQuantity)
			}
		}
	}
}

// drawExpect gives each source up to three conditions, and the first one at least one.
func drawExpect(d dice, p *spec.Pipeline) {
	for i := range p.Sources {
		for range max(d.IntN(4), 1-i) {
			addExpectation(d, &p.Sources[i])
		}
	}
}

// addExpectation inserts a further condition anywhere among those of a source.
func addExpectation(d dice, source *spec.Source) {
	for _, i := range d.Perm(len(expectations)) {
		e := expectations[i]
		lacksName := e.derived != "" && !derives(source, e.derived) || readsTable(e.text) && len(source.Lookups) == 0
		if !lacksName && !slices.Contains(source.Expect, e.text) {
			source.Expect = slices.Insert(source.Expect, d.IntN(len(source.Expect)+1), e.text)
			return
		}
	}
}

// changeExpect removes all conditions of a spec, or adds one to a source, which may lose another for it.
func changeExpect(d dice, p *spec.Pipeline) {
	if d.chance(45) {
		for i := range p.Sources {
			p.Sources[i].Expect = nil
		}
		return
	}
	source := &p.Sources[d.IntN(len(p.Sources))]
	addExpectation(d, source)
	if len(source.Expect) > 1 && d.chance(50) {
		source.Expect = source.Expect[1:]
	}
}

// drawDismiss lists none, some or all of the bad records, and a few other offsets.
func (s *script) drawDismiss(d dice, p *spec.Pipeline) {
	for i := range p.Sources {
		p.Sources[i].Dismiss = nil
	}
	percent := pick(d, 0, 60, 100, 100)
	for _, src := range s.sources {
		source := &p.Sources[s.of(src.id.Topic)]
		for o, e := range src.entries {
			mayBeBad := e.what == garbage || e.schema >= firstUnknown
			if d.chance(percent) && (mayBeBad || d.chance(5)) {
				source.Dismiss = append(source.Dismiss, spec.RecordPosition{Topic: src.id.Topic, Partition: src.id.ID, Offset: int64(o)})
			}
		}
	}
}

func (w *world) noteRolloutOfChecks() {
	before := w.scripts[0]
	after := w.scripts[1]
	if !w.hasContinuedOther || !w.changesExpect() {
		return
	}
	s := w.script
	s.noteIf(expectAdded, !hasExpect(before.spec.Sources))
	s.noteIf(expectChanged, hasExpect(before.spec.Sources) && hasExpect(after.spec.Sources))
	s.noteIf(expectRemoved, !hasExpect(after.spec.Sources))
	if s.changesOnlyChecks {
		s.noteIf(checksOfSessions, s.hasSessions())
		s.noteIf(checksOfSeries, len(s.columns()) > 0)
		s.noteIf(checksOfRevisions, s.events[windowsRevised] > 0)
		s.noteIf(checksOfExpired, s.hasSnapshots() && s.snapshots.beyondLog > 0)
		s.noteIf(checksReadAgain, s.hasSnapshots() && s.snapshots.unusable > 0 && !s.snapshots.harmed)
	}
}

// changesExpect reports whether the two specs have different conditions.
func (w *world) changesExpect() bool {
	sameExpect := func(a, b spec.Source) bool { return slices.Equal(a.Expect, b.Expect) }
	return !slices.EqualFunc(w.scripts[0].spec.Sources, w.scripts[1].spec.Sources, sameExpect)
}
