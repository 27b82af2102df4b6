package simulation

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/verify/allowance"
	"github.com/aggrun/aggrun/spec"
)

// This file judges counters, held values and windows without records. It remembers the records of
// decided windows, and computes in fractions. A spec has such functions after all others.

// followedAggregate is an aggregate that follows series.
type followedAggregate struct {
	function, argument string
	of                 func(sample) float64
}

var followedAggregates = []followedAggregate{
	{"increase", "a", fieldA},
	{"delta", "b", fieldB},
	{"rate", "a ?? c", func(s sample) float64 { return s.e.a }},
	{"integral", "x > 50", func(s sample) float64 { return truth(s.e) }},
	{"time_weighted_mean", "a", fieldA},
}

// moduli says at which value the counters of a column wrap around. Values run from -1000 to 1000, as in a signed register.
var moduli = map[string]float64{"a ?? c": 2048}

func (f followedAggregate) text() string {
	if modulus, wraps := moduli[f.argument]; wraps {
		return fmt.Sprintf("%s(wrapping(%s, %g))", f.function, f.argument, modulus)
	}
	return f.function + "(" + f.argument + ")"
}

func (s *script) hasFollowed(f followedAggregate) bool {
	return slices.Contains(s.spec.Aggregates, spec.Named{Name: f.function, Text: f.text()})
}

func follows(operation string) bool {
	return slices.ContainsFunc(followedAggregates, func(f followedAggregate) bool { return f.function == operation })
}

// point is a sample of one series in one column.
type point struct {
	at      int64
	value   float64
	counter // after it

	carried   bool // it is from an earlier window, which has counted its step
	elsewhere bool // a lookup table has put it into another group (moving.go)
}

// history has the last point before the first undecided window: by column, group and series.
type history map[string]map[string]map[string]point

// everyRecord is the column in which each record has a value.
const everyRecord = "records"

// withoutCarry returns the spec without the functions that follow series.
func (s *script) withoutCarry() *script {
	plain := *s
	plain.spec.Operations = slices.DeleteFunc(slices.Clone(s.spec.Operations), follows)
	plain.spec.Aggregates = slices.DeleteFunc(slices.Clone(s.spec.Aggregates), func(n spec.Named) bool { return follows(n.Name) })
	return &plain
}

// columns returns what the spec follows.
func (s *script) columns() map[string]func(sample) float64 {
	all := map[string]func(sample) float64{}
	if s.spec.Window.Empty {
		all[everyRecord] = func(sample) float64 { return 0 }
	}
	for _, f := range followedAggregates {
		if s.hasFollowed(f) {
			all[f.argument] = f.of
		}
	}
	for source := range s.spec.Sources {
		for i, field := range s.fieldsOf(source) {
			if slices.ContainsFunc(s.spec.Operations, follows) {
				all[s.fieldColumn(source, i)] = func(x sample) float64 {
					if x.source != source {
						return nan
					}
					return field(x.e)
				}
			}
		}
	}
	return all
}

// counts reports whether a function of counters reads a column.
func (s *script) counts(column string) bool {
	if i := slices.IndexFunc(followedAggregates, func(f followedAggregate) bool { return f.argument == column }); i >= 0 {
		f := followedAggregates[i]
		return ofCounters(f.function) && s.hasFollowed(f)
	}
	return column != everyRecord && slices.ContainsFunc(s.spec.Operations, ofCounters)
}

func ofCounters(function string) bool { return function == "increase" || function == "rate" }

func (s *script) hasRate() bool {
	isRate := func(n spec.Named) bool { return n.Name == "rate" }
	return slices.Contains(s.spec.Operations, "rate") || slices.ContainsFunc(s.spec.Aggregates, isRate)
}

// fieldColumn names the column of a source's i-th field.
func (s *script) fieldColumn(source, i int) string {
	var names []string
	for _, d := range s.operatedDerivations(source) {
		names = append(names, d.name)
	}
	return fmt.Sprint(source, " ", append(names, "a", "b")[i])
}

// series returns what tells a record's series from others of its group.
func (j *judge) series(id stream.Partition, e *entry) (key string) {
	for _, part := range j.s.spec.Series {
		v := j.value(part, id, e)
		key += fmt.Sprintf("%04d%s", len(v), v)
	}
	return key
}

func (s *script) maxGap() int64 { return cmp.Or(int64(s.spec.MaxGap), 24*3600*sec) }

// knownUntil is the end of the last window that begins within max_gap of a record, or none.
func (j *judge) knownUntil(at int64) int64 {
	if !j.s.spec.Window.Empty || at == none {
		return none
	}
	return j.s.pane(at+j.s.maxGap()-1) + j.size()
}

// emptyEnd is the end of the last window that has a result though it has no records, or none.
func (j *judge) emptyEnd(l *shardModel) int64 {
	end := none
	for _, groups := range l.history {
		for _, series := range groups {
			for _, p := range series {
				end = max(end, j.knownUntil(p.at))
			}
		}
	}
	return end
}

