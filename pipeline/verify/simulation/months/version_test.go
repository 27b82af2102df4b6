package months

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"
	_ "time/tzdata" // the tests need only Go

	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/spec"
)

// This file has the versions of the spec, and the changes that lead from one to the next.

// version is a spec, as the choices that it is written from.
type version struct {
	spaces, reversed, renamed, aliased, unused, quarter, empty, roomy bool // none of these changes rows or accumulators

	has    [4]bool // each of optional
	factor int     // of the derived field that one of them reads

	limit float64 // expect asks that v is below it; 0: there is no expect

	maxGap, maxFuture int64
	maxGroups         int

	without int  // where leaves out this kind of records; 0: there is no where
	derived bool // it does so through a derived field
	fields  int  // how many of v and w have operations

	byMeter bool // else by group, with the meters as series
	zone    *time.Location
	second  bool // it reads the second topic

	// If apart is set, the second topic has a source of its own, and only the first topic has operations. No change
	// edits it, so adding or removing that topic adds or removes a source.
	apart, swapped bool // swapped: that source comes first

	options
}

// output is a value of results.
type output struct {
	name, text string
	meaning
	scale   float64
	ofField bool // it is an operation
}

// meaning is what an output computes, whatever it is called.
type meaning struct {
	function, field string
	factor          int
}

var optional = [4]meaning{{"max", "v", 1}, {"sum", "w", 1}, {"increase", "d", 1}, {"sum", "v", 0}}

// outputs returns the aggregates, and then the operations.
func (v version) outputs() (all []output) {
	meanings := []meaning{{"sum", "v", 1}, {"increase", "c", 1}}
	for i, m := range optional {
		if m.factor == 0 {
			m.factor = v.factor
		}
		if v.has[i] {
			meanings = append(meanings, m)
		}
	}
	if v.revisable {
		meanings = slices.DeleteFunc(meanings, func(m meaning) bool { return m.function == "increase" })
	}
	if v.reversed {
		slices.Reverse(meanings)
	}
	for i, m := range meanings {
		all = append(all, v.aggregate(i, m))
	}
	for _, field := range []string{"v", "w"}[:v.fields] {
		all = append(all, output{name: v.operation() + "_" + field, meaning: meaning{v.operation(), field, 1}, scale: 1, ofField: true})
	}
	return all
}

// aggregate writes the i-th aggregate. If it is renamed, it is named by its place, so names pass from one to another.
func (v version) aggregate(i int, m meaning) output {
	o, argument := output{name: fmt.Sprint(m.field, m.function, min(m.factor, 2)), meaning: m, scale: 1}, m.field
	switch {
	case m.factor > 1:
		argument = "scaled"
	case v.aliased && m.field == "c":
		argument = "reading"
	}
	if v.spaces {
		argument = " " + argument + " "
	}
	if o.text = m.function + "(" + argument + ")"; v.quarter && m.function == "max" {
		o.text, o.scale = o.text+" / 4", 0.25
	}
	if v.renamed {
		o.name = fmt.Sprint("a", i)
	}
	return o
}

func (v version) topics() []string {
	if v.second {
		return []string{firstTopic, secondTopic}
	}
	return []string{firstTopic}
}

// isApart reports whether apart has an effect. The spec refuses shard: partition with several sources.
func (v version) isApart() bool { return v.apart && !v.byPartition }

func (v version) sources() []spec.Source {
	if !v.isApart() || !v.second {
		return []spec.Source{v.source(v.topics()...)}
	}
	// The second source computes the counter from another field, so one argument has a different meaning in each source.
	other := v.source(secondTopic)
	other.Fields = []string{"k"}[:min(v.fields, 1)]
	other.Derive = append(other.Derive, spec.Named{Name: "c", Text: "d / 3"})
	all := []spec.Source{v.source(firstTopic), other}
	if v.swapped {
		slices.Reverse(all)
	}
	for i := range all {
		all[i].Path = fmt.Sprintf("sources[%d]", i)
	}
	return all
}

func (v version) source(topics ...string) spec.Source {
	s := spec.Source{Path: "source", Registry: "source", Topics: topics, Fields: []string{"v", "w"}[:v.fields]}
	derive := func(wanted bool, name, text string) {
		if wanted {
			s.Derive = append(s.Derive, spec.Named{Name: name, Text: text})
		}
	}
	derive(v.unused, "unused", "w + 1")
	derive(v.aliased, "reading", "c")
	derive(v.has[3], "scaled", fmt.Sprint("v * ", v.factor))
	if v.limit > 0 {
		s.Expect = []string{fmt.Sprint("v < ", v.limit)}
	}
	switch condition := fmt.Sprint("k != ", v.without); {
	case v.without == 0:
	case v.derived:
		s.Where = "wanted"
		derive(true, "wanted", condition)
	default:
		s.Where = condition
	}
	return s
}

// derivedFields returns a text that tells which fields a version derives.
func (v version) derivedFields() string { return fmt.Sprint(v.source().Derive) }

// plans are the versions that were compiled lately.
type plans map[version]*planner.Plan

func (all plans) of(v version) (plan *planner.Plan, err error) {
	if len(all) > 5000 {
		clear(all)
	}
	if all[v] == nil {
		all[v], err = v.compile()
	}
	return all[v], err
}

