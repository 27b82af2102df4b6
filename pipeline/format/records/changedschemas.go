package records

import (
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/aggrun/aggrun/pipeline/format/registry"
)

// This file finds fields that are not numbers in a writer schema, but were aggregated in an earlier one. Unless the spec
// lists such a field by name, its records still count, and only its statistics become null. No result depends on this file.
//
// Suppose that temperature is a double in version 1, a string in version 2, and a double again in version 3. Each record
// of version 2 keeps the problem active, and the other versions never raise it. A schema is compared with those that the
// topic's records have used in this process, and with its earlier versions in the registry, so that a restart finds the
// change again. Schemas of differently named records are not compared, since a topic can hold several kinds of records.

// usedSchemas are the writer schemas of the records that were read from a topic. The serde's lock guards them.
type usedSchemas struct {
	watches map[writerSchema]*schemaWatch
	inOrder []*format.Schema // with the source's names; only ever appended to
}

// mostCompared limits the schemas of a topic that one schema is compared with at a time.
const mostCompared = 20

// schemaWatch checks one writer schema of a topic. All decoders share it.
type schemaWatch struct {
	serde  *Serde
	topic  topicShard
	id     registry.ID
	schema *format.Schema // with the source's names
	due    throttle

	mu          sync.Mutex
	used        int  // how many of the topic's used schemas have been compared
	columns     int  // how many columns of the layout have been checked
	hasVersions bool // the versions in the registry have been compared, or need not be
	lookup      throttle
	changes     *TypeChanges
	repeat      throttle
}

// watchSchema returns the watch of a schema that a record uses, or nil if it needs none. The caller holds the lock.
func (s *Serde) watchSchema(t topicShard, w writerSchema, schema *format.Schema) *schemaWatch {
	if s.isTrial || len(s.plan.Operations) == 0 || !t.framed {
		return nil
	}
	used := &t.health.schemas
	if used.watches[w] != nil || len(used.watches) >= maxDecoders {
		return used.watches[w]
	}
	if used.watches == nil {
		used.watches = map[writerSchema]*schemaWatch{}
	}
	needsVersions := s.numbers != nil && s.mayHaveChanged(t.source, schema)
	used.watches[w] = &schemaWatch{
		serde: s, topic: t, id: w.id, schema: schema, hasVersions: !needsVersions,
		changes: NewTypeChanges(s.plan, t.source, t.name, schema, "schema "+w.id.String()),
	}
	used.inOrder = append(used.inOrder, schema)
	return used.watches[w]
}

// mayHaveChanged reports whether a schema has a field that a glob would select if it were a plain number, or
// an array. Any field may have been an array.
func (s *Serde) mayHaveChanged(source int, schema *format.Schema) bool {
	return s.plan.Sources[source].HasArrays() || slices.ContainsFunc(schema.NonNumbers(), func(path string) bool {
		selected, _ := s.plan.Opens(source, path, strings.Contains(path, "."))
		return selected
	})
}

// check is called when the gathered records, which have the schema, have been decoded.
func (w *schemaWatch) check(rs *rowDecoder) {
	// Another decoder may hold the lock while it waits for the registry.
	if !w.due.passes(rs.now, time.Second) || !w.mu.TryLock() {
		return
	}
	defer w.mu.Unlock()
	w.compareWithUsed()
	w.compareWithVersions(rs.ctx, rs.now)
	w.mentionOthers(rs.layout.Columns)
	if len(w.changes.fields) == 0 || !rs.anyPasses() || !w.repeat.passes(rs.now, repeatEvery) {
		return
	}
	var found []finding.Finding
	for i, f := range w.changes.Findings() {
		field := w.changes.fields[i]
		found = append(found, w.serde.aboutField(w.topic, field.path, f).With("type", field.to, "schema", w.id.String()))
	}
	w.serde.Problems.Observe(found...)
}

// anyPasses reports whether where accepts one of the gathered records.
func (rs *rowDecoder) anyPasses() bool {
	for i := range rs.n {
		if !rs.leavesOut(rs.decoder.tests, rs.from[rs.places[i]], rs.bodies[i]) {
			return true
		}
	}
	return false
}

func (w *schemaWatch) compareWithUsed() {
	w.serde.mu.Lock()
	all := w.topic.health.schemas.inOrder
	w.serde.mu.Unlock()
	for _, other := range slices.Backward(all[max(w.used, len(all)-mostCompared):]) {
		w.changes.Compare(other, false)
	}
	w.used = len(all)
}

// mentionOthers reports the fields that have not changed, but are numbers only in other topics of the sink, or in
// other kinds of records.
func (w *schemaWatch) mentionOthers(columns []stream.Column) {
	aggregated := sync.OnceValue(w.changes.aggregated)
	for _, c := range columns[min(w.columns, len(columns)):] {
		path := strings.TrimSuffix(c.Path, stream.Every)
		hasChanged := w.changes.index(path) >= 0
		if !c.Optional || c.Form != stream.Number || hasChanged {
			continue
		}
		if info, exists, _ := w.schema.Field(c.Path); exists && !info.Forms.Has(stream.Number) && !aggregated()[path] {
			f := finding.Problem(finding.NumbersNotAggregated, "Field %s of topic %s is of type %s in schema %s, but is a number in "+
				"other schemas. Its statistics leave out the records with this schema.", c.Path, w.topic.name, info.Type, w.id).
				Titled("A field is a number in only some schemas").
				Do("If these records should count, convert the field with the derive setting of the source.")
			w.serde.Problems.Mention(w.serde.aboutField(w.topic, c.Path, f).With("type", info.Type, "schema", w.id.String()))
		}
	}
	w.columns = max(w.columns, len(columns))
}
