package planner

import (
	"fmt"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/pipeline/core/expression"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// This file compiles group_by: where group values come from, what they are called, and whether a
// shard may be one partition.

// compileGroups finds the values to group by in each source.
func (p *Plan) compileGroups(compilers []*sourceCompiler) (errs spec.Errors) {
	by := map[string]string{}
	for _, name := range reserved {
		by[name] = "the window's " + name
	}
	for i, name := range p.Spec.GroupBy {
		at := fmt.Sprintf("group_by[%d]", i)
		name, entries := stream.ObjectOf(name)
		out := stream.GroupName(name)
		if other, ok := by[out]; ok {
			errs = append(errs, p.Spec.Errorf(at, "%s and %s would both be written as %s. Rename one of them with map",
				other, p.Spec.GroupBy[i], out))
		}
		by[out] = p.Spec.GroupBy[i]
		p.Groups = append(p.Groups, stream.GroupField{Name: out, Types: p.metaTypes(name), Entries: entries})
		for _, d := range compilers {
			if wrong := d.addGroup(at, name, entries); wrong != "" {
				errs = append(errs, p.Spec.Errorf(at, "%s", wrong))
				break
			}
		}
	}
	return append(errs, p.checkShard()...)
}

// addGroup adds the part of group_by that is a name, or all entries of the object of that name. It
// returns what is wrong with it, or "".
func (d *sourceCompiler) addGroup(at, name string, entries bool) (wrong string) {
	g, wrong := d.namedColumn(at, name, entries, true)
	if wrong == "" {
		d.Groups = append(d.Groups, g)
	}
	return wrong
}

// namedColumn returns where the values of a name in group_by, series or unique come from, or what is wrong with it.
// shared says that it is enough if another source has the field.
func (d *sourceCompiler) namedColumn(at, name string, entries, shared bool) (g GroupColumn, wrong string) {
	form := stream.Key
	if entries {
		form = stream.Entries
	}
	if entries && d.inTable(name+".") {
		return g, name + " is a lookup table, so list each of its columns that you need by its name"
	}
	if unknown := d.unknownColumn(name); unknown != "" {
		return g, unknown
	}
	if _, derived := d.find(name); entries && (derived || stream.IsHeader(d.path(name))) {
		return g, fmt.Sprintf("%s is a single value and has no entries; write `%[1]s` without .*", name)
	}
	g, ok := d.group(name, form)
	isField := g.Kind == GroupKey && g.derived.name == ""
	switch {
	case d.isEventTime(name):
		return g, "$time is different for every record. Use a derived field instead, such as " +
			"`derive: {hour_of_day: hour($time)}`"
	case d.lacks(name) != "":
		return g, d.lacks(name)
	case !ok:
		return g, fmt.Sprintf("unknown metadata %s; expected %s, %s, %s or a single header, such as $header.device-id",
			name, metaKey, metaTopic, metaPartition)
	case isField && g.path == "":
		return g, fmt.Sprintf("map renames %s to %s, so use the new name here", name, d.Spec.Map[name])
	case isField && name != metaKey:
		d.needs = append(d.needs, fieldReference{path: g.path, form: form, name: name, at: at, shared: shared})
	}
	return g, ""
}

// metaTypes gives the types of group values that are metadata, not fields.
func (p *Plan) metaTypes(name string) []stream.KeyType {
	switch name {
	case metaKey:
		return p.keyTypes()
	case metaTopic:
		return []stream.KeyType{stream.KeyText}
	case metaPartition:
		return []stream.KeyType{stream.KeyInteger}
	}
	return nil
}

// group says where the values of one name come from. ok is false if the name is unknown
// metadata.
func (d *sourceCompiler) group(name string, form stream.Form) (GroupColumn, bool) {
	switch name {
	case metaKey:
		return GroupColumn{Kind: GroupKey, path: metaKey, Slot: d.column(metaKey, stream.Key)}, true
	case metaTopic:
		return GroupColumn{Kind: GroupTopic}, true
	case metaPartition:
		return GroupColumn{Kind: GroupPartition}, true
	}
	if f, ok := d.find(name); ok && f.Kind == expression.Value {
		return d.valueGroup(name), true
	} else if ok {
		g := typedGroups[f.Kind]
		g.derived = use{name, f.Kind}
		d.restsOf(g.derived)
		return g, true
	}
	hasColumn := strings.HasPrefix(name, stream.Outer) || stream.IsKeyField(name) || namesHeader(name) || d.Spec.Format.HasOwn(name)
	if strings.HasPrefix(name, "$") && !hasColumn {
		return GroupColumn{}, false
	}
	g := GroupColumn{Kind: GroupKey, path: d.path(name), Slot: d.columnIf(d.path(name), form), entries: form == stream.Entries}
	if stream.IsHeader(g.path) {
		g.types = []stream.KeyType{stream.KeyText}
	}
	return g, true
}

var numberTypes = []stream.KeyType{stream.KeyInteger, stream.KeyNumber}

// typedGroups say what the group values of a derived field are, by its type.
var typedGroups = map[expression.Type]GroupColumn{
	expression.Number:  {Kind: GroupNumber, types: numberTypes},
	expression.Boolean: {Kind: GroupBoolean, types: []stream.KeyType{stream.KeyBoolean}},
	expression.Text:    {Kind: GroupText, types: []stream.KeyType{stream.KeyText}},
}

// checkShard refuses shards of one partition if a group could be in several partitions.
func (p *Plan) checkShard() (errs spec.Errors) {
	has := func(name string) bool { return slices.Contains(p.Spec.GroupBy, name) }
	keyed := has(metaKey) && p.Spec.Partitioner != ""
	switch {
	case p.Spec.Shard != spec.ShardPartition:
		return nil
	case !has(metaPartition) && !keyed:
		errs = append(errs, p.Spec.Errorf("shard", "with `shard: partition`, all records of a group must be in one "+
			"partition. Add %s to group_by, or group by %s and set partitioner to murmur2 or crc32",
			metaPartition, metaKey))
	case len(p.Spec.Sources) > 1 || p.OneSink() && !has(metaTopic) && !p.Sources[0].oneTopic():
		errs = append(errs, p.Spec.Errorf("shard", "with `shard: partition`, all records of a group must be in one "+
			"topic. Use a single source, and put %s in sink.topic or %s in group_by", stream.Placeholder, metaTopic))
	case p.Spec.Window.Spans != nil && p.Spec.Window.Empty:
		errs = append(errs, p.Spec.Errorf("shard", "with `shard: partition`, every partition that has no records in a "+
			"window would write an empty result under the same key. Remove window.empty, or remove shard and "+
			"partitioner"))
	}
	return errs
}

// ByPartition reports whether each partition is a shard.
func (p *Plan) ByPartition() bool { return p.Spec.Shard == spec.ShardPartition }

// MayShardByPartition reports whether a pipeline with the same groups could have shard: partition.
func (p *Plan) MayShardByPartition() bool {
	return slices.Contains(p.Spec.GroupBy, metaPartition) || slices.Contains(p.Spec.GroupBy, metaKey)
}

// oneTopic reports whether the source names one topic, and no pattern.
func (s *Source) oneTopic() bool { return len(s.Spec.Topics) == 1 && !stream.IsGlob(s.Spec.Topics[0]) }

// OneSink reports whether several topics may lead to one sink.
func (p *Plan) OneSink() bool { return !strings.Contains(p.Spec.Sink.Topic, stream.Placeholder) }
