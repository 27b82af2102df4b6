package postgres

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/pipeline/export/feed"
	"github.com/aggrun/aggrun/pipeline/export/table"
)

// This file has the Store, which prepares a table and reads the positions of a feed.

// Store is the table of one sink. It implements feed.Store. Only one goroutine may use it.
type Store struct {
	Database  *Database
	Target    table.Target
	Group     string // the consumer group of the export
	ClusterID string // of the Kafka cluster
	Watch     *Watch

	// CanRefill reports whether Kafka still has all that a table had.
	CanRefill func(context.Context, History) (bool, error)
	// Rewound is called when the feed has been rewound because its table was replaced.
	Rewound func()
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

	digest        string   // the value of digestOf when the positions were read, or "" if the Store has written since
	formerWriters []string // of the lease
	hasApplied    bool     // the positions, as last read, say that a result has been written since any rewind
}

// Prepare implements feed.Store.
func (s *Store) Prepare(ctx context.Context) (err error) {
	if err := s.Target.Name.Check(); err != nil {
		return err
	}
	if s.existing, err = s.Database.Describe(ctx, s.Target.Name); err != nil {
		return err
	}
	s.Watch.follow(s) // A lease that this writer has is renewed even if a later step fails.
	if err := s.existing.Check(); err != nil {
		return err
	}
	if err := s.Database.checkKey(ctx, s.existing); err != nil {
		return err
	}
	if err := s.Watch.monitor.readHistory(ctx, s.Database, s.Target, s.existing); err != nil {
		return err
	}
	held, err := s.awaitLease(ctx)
	if err != nil {
		return err
	}
	if err := s.checkVanished(ctx); err != nil {
		return err
	}
	isNew := s.existing.OID == 0
	if err := s.provide(ctx, s.Target.Layout.Columns()); err != nil {
		return err
	}
	if isNew {
		held = lease{} // Creating a table deletes its leases.
		s.Watch.monitor.remember(s.Target, seenTable{name: s.existing.Name, oid: s.existing.OID})
	}
	s.Watch.follow(s) // The offsets may be new.
	return s.claim(ctx, held)
}

// ofFeed selects the offsets of the feed. Its parameters are those of feedArgs.
const ofFeed = "table_name = $1 AND consumer_group = $2 AND sink = $3"

// feedArgs returns the first six parameters of the statements about the feed, which are all texts.
func (s *Store) feedArgs() []any {
	return []any{s.Target.Name.Table, s.Group, s.Target.Sink, s.existing.Name.SQL(), s.existing.shape, s.writer()}
}

// isPrepared returns the condition that the table and its lease are still as Prepare has left them.
func isPrepared(offsets string) string {
	return fmt.Sprintf(`%s = $5 AND EXISTS (SELECT FROM %s WHERE %s
    AND topic_id = $6 AND next_offset = to_regclass($4)::oid::bigint AND moved_offset = %s::regclass::oid::bigint)`,
		shapeOf("$4::text"), offsets, ofLease("$1", "$3"), table.Literal(offsets))
}

// Positions implements feed.Store.
func (s *Store) Positions(ctx context.Context) (all []feed.Position, err error) {
	offsets := s.existing.Name.Offsets().SQL()
	digest := digestOf(offsets, "$1", "$4", "$3", "(SELECT "+allPositions+" FROM "+offsets+" WHERE "+ofFeed+")")
	columns := []string{
		"topic", "partition", "topic_id", "next_offset", "moved_offset",
		nanoseconds("newest_window"), nanoseconds("missing_from"), nanoseconds("missing_to"), "written_columns",
		isPrepared(offsets), digest, "(SELECT written_columns FROM " + offsets + " WHERE " + ofLease("$1", "$3") + ")",
	}
	statement := "SELECT " + strings.Join(columns, ", ") + " FROM " + offsets + " WHERE " + ofFeed

	var p feed.Position
	var written []string
	isSameTable := true
	into := []any{
		&p.Topic, &p.ID, &p.TopicID, &p.Next, &p.Moved,
		&p.Newest, &p.Missing.From, &p.Missing.To, &written,
		&isSameTable, &s.digest, &s.formerWriters,
	}
	err = s.Database.query(ctx, statement, s.feedArgs(), into, func() {
		all = append(all, p)
		if !slices.Equal(written, s.written) {
			s.noteWritten(written)
		}
	})
	s.stored = len(s.written)
	s.hasApplied = slices.ContainsFunc(all, func(p feed.Position) bool { return p.Next > 0 && p.Newest != 0 })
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
	if hasCode(err, undefinedTable, undefinedColumn) {
		return errors.Join(err, feed.ErrStale)
	}
	return err
}

// nanoseconds returns an expression for a time since the epoch, or 0 for null. The text of a time would depend on DateStyle.
func nanoseconds(timestamp string) string {
	return "coalesce((extract(epoch FROM " + timestamp + ") * 1000000)::bigint * 1000, 0)"
}
