//go:build sqlite

package sqlcheck

import (
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/spec"
)

// This file types SQL into specs, follows the advice of the error, and compares the results with those that SQLite has
// for the SQL as it was typed.

// habit is an expression as a user of SQL would type it.
type habit struct {
	key, typed string // key is where, d for a derived field, or x for an aggregate
	sqlite     string // the same in SQLite's dialect, if it lacks the syntax
}

var habits = []habit{
	{key: "where", typed: "s IN ('api', 'db')"},
	{key: "where", typed: "k & 2"}, // The formulas are not for integers above 2^53, as their note says.
	{key: "d", typed: "(k >> 1) & 6"},
	{key: "where", typed: "k not in (0, 1, -4)"},
	{key: "where", typed: "a NOT IN (b, k, 1)"},
	{key: "where", typed: "s = 'api' AND a <> 0 OR NOT b > 2"},
	{key: "where", typed: "a IS NULL OR s is not null"},
	{key: "where", typed: "a BETWEEN 0 AND 3 AND k NOT BETWEEN b AND 2"},
	{key: "where", typed: "s LIKE 'a%' OR t NOT LIKE '%-%'"},
	{key: "where", typed: "p = TRUE AND q IS NOT TRUE"},
	{key: "where", typed: `"s" = 'api'`},
	{key: "where", typed: "UPPER(s) || '/' || t <> 'API/db'"},
	{key: "d", typed: "k BETWEEN 1 AND 3"},
	{key: "d", typed: "k NOT BETWEEN 1 AND 3"},
	{key: "d", typed: "s LIKE '%b_c'"},
	{key: "d", typed: "s LIKE '__-a'"},
	{key: "d", typed: "s NOT LIKE 'a%b%'"},
	{key: "d", typed: "s LIKE 'a.%' OR s LIKE 'a._%' OR s LIKE '%'"},
	{key: "d", typed: "REPLACE(s, '-', '%') LIKE 'a!%b%' ESCAPE '!'"},
	{key: "d", typed: "s ILIKE 'Ap%'", sqlite: "lower(s) LIKE 'ap%'"},
	{key: "d", typed: "s NOT ILIKE 'g_T%'", sqlite: "lower(s) NOT LIKE 'g_t%'"},
	{key: "d", typed: "CASE WHEN a > 2 THEN 'high' WHEN a > 0 THEN 'low' ELSE 'none' END"},
	{key: "d", typed: "case s when 'api' then 1 when 'db' then 2 end"},
	{key: "d", typed: "CASE WHEN p THEN CASE WHEN q THEN a END ELSE COALESCE(b, k, 0) + 1 END"},
	{key: "d", typed: "CASE WHEN a IS NULL THEN NULL ELSE 'it''s ' || s END"},
	{key: "d", typed: "CAST(a AS INTEGER)"},
	{key: "d", typed: "CAST(p AS INT)"},
	{key: "d", typed: "CAST(a > 1 AS INT)"},
	{key: "d", typed: "CAST(k AS DOUBLE) / 2"},
	{key: "d", typed: "CASE WHEN k > 0 THEN CAST(k AS REAL) / 2 END"},
	{key: "d", typed: "CAST(i AS VARCHAR)"},
	{key: "d", typed: "k::text || ':' || s", sqlite: "CAST(k AS TEXT) || ':' || s"},
	{key: "d", typed: "a::numeric(10, 1)", sqlite: "round(a, 1)"},
	{key: "d", typed: "ROUND(100.0 * a / NULLIF(b, 0), 1)"},
	{key: "d", typed: "NULLIF(s, '')"},
	{key: "d", typed: "SUBSTR(s, 2, 2) || LENGTH(t) || INSTR(s, '-')"},
	{key: "d", typed: "a IS DISTINCT FROM b", sqlite: "a IS NOT b"},
	{key: "d", typed: "EXTRACT(HOUR FROM began)", sqlite: "CAST(strftime('%H', began) AS INTEGER)"},
	{key: "x", typed: "COUNT(*)"},
	{key: "x", typed: "COUNT(DISTINCT s)"},
	{key: "x", typed: "count(*) filter (where s = 'api')"},
	{key: "x", typed: "COUNT(DISTINCT k) FILTER (WHERE a IS NOT NULL)"},
	{key: "x", typed: "COUNT(t) FILTER (WHERE k IN (1, 2, 3))"},
	{key: "x", typed: "SUM(a) FILTER (WHERE q)"},
	{key: "x", typed: "SUM(CASE WHEN s LIKE 'a%' THEN a ELSE 0 END)"},
	{key: "x", typed: "COUNT(CASE WHEN k BETWEEN 1 AND 3 THEN 1 END) * 1.0 / NULLIF(COUNT(a), 0)"},
	{key: "x", typed: "COALESCE(AVG(a), 0) AS average", sqlite: "COALESCE(AVG(a), 0)"},
	{key: "x", typed: "CAST(SUM(k) AS DOUBLE PRECISION) / COUNT(*)"},
}

