package planner

import (
	"fmt"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/internal/report/mistake"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// Schema is what a writer schema says about fields.
type Schema interface {
	// Describe gives the type of the field at a path, for messages, and whether it can be read in a
	// form. ok is false if there is no such field.
	Describe(path string, form stream.Form) (typ string, fits, ok bool)
	// Known are the paths that are worth suggesting.
	Known() []string
}

// Null is the type that a sample describes where it has null or NaN.
const Null = "null or NaN"

// Nested is the type that a sample describes where it has no single value.
const Nested = "an object or an array"

// Misspelt reports whether an error of CheckFields, CheckNames or CheckKeys is about a name that no
// schema has, and not only about types.
func Misspelt(err error) bool {
	return slices.ContainsFunc(SpecErrors(err), func(e spec.Error) bool {
		return slices.Contains([]mistake.Kind{mistake.AbsentField, mistake.AbsentKeyField, mistake.EmptyGlob}, e.Mistake().Kind)
	})
}

// SpecErrors returns the errors in err that have a place in a spec.
func SpecErrors(err error) spec.Errors {
	switch e := err.(type) { //nolint:errorlint // it walks the tree itself, to find all of them
	case spec.Errors:
		return e
	case spec.Error:
		return spec.Errors{e}
	case interface{ Cause() error }: // stream.StopAt
		return SpecErrors(e.Cause())
	case interface{ Unwrap() error }:
		return SpecErrors(e.Unwrap())
	case interface{ Unwrap() []error }:
		var all spec.Errors
		for _, inner := range e.Unwrap() {
			all = append(all, SpecErrors(inner)...)
		}
		return all
	}
	return nil
}

// noSuchField begins the message of a mistake.AbsentField, and is followed by the name.
const noSuchField = "no source topic has a field "

// CheckFields compares the fields that the spec names with the known schemas of each source. If
// a source has any, each field has to be in one of them, with a type that fits its use. The
// error is a Stop.
func (p *Plan) CheckFields(schemas func(source int) []Schema) error {
	var errs spec.Errors
	for i, s := range p.Sources {
		for _, n := range s.needs {
			if e, wrong := p.checkNeed(i, n, schemas); wrong && stream.InValue(n.path) {
				errs = append(errs, e)
			}
		}
		mistakes, _ := p.checkTaken(i, schemas)
		errs = append(errs, mistakes...)
	}
	if err := errs.Err(); err != nil {
		return stream.StopAt(err)
	}
	return nil
}

// CheckNames finds names in map, without, missing and exclude_fields that no known schema of their source has, and
// globs in fields that take nothing beside others that do. A template may have them for other
// topics, so they are no reason to stop. The error is spec.Errors.
func (p *Plan) CheckNames(schemas func(source int) []Schema) error {
	var errs spec.Errors
	for i, s := range p.Sources {
		known := schemas(i)
		_, idle := p.checkTaken(i, schemas)
		errs = append(errs, idle...)
		absent := func(at, name string) {
			hint := s.suggest(fieldReference{name: name}, known)
			errs = append(errs, p.Spec.Errorf(at, noSuchField+"%s%s", name, hint).About(mistake.AbsentField, name))
		}
		check := func(at, name string) {
			if _, _, found := describe(known, name, stream.Key); !found && len(known) > 0 && !stream.IsKeyField(name) && !stream.IsHeader(name) {
				absent(s.Spec.Path+at, name)
			}
		}
		for _, name := range sortedKeys(s.Spec.Map) {
			check(".map."+name, name)
		}
		for _, path := range s.pathsWithout() {
			if _, _, found := describe(known, path, stream.Key); !found && len(known) > 0 {
				absent("without", path)
			}
		}
		for _, n := range s.unmatchedMissing(known) {
			absent(n.at, n.name)
		}
		last := -1
		for _, sel := range s.leave {
			if !sel.glob && sel.item > last {
				name := sel.text
				if array, _, every := strings.Cut(s.Spec.ExcludeFields[sel.item], "[*]"); every {
					name = array
				}
				check(fmt.Sprintf(".exclude_fields[%d]", sel.item), name)
				last = sel.item
			}
		}
	}
	return errs.Err()
}

func (p *Plan) checkNeed(source int, n fieldReference, schemas func(source int) []Schema) (e spec.Error, wrong bool) {
	known := schemas(source)
	_, fits, found := describe(known, n.path, n.form)
	switch {
	case found && fits, len(known) == 0:
		return e, false
	case found:
		return quotingSamples(known, func(known []Schema) spec.Error {
			typ, _, _ := describe(known, n.path, n.form)
			return p.misfit(p.Sources[source], n, typ, known)
		}), true
	case n.shared && p.elsewhere(n, schemas):
		return e, false
	case n.path == "":
		return p.Spec.ErrorAt(n.at, n.offset, "map renames field %s to %s, so use the new name outside the source",
			n.name, p.Sources[source].Spec.Map[n.name]), true
	}
	return p.absentField(p.Sources[source], n, known).About(mistake.AbsentField, n.name), true
}

// absentField returns the error for a name that no schema of a source has, with the best hint that there is.
func (p *Plan) absentField(s *Source, n fieldReference, known []Schema) spec.Error {
	if hint := s.suggestColumn(n); hint != "" {
		return p.Spec.ErrorAt(n.at, n.offset, noSuchField+"%s%s", n.name, hint)
	}
	if derived := s.indexedDerived(n.name); derived != "" {
		return p.Spec.ErrorAt(n.at, n.offset, noSuchField+"%s. The derived field %s is a single value, "+
			"so it has no elements to select", n.name, derived)
	}
	if !n.read.Guarded && p.meansPi(s, n.name) {
		return p.Spec.ErrorAt(n.at, n.offset, noSuchField+"%s%s (%s)", n.name, s.suggest(n, known), writePi)
	}
	if quoted := p.forgottenQuotes(s, n); !quoted.IsZero() {
		return p.Spec.ErrorAt(n.at, n.offset, noSuchField+"%s%s. If you meant a string, it needs quotes, so write %s",
			n.name, s.suggest(n, known), quoted)
	}
	return p.Spec.ErrorAt(n.at, n.offset, noSuchField+"%s%s%s", n.name, s.suggest(n, known), spec.AsList(n.name)+globAdvice(n))
}

// globAdvice says what group_by has instead of globs.
func globAdvice(n fieldReference) string {
	if !strings.HasPrefix(n.at, "group_by") || !strings.Contains(n.name, "*") {
		return ""
	}
	return ". The only wildcard that group_by supports is .* after the name of an object, as in tags.*"
}

// elsewhere reports whether another source has a field of that name, or may have one.
func (p *Plan) elsewhere(n fieldReference, schemas func(source int) []Schema) bool {
	for i, s := range p.Sources {
		known := schemas(i)
		if _, derived := s.find(n.name); derived || len(known) == 0 || !stream.InValue(s.path(n.name)) {
			return true
		}
		if _, _, ok := describe(known, s.path(n.name), n.form); ok {
			return true
		}
	}
	return false
}

// describe is what schemas say about a field. The first schema in which the field can be read
// decides, else the first that has a value there. Null fits every form.
func describe(schemas []Schema, path string, form stream.Form) (typ string, fits, found bool) {
	if path == "" {
		return "", false, false
	}
	for _, s := range schemas {
		t, f, ok := s.Describe(path, form)
		if ok && f {
			return t, true, true
		}
		if ok && (!found || typ == Null) {
			typ, found = t, true
		}
	}
	return typ, typ == Null, found
}

// want says what type a field of a form has to have.
func want(f stream.Form) string {
	switch f {
	case stream.Boolean:
		return "a boolean"
	case stream.Text:
		return "a string or an enum"
	case stream.Seconds:
		return "a number or a time"
	case stream.Key, stream.Presence:
		return "a number, boolean, string or enum"
	case stream.Entries:
		return "an object, a map or a record without bytes"
	case stream.Time:
		return "a time"
	}
	return "a number"
}
