package postgres

import (
	"context"
	"time"

	"github.com/aggrun/aggrun/pipeline/internal/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/internal/export/feed"
	"github.com/aggrun/aggrun/pipeline/internal/export/table"
)

// This file decides whether a table that has vanished under a running worker may be created again.
//
// Say that the table had a year of results, of which Kafka has a week, and an administrator recreates the database to load
// a dump. If the worker creates the table first and loads the week, the dump's COPY fails on a duplicate key, and the rest
// of the year is missing. The worker cannot know whether a dump is coming, so it asks.

// restorePause is the time that a script gets between dropping a table and creating it again.
const restorePause = 5 * time.Second

// checkVanished returns an error if the table is gone, and creating it could cost rows that somebody means to bring back.
func (s *Store) checkVanished(ctx context.Context) error {
	if s.existing.OID != 0 {
		return nil
	}
	formerOID, topics := s.Watch.monitor.recall(s.Target.Name)
	if formerOID == 0 {
		return nil
	}
	if areWhole, err := s.AreWhole(ctx, topics); err != nil || areWhole {
		return err
	}
	if err := s.checkOnlyDropped(ctx, formerOID); err != nil {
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
	if !s.existing.HasOffsets {
		return s.refuseCreation(ctx, withOffsets)
	}
	statement := "SELECT EXISTS (SELECT FROM " + s.existing.Name.Offsets().SQL() + " WHERE table_name = $1), " +
		"coalesce((SELECT oid::regclass::text FROM pg_catalog.pg_class WHERE oid = $2), '')"
	var hasOffsets bool
	var newName string
	err := s.Database.query(ctx, statement, []any{s.Target.Name.Table, formerOID}, []any{&hasOffsets, &newName}, func() {})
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
	var role string
	if err := s.Database.query(ctx, "SELECT current_user::text", nil, []any{&role}, func() {}); err != nil {
		return err
	}
	// Whoever runs the statements, the role has to end up with the rights that it had.
	name := s.existing.Name
	onTable := table.Grant(table.TablePrivileges, name, role)
	onOffsets := table.Grant(table.OffsetsPrivileges, name.Offsets(), role)
	if s.Target.Plan.Spec.Export.Create {
		onTable = table.ChangeOwner(name, role)
		onOffsets = table.ChangeOwner(name.Offsets(), role)
	}
	statements := append(s.existing.Statements(s.Target.Layout.Columns()), onTable)
	if !s.existing.HasOffsets {
		statements = append(statements, onOffsets)
	}
	return &Error{
		Message: cause + ", and Kafka no longer has all of its results",
		Action: "Restore the table under its name, and the export continues by itself. Start no further worker until then." +
			" Or run this SQL to create a new table, which gets only what Kafka still has.",
		SQL: oneLine(statements),
	}
}
