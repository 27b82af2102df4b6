package page

import (
	"encoding/json"
	"slices"
	"unicode/utf8"

	"github.com/aggrun/aggrun/pipeline/broker/results"
)

// This file shows the values of results that cannot be plotted.

// textOf returns a string or a list of a result as the page shows it, and "" for any other value.
func textOf(r *results.Record, column string) string {
	i := slices.Index(r.Names, column)
	if i < 0 {
		return ""
	}
	switch v := r.Values[i].(type) {
	case string:
		return quoted(v)
	case json.RawMessage:
		v = v[:min(len(v), (longestText+1)*utf8.UTFMax)] // An array may have hundreds of kilobytes.
		if runes := []rune(string(v)); len(runes) > longestText {
			return string(runes[:longestText-2]) + "…]"
		}
		return string(v)
	}
	return ""
}
