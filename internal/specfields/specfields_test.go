package specfields

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/internal/specfields/fieldstest"
	"github.com/aggrun/aggrun/spec"
)

// rowsHolding returns the paths of the rows that have a field of spec.Pipeline.
func rowsHolding(field string) (paths []string) {
	for _, f := range All() {
		if slices.Contains(strings.Fields(f.Holds), field) {
			paths = append(paths, f.Path)
		}
	}
	return paths
}

func TestEveryFieldHasARow(t *testing.T) {
	fields := fieldstest.Fields()
	for _, field := range fields {
		if rows := rowsHolding(field); len(rows) != 1 {
			t.Errorf("spec.Pipeline.%s is in the rows %q: want it in one row of table.go", field, rows)
		}
	}
	for _, f := range All() {
		for _, field := range strings.Fields(f.Holds) {
			if !slices.Contains(fields, field) {
				t.Errorf("the row %s holds %s, which spec.Pipeline does not have", f.Path, field)
			}
		}
	}
}

func TestEachFieldChangesTheTextOfItsRow(t *testing.T) {
	edited := map[string]bool{}
	for _, e := range fieldstest.Edits() {
		edited[e.Field] = true
		var rows []string
		for _, c := range Changes(e.Old, e.Next) {
			rows = append(rows, c.Field.Path)
		}
		if want := rowsHolding(e.Field); !slices.Equal(slices.Compact(rows), want) {
			t.Errorf("a change of %s shows in the rows %q, want %q", e.Field, rows, want)
		}
		if changes := Changes(e.Next, e.Next); changes != nil {
			t.Errorf("a pipeline differs from itself in %v", changes)
		}
	}
	for _, f := range All() {
		for _, field := range strings.Fields(f.Holds) {
			if !edited[field] {
				t.Errorf("no sample of package fieldstest sets %s", field)
			}
		}
	}
}

func TestChanges(t *testing.T) {
	f := func(old, next spec.Pipeline, want string) {
		t.Helper()
		var got []string
		for _, c := range Changes(old, next) {
			got = append(got, fmt.Sprintf("%s: %s -> %s", c.Path, c.Old, c.New))
		}
		if got := strings.Join(got, "; "); got != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
	}
	derive := func(path string, names ...string) spec.Pipeline {
		s := spec.Source{Path: path}
		for _, name := range names {
			s.Derive = append(s.Derive, spec.Named{Name: name, Text: "v"})
		}
		return spec.Pipeline{Sources: []spec.Source{s}}
	}
	f(derive("source", "a"), derive("sources[0]", "a"), "")
	f(derive("source", "a", "c"), derive("source", "b", "c"), "source.derive.b:  -> v; source.derive.a: v -> ")
	f(derive("source", "a", "b"), derive("source", "b", "c", "a"), "source.derive.c:  -> v; source.derive: [a, b] -> [b, a]")
	sources := func(topicAndWhere ...string) (p spec.Pipeline) {
		for pair := range slices.Chunk(topicAndWhere, 2) {
			p.Sources = append(p.Sources, spec.Source{Topics: strings.Fields(pair[0]), Where: pair[1]})
		}
		return p
	}
	f(sources("a", "x", "b", "y"), sources("b", "y", "a", "x"), "sources: [a; b] -> [b; a]")
	f(sources("a", "x", "b", "y"), sources("b c", "y", "a", "z"), "sources: [a; b, c] -> [b, c; a]; sources[0].topics: [b] -> [b, c]; sources[1].where: x -> z")
	f(sources("a", "x", "b", "y"), sources("b", "x", "a", "y"), "sources: [a; b] -> [b; a]; sources[0].where: y -> x; sources[1].where: x -> y")
	f(sources("a", "x", "b", "y"), sources("c", "x", "b", "y"), "sources[0].topics: [a] -> [c]")
	f(spec.Pipeline{GroupBy: []string{"a", "b"}}, spec.Pipeline{GroupBy: []string{"a, b"}}, `group_by: [a, b] -> ["a, b"]`)
	f(spec.Pipeline{Name: "p"}, spec.Pipeline{Name: "p", ID: "p", Sink: spec.Sink{Format: spec.FormatAvro}}, "")
	f(spec.Pipeline{}, spec.Pipeline{Rollups: []spec.Rollup{{Name: "1s", Size: 1e9, Sink: "out"}}}, "rollups:  -> [1s]")
}

func TestTheDefaultOfANewerFieldShowsOnlyInChanges(t *testing.T) {
	unset := spec.Pipeline{Sources: []spec.Source{{Path: "source"}}}
	set := spec.Pipeline{Sources: []spec.Source{{Path: "source", Booleans: true}}}
	if before, after := Text(unset, "source.booleans"), Text(set, "source.booleans"); before != "" || after != "true" {
		t.Errorf("the values have %q and %q, want none and true", before, after)
	}
	if changes := Changes(set, unset); len(changes) != 1 || changes[0].Old != "true" || changes[0].New != "false" {
		t.Errorf("got %+v, want one change from true to false", changes)
	}
}
