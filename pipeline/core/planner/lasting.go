package planner

import (
	"fmt"
	"slices"

	"github.com/aggrun/aggrun/functions"
	"github.com/aggrun/aggrun/pipeline/core/expression"
	"github.com/aggrun/aggrun/spec"
)

// This file decides whether having can be used with updates.every. A partial result cannot be withdrawn, so the
// condition has to be lasting: once it is true for a group, no further record of the window can make it false or null.
//
// A value is fixed if it depends only on constants, groups and the start of the window. count, count_if, count_distinct
// and max can only rise, and min can only fall. max and min may begin as null, but never return to it. So with
// peak: max(x) and low: min(x):
//
//	count >= 4, 4 <= count, low < -10     lasting, because the value moves away from a fixed limit
//	peak > (tier == "gold" ? 90 : 50)     lasting for the same reason
//	shop != "test"                        lasting, because it is fixed
//	not (count < 4)                       lasting, because it is count >= 4, also under the logic of null
//	count < 4, count == 4, peak > low     not lasting
//
// Any && or || of lasting conditions is lasting, and so is a choice between two of them by a fixed condition.

// lastingValues tells users which values have a trend. A test compares it with the table of functions.
const lastingValues = "count, or an aggregate that is a single call of count, count_if, count_distinct, max or min"

// orderings has the trend that the left side of a comparison needs, and whether equal sides make it false.
var orderings = map[string]struct {
	needs  functions.Trend
	strict bool
}{">": {functions.Rises, true}, ">=": {functions.Rises, false}, "<": {functions.Falls, true}, "<=": {functions.Falls, false}}

// Lasting is a lasting condition or a part of one, with all negations moved to its leaves.
type Lasting struct {
	// An && has its operands in all, and an || in either. A leaf has neither.
	all, either []*Lasting
	// text is equal for leaves that mean the same.
	text string
	// threshold is set in a leaf that compares a value with a number.
	threshold *threshold
}

// threshold is the condition name > limit, or name >= limit. For a value that falls, limit has the opposite sign, so a
// higher limit is always harder to reach.
type threshold struct {
	name   string
	limit  float64
	strict bool
}

// Implies reports whether every result that meets l is known to meet other too, provided that the names in both mean the
// same. That is so if other only has lower thresholds, more alternatives or fewer requirements.
func (l *Lasting) Implies(other *Lasting) bool { return implications{}.holds(l, other) }

// implications remembers the pairs that have been compared. Without it, two long conditions would take exponential time.
type implications map[[2]*Lasting]bool

func (known implications) holds(a, b *Lasting) bool {
	pair := [2]*Lasting{a, b}
	if _, found := known[pair]; !found {
		known[pair] = known.decide(a, b)
	}
	return known[pair]
}

func (known implications) decide(a, b *Lasting) bool {
	impliesB := func(part *Lasting) bool { return known.holds(part, b) }
	followsFromA := func(part *Lasting) bool { return known.holds(a, part) }
	switch {
	case b.all != nil:
		return followsFromA(b.all[0]) && followsFromA(b.all[1])
	case a.either != nil:
		return impliesB(a.either[0]) && impliesB(a.either[1])
	case a.all != nil || b.either != nil:
		return slices.ContainsFunc(a.all, impliesB) || slices.ContainsFunc(b.either, followsFromA)
	case a.threshold == nil || b.threshold == nil || a.threshold.name != b.threshold.name:
		return a.text == b.text
	case a.threshold.limit == b.threshold.limit:
		return a.threshold.strict || !b.threshold.strict
	}
	return a.threshold.limit > b.threshold.limit
}

// compileLasting checks the compiled having of a plan with updates.every.
func (p *Plan) compileLasting() spec.Errors {
	if p.Having == nil || p.Spec.Updates.Every == 0 {
		return nil
	}
	c := lastingChecker{Plan: p}
	p.Lasting = c.condition(p.Having.Tree.Root(), false)
	return c.errs
}

// lastingChecker collects the parts of a condition that are not lasting.
type lastingChecker struct {
	*Plan
	errs spec.Errors
}

func (c *lastingChecker) refuse(at expression.Part, format string, args ...any) {
	c.errs = append(c.errs, c.Spec.ErrorAt("having", at.Offset(), "with updates, the condition must stay true once it is "+
		"true, because a partial result cannot be withdrawn. %s, or remove updates to check the condition only when the "+
		"window closes", fmt.Sprintf(format, args...)))
}

