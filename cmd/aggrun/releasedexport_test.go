//go:build postgres

package main

import (
	"context"
	"crypto/rand"
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This test continues an export that a release has begun. For each release, testdata/released/export has a recording of
// Kafka, and a file of SQL with the exported table and aggrun_offsets. AGGRUN_TEST_POSTGRES has to be the URL of a
// PostgreSQL server, with a role that may create databases. Recording also needs pg_dump.

const exportedUsage = `
databases: {main: {postgres: {file: %q}}}
pipelines:
  p:
    source: {topics: a, format: json}
    group_by: meter
    window: 1d
    operations: sum
    min_sample_size: 1
    updates: {every: 1h, revise: 36500d}
    sink: {topic: out, format: json, partitions: 2}
    export: usage
`

// The sum of longField has too long a name for a column, so the table has it as shortenedColumn.
const (
	longField       = "active_energy_imported_from_the_grid_since_the_previous_reading"
	shortenedColumn = "sum_active_energy_imported_from_the_grid_since_the_pre_75fdb6e3"
)

var exportedTopics = []string{"a", "out", "out-updates"}

// recordExport dumps the table when 4 April is open and 2 April has been revised. The release then goes on until 6 April,
// so its consumer group is ahead of the dump, and only aggrun_offsets says where the table has to continue.
func recordExport(t *testing.T, file string) {
	t.Helper()
	e := newExportStage(t)
	e.sendDays(1, 2, 3, 4)
	e.catchUp(e.path)
	e.sendDays(2)
	e.catchUp(e.path)
	e.dump(dumpBeside(file))
	e.sendDays(5, 6)
	e.catchUp(e.path)
	e.save(file, exportedTopics, []string{"group.p", "group.p.export"})
}

func dumpBeside(recording string) string { return strings.TrimSuffix(recording, ".jsonl") + ".sql" }

func TestReleasedExport(t *testing.T) {
	const (
		rows = `SELECT concat_ws(' ', extract(day FROM window_start AT TIME ZONE 'UTC'), meter, ` + shortenedColumn + `,
			window_status, aggrun_warnings) FROM usage ORDER BY window_start, meter`
		ids = `SELECT aggrun_id::text FROM usage WHERE window_start < '2024-04-04Z' ORDER BY window_start, meter`
	)
	firstDay := []string{"1 a 10 final", "1 b 7 final"}
	laterDays := []string{
		"2 a 20 revised", "2 b 14 revised", "3 a 20 revised", "3 b 14 revised", "4 a 10 final", "4 b 7 final",
		"5 a 10 final", "5 b 7 final", "6 a 10 final", "6 b 7 final", "7 a 10 final", "7 b 7 final",
	}
	for _, file := range recordings(t, "export", func(file string) { recordExport(t, file) }) {
		t.Run(filepath.Base(file), func(t *testing.T) {
			e := newExportStage(t)
			e.load(file)
			e.restore(dumpBeside(file))
			releasedIDs := e.query(ids)
			if len(releasedIDs) != 6 {
				t.Fatalf("the dump has %d rows for the first three days, want 6", len(releasedIDs))
			}

			// An export that ignored the stored offsets would bring the first day back. One that computed other ids would
			// add the revision of 3 April beside the rows that it has to replace.
			e.exec(`DELETE FROM usage WHERE window_start = '2024-04-01Z'`)
			e.sendDays(3, 7)
			e.catchUp(e.path, "--close-open")
			e.wantRows(rows, laterDays)
			e.wantRows(ids, releasedIDs[len(firstDay):])

			// Loading the table again does bring the first day back, and gives each row the id that the release gave it.
			e.exec(`DROP TABLE usage`)
			e.catchUp(e.path)
			e.wantRows(rows, slices.Concat(firstDay, laterDays))
			e.wantRows(ids, releasedIDs)
		})
	}
}

// exportStage is a stage with a database of its own.
type exportStage struct {
	*stage
	db   *pgx.Conn
	path string // of the spec
}

func newExportStage(t *testing.T) exportStage {
	t.Helper()
	address := createDatabase(t)
	secret := filepath.Join(t.TempDir(), "database")
	if err := os.WriteFile(secret, []byte(address), 0o600); err != nil {
		t.Fatal(err)
	}
	s := stageWithTopics(t, exportedTopics...)
	return exportStage{s, connectToPostgres(t, address), s.spec(fmt.Sprintf(exportedUsage, secret))}
}

// createDatabase returns the URL of an empty database, which is dropped when the test ends.
func createDatabase(t *testing.T) string {
	t.Helper()
	address, err := url.Parse(os.Getenv("AGGRUN_TEST_POSTGRES"))
	if err != nil || address.Host == "" {
		t.Fatal("AGGRUN_TEST_POSTGRES has to be a URL such as postgres://aggrun@127.0.0.1:15432/aggrun")
	}
	admin := connectToPostgres(t, address.String())
	name := "released_" + strings.ToLower(rand.Text())
	if _, err := admin.Exec(t.Context(), "CREATE DATABASE "+name); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if _, err := admin.Exec(context.Background(), "DROP DATABASE "+name+" WITH (FORCE)"); err != nil {
			t.Error(err)
		}
	})
	address.Path = "/" + name
	return address.String()
}

