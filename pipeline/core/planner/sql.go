package planner

import (
	"cmp"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/internal/report/advice"
	"github.com/aggrun/aggrun/pipeline/core/fromsql"
	"github.com/aggrun/aggrun/spec"
)

// This file replaces the errors of an expression that was typed as SQL by one that shows what to write. Only
// expressions that have been refused get here, so no valid expression changes its meaning. A translation is offered
// only after the pipeline has been compiled with it.

// translateSQL returns errs, the errors of the plan, with translations in place of those that SQL has caused.
func (p *Plan) translateSQL(errs spec.Errors, o Options) spec.Errors {
	// One mistake can hide another, so each translation is tried without the refused expressions that have none yet.
	texts := map[string]string{}
	for _, at := range p.refused {
		texts[at] = ""
	}
	for _, e := range expressionsOf(&p.Spec) {
		if !slices.Contains(p.refused, e.at) {
			continue
		}
		translated, ok := p.translateExpression(e, texts, o)
		if ok {
			errs = slices.DeleteFunc(errs, func(old spec.Error) bool { return old.Path == translated.Path })
			errs = append(errs, translated)
		}
	}
	return errs
}

// translateExpression returns the error to show for an expression, if it has SQL. texts has what stands in for each refused
// expression, and gets the translation if that compiles.
func (p *Plan) translateExpression(e specExpression, texts map[string]string, o Options) (spec.Error, bool) {
	var results fromsql.Results
	if e.overResults {
		results = p.nameOfCall
	}
	readings := fromsql.Translate(*e.text, results)
	var reasons []string // why each reading is not offered, in words that follow its habit
	for _, t := range readings {
		if t.Refusal != "" {
			reasons = append(reasons, "is SQL that has no translation"+sentences(t.Refusal))
			continue
		}
		texts[e.at] = t.Text
		errs := compileWith(p.Spec, texts, o)
		path := p.Spec.Errorf(e.at, "").Path
		i := slices.IndexFunc(errs, func(e spec.Error) bool { return e.Path == path })
		if i < 0 {
			return p.Spec.ErrorAt(e.at, t.Offset, "%s %s. Write %s%s",
				t.Habit, t.Objection(), p.Spec.Advise(advice.Set(e.at, t.Text)), sentences(t.Notes...)), true
		}
		reasons = append(reasons, t.Objection()+". Its translation does not work either: "+errs[i].Msg)
	}
	texts[e.at] = ""
	if len(readings) == 0 || readings[0].Doubtful {
		return spec.Error{}, false
	}
	t := readings[0]
	return p.Spec.ErrorAt(e.at, t.Offset, "%s %s", t.Habit, reasons[0]), true
}

// compileWith returns the errors of a pipeline with other texts for some expressions. A further expression that turns out
// to have a mistake is left out too, because it could keep the others from being checked.
func compileWith(p spec.Pipeline, texts map[string]string, o Options) spec.Errors {
	for {
		plan, errs := compile(withExpressions(p, texts), o)
		further := slices.IndexFunc(plan.refused, func(at string) bool { _, isKnown := texts[at]; return !isKnown })
		if further < 0 {
			return errs
		}
		texts[plan.refused[further]] = ""
	}
}

// sentences continues a message, which by convention has no final full stop.
func sentences(more ...string) string {
	if len(more) == 0 {
		return ""
	}
	return ". " + strings.TrimSuffix(strings.Join(more, " "), ".")
}

// nameOfCall returns the name under which having and top.by read the value of a call, or "".
func (p *Plan) nameOfCall(call string) string {
	wanted, _, err := p.parser().ParseAggregates(call)
	if err != nil {
		return ""
	}
	for _, a := range append([]spec.Named{{Name: "count", Text: "count()"}}, p.Spec.Aggregates...) {
		if tree, _, err := p.parser().ParseAggregates(a.Text); err == nil && tree.String() == wanted.String() {
			return a.Name
		}
	}
	return ""
}

// specExpression is a setting that holds an expression.
type specExpression struct {
	at          string
	text        *string
	overResults bool
}

// expressionsOf lists the expressions of a pipeline, each kind after those that it can read.
func expressionsOf(p *spec.Pipeline) (all []specExpression) {
	for i := range p.Sources {
		s := &p.Sources[i]
		for j := range s.Derive {
			all = append(all, specExpression{at: s.Path + ".derive." + s.Derive[j].Name, text: &s.Derive[j].Text})
		}
		all = append(all, specExpression{at: s.Path + ".where", text: &s.Where})
		for j := range s.Expect {
			all = append(all, specExpression{at: s.ExpectPath(j), text: &s.Expect[j]})
		}
	}
	for i := range p.Aggregates {
		all = append(all, specExpression{at: "aggregates." + p.Aggregates[i].Name, text: &p.Aggregates[i].Text})
	}
	all = append(all, specExpression{"having", &p.Having, true})
	if p.Top != nil {
		all = append(all, specExpression{"top.by", &p.Top.By, true})
	}
	return all
}

// withExpressions returns a copy of p with other texts at some paths. An empty text removes the setting.
func withExpressions(p spec.Pipeline, texts map[string]string) spec.Pipeline {
	p.Sources = slices.Clone(p.Sources)
	for i := range p.Sources {
		p.Sources[i].Derive = slices.Clone(p.Sources[i].Derive)
		p.Sources[i].Expect = slices.Clone(p.Sources[i].Expect)
	}
	p.Aggregates = slices.Clone(p.Aggregates)
	if p.Top != nil {
		top := *p.Top
		p.Top = &top
	}
	for _, e := range expressionsOf(&p) {
		if text, ok := texts[e.at]; ok {
			*e.text = text
		}
	}

	isEmpty := func(n spec.Named) bool { return n.Text == "" }
	for i := range p.Sources {
		p.Sources[i].Derive = slices.DeleteFunc(p.Sources[i].Derive, isEmpty)
		for j, text := range p.Sources[i].Expect { // The others have to keep their paths.
			p.Sources[i].Expect[j] = cmp.Or(text, "true")
		}
	}
	p.Aggregates = slices.DeleteFunc(p.Aggregates, isEmpty)
	if p.Top != nil && p.Top.By == "" {
		p.Top = nil
	}
	return p
}
