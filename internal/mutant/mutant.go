// Package mutant reads seeded bugs, which tests have to catch.
//
// A mutant is a txtar file. Its comment says what is wrong. Its sections are pairs: a text that is
// once in a file of the module, and under "becomes" what replaces it.
package mutant

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/rogpeppe/go-internal/txtar"
)

// Mutant is a seeded bug.
type Mutant struct {
	Name, Comment string
	files         map[string][]byte // the changed files, by absolute path
}

// All reads the mutants of a folder of the module at root. It fails if there are fewer than least,
// or if one no longer applies to the code.
func All(t *testing.T, root, folder string, least int) (all []Mutant) {
	t.Helper()
	root, err := filepath.Abs(root)
	if err != nil {
		t.Fatal(err)
	}
	paths, err := filepath.Glob(filepath.Join(root, folder, "*.txtar"))
	if err != nil || len(paths) < least {
		t.Fatalf("%d mutants: %v", len(paths), err)
	}
	for _, path := range paths {
		all = append(all, read(t, root, path))
	}
	return all
}

func read(t *testing.T, root, path string) Mutant {
	t.Helper()
	a, err := txtar.ParseFile(path)
	if err != nil {
		t.Fatal(err)
	}
	m := Mutant{strings.TrimSuffix(filepath.Base(path), ".txtar"), strings.TrimSpace(string(a.Comment)), map[string][]byte{}}
	for i := 0; i+1 < len(a.Files); i += 2 {
		from, to := a.Files[i], a.Files[i+1]
		name := filepath.Join(root, from.Name)
		if m.files[name] == nil {
			if m.files[name], err = os.ReadFile(name); err != nil {
				t.Fatal(err)
			}
		}
		old := bytes.TrimSuffix(from.Data, []byte("\n"))
		if n := bytes.Count(m.files[name], old); n != 1 || to.Name != "becomes" {
			t.Fatalf("%s: its text is %d times in %s, should be there once: the code has changed, change the mutant", path, n, from.Name)
		}
		m.files[name] = bytes.Replace(m.files[name], old, bytes.TrimSuffix(to.Data, []byte("\n")), 1)
	}
	if m.Comment == "" || len(m.files) == 0 {
		t.Fatalf("%s says nothing", path)
	}
	return m
}

// Overlay writes the changed files, and returns the flag with which go builds them in place of
// the code.
func (m Mutant) Overlay(t *testing.T) string {
	t.Helper()
	dir, replace := t.TempDir(), map[string]string{}
	for name, data := range m.files {
		replace[name] = filepath.Join(dir, strconv.Itoa(len(replace))+filepath.Base(name))
		if err := os.WriteFile(replace[name], data, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	list, err := json.Marshal(map[string]any{"Replace": replace})
	if err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(dir, "overlay.json")
	if err := os.WriteFile(path, list, 0o600); err != nil {
		t.Fatal(err)
	}
	return "-overlay=" + path
}
