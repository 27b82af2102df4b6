package spec

import (
	"fmt"
	"strconv"

	"cuelang.org/go/cue"
)

// This file decodes source.missing.

// missing returns Source.Missing. The short forms have become a mapping of lists by now.
func (d decoder) missing() map[string][]string {
	var byField map[string][]string
	for field, list := range entries(lookup(d.v, "missing")) {
		for item := range itemsOf(list) {
			if byField == nil {
				byField = map[string][]string{}
			}
			byField[field] = append(byField[field], numberText(item))
		}
	}
	return byField
}

// numberText spells a number in one way, so that 65535.0 and "65535" make no other version of a spec than 65535 does. A
// number that is too large stays as it is, and pipeline.Compile reports it.
func numberText(v cue.Value) string {
	text, err := v.String()
	if err != nil {
		literal, _ := v.MarshalJSON()
		text = string(literal)
	}
	number, err := strconv.ParseFloat(text, 64)
	if err != nil {
		return text
	}
	return fmt.Sprint(number)
}
