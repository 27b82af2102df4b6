package planner

import (
	"fmt"
	"strings"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// This file writes a suggested field so that it works where the spec has the wrong name. Schemas give paths such as
// items[0].qty and readings.rel-hum. In an aggregate, the first would silently read only one element, and the second
// would be a subtraction, so the hints there are items[*].qty and readings["rel-hum"].

// InExpression returns how an expression of a source names the field at a path.
func (s *Source) InExpression(path string) string {
	first := leafAt(strings.ReplaceAll(path, stream.Every, "[0]"))
	return withIndices(s.reference(first), anyIndex.FindAllString(path, -1))
}

// withIndices replaces the first indices of a path.
func withIndices(path string, indices []string) string {
	return anyIndex.ReplaceAllStringFunc(path, func(index string) string {
		if len(indices) > 0 {
			index = indices[0]
			indices = indices[1:]
		}
		return index
	})
}

func (n fieldReference) inAggregate() bool { return strings.HasPrefix(n.at, "aggregates.") }

// indices returns the indices for a path that takes the place of n. Those that the user has written stay, and an
// aggregate reads all elements of the next array.
func (n fieldReference) indices() []string {
	array, e := stream.CutElements(n.name)
	written := anyIndex.FindAllString(array, -1)
	if e != stream.NoElements {
		written = append(written, n.name[len(array):])
	}
	if n.inAggregate() && !stream.HasEvery(n.name) {
		return append(written, stream.Every)
	}
	return written
}

// nameAt returns how a path of the records has to be written in place of n.
func (s *Source) nameAt(n fieldReference, path string) string {
	path = withIndices(path, n.indices())
	if renamed, ok := s.Spec.Map[path]; ok && n.shared {
		path = renamed
	}
	if n.inAggregate() || n.read.Name != "" {
		return s.InExpression(path)
	}
	return path
}

// hint returns the end of a message that suggests a path in place of n. It is "" if the path is, or if it would not help.
func (s *Source) hint(n fieldReference, path string) string {
	switch {
	case path == "" || withIndices(path, n.indices()) == n.name:
		return ""
	case len(anyIndex.FindAllString(path, -1)) <= len(n.indices()):
	case n.inAggregate() && stream.IsKeyField(path): // Neither [*] nor within reaches all elements of its nested arrays.
		return ""
	case n.inAggregate(): // It can read only one array with [*], so any path would leave out elements.
		return fmt.Sprintf(" (it is in an array within another one; to read all its elements, set within to %s, "+
			"after which each element is a row, and fields outside it need their whole path, starting with $record)", s.outerArray(path))
	default:
		return fmt.Sprintf(" (did you mean %s? [0] is only the first element, but an aggregate can read a whole array with [*])",
			s.nameAt(n, path))
	}
	return fmt.Sprintf(" (did you mean %s?)", s.nameAt(n, path))
}

// outerArray returns the array around the innermost one of a path, as within has to name it.
func (s *Source) outerArray(path string) string {
	indices := anyIndex.FindAllStringIndex(path, -1)
	return s.inRecord(withoutIndices(path[:indices[len(indices)-2][0]]))
}

// throughArray returns the known path that n would be if it had an index, as items[0].qty is for items.qty, or "".
func throughArray(n fieldReference, known []Schema) string {
	for _, schema := range known {
		for _, path := range schema.Known() {
			lacksIndex := strings.Count(path, "[") > strings.Count(n.path, "[")
			if lacksIndex && withoutIndices(path) == withoutIndices(n.path) {
				return path
			}
		}
	}
	return ""
}

// DidYouMeanField is DidYouMean for a name that may be in a setting or in an expression. prefix is what the spec has to
// write before each known name, such as "$header.".
func (s *Source) DidYouMeanField(prefix, name string, known []string) string {
	near := spec.Suggest(name, known)
	if near == "" || s.InExpression(prefix+near) == prefix+near {
		return DidYouMean(name, known)
	}
	return fmt.Sprintf(" (did you mean %s, which is %s in an expression?)", near, s.InExpression(prefix+near))
}
