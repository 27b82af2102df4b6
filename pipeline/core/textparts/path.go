package textparts

import (
	"regexp"
	"strconv"
	"strings"
)

// Path leads to a value within JSON. It has a dot before each key and brackets around each index, as in .items[0].price.
// It is not split into steps, because one key of the JSON may cover several: .a.b is also found in {"a.b":1}.
type Path string

// pathStep matches a key after a dot, a key in brackets and quotes, or an index.
var pathStep = regexp.MustCompile(`^(?:\.([^][.*"\\]+)|\["([^]["\\]+)"\]|\['([^]['\\]+)'\]|\[(?:0|[1-9][0-9]*)\])`)

// ParsePath reads a path that is written like that of a field: a.b, wave[3].x or tags["host-name"]. It may also begin
// with an index. It refuses the $ of JSONPath, which would be taken for a key and never be found.
func ParsePath(text string) (path Path, ok bool) {
	if !strings.HasPrefix(text, "[") {
		text = "." + text
	}
	for text != "" {
		step := pathStep.FindStringSubmatch(text)
		if step == nil || path == "" && step[1] == "$" {
			return "", false
		}
		if key := step[1] + step[2] + step[3]; key != "" {
			path += Path("." + key)
		} else {
			path += Path(step[0])
		}
		text = text[len(step[0]):]
	}
	return path, true
}

const (
	arrived   Path = ""  // what is left of a path at the value that it leads to
	elsewhere Path = "-" // what is left of it at a value that is not on its way
)

// afterKey returns what is left of the path at the member of an object.
func (p Path) afterKey(key []byte) Path {
	end := 1 + len(key)
	if len(p) < end || p[0] != '.' || string(p[1:end]) != string(key) {
		return elsewhere
	}
	if end < len(p) && p[end] != '.' && p[end] != '[' {
		return elsewhere
	}
	return p[end:]
}

// cutIndex returns the index with which the path begins, or -1, and what follows that index.
func (p Path) cutIndex() (index int, rest Path) {
	if p == arrived || p[0] != '[' {
		return -1, elsewhere
	}
	digits, after, _ := strings.Cut(string(p[1:]), "]")
	index, err := strconv.Atoi(digits)
	if err != nil {
		return -1, elsewhere
	}
	return index, Path(after)
}
