package planner

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/aggrun/aggrun/functions"
	"github.com/aggrun/aggrun/internal/report/advice"
	"github.com/aggrun/aggrun/internal/report/mistake"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// This file says what to write where a field has another type than its use needs.

// quotingSamples returns the error that word makes of some schemas. Samples describe a field by its value, so it words the
// error again with masked ones, for the reports that must not show a value.
func quotingSamples(known []Schema, word func([]Schema) spec.Error) spec.Error {
	masked := slices.Clone(known)
	for i, s := range known {
		if sample, ok := s.(interface{ Masked() Schema }); ok {
			masked[i] = sample.Masked()
		}
	}
	return word(known).About(mistake.QuotedValue, word(masked).Msg)
}

// misfit returns the error of such a field. typ is its type, or its value in a sample.
func (p *Plan) misfit(s *Source, n fieldReference, typ string, known []Schema) spec.Error {
	if array, e := stream.CutElements(n.name); n.listed && e != stream.NoElements {
		return p.Spec.ErrorAt(n.at, n.offset, "%s needs an array of numbers, but %s", n.name, p.whyNoArray(array, typ, known))
	}
	wrong, more := p.describeMisfit(s, n, typ, known), p.underAggregates(n, known)+globAdvice(n)
	if _, scalar, _ := describe(known, n.path, stream.Key); !scalar || !n.listed || !slices.Contains(s.Spec.Fields, n.name) || strings.Contains(typ, "enum ") {
		return p.Spec.ErrorAt(n.at, n.offset, "%s%s", wrong, more)
	}
	name := stream.AvroName(strings.ReplaceAll(n.name, "]", "")) + "_number"
	converted := p.Spec.Advise(advice.Set(s.Spec.Path+".fields", replaced(s.Spec.Fields, n.name, name)), advice.Set(s.Spec.Path+".derive."+name, "number("+s.first(n)+")"))
	return p.Spec.ErrorAt(n.at, n.offset,
		"%s. To convert it, write %s (use epoch instead of number if the field holds times)%s", wrong, converted, more)
}

// whyNoArray says what the records have in place of an array that fields lists with [:] or [*], and what to write for
// that. typ is what describe says about the elements.
func (p *Plan) whyNoArray(array, typ string, known []Schema) string {
	if single, isNumber, _ := describe(known, array, stream.Number); isNumber && single != Null {
		return fmt.Sprintf("field %s is %s; write `%[1]s` instead", array, single)
	}
	if single, isScalar, _ := describe(known, array, stream.Key); isScalar && single != Null {
		return fmt.Sprintf("field %s is %s", array, single)
	}
	if _, areScalars, _ := describe(known, array+stream.Every, stream.Key); areScalars {
		return fmt.Sprintf("an element of %s is %s", array, typ)
	}
	whole, _, _ := describe(known, array, stream.Key)
	if whole == Nested {
		whole = "an object, or an array of other values"
	}
	return fmt.Sprintf("field %s is %s%s", array, whole, p.offers(array, known))
}

// first returns how an expression names a field, or its first element.
func (s *Source) first(n fieldReference) string {
	return s.reference(leafAt(strings.ReplaceAll(n.name, stream.Every, "[0]")))
}

// describeMisfit describes such a field.
func (p *Plan) describeMisfit(s *Source, n fieldReference, typ string, known []Schema) string {
	wrong := typ // a path that leads into a type without members
	if !strings.HasPrefix(typ, "field ") {
		wrong = fmt.Sprintf("field %s is %s, not %s", n.name, typ, want(n.form))
	}
	switch _, scalar, _ := describe(known, n.path, stream.Key); {
	case scalar && n.form == stream.Entries:
		return fmt.Sprintf("%s; write `%s` without .*", wrong, n.name)
	case scalar:
		return wrong + s.conversion(n, typ, known) + joinAdvice(n, known)
	}
	if _, object, _ := describe(known, n.path, stream.Entries); object && strings.HasPrefix(n.at, "group_by") {
		return fmt.Sprintf("%s; write `%s.*` to group by all its entries, or give the path of a single entry",
			wrong, n.name)
	}
	if n.listed {
		return wrong + p.offers(n.path, known) + spec.AsList(n.name)
	}
	if _, fits, _ := describe(known, n.path+stream.Every, n.form); fits && n.inAggregate() {
		return fmt.Sprintf("%s; write `%s[*]` for all its elements, or `%[2]s[0]` for the first", wrong, s.InExpression(n.name))
	}
	if path := throughArray(n, known); path != "" && !stream.IsInside(path, n.path) {
		return wrong + s.hint(n, path)
	}
	slice := p.slicerOf(s) // It knows what the source hashes.
	isHashed := slices.Contains(slice.found.Basis, n.path) && strings.HasPrefix(n.at, s.Spec.Path+".")
	for _, schema := range known {
		for _, path := range schema.Known() {
			splitsGroups := isHashed && !slice.basisOfName(path).determined
			if stream.IsInside(path, n.path) && takes(schema, path, n.form) && !splitsGroups {
				return wrong + "; use the path of a value inside it, such as `" + s.nameAt(n, path) + "`"
			}
		}
	}
	if isHashed {
		return wrong + "; hash only single values that all records of a group share"
	}
	return wrong
}

