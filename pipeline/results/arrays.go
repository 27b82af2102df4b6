package results

import (
	"encoding/json"
	"fmt"
	"math"
	"strings"

	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/internal/format"
)

// This file shows the results of [:]. Those in Avro are shown as JSON results have them, so an empty array becomes null,
// and so does an element that is NaN. Line protocol has no arrays, and its results keep their field for each element.

// isArrayResult reports whether a field of a result's schema is of [:]. A list differs in that it may be null.
func isArrayResult(t *format.Type) bool {
	return t.Kind == format.KindArray && t.Item.Kind == format.KindDouble
}

// arrayValue returns the value of a Record for a row in a column of elements. An infinity is written in quotes, like one
// that is no element.
func arrayValue(row []byte) any {
	if len(row) == 0 {
		return nil
	}
	text := []byte{'['}
	for _, x := range stream.ElementNumbers(make([]float64, 0, len(row)/stream.NumberSize), row) {
		if math.IsInf(x, 0) {
			text = fmt.Appendf(text, `"%v"`, x)
		} else {
			text = format.AppendJSONNumber(text, x)
		}
		text = append(text, ',')
	}
	text[len(text)-1] = ']'
	return json.RawMessage(text)
}

// arrayWide is the width of an array in a terminal at most, in characters.
const arrayWide = 32

// longArray returns the elements of a result of [:] whose JSON has more than some number of characters, and nil for any
// other value. A record comes without its spec, so only the name tells such a result from a list.
func (r *Record) longArray(i, wide int) (elements []float64) {
	if raw, _ := r.Values[i].(json.RawMessage); len(raw) > wide && r.IsResult() && strings.Contains(r.Names[i], "_each") {
		elements, _ = words.Elements(raw)
	}
	return elements
}
