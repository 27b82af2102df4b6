package planner

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/aggrun/aggrun/internal/arrayfield"
	"github.com/aggrun/aggrun/internal/report/mistake"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// This file compares the list of a source's fields with the schemas of its records. A name that no
// schema has is a mistake. So is a glob that takes nothing, if nothing else in the list does.

// checkTaken checks the fields that a source lists, and its globs. It reports one mistake for
// each item of the list. idle are globs without effect, beside items that take something or derived
// fields that have operations.
func (p *Plan) checkTaken(source int, schemas func(source int) []Schema) (errs, idle spec.Errors) {
	s := p.Sources[source]
	last, some := -1, len(s.fields) > 0
	for _, sel := range slices.Concat(s.take, s.arrays) {
		if s.derives(sel) {
			some = true
		}
		if sel.item == last || s.derives(sel) {
			continue
		}
		at := fmt.Sprintf("%s.fields[%d]", s.Spec.Path, sel.item)
		check := func() (spec.Error, bool) { return p.checkGlob(s, at, sel, schemas(source)) }
		if !sel.glob {
			check = func() (spec.Error, bool) { return p.checkNeed(source, sel.reference(at), schemas) }
		}
		e, wrong := check()
		switch {
		case !wrong:
			some = true
			continue
		case sel.glob:
			idle = append(idle, e)
		default:
			errs = append(errs, e)
		}
		last = sel.item
	}
	if !some {
		return append(errs, idle...), nil
	}
	return errs, idle
}

// reference returns the field that an item of fields names without a glob. at is the path of the item in the spec.
func (sel selector) reference(at string) fieldReference {
	return fieldReference{path: sel.field().ColumnPath(), form: stream.Number, name: sel.field().Path, at: at, listed: true}
}

// field returns a field whose Path is the text of an item with its [:] or [*].
func (sel selector) field() stream.Field {
	return stream.OfElements(stream.Field{Path: sel.text}, sel.elements)
}

// derives reports whether an item of fields takes a derived field.
func (s *Source) derives(sel selector) bool {
	return sel.elements == stream.NoElements && slices.ContainsFunc(s.Derived, func(d derived) bool { return sel.text == d.name || sel.matches(d.name) })
}

// checkGlob finds a glob that takes no number of any schema. One of stars alone is what a source
// without fields has, and is no mistake. Nor is it with [:] or [*], which provides for the arrays that may come.
func (p *Plan) checkGlob(source *Source, at string, sel selector, known []Schema) (e spec.Error, wrong bool) {
	if len(p.Operations) == 0 || strings.Trim(sel.text, "*") == "" {
		return e, false
	}
	var schemas []Numbers
	for _, s := range known {
		if n, ok := s.(Numbers); ok {
			schemas = append(schemas, source.numbersOf(n))
		}
	}
	if some, err := source.takesOne(sel, schemas); err != nil {
		return p.Spec.Errorf(at, "%v%s", err, p.wholeGlobHint(sel)), true
	} else if some || len(schemas) < len(known) || len(known) == 0 {
		return e, false
	}
	if sel.elements != stream.NoElements {
		return p.Spec.Errorf(at, "no source topic has an array of numbers at %s", sel.text).About(mistake.EmptyGlob, sel.field().Path), true
	}
	return p.noNumber(source, at, sel.text, known, schemas), true
}

// wholeGlobHint offers "*[:]" in place of a glob with a range, such as "*[0:8]".
func (p *Plan) wholeGlobHint(sel selector) string {
	arrays := lastIndex.ReplaceAllString(sel.text, "")
	if arrays == sel.text || element.MatchString(arrays) || sel.elements != stream.NoElements || p.seriesOperation() != "" {
		return ""
	}
	return fmt.Sprintf(", or write `%q` for whole arrays", arrays+stream.Each)
}

// takesOne reports whether a glob takes a number of a schema, or an array if it ends in [:] or [*].
func (s *Source) takesOne(sel selector, schemas []Numbers) (some bool, err error) {
	for _, schema := range schemas {
		if sel.elements != stream.NoElements {
			if found, err := s.expandArrays(sel, schema); err != nil || len(found) > 0 {
				return true, err
			}
			continue
		}
		found, err := schema.Expand(sel.text)
		if err != nil || len(found) > 0 || slices.ContainsFunc(schema.Fields(), func(f stream.Field) bool { return sel.matches(f.Path) }) {
			return true, err
		}
	}
	return false, nil
}

