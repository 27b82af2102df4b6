package plan

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/export/postgres"
	"github.com/aggrun/aggrun/pipeline/export/table"
	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/aggrun/aggrun/pipeline/format/avro"
	"github.com/aggrun/aggrun/pipeline/startup/preflight"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/pipeline/worker/supervisor"
)

// fakeDatabase gives the same answer about every table.
type fakeDatabase struct {
	survey postgres.Survey
	err    error
}

func (f fakeDatabase) Survey(context.Context, postgres.Wanted) (postgres.Survey, error) {
	return f.survey, f.err
}

// What the specs alone show is tried in the script export-plan.txtar of cmd/aggrun.
func TestFindingsOfSurveys(t *testing.T) {
	f := func(settings string, database fakeDatabase, want ...string) {
		t.Helper()
		plan := testkit.Parsed(t, "databases: {main: {postgres: {env: URL}}}\n"+
			"pipelines: {p: {source: a, sink: out, window: 1s, aggregates: {n: count()}, export: {table: t, "+settings+"}}}")
		v := &version{Plan: plan, topics: []*topic{{name: "a"}}}
		v.export = exportState{surveys: map[table.Name]postgres.Survey{}, trimmed: []string{"out"}}
		w := &online{Inspector: &supervisor.Inspector{Config: supervisor.Config{Group: "g"}}, databases: database}
		v.export.failure = w.survey(t.Context(), v, v.exportTables()[0], "cluster")
		c := &change{review: &review{}, next: v}
		c.checkExport()
		if len(c.findings) != len(want) {
			t.Fatalf("got %v, want %q", c.findings, want)
		}
		for i, found := range finding.Sort(c.findings) {
			code, text, _ := strings.Cut(want[i], " ")
			if string(found.Code) != code || !strings.Contains(found.Message, text) {
				t.Errorf("got %v, want %q", found, want[i])
			}
		}
	}
	loaded := postgres.Survey{HasSinks: true, Sinks: []string{"out"}}
	f("", fakeDatabase{survey: loaded})
	f("", fakeDatabase{survey: postgres.Survey{HasSinks: true}}, "export-incomplete loaded from out, where retention")
	f("", fakeDatabase{err: errors.New("it is down")}, "export-incomplete out", "export-unchecked were not checked: it is down.")

	lacking := loaded
	lacking.Statements = []string{"ALTER;"}
	f("", fakeDatabase{survey: lacking}, "export-statements will run this in database main:\nALTER;")
	f("create: false", fakeDatabase{survey: lacking}, "export-blocked Run this in database main first:\nALTER;")

	denied := loaded
	denied.Grants = []string{"GRANT;"}
	denied.Obstacle = &postgres.Error{Message: "it has no key", Action: "Add one."}
	f("", fakeDatabase{survey: denied}, "export-blocked table t: it has no key. Add one.", "export-denied run:\nGRANT;")

	secured := loaded
	secured.Policies = []string{"CREATE POLICY;"}
	f("", fakeDatabase{survey: secured}, "export-denied run:\nCREATE POLICY;")

	published := lacking
	published.Publications = []string{"reports"}
	f("", fakeDatabase{survey: published}, "export-published on each subscriber:\nALTER;", "export-statements ALTER;")
	published.PublishesNewTable = true
	f("create: false", fakeDatabase{survey: published}, "export-blocked ALTER;", "export-published REFRESH PUBLICATION")

	held := loaded
	held.Holders = map[string]string{"out": "staging", "out-1h": "staging"}
	f("", fakeDatabase{survey: held}, "export-taken-over Another writer, staging, has been exporting out")

	exposed := loaded
	exposed.Exposed = []string{"public.t"}
	exposed.Revokes = []string{"REVOKE;"}
	f("", fakeDatabase{survey: exposed}, "export-exposed the role anon could read or change public.t.")
}

func TestCommentsCannotBeEnded(t *testing.T) {
	text := comment("a\nDROP TABLE t;\rDROP TABLE u; " + strings.Repeat("word ", 50))
	for line := range strings.FieldsFuncSeq(text, func(r rune) bool { return r == '\n' || r == '\r' }) {
		if !strings.HasPrefix(line, "-- ") {
			t.Errorf("a line is not a comment: %q", line)
		}
	}
}

