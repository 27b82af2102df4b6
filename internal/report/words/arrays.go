package words

import (
	"bytes"
	"math"
	"strconv"
	"strings"
)

// This file reads and abbreviates arrays of numbers, which reach tables and the web page as JSON.

// Elements returns the numbers in a JSON array, with NaN for null. An infinity is in quotes, because JSON has no such
// number. ok is false for any other text, and for an array with anything else in it.
func Elements(text []byte) (elements []float64, ok bool) {
	text, opens := bytes.CutPrefix(text, []byte("["))
	text, closes := bytes.CutSuffix(text, []byte("]"))
	if !opens || !closes {
		return nil, false
	}
	if len(bytes.TrimSpace(text)) == 0 {
		return nil, true
	}
	elements = make([]float64, 0, 1+bytes.Count(text, []byte(",")))
	for item := range bytes.SplitSeq(text, []byte(",")) {
		var x float64
		var err error
		switch item = bytes.TrimSpace(item); string(item) {
		case "null":
			x = math.NaN()
		case `"+Inf"`:
			x = math.Inf(1)
		case `"-Inf"`:
			x = math.Inf(-1)
		default:
			x, err = strconv.ParseFloat(string(item), 64)
		}
		if err != nil {
			return nil, false
		}
		elements = append(elements, x)
	}
	return elements, true
}

// CutPosition splits a name such as mean_wave_each_3, which line protocol gives an element. A position has 16 bits,
// since [:] allows 65,536 elements.
func CutPosition(name string) (array string, position int, ok bool) {
	at := strings.LastIndexByte(name, '_')
	n, err := strconv.ParseUint(name[at+1:], 10, 16)
	return name[:max(at, 0)], int(n), at > 0 && err == nil
}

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