// specsWithEntry have a place for an entry under each key, in YAML and in CUE.
var specsWithEntry = map[string]string{
	"spec.yaml": "pipelines:\n  p:\n    window: 1h\n    source:\n      topics: t\n      <where>\n      derive:\n        e: id\n        <d>\n" +
		"    aggregates:\n      n: count()\n      <x>\n",
	"spec.cue": "pipelines: p: {\nwindow: \"1h\"\nsource: {\ntopics: \"t\"\n<where>\nderive: {\ne: \"id\"\n<d>\n}\n}\n" +
		"aggregates: {\nn: \"count()\"\n<x>\n}\n}\n",
}

// vet loads and compiles a spec that has an entry at the place of a key.
func vet(t *testing.T, file, key, entry string) (spec.Pipeline, error) {
	t.Helper()
	text := strings.Replace(specsWithEntry[file], "<"+key+">", entry, 1)
	path := filepath.Join(t.TempDir(), file)
	if err := os.WriteFile(path, []byte(strings.NewReplacer("<where>", "", "<d>", "", "<x>", "").Replace(text)), 0o600); err != nil {
		t.Fatal(err)
	}
	loaded, err := spec.Load([]string{path}, spec.Options{})
	if err != nil {
		t.Fatalf("%s: %v", entry, err)
	}
	_, err = planner.Compile(loaded.Pipelines[0], planner.Options{})
	return loaded.Pipelines[0], err
}

// follow pastes what the message for a habit says into the spec, and returns the expression that the spec then has.
func follow(t *testing.T, file string, h habit) string {
	t.Helper()
	_, err := vet(t, file, h.key, h.key+": "+strconv.Quote(h.typed))
	var errs spec.Errors
	if !errors.As(err, &errs) || len(errs) != 1 {
		t.Fatalf("%s: want one error, got %v", h.typed, err)
	}
	_, entry, _ := strings.Cut(errs[0].Msg, "Write `")
	entry, _, _ = strings.Cut(entry, "`")
	if !strings.HasPrefix(entry, h.key+": ") {
		t.Fatalf("%s: no suggestion in %q", h.typed, errs[0].Msg)
	}
	p, err := vet(t, file, h.key, entry)
	if err != nil {
		t.Fatalf("%s: %s is refused: %v", h.typed, entry, err)
	}
	for _, n := range slices.Concat(p.Sources[0].Derive, p.Aggregates) {
		if n.Name == h.key {
			return n.Text
		}
	}
	return p.Sources[0].Where
}

// queryOf returns the case that compares an expression at a key with SQL.
func queryOf(key string, e term, on *table) query {
	q := query{table: on, aggregate: term{"count()", "count(*)"}, groupBy: []string{"id"}}
	switch key {
	case "where":
		q.where = e
	case "d":
		q.derive = e
		q.groupBy = []string{"id", "d"}
	default:
		q.aggregate = e
		q.groupBy = []string{"p"}
	}
	return q
}

// finiteTables leaves out the tables with infinities, which SQLite casts to its largest integer.
func finiteTables(t *testing.T) []*table {
	return slices.DeleteFunc(drawTables(t), func(x *table) bool {
		return slices.ContainsFunc(x.rows, func(r row) bool { return strings.Contains(r.json(), "9e999") })
	})
}

