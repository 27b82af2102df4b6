// Package functions implements aggrun's aggregate functions, such as mean, quantile and increase.
//
// It has two parts. A table of [Function] values says what each function is called, what it means and which kind of
// accumulator it reads; see [Lookup] and [All]. An [Accumulator] collects the values of a window. To compute a
// function, create an accumulator of its Kind, add values, and read the result:
//
//	mean, _ := functions.Lookup("mean")
//	acc := functions.Make(mean.Kind, 1)[0]
//	acc.Add([]int64{1e9, 2e9, 3e9}, []float64{3, 1, 5}) // event times and values
//	result, ok := mean.Value(acc)                       // 3, true
//
// Functions of the same kind can share an accumulator, so the one above also gives sum and stdev. For a function with
// constant parameters, such as quantile(x, 0.9), get the reader from Function.With. Strings and second arguments are
// added as [Rows].
//
// All event times are in nanoseconds since the Unix epoch. Accumulators are not safe for concurrent use.
//
// # Counters and gauges
//
// Functions such as increase, rate and integral follow a time series across windows, so they also need the last sample
// before the window. The caller keeps that sample from one window to the next, as the series state, or carry. Their
// accumulator is a [Track], which collects the samples of one series. A [Total] then adds up the series of a group, and
// Function.OfTotal reads the result:
//
//	increase, _ := functions.Lookup("increase")
//	total := functions.Total{Kind: increase.Kind, Start: 0, End: 10e9, MaxGap: 60e9}
//	total.Add([]functions.Point{{Time: 0, Value: 10}, {Time: 2e9, Value: 15}, {Time: 4e9, Value: 3}})
//	result, ok := increase.OfTotal(&total) // 8, true: the counter grew by 5, was reset, and grew by 3
//
// # Reproducible results
//
// A window keeps one accumulator of a kind for each argument and source partition, and feeds it in offset order. A
// result depends only on the sequence of values, and not on how that sequence was divided into calls of Add. So a
// replay after a restart gives the same result, bit for bit. Results do not depend on the processor either, because the
// code keeps the compiler from fusing a multiplication with the addition that follows it.
//
// # Missing values and infinities
//
// NaN stands for a missing value, and the caller must not pass it to Add. Infinities are ordinary values, and a result
// that is too large for a float64 is infinite. A result that is undefined, such as the mean of +Inf and -Inf, is
// reported as no value.
//
// # Adding a function
//
// Add an entry to the table in the file of the function's family, together with the method that reads its result. A new
// family needs a new file and one line in table.go. The help, the checks of specs, the tests and
// docs/reference/functions.md all read the table. The entry's field ofFew is optional, and makes small windows faster
// (see few.go). Its field Traits is required, and traits.go explains the choices.
// CONTRIBUTING.md lists all steps.
package functions

// Accumulator collects the values of one argument in one window and partition. Create one with [Make], and
// read results from it with Function.Value. It is not safe for concurrent use.
type Accumulator interface {
	// Add adds values in order. times has the event time of each value, in nanoseconds since the epoch. No value may be
	// NaN. The resulting state is the same however the values are divided into calls. Add does not retain either slice.
	Add(times []int64, values []float64)
	// Merge adds the values of other, which must be of the same kind, and does not change other. For reproducible
	// results, merge in the order of topic and partition, so that the values of other count as the later ones. Merging
	// into an empty accumulator gives exactly the results of other.
	Merge(other Accumulator)
	// Reset empties the accumulator, and keeps its memory for the next window.
	Reset()
}

// TextAccumulator is an accumulator that also accepts a column of strings. The kinds [Tally] and [Distinct] implement
// it. Feed it either through AddTexts or through Add, but not both. The other kinds that accept strings are a
// [RowAccumulator] instead.
type TextAccumulator interface {
	Accumulator
	// AddTexts adds strings, none of which may be nil. It does not retain them.
	AddTexts(texts [][]byte)
}

// RestAccumulator is an accumulator that can distinguish 64-bit integers which round to the same float64, such as large
// ids. The kinds [Distinct] and [Cardinality] implement it.
type RestAccumulator interface {
	Accumulator
	// AddWithRests is like Add for the numbers values[i] + rests[i], where each rest is the rounding error that [Rest]
	// returns.
	AddWithRests(values, rests []float64)
}

// Keeper is implemented by accumulators that store individual values, so that their memory grows with the window: the
// kind [Samples], every [Track] and every [Collector]. Reset does not release that memory, so the caller uses Keeper to
// measure and to free it.
type Keeper interface {
	// Room returns the allocated capacity, as a number of 8-byte values.
	Room() int
	// Free empties the accumulator and releases its memory. For the kind Samples, that includes the working memory that
	// it shares with other accumulators from the same call of Make.
	Free()
}

// Kind identifies a type of accumulator. Several functions may read the same kind.
type Kind int

// The kinds of accumulators.
const (
	// Tally counts values, which may be strings.
	Tally Kind = iota
	// Conditions counts the values that are 1, which stands for true.
	Conditions
	// Moments keeps the count, the sum and the sum of squares, for sums, means and variances.
	Moments
	// Extent keeps the minimum and the maximum.
	Extent
	// Samples keeps every value, for exact quantiles.
	Samples
	// Distinct keeps each distinct number or string, and how often it occurred.
	Distinct
	// Ends keeps the first and the last value by event time.
	Ends
	// Sketch counts values in buckets (a DDSketch), for quantiles with a relative error of at most 1 %.
	Sketch
	// ExtentBy keeps x of the records with the smallest and the largest y, for min_by and max_by.
	ExtentBy
	// Comoments keeps sums of squares and products, of x and y for corr, or of x and the event time for slope.
	Comoments
	// Cardinality estimates the number of distinct values. It keeps up to 1,024 hashes, and then a HyperLogLog sketch.
	Cardinality
	// TextEnds is like Ends for values that may be strings.
	TextEnds
	// Counter is a Track for a counter. It may drop the samples inside a steady rise.
	Counter
	// Gauge is a Track for the change of a gauge. It may drop all samples except the first, the last and those next to
	// a gap.
	Gauge
	// Held is a Track that keeps every sample, for functions in which a value holds until the next sample.
	Held
	// Earliest is a Collector of the first values by event time.
	Earliest
	// Smallest is a Collector of the smallest distinct values.
	Smallest
	kinds
)

