package postgres

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/aggrun/aggrun/pipeline/internal/export/feed"
	"github.com/aggrun/aggrun/pipeline/internal/export/table"
)

// This file has the Store, which creates a table and its columns, and reads the positions of a feed.

// Store is the table of one sink. It implements feed.Store. Only one goroutine may use it.
type Store struct {
	Database *Database
	Target   table.Target
	Group    string // the consumer group of the export

	// Altered is called with the DDL that has been run.
	Altered func(statements []string)
	// Renamed is called for a field whose name a column cannot have.
	Renamed func(field, column string)
	// AwaitNewerSpec is called before a column is added for a field that this spec cannot have written. If a newer version
	// of the spec is being deployed, its worker takes the export over meanwhile, and knows the right type.
	AwaitNewerSpec func(ctx context.Context) error

	existing Existing
	// written has the columns that the feed has ever written, in the order in which it first did. If a new version of a
	// row lacks one of them, that column becomes null. All other columns are the user's, and are left alone.
	written []string
	stored  int // how many of written the database knows of
}

// Prepare implements feed.Store.
func (s *Store) Prepare(ctx context.Context) (err error) {
	if err := s.Target.Name.Check(); err != nil {
		return err
	}
	if s.existing, err = s.Database.Describe(ctx, s.Target.Name); err != nil {
		return err
	}
	if err := s.existing.Check(); err != nil {
		return err
	}
	return s.provide(ctx, s.Target.Layout.Columns())
}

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
	err := s.Database.exec(ctx, append([]string{ddlPrelude}, statements...)...)
	if failure, ok := errors.AsType[*Error](err); ok && failure.Code == duplicateTable {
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
	} else if !s.existing.HasOffsets {
		lack = "the table " + s.existing.Name.Offsets().String() + " does not exist"
	}
	return &Error{
		Message: lack + ", and export.create is false",
		Action:  "Run this SQL, and the export continues by itself.",
		SQL:     strings.NewReplacer("\n  ", " ", "\n", " ").Replace(strings.Join(statements, " ")),
	}
}

// ofFeed selects the offsets of the feed. Its parameters are those of feedArgs.
const ofFeed = "table_name = $1 AND consumer_group = $2 AND sink = $3"

func (s *Store) feedArgs() []any { return []any{s.Target.Name.Table, s.Group, s.Target.Sink} }

// Positions implements feed.Store.
func (s *Store) Positions(ctx context.Context) (all []feed.Position, err error) {
	statement := fmt.Sprintf(`
SELECT topic, partition, topic_id, next_offset, moved_offset, newest_window, missing_from, missing_to, written_columns,
  %s
FROM %s WHERE %s`, isUnchanged("$4::text", "$5::oid", "$6::oid[]"), s.existing.Name.Offsets().SQL(), ofFeed)
	args := append(s.feedArgs(), s.existing.Name.SQL(), s.existing.OID, s.existing.typeIDs)

	var p feed.Position
	var newest, missingFrom, missingTo *time.Time
	var written []string
	isSameTable := true
	into := []any{&p.Topic, &p.ID, &p.TopicID, &p.Next, &p.Moved, &newest, &missingFrom, &missingTo, &written, &isSameTable}
	err = s.Database.query(ctx, statement, args, into, func() {
		p.Newest = nanoseconds(newest)
		p.Missing = feed.Period{From: nanoseconds(missingFrom), To: nanoseconds(missingTo)}
		all = append(all, p)
		if !slices.Equal(written, s.written) {
			s.noteWritten(written)
		}
	})
	s.stored = len(s.written)
	if err == nil && !isSameTable {
		err = feed.ErrStale
	}
	return all, staleIfDropped(err)
}

func (s *Store) noteWritten(columns []string) {
	for _, name := range columns {
		if !slices.Contains(s.written, name) {
			s.written = append(s.written, name)
		}
	}
}

// staleIfDropped returns feed.ErrStale for the error of a statement whose table or column is gone. The next Prepare then
// creates it again, or says how to. The cause stays in the error, because a trigger may fail in the same way for ever.
func staleIfDropped(err error) error {
	if failure, ok := errors.AsType[*Error](err); ok && (failure.Code == undefinedTable || failure.Code == undefinedColumn) {
		return errors.Join(err, feed.ErrStale)
	}
	return err
}

// nanoseconds returns a time since the epoch, or 0 for null.
func nanoseconds(t *time.Time) int64 {
	if t == nil {
		return 0
	}
	return t.UnixNano()
}
