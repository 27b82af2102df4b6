package main

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// The documents show a command for each stage, so its benchmark has to be in that package.
func TestStagesHaveBenchmarks(t *testing.T) {
	for _, s := range stages() {
		name, _, _ := strings.Cut(s.benchmark, "/")
		files, _ := filepath.Glob(filepath.Join("../../..", s.pkg, "*_test.go"))
		if !slices.ContainsFunc(files, func(file string) bool {
			text, _ := os.ReadFile(file)
			return strings.Contains(string(text), "func Benchmark"+name+"(")
		}) {
			t.Errorf("%s has no Benchmark%s", s.pkg, name)
		}
	}
}