// planOfWideTables checks the export of some topics that have a number of fields each, into tables that do not exist.
func planOfWideTables(t *testing.T, topics, fields int, o Options) []finding.Finding {
	plan := testkit.Parsed(t, "databases: {main: {postgres: {env: URL}}}\n"+
		"pipelines: {p: {source: 't*', sink: 'out-{topic}', window: 1s, operations: [min, mean, max, stdev, median], export: '{topic}'}}")
	var described []preflight.Described
	v := &version{Plan: plan, export: exportState{surveys: map[table.Name]postgres.Survey{}}}
	for i := range topics {
		var all []string
		for k := range fields {
			all = append(all, fmt.Sprintf(`{"name": "%c_%d", "type": "double"}`, 'a'+i, k))
		}
		schema, err := avro.ParseSchema(`{"type": "record", "name": "R", "fields": [` + strings.Join(all, ",") + `]}`)
		if err != nil {
			t.Fatal(err)
		}
		described = append(described, preflight.Described{Name: fmt.Sprint("t", i), Schemas: []*format.Schema{schema}})
		v.topics = append(v.topics, &topic{name: described[i].Name, types: described[i].Schemas})
	}
	checked, err := preflight.CheckOffline(t.Context(), plan, described)
	if err != nil {
		t.Fatal(err)
	}
	v.checkedSinks = checked.Sinks
	for _, each := range v.exportTables() {
		existing := postgres.Existing{Name: each.name}
		v.export.surveys[each.name] = postgres.Survey{Existing: existing, Statements: existing.Statements(each.columns)}
	}
	c := &change{review: &review{Options: o}, next: v}
	c.changes = []*change{c}
	c.checkExport()
	return c.review.report().Findings
}

func TestLimitsOfPostgreSQL(t *testing.T) {
	// Each table has five columns for a field, and seven more.
	for fields, want := range map[int]string{
		190: "",
		200: "note: A row of table t0 may not fit",
		318: "note: A row of table t0 may not fit",
		319: "error: Pipeline p could not export to table t0: it needs 1,602 columns, and PostgreSQL allows 1,600.",
	} {
		got := ""
		for _, f := range planOfWideTables(t, 1, fields, Options{}) {
			if f.Code == finding.ExportBlocked {
				got += fmt.Sprintf("%v: %s", f.Severity, f.Message)
			}
		}
		if !strings.HasPrefix(got, want) || want == "" && got != "" {
			t.Errorf("%d fields: got %q, want %q", fields, got, want)
		}
	}
}

func TestLongStatementsAreAbbreviated(t *testing.T) {
	f := func(topics, fields int, brief bool, wantFindings int, want string) {
		t.Helper()
		found := planOfWideTables(t, topics, fields, Options{Brief: brief})
		if len(found) != wantFindings || !strings.Contains(found[0].Message, want) {
			t.Fatalf("got %v, want %d with %q", found, wantFindings, want)
		}
		isShort := strings.Count(found[0].Message, "\n") <= 5
		if isShort != strings.Contains(found[0].Message, "schema tables command") {
			t.Errorf("the message is short: %t\n%s", isShort, found[0].Message)
		}
	}
	f(1, 1, true, 1, `"median_a_0" double precision`)
	f(1, 30, true, 1, `CREATE TABLE "t0" (... 157 columns ...);`)
	f(1, 30, false, 1, `"median_a_29" double precision`)
	f(1, 3, true, 1, `"median_a_2" double precision`)
	f(1, 4, true, 1, `CREATE TABLE "t0" (... 27 columns ...);`)
	f(5, 1, true, 5, `"median_a_0" double precision`)
	f(6, 1, true, 1, `CREATE TABLE IF NOT EXISTS "aggrun_offsets" (...);`)
	f(20, 1, true, 1, "There are 20 topics like this")
	f(20, 1, false, 20, `"median_a_0" double precision`)
}

func TestTenStatementsAreAllShown(t *testing.T) {
	const ten = "0;\n1;\n2;\n3;\n4;\n5;\n6;\n7;\n8;\n9;"
	if got := lines(strings.Fields(ten)); got != ten {
		t.Errorf("got %q", got)
	}
}
