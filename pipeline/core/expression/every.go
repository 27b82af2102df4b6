package expression

import (
	"fmt"
	"strings"
)

// This file reads [*], which stands for all elements of an array. To this package, wave[*] is a
// name like any other: the caller gives each element a row.

const every = "[*]"

// allElements returns the step [*] after a path, or what is wrong with it.
func (b *builder) allElements(path string) (step, wrong string) {
	switch {
	case strings.Contains(path, every):
		return "", fmt.Sprintf("a path can have [*] only once; select one element here, as in `%s[0]`", path)
	case b.place == inRecord, b.place == inResult:
		return "", fmt.Sprintf("[*] selects several values per record, so it can only be used inside an aggregate. "+
			"Write `mean(%s[*])` or `count_if(%[1]s[*] > 3)` under aggregates, or select one element here, as in `%[1]s[0]`", path)
	}
	return every, ""
}
