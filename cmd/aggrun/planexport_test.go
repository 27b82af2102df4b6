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

func TestEndToEndPlanOfExportWithoutDatabase(t *testing.T) {
	s := newStage(t)
	s.fillMeters()
	base := s.meters("sink: {topic: MY-out, partitions: 1}")
	s.runAll(base)
	next := s.exportedMeters("sink: {topic: MY-out, partitions: 1}, export: usage")
	says := func(base string, texts ...string) {
		t.Helper()
		o := s.must("plan", "-f", next, "--base", base)
		for _, text := range texts {
			if text, lacks := strings.CutPrefix(text, "!"); strings.Contains(o.stdout+o.stderr, text) == lacks {
				t.Errorf("the plan has %q: %v\n%s%s", text, lacks, o.stdout, o.stderr)
			}
		}
	}
	says(base, "warning[export-unchecked]", "AGGRUN_PLANNED_DATABASE is not set", "results stay the same", "!export-incomplete")
	s.removeBefore("out", 2)
	says(base, "warning[export-incomplete]", "--only-missing")
	says(next, "note[export-unchecked]", "!export-incomplete")

	// The columns of plain JSON come from recent records.
	if o := s.must("schema", "tables", "-f", next); !strings.Contains(o.stdout, `"mean_kwh" double precision`) {
		t.Errorf("the table lacks a field of the records:\n%s", o.stdout)
	}
}

func TestEndToEndPlanOfExportFromCompactedSink(t *testing.T) {
	s := newStage(t)
	s.fillMeters()
	const sink = "sink: {topic: MY-out, config: {cleanup.policy: compact}}"
	base := s.meters(sink)
	s.runAll(base)
	o := s.must("plan", "-f", s.exportedMeters(sink+", export: usage"), "--base", base)
	if !strings.Contains(o.stdout, "warning[export-incomplete]: "+s.Prefix+"p: Table usage will lack earlier windows") {
		t.Errorf("the plan does not warn of compaction:\n%s", o.stdout)
	}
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
