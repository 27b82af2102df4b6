// Package exprsyntax runs expr's parser on the expressions of a spec. Package expression gives the result its meaning.
// Package spec, which that package imports, only needs to know which columns of a lookup table are read, the
// demo which strings its records should have, and the planner how these are written.
package exprsyntax

import (
	"errors"
	"slices"

	"github.com/expr-lang/expr/ast"
	"github.com/expr-lang/expr/builtin"
	"github.com/expr-lang/expr/conf"
	"github.com/expr-lang/expr/parser"
)

// The bounds of an expression.
const (
	MaxBytes = 4 << 10
	MaxNodes = 500
)

var errUnparsable = errors.New("the expression cannot be parsed")

// Parse reads every function call as a plain call, also those of expr's own builtins, because our own table decides which
// functions exist.
func Parse(src string) (root ast.Node, err error) {
	if len(src) > MaxBytes {
		return nil, errUnparsable
	}
	defer func() {
		if p := recover(); p != nil { // The parser is not ours, and anybody may have written its input.
			root, err = nil, errUnparsable
		}
	}()
	c := conf.CreateNew()
	c.MaxNodes = MaxNodes
	c.DisableIfOperator = true
	for _, f := range builtin.Builtins {
		c.Disabled[f.Name] = true
		c.Functions[f.Name] = &builtin.Function{Name: f.Name}
	}
	tree, err := parser.ParseWithConfig(WithoutStars(src), c)
	if err != nil {
		return nil, err
	}
	if tree.Node == nil {
		return nil, errUnparsable
	}
	return tree.Node, nil
}

// Paths returns the dotted paths that an expression reads, up to their first index. Both a.b.c and a["b.c"][0] give
// a.b.c. An expression that cannot be parsed has none.
func Paths(src string) (paths []string) {
	root, err := Parse(src)
	if err != nil {
		return nil
	}
	found := longestPaths{}
	ast.Walk(&root, found)
	for n, path := range found {
		if _, isDotted := n.(*ast.MemberNode); isDotted {
			paths = append(paths, path)
		}
	}
	slices.Sort(paths)
	return paths
}

// Strings returns the values of the string constants in an expression. An expression that cannot be parsed has none.
func Strings(src string) []string {
	root, err := Parse(src)
	if err != nil {
		return nil
	}
	var found constants
	ast.Walk(&root, &found)
	return found
}

type constants []string

func (found *constants) Visit(visited *ast.Node) {
	switch n := (*visited).(type) {
	case *ast.StringNode:
		*found = append(*found, n.Value)
	case *ast.MemberNode:
		if _, isNamed := n.Property.(*ast.StringNode); isNamed { // The last string was the b of a.b.
			*found = (*found)[:len(*found)-1]
		}
	}
}

// Literal is a string constant as it is written, with its quotes and escapes.
type Literal struct {
	Offset  int // in bytes of the source
	Written string
}

// Literals returns the string constants of an expression, including those that name a field, as in a["b"]. An expression
// that cannot be parsed has none.
func Literals(src string) []Literal {
	root, err := Parse(src)
	if err != nil {
		return nil
	}
	found := literals{src: []rune(src)}
	ast.Walk(&root, &found)
	return found.all
}

type literals struct {
	src []rune // The parser counts in runes.
	all []Literal
}

func (found *literals) Visit(visited *ast.Node) {
	if n, isString := (*visited).(*ast.StringNode); isString {
		at := n.Location()
		found.all = append(found.all, Literal{len(string(found.src[:at.From])), string(found.src[at.From:at.To])})
	}
}

// longestPaths has the nodes that are paths and no part of a longer one. ast.Walk visits a node after its parts.
type longestPaths map[ast.Node]string

func (found longestPaths) Visit(visited *ast.Node) {
	switch n := (*visited).(type) {
	case *ast.IdentifierNode:
		found[n] = n.Value
	case *ast.MemberNode:
		outer, isPath := found[n.Node]
		if name, isNamed := n.Property.(*ast.StringNode); isPath && isNamed {
			delete(found, n.Node)
			found[n] = outer + "." + name.Value
		}
	}
}
