package planner

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// This file reads the lists of fields in a spec. A range of array elements stands for their
// paths: wave[0:2] is wave[0] and wave[1]. A range needs an end, since schemas do not say how
// many elements an array has, and the fields of results must not depend on the arrays that came
// first. An item that ends in [:] or [*] selects a whole array as one field (arrays.go).

// maxElements limits the paths that one item of a list stands for.
const maxElements = 1000

// selector is a path of a field, or a glob of paths.
type selector struct {
	text string
	item int // of the list in the spec
	glob bool
	// elements is set if the item ends in [:] or [*]. text is then the path or glob of the array.
	elements stream.Elementwise
}

// selectors reads a list of fields.
func (p *Plan) selectors(at string, list []string) (all []selector, errs spec.Errors) {
	for i, item := range list {
		array, elements := stream.CutElements(item)
		paths, err := writeOut(array, item[len(array):])
		if array == "" {
			err = fmt.Errorf("%s needs a name or a glob before it. For all arrays, write `\"*%[1]s\"`", item)
		}
		if err == nil && !validGlob(array) {
			err = fmt.Errorf("invalid glob %q; the supported wildcards are *, ? and [a-z]", item)
		}
		if err != nil {
			errs = append(errs, p.Spec.Errorf(fmt.Sprintf("%s[%d]", at, i), "%v", err))
			continue
		}
		for _, path := range paths {
			all = append(all, selector{path, i, isFieldGlob(path), elements})
		}
	}
	return all, errs
}

// exclusions reads a list of fields to exclude, in which wave[*] is wave. It refuses [:], which would seem to exclude
// only arrays, or only their results for each position.
func (p *Plan) exclusions(at string, list []string) (all []selector, errs spec.Errors) {
	var paths []string
	for i, item := range list {
		if strings.Contains(item, stream.Each) {
			errs = append(errs, p.Spec.Errorf(fmt.Sprintf("%s[%d]", at, i), "[:] cannot be used here. To exclude an array, "+
				"write its name, as in `%s`", wholeArray.ReplaceAllString(item, "")))
		}
		paths = append(paths, wholeArray.ReplaceAllString(item, ""))
	}
	all, wrong := p.selectors(at, paths)
	return all, append(errs, wrong...)
}

var (
	brackets   = regexp.MustCompile(`\[[^\[\]]*\]`)
	wholeArray = regexp.MustCompile(`\[[*:]\]`)
	halfOpen   = regexp.MustCompile(`^\[([0-9]{0,9}):([0-9]{1,9})\]$`)
	otherRange = regexp.MustCompile(`^\[([0-9]{1,9})\.\.+([0-9]{1,9})\]$`)
)

// writeOut returns the paths that an item stands for: itself, if it has no range. suffix is the [:] or [*] that the spec
// has after it, if any.
func writeOut(item, suffix string) (paths []string, err error) {
	paths = []string{""}
	at := 0
	for _, b := range brackets.FindAllStringIndex(item, -1) {
		from, to, ranged, err := elements(item+suffix, b)
		if err != nil {
			return nil, err
		}
		if !ranged {
			continue
		}
		if len(paths)*(to-from) > maxElements {
			return nil, fmt.Errorf("%s selects more than %d elements. Use a smaller range", item, maxElements)
		}
		var next []string
		for _, path := range paths {
			for i := from; i < to; i++ {
				next = append(next, fmt.Sprintf("%s%s[%d]", path, item[at:b[0]], i))
			}
		}
		paths, at = next, b[1]
	}
	for i := range paths {
		paths[i] += item[at:]
	}
	return paths, nil
}

// elements reads what stands between the brackets at a place of an item. It is not ranged if it
// is an index or a class of characters.
func elements(item string, at []int) (from, to int, ranged bool, err error) {
	found := item[at[0]:at[1]]
	instead := func(text string) string { return item[:at[0]] + text + item[at[1]:] }
	if r := halfOpen.FindStringSubmatch(found); r != nil {
		from, _ = strconv.Atoi(r[1]) // "" is 0
		to, _ = strconv.Atoi(r[2])
		if from >= to {
			return 0, 0, false, fmt.Errorf("%s selects no elements, because the end of a range is exclusive. For "+
				"example, %s selects element %d", item, instead(fmt.Sprintf("[%d:%d]", from, from+1)), from)
		}
		return from, to, true, nil
	}
	if r := otherRange.FindStringSubmatch(found); r != nil {
		last, _ := strconv.Atoi(r[2])
		return 0, 0, false, fmt.Errorf("found the range %s, which is not valid syntax. Write `%s` to select elements %s "+
			"to %d (the end is exclusive)", found, instead(fmt.Sprintf("[%s:%d]", r[1], last+1)), r[1], last)
	}
	if found == stream.Every && len(wholeArray.FindAllString(item, 2)) == 1 {
		return 0, 0, false, fmt.Errorf("[*] can come only at the end of an item. To aggregate all elements together, write "+
			"`mean(%s)` under aggregates. To aggregate each element separately, give a range, such as `%s` for the first eight",
			item, instead(stream.ExampleRange))
	}
	if found == stream.Every || found == stream.Each {
		return 0, 0, false, fmt.Errorf("%s can come only once, at the end of an item. Before that, give a range, such as "+
			"`%s` for the first eight elements", found, instead(stream.ExampleRange))
	}
	if found == "[]" || strings.Contains(found, ":") {
		all := ""
		if at[1] == len(item) {
			all = fmt.Sprintf(", and `%s` selects all of them", instead(stream.Each))
		}
		return 0, 0, false, fmt.Errorf("found %s, but a range needs a numeric end, because schemas do not give the "+
			"length of an array. For example, %s selects the first eight elements%s", found, instead(stream.ExampleRange), all)
	}
	return 0, 0, false, nil
}
