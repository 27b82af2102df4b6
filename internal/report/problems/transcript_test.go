package problems

import (
	"strings"
	"testing"

	"github.com/aggrun/aggrun/internal/report/finding"
)

func TestTranscriptSaysEachThingOnce(t *testing.T) {
	problem := func(code finding.Code, message, action, command string) Problem {
		return Problem{Code: code, Severity: finding.Warning, Count: 1, Examples: []Example{{Message: message, Action: action, Command: command}}}
	}
	var said Transcript
	var got []string
	for _, p := range []struct {
		pipeline string
		Problem
	}{
		{"a", problem(finding.TopicSilent, "Topic a is silent.", "Check its producers.", "")},
		{"b", problem(finding.TopicSilent, "Topic b is silent.", "Check its producers.", "")},
		{"c", problem(finding.TopicSilent, "Topic a is silent.", "Check its producers.", "")},
		{"a", problem(finding.LateAfterIdle, "Topic a was idle.", "Wait for the producer. Then backfill.", "backfill a")},
		{"b", problem(finding.LateAfterIdle, "Topic b was idle.", "Wait for the producer. Then backfill.", "backfill b")},
	} {
		got = append(got, said.Describe(p.pipeline, "", p.Problem)...)
	}
	// Only a caution is repeated, because it has to stay with its command.
	const want = `warning[topic-silent]: Topic a is silent.
  Check its producers.
  For other causes and remedies, run: aggrun help topic-silent
warning[topic-silent]: Topic b is silent.
  The next step for pipeline b is the same as for a.
warning[topic-silent]: Pipeline c has the same problem as a.
warning[late-after-idle]: Topic a was idle.
  Wait for the producer. Then backfill:
    backfill a
  For other causes and remedies, run: aggrun help late-after-idle
warning[late-after-idle]: Topic b was idle.
  Wait for the producer. Then backfill:
    backfill b`
	if text := strings.Join(got, "\n"); text != want {
		t.Errorf("got:\n%s\nwant:\n%s", text, want)
	}

	said.Pointer(finding.BadRecords) // A list of windows with a warning does this, and describes no event.
	for event, want := range map[Event]bool{
		{Code: finding.TopicSilent}:                         true,
		{Code: finding.LateAfterIdle, repair: "backfill b"}: true,
		{Code: finding.LateAfterIdle, repair: "backfill z"}: false,
		{Code: finding.BadRecords}:                          false,
		{}:                                                  false,
	} {
		if said.Covers(event) != want {
			t.Errorf("Covers(%+v) is not %v", event, want)
		}
	}
}