// forgetHistory drops what a spec cannot take over from the one before it. A derived field has one meaning in all
// specs, so which of them a spec has does not matter. Nor does a source that only the new spec has read.
func (j *judge) forgetHistory(l *shardModel, before *script) {
	meaning := func(of *script) (text string) {
		for i, src := range of.spec.Sources {
			wasRead := func(b *partitionModel) bool { return b.committed && j.s.of(b.id.Topic) == i }
			if slices.ContainsFunc(l.books, wasRead) {
				text += fmt.Sprint(src.Where, src.Unique, src.Time == nil, ";")
			}
		}
		return text + of.frame()
	}
	columns := j.s.columns()
	for _, same := range [][2]string{{"0 a", "a"}, {"0 b", "b"}, {"0 big", "x > 50"}, {"x > 50", "0 big"}} { // the second continues the first
		if known := l.history[same[0]]; len(j.s.spec.Sources) == 1 && l.history[same[1]] == nil && known != nil {
			l.history[same[1]] = maps.Clone(known)
		}
	}
	maps.DeleteFunc(l.history, func(name string, _ map[string]map[string]point) bool {
		return columns[name] == nil || meaning(j.s) != meaning(before)
	})
}

// decideCarried judges the windows that end in (before, closed]. It returns the results that are left.
func (j *judge) decideCarried(l *shardModel, results []stream.Result, before, closed int64) []stream.Result {
	columns := j.s.columns()
	for end := before; len(columns) > 0; {
		w := &window{}
		switch next := j.s.pane(end) + j.s.advance(); {
		case end != none && next <= j.emptyEnd(l):
			w.start = next - j.size()
		case len(l.windows) > 0:
			w.start = l.windows[0].start
		default:
			return results
		}
		if end = w.start + j.size(); end > closed {
			break
		}
		if len(l.windows) > 0 && l.windows[0].start == w.start {
			w, l.windows = l.windows[0], l.windows[1:]
		}
		results = j.decideFinal(l, w, results)
	}
	return results
}

func (j *judge) decideGroups(l *shardModel, w *window, results []stream.Result) []stream.Result {
	groups := map[string][]sample{}
	for _, s := range w.samples {
		groups[s.group] = append(groups[s.group], s)
	}
	for _, known := range l.history {
		for group, series := range known {
			for _, p := range series {
				if _, ok := groups[group]; !ok && w.start+j.size() <= j.knownUntil(p.at) {
					groups[group] = nil
				}
			}
		}
	}
	all := j.followedGroups(l, w.start, groups)
	leftOut := j.leftOut(all)
	exposed := j.exposures(all)
	for i := range all {
		all[i].noteFalls()
	}
	for _, g := range all {
		group := g.id
		if leftOut[group] {
			g.remember()
			continue
		}
		if len(results) == 0 || results[0].Start != w.start || joined(results[0].Group) != group {
			j.violate("V1: %s: window %s, group %q with %d records was not emitted, or not in its order", l.sink, j.w.clockTime(w.start), split(group), len(groups[group]))
			return nil
		}
		g.checkNegative(&results[0], all)
		g.checkOutdated(&results[0], exposed[group])
		g.compare(w, j.checkRank(results)[0])
		g.remember()
		results = results[1:]
	}
	return results
}

// followedGroup is one group of one window.
type followedGroup struct {
	*judge
	l       *shardModel
	start   int64
	id      string
	samples []sample
	columns map[string]func(sample) float64
	whole   *wholeWindow // nil unless series can move between groups

	hasFallen, mayBeThinned bool // true if that holds for any of its counters (noteFalls)
}

func (g followedGroup) seriesOf(s sample) string { return g.series(g.l.books[s.from].id, s.e) }

func (g followedGroup) sortSamples() {
	slices.SortFunc(g.samples, func(a, b sample) int {
		return cmp.Or(cmp.Compare(a.at, b.at), strings.Compare(g.seriesOf(a), g.seriesOf(b)), a.compare(b))
	})
}

// compare judges the functions of series, and leaves the others to the usual judge.
func (g followedGroup) compare(w *window, r stream.Result) {
	all, plain := g.s, g.s.withoutCarry()
	others := r.Clone()
	others.Aggregates = others.Aggregates[:len(plain.spec.Aggregates)]
	for i, n := range all.spec.Aggregates[len(plain.spec.Aggregates):] {
		f := named(followedAggregates, func(f followedAggregate) bool { return f.function == n.Name })
		g.check(f.function, f.argument, r.Aggregates[len(others.Aggregates)+i])
	}
	for source := range r.Fields {
		others.Fields[source] = g.checkFields(source, r.Fields[source])
	}
	if len(g.samples) == 0 {
		if r.Count != 0 || r.Key != all.key(g.l, g.id) {
			g.violate("V2: %s: window %s without records has count %d and key %s", g.l.sink, g.w.clockTime(g.start), r.Count, r.Key)
		}
		g.compareArrays(&r, nil)
		return
	}
	g.s = plain
	g.judge.compare(g.l, w, g.samples, []stream.Result{others})
	g.s = all
}

