package preflight

import (
	"context"
	"slices"

	"github.com/aggrun/aggrun/internal/report/advice"
	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/aggrun/aggrun/pipeline/format/formats"
	"github.com/aggrun/aggrun/spec"
)

// This file recognizes topics in another format than the spec says. Each of their records would be a
// dead letter, and would not be read again when the spec is fixed.

// otherFormat returns a Stop if the last records are plainly of another format than the source says.
func (c *check) otherFormat(a *Topic) error {
	source, values := c.source(a), a.lastValues()
	path := source.Path + ".format"
	switch f, ok := formats.Recognize(values...); {
	case ok && contradicts(f, *source, values) && f.Name != spec.FormatText: // A few damaged records also look like text.
		return stopf(finding.WrongFormat, path, "its records are %s, but the spec expects another format. Write %s",
			f.Title, c.set(path, string(f.Name)))
	case !source.NeedsRegistry() && len(values) > 0 && !slices.ContainsFunc(values, func(v []byte) bool { return !hasSchemaID(*source, v) }):
		serializers, isSure := format.PrimitiveSerializer(values...)
		if isSure {
			return primitiveValues(path, values[0], serializers)
		}
		if serializers != "" {
			return stopf(finding.WrongFormat, path, "its values all have 8 bytes and begin with 0x00. If they are from Kafka's "+
				"LongSerializer, %s. If they begin with a schema id, remove %s, and configure the source registry",
				format.PrimitiveRemedy, c.remove(path))
		}
		return stopf(finding.WrongFormat, path, "its records begin with a schema id, so they need a schema registry. "+
			"Remove %s, and configure the source registry", c.remove(path))
	}
	return nil
}

// contradicts reports whether values that were recognized as one format speak against that of their source. Numbers and
// lines such as "GET status=200" are valid in other formats too, so only JSON objects speak against plain text.
func contradicts(found format.Format, source spec.Source, values [][]byte) bool {
	if source.Format == spec.FormatText {
		return found.Name != spec.FormatText && !slices.ContainsFunc(values, func(v []byte) bool { return v[0] != '{' })
	}
	return found.Name != source.Format
}

// primitiveValues returns the Stop for a topic whose values are from one of Kafka's serializers for numbers.
func primitiveValues(path string, example []byte, serializers string) error {
	return stopf(finding.WrongFormat, path, "its values, such as 0x%x, seem to be from Kafka's %s. %s",
		example, serializers, format.PrimitiveRemedy)
}

// lastValues returns the values of the last records, except the empty ones.
func (a *Topic) lastValues() (values [][]byte) {
	for _, r := range a.Last() {
		if len(r.Value) > 0 {
			values = append(values, r.Value)
		}
	}
	return values
}

// doubtFormat warns if the last records look like another format, but not surely enough to refuse them.
// unread says that none of them can be read.
func (c *check) doubtFormat(a *Topic, unread bool) {
	source, values := c.source(a), a.lastValues()
	path := source.Path + ".format"
	serializers, isPrimitive := format.PrimitiveSerializer(values...)
	switch f, ok := formats.Recognize(values...); {
	case unread && isPrimitive:
		doubt := finding.New(finding.FormatDoubtful, "Recent records from topic %s cannot be decoded, and seem to be from "+
			"Kafka's %s. %s.", a.Name, serializers, format.PrimitiveRemedy)
		c.warn(path, doubt.On(a.Name).Titled("Records look like binary numbers without a schema"))
	case ok && f.Name == spec.FormatText && source.Format != spec.FormatText && unread:
		doubt := finding.New(finding.FormatDoubtful, "Recent records from topic %s cannot be decoded, and look like plain "+
			"text. If they are, write %s, and take their fields from the string value under derive.", a.Name, c.set(path, string(f.Name)))
		c.warn(path, doubt.On(a.Name).Titled("Records look like plain text"))
	case ok && contradicts(f, *source, values) && f.Name != spec.FormatText:
		doubt := finding.New(finding.FormatDoubtful, "Recent records from topic %s look like %s, but the spec expects "+
			"another format, so results may be wrong. If they are %[2]s, write %s.", a.Name, f.Title, c.set(path, string(f.Name)))
		c.warn(path, doubt.On(a.Name))
	case !ok && unread && source.Format != spec.FormatProtobuf && formats.LikeProtobuf(values):
		example := c.plan.Spec.Advise(advice.Set(path+".type", string(spec.FormatProtobuf)), advice.Set(path+".schema", "record.proto"))
		doubt := finding.New(finding.FormatDoubtful, "Recent records from topic %s cannot be decoded, and look like "+
			"Protobuf without a schema id. If they are, write %s, with the path of your own .proto file.",
			a.Name, example.String())
		c.warn(path, doubt.On(a.Name).Titled("Records look like Protobuf without a schema id"))
	}
}

// hasSchemaID reports whether a value begins with a schema id that a format does not skip.
func hasSchemaID(source spec.Source, value []byte) bool {
	_, _, err := format.Header(value)
	return err == nil && len(formats.AsJSON(source, value)) == 0
}

// checkFormats refuses topics that need no registry, if none of their last records can be read and these
// are of another format. A topic that the group has read before goes on, since it may only have bad records.
func checkFormats(ctx context.Context, c *check, all Topics) {
	all = all.where(func(a *Topic) bool {
		return !c.source(a).NeedsRegistry() && !c.report.Commits.Has(stream.Partition{Topic: a.Name})
	})
	c.readTails(ctx, all)
	for _, a := range all {
		unread := slices.ContainsFunc(c.allBad(ctx, a), func(b stream.BadRecord) bool { return !b.LeftOut })
		if wrong := c.otherFormat(a); wrong != nil && unread {
			a.refuse(wrong)
		} else {
			c.doubtFormat(a, unread)
		}
	}
}
