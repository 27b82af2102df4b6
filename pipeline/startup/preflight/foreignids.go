package preflight

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/aggrun/aggrun/pipeline/format/registry"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file warns of records whose schema id names the schema of another topic. Apicurio's serializer can
// write its global id in place of Confluent's, and each registry counts for itself. Avro has no names in
// its bytes, so such a record may well be decoded, with its values in the wrong fields. Errors of the
// registry are ignored: then nothing can be told.

// listedVersions is how many versions of a subject Schemas.Versions returns at most.
const listedVersions = 100

// foreignID is an id whose schema is no version of a topic's subject.
type foreignID struct {
	id   registry.ID
	name string // of its record; "" if it is none
}

// RecentCheck looks at the last records of a partition, and returns what to log. It keeps none of them.
type RecentCheck func(ctx context.Context, last []*kgo.Record) []finding.Finding

// warnOfForeignIDs compares the ids in the last records of new topics with their subjects. A start does not fetch
// records for that alone: it would get a whole batch of each partition, and the worker reads them anyway.
func warnOfForeignIDs(ctx context.Context, c *check, all Topics) {
	all = all.where(func(a *Topic) bool { return a.registered != nil && c.source(a).NeedsRegistry() })
	if c.Sample > 0 || c.Backfill {
		c.readTails(ctx, all)
	}
	cluster.Each(all, func(a *Topic) {
		if a.Tail == nil {
			a.CheckRecent = c.checkIDsLater(a)
		} else {
			a.foreign = findForeignID(ctx, c, a, a.Last(), new(sync.Map))
		}
	})
	for _, a := range all.where(func(a *Topic) bool { return a.foreign != nil }) {
		c.warn(c.topicsPath(a.Source), a.foreign.warning(a))
	}
}

func (f *foreignID) warning(a *Topic) finding.Finding {
	schema := f.id.String()
	attrs := []any{"topic", a.Name, "subject", a.Name + "-value", "schema", schema}
	if f.name != "" {
		attrs = append(attrs, "record", f.name)
		schema += " (record " + f.name + ")"
	}
	return finding.New(finding.SchemaForeign, "Recent records from topic %s have schema id %s, which is not a version "+
		"of subject %[1]s-value, so their values may be read into the wrong fields. Check that the producer uses the "+
		"same registry as aggrun. With Apicurio's serializer, also check that apicurio.registry.use-id is contentId.",
		a.Name, schema).On(a.Name).With(attrs...)
}

// checkIDsLater returns a check that warns once. It keeps only what it needs, since it lasts as long as the pipeline runs.
// A reader waits for it, for each partition that it is given. So it asks the registry about each id only once.
func (c *check) checkIDsLater(of *Topic) RecentCheck {
	c = &check{Known: Known{Limits: c.Limits}, schemas: c.schemas}
	a, told := &Topic{Name: of.Name, Source: of.Source, registered: of.registered}, new(atomic.Bool)
	checked := new(sync.Map)
	return func(ctx context.Context, last []*kgo.Record) []finding.Finding {
		if foreign := findForeignID(ctx, c, a, last, checked); foreign != nil && !told.Swap(true) {
			return []finding.Finding{foreign.warning(a)}
		}
		return nil
	}
}

// findForeignID returns the first such id of a topic, or nil. It asks the registry nothing while records
// have the newest version. It skips the ids in checked, and adds the others.
func findForeignID(ctx context.Context, c *check, a *Topic, last []*kgo.Record, checked *sync.Map) *foreignID {
	ctx, cancel := context.WithTimeout(ctx, c.Limits.Registry)
	defer cancel()
	ids, _ := c.schemas.IDs(ctx, a.Source, a.Name, last)
	var versions []*format.Schema
	for _, id := range ids {
		if _, again := checked.LoadOrStore(id, true); again {
			continue
		}
		schema, _ := c.schemas.ByID(ctx, a.Source, a.Name, id, 0)
		isIt := func(version *format.Schema) bool { return sameVersion(id, schema, version) }
		if schema == nil || isIt(a.registered) { // the worker reports an unknown id
			continue
		}
		if versions == nil {
			if versions, _ = c.schemas.Versions(ctx, a.Source, a.Name+"-value"); len(versions) == 0 || len(versions) >= listedVersions {
				return nil
			}
		}
		if slices.ContainsFunc(versions, isIt) {
			continue
		}
		if name := recordName(ctx, c, a, last, id, schema); !hasOwnSubject(ctx, c, a, name) {
			return &foreignID{id, name}
		}
	}
	return nil
}

// sameVersion compares texts, since a schema can have ids of several kinds. For a global id, Apicurio rewrites the
// text of an Avro schema that has references, so the name of the record has to do.
func sameVersion(id registry.ID, schema, version *format.Schema) bool {
	rewritten := id.Number < 0 && len(version.References()) > 0 && len(schema.References()) == 0
	return version.Text() == schema.Text() || rewritten && slices.Equal(version.Names(), schema.Names())
}

// recordName returns the full name of the type that records with an id have, or "".
func recordName(ctx context.Context, c *check, a *Topic, last []*kgo.Record, id registry.ID, schema *format.Schema) string {
	if schema.HasMessages() {
		schema = messagesOf(ctx, c, a, last, id, schema)[0]
	}
	if names := schema.Names(); len(names) > 0 {
		return names[0]
	}
	return ""
}

// hasOwnSubject reports whether producers name subjects after a record, alone or with the topic, or
// whether that cannot be ruled out. Then the topic's subject does not list its types.
func hasOwnSubject(ctx context.Context, c *check, a *Topic, record string) bool {
	return record != "" && slices.ContainsFunc([]string{record, a.Name + "-" + record}, func(subject string) bool {
		latest, err := c.schemas.Latest(ctx, a.Source, subject)
		return latest != nil || err != nil
	})
}
