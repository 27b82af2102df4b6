package planner

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/aggrun/aggrun/functions"
	"github.com/aggrun/aggrun/internal/report/advice"
	"github.com/aggrun/aggrun/pipeline/core/expression"
	"github.com/aggrun/aggrun/spec"
)

// This file compiles the setting operations, and says what to write for an item that is not an operation.

func (p *Plan) compileOperations() (errs spec.Errors) {
	items := joinCalls(p.Spec.Operations)
	for i, name := range p.Spec.Operations {
		if f, _ := functions.Lookup(name); f.Operation {
			p.Operations = append(p.Operations, f)
			p.Slots = append(p.Slots, kindSlot(&p.Kinds, f.Kind))
		} else if items[i] != "" || name == "" {
			errs = append(errs, p.refuseOperation(items, i))
		}
	}
	return errs
}

// joinCalls puts a call together again that YAML has split at its comma, as it does in [quantile(x, 0.95)]. The second
// half becomes "".
func joinCalls(items []string) []string {
	items = slices.Clone(items)
	depth := func(item string) int { return strings.Count(item, "(") - strings.Count(item, ")") }
	for i := 1; i < len(items); i++ {
		if depth(items[i-1]) > 0 && depth(items[i]) < 0 {
			items[i-1] += ", " + items[i]
			items[i] = ""
		}
	}
	return items
}

// refuseOperation returns the error for one of the items. Its advice corrects the other items too.
func (p *Plan) refuseOperation(items []string, i int) spec.Error {
	var corrected []string
	for _, item := range items {
		meant, _ := operationsFor(item)
		corrected = append(corrected, meant...)
	}
	instead := p.Spec.Advise(advice.Set("operations", once(corrected)))

	at, item := fmt.Sprintf("operations[%d]", i), items[i]
	meant, isUnderstood := operationsFor(item)
	name, argument, isCall := strings.Cut(item, "(")
	f, isFunction := functions.Lookup(name)
	example, _, _ := strings.Cut(f.Example, " of ")
	percentiles := asPercentiles(name, argument)
	fraction, isPercentile := expression.Percentile(percentiles[len(percentiles)-1])
	const unknown = "unknown operation %q"
	switch {
	case isUnderstood && len(meant) > 1:
		return p.Spec.Errorf(at, unknown+". For a list, write %s", item, instead)
	case isUnderstood && meant[0] == "count" && isCall && strings.Trim(argument, "*1) ") == "":
		return p.Spec.Errorf(at, unknown+". Every result already has the number of its records in the count field. To count "+
			"the values of each field, write %s", item, instead)
	case isUnderstood && isCall:
		return p.Spec.Errorf(at, unknown+". Operations take no arguments, and apply to every selected field, so write %s. "+
			"For a single field, use aggregates", item, instead)
	case isUnderstood:
		return p.Spec.Errorf(at, unknown+" (did you mean %s?); %s", item, meant[0], expectedOperations())
	case isPercentile:
		return p.Spec.Errorf(at, unknown+". The percentiles are %s. For another one, add an aggregate such as "+
			"`quantile(x, %g, \"r7\")` for each field that needs it", item, percentileNames, fraction)
	case isFunction && !f.Operation:
		return p.Spec.Errorf(at, "%s cannot be an operation, because it takes other arguments than one numeric field. Call it "+
			"under aggregates, as in `%s`%s", name, example, orPercentile(f))
	case isCall:
		return p.Spec.Errorf(at, unknown+". Operations take no arguments, so a formula belongs under aggregates", item)
	}
	return p.Spec.Errorf(at, unknown+"; %s", item, expectedOperations())
}

const percentileNames = "p1 to p99 and p999"

func expectedOperations() string {
	return "expected one of " + strings.Replace(strings.Join(functions.Operations(), ", "), "p95", percentileNames, 1)
}

func orPercentile(f functions.Function) string {
	if f.Kind != functions.Samples {
		return ""
	}
	return ", or use a percentile such as `p95` here"
}

// nameOrCall matches a name, and the arguments that may follow it.
var nameOrCall = regexp.MustCompile(`([^\s,;(]+)\s*(?:\(([^)]*)\)?)?`)

// operationsFor returns the operations that an item such as "avg, quantile(0.95)" stands for. If it is not understood,
// it stands for itself.
func operationsFor(item string) (meant []string, isUnderstood bool) {
	for _, call := range nameOrCall.FindAllStringSubmatch(item, -1) {
		hasFormula := call[2] != "*" && strings.ContainsAny(call[2], "+-*/^?")
		for _, written := range asPercentiles(call[1], call[2]) {
			name := expression.Suggest(written, functions.Names())
			if f, _ := functions.Lookup(name); !f.Operation || hasFormula {
				return []string{item}, false
			}
			meant = append(meant, name)
		}
	}
	return meant, meant != nil
}

// asPercentiles returns a name such as p97.5 for each number in a call such as quantile(x, 0.975) or percentile(50, 97.5).
// For any other call, it returns the name of the function.
func asPercentiles(name, arguments string) (names []string) {
	isQuantile := expression.Suggest(strings.TrimSuffix(name, "_cont"), functions.Names()) == "quantile"
	for argument := range strings.SplitSeq(arguments, ",") {
		percent, err := strconv.ParseFloat(strings.Trim(argument, " )"), 64)
		if err != nil || !isQuantile {
			continue
		}
		if percent < 1 || percent == 1 && name == "quantile" {
			percent *= 100
		}
		names = append(names, fmt.Sprintf("p%.5g", percent))
	}
	if names == nil {
		return []string{name}
	}
	return names
}
