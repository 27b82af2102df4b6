package spec

import (
	"fmt"
	"strings"
	"testing"
)

// placesOfExpressions has the settings of a pipeline with an expression in each field and style.
var placesOfExpressions = []string{
	"source: {topics: t, derive: {n: %s}}",
	"source: {topics: t, derive: {a: b, n: %s, c: 'f(d, e)'}} # it's (fine",
	"source: {topics: t,\n  where: %s,\n  format: json}",
	"source: {topics: t, expect: [a > 1, %s]}",
	"sources:\n- {topics: t, where: %s}",
	"source:\n  topics: t\n  derive:\n    n: %s # why",
	"source:\r\n  topics: t\r\n  where: &both %s\r",
	"source:\n  topics: t\n  expect:\n  - %s",
	"description: |\n  {it's \"\nsource: t\nhaving: %s",
	"description: Zoë's {\nsource: t\naggregates: {n: %s}",
	"source: t\ngroup_by: k\ntop: {n: 3, by: %s}",
}

func loadSettings(settings string) (*Spec, error) {
	body := strings.ReplaceAll("\nwindow: 1m\noperations: sum\n"+settings, "\n", "\n    ")
	return LoadYAML("p", []byte("pipelines:\n  p:"+body+"\n"))
}

// Each expression either loads as it is written, or gets a hint with which it does.
func TestHintToQuoteAnExpressionWorks(t *testing.T) {
	for _, expression := range []string{
		`qty ?? quantity`, `a > 1 ? 2 : 3`, `a ? b: c`, `word(value, 3)`, `split(s, ", ", 1)`, `tags["a"]`, `s in ['a', 'b']`,
		"`a` == s", "extract(s, `(\\d{1,3})\\\\`)", `"a" == s`, `'a' in list`, `!ok`, `!(a > 1) && b`, `s == "a: b"`, `s == "a,\"}"`,
		`[1, 2][i] > 1`, `-a`,
	} {
		for _, place := range placesOfExpressions {
			settings := fmt.Sprintf(place, expression)
			s, err := loadSettings(settings)
			if err != nil {
				_, quoted, hasHint := strings.Cut(err.Error(), "Put it in quotes: ")
				if !hasHint {
					t.Errorf("%s\nhas no hint: %v", settings, err)
					continue
				}
				if s, err = loadSettings(fmt.Sprintf(place, quoted)); err != nil {
					t.Fatalf("%s\nfails with the hint %s: %v", settings, quoted, err)
				}
			}
			found := false
			for _, text := range s.Pipelines[0].expressions() {
				found = found || text == expression
			}
			if !found {
				t.Errorf("%s\nloads as another expression", settings)
			}
		}
	}
}

func TestHintsToQuote(t *testing.T) {
	f := func(settings string, want ...string) {
		t.Helper()
		_, err := loadSettings(settings)
		if (err != nil) != (len(want) > 0) {
			t.Fatalf("%s\ngives %v", settings, err)
		}
		for _, text := range want {
			if !strings.Contains(err.Error(), text) {
				t.Errorf("%s\ngives %v, want %q", settings, err, text)
			}
		}
	}
	f("source: {topics: t, derive: {n: a ?? b, m: f(a, b)}}", "p.yaml:5:37: ", "'a ?? b'\np.yaml:5:48: ", "'f(a, b)'")
	f(`source: {topics: t, where: s == "a #b"}`, `'s == "a #b"'`)
	f("source:\n  topics: t\n  where: ! ok", "p.yaml:7:14: pipelines.p.source.where: YAML drops the !", "'!ok'")
	f("having: - a > 1", "'- a > 1'")
	f("having: a &&\n  b ? c : d", "whole expression in single quotes")
	f("having: a\n  ? c\n  : d", "whole expression in single quotes")
	f(`having: "s == "a""`, "whole expression in single quotes")
	f(`having: 's == 'a''`, "double each single quote")
	f("having: \"s matches `\\d`\"", "single quotes")

	// Quotes would not help with these.
	f("aggregates: {a: sum(x) b: sum(y)}", "did not find expected")
	f("aggregates: {a: sum(x), b: sum(y)", "did not find expected")
	f("having: a ?? b\nsource: topics: t", "mapping values are not allowed")

	f("source: {topics: t, where: \"f(a,\n  b) ? c : d\"}")
	f(`source: {topics: t, where: !!str "f(a, b)", expect: ! 'f(a, b)'}`)
	f(`source: {"topics":"t","expect":["f(a, b)","c"],'where' : "f(a, b)"}`)
	f("source: t\nhaving: a\t# why? because: b")
	f("source: {topics: t, fields: it's} # it's odd\nhaving: f(a, b)")
	f("source: t\nhaving: >-\n  a ? b : c\n\n  + (d ? e : f)")
	f("source: t\nhaving: s in\n  [f(a, b), c]")
}

func FuzzUnquoted(f *testing.F) {
	for _, place := range placesOfExpressions {
		f.Add(fmt.Sprintf(place, `f(a, "b") ? c : d`))
	}
	f.Fuzz(func(t *testing.T, text string) {
		end := 0
		for _, v := range scanYAMLValues(text) {
			if v.text == "" || v.at < end || !strings.HasPrefix(text[v.at:], v.text) {
				t.Fatalf("found %+v after offset %d", v, end)
			}
			end = v.at + len(v.text)
		}
	})
}
