package postgres

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/aggrun/aggrun/pipeline/internal/export/table"
	"github.com/jackc/pgx/v5"
)

// This file looks after all tables that a process exports to one database, with one transaction every few seconds. A feed
// that has nothing to write still has to notice a restore and to keep its lease, and there may be hundreds of them.
//
// The Monitor judges nothing and reports no error. It only spares a feed its own query while nothing has changed.

// LookEvery is how often Monitor.Look has to be called.
const LookEvery = 2 * time.Second

// Monitor watches the feeds of one database. Several goroutines can use it at once, but only one may call Look.
type Monitor struct {
	renewed time.Time // when the leases were last renewed

	mu    sync.Mutex
	db    *Database // with the newest connection string
	feeds map[*Watch]*watched
	// These outlast the feeds, and so a reload of the spec and a rebalance.
	tables map[table.Name]Existing        // as each was last seen, by its name in the spec
	topics map[table.Name]map[string]bool // all that any worker has exported to each table, by its name with the schema
}

// NewMonitor returns a Monitor without feeds.
func NewMonitor() *Monitor {
	return &Monitor{feeds: map[*Watch]*watched{}, tables: map[table.Name]Existing{}, topics: map[table.Name]map[string]bool{}}
}

// watched is a feed with the outcome of the last look. Only digest and seen change, under the lock of the Monitor.
type watched struct {
	name                table.Name
	group, sink, writer string

	digest string
	seen   time.Time
}

// Watch is what the successive Stores of one sink have in common. Only one goroutine may use it.
type Watch struct {
	monitor *Monitor
	rival   rival
}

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
	if s.existing.HasOffsets {
		m.feeds[w] = &watched{name: s.existing.Name, group: s.Group, sink: s.Target.Sink, writer: s.writer()}
	}
	if s.existing.OID != 0 && s.existing.HasOffsets && s.existing.Check() == nil {
		m.tables[s.Target.Name] = s.existing
		m.addTopic(s.existing.Name, s.Target.Sink)
	}
}

// addTopic needs the lock.
func (m *Monitor) addTopic(name table.Name, topic string) {
	if m.topics[name] == nil {
		m.topics[name] = map[string]bool{}
	}
	m.topics[name][topic] = true
}

// recall returns the OID that a table had when this process last saw it, or 0, and the topics from which it was filled.
func (m *Monitor) recall(name table.Name) (oid uint32, topics []string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	former := m.tables[name]
	return former.OID, slices.Sorted(maps.Keys(m.topics[former.Name]))
}

// IsUndisturbed reports whether the Monitor has recently seen just what Positions has last read.
func (s *Store) IsUndisturbed() bool {
	m := s.Watch.monitor
	m.mu.Lock()
	defer m.mu.Unlock()
	f := m.feeds[s.Watch]
	return f != nil && f.digest == s.digest && time.Since(f.seen) < 2*LookEvery
}

// digestOf returns an expression whose text changes with all that Store.Positions depends on, but not with a renewal of
// the lease. The arguments after the first are expressions for the first four of Store.feedArgs.
func digestOf(offsets, tableName, group, sink, quotedName string) string {
	return fmt.Sprintf(`(SELECT encode(sha256(textsend(concat(%[2]s,
    (SELECT (tableoid, topic_id, next_offset, moved_offset, written_columns)::text FROM %[1]s WHERE %[3]s),
    ARRAY(SELECT (next_offset, moved_offset, extract(epoch FROM missing_from), extract(epoch FROM missing_to))::text
      FROM %[1]s WHERE table_name = %[4]s AND consumer_group = %[5]s AND sink = %[6]s ORDER BY topic, partition)))), 'hex'))`,
		offsets, shapeOf(quotedName), ofLease(tableName, sink), tableName, group, sink)
}

// Look reads the state of all feeds, and renews their leases when that is due.
func (m *Monitor) Look(ctx context.Context) {
	db, schemas := m.bySchema()
	if len(schemas) == 0 {
		return
	}
	renews := time.Since(m.renewed) >= renewEvery
	lookAt := func(schemas ...[]*watched) error {
		batch := newBatch()
		for _, feeds := range schemas {
			m.queueLook(batch, feeds, renews)
		}
		return db.send(ctx, batch)
	}
	err := lookAt(schemas...)
	if err == nil && renews {
		m.renewed = time.Now()
	}
	if err != nil && len(schemas) > 1 { // One schema that is locked or gone must not cost the others their leases.
		for _, feeds := range schemas {
			_ = lookAt(feeds)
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
func (m *Monitor) queueLook(batch *pgx.Batch, feeds []*watched, renews bool) {
	var names, groups, sinks, quotedNames, writers []string
	for _, f := range feeds {
		names = append(names, f.name.Table)
		groups = append(groups, f.group)
		sinks = append(sinks, f.sink)
		quotedNames = append(quotedNames, f.name.SQL())
		writers = append(writers, f.writer)
	}
	offsets := feeds[0].name.Offsets().SQL()

	digests := "SELECT n - 1, " + digestOf(offsets, "f.name", "f.reader", "f.sink", "f.quoted") +
		" FROM unnest($1::text[], $2::text[], $3::text[], $4::text[]) WITH ORDINALITY AS f (name, reader, sink, quoted, n)"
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

	if renews {
		batch.Queue(renewLeases(offsets), names, sinks, writers)
	}
}
