package simulation

import (
	"fmt"
	"math"
	"slices"

	"github.com/aggrun/aggrun/functions"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// newRechunking draws an input: a spec that uses every feature, and logs whose values
// have inexact sums. No record is late.
func newRechunking(seed uint64) *rechunking {
	d := newDice(seed, 7)
	s := &script{t0: 1_700_000_000 * sec, tidy: true, untilEnd: true, closeOpen: true}
	s.drawSpec(d)
	s.drawLanguage(newDice(seed, 8))
	p := &s.spec
	p.Start, p.Idle, p.OnError, p.Late = spec.Start{Kind: spec.StartEarliest}, 0, spec.OnErrorDeadLetter, spec.LateDeadLetter
	p.Operations, p.Aggregates = some(d, 5, functions.Operations()), nil
	for i, text := range some(d, 10, everyAggregate(s)) {
		p.Aggregates = append(p.Aggregates, spec.Named{Name: fmt.Sprint("v", i), Text: text})
	}
	for i := range 1 + d.IntN(3) + len(p.Sources) - 1 {
		name := s.topic(i)
		transactional := d.chance(30)
		for id := range int32(1 + d.IntN(2)) {
			src := &source{id: stream.Partition{Topic: name, ID: id}}
			src.slow = id == 1
			s.sources = append(s.sources, src)
			if d.chance(5) {
				continue
			}
			s.write(d, src, feed{from: s.t0 - d.between(0, 5*sec), until: s.t0 + d.between(5*sec, 15*sec), gap: d.between(100*ms, 500*ms),
				disorder: int64(p.Window.Grace), garbage: pick(d, 0, 3), transactional: transactional})
			makeAwkward(d, src)
		}
	}
	s.rejectSome(newDice(seed, 9))
	return &rechunking{script: s, seed: seed, restartPercent: 6}
}

// newRechunkingWithArrays adds arrays to an input, with elements whose sums are inexact. Most of these inputs have snapshots.
func newRechunkingWithArrays(seed uint64) *rechunking {
	r := newRechunking(seed)
	r.restartPercent = 2 // Its logs are longer.
	s := r.script
	d := newDice(seed, 162)
	s.drawArrays(d)
	s.spec.Window.Grace += burstSpread // No record of an input may be late.
	operations := slices.DeleteFunc(functions.Operations(), follows)
	s.spec.Operations = some(d, 1+d.IntN(6), operations)
	if d.chance(75) {
		s.drawSnapshots(d)
	}
	for _, src := range s.sources {
		value := awkwardValues(d)
		for _, e := range src.entries {
			for _, elements := range e.arrays {
				for i, v := range elements {
					if v == v {
						elements[i] = value()
					}
				}
			}
		}
	}
	return r
}

// rejectSome gives some inputs records that are rejected whenever they are read, alone and in runs: damaged ones, those of
// an unknown schema, and those from the future. Each can be the first or the last of its log.
func (s *script) rejectSome(d dice) {
	s.learned = []int64{never}
	share := pick(d, 0, 2, 6)
	for _, src := range s.sources {
		followsRejected := false
		for offset := range src.entries {
			e := &src.entries[offset]
			isAtEnd := offset == 0 || offset == len(src.entries)-1
			percent := share
			if isAtEnd || followsRejected {
				percent *= 6
			}
			followsRejected = e.what == record && d.chance(percent)
			if !followsRejected {
				continue
			}
			switch d.IntN(3) {
			case 0:
				e.what = garbage
			case 1:
				e.schema = firstUnknown
			default:
				s.setTime(src, e, e.time+24*3600*sec)
			}
		}
		s.stampUndatedInOrder(src)
	}
}

// stampUndatedInOrder gives each bad record without a readable time the timestamp of its arrival. An earlier one would
// stand for a late record, and it depends on the fetches which windows a late record still finds open.
func (s *script) stampUndatedInOrder(src *source) {
	for offset := range src.entries {
		e := &src.entries[offset]
		isBad := e.what == garbage || e.schema == firstUnknown
		if isBad && s.timed(src.id.Topic) && !e.hasReadableTime() {
			e.stamp = e.at
		}
	}
}

// some returns n of many, by chance.
func some(d dice, n int, many []string) []string {
	d.Shuffle(len(many), func(i, j int) { many[i], many[j] = many[j], many[i] })
	return many[:n]
}

// everyAggregate returns aggregates that use every accumulator.
func everyAggregate(s *script) []string {
	all := []string{
		"count()", "count(b)", "count_if(x > 50)", "sum(a)", "sum(a) / count(b) + mean(x ^ 2)", "min(a)", "max(b)", "range(a)", "mean(b)",
		"median(b)", "q1(a)", "q3(b)", "quantile(a, 0.9)", `quantile(b, 0.37, "r7")`, `quantile(a * x, 0.1, "r8")`,
		"stdev(a)", "stddev_samp(b)", "stddev_pop(b)", "var_samp(a * x)", "var_pop(a)", "rms(a)", "first(b)", "last(a)", "first_time(a)", "last_time(b)",
		"count_distinct(g)", "count_distinct($key)", "count_distinct(h)", "count_distinct($topic)", "count_distinct(a)", "mode(x)", "mean(a ?? c)", "var_pop(a ?? c)",
		"min_by(a, x)", "max_by(b, a)", "slope(a)", "corr(a, b)", "approx_count_distinct($key)", "approx_count_distinct(h)", "count() / window_size() + window_end()",
	}
	if slices.Contains(s.language.derived, "side") {
		all = append(all, "count_distinct(side)")
	}
	return all
}

// awkwardValues returns a function that draws values whose sums are not exact.
func awkwardValues(d dice) func() float64 {
	scale := pick(d, 1, 1e9, 1e-9, 1e300, 1e-310)
	return func() float64 {
		switch d.IntN(8) {
		case 0:
			return scale * (1 + d.Float64()*1e-9)
		case 1:
			return -scale * d.Float64()
		case 2:
			return pick(d, 0, math.Copysign(0, -1), 0.1, -1.0/3, 5e-324, 1e308, -1e308)
		case 3:
			if d.chance(3) {
				return math.Inf(pick(d, 1, -1))
			}
		}
		return scale * (d.Float64() - 0.3)
	}
}

// makeAwkward gives the fields a and b such values.
func makeAwkward(d dice, src *source) {
	value := awkwardValues(d)
	for i := range src.entries {
		e := &src.entries[i]
		e.a = value()
		if e.schema == 2 && e.b == e.b {
			e.b = value()
		}
	}
}
