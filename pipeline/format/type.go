package format

import (
	"fmt"
	"slices"
	"strings"
)

// Kind is a kind of type. They are Avro's, to which those of other formats can be mapped.
type Kind uint8

// The kinds.
const (
	KindNull Kind = iota
	KindBoolean
	KindInt
	KindLong
	KindFloat
	KindDouble
	KindBytes
	KindString
	KindEnum
	KindFixed
	KindArray
	KindMap
	KindUnion
	KindRecord
)

// KindNames are the names of the primitive kinds.
var KindNames = [...]string{
	"null", "boolean", "int", "long", "float", "double", "bytes", "string",
	"enum", "fixed", "array", "map", "union", "record",
}

// Type is one type of a schema. A named type is one node, however often it is
// referred to, so a recursive schema is a cycle of nodes.
type Type struct {
	Kind      Kind
	Logical   string   // only if Avro defines it for kind, or connect.name gives it; else ""
	Name      string   // full name of an enum, fixed or record
	Aliases   []string // full names
	Fields    []Member // of a record
	Branches  []*Type  // of a union
	Item      *Type    // of an array or a map
	Size      int      // of a fixed, bytes
	Scale     int      // of a decimal
	Symbols   []string // of an enum
	ByName    bool     // connect.name has made it a time
	Fallback  bool     // the enum has a default symbol
	Unchecked bool     // records may have another type here than the schema says
	Of        any      // whatever its Encoding needs to know beside, such as a descriptor
}

// Member is a field of a record.
type Member struct {
	Name, Doc, Units, Description string
	Beside                        string // a logical type that stands beside the type, where Avro ignores it
	Aliases                       []string
	Type                          *Type
	Default                       string // its default in JSON; "": it has none
	Of                            any    // as in Type
}

// String describes the type for messages, with its members one level deep.
func (n *Type) String() string {
	switch n.Kind {
	case KindArray, KindMap:
		return KindNames[n.Kind] + " of " + n.Item.short()
	case KindUnion:
		names := make([]string, len(n.Branches))
		for i, b := range n.Branches {
			names[i] = b.short()
		}
		return "[" + strings.Join(names, ", ") + "]"
	}
	return n.short()
}

func (n *Type) short() string {
	switch {
	case n.Kind == KindFixed:
		return fmt.Sprintf("fixed %s of %d bytes", n.Name, n.Size)
	case n.Kind == KindRecord && n.Logical != "":
		return n.Logical + " " + n.Name
	case n.Name != "":
		return KindNames[n.Kind] + " " + n.Name
	case n.Logical != "":
		return KindNames[n.Kind] + " (" + n.Logical + ")"
	}
	return KindNames[n.Kind]
}

// holdsRecords reports whether n is a record, or a union of records that may be null.
func (n *Type) holdsRecords() bool {
	members := n.members()
	return len(members) > 0 && !slices.ContainsFunc(members, func(m *Type) bool { return !m.isStructure() })
}

// isStructure reports whether n is a record whose fields are values of their own. Globs do not enter
// a decimal: its scale is no measurement.
func (n *Type) isStructure() bool { return n.Kind == KindRecord && n.Logical == "" }
