package results

import (
	"encoding/json"

	"github.com/aggrun/aggrun/internal/arrayfield"
)

// arrayWide is the width of an array in a terminal at most, in characters.
const arrayWide = 32

// longArray returns the elements of a result of [:] whose JSON has more than some number of characters, and nil for any
// other value. A record comes without its spec, so only the name tells such a result from a list.
func (r *Record) longArray(i, wide int) (elements []float64) {
	if raw, _ := r.Values[i].(json.RawMessage); len(raw) > wide && r.IsResult() && arrayfield.MayBeResult(r.Names[i]) {
		elements, _ = arrayfield.Elements(raw)
	}
	return elements
}
