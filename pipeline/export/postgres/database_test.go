package postgres

import (
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/pipeline/export/table"
	"github.com/aggrun/aggrun/spec"
)

// The statements are tested on a real PostgreSQL, by the check named export.

func exportTo(secret spec.Secret) spec.Export {
	return spec.Export{To: "db", Database: spec.Database{Postgres: secret}, Table: "t"}
}

func TestWrongConnectionStringsRevealNothing(t *testing.T) {
	for text, want := range map[string]string{
		"postgres://app:hunter/2@127.0.0.1/db":                        "percent-encoded",
		"postgres://app:12/hunter@127.0.0.1/db":                       "special character",
		"postgres://app:hunter2@127.0.0.1/db?sslmode=yes":             "Its sslmode has to be",
		"postgres://app:hunter2@127.0.0.1/db?sslrootcert=/no/ca.pem":  "/no/ca.pem, which cannot be read",
		"jdbc:postgresql://127.0.0.1/db?user=app&password=hunter2":    "Remove jdbc:",
		"postgresql+psycopg://app:hunter2@127.0.0.1/db?sslmode=allow": "Remove the name of the driver",
		"Host=127.0.0.1;Username=app;Password=hunter2":                "is not a connection string",
		`"postgres://app:hunter2@127.0.0.1/db"`:                       "Remove the quotes",
		"hunter2":                                                     "is not a connection string",
	} {
		t.Setenv("URL", text)
		var pools Pools
		_, err := pools.Open(exportTo(spec.Secret{Env: "URL"}))
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hunter") {
			t.Errorf("%s: got %v, want %q and no password", text, err, want)
		}
		pools.Close()
	}
}

func TestFailedConnectionRevealsNothing(t *testing.T) {
	server, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer server.Close()
	go func() {
		for conn, err := server.Accept(); err == nil; conn, err = server.Accept() {
			conn.Close()
		}
	}()
	t.Setenv("URL", "postgres://app:hunter2@"+server.Addr().String()+"/db")
	var pools Pools
	defer pools.Close()
	db, err := pools.Open(exportTo(spec.Secret{Env: "URL"}))
	if err != nil {
		t.Fatal(err)
	}
	_, err = db.Describe(t.Context(), table.Name{Table: "t"})
	failure, ok := err.(*Error)
	if !ok || !failure.Temporary() || strings.Contains(failure.Message, "127.0.0.1") || strings.Contains(failure.Message, "hunter") {
		t.Errorf("got %#v", err)
	}
}

func TestRotatedSecretGetsANewPool(t *testing.T) {
	file := filepath.Join(t.TempDir(), "url")
	var pools Pools
	defer pools.Close()
	open := func(text string) *Database {
		t.Helper()
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		db, err := pools.Open(exportTo(spec.Secret{File: file}))
		if err != nil {
			t.Fatal(err)
		}
		return db
	}
	const first = "\ufeffpostgres://app:one@127.0.0.1/db \r\n" // as an editor on Windows may save it
	a, b, c := open(first), open(first), open("postgres://app:two@127.0.0.1/db")
	if a != b || a == c || a.pool.Config().ConnConfig.Database != "db" {
		t.Errorf("got the pools %p, %p and %p, want the first two to be the same", a, b, c)
	}
}
