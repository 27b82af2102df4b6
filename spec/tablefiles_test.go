package spec

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/rogpeppe/go-internal/txtar"
)

func TestPipelinesShareATable(t *testing.T) {
	s, err := loadArchive(t, txtar.Parse([]byte(`load ./...
-- a.yaml --
pipelines:
  a: {source: {topics: a, lookup: {m: {file: meters.json, key: [site, id]}}}, window: 1h, operations: sum}
-- team/b.cue --
pipelines: b: {sources: ["a", {topics: "b", lookup: m: {file: "../meters.json", key: "id"}}], window: "1h", operations: "sum"}
-- meters.json --
[{"id": 1, "site": "north"}]
`)))
	if err != nil {
		t.Fatal(err)
	}
	a := s.Pipelines[0].Sources[0].Lookups[0]
	b := s.Pipelines[1].Sources[1].Lookups[0]
	if a.Table != b.Table || a.Table.Len() != 1 {
		t.Errorf("the tables are %p and %p, want one with a row", a.Table, b.Table)
	}
	if got := slices.Concat(a.Key, b.Key); !slices.Equal(got, []LookupKey{{"id", "id"}, {"site", "site"}, {"id", "id"}}) {
		t.Errorf("the keys are %v", got)
	}
}

func TestTablesBesideASpecAreNoSpecs(t *testing.T) {
	files := `load ./...
-- a.yaml --
pipelines:
  a:
    source:
      topics: a
      lookup:
        m: {file: data/my meters.yaml, key: id}
        n:
          file: "prices.json"
          key: id
    window: 1h
    operations: sum
-- data/my meters.yaml --
m1: north
-- prices.json --
{"a": 1` + strings.Repeat(" ", maxFile) + `}
`
	if _, err := loadArchive(t, txtar.Parse([]byte(files))); err != nil {
		t.Error(err)
	}
	_, err := loadArchive(t, txtar.Parse([]byte(files+"-- b.yaml --\npiplines: {}\n")))
	if !strings.Contains(fmt.Sprint(err), "b.yaml:1") {
		t.Errorf("a misspelled spec gives %v", err)
	}
}

func TestATableMayHaveAComputedName(t *testing.T) {
	files := `load ./...
-- a.cue --
_year: 2027
_name: "rates" + ".yaml"
pipelines: a: {window: "1h", operations: "sum", source: {topics: "a", lookup: {
	p: {file: "prices-\(_year).json", key: "id"}
	r: {file: _name, key: "id"}
}}}
-- prices-2027.json --
{"a": 1}
-- rates.yaml --
test: 1
`
	if _, err := loadArchive(t, txtar.Parse([]byte(files))); err != nil {
		t.Error(err)
	}
	_, err := loadArchive(t, txtar.Parse([]byte(files+"-- b.yaml --\npiplines: {}\n")))
	if text := fmt.Sprint(err); !strings.Contains(text, "b.yaml:1") || strings.Contains(text, "prices") {
		t.Errorf("a misspelled spec gives %v", err)
	}
	_, err = loadArchive(t, txtar.Parse([]byte(strings.Replace(files, `"1h"`, `"long"`, 1))))
	if text := fmt.Sprint(err); !strings.Contains(text, "a.cue:3") || strings.Contains(text, "prices") {
		t.Errorf("a mistake beside the lookups gives %v", err)
	}
}

// Each case has some pipelines, and the key of the first row that the lookup of each must see, or "" if it must be refused.
func TestEachLookupFindsItsOwnRows(t *testing.T) {
	type use struct{ key, source, aggregate, want string }
	f := func(table string, isShared bool, uses ...use) {
		t.Helper()
		text := "load a.yaml\n-- t --\n" + table + "\n-- a.yaml --\npipelines:\n"
		for i, u := range uses {
			text += fmt.Sprintf("  p%d: {source: {topics: t%[1]d, lookup: {t: {file: t, key: %s}}, %s}, window: 1h, aggregates: {x: '%s'}}\n",
				i, u.key, u.source, u.aggregate)
		}
		s, err := loadArchive(t, txtar.Parse([]byte(text)))
		if slices.ContainsFunc(uses, func(u use) bool { return u.want == "" }) {
			for i, u := range uses {
				refusal := fmt.Sprintf("p%d.source.lookup.t.file: t has several sections", i)
				if strings.Contains(fmt.Sprint(err), refusal) != (u.want == "") {
					t.Errorf("%v gives %v", u, err)
				}
			}
			return
		}
		if err != nil {
			t.Error(err)
			return
		}
		for i, u := range uses {
			rows := s.Pipelines[i].Sources[0].Lookups[0].Table
			if got := rows.Cell(0, rows.Column(u.key)); got != u.want {
				t.Errorf("the first row for %v is %s", u, got)
			}
			if i > 0 && (rows == s.Pipelines[0].Sources[0].Lookups[0].Table) != isShared {
				t.Errorf("the table for %v is shared: %t, want %t", u, !isShared, isShared)
			}
		}
	}
	const sections = `{"models": {"a": {"price": 2, "list price": 3}, "b": {"price": 5, "list price": 6}},
		"regions": {"eu": {"tax": 0.2}, "us": {"tax": 0.1}}, "default": {"price": 1, "tax": 0}}`
	price := use{"m", "", "sum(n * (t.price ?? 1))", "a"}
	f(sections, false, price, use{"m", "", "max(t.tax)", "eu"})
	f(sections, true, price, use{"m", `where: 'm != "t.tax"'`, price.aggregate, "a"})
	f(sections, true, price, use{"m", `where: 'x[0].t.tax > 0'`, "sum(n[*] * t?.price)", "a"})
	f(sections, true, price, use{"m", "", `sum(t["list price"])`, "a"})
	f(sections, true, price, use{"m", "expect: ['t.tax != nil']", price.aggregate, "a"})
	f(sections, true, price, use{"m", "expect: ['t.price != nil']", "count()", "a"})
	// These find no section alone.
	f(sections, false, price, use{"m", "where: t.m != nil", "sum(n)", ""})
	const sparse = `{"models": {"a": {"price": 2, "off": 1, "name": "A"}, "b": {"price": 5}},
		"regions": {"eu": {"name": "E"}}, "default": {"price": 1, "off": 0}}`
	f(sparse, false, price, use{"m", "", "last(t.name)", ""}, use{"m", "", "sum(t.off ?? 0)", ""})
	f(`{"a": {"price": 1}, "regions": {"eu": {"tax": 1}, "us": {"tax": 2}}}`, false, price, use{"m", "", "max(t.tax)", "eu"})
	f(`{"base": "EUR", "USD": 1.1}`, false, use{"base", "", "max(t.USD)", "EUR"}, use{"code", "", "last(t.value)", "base"})
	f("id,code,p\n1,a,2", true, use{"id", "", "max(t.p)", "1"}, use{"code", "", "last(t.id)", "a"})
	f("zone,q\nid,p\n1,2", false, use{"id", "", "max(t.p)", "1"}, use{"zone", "", "last(t.q)", "id"})
}
