package schemafiles

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestFolder(t *testing.T) {
	const avro = `{"type": "record", "name": "R", "fields": []}`
	dir := t.TempDir()
	for name, text := range map[string]string{
		"a.avsc": "\ufeff" + avro, "._a.avsc": "attributes", "README.md": "",
		"plain.jsonl": "{}\n\n{}\n", "bad.jsonl": "{}\n{\n",
		"stale.avsc": avro, "stale.jsonl": "{}",
		"p.proto":    `syntax = "proto3"; import "unit.proto"; import "a.proto"; message P { Unit u = 1; A a = 2; }`,
		"unit.proto": `syntax = "proto3"; message Unit {}`,
		"a.proto":    `syntax = "proto3"; message A {}`,
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	folder, err := Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	if got := fmt.Sprint(folder.Topics()); got != "[a bad p plain stale]" {
		t.Errorf("topics: %s", got)
	}
	f := func(find func(string) (*File, error), topic, want string) {
		t.Helper()
		got := "none"
		if file, err := find(topic); err != nil {
			got = err.Error()
		} else if file != nil {
			got = fmt.Sprintf("%s: %d types, %d examples", file.Path, len(file.Schemas()), len(file.Examples))
		}
		if got = strings.ReplaceAll(got, dir+string(filepath.Separator), ""); got != want {
			t.Errorf("%s: got %s, want %s", topic, got, want)
		}
	}
	f(folder.Describe, "a", "a.avsc: 1 types, 0 examples")
	f(folder.Describe, "p", "p.proto: 1 types, 0 examples")
	f(folder.Describe, "plain", "plain.jsonl: 0 types, 2 examples")
	f(folder.Describe, "bad", "bad.jsonl: line 2 is not valid JSON; expected one record per line")
	f(folder.Describe, "stale", "both stale.avsc and stale.jsonl define the schema of topic stale. Remove the one that is out of date")
	f(folder.Describe, "other", "none")
	f(folder.Schema, "a", "a.avsc: 1 types, 0 examples")
	f(folder.Schema, "plain", "none")
	f(folder.Schema, "stale", "stale.avsc: 1 types, 0 examples")
}
