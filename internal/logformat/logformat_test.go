package logformat

import (
	"os"
	"regexp"
	"strings"
	"testing"
)

// TestExamplesAndGuidesUseTheDefinitions compares the first derived fields after "format: text" in each file.
func TestExamplesAndGuidesUseTheDefinitions(t *testing.T) {
	block := regexp.MustCompile(`format: text\n +derive:\n((?: {8}.*\n)+)`)
	comment := regexp.MustCompile(` +# .*`)
	f := func(path string, format Format, leftOut string) {
		t.Helper()
		text, err := os.ReadFile("../../" + path)
		if err != nil {
			t.Fatal(err)
		}
		if format.Title == AccessLog.Title && !strings.Contains(string(text), " expect: status != nil\n") {
			t.Errorf("%s does not expect a status", path)
		}
		derived := comment.ReplaceAllString(block.FindString(string(text)), "")
		for _, field := range format.Fields {
			want := " " + field.Name + ": " + field.YAML() + "\n"
			if field.Name != leftOut && !strings.Contains(derived, want) {
				t.Errorf("%s lacks%s", path, want)
			}
		}
	}
	f("examples/access-log/pipeline.yaml", AccessLog, "")
	f("examples/syslog/pipeline.yaml", Syslog, "program")
	f("docs/guides/service-levels.md", AccessLog, "bytes")
}
