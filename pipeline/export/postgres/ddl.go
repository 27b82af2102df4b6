package postgres

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/export/feed"
	"github.com/aggrun/aggrun/pipeline/export/table"
)

// This file creates tables and adds columns, without keeping the readers of a table waiting.

// ddlPrelude comes before all DDL. The advisory lock keeps workers from creating the same thing at once, and its key is
// "aggrun" in ASCII. An ALTER TABLE that waits for a long query blocks all further queries, so it gives up soon.
const ddlPrelude = "SET LOCAL lock_timeout = '3s'; SELECT pg_advisory_xact_lock(x'61676772756e'::bigint);"

// provide makes sure that the table exists and has some columns.
func (s *Store) provide(ctx context.Context, columns []table.Column) error {
	statements := s.existing.Statements(columns)
	if len(statements) == 0 {
		return nil
	}
	if !s.Target.Plan.Spec.Export.Create {
		return s.refuseDDL(statements)
	}
	prelude := []string{ddlPrelude}
	if s.existing.OID != 0 && len(s.existing.lacking(columns)) > 0 {
		if err := s.awaitShortTransactions(ctx); err != nil {
			return err
		}
		// Waiting for this lock holds up neither readers nor writers, and makes an autovacuum give way.
		prelude = append(prelude, "LOCK "+s.existing.Name.SQL()+" IN SHARE UPDATE EXCLUSIVE MODE;")
	}
	err := s.Database.exec(ctx, slices.Concat(prelude, statements)...)
	if hasCode(err, duplicateTable) {
		if now, _ := s.Database.Describe(ctx, s.Target.Name); now.OID != 0 {
			return feed.ErrStale // Another worker has created the table in the meantime.
		}
	}
	if err != nil {
		return err
	}
	s.Altered(statements)
	s.existing, err = s.Database.Describe(ctx, s.Target.Name)
	return err
}

func (s *Store) refuseDDL(statements []string) error {
	lack := "the table lacks columns"
	if s.existing.OID == 0 {
		lack = "the table does not exist"
	} else if !s.existing.hasOffsets() {
		lack = "the table " + s.existing.Name.Offsets().String() + " does not exist"
	}
	return &Error{
		Message: lack + ", and export.create is false",
		Action:  "Run this SQL, and the export continues by itself.",
		SQL:     oneLine(statements),
	}
}

// oneLine joins statements for Error.SQL.
func oneLine(statements []string) string {
	return strings.NewReplacer("\n  ", " ", "\n", " ").Replace(strings.Join(statements, " "))
}

// listUsers returns the transactions that are using a table or its partitions, apart from maintenance such as a vacuum.
// Unlike the age of a transaction, these are visible to every role.
const listUsers = `
SELECT DISTINCT virtualtransaction, coalesce(pid, 0) FROM pg_catalog.pg_locks
WHERE granted AND mode <> 'ShareUpdateExclusiveLock'
  AND database = (SELECT oid FROM pg_catalog.pg_database WHERE datname = current_database())
  AND (relation = $1 OR relation IN (SELECT inhrelid FROM pg_catalog.pg_inherits WHERE inhparent = $1))
ORDER BY 2`

// awaitShortTransactions returns an error if a long transaction is using the table. An ALTER TABLE that waits for one
// blocks all further queries, and one that never waits would starve among short queries that overlap.
//
// It waits twice, since the first wait may have seen only the last second of a long query that is run again and again.
func (s *Store) awaitShortTransactions(ctx context.Context) error {
	if err := s.awaitPresentUsers(ctx); err != nil {
		return err
	}
	return s.awaitPresentUsers(ctx)
}

// awaitPresentUsers waits for the transactions that are using the table now, for as long as ddlPrelude would.
func (s *Store) awaitPresentUsers(ctx context.Context) error {
	const looks, pause = 7, 500 * time.Millisecond
	type transaction struct {
		id  string
		pid int // 0 for a prepared transaction
	}
	var remaining []transaction
	for range looks {
		var users []transaction
		var user transaction
		err := s.Database.query(ctx, listUsers, []any{s.existing.OID}, []any{&user.id, &user.pid}, func() { users = append(users, user) })
		if err != nil {
			return err
		}
		if remaining != nil {
			users = slices.DeleteFunc(users, func(user transaction) bool { return !slices.Contains(remaining, user) })
		}
		remaining = users
		if len(remaining) == 0 {
			return nil
		}
		if err := cluster.Pause(ctx, pause); err != nil {
			return err
		}
	}
	return &Error{
		Code:    lockNotAvailable,
		Message: fmt.Sprintf("the table needs a new column, but a long query, transaction or dump (pid %d) has a lock on it", remaining[0].pid),
		Action:  "Wait for it to finish, or end it. Other readers are not held up meanwhile.",
	}
}
