package plan

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/export/postgres"
	"github.com/aggrun/aggrun/pipeline/internal/export/table"
	"github.com/aggrun/aggrun/pipeline/internal/verify/testkit"
)

// fakeDatabase gives the same answer about every table.
type fakeDatabase struct {
	survey postgres.Survey
	err    error
}

func (f fakeDatabase) Survey(context.Context, postgres.Wanted) (postgres.Survey, error) {
	return f.survey, f.err
}

// groupOnly is an Inspector that knows only the name of the group.
type groupOnly struct{ Inspector }

func (groupOnly) Group(*planner.Plan) string { return "g.p" }

// What the specs alone show is tried in the script export-plan.txtar of cmd/aggrun.
func TestFindingsOfSurveys(t *testing.T) {
	f := func(settings string, database fakeDatabase, want ...string) {
		t.Helper()
		plan := testkit.Parsed(t, "databases: {main: {postgres: {env: URL}}}\n"+
			"pipelines: {p: {source: a, sink: out, window: 1s, aggregates: {n: count()}, export: {table: t, "+settings+"}}}")
		v := &version{Plan: plan, topics: []*topic{{name: "a"}}}
		v.export = exportState{surveys: map[table.Name]postgres.Survey{}, trimmed: []string{"out"}}
		w := &online{Inspector: groupOnly{}, databases: database}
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
