package spec

import (
	"regexp"
	"strings"

	"github.com/aggrun/aggrun/internal/report/advice"
)

// This file has the templates that name results: sink.fields and sink.name.

// DefaultSinkFields is the default template for the names of the results of operations, which gives names such as
// mean_speed. An empty Sink.Fields stands for it.
const DefaultSinkFields = "{operation}_{field}"

// groupPlaceholder matches the placeholders of sink.name that stand for the value of a group.
var groupPlaceholder = regexp.MustCompile(`\{(measurement|name)\}`)

// NamedBy returns the names of the groups whose values are part of s.Name, or nil if there are none. In line protocol,
// s.Name may contain the placeholders {measurement} and {name}, so for "{measurement}_1m" NamedBy returns
// ["measurement"].
func (s Sink) NamedBy() (groups []string) {
	for _, match := range groupPlaceholder.FindAllStringSubmatch(s.Name, -1) {
		groups = append(groups, match[1])
	}
	return groups
}

// sinkFields returns sink.fields. It returns "" for the default even if the spec writes it out, so that both spellings
// have the same hash in checkpoints.
func (d decoder) sinkFields() (template string) {
	if d.into(&template, "sink", "fields"); template == DefaultSinkFields {
		return ""
	}
	return template
}

// refuseNames reports templates that do not fit the rest of a pipeline.
func refuseNames(p Pipeline, refuse func(path, format string, args ...any)) {
	if fields := p.Sink.Fields; strings.Contains(fields, "{field}") && !strings.Contains(fields, "{operation}") && len(p.Operations) > 1 {
		refuse("sink.fields", "found %q, which would give the %s of a field the same name. Use a single operation, or "+
			"change the template to %q",
			fields, strings.Join(p.Operations, " and "), fields+"_{operation}")
	}
	if groups := p.Sink.NamedBy(); groups != nil && p.Sink.Format != FormatInflux {
		edits := []advice.Edit{advice.Set("sink.format", string(FormatInflux))}
		if len(p.GroupBy) == 0 && p.Window.Spans == nil { // A placeholder stands for a group.
			edits = append(edits, advice.Set("group_by", groups))
		}
		refuse("sink.name",
			"found {%s}, but this placeholder requires a sink that writes line protocol. Write %s, or remove sink.name",
			groups[0], p.Advise(edits...))
	}
}