func (v version) compile() (*planner.Plan, error) {
	plan, err := planner.Compile(testkit.Sample(func(p *spec.Pipeline) {
		p.Sources, p.Operations = v.sources(), []string{v.operation()}[:min(v.fields, 1)]
		for _, o := range v.outputs() {
			if !o.ofField {
				p.Aggregates = append(p.Aggregates, spec.Named{Name: o.name, Text: o.text})
			}
		}
		if p.GroupBy, p.Series = []string{"g"}, []string{"m"}; v.byMeter {
			p.GroupBy, p.Series = p.Series, nil
		}
		p.Window = spec.Window{Size: time.Duration(day), Advance: time.Duration(day), Timezone: v.zone, Empty: v.empty}
		p.Sink.Topic, p.Rollups = sinks[days], []spec.Rollup{{Name: "1mo", Size: time.Duration(31 * day), Unit: spec.UnitMonth, Sink: sinks[months]}}
		p.MaxGap, p.MaxFuture, p.MaxGroups, p.MinSample = time.Duration(v.maxGap), time.Duration(v.maxFuture), v.maxGroups, 1
		if v.roomy {
			p.MaxSamples, p.MaxReplay = 1e9, 1e9
		}
		v.applyTo(p)
	}), planner.Options{})
	if err != nil || v.within == 0 {
		return plan, err
	}
	for _, size := range plan.Sizes() {
		for i := range size.Spec.Sources {
			size.Sources[i].Unique.Block = uniqueBlock
		}
	}
	return plan, nil
}

// The window sizes.
const (
	days = iota
	months
)

var sinks = [2]string{days: "daily", months: "monthly"}

// window returns the bounds of the day, half day or month that holds a time.
func (v version) window(size int, at int64) (start, end int64) {
	zone := v.zone
	if zone == nil {
		zone = time.UTC
	}
	y, m, d := time.Unix(0, at).In(zone).Date()
	if size == months {
		return time.Date(y, m, 1, 0, 0, 0, 0, zone).UnixNano(), time.Date(y, m+1, 1, 0, 0, 0, 0, zone).UnixNano()
	}
	if v.halves {
		h := time.Unix(0, at).In(zone).Hour() / 12 * 12
		return time.Date(y, m, d, h, 0, 0, 0, zone).UnixNano(), time.Date(y, m, d, h+12, 0, 0, 0, zone).UnixNano()
	}
	return time.Date(y, m, d, 0, 0, 0, 0, zone).UnixNano(), time.Date(y, m, d+1, 0, 0, 0, 0, zone).UnixNano()
}

// zones has UTC, one whose clock is set in the simulated months, and one that is far from both.
var zones = []*time.Location{nil, mustLoad("Europe/Berlin"), mustLoad("Asia/Kolkata")}

func mustLoad(name string) *time.Location {
	zone, err := time.LoadLocation(name)
	if err != nil {
		panic(err)
	}
	return zone
}

// change is a way to edit the spec.
type change struct {
	name   string
	weight int
	edit   func(*version, dice)
}

var changes = []change{
	{"spelling", 2, func(v *version, _ dice) { v.spaces = !v.spaces }},
	{"order", 2, func(v *version, _ dice) { v.reversed = !v.reversed }},
	{"names", 2, func(v *version, _ dice) { v.renamed = !v.renamed }},
	{"an alias", 2, func(v *version, _ dice) { v.aliased, v.derived = !v.aliased, !v.derived }},
	{"an unused derive", 2, func(v *version, _ dice) { v.unused = !v.unused }},
	{"a formula", 2, func(v *version, _ dice) { v.quarter = !v.quarter }},
	{"empty", 2, func(v *version, _ dice) { v.empty = !v.empty }},
	{"max_samples and max_replay", 1, func(v *version, _ dice) { v.roomy = !v.roomy }},
	{"calls", 10, func(v *version, d dice) { i := d.IntN(len(v.has)); v.has[i] = !v.has[i] }},
	{"an argument's derive", 2, func(v *version, d dice) { v.factor = another(d, v.factor, 2, 3) }},
	{"max_gap", 4, func(v *version, d dice) { v.maxGap = another(d, v.maxGap, 2*day, 5*day, 40*day) }},
	{"max_groups", 2, func(v *version, d dice) { v.maxGroups = another(d, v.maxGroups, meters, 100) }},
	{"max_future", 1, func(v *version, d dice) { v.maxFuture = another(d, v.maxFuture, hour/12, hour) }},
	{"where", 4, func(v *version, d dice) { v.without = another(d, v.without, 0, 1, 2) }},
	{"fields", 2, func(v *version, d dice) { v.fields = another(d, v.fields, 0, 1, 2) }},
	{"groups", 1, func(v *version, _ dice) { v.byMeter = !v.byMeter }},
	{"the time zone", 1, func(v *version, d dice) { v.zone = another(d, v.zone, zones...) }},
	{"topics", 3, func(v *version, _ dice) { v.second = !v.second }},
	{"the order of sources", 5, func(v *version, _ dice) { v.swapped = !v.swapped }},
}

// firstVersion has each change with even odds. There are few of them, so that schedules share their plans.
func firstVersion(seed int, first options) version {
	d := dice{rand.New(rand.NewPCG(uint64(seed%16), 0))}
	v := version{factor: 2, maxGap: 40 * day, maxFuture: hour / 12, maxGroups: 100, options: first}
	v.apart = seed%2 == 1
	for _, c := range changes {
		for range d.IntN(2) * (1 + c.weight/5) {
			c.edit(&v, d)
		}
	}
	return v
}
