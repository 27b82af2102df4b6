package spectest

import (
	"encoding/json"
	"fmt"
	"strconv"

	"github.com/aggrun/aggrun/internal/report/words"
)

// This file compares the results of [:] element by element. In line protocol, each element is a field like any other.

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
