package words

import (
	"math"
	"strings"
)

// Array abbreviates an array to width characters, as in [1.5, null, … 3,022 more]. It never cuts a number, and so is
// wider if not even the count fits. number writes an element that is not NaN.
func Array(elements []float64, width int, number func(float64) string) string {
	abbreviated := "[" + Plural(len(elements), "number") + "]"
	var shown []string
	for i, x := range elements {
		if math.IsNaN(x) {
			shown = append(shown, "null")
		} else {
			shown = append(shown, number(x))
		}
		text := "[" + strings.Join(shown, ", ")
		if len(text)+len("]") > width {
			return abbreviated
		}
		if text += ", … " + Number(len(elements)-i-1) + " more]"; len([]rune(text)) <= width {
			abbreviated = text
		}
	}
	return "[" + strings.Join(shown, ", ") + "]"
}
