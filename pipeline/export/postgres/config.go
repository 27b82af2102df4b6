package postgres

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
)

// This file reads a connection string. Its errors continue the words "the value of DATABASE_URL", and never quote it.

func parseConfig(text string) (*pgxpool.Config, error) {
	config, err := parseWithOptionalRoots(text)
	if err == nil && isTLSImplied(config.ConnConfig) {
		config, err = parseWithOptionalRoots(requiringTLS(text))
	}
	if err != nil {
		return nil, explainParse(text, err)
	}
	conn := config.ConnConfig
	if hasStrangeKeyword(conn) {
		return nil, notConnectionString(text, "")
	}
	if isMisread(conn) {
		return nil, errSpecialCharacters
	}
	address := conn.RuntimeParams["hostaddr"] // applyKeywords removes it.
	if err := applyKeywords(conn); err != nil {
		return nil, err
	}
	if prefersTLS(conn) && !isModeWritten(text) {
		requireTLSOfOtherMachines(conn, address)
	}
	if !strings.Contains(text, "pool_max_conns") {
		config.MaxConns = Connections
	}
	if conn.ConnectTimeout == 0 {
		conn.ConnectTimeout = connectLimit
	}
	if conn.RuntimeParams["application_name"] == "" {
		conn.RuntimeParams["application_name"] = "aggrun"
	}
	conn.RuntimeParams["client_encoding"] = "UTF8"
	// A named prepared statement would stay behind in a server connection that a pooler then gives to another client.
	// Describing a statement first would wait for its locks before limitLockWait applies.
	conn.DefaultQueryExecMode = pgx.QueryExecModeExec
	return config, nil
}

// parseWithOptionalRoots passes over a missing PGSSLROOTCERT, as libpq does, if the sslmode does not even require TLS.
// Under require, libpq would silently skip the check of the server's certificate, so that remains an error.
func parseWithOptionalRoots(text string) (*pgxpool.Config, error) {
	config, err := pgxpool.ParseConfig(text)
	file, isOfFile := errors.AsType[*fs.PathError](err)
	if isOfFile && file.Path == os.Getenv("PGSSLROOTCERT") && errors.Is(file, fs.ErrNotExist) {
		without, withoutErr := pgxpool.ParseConfig(withDefault(text, "sslrootcert", ""))
		if withoutErr == nil && slices.ContainsFunc(attemptsOf(without.ConnConfig), isPlainTCP) {
			return without, nil
		}
	}
	return config, err
}

// urlStart matches a URL up to its host. The password may have a question mark, which does not begin the query.
var urlStart = regexp.MustCompile(`^postgres(ql)?://([^@/]*@)?`)

// withDefault puts a keyword before all others of a connection string, so that it applies unless the string has it too.
func withDefault(text, name, value string) string {
	start := urlStart.FindString(text)
	if start == "" {
		return name + "='" + value + "' " + text
	}
	address, query, _ := strings.Cut(text[len(start):], "?")
	return start + address + "?" + name + "=" + value + "&" + query
}

// emptyMode matches an sslmode without a value, which libpq refuses and pgx takes for prefer.
var emptyMode = regexp.MustCompile(`sslmode\s*=\s*(''|&|$)`)

// requiringTLS makes require the default sslmode. An empty sslmode would undo that, so requiressl then gets it refused.
func requiringTLS(text string) string {
	if emptyMode.MatchString(text) {
		return withDefault(text, "requiressl", "1")
	}
	return withDefault(text, "sslmode", "require")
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
	if failure, ok := errors.AsType[*pgconn.ParseConfigError](err); ok {
		unquoted := *failure
		unquoted.ConnString = ""
		return notConnectionString(text, hintAbout(unquoted.Error()))
	}
	return notConnectionString(text, "")
}

// checkedKeyword matches the keywords that pgx names when it refuses their values.
var checkedKeyword = regexp.MustCompile(`\b(channel_binding|connect_timeout|(min|max)_protocol_version|pool_[a-z_]+|` +
	`require_auth|service|sslcertmode|target_session_attrs)\b`)

// hintAbout names the setting that a complaint of pgx is about, without its value. It returns "" if there is none.
func hintAbout(complaint string) string {
	switch {
	case strings.Contains(complaint, "failed to parse as"):
		return ""
	case strings.Contains(complaint, "unable to add CA"):
		return "Its sslrootcert has to be a file of certificates in PEM format"
	case strings.Contains(complaint, "failed to configure TLS"):
		return "Its sslcert and sslkey have to be a pair of files in PEM format. sslpassword cannot decrypt a key in PKCS #8"
	case checkedKeyword.MatchString(complaint):
		return "Check the value of " + checkedKeyword.FindString(complaint) + ", which may also come from the environment"
	case strings.Contains(complaint, " port"):
		return "Check its port. " + encodePassword
	}
	return ""
}

const encodePassword = "In a URL, special characters in the password have to be percent-encoded, such as / as %2F"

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
		hint = encodePassword
	}
	return fmt.Errorf("is not a connection string such as postgres://USER:PASSWORD@HOST:5432/DATABASE. %s", hint)
}