// checkFields judges the operations that follow series, and returns the values of the others. A field
// that the result leaves out must have no value.
func (g followedGroup) checkFields(source int, values []float64) (others []float64) {
	operations := g.s.spec.Operations
	for i := range len(g.s.fieldsOf(source)) * len(operations) {
		op, v := operations[i%len(operations)], nan
		if i < len(values) {
			v = values[i]
		}
		if follows(op) {
			g.check(op, g.s.fieldColumn(source, i/len(operations)), v)
		} else if i < len(values) {
			others = append(others, v)
		}
	}
	return others
}

// points returns the points of each series in a column: the last one before the window, and those in it.
func (g followedGroup) points(column string) map[string][]point {
	all := map[string][]point{}
	for series, p := range g.l.history[column][g.id] {
		all[series] = []point{p}
	}
	for _, s := range g.samples {
		if v := g.columns[column](s); v == v {
			all[g.seriesOf(s)] = append(all[g.seriesOf(s)], point{at: s.at, value: v})
		}
	}
	if g.whole != nil {
		g.addPointsElsewhere(column, all)
	}
	for _, points := range all {
		if g.s.counts(column) {
			followCounter(points, g.s.maxGap(), moduli[column])
		}
	}
	return all
}

// manyPoints is the number of samples from which on a counter may drop some, and so miss a reset.
const manyPoints = 64

// total computes a function over all series of the group.
func (g followedGroup) total(function, column string) float64 {
	var t exactTotal
	for _, points := range g.points(column) {
		t.add(function, points, g.start, g.start+g.size(), g.s.maxGap())
	}
	return t.value(function)
}

func (g followedGroup) check(function, column string, got float64) {
	want := g.total(function, column)
	if equal([]float64{got}, []float64{want}) {
		return
	}
	many := false
	for _, points := range g.points(column) {
		if function == "rate" && slices.ContainsFunc(points, func(p point) bool { return p.elsewhere }) {
			g.w.allow(allowance.RateOfMovedSeries)
			return
		}
		many = many || len(points) >= manyPoints && ofCounters(function)
	}
	if function == "rate" && g.size() == 0 && math.IsNaN(got) { // an open window at its first instant has no rate
		return
	}
	cancels := function == "rate" && math.Abs(got) < 1e-25 // quotients that cancel leave a rest
	missedReset := many && (got < want || got > want && g.mayCountTooMuch(column))
	switch {
	case cancels && want == 0:
	case missedReset:
		g.w.allow(allowance.ThinnedCounter)
	default:
		g.violate("V2: %s: window %s, group %q has %s(%s) = %v, should be %v", g.l.sink, g.w.clockTime(g.start), split(g.id), function, column, got, want)
	}
}

// mayCountTooMuch reports whether a counter may have dropped a sample of a series that is in several partitions, without
// which the result is larger. If the counter wraps around, that can be any sample, since the step between its neighbours may
// look like a wrap. Otherwise it is a negative one, which beside their samples can be a reset that counts its new value.
//
// For example, a partition with manyPoints samples can drop -107 from a stretch in which its own values rise. If another
// partition has 727 just before that sample and -882 just after it, the increase is 107 too large.
func (g followedGroup) mayCountTooMuch(column string) bool {
	valueOf := g.columns[column]
	type track struct {
		series    string
		partition int
	}
	tracks := map[track][]float64{}
	totals := map[string]int{} // the number of samples, by series
	for _, s := range g.samples {
		if value := valueOf(s); !math.IsNaN(value) {
			id := track{g.seriesOf(s), s.from}
			tracks[id] = append(tracks[id], value)
			totals[id.series]++
		}
	}
	for id, values := range tracks {
		inOtherPartitions := len(values) < totals[id.series]
		if len(values) >= manyPoints && inOtherPartitions && (moduli[column] > 0 || hasNegativeInRise(values)) {
			return true
		}
	}
	return false
}

// hasNegativeInRise reports whether a negative value is so far from any drop that a counter need not keep it. A counter
// keeps the two steps before a drop and the one after it, so two steps before the value and three after it must not drop.
func hasNegativeInRise(values []float64) bool {
	for i := 2; i+3 < len(values); i++ {
		if values[i] < 0 && slices.IsSorted(values[i-2:i+4]) {
			return true
		}
	}
	return false
}

// remember keeps the last points before the next window.
func (g followedGroup) remember() {
	for column := range g.columns {
		last := map[string]point{}
		for series, points := range g.points(column) {
			for _, p := range points {
				if p.at < g.start+g.s.advance() && !p.elsewhere {
					p.carried = true
					last[series] = p
				}
			}
		}
		if g.l.history[column] == nil {
			g.l.history[column] = map[string]map[string]point{}
		}
		g.l.history[column][g.id] = last
	}
}

// rememberAll moves the history over a window without judging it.
func (j *judge) rememberAll(l *shardModel, w *window) {
	groups := map[string][]sample{}
	for _, s := range slices.SortedFunc(slices.Values(w.samples), sample.compare) {
		groups[s.group] = append(groups[s.group], s)
	}
	for _, g := range j.followedGroups(l, w.start, groups) {
		g.remember()
	}
}