// noNumber says why a glob takes no number, and what to write instead.
func (p *Plan) noNumber(source *Source, at, glob string, known []Schema, schemas []Numbers) spec.Error {
	var others []string
	for _, s := range schemas {
		others = append(others, s.Offer(glob)...)
	}
	if len(others) > 0 {
		return p.Spec.Errorf(at, "%s selects no field, because globs select only plain numeric fields%s", glob, instead(p.asWholeArrays(others)))
	}
	elements, first := asRange(glob)
	if slices.ContainsFunc(schemas, func(s Numbers) bool { _, ok := s.Number(first); return ok }) {
		return p.Spec.Errorf(at, "%s selects no field, because brackets such as [a-z] match one character of a name%s",
			glob, instead([]string{elements}))
	}
	const message = "no source topic has a number at %s%s"
	if offered := p.offers(glob, known); offered != "" {
		return p.Spec.Errorf(at, message, glob, offered)
	}
	hint := source.suggest(fieldReference{name: strings.Trim(glob, "*?")}, known)
	return p.Spec.Errorf(at, message, glob, hint).About(mistake.EmptyGlob, glob)
}

// instead says what to write in fields.
func instead(offers []string) string {
	offers = slices.Compact(slices.Sorted(slices.Values(offers)))
	var items []string
	for _, offer := range offers {
		if strings.Contains(offer, "[") { // Without quotes, it would not be valid in a list such as [a, b].
			offer = strconv.Quote(offer)
		}
		items = append(items, offer)
	}
	text := "; write `" + strings.Join(items, ", ") + "` instead"
	if strings.Contains(text, stream.ExampleRange) {
		text += " (adjust the range to the length of the array)"
	}
	if strings.Contains(strings.Join(offers, ",")+",", "."+stream.AnyKey+",") || strings.Contains(text, "."+stream.AnyKey+".") {
		text += " (replace KEY with a key of the map)"
	}
	if arrayfield.Selects(offers, stream.Each) {
		text += ". " + WhenAll
	}
	return text
}

// suggest returns a hint for a name that no schema has.
func (s *Source) suggest(n fieldReference, known []Schema) string {
	return s.hint(n, nearestPath(n, known))
}

// nearestPath returns a path that is near to a name, whatever their indices are, or else where records have a number of
// that name. It returns "" if there is neither.
func nearestPath(n fieldReference, known []Schema) string {
	paths := map[string]string{} // by what they are without indices
	inner := ""
	for _, s := range known {
		for _, path := range s.Known() {
			top := path[:strings.IndexAny(path+".", ".[")]
			paths[top] = top
			if withoutIndices(path) != top || len(n.indices()) > 0 {
				paths[withoutIndices(path)] = path
			}
		}
		if numbers, ok := s.(Numbers); ok && inner == "" {
			if found, _ := numbers.Expand("**." + n.name); len(found) > 0 { // only a suggestion
				inner = found[0].Path
			}
		}
	}
	if near := spec.Suggest(withoutIndices(n.name), sortedKeys(paths)); near != "" {
		return paths[near]
	}
	return inner
}

// offers says what to list instead of a record or an array, or of a path that leads wrongly into one.
func (p *Plan) offers(at string, known []Schema) string {
	for end := len(at); end > 0; end = strings.LastIndexAny(at[:end], ".[") {
		for _, s := range known {
			if isFieldGlob(at[:end]) {
				break
			}
			if schema, ok := s.(Numbers); ok {
				if offers := schema.Offer(at[:end]); len(offers) > 0 {
					return instead(p.asWholeArrays(offers))
				}
			}
		}
	}
	return ""
}

var digits = regexp.MustCompile(`\[([0-9]{1,9})-([0-9]{1,9})\]$`)

// asRange reads a glob that ends with a class of digits, such as wave[0-3], as a range of elements.
// It returns the range and its first element.
func asRange(glob string) (elements, first string) {
	r := digits.FindStringSubmatch(glob)
	if r == nil {
		return "", ""
	}
	last, _ := strconv.Atoi(r[2])
	name := strings.TrimSuffix(glob, r[0])
	return fmt.Sprintf("%s[%s:%d]", name, r[1], last+1), fmt.Sprintf("%s[%s]", name, r[1])
}
