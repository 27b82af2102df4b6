// Package postgres writes the batches of a feed to a table in PostgreSQL.
//
// Begin with Pools, which gives all pipelines of a process one small pool of connections for each database. A Store is
// the table of one sink (store.go). Database.Describe reads what exists without changing anything (catalog.go). A
// Monitor notices what others do to the tables (monitor.go), and keeps second writers away (lease.go).
//
// Everything that changes the database is sent as one message, and runs in a transaction of its own. So a frozen worker
// never holds a row lock between two statements, and nothing depends on the session, which lets a pooler in transaction
// mode hand each statement to another server connection.
//
// The connection string is a secret. The errors of this package contain no password, host or port from it (errors.go).
package postgres

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/aggrun/aggrun/connect"
	"github.com/aggrun/aggrun/spec"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
)

const (
	// Connections is the size of a pool, unless the connection string sets pool_max_conns.
	Connections = 4
	// connectLimit applies unless the connection string sets connect_timeout.
	connectLimit = 10 * time.Second
	// statementLimit is how long a statement may take, including the wait for a connection and for locks.
	statementLimit = time.Minute
)

// Pools holds the connections of a process. The zero value is ready, and several goroutines can use it at once.
type Pools struct {
	mu   sync.Mutex
	open map[spec.Secret]*Database
	// closing waits for the pools whose connection string has been replaced.
	closing sync.WaitGroup
}

// Database is a pool of connections to one database.
type Database struct {
	pool    *pgxpool.Pool
	secret  connect.Value     // the connection string
	redacts *strings.Replacer // removes its parts from a message

	reconnecting sync.Mutex
	reconnected  time.Time // when the connections were last replaced
}

// Open returns the database of an export, without connecting yet. It reads the connection string each time, so that a
// password in a file can be rotated.
func (p *Pools) Open(export spec.Export) (*Database, error) {
	reference := export.Database.Postgres
	path := "databases." + export.To + ".postgres"
	secret, err := connect.Surroundings{}.Secret(reference, path)
	if err != nil {
		return nil, err
	}

	p.mu.Lock()
	defer p.mu.Unlock()
	former := p.open[reference]
	if former != nil && former.secret.Reveal() == secret.Reveal() {
		return former, nil
	}
	db, err := newDatabase(secret)
	if err != nil {
		return nil, fmt.Errorf("%s: the value of %s %w", path, reference, err)
	}
	if former != nil {
		p.closing.Go(former.pool.Close)
	}
	if p.open == nil {
		p.open = map[spec.Secret]*Database{}
	}
	p.open[reference] = db
	return db, nil
}

// Close closes all connections. Nothing may use them any longer.
func (p *Pools) Close() {
	for _, db := range p.open {
		db.pool.Close()
	}
	p.closing.Wait()
}

func newDatabase(secret connect.Value) (*Database, error) {
	text := strings.TrimSpace(strings.TrimPrefix(secret.Reveal(), "\ufeff"))
	config, err := parseConfig(text)
	if err != nil {
		return nil, err
	}
	pool, err := pgxpool.NewWithConfig(context.Background(), config)
	if err != nil {
		return nil, errors.New("has settings for the pool that cannot be used")
	}
	return &Database{pool: pool, secret: secret, redacts: redactorOf(text, config.ConnConfig)}, nil
}

// reconnect replaces all connections, without interrupting those that are in use. After a failover, they may lead to the
// former primary, now a standby, although its name already leads to the new one. The pool would keep them for an hour.
func (db *Database) reconnect() {
	db.reconnecting.Lock()
	defer db.reconnecting.Unlock()
	// If the server stays read-only, hundreds of tables must not each log in again for every attempt.
	if time.Since(db.reconnected) >= time.Second {
		db.reconnected = time.Now()
		db.pool.Reset()
	}
}

// exec runs statements without parameters in one transaction.
func (db *Database) exec(ctx context.Context, statements ...string) error {
	ctx, cancel := context.WithTimeout(ctx, statementLimit)
	defer cancel()
	_, err := db.pool.Exec(ctx, strings.Join(statements, "\n"), pgx.QueryExecModeSimpleProtocol)
	return db.explain(err)
}

// query runs a statement. For each row that it returns, it fills the values that into points to, and calls each.
func (db *Database) query(ctx context.Context, statement string, args, into []any, each func()) error {
	batch := newBatch()
	queue(batch, statement, args, into, each)
	return db.send(ctx, batch)
}

// holds returns the answer to a query for one truth value. No row means false.
func (db *Database) holds(ctx context.Context, statement string, args ...any) (answer bool, err error) {
	err = db.query(ctx, statement, args, []any{&answer}, func() {})
	return answer, err
}

// parameter is the value of a placeholder, with the OID of its type.
type parameter struct {
	typeID uint32
	value  any
}

// limitLockWait applies to the rest of its transaction. A write that waited for a table on which an index is being built
// would keep a connection from the other tables.
const limitLockWait = "SELECT set_config('lock_timeout', '2s', true)"

// newBatch returns a batch for send, whose statements give up soon if they have to wait for a lock.
func newBatch() *pgx.Batch {
	batch := &pgx.Batch{}
	// If the server's default is serializable, the renewal of a lease would abort every write that it overlaps. Unlike other
	// settings, this one ends with its transaction.
	batch.Queue("SET transaction_isolation = 'read committed'")
	batch.Queue(limitLockWait)
	return batch
}

// queue is like Database.query for a statement in a batch.
func queue(batch *pgx.Batch, statement string, args, into []any, each func()) {
	batch.Queue(statement, args...).Query(func(rows pgx.Rows) error {
		_, err := pgx.ForEachRow(rows, into, func() error {
			each()
			return nil
		})
		return err
	})
}

// send runs the statements of a batch in one transaction.
func (db *Database) send(ctx context.Context, batch *pgx.Batch) error {
	ctx, cancel := context.WithTimeout(ctx, statementLimit)
	defer cancel()
	return db.explain(db.pool.SendBatch(ctx, batch).Close())
}

// decide runs a statement that writes, and returns the boolean that it selects. The types of the parameters are given,
// because asking the server for them would already wait for the table's lock. Unlike a query, it keeps the server's
// isolation level, on which the user's triggers may rely.
func (db *Database) decide(ctx context.Context, statement string, params []parameter) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, statementLimit)
	defer cancel()
	conn, err := db.pool.Acquire(ctx)
	if err != nil {
		return false, db.explain(err)
	}
	defer conn.Release()

	values := make([][]byte, len(params))
	types := make([]uint32, len(params))
	for i, p := range params {
		types[i] = p.typeID
		if values[i], err = conn.Conn().TypeMap().Encode(p.typeID, pgx.BinaryFormatCode, p.value, []byte{}); err != nil {
			return false, err
		}
	}
	batch := &pgconn.Batch{}
	batch.ExecParams(limitLockWait, nil, nil, nil, nil)
	batch.ExecParams(statement, values, types, []int16{pgx.BinaryFormatCode}, nil)
	results, err := conn.Conn().PgConn().ExecBatch(ctx, batch).ReadAll()
	if err != nil {
		return false, db.explain(err)
	}
	return string(results[1].Rows[0][0]) == "t", nil
}
