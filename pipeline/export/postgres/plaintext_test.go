package postgres

import (
	"context"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"
)

// declineTLS plays a server without TLS that asks for the password in clear, and returns the password that it gets.
func declineTLS(conn net.Conn) (password string) {
	defer conn.Close()
	server := pgproto3.NewBackend(conn, conn)
	first, _ := server.ReceiveStartupMessage()
	if _, asksForTLS := first.(*pgproto3.SSLRequest); asksForTLS {
		_, _ = io.WriteString(conn, "N")
		return ""
	}
	server.Send(&pgproto3.AuthenticationCleartextPassword{})
	_ = server.Flush()
	answer, _ := server.Receive()
	if login, ok := answer.(*pgproto3.PasswordMessage); ok {
		return login.Password
	}
	return ""
}

// No socket is opened, because every host leads to a pipe.
func TestPasswordLeavesTheMachineOnlyOverTLS(t *testing.T) {
	check := func(text string, wantSent bool) {
		t.Helper()
		config, err := parseConfig(text)
		if err != nil {
			t.Fatalf("%s: %v", text, err)
		}
		passwords := make(chan string, 10)
		var servers sync.WaitGroup
		conn := &config.ConnConfig.Config
		conn.Password = "hunter2"
		conn.LookupFunc = func(context.Context, string) ([]string, error) { return []string{"192.0.2.1"}, nil }
		conn.DialFunc = func(context.Context, string, string) (net.Conn, error) {
			client, server := net.Pipe()
			servers.Go(func() { passwords <- declineTLS(server) })
			return client, nil
		}
		_, err = pgconn.ConnectConfig(t.Context(), conn)
		servers.Wait()
		close(passwords)
		sent := false
		for password := range passwords {
			sent = sent || password != ""
		}
		if sent != wantSent {
			t.Errorf("%s: the password was sent in clear: %t, want %t", text, sent, wantSent)
		}
		db := &Database{redacts: redactorOf(text, config.ConnConfig)}
		if action := db.explainUnanswered(err).Action; !wantSent && !strings.Contains(action, "sslmode=disable") {
			t.Errorf("%s: the advice for %q is %q", text, err, action)
		}
	}
	for _, text := range []string{
		"postgres://db/billing", "postgres://192.0.2.1", "postgres://db?sslmode=", "postgres://u:p&sslmode=prefer@db", "host=db",
		"host=db,other", "host=db password='x sslmode=prefer'", "host=localhost hostaddr=192.0.2.1", "host=localhost sslmode=require",
	} {
		check(text, false)
	}
	for _, text := range []string{
		"postgres://localhost", "postgres://127.0.0.1", "postgres://[::1]", "host=/run/none", "host=db hostaddr=127.0.0.1",
		"host=db,localhost", "postgres://db?sslmode=prefer", "postgres://db?sslmode=disable", "host=db sslmode=allow", "host=db sslmode = prefer",
	} {
		check(text, true)
	}

	services := filepath.Join(t.TempDir(), "services")
	if err := os.WriteFile(services, []byte("[lax]\nsslmode=prefer\n[off]\nsslmode=disable\n[none]\nport=1\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	check("host=db service=lax servicefile="+services, true)
	t.Setenv("PGSERVICEFILE", services)
	check("postgres://db?service=lax", true)
	check("host=db service='off'", true)
	check("host=db service=none", false)
	t.Setenv("PGSERVICE", "lax")
	check("host=db", true)
	check("host=db service=none", false)
	t.Setenv("PGSSLMODE", "prefer")
	check("host=db service=none", true)
}
