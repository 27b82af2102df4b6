package planner

import (
	"fmt"
	"hash/fnv"
	"io"
	"strings"

	"github.com/aggrun/aggrun/internal/stabletext"
	"github.com/aggrun/aggrun/pipeline/core/expression"
	"github.com/aggrun/aggrun/pipeline/core/shape"
)

// This file identifies state by what it is, and not by how the spec writes it: a name stands for the field that
// it reads, or for the expression that derives it. All that is hashed here is stored, so it must stay as it is.

// digest hashes strings, numbers and lists of them.
func digest(parts ...any) uint64 {
	h := fnv.New64a()
	writeParts(h, parts...)
	return h.Sum64()
}

func writeParts(to io.Writer, parts ...any) {
	for _, part := range parts {
		switch part.(type) {
		case string, []string:
			stabletext.Fprintf(to, "%q\n", part)
		default:
			fmt.Fprintln(to, part)
		}
	}
}

// digestInside identifies the values of a name inside the source, as where and derive have it.
func (s *Source) digestInside(name string) uint64 {
	if d, ok := s.find(name); ok {
		return d.digest
	}
	return s.digestOfField(name)
}

// digestOutside identifies the values of a name outside the source, as aggregates and groups have it.
func (s *Source) digestOutside(name string) uint64 {
	if d, ok := s.find(name); ok {
		return d.digest
	}
	return s.digestOfField(s.path(name))
}

func (s *Source) digestOfField(path string) uint64 {
	if strings.HasPrefix(path, metaKey) {
		return digest("field", path, string(s.Spec.Key))
	}
	return digest("field", path)
}

// typeNames are the types in which arguments are read, as they are hashed.
var typeNames = map[expression.Type]string{
	expression.Number: "number", expression.Boolean: "boolean", expression.Text: "string", expression.Value: "value",
}

// meaningOf identifies the input of a call's argument, or of its two arguments.
func (s *Source) meaningOf(c *expression.Call, in input) shape.Meaning {
	values := c.Arg.Digest(s.digestOutside)
	if c.Y != nil {
		values = digest("pair", values, c.Y.Arg.Digest(s.digestOutside))
	}
	if in.maxRate > 0 {
		values = digest("max_rate", values, in.maxRate)
	}
	if in.modulus > 0 {
		values = digest("modulus", values, in.modulus)
	}
	if in.Limit > 0 {
		values = digest("limit", values, in.Limit)
	}
	if in.as == expression.Number && !in.Spread {
		return meaningOfNumber(values)
	}
	return shape.Meaning(digest(values, typeNames[in.as], in.Text, in.Mixed, in.Spread, in.beside > 0))
}

// meaningOfNumber identifies an input that has one number of each row.
func meaningOfNumber(values uint64) shape.Meaning { return shape.Meaning(digest(values, "number")) }

// meaningOfField identifies the values of which a field's operations are computed. In plain JSON these are not
// those of an expression, unless the field is listed (Layout.column).
func (s *Source) meaningOfField(path string) shape.Meaning {
	if !s.sharesColumn(path) {
		return shape.Meaning(digest("only numbers", path))
	}
	return meaningOfNumber(s.digestOfField(path))
}

// noValues is the meaning of an input that another source feeds, or that holds rests.
var noValues = shape.Meaning(digest("no values"))
