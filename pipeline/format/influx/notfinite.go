package influx

import (
	"bytes"
	"slices"

	"github.com/aggrun/aggrun/internal/nonfinite"
	"github.com/aggrun/aggrun/pipeline/format"
)

// This file finds the values that are not finite, as in x=NaN or x=-inf. Line protocol has no such values, but many
// producers print their floats as they are. As in plain JSON, only the value is missing, and the rest of the line counts.

// withFiniteValues returns a line in which these values are replaced by as many zeros, so that an error still has the
// right column. fields has their indexes among the fields of the line. The line is copied only if there are any.
func withFiniteValues(text []byte) (finite []byte, fields []int) {
	finite = text
	inFields := false
	field := 0
	for i := 1; i < len(text); i++ {
		isEscaped := text[i-1] == '\\'
		inFields = inFields || text[i] == ' ' && !isEscaped
		if text[i] != '=' || isEscaped || !inFields {
			continue
		}
		value := text[i+1:]
		if end := bytes.IndexAny(value, ", \r"); end >= 0 {
			value = value[:end]
		}
		if bytes.HasPrefix(value, []byte(`"`)) {
			i = format.ClosingQuote(text, i+2)
		} else if nonfinite.IsWord(value) {
			if fields == nil {
				finite = slices.Clone(text)
			}
			copy(finite[i+1:], bytes.Repeat([]byte("0"), len(value)))
			fields = append(fields, field)
		}
		field++
	}
	return finite, fields
}
