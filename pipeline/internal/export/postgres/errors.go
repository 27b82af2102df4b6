package postgres

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"os"
	"regexp"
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
}

func (e *Error) Error() string { return e.Message }

// Temporary reports whether the failure may well end by itself, as a restart or a failover does.
func (e *Error) Temporary() bool {
	const shuttingDown, rolledBack, lockNotAvailable = "57", "40", "55P03"
	isUnanswered := e.Code == "" && e.SQL == ""
	return isUnanswered || strings.HasPrefix(e.Code, shuttingDown) || strings.HasPrefix(e.Code, rolledBack) ||
		e.Code == lockNotAvailable
}

// The SQLSTATEs, and the classes of them, that the code looks at.
const (
	classDataException = "22"
	timedOut           = "HYT00" // as in ODBC; no server sends it
	duplicateTable     = "42P07"
	undefinedColumn    = "42703"
	undefinedTable     = "42P01"
)

const tooWide = "The results have too many fields for one row of PostgreSQL, which holds about 1,000 numbers. Divide the " +
	"fields among several pipelines, each with a new sink and a table of its own."

// actions says what to do about an SQLSTATE, or about its class.
var actions = map[string]string{
	"22":    "Give the column a type that can hold the value.",
	"23":    "Remove or change the constraint, because the export does not skip the row.",
	"25006": "Connect to the primary server, because this one is read-only.",
	"28":    "Check the role and the password in the connection string, and the server's pg_hba.conf.",
	"3D000": "Create the database, or correct its name in the connection string.",
	"3F000": "Create the schema, or correct export.table.",
	"42501": "Grant the privilege. The plan command lists all that are missing.",
	"42P10": "Give the table a primary key or a unique index on (window_end, aggrun_id).",
	"53":    "Free the resource on the server.",
	"54000": tooWide,
	"54011": tooWide,
	"55P03": "End the transaction that holds a lock on the table, or wait for it. CREATE INDEX CONCURRENTLY takes no such lock.",
}

// explain returns an error of pgx as an *Error. It returns nil for nil, and the error of a cancelled context as it is.
func (db *Database) explain(err error) error {
	if err == nil || errors.Is(err, context.Canceled) {
		return err
	}
	if server, ok := errors.AsType[*pgconn.PgError](err); ok {
		const mostDetail = 300 // characters; it may quote a whole row
		message := server.Message
		if server.Detail != "" {
			message += fmt.Sprintf(" (%.*s)", mostDetail, strings.TrimSuffix(server.Detail, "."))
		}
		if _, isLogin := errors.AsType[*pgconn.ConnectError](err); isLogin {
			message = "the server refuses the connection: " + db.redacts.Replace(message)
		}
		action, hasAction := actions[server.Code]
		if !hasAction && len(server.Code) > 2 {
			action = actions[server.Code[:2]]
		}
		return &Error{Code: server.Code, Message: words.Line(message), Action: action}
	}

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
		return &Error{
			Message: "the connection has failed: " + db.redacts.Replace(words.Line(text)),
			Action: "Check sslmode and sslrootcert in the connection string. With verify-full, its host has to be one of the " +
				"names in the server's certificate.",
		}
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

var errSpecialCharacters = errors.New("has an @ in its host or database name, so its password probably has a special " +
	"character. In a URL, write @ as %40, / as %2F and ? as %3F")

// isMisread reports whether a part of the password has been taken for the host or the database, which servers and
// resolvers would repeat in their messages.
func isMisread(conn *pgx.ConnConfig) bool {
	isUnixSocket := strings.HasPrefix(conn.Host, "/") || strings.HasPrefix(conn.Host, "@")
	return strings.Contains(conn.Host, "@") && !isUnixSocket || strings.Contains(conn.Database, "@")
}

// keyword matches the name of a setting of PostgreSQL.
var keyword = regexp.MustCompile(`^[A-Za-z_][A-Za-z0-9_.]*$`)

// hasStrangeKeyword reports whether a string of another kind has been read as keyword=value. pgx would connect to the
// default host, and send it the rest of the string as a setting.
func hasStrangeKeyword(conn *pgx.ConnConfig) bool {
	for name := range conn.RuntimeParams {
		isOfDotNet := slices.Contains([]string{"host", "server", "username", "password", "database"}, strings.ToLower(name))
		if isOfDotNet || !keyword.MatchString(name) {
			return true
		}
	}
	return false
}

// explainParse says what is wrong with a connection string. The message of pgx would quote the string, and in a malformed
// one nobody can tell which part is the password.
func explainParse(text string, err error) error {
	if file, ok := errors.AsType[*fs.PathError](err); ok {
		return fmt.Errorf("names a certificate or a key in the file %s, which cannot be read: %w", file.Path, file.Err)
	}
	if strings.Contains(err.Error(), "sslmode is invalid") {
		return notConnectionString(text, "Its sslmode has to be disable, allow, prefer, require, verify-ca or verify-full")
	}
	return notConnectionString(text, "")
}

// notConnectionString returns the error for a text that cannot be used. If hint is empty, it looks for one in the text.
func notConnectionString(text, hint string) error {
	switch {
	case strings.HasPrefix(text, "jdbc:"):
		hint = "Remove jdbc: from its beginning"
	case strings.HasPrefix(text, "postgresql+"):
		hint = "Remove the name of the driver after postgresql"
	case strings.HasPrefix(text, `"`) || strings.HasPrefix(text, "'"):
		hint = "Remove the quotes around it"
	case hint == "":
		hint = "In a URL, special characters in the password have to be percent-encoded, such as / as %2F"
	}
	return fmt.Errorf("is not a connection string such as postgres://USER:PASSWORD@HOST:5432/DATABASE. %s", hint)
}
