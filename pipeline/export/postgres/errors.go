package postgres

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

// This file turns the errors of pgx into messages that name the cause, and that reveal nothing of the connection string.

// Error is a failure of the database, or of the connection to it.
type Error struct {
	Code    string // the SQLSTATE, or "" if the server has not answered
	Message string
	Action  string // what to do, in whole sentences; it may be empty
	SQL     string // statements that Action refers to; it may be empty

	// isNested says that the server has named a context, such as a trigger, so the failure may concern another table.
	isNested bool
	isLogin  bool // the server has refused the connection
}

func (e *Error) Error() string { return e.Message }

// Temporary reports whether the failure may well end by itself, as a restart or a failover does.
func (e *Error) Temporary() bool {
	const shuttingDown, rolledBack = "57", "40"
	return e.isUnanswered() || strings.HasPrefix(e.Code, shuttingDown) || strings.HasPrefix(e.Code, rolledBack) ||
		e.Code == lockNotAvailable || e.Code == readOnly
}

// AffectsAllTables reports whether the failure is one of the connection or of the whole server.
func (e *Error) AffectsAllTables() bool {
	const connection, diskFull, shutdown = "08", "53100", "57P"
	codes := []string{connection, diskFull, shutdown, readOnly, timedOut}
	return e.isUnanswered() || e.isLogin || slices.ContainsFunc(codes, func(code string) bool { return strings.HasPrefix(e.Code, code) })
}

func (e *Error) isUnanswered() bool { return e.Code == "" && e.SQL == "" }

// The SQLSTATEs, and the classes of them, that the code looks at.
const (
	classDataException = "22"
	timedOut           = "HYT00" // as in ODBC; no server sends it
	readOnly           = "25006"
	duplicateTable     = "42P07"
	undefinedColumn    = "42703"
	undefinedTable     = "42P01"
	noMatchingKey      = "42P10"
	moreThanOneRow     = "21000"
	limitExceeded      = "53400" // such as TimescaleDB's limit on the rows that a transaction decompresses
	objectInUse        = "55006"
	lockNotAvailable   = "55P03"
	queryCanceled      = "57014"
)

// hasCode reports whether an error is an *Error with one of some codes.
func hasCode(err error, codes ...string) bool {
	failure, ok := errors.AsType[*Error](err)
	return ok && slices.Contains(codes, failure.Code)
}

// explain returns an error of pgx as an *Error. It returns nil for nil, and the error of a cancelled context as it is.
// The error of every statement passes through here, so this is also where a failover is noticed.
func (db *Database) explain(err error) error {
	if err == nil || errors.Is(err, context.Canceled) {
		return err
	}
	if failure := db.explainUnwanted(err); failure != nil {
		return failure
	}
	server, isOfServer := errors.AsType[*pgconn.PgError](err)
	if !isOfServer {
		return db.explainUnanswered(err)
	}
	if server.Code == readOnly {
		db.reconnect()
	}
	if lacksPartition(server) {
		return explainPartition(server)
	}
	message := messageOf(server)
	_, isLogin := errors.AsType[*pgconn.ConnectError](err)
	if isLogin {
		message = "the server refuses the connection: " + db.redacts.Replace(message)
	}
	return &Error{Code: server.Code, Message: words.Line(message), Action: actionFor(server), isNested: server.Where != "", isLogin: isLogin}
}

// messageOf returns the server's message with its detail and its hint.
func messageOf(server *pgconn.PgError) string {
	const most = 300 // characters; a detail may quote a whole row
	message := server.Message
	if server.Detail != "" {
		message += fmt.Sprintf(" (%.*s)", most, strings.TrimSuffix(server.Detail, "."))
	}
	if server.Hint != "" {
		message = fmt.Sprintf("%s The server's hint: %.*s", words.Stop(message), most, server.Hint)
	}
	return message
}

// explainUnwanted returns nil unless a server has been turned down because of target_session_attrs. The failure has no
// code and is therefore temporary, since there is no primary in the middle of a failover.
func (db *Database) explainUnwanted(err error) *Error {
	var kind string
	switch {
	case errors.Is(err, pgconn.ErrStandbyConnection):
		kind = "a standby"
	case errors.Is(err, pgconn.ErrReadOnlyConnection):
		kind = "read-only"
	case errors.Is(err, pgconn.ErrPrimaryConnection) || errors.Is(err, pgconn.ErrReadWriteConnection):
		kind = "a primary"
	default:
		return nil
	}
	message := "the server that answers is " + kind + ", which target_session_attrs rules out"
	// pgx goes on to the other hosts, and with sslmode=prefer it also tries each one without TLS.
	if server, ok := errors.AsType[*pgconn.PgError](err); ok {
		message += ", and another attempt was refused: " + db.redacts.Replace(messageOf(server))
	}
	return &Error{Message: words.Line(message)}
}

// explainUnanswered is for a failure that comes without a message from the server.
func (db *Database) explainUnanswered(err error) *Error {
	const checkServer = "Check that the database is running, and that the connection string names its host and port."
	_, isUnresolved := errors.AsType[*net.DNSError](err)
	network, isNetwork := errors.AsType[*net.OpError](err)
	_, isConnecting := errors.AsType[*pgconn.ConnectError](err)
	switch {
	case isUnresolved:
		return &Error{Message: "the host name in the connection string cannot be resolved", Action: checkServer}
	case errors.Is(err, context.DeadlineExceeded) && isConnecting:
		return &Error{Message: "the server does not answer", Action: checkServer}
	case errors.Is(err, context.DeadlineExceeded):
		return &Error{
			Code:    timedOut,
			Message: "the server has not answered within " + words.Duration(statementLimit),
			Action:  "Check that the database is healthy, and that no other transaction holds a lock on the table.",
		}
	case isNetwork && network.Op == "remote error": // This is how crypto/tls reports an alert.
		return &Error{Message: "the server refuses the connection: " + network.Err.Error()}
	case isNetwork:
		cause := network.Err
		if call, ok := errors.AsType[*os.SyscallError](cause); ok {
			cause = call.Err
		}
		return &Error{Message: "the server cannot be reached: " + db.redacts.Replace(cause.Error()), Action: checkServer}
	case errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, io.EOF):
		return &Error{Message: "the server has closed the connection", Action: checkServer}
	case isConnecting:
		// The text has a line for each address that was tried, and begins with the user and the database.
		text := err.Error()
		if at := strings.LastIndex(text, "): "); at >= 0 {
			text = text[at+len("): "):]
		}
		failure := &Error{Message: "the connection has failed: " + db.redacts.Replace(words.Line(text))}
		if strings.Contains(text, "x509: ") {
			failure.Action = "Check the server's certificate, and sslrootcert in the connection string. With verify-full, " +
				"or without sslrootcert, the host has to be one of the names in the certificate."
		}
		if strings.Contains(text, "server refused TLS") {
			failure.Action = "Turn on TLS in the server. If the password and the results may cross your network unencrypted, " +
				"write sslmode=disable in the connection string instead."
		}
		return failure
	}
	return &Error{Message: db.redacts.Replace(words.Line(err.Error()))}
}

// redactorOf returns what removes a connection string and its secret parts from a message about a connection.
func redactorOf(text string, conn *pgx.ConnConfig) *strings.Replacer {
	const stars = "***"
	pairs := []string{text, stars}
	parts := []string{conn.Password, conn.Host}
	for _, fallback := range conn.Fallbacks {
		parts = append(parts, fallback.Host)
	}
	for _, part := range parts {
		if part != "" {
			pairs = append(pairs, part, stars)
		}
	}
	return strings.NewReplacer(pairs...)
}
