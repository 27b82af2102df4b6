package planner

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"github.com/aggrun/aggrun/internal/report/advice"
	"github.com/aggrun/aggrun/pipeline/core/stream"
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

// selectors reads a list of fields. takesArrays says whether advice may propose [:] for it.
func (p *Plan) selectors(at string, list []string, takesArrays bool) (all []selector, errs spec.Errors) {
	for i, item := range list {
		paths, wrong := readItem(item, takesArrays)
		if wrong != nil {
			errs = append(errs, p.refuseItem(at, list, i, *wrong, takesArrays))
		}
		_, elements := stream.CutElements(item)
		for _, path := range paths {
			all = append(all, selector{path, i, isFieldGlob(path), elements})
		}
	}
	return all, errs
}

// wrongItem says why an item of a list of fields is refused. instead is an item without that mistake, or "", and purpose
// says what it is for, as in "to select all elements".
type wrongItem struct{ why, instead, purpose string }

// refuseItem returns the error for an item of a list. Its advice also corrects the item's further mistakes.
func (p *Plan) refuseItem(at string, list []string, i int, wrong wrongItem, takesArrays bool) spec.Error {
	itemAt := fmt.Sprintf("%s[%d]", at, i)
	for last := &wrong; last.instead != ""; {
		_, next := readItem(last.instead, takesArrays)
		if array, _ := stream.CutElements(last.instead); next == nil && !takesArrays && array != last.instead {
			next = &wrongItem{instead: array + stream.ExampleRange, purpose: firstElements}
		}
		if next == nil {
			corrected := p.Spec.Advise(advice.Set(at, once(replaced(list, list[i], last.instead))))
			return p.Spec.Errorf(itemAt, "%s. Write %s %s", wrong.why, corrected, last.purpose)
		}
		last = next
	}
	return p.Spec.Errorf(itemAt, "%s", wrong.why)
}

// readItem returns the paths or globs that an item stands for, without its [:] or [*].
func readItem(item string, takesArrays bool) (paths []string, wrong *wrongItem) {
	array, _ := stream.CutElements(item)
	if array == "" {
		wrong = &wrongItem{why: item + " needs a name or a glob before it", purpose: "to select all arrays"}
		if takesArrays {
			wrong.instead = "*" + item
		}
		return nil, wrong
	}
	paths, wrong = writeOut(array, item[len(array):], takesArrays)
	if wrong == nil && !validGlob(array) {
		return nil, &wrongItem{why: fmt.Sprintf("invalid glob %q; the supported wildcards are *, ? and [a-z]", item)}
	}
	return paths, wrong
}

// exclusions reads a list of fields to exclude, in which wave[*] is wave. It refuses [:], which would seem to exclude
// only arrays, or only their results for each position.
func (p *Plan) exclusions(at string, list []string) (all []selector, errs spec.Errors) {
	var paths []string
	for i, item := range list {
		paths = append(paths, wholeArray.ReplaceAllString(item, ""))
		if strings.Contains(item, stream.Each) {
			errs = append(errs, p.refuseItem(at, list, i, wrongItem{"[:] cannot be used here", paths[i], "to exclude the array"}, false))
		}
	}
	all, wrong := p.selectors(at, paths, false)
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
func writeOut(item, suffix string, takesArrays bool) (paths []string, wrong *wrongItem) {
	paths = []string{""}
	at := 0
	for _, b := range brackets.FindAllStringIndex(item, -1) {
		from, to, wrong := elements(item+suffix, b, takesArrays)
		if wrong != nil {
			return nil, wrong
		}
		if from == to {
			continue
		}
		if len(paths)*(to-from) > maxElements {
			wrong = &wrongItem{why: fmt.Sprintf("%s selects more than %d elements, which is the limit for ranges", item, maxElements)}
			if takesArrays && b[1] == len(item+suffix) {
				wrong.instead = item[:b[0]] + stream.Each
				wrong.purpose = allElements
			}
			return nil, wrong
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

// These are the purposes of [:] and of stream.ExampleRange.
const (
	allElements   = "to select all elements"
	firstElements = "to select the first eight elements"
)

// elements reads what stands between the brackets at a place of an item. The range is empty if that
// is an index or a class of characters.
func elements(item string, at []int, takesArrays bool) (from, to int, wrong *wrongItem) {
	found := item[at[0]:at[1]]
	instead := func(text string) string { return item[:at[0]] + text + item[at[1]:] }
	if r := halfOpen.FindStringSubmatch(found); r != nil {
		from, _ = strconv.Atoi(r[1]) // "" is 0
		to, _ = strconv.Atoi(r[2])
		if from >= to {
			return 0, 0, &wrongItem{item + " selects no elements, because the end of a range is exclusive",
				instead(fmt.Sprintf("[%d:%d]", from, from+1)), fmt.Sprintf("to select element %d", from)}
		}
		return from, to, nil
	}
	if r := otherRange.FindStringSubmatch(found); r != nil {
		last, _ := strconv.Atoi(r[2])
		return 0, 0, &wrongItem{"found the range " + found + ", which is not valid syntax", instead(fmt.Sprintf("[%s:%d]", r[1], last+1)),
			fmt.Sprintf("to select elements %s to %d (the end is exclusive)", r[1], last)}
	}
	wrong = &wrongItem{instead: instead(stream.ExampleRange), purpose: firstElements}
	switch {
	case found == stream.Every && !strings.ContainsAny(instead(""), "*?:"):
		wrong.why = "[*] can come only at the end of an item. To aggregate all elements together, use `mean(" + item + ")` under aggregates"
	case found == stream.Every || found == stream.Each:
		wrong.why = found + " can come only once, at the end of an item"
	case found == "[]" || strings.Contains(found, ":"):
		wrong.why = "found " + found + ", but a range needs a numeric end, as in [0:8], because schemas do not give the length of an array"
		if takesArrays && at[1] == len(item) {
			wrong.instead = instead(stream.Each)
			wrong.purpose = allElements
		}
	default:
		return 0, 0, nil
	}
	return 0, 0, wrong
}