// condition checks a part of having. negated says that it is inside an odd number of negations.
func (c *lastingChecker) condition(part expression.Part, negated bool) *Lasting {
	operator := part.Operator()
	operands := part.Operands()
	leaf := &Lasting{text: part.String()}
	if negated {
		leaf.text = "!(" + leaf.text + ")"
	}
	switch {
	case operator == "!":
		return c.condition(operands[0], !negated)
	case operator == "&&" || operator == "||":
		both := []*Lasting{c.condition(operands[0], negated), c.condition(operands[1], negated)}
		needsBoth := (operator == "&&") != negated
		if needsBoth {
			return &Lasting{all: both}
		}
		return &Lasting{either: both}
	case c.isFixed(part):
	case operator == "?" && c.isFixed(operands[0]):
		c.condition(operands[1], negated)
		c.condition(operands[2], negated)
	default:
		leaf.threshold = c.comparison(part, negated)
	}
	return leaf
}

// changing returns the reads in a part whose values can change while a window is open.
func (c *lastingChecker) changing(part expression.Part) (reads []expression.Part) {
	if name, isName := part.Name(); isName && c.changes(name) {
		reads = append(reads, part)
	}
	for _, operand := range part.Operands() {
		reads = append(reads, c.changing(operand)...)
	}
	return reads
}

// changes reports whether the value of a name can differ between the versions of one result.
func (c *lastingChecker) changes(name string) bool {
	read, _ := c.findInResult(name)
	if read.Part != PartAggregate {
		return read.Part != PartGroup
	}
	return slices.ContainsFunc(c.Aggregates[read.Index].calls, func(i int) bool {
		return c.Calls[i].name != "window_start"
	})
}

func (c *lastingChecker) isFixed(part expression.Part) bool { return len(c.changing(part)) == 0 }

// comparison checks a part that is not fixed, and so has to compare a value with a fixed limit. It returns nil unless the
// limit is a number.
func (c *lastingChecker) comparison(part expression.Part, negated bool) *threshold {
	reads := c.changing(part)
	for _, read := range reads {
		if _, obstacle := c.trendOf(read); obstacle != "" {
			c.refuse(read, "%s", obstacle)
			return nil
		}
	}
	value := reads[0]
	name, _ := value.Name()
	moves, _ := c.trendOf(value)
	verb := "rise"
	form := name + " > LIMIT"
	if moves == functions.Falls {
		verb = "fall"
		form = name + " < LIMIT"
	}

	ordering, isOrdering := orderings[part.Operator()]
	side := slices.Index(part.Operands(), value)
	if !isOrdering || side < 0 || len(reads) > 1 {
		c.refuse(part, "That is only known of %s if it stands alone on one side of a comparison. Compare it by itself "+
			"with a constant, as in %s", name, form)
		return nil
	}
	if side == 1 {
		ordering.needs = -ordering.needs
	}
	if negated {
		ordering.needs = -ordering.needs
		ordering.strict = !ordering.strict
	}
	if ordering.needs != moves {
		c.refuse(part, "Here, %s can still %s past the limit. Use a condition of the form %s", name, verb, form)
		return nil
	}
	limit, isNumber := part.Operands()[1-side].Number()
	if !isNumber {
		return nil
	}
	return &threshold{name: name, limit: float64(moves) * limit, strict: ordering.strict}
}

// trendOf returns the direction in which the value of a name moves. If it has none, obstacle gives the reason and says
// what to use instead.
func (c *lastingChecker) trendOf(part expression.Part) (moves functions.Trend, obstacle string) {
	name, _ := part.Name()
	read, _ := c.findInResult(name)
	switch read.Part {
	case PartCount:
		return functions.Rises, ""
	case PartWindowSize:
		return 0, "In a partial result, window_size is only the time that has passed so far. Use a constant instead"
	case PartOperation:
		operation := c.Operations[read.Index].Name
		if TraitsOf(operation).Trend == functions.Varies {
			return 0, fmt.Sprintf("Here, %s can both rise and fall. Use %s", name, lastingValues)
		}
		return 0, fmt.Sprintf("Here, %s comes from operations, whose values min_sample_size can replace while there are "+
			"few records. Give a call of %s a name under aggregates and use that name", name, operation)
	}

	function := c.Aggregates[read.Index].SoleFunction()
	switch {
	case function == "":
		return 0, fmt.Sprintf("Here, %s is a formula, which may both rise and fall. Use %s", name, lastingValues)
	case TraitsOf(function).Trend != functions.Varies:
		return TraitsOf(function).Trend, ""
	case function == "sum":
		return 0, fmt.Sprintf("Here, %s is a sum, which a negative value such as a refund can lower. Use %s", name, lastingValues)
	case function == "approx_count_distinct":
		return 0, fmt.Sprintf("Here, %s is an estimate, which can fall when a value is added. Use count_distinct instead", name)
	default:
		return 0, fmt.Sprintf("Here, %s is a call of %s, which is not known to move in only one direction. Use %s",
			name, function, lastingValues)
	}
}
