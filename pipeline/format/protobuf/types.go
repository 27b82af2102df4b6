package protobuf

import (
	"cmp"
	"fmt"
	"strings"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/aggrun/aggrun/pipeline/format"
)

// This file maps descriptors to types. The Of of a record is its message. That of a member, and of any
// other type, is its field.

type (
	messageType = protoreflect.MessageDescriptor
	fieldType   = protoreflect.FieldDescriptor
)

// kinds has the kind that each of Protobuf's becomes, and its wire type.
var kinds = [...]struct {
	kind format.Kind
	wire protowire.Type
}{
	protoreflect.BoolKind:     {format.KindBoolean, protowire.VarintType},
	protoreflect.EnumKind:     {format.KindEnum, protowire.VarintType},
	protoreflect.Int32Kind:    {format.KindInt, protowire.VarintType},
	protoreflect.Sint32Kind:   {format.KindInt, protowire.VarintType},
	protoreflect.Uint32Kind:   {format.KindLong, protowire.VarintType},
	protoreflect.Int64Kind:    {format.KindLong, protowire.VarintType},
	protoreflect.Sint64Kind:   {format.KindLong, protowire.VarintType},
	protoreflect.Uint64Kind:   {format.KindLong, protowire.VarintType},
	protoreflect.Sfixed32Kind: {format.KindInt, protowire.Fixed32Type},
	protoreflect.Fixed32Kind:  {format.KindLong, protowire.Fixed32Type},
	protoreflect.FloatKind:    {format.KindFloat, protowire.Fixed32Type},
	protoreflect.Sfixed64Kind: {format.KindLong, protowire.Fixed64Type},
	protoreflect.Fixed64Kind:  {format.KindLong, protowire.Fixed64Type},
	protoreflect.DoubleKind:   {format.KindDouble, protowire.Fixed64Type},
	protoreflect.StringKind:   {format.KindString, protowire.BytesType},
	protoreflect.BytesKind:    {format.KindBytes, protowire.BytesType},
	protoreflect.MessageKind:  {format.KindRecord, protowire.BytesType},
	protoreflect.GroupKind:    {format.KindRecord, protowire.StartGroupType},
}

func wireOf(f fieldType) protowire.Type { return kinds[f.Kind()].wire }

// typer makes types. Each message becomes one, so a recursive message is a cycle.
type typer struct {
	records map[protoreflect.FullName]*format.Type
	fields  int
}

func typeOf(m messageType) (*format.Type, error) {
	t := typer{records: map[protoreflect.FullName]*format.Type{}}
	root := t.record(m)
	if t.fields > format.MaxFields {
		return nil, fmt.Errorf("message %s has more than %d fields", m.FullName(), format.MaxFields)
	}
	return root, nil
}

func (t *typer) record(m messageType) *format.Type {
	if done := t.records[m.FullName()]; done != nil {
		return done
	}
	r := &format.Type{Kind: format.KindRecord, Name: string(m.FullName()), Of: m}
	t.records[m.FullName()] = r
	for i := 0; i < m.Fields().Len() && t.fields <= format.MaxFields; i++ {
		f := m.Fields().Get(i)
		t.fields++
		r.Fields = append(r.Fields, format.Member{Name: string(f.Name()), Doc: comment(f), Type: t.field(f), Of: f})
	}
	return r
}

func (t *typer) field(f fieldType) *format.Type {
	switch {
	case f.IsMap():
		return &format.Type{Kind: format.KindMap, Item: t.value(f.MapValue()), Of: f}
	case f.IsList():
		return &format.Type{Kind: format.KindArray, Item: t.value(f), Of: f}
	}
	return t.value(f)
}

// value returns the type of one value of a field.
func (t *typer) value(f fieldType) *format.Type {
	if known, ok := knownOf(f); ok {
		return &format.Type{Kind: known.kind, Logical: known.logical, Of: f}
	}
	plain := unwrapped(f)
	if plain.Message() != nil {
		return t.record(plain.Message())
	}
	kind := plain.Kind()
	v := &format.Type{Kind: kinds[kind].kind, Of: f}
	if enum := plain.Enum(); enum != nil {
		v.Name = string(enum.FullName())
		for i := range enum.Values().Len() {
			v.Symbols = append(v.Symbols, string(enum.Values().Get(i).Name()))
		}
	}
	return v
}

// unwrapped returns the only field of a wrapper, such as DoubleValue, or else f.
func unwrapped(f fieldType) fieldType {
	if m := f.Message(); m != nil && m.ParentFile().Path() == "google/protobuf/wrappers.proto" {
		return m.Fields().Get(0)
	}
	return f
}

// comment returns the comment before a field or after it, in one line.
func comment(f fieldType) string {
	at := f.ParentFile().SourceLocations().ByDescriptor(f)
	return strings.Join(strings.Fields(cmp.Or(at.LeadingComments, at.TrailingComments)), " ")
}
