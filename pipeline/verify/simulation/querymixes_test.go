package simulation

import (
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/aggrun/aggrun/internal/tools/testsize"
	"github.com/aggrun/aggrun/pipeline/verify/simulation/seeds"
	"github.com/aggrun/aggrun/spec"
)

// TestMixesWithQueries plays the schedules of TestMixes with lookup tables, having and top.
func TestMixesWithQueries(t *testing.T) {
	report := newReport(t)
	seeds.Run(t, seeds.Kind{
		Count: testsize.Rounds(15, 300),
		Stored: []uint64{
			49,             // samples of a moved device that had the same time were not in the order of their partitions
			145, 724, 1668, // a group that a device had left in mid-window got no empty results
			407, 9606, // the judge expected that an edit on a truncated log brings back what the old table had filtered out
			3557,  // the judge overlooked that a new lookup changes which fields have operations
			3923,  // the judge expected that an edit recomputes windows on logs that were truncated before the start
			8626,  // the judge expected that continued windows count a refused record, because a new rollup had read it
			10907, // the judge kept a record late, although an edit had filtered out the record that made it late
			30581, // the judge expected that a rollup without results names the windows that start: latest skips
			31092, // the judge took a record that the old table had filtered out for the original of a duplicate
			41784, // the judge of sessions counted a replayed record from before the start against max_groups
			10615, // a record from the future gave no warning if where had dropped it for a lookup miss
			18567, // the judge kept the rows of an old table, although a replay had replaced their snapshot
		},
		Events: func(n int) []string {
			return slices.Concat(seeds.From(300, queryEvents...)(n), seeds.From(3000, append(queryPairs(nil), lateAfterEdit, revisedWithEdit)...)(n))
		},
		Play: func(run *seeds.Schedule) error {
			counts := run.Counts
			w := worldOf(run, func(seed uint64) *script {
				return drawMixed(seed, &queries{dice: newDice(seed, 110), revisesEdit: seed%4 == 0})
			})
			for _, s := range w.scripts {
				p := s.spec
				w.logf("where %q, groups %v, series %v, having %q, top %v, tables %v", p.Sources[0].Where, p.GroupBy, p.Series, p.Having, p.Top, s.tables())
			}
			err := report.verdict(run, w)
			edited := w.scripts[1]
			w.script.noteIf(lateAfterEdit, edited.hasEditedUndated() && counts[otherBasis] > 0)
			w.script.noteIf(revisedWithEdit, edited.hasEditedPast() && !edited.hasEditedUndated() && counts[windowsRevised] > 0)
			for _, pair := range queryPairs(w) {
				counts[pair]++
			}
			return err
		},
	})
}

const (
	lateAfterEdit   = "a late record of a window from before an edit of a table without since"
	revisedWithEdit = "a revision in a schedule that edits dated tables"
)

var queryEvents = []string{
	lookupHit, lookupMiss, chainMiss, emptyCell, datedRows, exactlyFrom, tableFilter, movedSeries,
	leftOutByHaving, leftOutByTop, havingMissing, topMissing, tieAtLastPlace, emptiedWindow, keptByFilter,
	warningEvent("lookup-misses"),
}

// queries adds lookups, having and top to a schedule. A nil pointer adds nothing.
type queries struct {
	dice
	// revisesEdit asks for a rollout that only edits the tables, under updates.revise. Chance alone gives too few.
	revisesEdit bool
	// ranks asks for top.per, top.rank and top.ties (ranking_test.go).
	ranks bool
	// arrays asks for arrays, whose results with [*] having and top can use (arrays_test.go).
	arrays bool
}

