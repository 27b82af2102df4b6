package protoschema

import (
	"encoding/base64"
	"slices"
	"strings"

	"github.com/bufbuild/protocompile"
	"github.com/bufbuild/protocompile/parser"
	"github.com/bufbuild/protocompile/reporter"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"
)

// This file parses one file, in either form, and adjusts what registries hold to what the compiler takes.

func parse(name, text string, report reporter.Reporter) (protocompile.SearchResult, error) {
	if file, ok := descriptorIn(text); ok {
		file.Name, file.SourceCodeInfo = &name, usableLocations(file)
		walk(file.ProtoReflect(), nameInJSON)
		walk(file.ProtoReflect(), drop2024)
		return protocompile.SearchResult{Proto: file}, nil
	}
	errs := reporter.NewHandler(report)
	tree, err := parser.Parse(name, strings.NewReader(textOf2023(text)), errs)
	if err != nil {
		return protocompile.SearchResult{}, err
	}
	declaresEntries := strings.Contains(text, "map_entry")
	parsed, err := parser.ResultFromAST(tree, !declaresEntries, errs)
	if err != nil {
		return protocompile.SearchResult{}, err
	}
	file := parsed.FileDescriptorProto()
	walk(file.ProtoReflect(), dropCustomOptions)
	if declaresEntries { // the compiler takes them only from a descriptor
		walk(file.ProtoReflect(), markEntry)
		return protocompile.SearchResult{Proto: file}, nil
	}
	return protocompile.SearchResult{ParseResult: parsed}, nil
}

// descriptorIn reads a descriptor in base64. No .proto with a declaration is valid base64.
func descriptorIn(text string) (*descriptorpb.FileDescriptorProto, bool) {
	raw, err := base64.StdEncoding.DecodeString(strings.TrimSpace(text))
	file := &descriptorpb.FileDescriptorProto{}
	return file, err == nil && len(raw) > 0 && proto.Unmarshal(raw, file) == nil
}

// usableLocations keeps the locations that have the span which the compiler expects of them.
func usableLocations(file *descriptorpb.FileDescriptorProto) *descriptorpb.SourceCodeInfo {
	return &descriptorpb.SourceCodeInfo{Location: slices.DeleteFunc(file.GetSourceCodeInfo().GetLocation(),
		func(l *descriptorpb.SourceCodeInfo_Location) bool { return len(l.Span) < 3 })}
}

// walk calls visit with m and each message in it.
func walk(m protoreflect.Message, visit func(protoreflect.Message)) {
	visit(m)
	m.Range(func(f protoreflect.FieldDescriptor, v protoreflect.Value) bool {
		switch {
		case f.Message() == nil || f.IsMap():
		case f.IsList():
			for i := range v.List().Len() {
				walk(v.List().Get(i).Message(), visit)
			}
		default:
			walk(v.Message(), visit)
		}
		return true
	})
}

// nameInJSON gives a field the JSON name that generated code leaves out of its descriptors. The compiler
// takes the missing ones for equal.
func nameInJSON(m protoreflect.Message) {
	if f, ok := m.Interface().(*descriptorpb.FieldDescriptorProto); ok && f.Extendee == nil {
		f.JsonName = f.Name
	}
}

func dropCustomOptions(m protoreflect.Message) {
	f := m.Descriptor().Fields().ByName("uninterpreted_option")
	if f == nil || !m.Has(f) {
		return
	}
	list, kept := m.Mutable(f).List(), 0
	for i := range list.Len() {
		if o := list.Get(i); !slices.ContainsFunc(o.Message().Interface().(*descriptorpb.UninterpretedOption).GetName(), isUnread) {
			list.Set(kept, o)
			kept++
		}
	}
	list.Truncate(kept)
}

// isUnread reports whether a part of an option's name is a custom one, or a feature of the edition 2024.
func isUnread(part *descriptorpb.UninterpretedOption_NamePart) bool {
	return part.GetIsExtension() || part.GetNamePart() == "enforce_naming_style" || part.GetNamePart() == "default_symbol_visibility"
}

// markEntry interprets the option map_entry. Confluent's registry writes it where it makes a text of a
// descriptor.
func markEntry(m protoreflect.Message) {
	options, ok := m.Interface().(*descriptorpb.MessageOptions)
	if !ok {
		return
	}
	options.UninterpretedOption = slices.DeleteFunc(options.UninterpretedOption, func(o *descriptorpb.UninterpretedOption) bool {
		if o.GetName()[0].GetNamePart() != "map_entry" {
			return false
		}
		options.MapEntry = proto.Bool(o.GetIdentifierValue() == "true")
		return true
	})
}