func expectSameAsSQLite(t *testing.T, tables []*table, queries []query) {
	t.Helper()
	wrong, results := compare(t, queries, startSQLite(t, tables, queries))
	for _, text := range wrong[:min(len(wrong), shown)] {
		t.Error(text)
	}
	t.Logf("%d cases with %d results; %d differ", len(queries), results, len(wrong))
}

func TestSuggestionsMeanTheSame(t *testing.T) {
	tables := finiteTables(t)[:12]
	var queries []query
	for _, h := range habits {
		text := follow(t, "spec.yaml", h)
		if inCUE := follow(t, "spec.cue", h); inCUE != text {
			t.Errorf("%s becomes %s in YAML, but %s in CUE", h.typed, text, inCUE)
		}
		for _, on := range tables {
			queries = append(queries, queryOf(h.key, term{text, cmp.Or(h.sqlite, h.typed)}, on))
		}
	}
	expectSameAsSQLite(t, tables, queries)
}

// typedSQL draws SQL with few parentheses, so that SQLite decides how the operators bind. Only the text of its rules
// is used.
var typedSQL = grammar{
	"NUMBER":    same("a", "b", "k", "0", "2", "2.5", "-1"),
	"STRING":    same("s", "t", "'api'", "''", "'o''k'"),
	"CONDITION": same("p", "q", "TRUE", "a > 1", "s = 'api'"),
	"not":       same("", "NOT "),
	"compare":   same("=", "<>", "!=", "<", "<=", ">", ">="),
	"pattern":   same("'a%'", "'%a'", "'%-%'", "'_p_'", "'a%c'", "'db'", "'%'", "''", "'%_ %'"),
	"number": same("<NUMBER>", "<number> + <number>", "<number> - <number>", "<number> * <number>", "(<number>)", "- (<number>)",
		"COALESCE(<number>, <number>)", "NULLIF(<number>, <number>)", "ABS(<number>)", "LENGTH(<string>)", "CAST(<number> AS INT)",
		"CAST((<condition>) AND p AS INT)", "CASE WHEN <condition> THEN <number> END", "CASE k WHEN 1 THEN <number> WHEN b THEN NULL ELSE <number> END",
		"CASE WHEN <condition> THEN <number> WHEN <condition> THEN <number> ELSE <number> END"),
	"string": same("<STRING>", "<string> || '-' || <string>", "LOWER(<string>)", "IFNULL(<string>, <string>)", "NULLIF(<string>, '')",
		"SUBSTR(<string>, 2)", "CASE WHEN <condition> THEN <string> ELSE <string> END"),
	"condition": same("<condition> AND <condition>", "<condition> OR <condition>", "NOT <condition>", "(<condition>)",
		"<number> <compare> <number>", "<string> <compare> 'b'", "<number> IS <not>NULL", "<string> IS <not>NULL",
		"(<condition>) IS <not>TRUE", "(<condition>) IS <not>FALSE", "<number> <not>IN (0, 1, 2.5)", "<number> <not>IN (<number>, 1)",
		"<string> <not>IN ('api', '')", "<number> <not>BETWEEN <number> AND <number>", "<string> <not>LIKE <pattern>",
		"CASE WHEN <condition> THEN <condition> END"),
}

// TestCombinedHabits checks the suggestions for random SQL.
func TestCombinedHabits(t *testing.T) {
	tables, template := finiteTables(t)[:40], newAggrun(t).template
	var queries []query
	for seed := range setting(t, "AGGRUN_SEEDS", 10_000) / 4 {
		rng := rand.New(rand.NewPCG(seed, 39))
		d := drawer{rng: rng, grammar: typedSQL}
		typed := d.draw(pick(rng, "number", "string", "condition"), 1+rng.IntN(3)).text
		// The name makes sure that the expression is refused.
		q := queryOf("d", term{fmt.Sprint(typed, " AS d"), typed}, pick(rng, tables...))
		_, err := planner.Compile(q.pipeline(template), planner.Options{})
		var errs spec.Errors
		if !errors.As(err, &errs) || errs[0].Advice().IsZero() {
			t.Fatalf("seed %d: %s gets no suggestion: %v", seed, typed, err)
		}
		q.seed = seed
		q.derive.text = errs[0].Advice().Edits[0].Value.(string)
		queries = append(queries, q)
	}
	expectSameAsSQLite(t, tables, queries)
}