// drawEarly adds the lookups. It has to come before unique is drawn, which depends on where.
func (q *queries) drawEarly(s *script) {
	if q == nil {
		return
	}
	s.editions = editions{}
	s.overResults = resultExpressions{}
	s.fillRecords(q.dice)
	q.revisesEdit = q.revisesEdit && s.next != nil && !s.hasSessions() && !s.carries()
	if q.revisesEdit {
		*s.next = s.spec
		s.drawRevise(q.dice, q.dice)
		s.backdateSome(q.dice)
		s.drawLookups(q.dice, true)
		return
	}
	if s.next != nil && q.chance(40) { // The rollout changes little but what is drawn here.
		*s.next = s.spec
		if s.hasSessions() {
			s.next.Window.Grace += time.Millisecond
		}
	}
	if q.chance(70) {
		s.drawLookups(q.dice, false)
		s.identifyDevices()
	}
}

// drawLate adds having and top, after all other draws.
func (q *queries) drawLate(s *script) {
	if q == nil || q.revisesEdit {
		return
	}
	s.identifyDevices()
	if q.arrays {
		s.drawArrays(q.dice)
	}
	if len(s.editions) == 0 || q.chance(60) {
		s.drawFilters(q.dice)
	}
	if q.ranks {
		s.drawRankings(q.dice)
	}
}

// backdateSome makes many of the records after the start late.
func (s *script) backdateSome(d dice) {
	for _, src := range s.sources {
		for o := range src.entries {
			if e := &src.entries[o]; e.what == record && e.at > s.t0 && d.chance(15) {
				s.setTime(src, e, e.time-d.between(3*sec, 25*sec))
			}
		}
	}
}

// fillRecords gives the records values to look up, if the spec had no use for them so far.
func (s *script) fillRecords(d dice) {
	for _, src := range s.sources {
		for o := range src.entries {
			e := &src.entries[o]
			if len(s.language.values) == 0 {
				e.g = uint8(d.IntN(12))
			}
			if !s.language.on {
				e.x = float64(d.IntN(100))
				e.h = uint8(d.IntN(4))
				e.key = pick(d, recordKeys...)
			}
		}
	}
}

// queryPairs returns the pairs of a feature and another ingredient that a schedule had, or all that can occur if w is
// nil. A filter counts only if it has left a result out, and a lookup only if it has found rows.
func queryPairs(w *world) (pairs []string) {
	features := []struct {
		name, event string
		never       []string // The spec refuses these, except for the conditions of TestPartialsWithHaving.
	}{
		{"lookups", lookupHit, nil},
		{"having", leftOutByHaving, []string{"partial results", "revisions"}},
		{"top", leftOutByTop, []string{"partial results", "revisions", "sessions", "shard: partition"}},
	}
	for _, feature := range features {
		for _, partner := range queryPartners() {
			occurs := w == nil || w.script.events[feature.event] > 0 && partner.in(w)
			if occurs && !slices.Contains(feature.never, partner.name) {
				pairs = append(pairs, feature.name+" with "+partner.name)
			}
		}
	}
	return pairs
}

func queryPartners() []ingredient {
	changes := func(part func(*script) any) func(*world) bool {
		return func(w *world) bool {
			return w.reached[rolledOut] > 0 && !reflect.DeepEqual(part(w.scripts[0]), part(w.scripts[1]))
		}
	}
	return append(slices.Clone(ingredients), []ingredient{
		{"sessions", func(w *world) bool { return w.script.hasSessions() }},
		{"empty windows", func(w *world) bool { return w.script.spec.Window.Empty }},
		{"a column in where", func(w *world) bool { return w.script.events[tableFilter] > 0 }},
		{"a column in group_by", func(w *world) bool { return slices.ContainsFunc(w.script.spec.GroupBy, readsTable) }},
		{"a column in an aggregate", func(w *world) bool {
			return slices.ContainsFunc(w.script.spec.Aggregates, func(n spec.Named) bool { return readsTable(n.Text) })
		}},
		{"a change of having", changes(func(s *script) any { return s.spec.Having })},
		{"a change of top", changes(func(s *script) any { return s.spec.Top })},
		{"an edit of a table", changes(func(s *script) any { return s.hasEditedPast() })},
	}...)
}
