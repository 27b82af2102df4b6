package plan

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/export/table"
	"github.com/aggrun/aggrun/spec"
)

// These tests write every expression of a spec with other spaces and needless brackets, and expect the same conclusions.

func TestSpellingOfExamples(t *testing.T) {
	const examples = "../../../examples/"
	paths, _ := filepath.Glob(examples + "*/pipeline.*")
	folders, _ := filepath.Glob(examples + "*")
	if len(paths) != len(folders)-1 {
		t.Fatalf("found %d specs in %d examples, of which only config-repo has another layout", len(paths), len(folders))
	}
	for _, path := range paths {
		folder := filepath.Dir(path)
		t.Run(filepath.Base(folder), func(t *testing.T) { checkSpellings(t, folder, spec.Options{}, path) })
	}
	t.Run("config-repo", func(t *testing.T) {
		t.Chdir(examples + "config-repo")
		checkSpellings(t, "schemas", spec.Options{Tags: []string{"env=production"}}, "teams/...", "env/production.yaml")
	})
}

// Each of these specs has an expression that some check has to recognise. The conclusions have to contain want, or
// to lack it if it begins with an exclamation mark.
func TestSpellingOfRecognisedExpressions(t *testing.T) {
	f := func(name, want, pipelines string) {
		t.Run(name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "a.yaml")
			text := "databases: {main: {postgres: {env: DATABASE_URL}}}\npipelines: {" + pipelines + "}"
			if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
				t.Fatal(err)
			}
			got := checkSpellings(t, "", spec.Options{}, path)
			part, lacks := strings.CutPrefix(want, "!")
			if strings.Contains(got, part) == lacks {
				t.Errorf("want %s in:\n%s", want, got)
			}
		})
	}
	aggregate := func(text string) string { return "p: {source: t, window: 1m, export: e, aggregates: {" + text + "}}" }
	const office = `hour($time, "Europe/Berlin") >= 8`
	f("count in a zone", "{n bigint}", aggregate("n: 'count_if("+office+")'"))
	f("half of a count", "{n double precision}", aggregate("n: 'count_if("+office+") / 2'"))
	f("root of a count", "{n double precision}", aggregate("n: 'sqrt(count_if("+office+"))'"))
	f("mean in a zone", "{n double precision}", aggregate("n: 'mean("+office+")'"))
	f("exported bound", "{window_end timestamp", aggregate("window_end: window_end()"))
	f("bound of a session", "{window_end timestamp",
		"p: {source: t, window: {session: 1m}, group_by: g, sink: {timestamps: true}, aggregates: {window_end: window_end()}}")

	filtered := func(where string) string {
		return "p: {source: {topics: t, where: '" + where + "'}, window: 1m, aggregates: {n: sum(x)}}"
	}
	f("required field", "!x is missing", filtered("x != nil && y > 0"))
	f("required on both sides", "!x is missing", filtered("x != nil && y > 0 || x != nil && y < -1"))
	f("required on one side", "x is missing", filtered("x != nil || y > 0"))
	f("required to be missing", "x is missing", filtered("!(x != nil)"))
	f("end of another name", "p: x is missing", filtered("xx != nil && x > 0"))

	changes := func(where string) string {
		return "p: {source: {topics: t, where: '" + where + "'}, window: 1m, aggregates: {n: sum(after.x)}}"
	}
	f("inserts", "Chooses:true", changes(`op == "c"`))
	f("inserts by a pattern", "Chooses:true", changes(`op matches "c"`))
	f("inserts in backticks", "Chooses:true", changes("op == `c`"))
	f("name of a tag", "Chooses:false", changes(`op != "d" && tags["c"] == "x"`))

	stages := func(at, source string) string {
		return "p: {source: t, window: 1m, group_by: site, sink: out, updates: {every: 1s, revise: 1h}, " +
			"aggregates: {n: count(), at: '" + at + "'}}, q: {source: {" + source + "}, window: 1h, sink: total, aggregates: {n: sum(n)}}"
	}
	f("time of a stage", "!stage-unordered", stages("window_end()", "topics: out, time: at"))
	f("scaled time of a stage", "!stage-unordered", stages("window_end() * 1000", "topics: out, time: {field: at, unit: ms}"))
	f("other time of a stage", "stage-unordered", stages("max(x)", "topics: out, time: at"))
	const withoutPartials = `topics: out-updates, where: window_status != "partial"`
	f("revised results", "updates-counted", stages("max(x)", withoutPartials))
	f("final results", "!updates-counted", stages("max(x)", withoutPartials+` && window_status != "revised"`))
	f("forgotten quotes", "needs quotes", stages("max(x)", "topics: out, where: site == berlin"))
}

