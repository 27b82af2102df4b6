package protoschema

import (
	"regexp"
	"strings"

	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"
)

// This file reads the edition 2024 as 2023, the last that the compiler knows. Messages are written alike in
// both. What 2024 adds is about names, their visibility, and imports for options.

var (
	edition2024   = regexp.MustCompile(`(\bedition\s*=\s*["'])2024(["'])`)
	visibility    = regexp.MustCompile(`\b(?:export|local)(\s+(?:message|enum)\s+\w+\s*[{/])`)
	optionImports = regexp.MustCompile(`\bimport[ \t]+option[ \t]*("[^"\n]*"|'[^'\n]*')[ \t]*;`)
)

// textOf2023 keeps each line at its number.
func textOf2023(text string) string {
	if !strings.Contains(text, "2024") || !edition2024.MatchString(text) {
		return text
	}
	text = edition2024.ReplaceAllString(text, "${1}2023$2")
	return optionImports.ReplaceAllString(visibility.ReplaceAllString(text, "$1"), "")
}

// drop2024 does the same to a part of a descriptor.
func drop2024(m protoreflect.Message) {
	switch d := m.Interface().(type) {
	case *descriptorpb.FileDescriptorProto:
		if d.GetEdition() == descriptorpb.Edition_EDITION_2024 {
			d.Edition, d.OptionDependency = descriptorpb.Edition_EDITION_2023.Enum(), nil
		}
	case *descriptorpb.DescriptorProto:
		d.Visibility = nil
	case *descriptorpb.EnumDescriptorProto:
		d.Visibility = nil
	case *descriptorpb.FeatureSet:
		d.EnforceNamingStyle, d.DefaultSymbolVisibility = nil, nil
	}
}
