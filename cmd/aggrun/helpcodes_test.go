package main

import (
	"strings"
	"testing"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/status"
)

func TestHelpExplainsEveryCode(t *testing.T) {
	s := newStage(t)
	onResults := status.WarnedResults{}.WithAllCodes()
	oneLine := func(text string) string { return strings.Join(strings.Fields(text), " ") }
	for _, kind := range finding.Kinds() {
		out := s.must("help", string(kind.Code)).stdout
		for _, text := range append(strings.Split(kind.Action, "\n"), kind.Title, kind.Meaning) {
			if !strings.Contains(oneLine(out), oneLine(text)) {
				t.Errorf("the help lacks %q:\n%s", text, out)
			}
		}
		_, isOnResults := onResults[string(kind.Code)]
		delete(onResults, string(kind.Code))
		if strings.Contains(out, "If a result carries this warning:") != isOnResults {
			t.Errorf("whether results carry the warning is %v, but the help is:\n%s", isOnResults, out)
		}
		for line := range strings.SplitSeq(out, "\n") {
			if len(line) > helpWidth || strings.Contains(line, "](") {
				t.Errorf("%s: this line is too long, or has a link: %s", kind.Code, line)
			}
		}
	}
	if len(onResults) > 0 {
		t.Errorf("these warnings have no help: %v", onResults)
	}
	if o := s.run("help", "late-record"); o.code == 0 || !strings.Contains(o.stderr, "did you mean late-records?") {
		t.Errorf("a misspelled code gives %d and %q", o.code, o.stderr)
	}
}