func connectToPostgres(t *testing.T, address string) *pgx.Conn {
	t.Helper()
	db, err := pgx.Connect(t.Context(), address)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = db.Close(context.Background()) })
	return db
}

// sendDays writes a record of 10 for meter a, and one of 7 for meter b, on each of some days of April.
func (e exportStage) sendDays(days ...int) {
	e.t.Helper()
	record := func(meter string, day, kwh int) *kgo.Record {
		return recordOfMeter("a", meter, noonInApril(day), fmt.Sprintf("%q:%d", longField, kwh))
	}
	for _, day := range days {
		e.produce(record("a", day, 10), record("b", day, 7))
	}
}

// dumpExtras matches the empty lines and comments of a dump, and the commands that tie it to psql or to one version of
// the server.
var dumpExtras = regexp.MustCompile(`(?m)^((--|\\|SET |SELECT pg_catalog\.set_config).*)?\n`)

// dump writes all tables to a file, as plain SQL.
func (e exportStage) dump(file string) {
	e.t.Helper()
	command := exec.CommandContext(e.context(), "pg_dump", "--inserts", "--no-owner", "--no-privileges", e.db.Config().ConnString())
	command.Stderr = e.t.Output()
	text, err := command.Output()
	if err != nil {
		e.t.Fatal(err)
	}
	if err := os.WriteFile(file, dumpExtras.ReplaceAll(text, nil), 0o644); err != nil {
		e.t.Fatal(err)
	}
}

func (e exportStage) restore(file string) {
	e.t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		e.t.Fatal(err)
	}
	e.exec(string(text))

	// If aggrun_offsets happens to get the OID that it had in the recording, the export concludes that only the other table
	// was restored, and rewinds. A second attempt gets other OIDs.
	if len(e.query(`SELECT topic FROM aggrun_offsets WHERE partition = -1 AND moved_offset = tableoid::bigint`)) > 0 {
		e.exec(`DROP SCHEMA public CASCADE; CREATE SCHEMA public`)
		e.exec(string(text))
	}
}

func (e exportStage) exec(statements string) {
	e.t.Helper()
	if _, err := e.db.Exec(e.context(), statements); err != nil {
		e.t.Fatal(err)
	}
}

// query returns the rows of a query that selects one text.
func (e exportStage) query(query string) []string {
	e.t.Helper()
	rows, err := e.db.Query(e.context(), query)
	if err != nil {
		e.t.Fatal(err)
	}
	texts, err := pgx.CollectRows(rows, pgx.RowTo[string])
	if err != nil {
		e.t.Fatal(err)
	}
	return texts
}

func (e exportStage) wantRows(query string, want []string) {
	e.t.Helper()
	if got := e.query(query); !slices.Equal(got, want) {
		e.t.Errorf("the table has\n%q, want\n%q", got, want)
	}
}
