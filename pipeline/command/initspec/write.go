package initspec

// This file writes a proposal as a commented spec.

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/aggrun/aggrun/internal/files/specwriter"
	"github.com/aggrun/aggrun/internal/report/advice"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format/formats"
	"github.com/aggrun/aggrun/spec"
)

// rate is the aggregate of a topic without numbers.
const rate = "per_second"

func (p *proposal) write() string {
	var s specwriter.Spec
	s.Comment("Proposed by aggrun init from the last %s of %s. Check its guesses, then pass this file to the plan "+
		"and run commands with -f.",
		words.Count(p.records, "record"), p.topic)
	if p.unreadable > 0 {
		s.Comment("The sample includes %s with a different format or damaged contents. Such records become dead letters.", words.Count(p.unreadable, "record"))
	}
	s.In("pipelines", func() {
		s.In(p.name(), func() {
			if p.hasLines() {
				p.writeText(&s)
			} else {
				s.In("source", func() { p.writeSource(&s) })
				p.writeGroups(&s)
				p.writeSeries(&s)
				p.writeWindow(&s)
				p.writeResults(&s)
			}
			p.writeSink(&s)
			p.writeExport(&s)
		})
	})
	p.writeDatabases(&s)
	return s.String()
}

func (p *proposal) name() string {
	if p.has(otherSink) {
		return specwriter.PipelineName(p.topic) + "-" + words.Duration(p.size)
	}
	return specwriter.PipelineName(p.topic)
}

func (p *proposal) writeSource(s *specwriter.Spec) {
	s.Set("topics", specwriter.Scalar(p.topic))
	switch {
	case p.format != "":
		s.Set("format", string(p.format))
	case p.registry == spec.SinkRegistry:
		s.Comment("The records are results of a pipeline, so their schemas are in the sink registry.")
		s.Set("registry", p.registry)
	default:
		s.Comment("The registry has the schemas, so no format is needed.")
	}
	if len(p.within) > 0 {
		if p.envelope != "" {
			s.Comment("The records are wrapped in the envelope format of %s.", p.envelope)
		}
		if p.within.name() != p.within.String() {
			s.Comment("Each element of %s is a row.", strings.TrimSuffix(p.within.name(), "[]"))
		}
		s.Comment("Field names are relative to this path, unless they begin with $record.")
		s.Set("within", specwriter.Scalar(p.within.String()))
	}
	if len(p.within) < len(p.readings) {
		s.Comment("Fields are named by their full paths, so that a record without %s is counted too.", p.readings)
	}
	p.writeChanges(s)
	p.writeTime(s)
	p.writeUnique(s)
	p.writeFields(s)
	p.writeExpect(s)
}

func (p *proposal) writeTime(s *specwriter.Spec) {
	switch {
	case p.timeField == "" && len(p.otherTimes) > 0:
		s.Comment("Event time is the record's Kafka timestamp. These fields were not used, because their times are "+
			"missing, constant, in the future or out of order: %s.", few(p.otherTimes))
		return
	case p.timeField == "":
		s.Comment("Event time is the record's Kafka timestamp, because no field looks like a time.")
		return
	case p.timeField == spec.OwnTime && p.timeUnit == "ns":
		s.Comment("Event time is the timestamp of each data point.")
		return
	case len(p.otherTimes) > 0:
		s.Comment("This field holds the event time. Other candidates: %s.", few(p.otherTimes))
	default:
		s.Comment("This field holds the event time. Remove the line to use the record's Kafka timestamp.")
	}
	isReadDirectly := p.timeColumn != nil && len(p.timeColumn.stamps) > 0
	if isReadDirectly && !p.hasSeries() && p.usableShare(p.timeColumn) < 1 {
		s.Comment("A few sampled records have no usable time in it. Such records become dead letters.")
	}
	switch {
	case len(p.derivedTime.Readings) > 0:
		explainDerivedTime(s, p.timeField, p.derivedTime)
	case isReadDirectly && slices.ContainsFunc(p.timeColumn.cells, cell.isLocalTime):
		explainLocalTime(s, p.timeField)
	}
	if p.timeUnit == "" {
		s.Set("time", specwriter.Scalar(p.timeField))
	} else {
		s.Set("time", fmt.Sprintf("{field: %s, unit: %s}", specwriter.Scalar(p.timeField), p.timeUnit))
	}
}

func explainLocalTime(s *specwriter.Spec, field string) {
	s.Comment("A time without an offset is read as UTC. For another zone, write `time: {field: %s, timezone: Europe/Berlin}`.",
		specwriter.Scalar(field))
}

