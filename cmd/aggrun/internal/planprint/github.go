package planprint

import (
	"fmt"
	"path/filepath"
	"strings"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/words"
)

// The escapes of GitHub's workflow commands, for the message and for properties.
var (
	inMessage  = strings.NewReplacer("%", "%25", "\n", "%0A")
	inProperty = strings.NewReplacer("%", "%25", "\n", "%0A", ":", "%3A", ",", "%2C")
)

// github is the text for the log of a workflow, with each finding as an annotation.
func github(p *Plan) string {
	var annotations strings.Builder
	for _, f := range p.Findings {
		if p.allowed(f) {
			f.Severity = finding.Note
			f.Message = f.Text() + " (allowed)"
			f.Action = ""
			f.Command = ""
		}
		annotations.WriteString(Annotation(f))
	}
	return paragraphs(Inert(strings.Join(p.blocks(), "")), annotations.String(), Inert(p.lastLines()))
}

// Inert keeps a runner from taking text for a command of the old form, which counts anywhere in a
// line. The new form counts only at the start of a line, where the text has none of the user's words.
func Inert(text string) string { return strings.ReplaceAll(text, "##[", "## [") }

// Annotation returns the line that makes GitHub show a finding beside its place in a pull request.
func Annotation(f finding.Finding) string {
	level := map[finding.Severity]string{finding.Error: "error", finding.Warning: "warning", finding.Note: "notice"}[f.Severity]
	place := ""
	if f.Pos.File != "" {
		place = "file=" + inProperty.Replace(words.Lines(filepath.ToSlash(filepath.Clean(f.Pos.File)))) + ","
	}
	if f.Pos.Line > 0 {
		place += fmt.Sprintf("line=%d,col=%d,", f.Pos.Line, f.Pos.Column)
	}
	return fmt.Sprintf("::%s %stitle=%s::%s\n", level, place, f.Code, inMessage.Replace(words.Lines(message(f))))
}
