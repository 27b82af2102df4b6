package functions

import "strconv"

// This file has the percentiles p1 to p99 and p999. The table lists only p95, which stands for all of them, so that the
// help and the manual have one entry instead of a hundred. Lookup finds them all.

var percentiles = allPercentiles()

func allPercentiles() map[string]Function {
	all := map[string]Function{"p999": percentile("p999", 0.999)}
	for n := 1; n <= 99; n++ {
		name := "p" + strconv.Itoa(n)
		all[name] = percentile(name, float64(n)/100)
	}
	return all
}

// percentile returns a function that has the same bits as quantile(x, fraction, "r7").
func percentile(name string, fraction float64) Function {
	p := decimalOf(fraction)
	return Function{
		Name: name, Doc: "a percentile as in SQL and NumPy, from p1 to p99, or p999 for 99.9%",
		Formula: "the same as `quantile(x, 0.95, \"r7\")` for p95, and likewise for the others. " +
			"So p25 and p75 differ from q1 and q3, which use r6",
		Empty: noneOfNone, Source: "Hyndman & Fan 1996, type 7; SQL's percentile_cont; the default of numpy.percentile and pandas",
		Example: "p95(x) of 1, 2, 3, 4, 5, 6, 7, 8, 9, 10 is 9.55",
		Unit:    SameUnit, Operation: true, FirstValue: true, Kind: Samples,
		Value:  of(func(s *samples) (float64, bool) { return s.quantile(p, r7) }),
		ofFew:  func(f *Few) *lanes { return f.percentile(p) },
		Traits: Traits{Safe, Weighted, Varies, Level},
	}
}
