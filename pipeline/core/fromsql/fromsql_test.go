package fromsql

import (
	"strings"
	"testing"
)

// What translations mean is checked against SQLite in verify/sqlcheck. These tests are about what the user is told.

func TestDifferencesAreSaid(t *testing.T) {
	f := func(src, want string, notes ...string) {
		t.Helper()
		all := Translate(src, nil)
		if len(all) == 0 || all[0].Text != want || len(all[0].Notes) != len(notes) {
			t.Errorf("%s: got %+v, want %s with %d notes", src, all, want, len(notes))
			return
		}
		for i, note := range notes {
			if !strings.Contains(all[0].Notes[i], note) {
				t.Errorf("%s: the note %q does not say %q", src, all[0].Notes[i], note)
			}
		}
	}
	f("SUM(a) / COUNT(b)", "sum(a) / count(b)", "integer division", "by zero")
	f("SUM(a) / 2", "sum(a) / 2", "integer division")
	f("AVG(a) / NULLIF(MAX(b), 0)", "mean(a) / (max(b) == 0 ? nil : max(b))")
	f("a::int", "trunc(a)", "number(a)", "PostgreSQL and DuckDB round")
	f("CAST(s AS DOUBLE)", "number(s)", "missing")
	f("CAST(a AS VARCHAR(3))", "substring(string(a), 0, 3)", "without a point")
	f("CONCAT(a, b)", "concat(a, b)", "skip NULL")
	f("GREATEST(a, b)", "max(a, b)", "skip NULL")
	f("LOG(a)", "log(a)", "natural")
	f("s LIKE 'a%'", `s startsWith "a"`, "case-sensitive")
	f("s LIKE '1%'", `s startsWith "1"`)
	f("substring(s, 1, 2) = 'ab'", `substring(s, 0, 2) == "ab"`, "lowered by 1")
	f("-x ^ 2 = 4", "-(x ^ 2) == 4", "apply the sign first")
	f("substring(s, 0, 2) = 'ab'", `substring(s, 0, 2) == "ab"`, "from 0")
	f("SUBSTRING(s, 1, 2) = 'ab'", `substring(s, 0, 2) == "ab"`)
	f(`s = "a"`, `s == "a"`, "is a string")
	f(`COALESCE("a", "b c")`, `a ?? $record["b c"]`, "name of a field", "name of a field")
	f(`tags["a-b"] IS NULL ? 0 : (x ?? 1) ^ 2`, `tags["a-b"] == nil ? 0 : (x ?? 1) ^ 2`)
	f("a = 1 || b = 2", "a == 1 || b == 2")
	f("end - start BETWEEN 1 AND 2", "end - start >= 1 && end - start <= 2")
	f("p95(x) FILTER (WHERE ok)", "p95(ok ? x : nil)")
	f("4 & s", "abs(floor(s / 4) % 2) * 4", "For 0 or 1, use abs(floor(s / 4) % 2).", "2^53")
	f("s & 4", "abs(floor(s / 4) % 2) * 4", "For 0 or 1, use abs(floor(s / 4) % 2).", "2^53")
	f("PERCENTILE_CONT(0.95) WITHIN GROUP (ORDER BY x)", `quantile(x, 0.95, "r7")`)
}

func TestUnfaithfulTranslationsAreRefused(t *testing.T) {
	for _, src := range []string{
		"x = NULL", "x NOT IN (1, NULL)", "CASE x WHEN NULL THEN 1 END", "SUM(DISTINCT x)", "COUNT(DISTINCT a, b)", "CAST(ts AS DATE)",
		"x::boolean", "s LIKE t || '%'", `s LIKE 'a\_b'`, "SUBSTR(s, -3)", "ts < CURRENT_TIMESTAMP", "ts > at - INTERVAL '1' HOUR",
		"EXTRACT(DOW FROM ts)", "id IN (SELECT id FROM t)",
	} {
		if all := Translate(src, nil); len(all) != 1 || all[0].Text != "" || all[0].Refusal == "" || all[0].Habit == "" {
			t.Errorf("%s: got %+v, want a refusal", src, all)
		}
	}
}

func TestOtherMistakesAreLeftAlone(t *testing.T) {
	nested := strings.Repeat("NULLIF(", 200) + "x" + strings.Repeat(", 0)", 200)
	for _, src := range []string{"", "a b", "a + 1 || b", "sqr(x) > 3 and p", "x = 1 -- one", "x = 'a", "CASE WHEN p THEN 1", "a = b = c", "a > 1 & b > 2", "a > 1 & p", "4 >> s", "4 & 5", "a > 1 & 2 < b", "a >> 3", nested} {
		if all := Translate(src, nil); all != nil {
			t.Errorf("%.40s: got %+v, want nothing", src, all)
		}
	}
}

// FuzzTranslate checks that any text ends, and that a translation points into its source.
func FuzzTranslate(f *testing.F) {
	for _, src := range []string{
		"CASE s WHEN 'a' THEN COUNT(*) FILTER (WHERE x::int IN (1, y)) ELSE NULLIF(a[0].b, 0) END AS n",
		`NOT "s" ILIKE '%a!_' ESCAPE '!' OR x IS NOT DISTINCT FROM SUBSTR(t, 1)`,
	} {
		for cut := range len(src) + 1 {
			f.Add(src, uint8(cut))
		}
	}
	// The fuzzer chooses the cut. All cuts of a long text together would take so long that it reports a hang.
	f.Fuzz(func(t *testing.T, whole string, cut uint8) {
		src := whole[:max(len(whole)-int(cut), 0)]
		for _, tr := range Translate(src, nil) {
			if tr.Offset > len(src) || tr.Habit == "" || (tr.Text == "") == (tr.Refusal == "") {
				t.Fatalf("%q: %+v", src, tr)
			}
		}
	})
}
