package spec

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// loadWithFiles loads a spec whose source has a format, in a folder with some files.
func loadWithFiles(t *testing.T, format string, files map[string]string) (*Spec, error) {
	t.Helper()
	t.Chdir(t.TempDir())
	files["a.yaml"] = "pipelines:\n  p:\n    window: 1s\n    operations: mean\n    source:\n      topics: t\n      format: " + format + "\n"
	for name, content := range files {
		if err := os.MkdirAll(filepath.Dir(name), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(name, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return Load([]string{"a.yaml"}, Options{})
}

func TestSchemaFileIsRead(t *testing.T) {
	s, err := loadWithFiles(t, "{type: protobuf, schema: proto/a.proto}", map[string]string{
		"proto/a.proto": "\ufeffsyntax = \"proto3\";\r\npackage p; import \"b.proto\"; message A { B b = 1; }",
		"proto/b.proto": "syntax = \"proto3\";\r\nmessage B {}",
	})
	if err != nil {
		t.Fatal(err)
	}
	f := s.Pipelines[0].Sources[0].Schema
	if f.Message != "p.A" || !strings.HasPrefix(string(f.Content), "syntax = \"proto3\";\npackage") || string(f.Imports["b.proto"]) != "syntax = \"proto3\";\nmessage B {}" {
		t.Errorf("got %q", *f)
	}
}

func TestSchemaFileErrors(t *testing.T) {
	const proto3, asProto = "syntax = \"proto3\";\n", "{type: protobuf, schema: s}"
	for _, c := range []struct{ format, content, at, says string }{
		{asProto, proto3 + "message A { doubel x = 1; }", "s:2:13", "doubel"},
		{asProto, proto3 + `import "gone.proto"; message A {}`, "s:2:8", "no such file"},
		{asProto, proto3 + `import "b.proto"; message A {}`, "b.proto:2:9", "syntax error"},
		{asProto, proto3 + "message A {} message B {}", "a.yaml:7:", "B"},
		{asProto, proto3, "a.yaml:7:", "does not declare any Protobuf message"},
		{"{type: protobuf, schema: s, message: C}", proto3 + "message A {}", "a.yaml:7:", "A"},
		{"{type: protobuf, schema: gone}", "", "a.yaml:7:", "cannot read gone"},
		{"protobuf", "", "a.yaml:7:", "needs a schema"},
		{"{type: json, schema: s}", "", "a.yaml:7:", "only to the protobuf and avro formats"},
		{"{type: avro, schema: s}", "{\n  \"type\": record}", "s:2:11", "the Avro schema is not valid JSON"},
	} {
		_, err := loadWithFiles(t, c.format, map[string]string{"s": c.content, "b.proto": proto3 + "message {"})
		if err == nil || !strings.HasPrefix(err.Error(), c.at) || !strings.Contains(err.Error(), c.says) {
			t.Errorf("%s with %q: got %v, want %s and %s", c.format, c.content, err, c.at, c.says)
		}
	}
}
