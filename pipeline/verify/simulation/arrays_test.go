package simulation

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/internal/tools/testsize"
	"github.com/aggrun/aggrun/pipeline/verify/simulation/seeds"
	"github.com/aggrun/aggrun/spec"
)

// TestMixesWithArrays adds arrays to the schedules of TestMixes, of TestMixesWithQueries, and to others that concentrate on
// snapshots and on changes of the spec.
func TestMixesWithArrays(t *testing.T) {
	report := newReport(t)
	seeds.Run(t, seeds.Kind{
		Count: testsize.Rounds(18, 300),
		Stored: []uint64{
			632, 1467, // the mutants array-snapshot-order and array-blank-ignored
			1102, 1470, // the judge expected a backlog to ignore a fast clock even if that had written all recent records
			1603,       // after a loss of the offsets, the judge remembered windows of which top had left out all results
			2997, 4683, // in windows that lack values, the judge did not order records of the same time by their series
			1310, // the judge expected that a counter which drops samples can only lose wraps, and never gain any
			4152, // a record from before the start counted as late in the sessions of a longer gap
		},
		Events: func(n int) []string {
			usual := []string{noElements, lengthsDiffer, positionEmpty}
			rare := []string{foldedByRecords, foldedQuantiles, foldedPooled, arraysLackValues, arraysReordered}
			for _, partner := range arrayPartners() {
				rare = append(rare, "arrays with "+partner.name)
			}
			return slices.Concat(seeds.From(18, usual...)(n), seeds.From(300, rare...)(n))
		},
		Play: func(run *seeds.Schedule) error {
			w := worldOf(run, drawWithArrays)
			for _, s := range w.scripts {
				p := s.spec
				w.logf("operations %v, min_sample_size %d, having %q, top %v", p.Operations, p.MinSample, p.Having, p.Top)
				for _, src := range p.Sources {
					w.logf("fields %v, exclude_fields %v", src.Fields, src.ExcludeFields)
				}
			}
			keepsLogs := !w.script.hasSnapshots() || !w.script.snapshots.expires
			if w.script.judging.by == "" && keepsLogs {
				w.playAndReread(run.Seed)
			} else {
				w.play()
			}
			err := report.add(run, w)
			for _, partner := range arrayPartners() {
				w.script.noteIf("arrays with "+partner.name, run.Counts[lengthsDiffer] > 0 && partner.in(w))
			}
			return err
		},
	})
}

// arrayPartners returns what has to occur in schedules whose arrays have been compared.
func arrayPartners() []ingredient {
	has := func(event string) func(*world) bool {
		return func(w *world) bool { return w.script.events[event] > 0 }
	}
	changes := func(differ func(before, after *spec.Pipeline) bool) func(*world) bool {
		return func(w *world) bool {
			return w.reached[rolledOut] > 0 && w.restoresSnapshots() && differ(&w.scripts[0].spec, &w.scripts[1].spec)
		}
	}
	return []ingredient{
		{"hops", func(w *world) bool { return w.script.advance() < int64(w.script.spec.Window.Size) }},
		{"sessions", func(w *world) bool { return w.script.hasSessions() }},
		{"empty windows", func(w *world) bool { return w.script.spec.Window.Empty }},
		{"two sources", func(w *world) bool { return w.script.hasTwoSources() }},
		{"rollups", has(rollupResults)},
		{"partial results", has(partialResults)},
		{"snapshots", (*world).restoresSnapshots},
		{"having on _all", func(w *world) bool {
			return has(leftOutByHaving)(w) && strings.Contains(w.script.spec.Having, "_all")
		}},
		{"top on _all", func(w *world) bool {
			top := w.script.spec.Top
			return has(leftOutByTop)(w) && top != nil && strings.Contains(top.By, "_all")
		}},
		{"a change of operations", changes(func(p, q *spec.Pipeline) bool { return !slices.Equal(p.Operations, q.Operations) })},
		{"a change of fields", changes(func(p, q *spec.Pipeline) bool { return !slices.Equal(p.Sources[0].Fields, q.Sources[0].Fields) })},
	}
}

func (w *world) restoresSnapshots() bool {
	return w.script.hasSnapshots() && w.script.snapshots.restored > 0
}

func drawWithArrays(seed uint64) *script {
	d := newDice(seed, 160)
	adding := func(draw func(uint64) *script) func(uint64) *script {
		return func(seed uint64) *script {
			s := draw(seed)
			s.drawArrays(d)
			return s
		}
	}
	mixed := func(seed uint64) *script { return drawMixed(seed, nil) }
	withQueries := func(seed uint64) *script { return drawMixed(seed, &queries{dice: d, arrays: true}) }
	return pickBySeed(seed, adding(mixed), withQueries, adding(drawSnapshots), drawArrayChange, adding(drawSessions), drawArrayFilters)
}

// drawArrayFilters returns a schedule with groups and snapshots, whose having and top can use the results of [*].
func drawArrayFilters(seed uint64) *script {
	d := newDice(seed, 163)
	s := drawSnapshots(d.Uint64())
	for !canRank(&s.spec) {
		s = drawSnapshots(d.Uint64())
	}
	s.drawArrays(d)
	s.overResults = resultExpressions{}
	s.drawFilters(d)
	return s
}

