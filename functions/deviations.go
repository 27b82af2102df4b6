package functions

const (
	ofSample     = "sum((x - mean)^2) / (n-1)"
	ofPopulation = "sum((x - mean)^2) / n"
)

var deviations = []Function{
	{
		Name: "stdev", Doc: "the sample standard deviation",
		Formula: "sqrt(" + ofSample + ")", Empty: noneOfOne, Source: pythonStatistics + ".stdev; " + shiftedSums,
		Example: "stdev(x) of 1, 3, 5 is 2",
		Unit:    SameUnit, Operation: true, FirstValue: true, Kind: Moments, Value: of((*moments).stdevSamp), ofFew: (*Few).stdevSamp,
		Traits: Traits{Safe, Weighted, Varies, Other},
	},
	{
		Name: "stddev_samp", Doc: "like stdev(x), but never replaced by the first value of a small sample",
		Formula: "sqrt(" + ofSample + ")", Empty: noneOfOne, Source: "SQL STDDEV_SAMP; " + shiftedSums,
		Example: "stddev_samp(x) of 1, 3, 5 is 2",
		Unit:    SameUnit, Operation: true, Kind: Moments, Value: of((*moments).stdevSamp), ofFew: (*Few).stdevSamp,
		Traits: Traits{Safe, Weighted, Varies, Other},
	},
	{
		Name: "stddev_pop", Doc: "the population standard deviation",
		Formula: "sqrt(" + ofPopulation + ")", Empty: noneOfNone, Source: pythonStatistics + ".pstdev; SQL STDDEV_POP; " + shiftedSums,
		Example: "stddev_pop(x) of 1, 1, 5, 5 is 2",
		Unit:    SameUnit, Operation: true, Kind: Moments, Value: of((*moments).stdevPop), ofFew: (*Few).stdevPop,
		Traits: Traits{Safe, Weighted, Varies, Other},
	},
	{
		Name: "var_samp", Doc: "the sample variance",
		Formula: ofSample, Empty: noneOfOne, Source: pythonStatistics + ".variance; SQL VAR_SAMP; " + shiftedSums,
		Example: "var_samp(x) of 1, 3, 5 is 4",
		Unit:    SquaredUnit, Operation: true, Kind: Moments, Value: of((*moments).varSamp), ofFew: (*Few).varSamp,
		Traits: Traits{Safe, Weighted, Varies, Other},
	},
	{
		Name: "var_pop", Doc: "the population variance",
		Formula: ofPopulation, Empty: noneOfNone, Source: pythonStatistics + ".pvariance; SQL VAR_POP; " + shiftedSums,
		Example: "var_pop(x) of 1, 1, 5, 5 is 4",
		Unit:    SquaredUnit, Operation: true, Kind: Moments, Value: of((*moments).varPop), ofFew: (*Few).varPop,
		Traits: Traits{Safe, Weighted, Varies, Other},
	},
}

func (m *moments) varSamp() (float64, bool) { return m.variance(1) }

func (m *moments) varPop() (float64, bool) { return m.variance(0) }

func (m *moments) variance(less int64) (float64, bool) {
	v, e, ok := m.spread(less)
	if !ok {
		return none()
	}
	return v.float(-2 * e), true
}

func (m *moments) stdevSamp() (float64, bool) { return m.stdev(1) }

func (m *moments) stdevPop() (float64, bool) { return m.stdev(0) }

func (m *moments) stdev(less int64) (float64, bool) {
	v, e, ok := m.spread(less)
	if !ok {
		return none()
	}
	return v.sqrt().float(-e), true
}

// spread returns the sum of squared deviations from the mean, divided by n - less and scaled by 2^(2e). less is 1 for a
// sample and 0 for a population. ok is false if there are too few values, or if one is infinite.
func (m *moments) spread(less int64) (v pair, e int, ok bool) {
	if !m.wide && m.near.s2.hi != 0 && m.n > less { // nearly always
		s1, n := m.near.s1.normal(), float64(m.n)
		return m.near.s2.normal().minus(s1.times(s1).over(n)).over(float64(m.n - less)), 0, true
	}
	if _, infinite := m.infinite(); infinite || m.n <= less {
		return pair{}, 0, false
	}
	e = m.scale()
	s, n := m.at(e), float64(m.n)
	about := s.s2.minus(s.s1.times(s.s1).over(n))
	return about.over(float64(m.n - less)), e, true
}
