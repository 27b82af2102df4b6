package protoschema_test

import (
	"encoding/base64"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/types/descriptorpb"

	"github.com/aggrun/aggrun/internal/files/protoschema"
)

const proto3 = `syntax = "proto3"; package p; `

func compile(t *testing.T, text string, imports map[string]string) *protoschema.File {
	t.Helper()
	f, err := protoschema.Compile(text, protoschema.Among(imports))
	if err != nil {
		t.Fatal(err)
	}
	return f
}

// asGenerated returns the descriptor of a file as generated code has it: without JSON names.
func asGenerated(f *protoschema.File) *descriptorpb.FileDescriptorProto {
	d := protodesc.ToFileDescriptorProto(f.FileDescriptor)
	d.Name, d.SourceCodeInfo = proto.String("a.proto"), nil
	for _, m := range d.MessageType {
		for _, field := range m.Field {
			field.JsonName = nil
		}
	}
	return d
}

func inBase64(f *protoschema.File) string {
	raw, _ := proto.Marshal(asGenerated(f))
	return base64.StdEncoding.EncodeToString(raw)
}

func TestFormsOfSchemas(t *testing.T) {
	imports := map[string]string{
		"b.proto":      proto3 + `import public "c.proto";`,
		"c.proto":      inBase64(compile(t, proto3+`message C { double x = 1; double y = 2; }`, nil)),
		"hop.proto":    proto3 + `import public "own.proto";`,
		"own.proto":    proto3 + `message A {}`,
		"unused.proto": "not read",
	}
	for name, text := range map[string]string{
		"imports of imports": proto3 + `import "b.proto"; message A { C c = 1; map<string, C> m = 2; optional int32 i = 3; }`,
		"proto2":             `package p; message A { required int32 a = 1 [default = 3]; optional group G = 2 { optional int32 b = 1; } extensions 9 to 10; } extend A { optional int32 e = 9; }`,
		"an edition":         `edition = "2023"; package p; message A { int32 a = 1 [features.field_presence = IMPLICIT]; int32 b = 2; }`,
		"custom options":     proto3 + `import "confluent/meta.proto"; message A { int32 a = 1 [(confluent.field_meta) = {params: [{key: "a", value: "b"}]}, deprecated = true, (other) = 1]; }`,
		"declared entries":   proto3 + `message A { repeated .p.A.MEntry m = 1; message MEntry { option map_entry = true; string key = 1; double value = 2; } }`,
		"a variant":          proto3 + `import "confluent/type/variant.proto"; message A { confluent.type.Variant v = 1; }`,
		"only an import":     proto3 + `import public "hop.proto";`,
		"edition 2024": `edition = "2024"; package p; import option "options.proto"; option features.enforce_naming_style = STYLE_LEGACY;
			option features.(pb.java).large_enum = true; export message A { local enum E { X = 0; } E export = 1; }`,
		"a decimal": proto3 + `import "confluent/types/decimal.proto"; message A { confluent.type.Decimal d = 1; }`,
	} {
		t.Run(name, func(t *testing.T) {
			f := compile(t, text, imports)
			for _, f := range []*protoschema.File{f, compile(t, inBase64(f), imports)} {
				if got := protoschema.Names(f.Top()); !slices.Equal(got, []string{"p.A"}) || f.Imports["unused.proto"] != "" {
					t.Errorf("messages %v, imports %v", got, f.Imports)
				}
				if m := f.Top()[0].Fields().ByName("m"); m != nil && !m.IsMap() {
					t.Error("m is no map")
				}
			}
		})
	}
}

func TestCommonTypes(t *testing.T) {
	text := proto3
	for name := range strings.FieldsSeq("calendar_period color date datetime dayofweek decimal expr fraction interval latlng localized_text money month phone_number postal_address quaternion timeofday") {
		text += `import "google/type/` + name + `.proto"; `
	}
	f := compile(t, text, nil)
	if money, err := f.Message("Money"); err != nil || money.Fields().ByName("nanos").Number() != 3 || len(f.Imports) > 0 {
		t.Errorf("Money is %v (%v), imports are %v", money, err, f.Imports)
	}
}

