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

// These tests survey tables whose settings an administrator has changed. AGGRUN_TEST_POSTGRES has to name a superuser
// on version 15 or later.

// administered has the table t and the offsets in a schema. In its SQL, NAME stands for both that schema and the role of
// the export, which has all privileges on the tables and is a member of the role NAME_team.
type administered struct {
	*testing.T
	admin  *pgx.Conn
	name   string
	wanted Wanted
}

// administer runs a subtest on a new schema, after some statements.
func administer(t *testing.T, statements string, test func(*administered)) {
	t.Run(statements, func(t *testing.T) {
		admin, err := pgx.Connect(t.Context(), os.Getenv("AGGRUN_TEST_POSTGRES"))
		if err != nil {
			t.Fatal(err)
		}
		defer admin.Close(t.Context())
		a := &administered{T: t, admin: admin, name: "survey_" + strings.ToLower(rand.Text())}
		a.wanted = Wanted{
			Export:  spec.Export{To: "main", Database: spec.Database{Postgres: spec.Secret{Env: "SURVEYED"}}, Create: true},
			Name:    table.Name{Schema: a.name, Table: "t"},
			Columns: table.Own(),
		}
		config := admin.Config()
		t.Setenv("SURVEYED", fmt.Sprintf("host=%s port=%d dbname=%s user=%s password=survey options=-cdefault_transaction_read_only=on",
			config.Host, config.Port, config.Database, a.name))

		a.run(`CREATE ROLE anon; CREATE ROLE NAME_team; CREATE ROLE NAME LOGIN PASSWORD 'survey' IN ROLE NAME_team;
			CREATE SCHEMA NAME; GRANT ALL ON SCHEMA NAME TO PUBLIC; SET search_path = NAME`)
		defer a.run("DROP PUBLICATION IF EXISTS NAME; DROP SCHEMA NAME CASCADE; DROP OWNED BY NAME; DROP ROLE NAME, NAME_team, anon")
		a.run(Existing{Name: a.wanted.Name}.Statements(table.Own())...)
		a.run("GRANT ALL ON t, aggrun_offsets TO NAME;", statements)
		test(a)
	})
}

func (a *administered) run(statements ...string) {
	a.Helper()
	if _, err := a.admin.Exec(a.Context(), strings.ReplaceAll(strings.Join(statements, "\n"), "NAME", a.name)); err != nil {
		a.Fatal(err)
	}
}

func (a *administered) survey() Survey {
	a.Helper()
	var pools Pools
	defer pools.Close()
	s, err := pools.Survey(a.Context(), a.wanted)
	if err != nil || s.Obstacle != nil {
		a.Fatal(err, s.Obstacle)
	}
	return s
}

// canWrite reports whether the server lets the role insert, replace and delete a row.
func (a *administered) canWrite() bool {
	const upsert = `INSERT INTO t (window_start, window_end, window_status, aggrun_sink, aggrun_id)
		VALUES (now(), now(), 'final', '', md5('')::uuid) ON CONFLICT (window_end, aggrun_id) DO UPDATE SET aggrun_sink = 'out';`
	a.run("BEGIN; SET LOCAL ROLE NAME")
	defer a.run("ROLLBACK")
	deleted, err := a.admin.Exec(a.Context(), upsert+upsert+"DELETE FROM t WHERE aggrun_sink = 'out'")
	return err == nil && deleted.RowsAffected() == 1
}

func TestSurveyOfPolicies(t *testing.T) {
	f := func(missing int, statements string) {
		administer(t, "ALTER TABLE t ENABLE ROW LEVEL SECURITY; "+statements, func(a *administered) {
			policies := a.survey().Policies
			if len(policies) != missing || a.canWrite() != (missing == 0) {
				a.Fatalf("got %q, want %d; the role can write: %v", policies, missing, a.canWrite())
			}
			a.run(policies...)
			if len(a.survey().Policies) > 0 || !a.canWrite() {
				a.Errorf("%q are not enough", policies)
			}
		})
	}
	f(4, "")
	f(0, "ALTER TABLE t DISABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY")
	f(0, "ALTER TABLE t OWNER TO NAME_team")
	f(4, "ALTER TABLE t OWNER TO NAME, FORCE ROW LEVEL SECURITY")
	f(0, "ALTER TABLE t FORCE ROW LEVEL SECURITY; ALTER ROLE NAME BYPASSRLS")
	f(0, "ALTER TABLE t FORCE ROW LEVEL SECURITY; ALTER ROLE NAME SUPERUSER")
	f(4, "ALTER ROLE NAME_team BYPASSRLS")
	f(0, "CREATE POLICY p ON t USING (true)")
	f(0, "CREATE POLICY p ON t TO anon, NAME_team USING (true)")
	f(4, "CREATE POLICY p ON t TO anon USING (true); ALTER ROLE NAME NOINHERIT; GRANT anon TO NAME")
	f(4, "CREATE POLICY p ON t AS RESTRICTIVE USING (true)")
	f(3, "CREATE POLICY p ON t WITH CHECK (true)")
	f(3, "CREATE POLICY p ON t FOR SELECT USING (true); CREATE POLICY q ON t FOR DELETE")

	administer(t, "ALTER TABLE aggrun_offsets ENABLE ROW LEVEL SECURITY", func(a *administered) {
		if s := a.survey(); len(s.Policies) != 3 || s.HasSinks {
			a.Errorf("got %+v, want three policies, and no claim to know the sinks", s)
		}
	})
}

