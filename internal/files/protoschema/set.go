package protoschema

import (
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/descriptorpb"
)

// This file reads descriptor sets, as protoc --descriptor_set_out and buf build write them.

// set is a descriptor set.
type set struct {
	roots []string          // the names of the files that no other imports
	texts map[string]string // of all files by name, in base64
}

// parseSet reads a descriptor set. ok is false for anything else, such as a .proto.
func parseSet(data []byte) (s set, ok bool) {
	var parsed descriptorpb.FileDescriptorSet
	if proto.Unmarshal(data, &parsed) != nil || len(parsed.File) == 0 {
		return s, false
	}
	s.texts = map[string]string{}
	imported := map[string]bool{}
	for _, file := range parsed.File {
		raw, err := proto.MarshalOptions{Deterministic: true}.Marshal(file)
		if err != nil || file.GetName() == "" {
			return s, false
		}
		s.roots, s.texts[file.GetName()] = append(s.roots, file.GetName()), base64.StdEncoding.EncodeToString(raw)
		for _, name := range file.Dependency {
			imported[name] = true
		}
	}
	s.roots = slices.DeleteFunc(s.roots, func(name string) bool { return imported[name] })
	return s, len(s.roots) > 0
}

// IsSet reports whether the content of a file is a descriptor set.
func IsSet(content []byte) bool {
	_, ok := parseSet(content)
	return ok
}

// CompileFile is Compile for the content of a file: a .proto, or a descriptor set, which has its own imports.
func CompileFile(content []byte, find func(name string) (string, error)) (*File, error) {
	s, ok := parseSet(content)
	if !ok {
		return Compile(string(content), find)
	}
	var text strings.Builder
	for _, name := range s.roots {
		fmt.Fprintf(&text, "import %q; ", name)
	}
	f, err := Compile(text.String(), func(name string) (string, error) {
		if text, ok := s.texts[name]; ok {
			return text, nil
		}
		return "", errors.New("the file is not in the descriptor set. Run protoc with --include_imports")
	})
	if errs, ok := errors.AsType[Errors](err); ok {
		return nil, Errors{{File: Main, Msg: errs[0].Msg}} // a set has no lines
	} else if err != nil {
		return nil, err
	}
	f.own = nil
	for i := range f.FileDescriptor.Imports().Len() {
		f.own = append(f.own, f.FileDescriptor.Imports().Get(i).FileDescriptor)
	}
	return f, nil
}
