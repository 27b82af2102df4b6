package results

import (
	"encoding/json"

	"github.com/aggrun/aggrun/internal/arrayfield"
)

// This file shortens long arrays in tables. A record comes without its spec, and only that could tell a result of [:] from a
// list of numbers, so both are treated alike.

// arrayWide is the width of an array in a terminal at most, in characters.
const arrayWide = 32

// longArray returns the elements of a result that is an array of numbers, if its JSON has more than some number of
// characters. It returns nil for any other value, and for a group's.
func (r *Record) longArray(i, wide int) (elements []float64) {
	if raw, _ := r.Values[i].(json.RawMessage); len(raw) > wide && r.IsResult() && i >= 3+r.Groups() {
		elements, _ = arrayfield.Elements(raw)
	}
	return elements
}
