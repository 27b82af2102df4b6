package functions

import (
	"math"
	"slices"
)

// This file has the table of functions, and the functions that read it.

// Family is a group of related functions, by which the help and the reference documentation are organised.
type Family struct {
	// Name is the heading of the group, such as "sums and means".
	Name string
	// Functions lists its functions.
	Functions []Function
}

var families = []Family{
	{"counts", counts},
	{"sums and means", sumsAndMeans},
	{"deviations", deviations},
	{"extremes", extremes},
	{"values at extremes", extremesBy},
	{"quantiles", quantiles},
	{"distinct values", distinctValues},
	{"first and last", firstAndLast},
	{"lists", lists},
	{"trends and correlation", trends},
	{"counters and gauges", countersAndGauges},
	{"the window", windowBounds},
}

var table = flatten(families)

var accumulators = [kinds]func(n int) []Accumulator{
	Tally:       slab[tally],
	Conditions:  slab[conditions],
	Moments:     slab[moments],
	Extent:      slab[extent],
	Samples:     makeSamples,
	Distinct:    slab[distinct],
	Ends:        slab[ends],
	Sketch:      slab[sketch],
	ExtentBy:    slab[extentBy],
	Comoments:   slab[comoments],
	Cardinality: slab[cardinality],
	TextEnds:    slab[textEnds],
	Counter:     makeTracks(Counter),
	Gauge:       makeTracks(Gauge),
	Held:        makeTracks(Held),
	Earliest:    slab[earliest],
	Smallest:    slab[smallest],
}

// All returns all functions, family by family. Of the percentiles p1 to p99 and p999 it has only p95, which stands for
// them all; [Lookup] finds the others. The caller may modify the slice.
func All() []Function { return slices.Clone(table) }

// Families returns all functions grouped by family, in the same order as [All].
func Families() []Family {
	all := slices.Clone(families)
	for i := range all {
		all[i].Functions = slices.Clone(all[i].Functions)
	}
	return all
}

// Names returns the names of all functions, in the same order as [All].
func Names() []string {
	return namesOf(func(Function) bool { return true })
}

// Operations returns the names of the functions that a spec may list in operations, in the same order as [All].
// Here too, p95 stands for all percentiles.
func Operations() []string {
	return namesOf(func(f Function) bool { return f.Operation })
}

func namesOf(wanted func(Function) bool) (names []string) {
	for _, f := range table {
		if wanted(f) {
			names = append(names, f.Name)
		}
	}
	return names
}

// Lookup returns the function with the given name, and false if there is none. Names are case-sensitive.
func Lookup(name string) (Function, bool) {
	i := slices.IndexFunc(table, func(f Function) bool { return f.Name == name })
	if i < 0 {
		f, isPercentile := percentiles[name]
		return f, isPercentile
	}
	return table[i], true
}

// Make returns n empty accumulators of the given kind. It puts them next
// to each other in memory and needs only two or three allocations. Any further memory is allocated when values are
// added. The accumulators may share working memory, so they must not be used concurrently with each other.
func Make(kind Kind, n int) []Accumulator { return accumulators[kind](n) }

// slab allocates n accumulators of type *T in a single array.
func slab[T any, A interface {
	*T
	Accumulator
}](n int) []Accumulator {
	array, all := make([]T, n), make([]Accumulator, n)
	for i := range array {
		a := A(&array[i])
		a.Reset()
		all[i] = a
	}
	return all
}

func flatten(families []Family) (all []Function) {
	for _, f := range families {
		all = append(all, f.Functions...)
	}
	return all
}

// of adapts a method of a concrete accumulator to the type of Function.Value.
func of[A any](read func(A) (float64, bool)) func(Accumulator) (float64, bool) {
	return func(a Accumulator) (float64, bool) { return read(a.(A)) }
}

// textOf adapts a method of a concrete accumulator to the type of Function.Text.
func textOf[A Accumulator](read func(A) []byte) func(Accumulator) []byte {
	return func(a Accumulator) []byte { return read(a.(A)) }
}

// none returns the result of a function that has no value for a window.
func none() (float64, bool) { return math.NaN(), false }

// some returns v as a result. If v is NaN, as it is for Inf - Inf, there is no result.
func some(v float64) (float64, bool) { return v, !math.IsNaN(v) }

// These texts are shared by the table entries of several families of functions.
const (
	pythonStatistics = "Python statistics"
	shiftedSums      = "sums about the first value (Chan, Golub & LeVeque 1983), in double-double (Dekker 1971; Ogita, Rump & Oishi 2005)"

	zeroOfNone = "0 if there are no values"
	noneOfNone = "no value if there are no values"
	noneOfOne  = "no value if there are fewer than 2 values"
)
