package planner

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/aggrun/aggrun/internal/arrayfield"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// Output is the output record of a shard whose sources have these layouts. A layout is nil if
// the source has none yet. Output fails if two columns would have the same name.
func (p *Plan) Output(layouts []*Layout) (stream.Output, error) {
	out := stream.Output{Operations: p.Operations, Naming: p.Naming, Sources: make([][]stream.Field, len(p.Sources))}
	out.TimeIsStart = p.Spec.Sink.Time == spec.SinkTimeStart
	out.TimeIsEnd = p.Spec.Sink.Time == spec.SinkTimeEnd
	out.Timestamps = p.Spec.Sink.Timestamps
	out.Types = p.sinkTypes()
	out.Group = slices.Clone(p.kept())
	for i, g := range p.Groups {
		out.Group = append(out.Group, joined(g, i, layouts))
	}
	for s, l := range layouts {
		if l != nil {
			out.Sources[s] = slices.Clone(l.Fields)
		}
	}
	for i := range p.Aggregates {
		out.Aggregates = append(out.Aggregates, p.aggregateOf(i, layouts))
	}
	if p.RankField() != "" {
		out.Aggregates = append(out.Aggregates, p.rankAggregate())
	}
	if !out.Naming.Verbatim { // else their signs tell them apart
		out.Twins = nameTwins(out.Sources)
	}
	return out, p.checkNames(out)
}

// joined is part i of group_by, with what the layouts say about it.
func joined(g stream.GroupField, i int, layouts []*Layout) stream.GroupField {
	g.Types = slices.Clone(g.Types)
	for _, l := range layouts {
		if l == nil {
			continue
		}
		of := l.Groups[i]
		if g.Doc == "" && g.Units == "" && g.Description == "" {
			g.Doc, g.Units, g.Description = of.Doc, of.Units, of.Description
		}
		g.Types = append(g.Types, of.Types...)
	}
	slices.Sort(g.Types)
	g.Types = slices.Compact(g.Types)
	return g
}

// taken gives the names of the output record that no field can have, and what has them.
func (p *Plan) taken() map[string]string {
	by := map[string]string{}
	for _, name := range reserved {
		by[name] = "the window's " + name
	}
	if p.Spec.Updates.Enabled() {
		by[stream.StatusField] = "the status field of updates"
	}
	for i, g := range p.Groups {
		by[g.Name] = "the group_by field " + p.groupName(i)
	}
	for i, g := range p.kept() {
		by[g.Name] = "the window.keep field " + p.Spec.Window.Spans.Keep[i]
	}
	return by
}

// takenWithAggregates is taken, and the names of aggregates, timestamps and the rank.
func (p *Plan) takenWithAggregates() map[string]string {
	by := p.takenBesideRank()
	if rank := p.RankField(); rank != "" {
		by[rank] = "top.rank"
	}
	return by
}

// takenBesideRank is taken, and the names of aggregates and timestamps.
func (p *Plan) takenBesideRank() map[string]string {
	by := p.taken()
	if p.Spec.Sink.Timestamps {
		by[stream.StartField] = "sink.timestamps"
		by[stream.EndField] = "sink.timestamps"
	}
	for _, a := range p.Spec.Aggregates {
		by[a.Name] = "aggregates." + a.Name
	}
	return by
}

// groupName returns the name of one of Groups, as the spec writes it.
func (p *Plan) groupName(i int) string {
	if names := p.Spec.Keys()[len(p.kept()):]; len(names) == len(p.Groups) {
		return names[i]
	}
	return p.Groups[i].Name // the plan has errors
}

// checkNames finds two columns that would have the same name.
func (p *Plan) checkNames(out stream.Output) error {
	from := p.takenWithAggregates()
	arrays := map[string]stream.ResultField{}
	for _, f := range out.ResultFields() {
		if f.Operation == "" {
			continue
		}
		if f.Of.Elements == stream.EachElement && p.WritesLines() {
			arrays[f.Name] = f
		}
		if other, ok := from[f.Name]; ok {
			return p.nameClash(other, f, f.Name)
		}
		from[f.Name] = p.originOf(f)
	}
	if len(arrays) == 0 {
		return nil
	}
	for _, name := range sortedKeys(from) {
		of, _, isElement := arrayfield.CutPosition(name)
		if array, ok := arrays[of]; ok && isElement {
			return p.nameClash(from[name], array, name)
		}
	}
	return nil
}

// originOf names an operation of a field for messages.
func (p *Plan) originOf(f stream.ResultField) string {
	origin := fmt.Sprintf("%s of %s", f.Operation, f.Of.Path)
	if len(p.Sources) > 1 {
		origin += " in " + p.Sources[f.Source].Spec.Path
	}
	return origin
}

// nameClash returns the error for an operation of a field that would get the name of something else.
func (p *Plan) nameClash(other string, f stream.ResultField, name string) error {
	return stream.StopAt(p.Spec.Errorf(p.Sources[f.Source].Spec.Path, "%s and %s would both be written as %s. Rename one of "+
		"them with map, or add it to exclude_fields", other, p.originOf(f), name))
}

// WritesAvro reports whether the results are in Avro.
func (p *Plan) WritesAvro() bool {
	return cmp.Or(p.Spec.Sink.Format, spec.FormatAvro) == spec.FormatAvro
}

// WritesLines reports whether the results are in line protocol.
func (p *Plan) WritesLines() bool { return p.Spec.Sink.Format == spec.FormatInflux }
