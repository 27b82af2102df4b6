package main

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/aggrun/aggrun/internal/report/advice"
)

// This file edits specs as a user does who follows a message: it pastes the text as it is.

// pasted is pasteInto for a text in which MY- stands for the prefix of the test's names.
func (s *stage) pasted(extension, text string, lines ...advice.Line) string {
	s.t.Helper()
	return pasteInto(s.t, extension, strings.ReplaceAll(text, "MY-", s.Prefix), lines...)
}

// pasteInto writes a spec in the syntax of an extension, with some lines pasted into its pipeline p. text is in YAML.
func pasteInto(t *testing.T, extension, text string, lines ...advice.Line) string {
	t.Helper()
	var tree map[string]any
	if err := yaml.Unmarshal([]byte(text), &tree); err != nil {
		t.Fatal(err)
	}
	var pastes []string
	for i, line := range lines {
		mark := fmt.Sprint("zz", i)
		makeRoom(tree["pipelines"].(map[string]any)["p"], line, mark)
		pastes = append(pastes, `"`+mark+`": 0`, line.Text, mark+": 0", line.Text, `"`+mark+`"`, line.Text, mark, line.Text)
	}
	data, err := json.MarshalIndent(tree, "", "  ") // also valid in CUE
	if extension == "yaml" {
		data, err = yaml.Marshal(tree)
	}
	path := filepath.Join(t.TempDir(), "spec."+extension)
	if err == nil {
		err = os.WriteFile(path, []byte(strings.NewReplacer(pastes...).Replace(string(data))), 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	return path
}

// makeRoom removes what a line replaces, and leaves a mark where its text goes. It panics if the file has no such place.
func makeRoom(node any, line advice.Line, mark string) {
	steps := regexp.MustCompile(`\w+`).FindAllString(line.In, -1)
	for k, step := range steps {
		switch i, err := strconv.Atoi(step); {
		case err != nil:
			node = node.(map[string]any)[step]
		case line.Action == advice.Replace && k == len(steps)-1:
			node.([]any)[i] = mark
			return
		default:
			node = node.([]any)[i]
		}
	}
	key, _, _ := strings.Cut(line.Text, ": ")
	delete(node.(map[string]any), strings.Trim(key, `"'`))
	if line.Action == advice.Write {
		node.(map[string]any)[mark] = 0
	}
}
