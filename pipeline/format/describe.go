package format

import (
	"fmt"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// FieldInfo describes one field of a schema, which may be nested or an element of
// an array.
type FieldInfo struct {
	stream.Field                  // Name is Path; an element has the description of its array
	Type         string           // for messages: double, or [null, string]
	Forms        Forms            // in which it can be read
	KeyTypes     []stream.KeyType // of its group values, each once; of its entries if Forms has Entries
}

// Field describes the field at a path such as a.b or wave[3].x. ok is false if s
// has no such field, so that it is missing in all records. The error says that path
// is malformed, or that it leads into a type without such members, such as a number
// or a map.
//
// If the path leads through a union of several records with that field, Field
// describes the first one and returns the forms that all of them take.
func (s *Schema) Field(path string) (info FieldInfo, ok bool, err error) {
	at, err := s.locate(path)
	if err != nil {
		return FieldInfo{}, false, err
	}
	found, err := s.find(at)
	if err != nil || len(found) == 0 {
		return FieldInfo{}, false, err
	}
	return describe(path, found), true, nil
}

// Number returns the field at a path if it can be read as a number.
func (s *Schema) Number(path string) (stream.Field, bool) {
	info, ok, err := s.Field(path)
	return info.Field, ok && err == nil && info.Forms.Has(stream.Number)
}

// AreTimes reports whether the schema has some of the fields, and all of those are dates or timestamps.
// Expressions read them in seconds.
func (s *Schema) AreTimes(paths []string) (are bool) {
	for _, path := range paths {
		at, _ := s.locate(path)
		found, _ := s.find(at)
		for _, f := range found {
			if are = !slices.ContainsFunc(f.Type.members(), func(m *Type) bool { return m.Class() != ClassInstant }); !are {
				return false
			}
		}
	}
	return are
}

func describe(path string, found []Member) FieldInfo {
	first := found[0]
	info := FieldInfo{Forms: ^Forms(0), Field: stream.Field{
		Path: path, Name: path, Doc: first.Doc, Units: first.Units, Description: first.Description,
	}}
	var types []string
	for _, f := range found {
		if text := f.Type.String(); !slices.Contains(types, text) {
			types = append(types, text)
		}
		info.Forms &= f.Type.forms()
	}
	info.Type = strings.Join(types, " or ")
	if info.Forms.Has(stream.Key) {
		info.KeyTypes = keyTypes(found)
	} else if !slices.ContainsFunc(found, func(f Member) bool { return !f.Type.reads(stream.Column{Form: stream.Entries}) }) {
		info.Forms, info.KeyTypes = entriesForm, entryTypes(found)
	} else if isUnchecked(found) { // a record can have a value to group by, whatever the schema says
		info.KeyTypes = keyTypes(found)
	}
	return info
}

func isUnchecked(found []Member) bool {
	return slices.ContainsFunc(found, func(f Member) bool { return f.Type.Unchecked })
}

func keyTypes(found []Member) (types []stream.KeyType) {
	if isUnchecked(found) {
		return []stream.KeyType{stream.KeyInteger, stream.KeyNumber, stream.KeyBoolean, stream.KeyText}
	}
	for _, f := range found {
		for _, m := range f.Type.members() {
			if k := Classes[m.Class()].key; !slices.Contains(types, k) {
				types = append(types, k)
			}
		}
	}
	return types
}

// find follows a path. If the path leads through a union of records, it can end at
// several types. Each is returned once.
func (s *Schema) find(w location) ([]Member, error) {
	from := s.top
	if w.outer {
		from = s.root
	}
	return from.follow(w.steps)
}

func (n *Type) follow(steps []Step) ([]Member, error) {
	at := []Member{{Type: n}}
	for i, st := range steps {
		var next []Member
		for _, f := range at {
			inner, err := f.enter(steps[:i], st)
			if err != nil {
				return nil, err
			}
			next = append(next, inner...)
		}
		at = distinct(next)
	}
	return at, nil
}

// enter takes one more step from f, to which the path before leads. The result is
// empty if no record of f has the field.
func (f Member) enter(before []Step, to Step) (inner []Member, err error) {
	kind := KindRecord
	if to.Name == "" {
		kind = KindArray
	}
	members := f.Type.members()
	for _, n := range members {
		switch {
		case n.Kind == KindMap && kind == KindRecord:
			f.Type = n.Item
			inner = append(inner, f)
		case n.Kind != kind:
			return nil, wrongStep(before, to, f.Type, kind)
		case kind == KindArray:
			f.Type = n.Item
			inner = append(inner, f)
		default:
			inner = append(inner, n.named(to.Name)...)
		}
	}
	if len(members) == 0 {
		return nil, wrongStep(before, to, f.Type, kind)
	}
	return inner, nil
}

// named returns the field of that name of a record, or none.
func (n *Type) named(name string) []Member {
	for i := range n.Fields { // slices.IndexFunc would copy each field, which is slow with thousands of them.
		if n.Fields[i].Name == name {
			return n.Fields[i : i+1]
		}
	}
	return nil
}

func wrongStep(before []Step, to Step, typ *Type, want Kind) error {
	article := "a "
	if want == KindArray {
		article = "an "
	}
	path := writePath(before)
	if path == "" {
		path = "the schema"
	}
	return fmt.Errorf("field %s: %s is of type %s, not %s%s", writePath(append(slices.Clone(before), to)), path, typ, article, KindNames[want])
}

func distinct(fields []Member) (kept []Member) {
	for _, f := range fields {
		if !slices.ContainsFunc(kept, func(k Member) bool { return k.Type == f.Type }) {
			kept = append(kept, f)
		}
	}
	return kept
}

// All describes the fields at the top of the schema, in its order.
func (s *Schema) All() (fields []FieldInfo) {
	for _, f := range s.root.Fields {
		fields = append(fields, describe(f.Name, []Member{f}))
	}
	return fields
}

// IsConnectTime reports whether the field at a path is a time by its connect.name alone. To other
// readers of Avro it is a plain number.
func (s *Schema) IsConnectTime(path string) bool {
	at, err := s.locate(path)
	if err != nil {
		return false
	}
	found, _ := s.find(at) // after an error there are none
	return slices.ContainsFunc(found, func(f Member) bool {
		return slices.ContainsFunc(f.Type.members(), func(m *Type) bool { return m.ByName })
	})
}

// IsBytes reports whether the schema is one value of bytes without a meaning, which no column takes.
func (s *Schema) IsBytes() bool {
	m := s.root.members()
	return len(m) == 1 && m[0].Class() == ClassOther && (m[0].Kind == KindBytes || m[0].Kind == KindFixed)
}