// underAggregates says how to get an operation of a listed field that has strings.
func (p *Plan) underAggregates(n fieldReference, known []Schema) string {
	op := slices.IndexFunc(p.Operations, func(f functions.Function) bool { return f.Takes != functions.Numbers })
	_, isText, _ := describe(known, n.path, stream.Text)
	if op < 0 || !n.listed || !isText {
		return ""
	}
	name := p.Operations[op].Name
	return fmt.Sprintf(". Operations apply only to numbers, so to compute %s of a string field, remove it from fields "+
		"and write %s",
		name, p.Spec.Advise(advice.Set("aggregates."+stream.OutputName(name, n.name), name+"("+p.Sources[0].reference(leafAt(n.name))+")")))
}

func takes(s Schema, path string, form stream.Form) bool {
	_, fits, ok := s.Describe(path, form)
	return fits && ok
}

// conversion says how to get the form that is needed from a scalar.
func (s *Source) conversion(n fieldReference, typ string, known []Schema) string {
	is := func(form stream.Form) bool { _, fits, _ := describe(known, n.path, form); return fits }
	x := s.first(n)
	switch {
	case n.form == stream.Boolean && is(stream.Number) && !strings.HasPrefix(typ, `"`):
		return fmt.Sprintf("; write `%s != 0`", x)
	case n.form == stream.Boolean && strings.HasPrefix(typ, `"`):
		return fmt.Sprintf("; write `%s == %s`", x, typ)
	case n.form == stream.Boolean:
		return fmt.Sprintf("; compare it with a string, as in `%s == \"true\"`", x)
	case n.form == stream.Text && is(stream.Boolean):
		return fmt.Sprintf("; compare it with true or false, as in `%s == true`", x)
	case n.form == stream.Text && is(stream.Number):
		return fmt.Sprintf("; compare it with a number, as in `%s == 1`", x)
	case n.form != stream.Number && n.form != stream.Seconds:
		return ""
	case strings.Contains(typ, "enum "):
		return fmt.Sprintf("; to get a number, compare it with one of its symbols, as in `%s == \"A\" ? 1 : 0`", x)
	case n.listed && slices.Contains(s.Spec.Fields, n.name):
		return "" // Plan.misfit has the edits
	case n.listed:
		return fmt.Sprintf(". Define a field under derive as `number(%s)`, or as `epoch(%[1]s)` if it holds times, and "+
			"list that field instead", x)
	}
	return fmt.Sprintf("; write `number(%s)`, or `epoch(%[1]s)` if it holds times", x)
}

// joinAdvice names concat if a string is an operand of a + or || that may have been meant to join it.
func joinAdvice(n fieldReference, known []Schema) string {
	if _, isText, _ := describe(known, n.path, stream.Text); !n.mayJoin || !isText {
		return ""
	}
	return ". To join strings, write `concat(a, b)`, because between two fields + adds numbers and || means or"
}

// leafAt returns the leaf at a path of the spec.
func leafAt(path string) (l stream.Leaf) {
	for part := range strings.SplitSeq(path, ".") {
		l.Steps = append(l.Steps, stream.Step{Key: element.ReplaceAllString(part, "")})
		for _, index := range element.FindAllString(part, -1) {
			i, _ := strconv.Atoi(strings.Trim(index, "[]")) // they are digits
			l.Steps = append(l.Steps, stream.Step{Array: true, From: i, To: i + 1})
		}
	}
	return l
}
