package postgres

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/aggrun/aggrun/pipeline/export/table"
	"github.com/jackc/pgx/v5"
)

// This file looks after all tables that a process exports to one database, with one transaction every few seconds. A feed
// that has nothing to write still has to notice a restore and to keep its lease, and there may be hundreds of them.
//
// A look reports no error. It only spares a feed its own query while nothing has changed. The Monitor also keeps what the
// process has seen of tables (vanished.go) and of other writers (lease.go).

// LookEvery is how often Monitor.Look has to be called.
const LookEvery = 2 * time.Second

// Monitor watches the feeds of one database. Several goroutines can use it at once, but only one may call Look.
type Monitor struct {
	renewed    time.Time // when the leases were last renewed
	foundEmpty sync.Map  // the OIDs of the tables that have been reported as empty, by their names with the schema

	mu    sync.Mutex
	db    *Database // with the newest connection string
	feeds map[*Watch]*watched
	// These outlast the feeds, and so a reload of the spec and a rebalance.
	tables map[table.Name]seenTable       // by their names in the spec
	topics map[table.Name]map[string]bool // all that any worker has exported to each table, by its name with the schema
	rivals map[feedID]*rival
}

// seenTable is a table as it was last seen.
type seenTable struct {
	name      table.Name // with the schema
	oid       uint32
	oldestEnd int64 // see History
}

// NewMonitor returns a Monitor without feeds.
func NewMonitor() *Monitor {
	return &Monitor{
		feeds:  map[*Watch]*watched{},
		tables: map[table.Name]seenTable{},
		topics: map[table.Name]map[string]bool{},
		rivals: map[feedID]*rival{},
	}
}

// feedID identifies a feed within a database.
type feedID struct {
	name                table.Name // with the schema
	group, sink, writer string
}

func (s *Store) id() feedID {
	return feedID{name: s.existing.Name, group: s.Group, sink: s.Target.Sink, writer: s.writer()}
}

// watched is a feed with the outcome of the last look. Only digest and seen change, under the lock of the Monitor.
type watched struct {
	feedID
	digest string
	seen   time.Time
}

// Watch is the place of one sink in a Monitor, which its successive Stores share.
type Watch struct{ monitor *Monitor }

// Watch returns a Watch for a sink. Its lease is renewed until Close is called.
func (m *Monitor) Watch() *Watch { return &Watch{monitor: m} }

// Close ends the renewals. It does not give the lease up, or a second writer would take it at each restart.
func (w *Watch) Close() {
	w.monitor.mu.Lock()
	defer w.monitor.mu.Unlock()
	delete(w.monitor.feeds, w)
}

// follow makes the Monitor watch the table that a Store has found.
func (w *Watch) follow(s *Store) {
	m := w.monitor
	m.mu.Lock()
	defer m.mu.Unlock()
	m.db = s.Database
	delete(m.feeds, w)
	if s.existing.hasOffsets() {
		m.feeds[w] = &watched{feedID: s.id()}
	}
}

func (m *Monitor) remember(target table.Target, seen seenTable) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.tables[target.Name] = seen
	m.addTopic(seen.name, target.Sink)
	if target.Updates != "" {
		m.addTopic(seen.name, target.Updates)
	}
}

// addTopic needs the lock.
func (m *Monitor) addTopic(name table.Name, topic string) {
	if m.topics[name] == nil {
		m.topics[name] = map[string]bool{}
	}
	m.topics[name][topic] = true
}

// lastSeen returns a table as this process last saw it, or the zero value.
func (m *Monitor) lastSeen(nameInSpec table.Name) seenTable {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.tables[nameInSpec]
}

func (m *Monitor) topicsOf(name table.Name) []string {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Sorted(maps.Keys(m.topics[name]))
}

// observe takes a look at the lease of a feed. It returns nil if the feed's writer may claim it.
func (m *Monitor) observe(id feedID, held lease, hasTable bool) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if held.holder == "" && m.rivals[id] == nil || held.holder == id.writer {
		return nil
	}
	if m.rivals[id] == nil {
		m.rivals[id] = &rival{}
	}
	return m.rivals[id].observe(held, id.writer, hasTable, time.Now())
}

func (m *Monitor) forgetRival(id feedID) {
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.rivals, id)
}