func TestErrors(t *testing.T) {
	imports := map[string]string{"bad.proto": "\nmessage {", "circle.proto": `import "circle.proto";`}
	for text, want := range map[string]string{
		proto3 + "\nmessage A { dubble a = 1; }":          "line 2 of the schema: field p.A.a: unknown type dubble",
		proto3 + "\nimport \"none.proto\";":               `line 2 of the schema: import "none.proto": the schema has no reference of that name`,
		proto3 + `import "bad.proto";`:                    "line 2 of bad.proto: syntax error",
		proto3 + `import "circle.proto";`:                 "cycle found in imports",
		`edition = "2077";`:                               `"2077" not recognized`,
		"//" + strings.Repeat("x", protoschema.MaxSize+1): "larger than 4 MiB",
	} {
		if _, err := protoschema.Compile(text, protoschema.Among(imports)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.60s: got %v, want %s", text, err, want)
		}
	}
}

func TestMessageIndexes(t *testing.T) {
	text := compile(t, proto3+`message A {} message B { map<string, int32> m = 1; message C {} message D {} }`, nil)
	descriptor := compile(t, inBase64(text), nil)
	for _, c := range []struct {
		file    *protoschema.File
		indexes []int
		want    string
	}{
		{text, []int{0}, "p.A"}, {text, []int{1}, "p.B"}, {text, []int{2}, ""}, {text, []int{0, 0}, ""},
		{text, []int{1, 0}, "p.B.C"}, {text, []int{1, 1}, "p.B.D"}, {text, []int{1, 2}, "p.B.D"}, {text, []int{1, 3}, ""},
		{descriptor, []int{1, 0}, "p.B.C"}, {descriptor, []int{1, 1}, "p.B.C"}, {descriptor, []int{1, 2}, "p.B.D"},
	} {
		got := ""
		if m, err := c.file.At(c.indexes); err == nil {
			got = string(m.FullName())
		}
		if got != c.want {
			t.Errorf("%v of %.10s: got %q, want %q", c.indexes, c.file.Text, got, c.want)
		}
	}
}

func TestDescriptorSet(t *testing.T) {
	a, b := asGenerated(compile(t, proto3+`message A {}`, nil)), asGenerated(compile(t, proto3+`message B {}`, nil))
	b.Name = proto.String("b.proto")
	raw, _ := proto.Marshal(&descriptorpb.FileDescriptorSet{File: []*descriptorpb.FileDescriptorProto{a, b}})
	f, err := protoschema.CompileFile(raw, nil)
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]string{
		"A": "p.A", ".p.B": "p.B", "": "is missing, and the schema declares several messages; expected p.A or p.B", "C": `found "C", but expected p.A or p.B`,
	} {
		if m, err := f.Message(name); err != nil && err.Error() != want || err == nil && string(m.FullName()) != want {
			t.Errorf("%q: got %v, %v, want %s", name, m, err, want)
		}
	}
	if protoschema.IsSet([]byte("\n\n" + proto3)) {
		t.Error("a text is taken for a set")
	}
}

func TestDescriptorOfEdition2024(t *testing.T) {
	d := asGenerated(compile(t, `edition = "2023"; package p; message A { int32 a = 1; }`, nil))
	d.Edition, d.OptionDependency = descriptorpb.Edition_EDITION_2024.Enum(), []string{"options.proto"}
	d.Options = &descriptorpb.FileOptions{Features: &descriptorpb.FeatureSet{EnforceNamingStyle: descriptorpb.FeatureSet_STYLE_LEGACY.Enum()}}
	d.MessageType[0].Visibility = descriptorpb.SymbolVisibility_VISIBILITY_EXPORT.Enum()
	raw, _ := proto.Marshal(d)
	if m, err := compile(t, base64.StdEncoding.EncodeToString(raw), nil).At([]int{0}); err != nil || !m.Fields().Get(0).HasPresence() {
		t.Errorf("got %v, %v", m, err)
	}
}
