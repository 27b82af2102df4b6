package spec

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"
)

// This file reads rollups, and gives each window size of a pipeline its sink.

// Rollup is an additional, longer window size of a pipeline. It is computed from the same records as the pipeline's own
// window, and has its own sink.
type Rollup struct {
	// Name is the size as the spec writes it, such as "1h" or "1mo".
	Name string
	// Size is the length of a window. As in a [Window], it is only nominal if Unit is set.
	Size time.Duration
	// Unit is set if the size is counted in weeks or months.
	Unit CalendarUnit `json:",omitempty"`
	// Sink is the template for the rollup's sink topic, in the same form as Sink.Topic.
	Sink string

	// SinkName replaces Sink.Name for this rollup. It is empty if all sizes have the same name.
	SinkName string `json:",omitempty"`
	// Table replaces Export.Table for this rollup. It is empty if all sizes share a table.
	Table string `json:",omitempty"`
}

// sizePlaceholder stands for the window size in sink.topic, sink.name and export.table.
const sizePlaceholder = "{size}"

// maxRollups limits the number of rollups, because the checkpoints of all sizes must fit into the metadata of one
// committed offset.
const maxRollups = 7

// Sizes returns one pipeline for each window size of p: first that of p.Window, and then one for each rollup, with the
// rollup's size and sink. None of them has rollups itself. The windows of a rollup are tumbling, and take their other
// settings from p.Window, except that each has the default grace period of its own size.
func (p Pipeline) Sizes() []Pipeline {
	rollups := p.Rollups
	p.Rollups = nil
	all := []Pipeline{p}
	for _, r := range rollups {
		p.Window.Size, p.Window.Advance, p.Window.Unit, p.Sink.Topic = r.Size, r.Size, r.Unit, r.Sink
		if all[0].Window.HasDefaultGrace() {
			p.Window.Grace = p.Window.DefaultGrace()
		}
		p.Sink.Name = cmp.Or(r.SinkName, all[0].Sink.Name)
		p.Export.Table = cmp.Or(r.Table, all[0].Export.Table)
		all = append(all, p)
	}
	return all
}

// NominalWindow guesses the tumbling window that has the given nominal size: months for a multiple of 31 days, weeks
// for a multiple of 7 days, and otherwise a plain duration. It is meant for messages about a stored window of which
// only the size is known.
func NominalWindow(size time.Duration) Window {
	for _, unit := range []CalendarUnit{UnitMonth, UnitWeek} {
		if size%calendarUnits[unit].nominal == 0 {
			return Window{Size: size, Advance: size, Unit: unit}
		}
	}
	return Window{Size: size, Advance: size}
}

// WithSink returns a copy of p that writes to other topics. template has the form of sink.topic, and {size} in it
// stands for the window size. If it has no {size}, the topics of rollups get the suffix "-<size>".
func (p Pipeline) WithSink(template string) Pipeline { return p.withSink(template, p.Window.Length()) }

// withSink is WithSink with first as the text that replaces {size} for the pipeline's own window.
func (p Pipeline) withSink(template, first string) Pipeline {
	p.Sink.Topic = strings.ReplaceAll(template, sizePlaceholder, first)
	if !strings.Contains(template, sizePlaceholder) {
		template += "-" + sizePlaceholder
	}
	p.Rollups = slices.Clone(p.Rollups)
	for i, r := range p.Rollups {
		p.Rollups[i].Sink = strings.ReplaceAll(template, sizePlaceholder, r.Name)
	}
	return p
}

// rollups returns p with its rollups, and with {size} replaced in its sink. The window and the sink of p must have been
// decoded already.
func (d decoder) rollups(p Pipeline) Pipeline {
	var first string
	var names []string
	d.into(&first, "window", "size")
	d.into(&names, "rollups")
	for i, name := range names {
		size, err := parseWindowSize(name)
		if err != nil {
			path := fmt.Sprintf("%s.rollups[%d]", d.path, i)
			d.r.add(d.at.at[path], path, "%v", err)
		}
		p.Rollups = append(p.Rollups, Rollup{Name: name, Size: size.size, Unit: size.unit})
	}
	return p.withSink(p.Sink.Topic, cmp.Or(first, sizePlaceholder)).withSinkNames(first).withTables(first)
}

// inNames replaces the characters of a size that an Avro name cannot have.
var inNames = strings.NewReplacer(".", "_", "µ", "u", "μ", "u")

// withSinkNames gives each size its own sink.name, if that has the placeholder.
func (p Pipeline) withSinkNames(first string) Pipeline {
	template := p.Sink.Name
	if first == "" || !strings.Contains(template, sizePlaceholder) {
		return p
	}
	p.Sink.Name = strings.ReplaceAll(template, sizePlaceholder, inNames.Replace(first))
	for i, r := range p.Rollups {
		p.Rollups[i].SinkName = strings.ReplaceAll(template, sizePlaceholder, inNames.Replace(r.Name))
	}
	return p
}

// refuseRollups reports rollups that do not fit the window, or each other.
func refuseRollups(p Pipeline, refuse func(path, format string, args ...any)) {
	if p.Window.Kind() != KindClock {
		for path, text := range map[string]string{"sink.topic": p.Sink.Topic, "sink.name": p.Sink.Name, "export.table": p.Export.Table} {
			if strings.Contains(text, sizePlaceholder) {
				refuse(path, "found {size}, but windows defined by window.%s have no fixed size. Remove the "+
					"placeholder", p.Window.Kind())
			}
		}
		return
	}
	if len(p.Rollups) > maxRollups {
		refuse("rollups", "found %d sizes, but at most %d are allowed. Move the others to a separate pipeline",
			len(p.Rollups), maxRollups)
	}
	sizes := p.Sizes()[1:]
	for i, r := range p.Rollups {
		path := fmt.Sprintf("rollups[%d]", i)
		switch same := slices.IndexFunc(p.Rollups, func(o Rollup) bool { return o.Size == r.Size }); {
		case r.Size <= 0: // reported
		case r.Size <= p.Window.Size:
			refuse(path,
				"found %s, but a rollup must be longer than window.size (%s). Use the shortest size as window.size",
				r.Name, p.Window.Length())
		case same < i:
			refuse(path, "found %s, which is the same length as %s. List each size only once",
				r.Name, p.Rollups[same].Name)
		default:
			refuseWindow(sizes[i].Window, func(field, format string, args ...any) {
				if field == "window.size" || p.Window.Offset < p.Window.Advance { // else the offset is wrong for all
					refuse(path, "%s", strings.ReplaceAll(fmt.Sprintf(format, args...), "window.size", "the rollup"))
				}
			})
		}
	}
}
