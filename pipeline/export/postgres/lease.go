package postgres

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/aggrun/aggrun/pipeline/export/feed"
	"github.com/aggrun/aggrun/pipeline/export/table"
	"github.com/jackc/pgx/v5"
)

// This file lets only one writer at a time export a sink to a table. A writer is a consumer group on a Kafka cluster, so
// all workers of a deployment are one writer. Staging and production are two, and their results have the same aggrun_id.
//
// The lease is a row of aggrun_offsets, which needs no migration and no further privilege. It is a stored format, of which
// this is version 1:
//
//	consumer_group, sink   empty, so that version 0.6.0 and the statements about the offsets of a sink pass it over
//	topic, partition       'lease of SINK' and -1
//	topic_id               the writer, as GROUP@CLUSTER
//	newest_window          the time of the last renewal
//	next_offset            the OID of the table
//	moved_offset           the OID of aggrun_offsets
//	written_columns        up to two former writers, the later one first, until an operator acknowledges the takeover

const (
	renewEvery = 10 * time.Second
	// takeOverAfter is how long another writer has to watch a lease that is not renewed. The age of the lease does not
	// count, because it is also old after an outage or a restore of the database.
	takeOverAfter = time.Minute
	// longestHandover is how long two writers may run side by side if one is to replace the other. A staging cluster that
	// has been blocked for longer must not take over during the next slow deployment of production.
	longestHandover = 10 * time.Minute
)

// ErrHolderSilent is part of the error of a writer that will take a lease over, unless its holder turns out to be active.
var ErrHolderSilent = errors.New("the lease has not been renewed so far")

// lease is what a writer has read of a lease. The zero value says that nobody holds it.
type lease struct {
	holder               string
	pulse                string // changes while the holder is active
	tableOID, offsetsOID int64
}

// writerOf returns the name of a writer in a lease.
func writerOf(group, clusterID string) string { return group + "@" + clusterID }

func (s *Store) writer() string { return writerOf(s.Group, s.ClusterID) }

const leasePrefix = "lease of "

// ofLease returns the condition that selects a lease. The arguments are expressions.
func ofLease(tableName, sink string) string {
	return fmt.Sprintf("table_name = %s AND consumer_group = '' AND topic = '%s' || %s::text", tableName, leasePrefix, sink)
}

// Takeover describes a change of writer that no operator has acknowledged yet. The zero value says that there is none.
type Takeover struct {
	From string // the former writer
	// IsBack says that this writer had the lease before that one, so the two are taking turns.
	IsBack bool
	// Acknowledge is a statement. It covers all sinks in the schema that have passed between the same two writers.
	Acknowledge string
}

// Takeover returns what the lease said when it was last read.
func (s *Store) Takeover() Takeover {
	if len(s.formerWriters) == 0 {
		return Takeover{}
	}
	return Takeover{
		From:   s.formerWriters[0],
		IsBack: slices.Contains(s.formerWriters, s.writer()),
		Acknowledge: fmt.Sprintf("UPDATE %s SET written_columns = NULL WHERE topic_id = %s AND written_columns[1] = %s;",
			s.existing.Name.Offsets().SQL(), table.Literal(s.writer()), table.Literal(s.formerWriters[0])),
	}
}

// IsInherited implements feed.Store.
func (s *Store) IsInherited() bool { return len(s.formerWriters) > 0 }

// readLease returns the lease of a sink. lock is a locking clause, or empty.
func (db *Database) readLease(ctx context.Context, name table.Name, group, sink, lock string) (l lease, err error) {
	offsets := name.Offsets().SQL()
	batch := newBatch()
	// Version 0.6.0 has no leases. Its offsets stand in for one, unless the asking group has exported the sink too.
	queue(batch, "SELECT min(consumer_group), sum(next_offset)::text FROM "+offsets+
		" WHERE table_name = $1 AND sink = $2 HAVING bool_and(consumer_group <> $3)",
		[]any{name.Table, sink, group}, []any{&l.holder, &l.pulse}, func() {})
	queue(batch, "SELECT topic_id, concat(extract(epoch FROM newest_window)), next_offset, moved_offset FROM "+offsets+
		" WHERE "+ofLease("$1", "$2")+" "+lock,
		[]any{name.Table, sink}, []any{&l.holder, &l.pulse, &l.tableOID, &l.offsetsOID}, func() {})
	err = db.send(ctx, batch)
	return l, err
}

