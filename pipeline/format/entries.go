package format

import (
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file has what formats share to read all entries of an object as one group value (stream.Entries).
// A decoder begins a Nest, adds the Cursor.Key of each member or the End of an inner Nest, and puts the
// End of the outermost one into the column.

// Nest collects the members of an object or an array that becomes a group value.
type Nest struct {
	object stream.Object
	array  []byte // nil: it is an object
	arena  int    // its length before the first member
}

// Nest begins an object or an array within depth others.
func (t *Cursor) Nest(depth int, array bool) (*Nest, error) {
	if depth == stream.MaxEntryDepth {
		return nil, stream.ErrEntryDepth
	}
	if depth == len(t.Out.nests) {
		t.Out.nests = append(t.Out.nests, &Nest{})
	}
	n := t.Out.nests[depth]
	n.object.Reset()
	if n.array, n.arena = nil, len(t.Out.Arena); array {
		n.array = stream.AppendKeyArray(nil)
	}
	return n, nil
}

// Add adds a member, and frees what the arena holds of it.
func (n *Nest) Add(t *Cursor, name, key []byte) {
	if n.array != nil {
		n.array = stream.AppendElementText(n.array, key)
	} else {
		n.object.Add(name, key)
	}
	t.Out.Arena = t.Out.Arena[:n.arena]
}

// End returns the group value, unless reading its members has failed. That of an object is in the arena.
func (n *Nest) End(t *Cursor, err error) ([]byte, error) {
	switch {
	case err != nil:
		return nil, err
	case n.array != nil:
		return n.array, nil
	}
	t.Out.Arena, err = n.object.AppendKey(t.Out.Arena)
	return t.Out.Arena[n.arena:len(t.Out.Arena):len(t.Out.Arena)], err
}

// hasEntries reports whether n is a map or a record, and all that is in it can be grouped by.
func (n *Type) hasEntries() bool {
	return n.Class() == ClassOther && (n.Kind == KindMap || n.Kind == KindRecord) && n.groupable(map[*Type]bool{})
}

func (n *Type) groupable(seen map[*Type]bool) bool {
	if seen[n] || n.Class() != ClassOther {
		return true
	}
	seen[n] = true
	return n.Kind != KindBytes && n.Kind != KindFixed && !slices.ContainsFunc(n.Inner(), func(m *Type) bool { return !m.groupable(seen) })
}

// Inner returns the types of a union's branches, a record's fields, or the items of an array or a map.
func (n *Type) Inner() []*Type {
	types := slices.Clone(n.Branches)
	for _, f := range n.Fields {
		types = append(types, f.Type)
	}
	if n.Item != nil {
		types = append(types, n.Item)
	}
	return types
}

// entryTypes returns the types of the entries of maps and records, each once. A sink has an entry that is
// an object or an array as a string.
func entryTypes(found []Member) (types []stream.KeyType) {
	for _, f := range found {
		if f.Type.Unchecked {
			return keyTypes(found) // all of them
		}
		for _, object := range f.Type.members() {
			for _, entry := range object.Inner() {
				for _, m := range entry.members() {
					if m.Class() == ClassOther {
						types = append(types, stream.KeyText)
					} else if m.Class() != ClassNull {
						types = append(types, Classes[m.Class()].key)
					}
				}
			}
		}
	}
	slices.Sort(types)
	return slices.Compact(types)
}
