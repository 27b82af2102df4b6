package planner

import (
	"github.com/aggrun/aggrun/functions"
	"github.com/aggrun/aggrun/pipeline/core/expression"
	"github.com/aggrun/aggrun/spec"
)

// This file checks the aggregates that are lists, such as collect_list(x, 10).
//
// Such an aggregate is compiled like first(x), so its type is that of its items. Its expression consists of the call
// alone, and has no value. The limit is part of the input, so a list with another limit has an accumulator of its own,
// and never continues one that has kept fewer values.

// limitOf returns the limit of a call that returns a list, and 0 for any other call.
func limitOf(c *expression.Call) int {
	if c.Function.Items == nil {
		return 0
	}
	return int(c.Params[0].Number)
}

// refuseListsInside finds the lists that an aggregate uses in a larger expression.
func (cc callCompiler) refuseListsInside(tree *expression.Tree, calls []*expression.Call) (errs spec.Errors) {
	for _, c := range calls {
		if c.Function.Items != nil && tree.String() != c.Key {
			errs = append(errs, cc.Spec.ErrorAt(cc.at, c.Offset, "%s returns a list, which cannot be used in a further "+
				"expression. Make the call an aggregate of its own. To convert the values, do so in its argument", c.Function.Name))
		}
	}
	return errs
}

// refuseListInResult returns an error if having or top.by, which is at a path, reads a list.
func (p *Plan) refuseListInResult(at string, name expression.Read, read ResultRead) spec.Errors {
	if read.Part != PartAggregate || !p.IsList(read.Index) {
		return nil
	}
	return spec.Errors{p.Spec.ErrorAt(at, name.Offset, "%s is a list, which cannot be used in %s. Add an aggregate that "+
		"is a number, such as a call of count or count_distinct, and use that instead", name.Name, at)}
}

// checkLists finds lists that the sink cannot hold, or that max_samples has no room for.
func (p *Plan) checkLists() (errs spec.Errors) {
	items := 0
	for i, a := range p.Spec.Aggregates {
		limit := p.listLimit(i)
		items += limit
		at := "aggregates." + a.Name
		switch {
		case limit == 0:
		case p.Spec.Sink.Format == spec.FormatInflux:
			errs = append(errs, p.Spec.Errorf(at, "this aggregate is a list, but line protocol has no arrays. "+
				"Set sink.format to json or avro, or remove the aggregate"))
		case items > functions.MaxListLength:
			return append(errs, p.Spec.Errorf(at, "with this list, the limits of the lists add up to %d values, which may "+
				"not fit in a Kafka record. Lower them to at most %d in total", items, functions.MaxListLength))
		case int64(limit)*functions.ValuesPerItem > p.MaxSamples:
			errs = append(errs, p.Spec.Errorf(at, "one full list of %d values counts as %d towards max_samples, which is "+
				"only %d. Lower the limit of the list, or raise max_samples", limit, limit*functions.ValuesPerItem, p.MaxSamples))
		}
	}
	return errs
}

// ListCall returns the index in Calls of the call that an aggregate consists of. ok is false if it is not a list.
func (p *Plan) ListCall(aggregate int) (call int, ok bool) {
	calls := p.Aggregates[aggregate].calls
	if len(calls) == 0 || p.Calls[calls[0]].Items == nil {
		return 0, false
	}
	return calls[0], true
}

// IsList reports whether an aggregate is a list.
func (p *Plan) IsList(aggregate int) bool { return p.listLimit(aggregate) > 0 }

// listLimit returns the limit of an aggregate that is a list, and 0 for any other.
func (p *Plan) listLimit(aggregate int) int {
	call, ok := p.ListCall(aggregate)
	if !ok {
		return 0
	}
	return p.Inputs[p.Calls[call].Input].Limit
}

// ListItems returns how many items the lists of one result can have together. It is 0 if the plan has no lists.
func (p *Plan) ListItems() (items int) {
	for i := range p.Aggregates {
		items += p.listLimit(i)
	}
	return items
}

// ListFunctions names the functions of the plan that return lists.
func (p *Plan) ListFunctions() []string { return p.functionsOf(functions.Kind.Collects) }