// awaitLease returns the lease if this writer may claim it, and an error for as long as it may not.
func (s *Store) awaitLease(ctx context.Context) (lease, error) {
	if !s.existing.hasOffsets() {
		return lease{}, s.Watch.monitor.observe(s.id(), lease{}, false)
	}
	// The lock fails whenever the holder could not renew either, as on a standby, so such a time is not taken for silence.
	held, err := s.Database.readLease(ctx, s.existing.Name, s.Group, s.Target.Sink, "FOR SHARE")
	if err != nil {
		return held, staleIfDropped(err)
	}
	return held, s.Watch.monitor.observe(s.id(), held, s.existing.OID != 0)
}

// rival is what a writer has seen of another one that holds its lease.
type rival struct {
	lease
	firstLook, lastLook time.Time
	activeFor           time.Duration // from the first look to the last one that found a renewal
	silentFor           time.Duration // how long the lease has been watched since then
}

// observe takes a look at the lease of another writer. It returns nil if the lease may be taken over.
func (r *rival) observe(held lease, self string, hasTable bool, now time.Time) error {
	// A lease vanishes with its database or its table, and the holder may then be waiting for a restore.
	isPaused := held.holder == "" && !hasTable
	if held.holder == "" {
		held = r.lease
	}
	switch {
	case isPaused:
		r.silentFor = 0
	case held.holder != r.holder:
		*r = rival{firstLook: now}
	case held.pulse != r.pulse:
		r.activeFor = now.Sub(r.firstLook)
		r.silentFor = 0
	default:
		r.silentFor += min(now.Sub(r.lastLook), renewEvery) // A longer pause between two looks was an outage.
	}
	r.lease = held
	r.lastLook = now

	const advice = "Give each deployment its own database, schema or table. If this one is to replace the other, stop the other"
	failure := &Error{
		Code: objectInUse,
		Message: fmt.Sprintf("another writer, %s, exports the same sink to the table, and this one, %s, would overwrite its "+
			"rows. Writers are named by their consumer group and the id of their Kafka cluster", held.holder, self),
		Action: advice + ", and this one takes over a minute later.",
	}
	switch {
	case r.activeFor > longestHandover || isPaused:
		failure.Action = advice + ", and then restart these workers."
	case r.silentFor >= takeOverAfter:
		return nil
	case r.activeFor == 0:
		return errors.Join(failure, ErrHolderSilent)
	}
	return failure
}

// claimLease has the parameters of feedArgs, then the holder and the table's OID in the lease as it was read, then the
// present OIDs, and last whether to rewind. It does nothing if the lease or the table has changed since it was read.
const claimLease = `
WITH claimed AS (
  INSERT INTO %[1]s AS o
    (table_name, consumer_group, sink, topic, partition, topic_id, newest_window, next_offset, moved_offset, written_columns)
  SELECT $1::text, '', '', '` + leasePrefix + `' || $3::text, -1, $6::text, now(), $9::bigint, $10::bigint,
    CASE WHEN $7::text NOT IN ('', $6) THEN ARRAY[$7] END
  WHERE %[2]s = $5
  ON CONFLICT (table_name, consumer_group, topic, partition) DO UPDATE SET
    topic_id = excluded.topic_id, newest_window = excluded.newest_window,
    next_offset = excluded.next_offset, moved_offset = excluded.moved_offset,
    written_columns = (excluded.written_columns || o.written_columns)[1:2]
  WHERE o.topic_id = $7 AND o.next_offset = $8
  RETURNING written_columns
), rewound AS (
  UPDATE %[1]s SET ` + table.RewoundOffsets + ` WHERE ` + ofFeed + ` AND $11 AND EXISTS (TABLE claimed)
)
TABLE claimed`

