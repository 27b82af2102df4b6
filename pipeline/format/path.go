package format

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// MaxSteps bounds the number of steps in a path.
const MaxSteps = MaxLevels

// Step is one step of a path: to a field of a record, or, if name is empty, to an
// element of an array.
type Step struct {
	Name  string
	Index int
}

// ParsePath splits a path into steps: a, a.b, wave[3], wave[3].x, grid[1][2], wave[*].
func ParsePath(path string) ([]Step, error) {
	var steps []Step
	for part := range strings.SplitSeq(path, ".") {
		name, brackets, indexed := strings.Cut(part, "[")
		if !isName(name) {
			return nil, notPath(path)
		}
		steps = append(steps, Step{Name: name})
		if !indexed {
			continue
		}
		inner, ok := strings.CutSuffix(brackets, "]")
		if !ok {
			return nil, notPath(path)
		}
		for text := range strings.SplitSeq(inner, "][") {
			if text == "*" && slices.Contains(steps, everyStep) {
				return nil, fmt.Errorf("field %s: a path can have [*] only once", path)
			} else if text == "*" {
				steps = append(steps, everyStep)
				continue
			}
			index, ok := parseIndex(text)
			if !ok {
				return nil, notPath(path)
			}
			steps = append(steps, Step{Index: index})
		}
	}
	if len(steps) > MaxSteps {
		return nil, fmt.Errorf("field %.40s...: the path has %d steps, which is over the limit of %d", path, len(steps), MaxSteps)
	}
	return steps, nil
}

func notPath(path string) error {
	return fmt.Errorf("field %q is not a path such as a, a.b, wave[3] or wave[3].x", path)
}

func allElements(path string) error {
	return fmt.Errorf("field %s: all elements of an array ([*]) can only be the argument of an aggregate; "+
		"name a single element instead, as in `wave[3]`", path)
}

// parseIndex reads decimal digits. An index over MaxValue is refused: no array has
// more elements than a value has bytes, unless its elements take none.
func parseIndex(text string) (int, bool) {
	n, err := strconv.ParseUint(text, 10, 32)
	if err != nil || n > MaxValue || text[0] == '+' {
		return 0, false
	}
	return int(n), true
}

// isName reports whether text can be the name of a field in a path. Java's Avro takes any letter, and
// others take any text.
func isName(text string) bool {
	return text != "" && !strings.ContainsAny(text, "[]*?\\ \t\n")
}

func writePath(steps []Step) string {
	var b strings.Builder
	for i, s := range steps {
		switch {
		case s == rowStep:
		case s == everyStep:
			b.WriteString(stream.Every)
		case s.Name == "":
			fmt.Fprintf(&b, "[%d]", s.Index)
		case i > 0 && b.Len() > 0:
			b.WriteString("." + s.Name)
		default:
			b.WriteString(s.Name)
		}
	}
	return b.String()
}