// IsUndisturbed reports whether the Monitor has recently seen just what Positions has last read.
func (s *Store) IsUndisturbed() bool {
	m := s.Watch.monitor
	m.mu.Lock()
	defer m.mu.Unlock()
	f := m.feeds[s.Watch]
	return f != nil && f.digest == s.digest && time.Since(f.seen) < 2*LookEvery
}

// allPositions aggregates the offsets of a feed for digestOf.
const allPositions = `array_agg((next_offset, moved_offset, extract(epoch FROM missing_from), extract(epoch FROM missing_to))::text
    ORDER BY topic, partition)`

// digestOf returns an expression whose text changes with all that Store.Positions depends on, but not with a renewal of
// the lease. The arguments after the first are expressions.
func digestOf(offsets, tableName, quotedName, sink, positions string) string {
	return fmt.Sprintf(`(SELECT encode(sha256(textsend(concat(%s, %s,
    (SELECT (tableoid, topic_id, next_offset, moved_offset, written_columns)::text FROM %s WHERE %s)))), 'hex'))`,
		shapeOf(quotedName), positions, offsets, ofLease(tableName, sink))
}

// Look reads the state of all feeds, and renews their leases when that is due. The renewal is a transaction of its own,
// so that it does not depend on the larger query.
func (m *Monitor) Look(ctx context.Context) {
	if time.Since(m.renewed) >= renewEvery {
		m.renewed = time.Now()
		m.inEachSchema(ctx, queueRenewal)
	}
	m.inEachSchema(ctx, m.queueLook)
}

// inEachSchema sends the statements that add gives for the feeds of each schema.
func (m *Monitor) inEachSchema(ctx context.Context, add func(*pgx.Batch, []*watched)) {
	db, schemas := m.bySchema()
	send := func(schemas ...[]*watched) error {
		batch := newBatch()
		for _, feeds := range schemas {
			add(batch, feeds)
		}
		return db.send(ctx, batch)
	}
	if len(schemas) == 0 {
		return
	}
	if err := send(schemas...); err != nil && len(schemas) > 1 { // One schema that is locked or gone must not cost the others their leases.
		for _, feeds := range schemas {
			_ = send(feeds)
		}
	}
}

func (m *Monitor) bySchema() (*Database, [][]*watched) {
	m.mu.Lock()
	defer m.mu.Unlock()
	schemas := map[string][]*watched{}
	for _, f := range m.feeds {
		schemas[f.name.Schema] = append(schemas[f.name.Schema], f)
	}
	return m.db, slices.Collect(maps.Values(schemas))
}

// queueLook adds the statements for the feeds of one schema to a batch.
func (m *Monitor) queueLook(batch *pgx.Batch, feeds []*watched) {
	var names, groups, sinks, quotedNames []string
	for _, f := range feeds {
		names = append(names, f.name.Table)
		groups = append(groups, f.group)
		sinks = append(sinks, f.sink)
		quotedNames = append(quotedNames, f.name.SQL())
	}
	offsets := feeds[0].name.Offsets().SQL()

	// The key of the offsets has no sink, so a subquery for each feed would read those of all sinks of its table.
	digests := fmt.Sprintf(`
SELECT n - 1, %s FROM unnest($1::text[], $2::text[], $3::text[], $4::text[]) WITH ORDINALITY AS f (name, reader, sink, quoted, n)
LEFT JOIN (SELECT table_name, consumer_group, sink, %s FROM %s WHERE table_name = ANY ($1) GROUP BY 1, 2, 3)
  AS o (name, reader, sink, positions) USING (name, reader, sink)`,
		digestOf(offsets, "f.name", "f.quoted", "f.sink", "o.positions"), allPositions, offsets)
	var index int
	var digest string
	queue(batch, digests, []any{names, groups, sinks, quotedNames}, []any{&index, &digest}, func() {
		m.mu.Lock()
		defer m.mu.Unlock()
		feeds[index].digest = digest
		feeds[index].seen = time.Now()
	})

	topics := "SELECT DISTINCT table_name, topic FROM " + offsets + " WHERE table_name = ANY ($1) AND partition >= 0"
	name := feeds[0].name
	var topic string
	queue(batch, topics, []any{names}, []any{&name.Table, &topic}, func() {
		m.mu.Lock()
		defer m.mu.Unlock()
		m.addTopic(name, topic)
	})
}
