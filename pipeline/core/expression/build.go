package expression

import (
	"math/big"
	"regexp"
	"strconv"
	"strings"

	"github.com/expr-lang/expr/ast"

	"github.com/aggrun/aggrun/functions"
)

// This file converts expr's nodes to ours, and refuses those that the language does
// not have.

// node converts one node and those below it. It stops when the bound on nodes is
// reached. This matters because expr shares the middle of a < b < c, so a chain of
// comparisons would double the tree again and again.
func (b *builder) node(n ast.Node) *node {
	if b.left <= 0 {
		b.left = -1
		return &node{}
	}
	at := b.at(n.Location())
	switch n := n.(type) {
	case *ast.IntegerNode:
		return b.integer(at, int64(n.Value))
	case *ast.FloatNode:
		return b.float(at, n.Value)
	case *ast.BoolNode:
		made := b.add(opBoolean, at)
		made.boolean = n.Value
		return made
	case *ast.StringNode:
		made := b.add(opText, at)
		made.text = n.Value
		return made
	case *ast.IdentifierNode:
		return b.field(n)
	case *ast.MemberNode:
		return b.member(n)
	case *ast.UnaryNode:
		return b.unary(n, at)
	case *ast.BinaryNode:
		return b.binary(n, at)
	case *ast.ConditionalNode:
		cond, yes, no := b.node(n.Cond), b.branch(n.Exp1), b.branch(n.Exp2)
		return b.add(opChoose, cond.start, cond, yes, no)
	case *ast.CallNode:
		return b.call(n, at)
	default:
		return b.refuse(n, at)
	}
}

// branch converts a branch of ? :, which may be nil.
func (b *builder) branch(n ast.Node) *node {
	if _, ok := n.(*ast.NilNode); ok {
		return b.add(opNil, b.at(n.Location()))
	}
	return b.node(n)
}

// member converts a dot or an index, which follows a field or a call of split.
func (b *builder) member(n *ast.MemberNode) *node {
	call := indexedSplit(n)
	if call == nil {
		return b.field(n)
	}
	if at := b.at(n.Property.Location()); b.src[at] == '*' {
		return b.fail(at, "[*] only works on an array in the record, and split gives one part at a time. "+
			"Select a part, as in `split(s, \"|\")[0]`, or look for one, as in `concat(\"|\", s, \"|\") contains \"|sale|\"`. "+
			"A record cannot belong to several groups")
	}
	return b.node(call)
}

// indexedSplit returns split(s, separator)[i], as expr writes it, as split(s, separator, i). It
// returns nil for any other member.
func indexedSplit(n *ast.MemberNode) *ast.CallNode {
	call, ok := n.Node.(*ast.CallNode)
	if !ok || len(call.Arguments) != 2 || call.Callee.String() != "split" {
		return nil
	}
	whole := *call
	whole.Arguments = []ast.Node{call.Arguments[0], call.Arguments[1], n.Property}
	return &whole
}

func (b *builder) number(at int, v float64) *node {
	made := b.add(opNumber, at)
	made.number = v
	return made
}

// integer adds a whole number, with what its float64 loses.
func (b *builder) integer(at int, v int64) *node {
	made := b.number(at, float64(v))
	if made.rest = functions.Rest(v); made.rest != 0 {
		made.text = strconv.FormatInt(v, 10)
	}
	return made
}

// float adds a number with a point or an exponent. It may be a whole one that int64 does not hold.
func (b *builder) float(at int, v float64) *node {
	made := b.number(at, v)
	if v < leastRounded || v > mostRounded {
		return made
	}
	made.text = floatLiteral.FindString(b.src[at:])
	exact, ok := new(big.Rat).SetString(strings.ReplaceAll(made.text, "_", ""))
	if ok && exact.IsInt() {
		made.rest, _ = exact.Sub(exact, new(big.Rat).SetFloat64(v)).Float64()
	}
	return made
}

var floatLiteral = regexp.MustCompile(`^[0-9_.]+([eE][+-]?[0-9]+)?`)

