package finding

import (
	"crypto/sha256"
	"fmt"
	"strings"
)

// This file builds the findings that a running pipeline reports to its problems.Board:
//
//	finding.Problem(finding.PartitionStopped, "Partition %d of topic %s has received no records for %s.", 3, "dome", "2m").
//		On("dome").In("partition 3").Do("Check its producers.")

// Problem is like New, but the finding has no key. It therefore replaces an earlier finding with the same code and
// subject, even though the figures in its message have changed.
func Problem(code Code, format string, args ...any) Finding {
	f := New(code, format, args...)
	f.Key = ""
	return f
}

// In returns f as a finding about a part of its topic or pipeline, such as "partition 3" or "field temperature".
func (f Finding) In(part string) Finding {
	f.Part = part
	return f
}

// Titled returns f with a more specific headline than that of its code. Findings are merged by their headline, so it
// must not contain topics or figures.
func (f Finding) Titled(title string) Finding {
	f.Title = title
	return f
}

// Do returns f with the sentences that say what to do. They give the likeliest next step, and any caution that prevents
// a loss. Other remedies belong in the table of codes, unless the data points to them.
func (f Finding) Do(format string, args ...any) Finding {
	f.Action = fmt.Sprintf(format, args...)
	return f
}

// Run returns f with a shell command, which should come from advice.Commands. The action has to make sense whether the
// command is printed after it or beside it, as in "Run the backfill command to repair these windows."
func (f Finding) Run(command string) Finding {
	f.Command = command
	return f
}

// RunForAll is like Run, for a command that repairs everything that the problem has affected so far. It replaces the
// commands of the problem's earlier findings.
func (f Finding) RunForAll(command string) Finding {
	f.SharedCommand = true
	return f.Run(command)
}

// Inspecting is like RunForAll, for a command that changes nothing and only shows what the problem has affected.
func (f Finding) Inspecting(command string) Finding {
	f.Inspects = true
	return f.RunForAll(command)
}

// Itemize returns f as a finding that gets its own line in the log, however many similar ones there are. It is for
// facts that are needed for a repair and cannot be found out later, such as which windows were left out.
func (f Finding) Itemize() Finding {
	f.Itemized = true
	return f
}

// Afterwards returns f with a message that replaces its own once it has stopped happening. It is for an observed problem
// whose message has a figure about the present, such as a share of the recent records.
func (f Finding) Afterwards(message string) Finding {
	f.PastMessage = message
	return f
}

// CausedBy returns f with an identifier of its cause, which is made of its code and some texts. Findings with the same
// cause are explained only once, even if they belong to different pipelines, so they must have the same advice.
func (f Finding) CausedBy(parts ...string) Finding {
	sum := sha256.Sum256(fmt.Appendf(nil, "%s %q", f.Code, parts))
	f.Cause = fmt.Sprintf("%x", sum[:8])
	return f
}

// Headline returns the title of f, or else that of its code.
func (f Finding) Headline() string {
	if f.Title != "" {
		return f.Title
	}
	kind, _ := Lookup(f.Code)
	return kind.Title
}

// Subject says what f is about, such as "topic dome, partition 3". It is empty for the whole pipeline.
func (f Finding) Subject() string {
	switch {
	case f.Topic == "":
		return f.Part
	case f.Part == "":
		return "topic " + f.Topic
	}
	return "topic " + f.Topic + ", " + f.Part
}

// Text returns the message, the action and the command as one paragraph.
func (f Finding) Text() string {
	text := strings.TrimSpace(f.Message + " " + f.Action)
	if f.Command != "" {
		text = strings.TrimSuffix(text, ".") + ": `" + f.Command + "`"
	}
	return text
}
