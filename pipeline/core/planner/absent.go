package planner

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/aggrun/aggrun/internal/report/mistake"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// This file describes the names that a sample of records lacks. A sample cannot prove that a name is wrong, so the checks
// need to know what else speaks against it.

// Absence is a place where the spec names a field that no known record or schema of a source has.
type Absence struct {
	Source  int
	Path    string // in the source's records
	Similar string // a field that the records have and that may be meant, or ""
	// SimilarIfUnseen takes the place of Similar if no earlier record or schema is known to have had the field either.
	SimilarIfUnseen string

	// Mistaken says that the name is the event time or a key of missing, or that it seems to be a string, a list, a glob, a
	// column of a table, a derived field or in an array.
	Mistaken bool
	IsKey    bool // it identifies groups, series, duplicates or the rows of a table
	IsRead   bool // an expression reads it
	Optional bool // as in ReadField

	source      *Source
	use         fieldReference
	at          spec.Error // has only the place
	meansPi     bool
	isInMissing bool
}

// Absences returns the places that CheckFields and CheckNames may report because no schema has their field.
func (p *Plan) Absences(schemas func(source int) []Schema) (all []Absence) {
	for source, s := range p.Sources {
		known := schemas(source)
		for _, n := range slices.Concat(s.needs, s.listedFields(), s.settingNames(), s.unmatchedMissing(known)) {
			if _, _, found := describe(known, n.path, n.form); found || n.path == "" || len(known) == 0 {
				continue
			}
			hasHint := s.suggestColumn(n) != "" || !p.forgottenQuotes(s, n).IsZero() || spec.AsList(n.name)+globAdvice(n) != ""
			hasHint = hasHint || s.indexedDerived(n.name) != ""
			if inArray := throughArray(n, known); inArray != "" && !s.Mentions(inArray) {
				hasHint = true
			}
			// Unlike other absent names, a wrong key of missing leaves a plausible but wrong number, so a note is too little.
			isInMissing := strings.HasPrefix(n.at, s.Spec.Path+".missing.")
			use := ReadField{Path: n.path, Form: n.form, Optional: p.isOptional(s, n), isConditional: s.isConditional(n)}
			similar, similarIfUnseen := s.similarIn(known, use)
			all = append(all, Absence{
				Source: source, Path: n.path, Similar: similar, SimilarIfUnseen: similarIfUnseen,
				Mistaken: hasHint || n.form == stream.Time || isInMissing,
				IsKey:    s.isKeyPlace(n.at), Optional: use.Optional, source: s, use: n, at: p.Spec.ErrorAt(n.at, n.offset, ""),
				IsRead: n.read.Name != "", meansPi: p.meansPi(s, n.name), isInMissing: isInMissing,
			})
		}
	}
	return all
}

// Explains reports whether an error of CheckFields or CheckNames is about this absence.
func (a Absence) Explains(e spec.Error) bool {
	return e.Mistake() == mistake.Mistake{Kind: mistake.AbsentField, Subject: a.use.name} && e.Path == a.at.Path
}

// Suggesting returns an error that the absence explains, with the similar name as its only suggestion.
func (a Absence) Suggesting(e spec.Error) spec.Error {
	if a.Mistaken && !a.isInMissing || a.meansPi {
		return e
	}
	e.Msg = noSuchField + a.use.name + a.source.hint(a.use, a.Similar)
	return e
}

// settingNames returns the fields that map, without and exclude_fields name.
func (s *Source) settingNames() (all []fieldReference) {
	add := func(at, name string) {
		all = append(all, fieldReference{path: name, form: stream.Key, name: name, at: at})
	}
	for _, name := range sortedKeys(s.Spec.Map) {
		add(s.Spec.Path+".map."+name, name)
	}
	for _, path := range s.pathsWithout() {
		add("without", path)
	}
	for _, sel := range s.leave {
		if !sel.glob {
			array, _, _ := strings.Cut(sel.text, "[")
			at := fmt.Sprintf("%s.exclude_fields[%d]", s.Spec.Path, sel.item)
			add(at, sel.text)
			add(at, array)
		}
	}
	return all
}

func (s *Source) isKeyPlace(at string) bool {
	places := []string{"group_by", "series", s.Spec.Path + ".unique", s.Spec.Path + ".lookup"}
	return slices.ContainsFunc(places, func(place string) bool { return strings.HasPrefix(at, place) })
}

// similarIn returns the field of some schemas that a use most probably means, or "". The results are as in Absence.
func (s *Source) similarIn(known []Schema, use ReadField) (similar, similarIfUnseen string) {
	var paths []string
	for _, schema := range known {
		for _, path := range schema.Known() {
			paths = append(paths, path)
			if end := strings.LastIndexByte(path, '.'); end > 0 && use.Form == stream.Entries {
				paths = append(paths, path[:end])
			}
		}
	}
	slices.Sort(paths)
	paths = slices.Compact(paths)
	fitsUse := func(path string) bool {
		typ, fits, _ := describe(known, path, use.Form)
		// JSON lets a number be read as a string, but a field that holds one is hardly the string that is missing.
		_, notNumber := strconv.ParseFloat(typ, 64)
		return fits && typ != Null && (use.Form != stream.Text || notNumber != nil)
	}
	similar = s.SimilarTo(use.Path, paths, fitsUse)
	return similar, s.SimilarTo(use.Path, slices.DeleteFunc(paths, func(path string) bool {
		if LikenessOf(use.Path, path) == Unlike {
			return true // This saves reading every field of every sample.
		}
		typ, _, _ := describe(known, path, use.Form)
		return !use.MayBeUnseenAs(path, slices.Contains([]string{"true", "false", "boolean", "bool"}, typ))
	}), fitsUse)
}