// Function describes an aggregate function that a spec can use, and says how to compute it. Get one from [Lookup] or
// [All].
type Function struct {
	// Name is the name by which a spec calls the function, such as "mean".
	Name string
	// Doc says in one line what the function returns.
	Doc string
	// Formula defines the result, for the reference documentation.
	Formula string
	// Empty says, in words, what the function returns for no values or for too few.
	Empty string
	// Source names the origin of the definition or of the algorithm.
	Source string
	// Example has the form "CALL of VALUES is RESULT", as in "sum(x) of 3, 1, 4 is 8".
	Example string
	// Unit says how the unit of the result follows from that of the argument.
	Unit Unit
	// Takes says which arguments the function takes from each record.
	Takes Argument
	// Operation is set if the function may be listed in a spec's operations, because it needs nothing but a numeric
	// field.
	Operation bool
	// FirstValue is set if, as an operation, the function returns the field's first value when there are fewer than
	// min_sample_size values and small_sample is first_value. This is for compatibility with kafka-aggregator, so only
	// the operations of that tool have it, and the percentiles, which follow median. The caller applies the rule, and
	// Value does not.
	FirstValue bool
	// Params describes the constant parameters that follow the arguments, such as p in quantile(x, p).
	Params []Param
	// Kind is the kind of accumulator that the function reads if its argument is numeric.
	Kind Kind
	// TextKind is the kind of accumulator that the function reads if its argument may be a string. It has no meaning
	// unless Takes allows strings.
	TextKind Kind
	// Value reads the result from an accumulator of Kind or TextKind, with the defaults of all Params. It returns false
	// if there is no numeric result, for example because there are too few values. It may reorder the values in the
	// accumulator, but that never changes the result of any function.
	//
	// Value is nil if a parameter has no default (use With), or if the function takes Nothing (use OfWindow).
	Value func(Accumulator) (float64, bool)
	// Text reads a result that is a string from an accumulator of TextKind, in which case Value returns false. It
	// returns nil if the result is not a string. The bytes are valid until the accumulator changes. Text is nil for
	// functions that return only numbers.
	Text func(Accumulator) []byte
	// Items reads the result of a function that returns a list from its [Collector]. The caller owns the list, which is
	// nil if there are no values. The only parameter of such a function is the limit, which the caller has to give to
	// the accumulator. Items is nil for all other functions.
	Items func(Accumulator) []Item
	// OfWindow computes a function that takes Nothing from the bounds of the window, which are in nanoseconds since the
	// epoch. It is nil for all other functions.
	OfWindow func(start, end int64) float64
	// OfTotal computes a function of counters or gauges (see Kind.Carried), and returns false if there is no result.
	// The Value of such a function always returns false. OfTotal is nil for all other functions.
	OfTotal func(*Total) (float64, bool)
	// With checks the parameters of a call, and returns the function to use in place of Value. The error is a
	// *ParamError. With is nil if there are no Params. For functions of counters it only checks max_rate, which the
	// caller has to apply; see MaxRate.
	With func(params []Literal) (func(Accumulator) (float64, bool), error)

	// ofFew computes the same result as Value for a Few. It is nil if the function needs its accumulator.
	ofFew func(*Few) *lanes

	Traits Traits
}

// Unit says how the unit of a function's result follows from the unit of its argument.
type Unit int

// The units of results.
const (
	// SameUnit is the unit of the argument, as for mean.
	SameUnit Unit = iota
	// SquaredUnit is the square of the argument's unit, as for a variance.
	SquaredUnit
	// NoUnit is for results without a dimension, such as counts and correlations.
	NoUnit
	// SecondsUnit is for a duration in seconds, or a time in seconds since the epoch.
	SecondsUnit
	// PerSecondUnit is the argument's unit per second, as for rate.
	PerSecondUnit
	// TimesSecondsUnit is the argument's unit multiplied by seconds, as for integral.
	TimesSecondsUnit
)

// Argument says which arguments a function takes from each record. Wherever booleans are allowed, they are passed as 1
// and 0.
type Argument int

// The forms of arguments.
const (
	// Numbers is one numeric argument, as in mean(x).
	Numbers Argument = iota
	// Condition is one boolean argument, as in count_if(x > 2).
	Condition
	// Anything is one number, boolean or string, as in count_distinct(x).
	Anything
	// AnythingOrNothing is like Anything, but the argument is optional: count() counts all records.
	AnythingOrNothing
	// Values is one number, boolean or string, as in last(x). Its type may differ from record to record, so the
	// function's TextKind is a RowAccumulator.
	Values
	// ValueAndNumber is an x as for Values and a numeric y, as in max_by(x, y).
	ValueAndNumber
	// TwoNumbers is two numeric arguments, as in corr(x, y).
	TwoNumbers
	// Nothing is for functions of the window itself, such as window_start().
	Nothing
	// NumberAndCondition is a numeric x and a condition, which is passed as y, as in increase_if(x, condition).
	NumberAndCondition
)
