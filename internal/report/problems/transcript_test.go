package problems

import (
	"strings"
	"testing"

	"github.com/aggrun/aggrun/internal/report/finding"
)

func problem(code finding.Code, message, action, command string) Problem {
	return Problem{Code: code, Severity: finding.Warning, Count: 1, Examples: []Example{{Message: message, Action: action, Command: command}}}
}

// A reference could be mistaken if the other pipeline has several steps for a code, so such a step is repeated.
func TestTranscriptLeavesNoProblemWithoutItsStep(t *testing.T) {
	ofTwoCauses := func(pipeline string) Problem {
		p := problem(finding.SinkBlocked, "Sink "+pipeline+"1 is full.", "Make room.", "")
		p.Examples = append(p.Examples, Example{Message: "Sink " + pipeline + "2 is denied.", Action: "Add the ACL.", Cause: "denied"})
		return p
	}
	var said Transcript
	said.Describe("a", "", ofTwoCauses("a"))
	said.Describe("a", "", problem(finding.TopicSilent, "Topic a is silent.", "Check its producers.", ""))

	got := said.Describe("b", "", problem(finding.SinkBlocked, "Sink b is denied.", "Add the ACL.", ""))
	got = append(got, said.Describe("c", "", ofTwoCauses("c"))...)
	got = append(got, said.Describe("c", "", problem(finding.TopicSilent, "Topic c is silent.", "Check its producers.", ""))...)
	const want = `warning[sink-blocked]: Sink b is denied.
  Add the ACL.
warning[sink-blocked]: Sink c1 is full.
  Make room.
  Sink c2 is denied.
  Add the ACL.
warning[topic-silent]: Topic c is silent.
  For topic-silent, pipeline c has the same next step as a.`
	if text := strings.Join(got, "\n"); text != want {
		t.Errorf("got:\n%s\nwant:\n%s", text, want)
	}
}

func TestTranscriptWithTwoProblemsOfOneCode(t *testing.T) {
	var said Transcript
	for _, pipeline := range []string{"a", "b"} {
		for _, step := range []string{"Fix the producer.", "Convert the field."} {
			got := said.Describe(pipeline, "", problem(finding.FieldTypeChanged, "Topic "+pipeline+" has changed.", step, ""))
			if len(got) < 2 || got[1] != "  "+step {
				t.Errorf("pipeline %s lacks the step %q: %q", pipeline, step, got)
			}
		}
	}
}

func TestTranscriptSaysEachThingOnce(t *testing.T) {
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
  For topic-silent, pipeline b has the same next step as a.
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