func (p *proposal) writeFields(s *specwriter.Spec) {
	if p.hasSeries() {
		s.Comment("Every numeric field is aggregated. To aggregate only some, list them in fields.")
		if ids := slices.Concat(p.omitted[identifies], p.counted); len(ids) > 0 {
			s.Comment("These fields look like ids, codes or counters.")
			s.SetList("exclude_fields", ids)
		}
		if len(p.booleans) > 0 {
			s.Comment("To aggregate booleans too, as 0 and 1, uncomment the line below. The sample has %s.", few(p.booleans))
			s.Offer("booleans", "true")
		}
		return
	}
	for why, names := range p.omitted {
		if len(names) > 0 {
			s.Comment("These numeric fields are left out because %s: %s.", omissionTexts[why], few(names))
		}
	}
	if len(p.booleans) > 0 {
		s.Comment("These booleans are left out: %s. If fields lists one, the operation mean gives the share of records in which it is "+
			"true. To have globs such as \"*\" select booleans, write `booleans: true`.", few(p.booleans))
	}
	if len(p.fields) > 0 {
		s.Comment("The numeric fields to aggregate.")
		if p.positions > 0 {
			s.Comment("With [:], each position of an array has its own result. %s.", planner.WhenAll)
		}
		if slices.ContainsFunc(p.fields, stream.HasEvery) {
			s.Comment("With [*], the elements of an array are aggregated together, because a result has no room for each position.")
		}
		if slices.ContainsFunc(p.fields, func(item string) bool { return item[0] == '[' }) {
			s.Comment("Brackets around the first letter make a name a glob, which skips values of other types instead of refusing their records.")
		}
		s.SetList("fields", p.fields)
	}
	writePairs(s, "derive", p.derive, "These fields are strings. The expressions convert them, and give a missing value "+
		"for a string that they cannot read.")
	writePairs(s, "map", p.renames, "These fields are renamed, because their results would have the same "+
		"names as other results.")
}

func writePairs(s *specwriter.Spec, key string, pairs [][2]string, comment string) {
	if len(pairs) > 0 {
		s.Comment("%s", comment)
		s.SetMap(key, pairs)
	}
}

func (p *proposal) writeGroups(s *specwriter.Spec) {
	var described []string
	candidates := p.offeredGroups()
	for _, c := range candidates {
		described = append(described, fmt.Sprintf("%s (%d values)", c.name, c.values))
	}
	switch {
	case p.hasSeries():
		s.Comment("Each series gets its own results, as usual for %s. Set group_by to group them differently.", formats.Of(p.format).Title)
	case len(p.groupBy) > 0:
		s.Comment("The records hold different quantities, so each gets its own results.")
		if len(described) > 0 && p.envelope == "" {
			s.Comment("Further candidates: %s.", few(described))
		}
		s.SetList("group_by", p.groupBy)
	case len(described) > 0:
		s.Comment("All records are aggregated together. For a result per value of a field, uncomment the line "+
			"below. Candidates: %s.", few(described))
		s.Offer("group_by", specwriter.Scalar(candidates[0].name))
	case len(p.neededSeries()) == 0:
		s.Comment("All records are aggregated together, because no field looks like a candidate for group_by.")
	}
}

func (p *proposal) writeWindow(s *specwriter.Spec) {
	switch rows := p.perSecond * p.size.Seconds(); {
	case rows >= 1:
		s.Comment("At the rate of the sample, a window has about %s.", words.Count(int64(math.RoundToEven(rows)), "row"))
	case rows > 0:
		s.Comment("At the rate of the sample, some windows will be empty and produce no result.")
	default:
		s.Comment("The sample does not show a rate, so this size is only a starting point.")
	}
	if p.shortened {
		s.Comment("The topic's retention is too short for a longer window.")
	}
	if p.grace == 0 {
		s.Set("window", words.Duration(p.size))
	} else {
		p.explainGrace(s)
		s.Set("window", fmt.Sprintf("{size: %s, grace: %s}", words.Duration(p.size), words.Duration(p.grace)))
	}
	s.Comment("A record that arrives after its window has closed is kept in the dead-letter topic.")
	s.Set("late", string(spec.LateDeadLetter))
}

