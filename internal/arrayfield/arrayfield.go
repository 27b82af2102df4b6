// Package arrayfield knows how a whole array is spelled in specs and in results. The core, the commands and the web page
// all ask here, so that they agree:
//
//	in fields   field of the operations   result in Avro and JSON   result in line protocol
//	wave[:]     wave_each                 mean_wave_each            mean_wave_each_0, mean_wave_each_1 and so on
//	wave[*]     wave_all                  mean_wave_all             mean_wave_all
package arrayfield

import (
	"bytes"
	"encoding/json"
	"math"
	"slices"
	"strconv"
	"strings"
)

// These end an item of the setting fields, and the name of the field that it selects.
const (
	Each     = "[:]"
	EachName = "_each"
	All      = "[*]"
	AllName  = "_all"
)

// CutItem splits an item of the setting fields into an array and Each or All. ending is "" for any other item.
func CutItem(item string) (array, ending string) {
	for _, ending := range []string{Each, All} {
		if array, found := strings.CutSuffix(item, ending); found {
			return array, ending
		}
	}
	return item, ""
}

// Selects reports whether any item of the setting fields has one of the given endings.
func Selects(items []string, endings ...string) bool {
	return slices.ContainsFunc(items, func(item string) bool {
		_, ending := CutItem(item)
		return slices.Contains(endings, ending)
	})
}

// CutName returns the array of a field such as wave_each. ok is false if the field is not named like one of [:].
func CutName(field string) (array string, ok bool) { return strings.CutSuffix(field, EachName) }

// MayBeResult reports whether a name can be that of a result of [:] under any sink.fields and any operations. It is for
// the layout of results whose spec is not known. It cannot rule out a list with a name such as ids_each_day.
func MayBeResult(name string) bool { return strings.Contains(name, EachName) }

// WithPosition returns the name that line protocol gives an element of an array.
func WithPosition(array string, position int) string { return array + "_" + strconv.Itoa(position) }

// CutPosition splits a name such as mean_wave_each_3, which line protocol gives an element. A position has 16 bits,
// since [:] allows 65,536 elements.
func CutPosition(name string) (array string, position int, ok bool) {
	at := strings.LastIndexByte(name, '_')
	n, err := strconv.ParseUint(name[at+1:], 10, 16)
	return name[:max(at, 0)], int(n), at > 0 && err == nil
}

// InColumn returns the array of numbers that a result has under a name, or nil. The result is given as the Names and
// Values of a results.Record.
func InColumn(names []string, values []any, name string) []float64 {
	i := slices.Index(names, name)
	if i < 0 {
		return nil
	}
	nested, _ := values[i].(json.RawMessage)
	elements, _ := Elements(nested)
	return elements
}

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
