package postgres

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"
)

// This file converts lists and the results of [:] for columns whose type is an array.

var elementEscapes = strings.NewReplacer(`\`, `\\`, `"`, `\"`)

// arrayLiteral converts a JSON array of single values, such as [1,"a b"], to PostgreSQL's form, {"1","a b"}. It returns
// any other text as it is, so that the server reports that the value does not fit its column.
// In an array of times, numbers are converted as timeLiteral does.
func arrayLiteral(list []byte, isOfTimes bool) []byte {
	decoder := json.NewDecoder(bytes.NewReader(list))
	decoder.UseNumber()
	var items []any
	if decoder.Decode(&items) != nil {
		return list
	}
	literal := []byte{'{'}
	for i, item := range items {
		if i > 0 {
			literal = append(literal, ',')
		}
		if item == nil { // The element has no value, or JSON has null in place of an infinite number.
			literal = append(literal, "NULL"...)
			continue
		}
		if number, isNumber := item.(json.Number); isNumber && isOfTimes {
			item = timeLiteral(number.String())
		}
		literal = fmt.Appendf(literal, `"%s"`, elementEscapes.Replace(fmt.Sprint(item)))
	}
	return append(literal, '}')
}
