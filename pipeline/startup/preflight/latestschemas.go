package preflight

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/aggrun/aggrun/internal/inquiry"
	"github.com/aggrun/aggrun/internal/report/advice"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/aggrun/aggrun/pipeline/format/registry"
	"github.com/aggrun/aggrun/spec"
	"github.com/twmb/franz-go/pkg/kgo"
)

// findSchemas finds the schemas from which topics start: the latest of the topic's subject, or else
// those of its last records. A topic without records is left without a schema. Plain JSON has none.
func findSchemas(ctx context.Context, c *check, all Topics) {
	all = all.where(func(a *Topic) bool { return !c.isPlain(a) })
	findLatest(ctx, c, all)
	without := all.Usable().where(func(a *Topic) bool { return a.latest == nil })
	c.readTails(ctx, without)
	cluster.Each(without, func(a *Topic) { a.Err = findInRecords(ctx, c, a) })
	readKnown(ctx, c, without)
}

// findLatest finds the newest schemas of the topics' subjects. Registries are asked about a few at a time.
func findLatest(ctx context.Context, c *check, all Topics) {
	cluster.Each(all.where(func(a *Topic) bool { return a.latest == nil && !c.isPlain(a) }), func(a *Topic) {
		ctx, cancel := inquiry.WithTimeout(ctx, c.Limits.Registry)
		defer cancel()
		a.latest, a.Err = c.schemas.Latest(ctx, a.Source, a.Name+"-value")
		if a.registered = a.latest; a.latest != nil && a.latest.HasMessages() { // only records say which of them the topic has
			a.latest = nil
		}
	})
}

// findInRecords finds the types of a topic's last records. If one of them can be used, the others are
// no error.
func findInRecords(ctx context.Context, c *check, a *Topic) error {
	if a.Tail.Err != nil {
		return a.Tail.Err
	}
	ids, err := c.schemas.IDs(ctx, a.Source, a.Name, a.Last())
	if err != nil {
		return err
	}
	a.Schemas, err = typesOf(ctx, c, a, ids, 0)
	if len(a.Schemas) == 0 && err == nil && c.UntilEnd { // there is no next look
		a.Schemas, err = typesOf(ctx, c, a, ids, c.Limits.Schema)
	}
	switch {
	case err != nil:
		return err
	case len(a.Schemas) > 0:
		if areMismatches(c.allBad(ctx, a)) {
			return c.wrongRegistry(a, "the registry has other schemas under these ids")
		}
	case len(ids) > 0:
		return c.unknownIDs(a, ids)
	default:
		if err := c.otherFormat(a); err != nil {
			return err
		}
		c.doubtFormat(a, true)
	}
	return nil
}

// unknownIDs returns the error of a topic whose last records seem to have ids that the registry does not know.
func (c *check) unknownIDs(a *Topic, ids []registry.ID) error {
	values := a.lastValues()
	serializers, isSure := format.PrimitiveSerializer(values...)
	switch {
	case isSure:
		return primitiveValues(c.source(a).Path+".format", values[0], serializers)
	case serializers != "":
		return c.wrongRegistry(a, fmt.Sprintf("%v, unless its values of 8 bytes are from Kafka's LongSerializer, which aggrun cannot read", ids))
	}
	return c.wrongRegistry(a, ids)
}

func typesOf(ctx context.Context, c *check, a *Topic, ids []registry.ID, patience time.Duration) (types []*format.Schema, unusable error) {
	for _, id := range ids {
		switch schema, err := c.schemas.ByID(ctx, a.Source, a.Name, id, patience); {
		case errors.As(err, new(*registry.SchemaError)):
			unusable = err
		case err != nil:
			return nil, err
		case schema != nil && schema.HasMessages():
			types = append(types, messagesOf(ctx, c, a, a.Last(), id, schema)...)
		case schema != nil:
			types = append(types, schema)
		}
	}
	if len(types) > 0 {
		return types, nil
	}
	return nil, unusable
}

// messagesOf returns the types that the last records with an id choose in their schema. If none does, the
// worker reports why.
func messagesOf(ctx context.Context, c *check, a *Topic, last []*kgo.Record, id registry.ID, several *format.Schema) (types []*format.Schema) {
	framing := c.schemas.Framing(a.Source, a.Name)
	for _, rec := range last {
		if found, body, err := framing.Split(ctx, rec.Value, rec.Headers); err == nil && found == id {
			if m, _, err := several.Message(body); err == nil && !slices.Contains(types, m) {
				types = append(types, m)
			}
		}
	}
	if len(types) == 0 {
		return []*format.Schema{several}
	}
	return types
}

// readKnown lets topics be read that the group has read before, though the registry no longer knows
// their last schemas: their records are done, and the shard needs all of its topics.
func readKnown(ctx context.Context, c *check, all Topics) {
	all = all.where(func(a *Topic) bool { return errors.As(a.Err, new(*wrongRegistry)) })
	if len(all) == 0 {
		return
	}
	commits, err := c.commits(ctx)
	for _, a := range all {
		if err != nil || slices.ContainsFunc(a.Partitions, func(id stream.Partition) bool { return commits[id].Offset > 0 }) {
			a.Err = err
		}
	}
}

// areMismatches reports whether there are bad records, and none of them matches its schema.
func areMismatches(bad []stream.BadRecord) bool {
	return len(bad) > 0 && !slices.ContainsFunc(bad, func(b stream.BadRecord) bool { return b.Kind != stream.BadMismatch })
}

// wrongRegistry says that a registry has none of the schemas of the last records of topics.
// Then the registry is wrong, and not the records. Such a topic is not read before that is fixed:
// otherwise all of its records would be dead letters.
type wrongRegistry struct {
	registry string
	topics   []string      // with the ids
	advice   advice.Advice // to read the sink registry, unless that is the one
}

func (c *check) wrongRegistry(a *Topic, ids any) error {
	e := &wrongRegistry{registry: c.source(a).Registry, topics: []string{fmt.Sprintf("%s: %v", a.Name, ids)}}
	if e.registry != spec.SinkRegistry {
		e.advice = c.set(c.source(a).Path+".registry", spec.SinkRegistry)
	}
	return e
}

func (e *wrongRegistry) Advice() advice.Advice { return e.advice }

func (e *wrongRegistry) Error() string {
	results := ""
	if !e.advice.IsZero() {
		results = "If the records are results of another pipeline, write " + e.advice.String() + ". "
	}
	return fmt.Sprintf("the %s registry does not know the schema ids in the last records of %s (%s). "+
		"Check that it is the right registry. %sIf the schemas are lost, exclude the topics from the source",
		e.registry, words.Plural(len(e.topics), "topic"), words.List(e.topics, 5), results)
}
