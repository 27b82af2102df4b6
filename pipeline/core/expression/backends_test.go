package expression

import (
	"bytes"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/internal/tools/testsize"
	"github.com/aggrun/aggrun/spec"
	"github.com/expr-lang/expr/ast"
	"github.com/expr-lang/expr/parser"
)

var zoned = Parser{ClockOf: spec.ClockOf}

// TestBackends compares columns and the virtual machine, bit for bit, on random
// expressions of all types and on rows with missing and special values. One
// expression in two is also compared with the oracle.
func TestBackends(t *testing.T) {
	used := map[string]bool{}
	n := testsize.Seeds(600, 25_000)
	for seed := range n {
		g := &generator{Rand: rand.New(rand.NewPCG(uint64(seed), 1)), fields: recordFields, left: 60}
		if seed%10 == 0 {
			g.fields = aggregateFields
		}
		g.gaps = pick(g, [][]int{{0}, {0, 50}, {2, 5, 0}})
		depth, rows := 2+g.IntN(4), 1+g.IntN(12)
		switch {
		case seed%1000 == 1:
			depth, rows = 10, 2*chunk+100
		case seed%100 == 1:
			depth, g.left = 40, 200
		}
		made := g.expression(g.kind(Number, Boolean, Text), depth)
		compare(t, g, made, g.rows(rows), seed%2 == 0)
		noteParts(made, used)
		if t.Failed() {
			t.Fatalf("seed %d", seed)
		}
	}
	for i := range scalars {
		if !used[scalars[i].name] {
			t.Errorf("no expression with %s", scalars[i].name)
		}
	}
}

// compiled is an expression compiled for both back ends.
type compiled struct {
	source     string
	checked    *Checked
	chosen, vm *Expression
}

// nodeCounter counts the names, constants and operators in a syntax tree.
type nodeCounter int

func (n *nodeCounter) Visit(node *ast.Node) {
	*n++
	if _, isCall := (*node).(*ast.BuiltinNode); isCall {
		*n++ // Unlike other calls, it has no node for the name of its function.
	}
}

func nodesOf(t *testing.T, source string) int {
	t.Helper()
	parsed, err := parser.Parse(source)
	if err != nil {
		t.Fatal(err)
	}
	var n nodeCounter
	ast.Walk(&parsed.Node, &n)
	return int(n)
}

// compile returns nil for an expression that is rightly refused because it exceeds the limit on its size.
func compile(t *testing.T, g *generator, made *tree) *compiled {
	t.Helper()
	c := &compiled{source: g.source(made)}
	tree, err := parseFor(g, c.source)
	if err != nil && strings.Contains(err.Error(), tooMany) && nodesOf(t, c.source) > maxNodes {
		return nil
	}
	if err != nil {
		t.Fatalf("%s\n%v", c.source, err)
	}
	if c.checked, err = checkFor(g, tree, made.typ); err != nil {
		t.Fatalf("%s\n%v", c.source, err)
	}
	slot := func(r Read) int { return fieldNamed(g, r.Name) }
	c.chosen, c.vm = c.checked.Compile(slot, Options{}), c.checked.Compile(slot, Options{VM: true})
	if again, err := parseFor(g, tree.String()); err != nil || again.String() != tree.String() {
		t.Fatalf("%s\nis written %s\nwhich is read as %v, %v", c.source, tree, again, err)
	}
	return c
}

func parseFor(g *generator, source string) (*Tree, error) {
	if g.fields[0].path == "x" {
		return zoned.Parse(source)
	}
	tree, _, err := zoned.ParseAggregates(source)
	return tree, err
}

// checkFor checks a tree with inferred types or, if that leaves a name open, with
// types from a Scope.
func checkFor(g *generator, tree *Tree, want Type) (*Checked, error) {
	if g.IntN(2) == 0 {
		c, err := tree.Check(nil, want)
		if err != nil || !slices.ContainsFunc(c.Reads, func(r Read) bool { return r.Open }) {
			return c, err
		}
	}
	return tree.Check(func(name string) (Type, bool) { return g.fields[fieldNamed(g, name)].typ, true }, want)
}

func fieldNamed(g *generator, path string) int {
	return slices.IndexFunc(g.fields, func(f field) bool { return f.path == path })
}

func compare(t *testing.T, g *generator, made *tree, d *data, twin bool) {
	t.Helper()
	c := compile(t, g, made)
	if c == nil {
		return
	}
	in := &Input{Rows: d.rows, Numbers: d.numbers, Texts: d.texts}
	a, b := results(c.chosen, in), results(c.vm, in)
	for row := range d.rows {
		if a[row] != b[row] {
			t.Errorf("%s\nrow %d: %s %v, vm %v\n%s", c.source, row, c.chosen.Backend(), a[row], b[row], shownRow(g, d, row))
			return
		}
		if !twin {
			continue
		}
		if want := bits(oracle{d, g.fields, row}.value(made)); a[row] != want {
			t.Errorf("%s\nrow %d: %s %v, twin %v\n%s", c.source, row, c.chosen.Backend(), a[row], want, shownRow(g, d, row))
			return
		}
	}
}

// results evaluates twice. The second evaluation must not depend on what the first
// one left.
func results(e *Expression, in *Input) []any {
	ev := e.NewEvaluator()
	all := make([]any, in.Rows)
	for range 2 {
		if e.Type() == Text {
			for i, v := range ev.Texts(in) {
				all[i] = nil
				if v != nil {
					all[i] = string(bytes.Clone(v))
				}
			}
			continue
		}
		for i, v := range ev.Numbers(in) {
			all[i] = bits(v)
		}
	}
	return all
}

// bits makes values comparable by ==. Numbers become their bits, booleans 1 and 0,
// and missing values nil.
func bits(v any) any {
	switch v := v.(type) {
	case bool:
		return math.Float64bits(float64(bit(v)))
	case float64:
		if math.IsNaN(v) {
			return nil
		}
		return math.Float64bits(v)
	}
	return v
}

func shownRow(g *generator, d *data, row int) (s string) {
	for i, f := range g.fields {
		if f.typ == Text {
			s += fmt.Sprintf("%s = %q (nil %t)\n", f.path, d.texts[i][row], d.texts[i][row] == nil)
		} else {
			s += fmt.Sprintf("%s = %v\n", f.path, d.numbers[i][row])
		}
	}
	return s
}

func noteParts(t *tree, used map[string]bool) {
	used[t.what] = true
	for _, a := range t.args {
		noteParts(a, used)
	}
}
