package spec

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"
)

// This file reads rollups, and gives each window size of a pipeline its sink.

// Rollup is a further window size of a pipeline.
type Rollup struct {
	Name string // the size as it is written
	Size time.Duration
	Unit CalendarUnit `json:",omitempty"`
	Sink string       // as Sink.Topic

	SinkName string `json:",omitempty"` // as Sink.Name; "" if all sizes have the same
}

// sizePlaceholder stands for the window size in sink.topic and sink.name.
const sizePlaceholder = "{size}"

// maxRollups bounds the checkpoints that share the metadata of one offset.
const maxRollups = 7

// Sizes returns a pipeline for each window size of p: that of Window, and then those of Rollups. None
// of them has rollups. Windows of rollups are tumbling, and otherwise like those of Window.
func (p Pipeline) Sizes() []Pipeline {
	rollups := p.Rollups
	p.Rollups = nil
	all := []Pipeline{p}
	for _, r := range rollups {
		p.Window.Size, p.Window.Advance, p.Window.Unit, p.Sink.Topic = r.Size, r.Size, r.Unit, r.Sink
		p.Sink.Name = cmp.Or(r.SinkName, all[0].Sink.Name)
		all = append(all, p)
	}
	return all
}

// NominalWindow returns the window that most likely has a nominal size, for messages about one that is stored.
func NominalWindow(size time.Duration) Window {
	for _, unit := range []CalendarUnit{UnitMonth, UnitWeek} {
		if size%calendarUnits[unit].nominal == 0 {
			return Window{Size: size, Advance: size, Unit: unit}
		}
	}
	return Window{Size: size, Advance: size}
}

// WithSink returns p with the sinks that follow from a template like sink.topic.
func (p Pipeline) WithSink(template string) Pipeline { return p.withSink(template, p.Window.Length()) }

// withSink takes the first size as it is written.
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

// rollups reads the rollups of a pipeline whose window and sink are read.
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
	return p.withSink(p.Sink.Topic, cmp.Or(first, sizePlaceholder)).withSinkNames(first)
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
		for path, text := range map[string]string{"sink.topic": p.Sink.Topic, "sink.name": p.Sink.Name} {
			if strings.Contains(text, sizePlaceholder) {
				refuse(path, "found {size}, but the windows of window.%s have no size: leave it out", p.Window.Kind())
			}
		}
		return
	}
	if len(p.Rollups) > maxRollups {
		refuse("rollups", "found %d sizes, want at most %d: give the others a pipeline of their own", len(p.Rollups), maxRollups)
	}
	sizes := p.Sizes()[1:]
	for i, r := range p.Rollups {
		path := fmt.Sprintf("rollups[%d]", i)
		switch same := slices.IndexFunc(p.Rollups, func(o Rollup) bool { return o.Size == r.Size }); {
		case r.Size <= 0: // reported
		case r.Size <= p.Window.Size:
			refuse(path, "found %s, want a size that is longer than window.size, %s: the shortest size goes there", r.Name, p.Window.Length())
		case same < i:
			refuse(path, "found %s, which is as long as %s: want each size once", r.Name, p.Rollups[same].Name)
		default:
			refuseWindow(sizes[i].Window, func(field, format string, args ...any) {
				if field == "window.size" || p.Window.Offset < p.Window.Advance { // else the offset is wrong for all
					refuse(path, "%s", strings.ReplaceAll(fmt.Sprintf(format, args...), "window.size", "the rollup"))
				}
			})
		}
	}
}
