package main

import (
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

const withDatabase = "databases: {main: {postgres: {env: AGGRUN_PLANNED_DATABASE}}}\n"

// exportedMeters is like meters, for a spec with a database.
func (s *stage) exportedMeters(settings string) string {
	return s.spec(withDatabase + "pipelines:\n  MY-p: {source: {topics: MY-m*, format: json}, window: 1s, operations: mean, " + settings + "}")
}

// hangingUp returns the address of a server that closes every connection.
func hangingUp(t *testing.T) string {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = listener.Close() })
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			_ = conn.Close()
		}
	}()
	return listener.Addr().String()
}

func TestPlanKeepsConnectionStringSecret(t *testing.T) {
	s := newStage(t)
	s.fillMeters()
	file := filepath.Join(t.TempDir(), "url")
	spec := s.spec("databases: {main: {postgres: {file: '" + file + "'}}}\n" +
		"pipelines: {MY-p: {source: {topics: MY-m, format: json}, window: 1s, operations: mean, export: usage}}")
	address := hangingUp(t)
	for _, scheme := range []string{"postgres", "jdbc:postgresql"} {
		if err := os.WriteFile(file, []byte(scheme+"://me:hunter2@"+address+"/db"), 0o600); err != nil {
			t.Fatal(err)
		}
		o := s.must("plan", "-f", spec)
		text := o.stdout + o.stderr
		if !strings.Contains(text, "warning[export-unchecked]") || strings.Contains(text, "hunter2") || strings.Contains(text, address) {
			t.Errorf("with %s, the plan does not warn, or reveals the connection string:\n%s", scheme, text)
		}
	}
}
