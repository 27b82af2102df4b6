package spectest

import (
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
)

// This file compares the results of [:]. A test can expect an array whatever the format of the sink is, although line
// protocol has only a field for each element with a value:
//
//	mean_wave_each_0=2,mean_wave_each_2=4   meets   [2, null, 4] and [2, null, 4, null]

// arraysInLine returns the arrays whose elements are among the fields of a result in line protocol. It never returns nil.
func (r *result) arraysInLine() map[string][]any {
	arrays := map[string][]any{}
	for i, name := range r.Names {
		cut := max(strings.LastIndexByte(name, '_'), 0)
		array := name[:cut]
		position, err := strconv.Atoi(strings.TrimPrefix(name[cut:], "_"))
		if err == nil && position >= 0 && position < stream.MaxElements && r.isArray(array) {
			arrays[array] = padded(arrays[array], position+1)
			arrays[array][position] = r.Values[i]
		}
	}
	return arrays
}

// arrayInLine returns the array that an expected field names, or nil. It is at least as long as expected, because a line
// does not show the nulls at its end.
func (r *result) arrayInLine(f field) any {
	wanted, _ := f.want.([]any)
	if elements := padded(slices.Clip(r.arrays[f.Name]), len(wanted)); len(elements) > 0 {
		return elements
	}
	return nil
}

// padded appends nulls to some elements until there are n.
func padded(elements []any, n int) []any {
	return append(elements, make([]any, max(n-len(elements), 0))...)
}

// equalElement compares an item of a list or an element of an array like a single value. JSON has an infinity in quotes.
func (c *comparison) equalElement(f field, wanted, got any, exact bool) bool {
	f.want = wanted
	if text, _ := got.(string); text == "+Inf" || text == "-Inf" {
		got, _ = strconv.ParseFloat(text, 64)
	}
	return c.equal(f, got, exact)
}

// mismatchOfElements says where an array is not as expected. It returns "" if one of the two is no array.
func (c *comparison) mismatchOfElements(f field, got any) string {
	if nested, ok := got.(json.RawMessage); ok && json.Unmarshal(nested, &got) != nil {
		return ""
	}
	wanted, wantsArray := f.want.([]any)
	elements, isArray := got.([]any)
	if !wantsArray || !isArray {
		return ""
	}
	if len(wanted) != len(elements) {
		return fmt.Sprintf("expected %s, got %s", words.Plural(len(wanted), "element"), words.Number(len(elements)))
	}
	var positions []int
	for i := range wanted {
		if !c.equalElement(f, wanted[i], elements[i], false) {
			positions = append(positions, i)
		}
	}
	if positions == nil { // The field is one that has to be exact.
		return ""
	}
	first := positions[0]
	text := fmt.Sprintf("expected %s at [%d], got %s", shortened(asJSON(wanted[first])), first, asJSON(elements[first]))
	if len(positions) > 1 {
		text += " (the first of " + words.Plural(len(positions), "difference") + ")"
	}
	return text
}
