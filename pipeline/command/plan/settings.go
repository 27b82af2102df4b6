package plan

import (
	"cmp"
	"strings"

	"github.com/aggrun/aggrun/internal/specfields"
	"github.com/aggrun/aggrun/spec"
)

// This file shows the values of a spec, and their changes. Package specfields finds them.

func detailsOf(changes []specfields.Change) (details []Detail) {
	for _, c := range changes {
		details = append(details, Detail{Name: c.Path, Text: arrow(c.Old, c.New), Old: c.Old, New: c.New})
	}
	return details
}

func arrow(old, next string) string { return shown(old) + " -> " + shown(next) }

// shown is a value in one line.
func shown(value string) string { return cmp.Or(strings.Join(strings.Fields(value), " "), "(none)") }

// windowText describes where windows lie. If another topic declares them, that depends on how it is read, too.
// The content of its schema file is left out, since most edits of one change no value.
func windowText(w spec.Window) string {
	text := specfields.WindowText(w)
	if w.Spans == nil {
		return text
	}
	plain, spans := w, *w.Spans
	plain.Spans, spans.From = &spans, spec.Source{Topics: spans.From.Topics, Registry: spec.SourceRegistry}
	for _, c := range specfields.Changes(spec.Pipeline{Window: plain}, spec.Pipeline{Window: w}) {
		if name := strings.TrimPrefix(c.Path, "window.from."); !strings.HasPrefix(name, "format.schema") {
			text += " " + name + " " + c.New
		}
	}
	return text
}
