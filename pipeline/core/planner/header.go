package planner

import (
	"strings"

	"github.com/aggrun/aggrun/pipeline/core/stream"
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
