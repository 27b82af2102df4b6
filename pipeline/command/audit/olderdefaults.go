package audit

import (
	"slices"
	"strings"

	"github.com/aggrun/aggrun/pipeline/core/planner"
)

// This file finds the differences that no late record explains. A changed default keeps the hashes of a spec, so only the
// results themselves show that an earlier release may have computed them in another way.
//
// For example, release 0.9.0 gave -25 as the q1 of 0 and 100, and 21.5 as the stdev of 21.5. Today they are 0 and null.

// mostOfSmallSample is the largest count for which the quartiles or the stdev of earlier releases differ.
const mostOfSmallSample = 2

// mayDifferByDefaults reports whether Kafka may have another version of a computed result, or none, although the result
// has not gained a record. storedCount is that of Kafka's version.
func (s *size) mayDifferByDefaults(c *comparison, storedCount int64) bool {
	if c.stored == nil { // Any field may have only one or two values, whatever the count is.
		isFiltered := s.plan.Spec.Having != "" || s.plan.Spec.Top != nil
		return isFiltered && (s.dependsOnSmallSamples() || s.takesNumericStrings())
	}

	// The records of other groups change a rank, and an earlier stage can replace an input without changing the count.
	isOwnValue := func(field string) bool { return field != WarningsField && field != s.plan.RankField() }
	hasOtherValues := c.Count == storedCount && slices.ContainsFunc(c.inKafka, isOwnValue)
	isSmallSample := c.Count <= mostOfSmallSample && s.dependsOnSmallSamples()
	return hasOtherValues && (isSmallSample || !s.dry.HasReplacedInputs(c.Result))
}

// dependsOnSmallSamples reports whether the plan has a function whose result for one or two values has changed.
func (s *size) dependsOnSmallSamples() bool {
	quantiles := strings.Split(s.plan.ExactQuantiles(), ", ")
	hasDeviation := s.plan.Spec.HasDefaultMinSample() && slices.Contains(s.plan.Spec.Operations, "stdev")
	return hasDeviation || slices.Contains(quantiles, "q1") || slices.Contains(quantiles, "q3")
}

// takesNumericStrings reports whether the plan can count strings that earlier releases left out.
func (s *size) takesNumericStrings() bool {
	return slices.ContainsFunc(s.plan.Sources, func(source *planner.Source) bool { return s.plan.TakesQuoted(source) })
}

// mayBeOfOneValue reports whether a field or an element of a result is a stdev that an earlier release gave for one value.
func (s *size) mayBeOfOneValue(path string) bool {
	field, _, _ := strings.Cut(path, "[")
	operation, _ := s.plan.ResultOperation(field)
	return operation == "stdev" && s.plan.Spec.HasDefaultMinSample()
}
