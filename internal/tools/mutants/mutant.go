package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/rogpeppe/go-internal/txtar"
)

// mutant is a seeded bug, read from a txtar file. The first line of its comment says what is wrong,
// and further lines such as "Test: TestCarry" are hints for its suite. Its sections are pairs: code that is
// once in a file of the module, and under "becomes" what replaces it.
type mutant struct {
	name, what string
	hints      map[string]string
	files      map[string][]byte // the changed files, by path in the module
}

// readMutant applies a patch to the code of the module in the working directory, in memory.
func readMutant(path string) (mutant, error) {
	a, err := txtar.ParseFile(path)
	if err != nil {
		return mutant{}, err
	}
	m := mutant{name: nameOf(path), hints: map[string]string{}, files: map[string][]byte{}}
	what, hints, _ := strings.Cut(strings.TrimSpace(string(a.Comment)), "\n")
	m.what = what
	for line := range strings.Lines(hints) {
		key, value, _ := strings.Cut(strings.TrimSpace(line), ": ")
		m.hints[key] = value
	}
	if m.what == "" || len(a.Files) == 0 || len(a.Files)%2 != 0 {
		return m, errors.New("want a comment, and pairs of sections: a file's code, and what it becomes")
	}
	for i := 0; i < len(a.Files); i += 2 {
		if err := m.replace(a.Files[i], a.Files[i+1]); err != nil {
			return m, err
		}
	}
	return m, nil
}

func nameOf(path string) string { return strings.TrimSuffix(filepath.Base(path), ".txtar") }

func (m mutant) replace(from, to txtar.File) (err error) {
	if to.Name != "becomes" {
		return fmt.Errorf("the section after %s is %q, want \"becomes\"", from.Name, to.Name)
	}
	code, ok := m.files[from.Name]
	if !ok {
		if code, err = os.ReadFile(from.Name); err != nil {
			return fmt.Errorf("%w: if the code has moved, write its new path", err)
		}
	}
	old := bytes.TrimSuffix(from.Data, []byte("\n"))
	if n := bytes.Count(code, old); n != 1 {
		return fmt.Errorf("its code is %d times in %s, want once: update the patch", n, from.Name)
	}
	m.files[from.Name] = bytes.Replace(code, old, bytes.TrimSuffix(to.Data, []byte("\n")), 1)
	return nil
}

// overlay writes the changed files into dir, and returns the flag with which go builds them in place
// of the code.
func (m mutant) overlay(dir string) (string, error) {
	replace := map[string]string{}
	for name, data := range m.files {
		replace[name] = filepath.Join(dir, strconv.Itoa(len(replace))+filepath.Base(name))
		if err := os.WriteFile(replace[name], data, 0o600); err != nil {
			return "", err
		}
	}
	list, err := json.Marshal(map[string]any{"Replace": replace})
	if err != nil {
		return "", err
	}
	path := filepath.Join(dir, "overlay.json")
	return "-overlay=" + path, os.WriteFile(path, list, 0o600)
}