func (b *builder) refuse(n ast.Node, at int) *node {
	switch n := n.(type) {
	case *ast.NilNode:
		return b.fail(at, "nil cannot be used here, only in x == nil, x != nil and condition ? x : nil. "+
			"To replace a missing value, use a ?? b")
	case *ast.ArrayNode:
		return b.fail(at, "a list can only follow the in operator, as in `x in [1, 2]`")
	case *ast.MapNode:
		return b.fail(at, "maps are not supported; values are numbers, conditions and strings")
	case *ast.SliceNode:
		return b.fail(at, "slices are not supported; select one element, as in `wave[3]`, or a part of a string, "+
			"as in `substring(s, 0, 3)`")
	case *ast.ChainNode:
		return b.fail(at, "?. is not supported; use a.b, which is already missing when a is missing")
	case *ast.BytesNode:
		return b.fail(at, "bytes are not supported; use a string, as in \"abc\"")
	case *ast.VariableDeclaratorNode:
		return b.fail(max(0, b.before(at, "let")), "let is not supported; "+
			"define a field under derive, or repeat the expression")
	case *ast.SequenceNode:
		return b.fail(b.node(n.Nodes[1]).start, "a second expression begins here, but only one is allowed")
	}
	return b.fail(at, "this syntax is not supported; an expression consists of numbers, strings, conditions, "+
		"operators and functions")
}

func (b *builder) unary(n *ast.UnaryNode, at int) *node {
	o, ok := unaries[n.Operator]
	if !ok {
		return b.fail(at, "%s is not supported", n.Operator)
	}
	return b.add(o, at, b.node(n.Node))
}

func (b *builder) binary(n *ast.BinaryNode, at int) *node {
	o, ok := binaries[n.Operator]
	_, leftNil := n.Left.(*ast.NilNode)
	_, rightNil := n.Right.(*ast.NilNode)
	switch {
	case n.Operator == "..":
		return b.fail(at, "ranges are not supported; use comparisons, as in 1 <= x <= 5")
	case !ok:
		return b.fail(at, "%s is not supported", n.Operator)
	case (o == opEqual || o == opUnequal) && leftNil != rightNil:
		return b.present(n, o, at, leftNil)
	case o == opIn:
		return b.in(n, at)
	case o == opMatches:
		return b.matches(n, at)
	}
	left := b.node(n.Left)
	return b.add(o, at, left, b.node(n.Right))
}

// present converts a comparison with nil.
func (b *builder) present(n *ast.BinaryNode, o op, at int, leftNil bool) *node {
	of := n.Left
	if leftNil {
		of = n.Right
	}
	if o == opEqual {
		return b.add(opMissing, at, b.node(of))
	}
	return b.add(opPresent, at, b.node(of))
}

func (b *builder) in(n *ast.BinaryNode, at int) *node {
	args := []*node{b.node(n.Left)}
	list, ok := n.Right.(*ast.ArrayNode)
	if !ok {
		return b.fail(b.node(n.Right).start, "the in operator takes a list of constants, as in `x in [1, 2]`; "+
			"to find a part of a string, use contains")
	}
	if len(list.Nodes) == 0 {
		return b.fail(b.at(list.Location()), "the list is empty; add at least one constant, as in `x in [1, 2]`")
	}
	for _, e := range list.Nodes {
		args = append(args, b.element(e))
	}
	return b.add(opIn, at, args...)
}

// element converts a constant in a list: a number, which may have a sign, or a
// text.
func (b *builder) element(n ast.Node) *node {
	made := b.node(n)
	if v, ok := signed(made); ok {
		return b.signed(made, v)
	} else if made.op == opText {
		return made
	}
	return b.fail(made.start, "the list after in can only contain numbers or strings; "+
		"to compare with other fields, write x == a || x == b")
}

// signed adds a constant without its sign, which is now part of it.
func (b *builder) signed(n *node, v float64) *node {
	made := b.number(n.at, v)
	if n.op != opNumber {
		n = n.args[0]
	}
	if made.rest, made.text = n.rest, n.text; v != n.number {
		made.rest, made.text = -n.rest, "-"+n.text
	}
	return made
}

// signed returns a number that is written out, with its sign.
func signed(n *node) (v float64, ok bool) {
	switch {
	case n.op == opNumber:
		return n.number, true
	case n.op == opMinus && n.args[0].op == opNumber:
		return -n.args[0].number, true
	case n.op == opPlus && n.args[0].op == opNumber:
		return n.args[0].number, true
	}
	return 0, false
}

func (b *builder) matches(n *ast.BinaryNode, at int) *node {
	left := b.node(n.Left)
	return b.withPattern(b.add(opMatches, at, left), n.Right, `matches takes a constant regular expression, as in host matches "^mount-[0-9]+$"`)
}

// withPattern gives a node its regular expression. want is the error if that is no constant.
func (b *builder) withPattern(made *node, n ast.Node, want string) *node {
	literal, ok := n.(*ast.StringNode)
	if !ok {
		return b.fail(b.node(n).start, "%s", want)
	}
	pattern, err := regexp.Compile(literal.Value)
	if err != nil {
		return b.fail(b.at(literal.Location()), "this is not a regular expression in Go's syntax: %s", reason(err))
	}
	made.text, made.pattern = literal.Value, pattern
	return made
}
