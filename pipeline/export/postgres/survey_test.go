//go:build postgres

package postgres

import (
	"crypto/rand"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/pipeline/export/table"
	"github.com/aggrun/aggrun/spec"
	"github.com/jackc/pgx/v5"
)

// TestSurvey follows a table from nothing to an export that works, and runs the statements that each survey recommends.
// AGGRUN_TEST_POSTGRES has to name a role that may create roles and schemas.
func TestSurvey(t *testing.T) {
	admin, err := pgx.Connect(t.Context(), os.Getenv("AGGRUN_TEST_POSTGRES"))
	if err != nil {
		t.Fatal(err)
	}
	defer admin.Close(t.Context())
	name := "survey_" + strings.ToLower(rand.Text()) // of both the role and the schema
	run := func(statements ...string) {
		t.Helper()
		if _, err := admin.Exec(t.Context(), strings.ReplaceAll(strings.Join(statements, "\n"), "NAME", name)); err != nil {
			t.Fatal(err)
		}
	}
	run("CREATE ROLE NAME LOGIN PASSWORD 'survey'")
	defer run("DROP SCHEMA IF EXISTS NAME CASCADE; DROP ROLE NAME")
	config := admin.Config()
	t.Setenv("SURVEYED", fmt.Sprintf("host=%s port=%d dbname=%s user=%s password=survey options=-cdefault_transaction_read_only=on",
		config.Host, config.Port, config.Database, name))

	var pools Pools
	defer pools.Close()
	wanted := Wanted{
		Export:  spec.Export{To: "main", Database: spec.Database{Postgres: spec.Secret{Env: "SURVEYED"}}, Create: true},
		Group:   "g.p.export",
		Name:    table.Name{Schema: name, Table: "Usage"},
		Columns: table.Own(),
	}
	expect := func(obstacle, grants string, statements int) Survey {
		t.Helper()
		s, err := pools.Survey(t.Context(), wanted)
		if err != nil {
			t.Fatal(err)
		}
		if (s.Obstacle == nil) != (obstacle == "") || s.Obstacle != nil && !strings.Contains(s.Obstacle.Message, obstacle) {
			t.Fatalf("the obstacle is %v, want %q", s.Obstacle, obstacle)
		}
		got := strings.ReplaceAll(strings.Join(s.Grants, " "), `"`+name+`"`, "NAME")
		if got != grants || len(s.Statements) != statements {
			t.Fatalf("got %s and %q\nwant %s and %d statements", got, s.Statements, grants, statements)
		}
		return s
	}

	expect("does not exist", "", 0)
	run("CREATE SCHEMA NAME")
	run(expect("", "GRANT USAGE ON SCHEMA NAME TO NAME;", 0).Grants...)
	run(expect("", "GRANT CREATE ON SCHEMA NAME TO NAME;", 4).Statements...)
	denied := expect("", `GRANT SELECT, INSERT, UPDATE, DELETE ON NAME."Usage" TO NAME; `+
		`GRANT `+table.OffsetsPrivileges+` ON NAME."aggrun_offsets" TO NAME;`, 0)
	if denied.HasSinks {
		t.Error("the sinks are known although the offsets cannot be read")
	}
	run(denied.Grants...)
	run(`INSERT INTO NAME.aggrun_offsets (table_name, consumer_group, topic, partition, topic_id, sink, next_offset, moved_offset)
		VALUES ('Usage', 'g.p.export', 'out', 0, '', 'out', 1, 1), ('Usage', 'g.q.export', 'other', 0, '', 'other', 1, 1)`)
	if s := expect("", "", 0); !s.HasSinks || fmt.Sprint(s.Sinks) != "[out]" {
		t.Errorf("the sinks are %v (%v), want [out]", s.Sinks, s.HasSinks)
	}

	wanted.Columns = append(wanted.Columns, table.Column{Name: "n", Type: table.Bigint})
	expect("", `ALTER TABLE NAME."Usage" OWNER TO NAME;`, 1)
	wanted.Export.Create = false
	run(expect("", "", 1).Statements...)

	run(`ALTER TABLE NAME."Usage" DROP CONSTRAINT "Usage_pkey"; CREATE UNIQUE INDEX ON NAME."Usage" (window_end, n) INCLUDE (aggrun_id)`)
	expect("no key", "", 0)
	run(`CREATE UNIQUE INDEX ON NAME."Usage" (aggrun_id, window_end) INCLUDE (n)`)
	expect("", "", 0)
	run(`ALTER TABLE NAME."Usage" ALTER window_start TYPE timestamp`)
	expect("timestamp without time zone", "", 0)
}