// explainGrace says what the grace period costs, and which sampled rows are the reason for it.
func (p *proposal) explainGrace(s *specwriter.Spec) {
	const waits = "Each result waits %s after its window ends, because "
	const cameLate = waits + "%s in the sample came up to %s late."
	grace := words.Duration(p.grace)
	longest := slices.Max(p.delays).Round(time.Millisecond)
	usual := "The default"
	if p.usualGrace > 0 {
		usual = "A grace of " + words.Duration(p.usualGrace)
	}
	switch stragglers := p.rowsLaterThan(max(p.usualGrace, p.defaultGrace())); {
	case longest == 0:
		s.Comment(waits+"the sampled times have no seconds.", grace)
	case stragglers > 0 && p.usualGrace < p.grace:
		s.Comment(cameLate+" %s would do for the rest, but rows that miss it would become dead letters.",
			grace, words.Count(stragglers, "row"), words.Duration(longest), usual)
	default:
		s.Comment(cameLate, grace, words.Count(p.rowsLaterThan(0), "row"), words.Duration(longest))
	}
	if hint := advice.CheckClocks(longest); hint != "" {
		s.Comment("%s", hint)
	}
}

func (p *proposal) writeResults(s *specwriter.Spec) {
	if len(p.fields) > 0 || p.hasSeries() {
		s.Comment("These statistics are computed for each field. Run `aggrun functions` to see the others.")
		s.SetList("operations", operations)
	} else if len(p.increases) == 0 {
		writePairs(s, "aggregates", [][2]string{{rate, "count() / window_size()"}}, "No numeric field looks like a "+
			"measurement, so records are only counted.")
	}
	p.writeAggregates(s)
}

// maxTopic is the longest name of a topic.
const maxTopic = 249

func (p *proposal) writeSink(s *specwriter.Spec) {
	topic := "{topic}-aggregated"
	if p.has(otherSink) || len(p.topic+"-aggregated") > maxTopic {
		s.Comment("The usual sink, the topic's name with -aggregated, is in use or cannot be created.")
		topic = p.name() + "-results"
	}
	s.In("sink", func() {
		s.Set("topic", specwriter.Scalar(topic))
		if p.has(jsonResults) {
			s.Comment("For results in Avro, remove this line and set --sink-registry.")
			s.Set("format", "json")
		}
		s.Comment("Each result is dated by the start of its window, and has window_start and window_end as timestamps.")
		s.Set("time", string(spec.SinkTimeStart))
		s.Set("timestamps", "true")
		p.writeTypes(s)
	})
}

// writeTypes gives each group one type, which programs that load results into a table need. The only count in a proposal
// is the field count, which is always a long.
func (p *proposal) writeTypes(s *specwriter.Spec) {
	offered := p.offeredGroups()
	switch {
	case p.hasSeries(): // The names and tags of a series are always strings.
	case p.layout.Group != "":
		s.Comment("The group is written with a single type, as a database needs it.")
		s.Set("types", fmt.Sprintf("{%s: %s}", p.layout.Group, spec.TypeString))
	case len(p.groupBy) > 0:
		s.Comment("The group is written with a single type, as a database needs it.")
		s.Set("types", p.typesOf(p.groupBy[0]))
	case len(offered) > 0:
		s.Comment("If you set group_by, uncomment this line too. It gives the group a single type, as a database needs it.")
		s.Offer("types", p.typesOf(offered[0].name))
	}
}

// typesOf returns the value of sink.types for one group. A sample cannot show that later values are numbers too, so the
// type is string unless the schemas promise another one.
func (p *proposal) typesOf(group string) string {
	var types []stream.KeyType
	for _, c := range p.columns {
		if name, _ := p.reference(c); name != group {
			continue
		}
		for _, schema := range p.schemas {
			info, _, _ := schema.Field(c.path.name()) // A schema without the field adds no type.
			types = append(types, info.KeyTypes...)
		}
	}
	slices.Sort(types)
	types = slices.Compact(types)

	typ := spec.TypeString
	switch {
	case slices.Equal(types, []stream.KeyType{stream.KeyInteger}):
		typ = spec.TypeLong
	case slices.Equal(types, []stream.KeyType{stream.KeyBoolean}):
		typ = spec.TypeBoolean
	}
	return fmt.Sprintf("{%s: %s}", specwriter.Scalar(stream.GroupName(group)), typ)
}

// offeredGroups returns the candidates for group_by that the spec names in a comment, the best first.
func (p *proposal) offeredGroups() []candidate {
	return slices.DeleteFunc(slices.Clone(p.candidates), func(c candidate) bool { return slices.Contains(p.neededSeries(), c.name) })
}

// few lists names for a comment.
func few(names []string) string { return words.List(names, 12) }
