package postgres

import (
	"cmp"
	"os"
	"path/filepath"
	"regexp"
	"slices"

	"github.com/jackc/pgservicefile"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/aggrun/aggrun/connect"
)

// This file keeps a password from going to another machine in clear. Under libpq's default sslmode, prefer, pgx tries each
// host with TLS and then without it, and sends the password as it is if the server asks for that. So unless the user has
// written an sslmode, only a server on this machine gets the second attempt.

// prefersTLS reports whether the sslmode is prefer, for a connection that has a host on TCP.
func prefersTLS(conn *pgx.ConnConfig) bool {
	attempts := slices.DeleteFunc(attemptsOf(conn), usesSocket)
	return slices.ContainsFunc(attempts, isPlainTCP) && !isPlainTCP(attempts[0])
}

// requireTLSOfOtherMachines is for the sslmode prefer, whose attempts without TLS are all fallbacks. address is the value of
// hostaddr, which may be empty.
func requireTLSOfOtherMachines(conn *pgx.ConnConfig, address string) {
	conn.Fallbacks = slices.DeleteFunc(conn.Fallbacks, func(attempt *pgconn.FallbackConfig) bool {
		return isPlainTCP(attempt) && !connect.IsLocal(cmp.Or(address, attempt.Host))
	})
}

// isModeWritten reports whether the sslmode prefer comes from the user. pgx does not say where a setting came from.
func isModeWritten(text string) bool {
	if emptyMode.MatchString(text) {
		return false
	}
	if os.Getenv("PGSSLMODE") != "" || modeOfService(text) != "" {
		return true
	}
	strict, err := parseWithOptionalRoots(withDefault(text, "sslmode", "require"))
	return err == nil && prefersTLS(strict.ConnConfig)
}

// modeOfService returns the sslmode of the service that a connection string or PGSERVICE names, or "".
func modeOfService(text string) string {
	home, _ := os.UserHomeDir() // Without one, the file is not found.
	path := cmp.Or(valueIn(text, "servicefile"), os.Getenv("PGSERVICEFILE"), filepath.Join(home, ".pg_service.conf"))
	file, err := pgservicefile.ReadServicefile(path)
	if err != nil {
		return ""
	}
	service, err := file.GetService(cmp.Or(valueIn(text, "service"), os.Getenv("PGSERVICE")))
	if err != nil {
		return ""
	}
	return service.Settings["sslmode"]
}

// valueIn returns the value of a keyword in either form of a connection string, or "". It misreads a value that has a space
// or an escape. The service is then not found, so the mistake is on the side of TLS.
func valueIn(text, name string) string {
	m := regexp.MustCompile(`(?:^|[\s?&])` + name + `\s*=\s*'?([^\s&']*)`).FindStringSubmatch(text)
	if m == nil {
		return ""
	}
	return m[1]
}
