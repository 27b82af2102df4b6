package planner

import (
	"strings"

	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
)

// This file has what is special about the names of headers, such as $header.device. No schema lists them.

// Headers are the names of the headers that the spec reads in the source's records.
func (s *Source) Headers() []string {
	names := map[string]string{}
	for _, c := range s.columns {
		if name, ok := strings.CutPrefix(c.Path, stream.InHeader); ok {
			names[name] = name
		}
	}
	return sortedKeys(names)
}

// namesHeader reports whether a path is that of one header.
func namesHeader(path string) bool {
	return stream.IsHeader(path) && path != stream.InHeader && !strings.ContainsAny(path, "*[]")
}

// headerAdvice completes the error of an expression that uses a header as a number. A dash in its name
// is read as a minus.
func headerAdvice(msg string) string {
	switch {
	case !strings.Contains(msg, stream.InHeader) || !strings.Contains(msg, " is a string"):
	case strings.HasPrefix(msg, "- takes"):
		return `. If the name of the header contains a dash, write it like $header["device-id"]`
	case strings.Contains(msg, " a number") && !strings.Contains(msg, "number(s)"):
		return ". Use `number(s)` to convert a header to a number"
	}
	return ""
}
