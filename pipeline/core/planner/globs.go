package planner

import (
	"regexp"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file compares the fields that two versions of a source select, if nothing is known about its records. A glob
// cannot be matched against another glob, since v? would match v* and v[a-z] would not match itself. So both versions
// are asked about examples of what the glob stands for, which for v[a-c] are va, vb and vc.

// wildcard matches a part of a glob that has a special meaning, or the index of an array element.
var wildcard = regexp.MustCompile(`\*+|\?|\\.|\[(?:\\.|[^]\\])+\]`)

// unnamed is a character for private use, which stands for those that no spec mentions.
const unnamed = "\ue000"

// Mentioned returns the paths and globs by which either of two versions of a source selects or renames fields. The
// globs are only those whose fields have operations in p. Unless e is NoElements, both stand for arrays that are
// aggregated in the way e, and lack the [:] or [*].
func (p *Plan) Mentioned(source int, other *Plan, otherSource int, e stream.Elementwise) (paths, globs []string) {
	own := p.Sources[source]
	items := func(s *Source) []selector {
		if e == stream.NoElements {
			return s.take
		}
		return s.arrays
	}
	for _, s := range []*Source{own, other.Sources[otherSource]} {
		paths = append(paths, sortedKeys(s.Spec.Map)...)
		for _, sel := range slices.Concat(s.leave, items(s)) {
			isElement := sel.elements == stream.NoElements && lastIndex.MatchString(sel.text)
			if isElement && e != stream.NoElements { // Excluding wave[3] concerns wave[:].
				sel.text = lastIndex.ReplaceAllString(sel.text, "")
			}
			switch {
			case sel.glob:
				globs = append(globs, sel.text)
			case isElement && e == stream.NoElements && s.HasArrays() && !p.HasElementGlobs(source):
				// It would be taken for a key that "*" matches.
			default:
				paths = append(paths, sel.text)
			}
		}
	}
	lacks := func(glob string) bool {
		takesSome := false
		losesSome := false
		for _, example := range examplesOf(glob) {
			if !slices.Contains(paths, example) { // A field that is mentioned by name is compared by itself.
				takes := p.TakesUnlisted(source, example, e)
				takesSome = takesSome || takes
				losesSome = losesSome || !takes && other.TakesUnlisted(otherSource, example, e)
			}
		}
		// If the source's own glob loses fields, the glob that excludes them stands for that loss.
		isOwn := slices.ContainsFunc(items(own), func(sel selector) bool { return sel.text == glob && sel.elements == e })
		return !takesSome || losesSome && !isOwn
	}
	return paths, slices.DeleteFunc(once(append(globs, "*")), lacks)
}

// TakesUnlisted reports whether a number at a path has operations although the source does not list it. Unless e is
// NoElements, it asks about an array there.
func (p *Plan) TakesUnlisted(source int, path string, e stream.Elementwise) bool {
	isInner := strings.Contains(path, ".")
	if e != stream.NoElements {
		return p.OpensArray(source, path, isInner, e)
	}
	takes, _ := p.Opens(source, path, isInner)
	return takes
}

// examplesOf returns paths for a glob. It varies one wildcard at a time, while the others have their first choice.
func examplesOf(glob string) (paths []string) {
	fill := func(part string) string {
		return wildcard.ReplaceAllStringFunc(part, func(w string) string { return choicesFor(w)[0] })
	}
	for _, at := range wildcard.FindAllStringIndex(glob, -1) {
		before := fill(glob[:at[0]])
		after := fill(glob[at[1]:])
		for _, choice := range choicesFor(glob[at[0]:at[1]]) {
			paths = append(paths, before+choice+after)
		}
	}
	return paths
}

// choicesFor returns at least one text to put in the place of a wildcard.
func choicesFor(w string) (texts []string) {
	long := strings.Repeat(unnamed, 32)
	switch {
	case w == "?":
		return []string{unnamed}
	case w == "*":
		return []string{long}
	case w[0] == '*':
		return []string{long, long + "." + long}
	}
	for _, c := range unnamed + "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_" + w {
		if matchesText(w, string(c)) {
			texts = append(texts, string(c))
		}
	}
	if len(texts) == 0 || !isFieldGlob(w) {
		return []string{w}
	}
	return texts
}

// ResultGlob returns the glob for the names that an operation has for the fields of a glob, such as max_cpu_* for cpu-*.
func (p *Plan) ResultGlob(op, glob string) string {
	// The naming is applied to a field with this word in place of each wildcard, because it would replace a star.
	const placeholder = "AggrunWildcard"
	var wildcards []string
	field := wildcard.ReplaceAllStringFunc(glob, func(w string) string {
		if w[0] == '\\' || !isFieldGlob(w) {
			return strings.TrimPrefix(w, `\`)
		}
		wildcards = append(wildcards, w)
		return placeholder
	})
	name := p.Naming.Of(op, field)
	for _, w := range wildcards {
		name = strings.Replace(name, placeholder, w, 1)
	}
	return name
}
