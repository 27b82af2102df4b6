package avro

import (
	"fmt"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/pipeline/format"
)

// Differences are the reasons why one schema cannot read what another wrote.
type Differences []string

// Error lists all of them, in the order of the reader's fields.
func (d Differences) Error() string { return strings.Join(d, "; ") }

// Compatible reports whether reader can read what writer wrote, by the resolution
// rules of Avro 1.12. Registries call this BACKWARD if reader is the newer schema.
// The error is Differences, each of which names the field and both types.
func Compatible(reader, writer *format.Schema) error {
	c := comparison{seen: map[pair]bool{}, unfit: map[pair]bool{}}
	c.compare("", reader.Root(), writer.Root())
	if len(c.differences) == 0 {
		return nil
	}
	return c.differences
}

// comparison treats a named type in a pair that it has met before as compatible. Either the pair
// was compared already, or its comparison is still under way: a recursive schema
// has led back to it.
type comparison struct {
	differences Differences
	seen        map[pair]bool
	trail       []pair        // of seen, in order
	unfit       map[pair]bool // pairs that failed in fits. A try assumes that every pair under way is compatible, so a failure is final
}

type pair struct{ reader, writer *format.Type }

func (c *comparison) add(path, format string, args ...any) {
	if path == "" {
		path = "the schema"
	} else {
		path = "field " + path
	}
	c.differences = append(c.differences, path+": "+fmt.Sprintf(format, args...))
}

// fits is compare for a try whose reasons do not matter. A failed try leaves no
// differences and no seen pairs.
func (c *comparison) fits(reader, writer *format.Type) bool {
	p := pair{reader, writer}
	if c.unfit[p] {
		return false
	}
	found, met := len(c.differences), len(c.trail)
	c.compare("", reader, writer)
	if len(c.differences) == found {
		return true
	}
	c.unfit[p] = true
	for _, p := range c.trail[met:] {
		delete(c.seen, p)
	}
	c.differences, c.trail = c.differences[:found], c.trail[:met]
	return false
}

func (c *comparison) compare(path string, reader, writer *format.Type) {
	p := pair{reader, writer}
	if c.seen[p] && reader.Name != "" { // Only named types can be recursive, and several fields may share any other.
		return
	}
	c.seen[p] = true
	c.trail = append(c.trail, p)
	switch {
	case writer.Kind == format.KindUnion:
		for _, b := range writer.Branches {
			c.compare(path, reader, b)
		}
	case reader.Kind == format.KindUnion:
		if !slices.ContainsFunc(reader.Branches, func(b *format.Type) bool { return c.fits(b, writer) }) {
			c.add(path, "a reader of %s cannot read %s", reader, writer)
		}
	case reader.Kind != writer.Kind:
		if !slices.Contains(promotions[writer.Kind], reader.Kind) {
			c.add(path, "a reader of %s cannot read %s", reader, writer)
		}
	case reader.Name != "" && !named(reader, writer):
		c.add(path, "a reader of %s cannot read %s, because their names differ", reader, writer)
	default:
		c.compareMembers(path, reader, writer)
	}
}

// promotions lists, for each kind that was written, the other kinds as which a
// reader may read it.
var promotions = map[format.Kind][]format.Kind{
	format.KindInt:    {format.KindLong, format.KindFloat, format.KindDouble},
	format.KindLong:   {format.KindFloat, format.KindDouble},
	format.KindFloat:  {format.KindDouble},
	format.KindString: {format.KindBytes},
	format.KindBytes:  {format.KindString},
}

// named reports whether the names of two types match. Namespaces are ignored, and
// an alias of the reader's type counts as its name.
func named(reader, writer *format.Type) bool {
	return unqualified(reader.Name) == unqualified(writer.Name) || slices.Contains(reader.Aliases, writer.Name)
}

func unqualified(name string) string { return name[strings.LastIndexByte(name, '.')+1:] }

func (c *comparison) compareMembers(path string, reader, writer *format.Type) {
	switch reader.Kind {
	case format.KindArray, format.KindMap:
		c.compare(path+"[]", reader.Item, writer.Item)
	case format.KindFixed:
		if reader.Size != writer.Size {
			c.add(path, "a reader of %s cannot read %s", reader, writer)
		}
	case format.KindEnum:
		for _, symbol := range writer.Symbols {
			if !reader.Fallback && !slices.Contains(reader.Symbols, symbol) {
				c.add(path, "the reader's %s has no symbol %s", reader, symbol)
			}
		}
	case format.KindRecord:
		for _, f := range reader.Fields {
			c.compareField(path, f, writer)
		}
	}
}

func (c *comparison) compareField(path string, f format.Member, writer *format.Type) {
	full := f.Name
	if path != "" {
		full = path + "." + f.Name
	}
	for _, w := range writer.Fields {
		if w.Name == f.Name || slices.Contains(f.Aliases, w.Name) {
			c.compare(full, f.Type, w.Type)
			return
		}
	}
	if f.Default == "" {
		c.add(full, "the writer has no such field, and the reader has no default for it (%s)", f.Type)
	}
}
