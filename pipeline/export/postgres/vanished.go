package postgres

import (
	"context"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/export/feed"
	"github.com/aggrun/aggrun/pipeline/export/table"
)

// This file decides whether a table that has vanished under a running worker may be created again.
//
// Say that the table had a year of results, of which Kafka has a week, and an administrator recreates the database to load
// a dump. If the worker creates the table first and loads the week, the dump's COPY fails on a duplicate key, and the rest
// of the year is missing. The worker cannot know whether a dump is coming, so it asks.

// restorePause is the time that a script gets between dropping a table and creating it again.
const restorePause = 5 * time.Second

// History says what a table had in it.
type History struct {
	Topics []string // from which it was filled
	// OldestEnd is the earliest end of a window in ns since the epoch, 0 if the table was empty, or the lowest number if
	// that took too long to find. A table can be older than its topics, for example after a move to another cluster.
	OldestEnd int64
}

// Notice makes the Monitor remember a table that another worker exports to, so that this one does not create it when it
// takes over in the middle of a restore. It reports whether the table exists.
func (m *Monitor) Notice(ctx context.Context, db *Database, target table.Target) (exists bool, err error) {
	existing, err := db.Describe(ctx, target.Name)
	if err != nil {
		return false, err
	}
	if err := existing.Check(); err != nil {
		return false, err
	}
	return existing.OID != 0, m.readHistory(ctx, db, target, existing)
}

// readHistory remembers a table, if it exists.
func (m *Monitor) readHistory(ctx context.Context, db *Database, target table.Target, e Existing) error {
	if _, hasEnd := e.Columns[table.WindowEnd]; !hasEnd {
		return nil
	}
	if seen := m.lastSeen(target.Name); seen.oid == e.OID && seen.oldestEnd != 0 {
		m.remember(target, seen)
		return nil
	}
	seen := seenTable{name: e.Name, oid: e.OID}
	batch := newBatch()
	batch.Queue("SELECT set_config('statement_timeout', '3s', true)") // The user's key may not begin with the time.
	queue(batch, "SELECT "+nanoseconds("min(window_end)")+" FROM "+e.Name.SQL(), nil, []any{&seen.oldestEnd}, func() {})
	err := db.send(ctx, batch)
	if hasCode(err, queryCanceled) {
		seen.oldestEnd = math.MinInt64
	} else if err != nil {
		return staleIfDropped(err)
	}
	m.remember(target, seen)
	return nil
}

// IsNewlyFoundEmpty reports whether the table has no rows, although its positions say that results have been written to
// it. That is so after restoring a dump without the chunks of a hypertable. It returns true once for each table.
func (s *Store) IsNewlyFoundEmpty(ctx context.Context) (bool, error) {
	monitor := s.Watch.monitor
	if !s.hasApplied || monitor.lastSeen(s.Target.Name).oldestEnd != 0 {
		return false, nil
	}
	// The history was read before the positions, and another worker may have written the first rows in between.
	hasRows, err := s.Database.holds(ctx, "SELECT EXISTS (SELECT FROM "+s.existing.Name.SQL()+")")
	if err != nil || hasRows {
		return false, staleIfDropped(err)
	}
	return monitor.noteEmpty(s.existing.Name, s.existing.OID), nil
}

// noteEmpty reports whether it is news that a table is empty. A restored table has another OID, so it is news again.
func (m *Monitor) noteEmpty(name table.Name, oid uint32) bool {
	formerOID, _ := m.foundEmpty.Swap(name, oid)
	return formerOID != oid
}

// checkVanished returns an error if the table is gone, and creating it could cost rows that somebody means to bring back.
func (s *Store) checkVanished(ctx context.Context) error {
	if s.existing.OID != 0 {
		return nil
	}
	former := s.Watch.monitor.lastSeen(s.Target.Name)
	if former.oid == 0 {
		return nil
	}
	history := History{Topics: s.Watch.monitor.topicsOf(former.name), OldestEnd: former.oldestEnd}
	if canRefill, err := s.CanRefill(ctx, history); err != nil || canRefill {
		return err
	}
	if err := s.checkOnlyDropped(ctx, former.oid); err != nil {
		return err
	}
	if err := cluster.Pause(ctx, restorePause); err != nil {
		return err
	}
	now, err := s.Database.Describe(ctx, s.Target.Name)
	if err != nil {
		return err
	}
	if now.OID != 0 || now.offsetsOID != s.existing.offsetsOID {
		return feed.ErrStale
	}
	return nil
}

// checkOnlyDropped returns nil if the table was dropped and its offsets remain, which is a way to ask for a new one.
func (s *Store) checkOnlyDropped(ctx context.Context, formerOID uint32) error {
	const withOffsets = "the table has vanished together with its offsets"
	if !s.existing.hasOffsets() {
		return s.refuseCreation(ctx, withOffsets)
	}
	// A lease knows the OID better than a worker that has noticed the table long ago.
	statement := fmt.Sprintf(`SELECT EXISTS (SELECT FROM %s WHERE table_name = $1), coalesce((
  SELECT oid::regclass::text FROM pg_catalog.pg_class WHERE oid::bigint = coalesce((SELECT next_offset FROM %[1]s WHERE %[2]s), $3)), '')`,
		s.existing.Name.Offsets().SQL(), ofLease("$1", "$2"))
	var hasOffsets bool
	var newName string
	err := s.Database.query(ctx, statement, []any{s.Target.Name.Table, s.Target.Sink, formerOID}, []any{&hasOffsets, &newName}, func() {})
	switch {
	case err != nil:
		return staleIfDropped(err)
	case !hasOffsets:
		return s.refuseCreation(ctx, withOffsets)
	case newName != "":
		return s.refuseCreation(ctx, "the table has been renamed to "+newName)
	}
	return nil
}

// refuseCreation returns the error that offers both ways on.
func (s *Store) refuseCreation(ctx context.Context, cause string) error {
	role, err := s.Database.role(ctx)
	if err != nil {
		return err
	}
	// Whoever runs the statements, the role has to end up with the rights that it had.
	name := s.existing.Name
	onSchema := "USAGE"
	onTable := table.Grant(table.TablePrivileges, name, role)
	onOffsets := table.Grant(table.OffsetsPrivileges, name.Offsets(), role)
	if s.Target.Plan.Spec.Export.Create {
		onSchema = "USAGE, CREATE"
		onTable = table.ChangeOwner(name, role)
		onOffsets = table.ChangeOwner(name.Offsets(), role)
	}
	statements := append(s.existing.Statements(s.Target.Layout.Columns()), onTable)
	if !s.existing.hasOffsets() {
		statements = append(statements, onOffsets)
	}
	hasSchema, err := s.Database.holds(ctx, schemaExists, name.Schema)
	if err != nil {
		return err
	}
	if !hasSchema {
		statements = slices.Insert(statements, 0, "CREATE SCHEMA "+table.Quote(name.Schema)+";", table.GrantOnSchema(onSchema, name.Schema, role))
	}
	return &Error{
		Message: cause + ", and Kafka no longer has all of its results",
		Action: "Restore the table under its name, and the export continues by itself. Until then, do not start or restart a " +
			"worker, because it may create the table. To do without the older rows, run this SQL instead.",
		SQL: oneLine(statements),
	}
}