// precedesOffsets holds if the table $1 was there, under its name, before aggrun_offsets ($2) got its primary key and
// before the lease was last written. The key alone would mislead after pg_upgrade, which creates all keys again.
//
// The OIDs give the order of creation. The row of the table's type is written again when the table is renamed, so its
// transaction also shows an older table that was swapped in. OIDs and transaction ids wrap around, but not together.
const precedesOffsets = `SELECT EXISTS (
  SELECT FROM pg_catalog.pg_class AS c JOIN pg_catalog.pg_type AS t ON t.oid = c.reltype, pg_catalog.pg_constraint AS k
  WHERE c.oid = $1 AND k.conrelid = $2 AND k.contype = 'p' AND c.oid < k.oid AND age(t.xmin) >= age(k.xmin)
    AND age(t.xmin) >= (SELECT max(age(xmin)) FROM %s WHERE %s))`

// isReplaced reports whether the table has been replaced since a lease was claimed, and aggrun_offsets has not. If both
// are new, they come from the same dump.
//
// New servers all count their OIDs from 16384, so a restored aggrun_offsets may have its former OID by chance. But a
// dump adds the keys after all tables, whereas a table that is replaced alone comes after the key of aggrun_offsets.
func (s *Store) isReplaced(ctx context.Context, held lease) (bool, error) {
	if held.offsetsOID != int64(s.existing.offsetsOID) || held.tableOID == int64(s.existing.OID) {
		return false, nil
	}
	statement := fmt.Sprintf(precedesOffsets, s.existing.Name.Offsets().SQL(), ofLease("$3", "$4"))
	isFromSameDump, err := s.Database.holds(ctx, statement, s.existing.OID, s.existing.offsetsOID, s.Target.Name.Table, s.Target.Sink)
	return !isFromSameDump, staleIfDropped(err)
}

// claim takes or renews the lease that awaitLease has returned. The offsets do not describe the rows of a table that has
// been replaced, so the feed is then rewound.
func (s *Store) claim(ctx context.Context, held lease) error {
	isReplaced, err := s.isReplaced(ctx, held)
	if err != nil {
		return err
	}
	tableOID, offsetsOID := int64(s.existing.OID), int64(s.existing.offsetsOID)
	statement := fmt.Sprintf(claimLease, s.existing.Name.Offsets().SQL(), shapeOf("$4::text"))
	args := append(s.feedArgs(), held.holder, held.tableOID, tableOID, offsetsOID, isReplaced)
	isClaimed := false
	if err := s.Database.query(ctx, statement, args, []any{&s.formerWriters}, func() { isClaimed = true }); err != nil {
		return staleIfDropped(err)
	}
	if !isClaimed {
		return feed.ErrStale
	}
	s.Watch.monitor.forgetRival(s.id())
	if isReplaced {
		s.Rewound()
	}
	return nil
}

// queueRenewal renews the leases that some feeds of one schema hold. One that is locked must not hold up the others.
func queueRenewal(batch *pgx.Batch, feeds []*watched) {
	var names, sinks, writers []string
	for _, f := range feeds {
		names = append(names, f.name.Table)
		sinks = append(sinks, f.sink)
		writers = append(writers, f.writer)
	}
	statement := fmt.Sprintf(`
UPDATE %s SET newest_window = now() WHERE (table_name, consumer_group, topic) IN (
  SELECT table_name, consumer_group, topic FROM %[1]s AS o, unnest($1::text[], $2::text[], $3::text[]) AS f (name, sink, writer)
  WHERE %[2]s AND topic_id = f.writer FOR UPDATE OF o SKIP LOCKED)`, feeds[0].name.Offsets().SQL(), ofLease("f.name", "f.sink"))
	batch.Queue(statement, names, sinks, writers)
}