// drawArrayChange returns a schedule with long windows and snapshots, whose rollout changes only what is computed.
func drawArrayChange(seed uint64) *script {
	d := newDice(seed, 161)
	s := drawExpiredChange(seed)
	s.snapshots.expires = d.chance(60)
	*s.next = s.spec
	for _, src := range s.sources {
		if turns := s.lives[0].turns; turns != nil && d.chance(50) { // The new spec then finds arrays with accumulators.
			s.addBurst(d, src, int(src.high(turns[0].at-d.between(sec, 4*sec))))
		}
	}
	s.drawArrays(d)
	changed := pick(d, &s.spec, s.next)
	switch d.IntN(4) {
	case 0:
		changed.Operations = withOneMore(d, changed.Operations)
	case 1:
		changed.Operations = withOneMore(d, withOneMore(d, changed.Operations[:2]))
	case 2:
		changed.MinSample++
	default:
		selectArrays(d, changed)
	}
	return s
}

// withOneMore adds an operation at any place after the first, which the judge expects to be count.
func withOneMore(d dice, operations []string) []string {
	for _, op := range some(d, 6, []string{"sum", "min", "max", "median", "first", "last"}) {
		if !slices.Contains(operations, op) {
			return slices.Insert(slices.Clone(operations), 1+d.IntN(len(operations)), op)
		}
	}
	return operations
}

// drawArrays gives the records arrays, and lets the specs select them. A rollout may select others.
func (s *script) drawArrays(d dice) {
	s.hasArrays = true
	for _, src := range s.sources {
		if n := len(src.entries); d.chance(40) && n > 1 {
			s.addBurst(d, src, 1+d.IntN(n-1))
		}
		writeArrays(d, src)
	}
	selection := d.Uint64()
	s.eachSpec(func(p *spec.Pipeline) {
		selectArrays(newDice(selection, 0), p)
		followInAggregates(p)
	})
	mustContinue := s.hasSnapshots() && s.snapshots.expires && !s.snapshots.expiresAtAnyChange // See expireInAnyCase.
	if s.next != nil && !mustContinue && !s.changesOnlyRollups() && d.chance(50) {
		selectArrays(d, s.next)
	}
}

// selectArrays draws the settings fields and exclude_fields of each source.
func selectArrays(d dice, p *spec.Pipeline) {
	p.Sources = slices.Clone(p.Sources)
	for i := range p.Sources {
		src := &p.Sources[i]
		items := some(d, 1+d.IntN(4), []string{"*[:]", "*[:]", "*[*]", "u[:]", "u[*]", "v[:]", "v[*]", "w[:]", "w[*]"})
		src.Fields = slices.Concat([]string{"*"}, slices.Compact(slices.Sorted(slices.Values(items))))
		src.ExcludeFields = pick(d, nil, nil, nil, []string{"w"}, []string{"u[0]"}, []string{"u[2]", "v[16]"})
		if i == 0 {
			continue
		}
		src.Map = maps.Clone(src.Map)
		for _, name := range arrayNames {
			src.Map[name] = fmt.Sprint(name, i)
		}
	}
}

// followInAggregates turns the operations that follow series into aggregates, because the spec refuses them with arrays.
func followInAggregates(p *spec.Pipeline) {
	for _, op := range p.Operations {
		if follows(op) {
			follow(p, op)
		}
	}
	p.Operations = slices.DeleteFunc(slices.Clone(p.Operations), follows)
}

// writeArrays gives the records of a log their arrays. Each array is absent until some offset, so that the order in which a
// process meets them depends on where it reads.
func writeArrays(d dice, src *source) {
	for i := range src.entries {
		src.entries[i].arrays = make([][]float64, len(arrayNames))
	}
	for number := range arrayNames {
		first := pick(d, 0, d.IntN(len(src.entries)+1))
		absent := pick(d, 0, 0, 10, 90)
		nulls := pick(d, 0, 10, 60)
		length := pick(d, 1, 3, 3, 16, 20) // Package windows computes 16 positions at once.
		for i := first; i < len(src.entries); i++ {
			if d.chance(5) {
				length = max(length+d.IntN(7)-3, 0)
			}
			if !d.chance(absent) {
				src.entries[i].arrays[number] = someElements(d, length, nulls)
			}
		}
	}
}

// someElements returns an array of whole numbers that mostly has its usual length. nulls is in percent.
func someElements(d dice, usualLength, nulls int) []float64 {
	length := usualLength
	if d.chance(12) {
		length = pick(d, 0, 0, 1, 2, 17, 35)
	}
	elements := make([]float64, length)
	for i := range elements {
		elements[i] = float64(d.between(-1000, 1000))
		if d.chance(nulls) {
			elements[i] = nan
		}
	}
	return elements
}

// burstSpread bounds how much later the event times in a burst are than that of the record before it.
const burstSpread = 20 * time.Millisecond

// addBurst inserts so many records at an offset that their arrays get accumulators. They have the group of the record before
// them, and about its time.
func (s *script) addBurst(d dice, src *source, offset int) {
	if offset == 0 || offset == len(src.entries) {
		return
	}
	original := src.entries[offset-1]
	if original.what != record || original.schema >= firstUnknown {
		return
	}
	burst := make([]entry, pick(d, 70, 100, 170))
	pause := src.entries[offset].at - original.at
	for i := range burst {
		e := &burst[i]
		*e = original
		e.at += pause * int64(i) / int64(len(burst))
		e.n = 0 // It is no duplicate.
		s.setTime(src, e, e.time+d.between(0, burstSpread.Milliseconds())*ms)
	}
	src.entries = slices.Insert(src.entries, offset, burst...)
	shifted := func(o int64) int64 {
		if o < int64(offset) {
			return o
		}
		return o + int64(len(burst))
	}
	for i := range src.holds {
		src.holds[i].offset = shifted(src.holds[i].offset)
	}
	for i := range src.trims {
		src.trims[i].offset = shifted(src.trims[i].offset)
	}
}