func TestSurveyOfExposure(t *testing.T) {
	f := func(want, statements string) {
		administer(t, statements, func(a *administered) {
			s := a.survey()
			if got := strings.ReplaceAll(strings.Join(s.Exposed, " "), a.name+".", ""); got != want {
				a.Errorf("got %q, want %q", got, want)
			}
			a.run(s.Revokes...)
			a.run("REVOKE ALL ON ALL TABLES IN SCHEMA NAME FROM PUBLIC") // The finding says this in words.
			if still := a.survey().Exposed; len(still) > 0 {
				a.Errorf("after %q, %v are still exposed", s.Revokes, still)
			}
		})
	}
	f("", "")
	f("t", "GRANT SELECT (window_end) ON t TO anon")
	f("aggrun_offsets", "GRANT DELETE ON aggrun_offsets TO PUBLIC")
	f("", "GRANT ALL ON t TO anon; REVOKE ALL ON SCHEMA NAME FROM PUBLIC; GRANT ALL ON SCHEMA NAME TO NAME")
	const secured = "GRANT ALL ON t TO anon; ALTER TABLE t ENABLE ROW LEVEL SECURITY; "
	f("", secured+"CREATE POLICY p ON t TO NAME USING (true)")
	f("t", secured+"CREATE POLICY p ON t FOR SELECT USING (true)")
	const defaults = "ALTER DEFAULT PRIVILEGES FOR ROLE NAME "
	f("", defaults+"GRANT ALL ON TABLES TO anon")
	f("t", defaults+"GRANT SELECT ON TABLES TO PUBLIC; DROP TABLE t")
	f("t", defaults+"GRANT SELECT ON TABLES TO NAME_team; GRANT NAME_team TO anon; DROP TABLE t")
	f("t aggrun_offsets", defaults+"IN SCHEMA NAME GRANT ALL ON TABLES TO anon; DROP TABLE t, aggrun_offsets")
	f("", defaults+"IN SCHEMA public GRANT ALL ON TABLES TO anon; DROP TABLE t")
	f("", defaults+"GRANT ALL ON SEQUENCES TO anon; DROP TABLE t")
	f("", "ALTER DEFAULT PRIVILEGES IN SCHEMA NAME GRANT ALL ON TABLES TO anon; DROP TABLE t")
}

func TestSurveyOfPublications(t *testing.T) {
	f := func(want bool, statements string) {
		administer(t, statements, func(a *administered) {
			before := a.survey()
			isNew := len(before.Statements) > 0
			if !isNew && len(before.Publications) > 0 {
				a.Error("a table that does not change is reported")
			}
			a.wanted.Columns = append(a.wanted.Columns, table.Column{Name: "n", Type: table.Bigint})
			for _, create := range []bool{true, false} {
				a.wanted.Export.Create = create
				s := a.survey()
				if (len(s.Publications) == 1) != want || s.PublishesNewTable != (want && isNew) {
					a.Errorf("got %+v, want a publication: %v", s, want)
				}
			}
		})
	}
	const publish = "CREATE PUBLICATION NAME FOR "
	f(true, publish+"TABLE t")
	f(false, publish+"TABLE aggrun_offsets")
	f(false, publish+"TABLE t (window_end, aggrun_id)")
	f(false, publish+"TABLE t; DROP TABLE t")
	f(true, publish+"ALL TABLES")
	f(true, publish+"ALL TABLES; DROP TABLE t")
	f(true, publish+"ALL TABLES; DROP TABLE aggrun_offsets")
	f(true, publish+"TABLES IN SCHEMA NAME")
	f(true, publish+"TABLES IN SCHEMA NAME; DROP TABLE t")
	f(false, publish+"TABLES IN SCHEMA public; DROP TABLE t")
	const partition = "CREATE TABLE part (LIKE t INCLUDING ALL); DROP TABLE t; " +
		"CREATE TABLE t (LIKE part INCLUDING ALL) PARTITION BY RANGE (window_end); " +
		"ALTER TABLE t ATTACH PARTITION part DEFAULT; "
	f(true, partition+publish+"TABLE t")
	f(true, partition+publish+"TABLE part")
	f(true, partition+publish+"TABLE t WITH (publish_via_partition_root)")
	f(false, partition+publish+"TABLE t (window_end, aggrun_id) WITH (publish_via_partition_root)")
}

func TestSurveyOfLeases(t *testing.T) {
	f := func(want, rows string) {
		const insert = "INSERT INTO aggrun_offsets (table_name, consumer_group, sink, topic, partition, topic_id, next_offset, moved_offset) VALUES "
		administer(t, insert+rows, func(a *administered) {
			a.wanted.Group = "g"
			a.wanted.ClusterID = "here"
			a.wanted.Sinks = []string{"unexported", "out"}
			if got := fmt.Sprint(a.survey().Holders); got != "map["+want+"]" {
				a.Errorf("got %s, want %q", got, want)
			}
		})
	}
	f("", "('t', '', '', 'lease of out', -1, 'g@here', 0, 0)")
	f("out:g@there", "('t', '', '', 'lease of out', -1, 'g@there', 0, 0)")
	f("out:h@here", "('t', '', '', 'lease of out', -1, 'h@here', 0, 0); DROP TABLE t")
	f("", "('t', '', '', 'lease of other', -1, 'h@here', 0, 0), ('u', '', '', 'lease of out', -1, 'h@here', 0, 0)")
	// Version 0.6.0 has written offsets, but no lease.
	f("out:h", "('t', 'h', 'out', 'out', 0, '', 1, 1)")
	f("", "('t', 'h', 'out', 'out', 0, '', 1, 1), ('t', 'g', 'out', 'out', 0, '', 1, 1)")
}
