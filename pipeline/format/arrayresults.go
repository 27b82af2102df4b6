package format

import (
	"encoding/json"
	"fmt"
	"math"
)

// This file gives the results of [:] in Avro the form that they have in JSON, so that readers treat both alike.

// IsArrayResult reports whether a field of a result's schema is of [:]. A list differs in that it may be null.
func IsArrayResult(t *Type) bool { return t.Kind == KindArray && t.Item.Kind == KindDouble }

// ArrayResultJSON returns such a field as JSON, or nil for an empty array, which stands for null. An element that is NaN
// becomes null too, and an infinity is written in quotes, as it is outside an array.
func ArrayResultJSON(elements []float64) json.RawMessage {
	if len(elements) == 0 {
		return nil
	}
	text := []byte{'['}
	for _, x := range elements {
		if math.IsInf(x, 0) {
			text = fmt.Appendf(text, `"%v"`, x)
		} else {
			text = AppendJSONNumber(text, x)
		}
		text = append(text, ',')
	}
	text[len(text)-1] = ']'
	return text
}