// checkSpellings returns the conclusions about a spec as it is written.
func checkSpellings(t *testing.T, schemas string, o spec.Options, paths ...string) string {
	t.Helper()
	loaded, err := spec.Load(paths, o)
	if err != nil {
		t.Fatal(err)
	}
	compile := func(spell func(string) string) (plans []*planner.Plan) {
		for _, p := range loaded.Pipelines {
			plan, err := planner.Compile(respelled(p, spell), planner.Options{})
			if err != nil {
				t.Fatal(err)
			}
			plans = append(plans, plan)
		}
		return plans
	}
	written := compile(strings.Clone)
	want := conclusions(t, written, schemas)
	for name, spell := range spellings {
		plans := compile(spell)
		if got := conclusions(t, plans, schemas); got != want {
			t.Errorf("with %s:\n%s\nas written:\n%s", name, got, want)
		}
		for _, f := range offlineFindings(t, plans, written, schemas) {
			if f.Code == finding.ValuesChanged || f.Code == finding.ExportTypeChanged {
				t.Errorf("deploying it with %s: %s", name, f.Message)
			}
		}
	}
	return want
}

func offlineFindings(t *testing.T, plans, base []*planner.Plan, schemas string) []finding.Finding {
	t.Helper()
	report, err := Offline(t.Context(), plans, base, Options{Offline: true, Based: base != nil, Schemas: schemas})
	if err != nil {
		t.Fatal(err)
	}
	return report.Findings
}

// conclusions lists the codes of the findings and the columns of the tables. Since defaults-ignored and changes-summed
// need a cluster, it lists the planner's answers on which these two depend.
func conclusions(t *testing.T, plans []*planner.Plan, schemas string) string {
	t.Helper()
	var all []string
	for _, f := range offlineFindings(t, plans, nil, schemas) {
		all = append(all, fmt.Sprintf("%s: %s at %s", f.Pipeline, f.Code, f.Path))
		if strings.Contains(f.Text(), "needs quotes") {
			all = append(all, f.Path+" needs quotes")
		}
	}
	for _, p := range plans {
		all = append(all, fmt.Sprint(p.Spec.Name, ": ", table.LayoutOf(p, nil).Columns()))
		for source := range p.Spec.Sources {
			sum, _ := p.ChangeSum(source)
			all = append(all, fmt.Sprintf("%s: %+v", p.Spec.Name, sum))
			_ = p.CheckDefaults(source, func(path string) (string, bool) {
				all = append(all, p.Spec.Name+": "+path+" is missing in older records")
				return "", false
			})
		}
	}
	slices.Sort(all)
	return strings.Join(all, "\n")
}

// lexeme matches a string, a number, a path, a function with its bracket, or an operator, with the spaces around it.
var lexeme = regexp.MustCompile(`\s*("(\\.|[^"\\])*"|'[^']*'|` + "`[^`]*`" +
	`|\d[\d_.]*(e[-+]?\d+)?|[\pL_$]([\pL\pN_.]|\[[^]]*\])*\(?|[=!<>]=|&&|\|\||\?\?|\*\*|\S)\s*`)

var (
	operand = regexp.MustCompile("(?s)^[\\pL\\pN_$\"'`](.*[^(])?$")
	keyword = regexp.MustCompile(`^(and|or|not|in|matches|contains|startsWith|endsWith)$`)
)

var spellings = map[string]func(string) string{
	"no spaces":      eachLexeme(strings.Clone),
	"tabs and lines": eachLexeme(func(l string) string { return "\t" + l + " \n" }),
	"outer brackets": func(text string) string { return "((" + text + "))" },
	"inner brackets": eachLexeme(func(l string) string { return operand.ReplaceAllString(l, "($0)") }),
}

func eachLexeme(spell func(string) string) func(string) string {
	return func(text string) string {
		return lexeme.ReplaceAllStringFunc(text, func(l string) string {
			l = strings.TrimSpace(l)
			if keyword.MatchString(l) {
				return " " + l + " "
			}
			return spell(l)
		})
	}
}

// respelled returns a copy of a pipeline in which every expression has another spelling.
func respelled(p spec.Pipeline, spell func(string) string) spec.Pipeline {
	text := func(text *string) {
		if *text != "" {
			*text = spell(*text)
		}
	}
	named := func(all *[]spec.Named) {
		*all = slices.Clone(*all)
		for i := range *all {
			text(&(*all)[i].Text)
		}
	}
	source := func(s *spec.Source) {
		text(&s.Where)
		named(&s.Derive)
		s.Expect = slices.Clone(s.Expect)
		for i := range s.Expect {
			text(&s.Expect[i])
		}
	}
	p.Sources = slices.Clone(p.Sources)
	for i := range p.Sources {
		source(&p.Sources[i])
	}
	named(&p.Aggregates)
	text(&p.Having)
	if p.Top != nil {
		p.Top = new(*p.Top)
		text(&p.Top.By)
	}
	if p.Window.Spans != nil {
		p.Window.Spans = new(*p.Window.Spans)
		source(&p.Window.Spans.From)
	}
	return p
}
