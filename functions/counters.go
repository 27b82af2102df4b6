package functions

const (
	noneOfNoSeries = "no value if there is no sample in the window or in the max_gap period before it"
	bySeries       = "samples in the order of event time; sums in double-double"
	differences    = "the sum of the changes in `x` from one sample to the next, computed separately for each series"
)

var maxRateParam = []Param{{
	Name: "max_rate", Doc: `the counter's maximum increase per second ("any_drop" treats every drop as a restart)`,
	Want: `a number above 0, or "any_drop"`, Optional: true,
}}

var countersAndGauges = []Function{
	{
		Name: "increase", Doc: "the amount by which a counter grew, allowing for resets; the results of successive windows add up to the total growth",
		Formula: differences + ". A drop to half the previous value or less counts as a restart, in which case the new value is added instead of the difference. " +
			"If an otherwise steady counter jumps and immediately returns to within 10% of its previous value, the glitch is ignored",
		Empty: "0 if the only sample is the baseline, and " + noneOfNoSeries, Source: bySeries,
		Example: "increase(x) of 10 at 0 s, 15 at 2 s, 3 at 4 s in the window from 0 s to 10 s is 8",
		Unit:    SameUnit, Operation: true, Params: maxRateParam, Kind: Counter, Value: needsTotal, With: withMaxRate, OfTotal: (*Total).change,
		Traits: Traits{NeedsReview, Weighted, Varies, Other},
	},
	{
		Name: "increase_if", Doc: "the amount by which a counter grew while a condition was true, for example during a tariff period",
		Formula: "the same as `increase(x)`, except that the difference between two samples counts only if the condition is true for the earlier one",
		Empty:   "0 if the only sample is the baseline, and " + noneOfNoSeries, Source: bySeries,
		Example: "increase_if(x, x > 12) of 10 at 0 s, 15 at 2 s, 18 at 4 s in the window from 0 s to 10 s is 3",
		Unit:    SameUnit, Takes: NumberAndCondition, Params: maxRateParam, Kind: Counter, Value: needsTotal, With: withMaxRate, OfTotal: (*Total).change,
		Traits: Traits{NeedsReview, Weighted, Varies, Other},
	},
	{
		Name: "rate", Doc: "the average per-second increase of a counter",
		Formula: "`increase(x)` divided by the number of seconds between the samples, computed separately for each series. " +
			"If a series exists for only part of the window, the divisor is window_size()",
		Empty: "a series with no new sample keeps its last rate for two of its sampling intervals, " +
			"up to a limit of twice the window size or ten minutes, whichever is longer. After that, it has no value", Source: bySeries,
		Example: "rate(x) of 10 at 0 s, 15 at 4 s, 3 at 8 s in the window from 0 s to 10 s is 1",
		Unit:    PerSecondUnit, Operation: true, Params: maxRateParam, Kind: Counter, Value: needsTotal, With: withMaxRate, OfTotal: (*Total).rate,
		Traits: Traits{NeedsReview, Weighted, Varies, Other},
	},
	{
		Name: "delta", Doc: "the net change in a gauge, where a drop counts as a negative change rather than a restart",
		Formula: differences,
		Empty:   "0 if the only sample is the baseline, and " + noneOfNoSeries, Source: bySeries,
		Example: "delta(x) of 10 at 0 s, 15 at 2 s, 3 at 4 s in the window from 0 s to 10 s is -7",
		Unit:    SameUnit, Operation: true, Kind: Gauge, Value: needsTotal, OfTotal: (*Total).change,
		Traits: Traits{NeedsReview, Weighted, Varies, Other},
	},
	{
		Name: "integral", Doc: "the integral of x over time, where time is measured in seconds; each value is held until the next sample, but for no longer than the max_gap period",
		Formula: "the sum of `x * d` over all the series, where `d` is the number of seconds for which the value is held within the window",
		Empty:   noneOfNoSeries, Source: bySeries,
		Example: "integral(x) of 0 at 0 s, 2000 at 600 s, 0 at 780 s in the window from 0 s to 3600 s is 360000",
		Unit:    TimesSecondsUnit, Operation: true, Kind: Held, Value: needsTotal, OfTotal: (*Total).integral,
		Traits: Traits{NeedsReview, Weighted, Varies, Other},
	},
	{
		Name: "time_weighted_mean", Doc: "the mean of the values, each weighted by how long it is held",
		Formula: "`integral(x)` divided by the number of seconds for which a value is held. Both quantities are summed over all the series",
		Empty:   noneOfNoSeries, Source: bySeries,
		Example: "time_weighted_mean(x) of 0 at 0 s, 2000 at 600 s, 0 at 780 s in the window from 0 s to 3600 s is 100",
		Unit:    SameUnit, Operation: true, Kind: Held, Value: needsTotal, OfTotal: (*Total).weightedMean,
		Traits: Traits{NeedsReview, Weighted, Varies, Level},
	},
}

// Carried reports whether functions of this kind need the last sample before the window, which the caller keeps as the
// series state, or carry. That is true for [Counter], [Gauge] and [Held]. Their accumulator is a [Track], and their
// results are computed with a [Total].
func (k Kind) Carried() bool { return k == Counter || k == Gauge || k == Held }

// needsTotal is the Value of functions that are computed from a Total rather than from one accumulator. It never has a
// result.
func needsTotal(Accumulator) (float64, bool) { return none() }

// withMaxRate is the With of the functions of counters. It only validates max_rate. The caller applies the value to its
// tracks and totals; see MaxRate.
func withMaxRate(params []Literal) (func(Accumulator) (float64, bool), error) {
	switch {
	case len(params) > 1:
		return nil, &ParamError{1, "too many arguments; max_rate must be the last one"}
	case len(params) == 1 && !(MaxRate(params) > 0):
		return nil, &ParamError{0, `max_rate must be a number above 0, in units per second, or "any_drop". ` +
			"For example, for at most 50 kWh in an hour, write 50 / 3600"}
	}
	return needsTotal, nil
}

// AnyDrop is the max_rate that stands for "any_drop". It is not a bound, but selects the rule of Prometheus, under which
// every drop is a restart. A spec may also give the number itself, and stored state is the same for both spellings.
const AnyDrop = 1e300

// MaxRate returns the parameter max_rate of a call of increase, increase_if or rate, or 0 if the call has none. It is
// the most that the counter can grow per second, or [AnyDrop]. Pass it to [SetMaxRate], and set it as Total.MaxRate.
func MaxRate(params []Literal) float64 {
	if len(params) == 0 {
		return 0
	}
	if params[0].IsText && params[0].Text == "any_drop" {
		return AnyDrop
	}
	return params[0].Number
}
