package planner

import (
	"cmp"
	"slices"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/core/expression"
)

// CountWarnings warns of calls such as count(level == "ERROR"), which also count the rows where the condition is false.
// That is meant if another function has the same argument, as in count_if(slow) / count(slow).
func (p *Plan) CountWarnings() (found []finding.Finding) {
	usedOtherwise := map[string]bool{}
	for _, a := range p.Aggregates {
		for _, c := range a.written {
			usedOtherwise[c.ArgKey] = usedOtherwise[c.ArgKey] || c.Function.Name != "count"
		}
	}
	for _, a := range p.Aggregates {
		for _, c := range a.written {
			if c.Arg == nil || usedOtherwise[c.ArgKey] {
				continue
			}
			if condition := p.countedCondition(c.Arg); condition != "" {
				f := finding.New(finding.SettingIgnored, "The function count counts every row in which its argument has a value, "+
					"even if the condition is false. To count only the rows in which it is true, write `count_if(%s)`.", condition)
				f = f.Titled("The condition in a count has no effect").At(p.Spec, a.at).Keyed(a.at, c.Key)
				f.Pos = p.Spec.ErrorAt(a.at, c.Offset, "").Pos
				found = append(found, f)
			}
		}
	}
	return found
}

// countedCondition returns the condition that an argument of count seems to be meant as, or "". A field of the records
// is none even if it holds booleans, and neither is c ? true : nil, which has no value where c is false.
func (p *Plan) countedCondition(arg *expression.Tree) string {
	root := arg.Root()
	isNil := func(part expression.Part) bool { return part.String() == "nil" }
	if root.Operator() == "?" && root.Operands()[2].String() == "0" && !isNil(root.Operands()[1]) {
		return root.Operands()[0].String()
	}
	name, _ := arg.Field()
	for _, s := range p.Sources {
		tree := cmp.Or(s.Derivation(name), arg)
		checked, err := tree.Infer(s.scope, expression.Any)
		if err == nil && checked.Type == expression.Boolean && !slices.ContainsFunc(PartsOf(tree.Root()), isNil) {
			return root.String()
		}
	}
	return ""
}
