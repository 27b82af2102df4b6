package expression

import (
	"regexp"

	"github.com/aggrun/aggrun/pipeline/core/textparts"
	"github.com/aggrun/aggrun/pipeline/core/timestring"
)

// op is what a node computes from its args.
type op uint8

const (
	opNumber  op = iota // a constant
	opBoolean           // a constant
	opText              // a constant
	opNil               // a branch without a value
	opRead              // a name
	opPlus              // +a
	opMinus             // -a
	opNot
	opAdd // of numbers, or of texts
	opSubtract
	opMultiply
	opDivide
	opModulo
	opPower
	opEqual
	opUnequal
	opLess
	opLessEqual
	opGreater
	opGreaterEqual
	opAnd
	opOr
	opContains
	opStartsWith
	opEndsWith
	opMatches // the pattern is constant
	opIn      // whether the first arg is among the others, which are constants
	opChoose  // a ? b : c
	opElse    // a ?? b
	opMissing // a == nil
	opPresent // a != nil
	opCall    // of a scalar function
)

// node is a part of an expression, without any of expr's types. Both back ends are
// built from it. It is immutable once parsed.
type node struct {
	op      op
	id      int // in the tree
	at      int // offset of the operator, the name or the literal
	start   int // smallest offset of the node and its args
	args    []*node
	number  float64
	rest    float64 // what number loses of a whole number
	boolean bool
	text    string // of opText; the pattern of opMatches; of opNumber its digits if it has a rest
	name    int    // of opRead: index in the tree's names
	fn      *scalar
	pattern *regexp.Regexp     // of opMatches, and of a function that takes one
	pieces  []piece            // of replace_regex: its replacement
	zone    *timestring.Zone   // of a function that reads a clock
	layout  *timestring.Layout // of epoch, if it has one
	path    textparts.Path     // of json
}

// name is something that a tree reads: a field or metadata by its path, or the
// result of a call.
type name struct {
	path string
	call int // index of the call, or -1
	at   int
	// open says of a call that its result may be a string, so that its type follows from its use.
	open bool

	// How often it is read; how often of those it is compared with nil, or is on the left of ??.
	uses, tests, defaults int
}

func (n name) onlyTested() bool { return n.uses == n.tests }

func (n name) guarded() bool { return n.tests > 0 || n.uses == n.defaults }

// binaries are expr's binary operators.
var binaries = map[string]op{
	"+": opAdd, "-": opSubtract, "*": opMultiply, "/": opDivide, "%": opModulo, "^": opPower, "**": opPower,
	"==": opEqual, "!=": opUnequal, "<": opLess, "<=": opLessEqual, ">": opGreater, ">=": opGreaterEqual,
	"&&": opAnd, "and": opAnd, "||": opOr, "or": opOr,
	"contains": opContains, "startsWith": opStartsWith, "endsWith": opEndsWith, "matches": opMatches,
	"in": opIn, "??": opElse,
}

// unaries are expr's unary operators.
var unaries = map[string]op{"+": opPlus, "-": opMinus, "!": opNot, "not": opNot}

// symbol is how an operator is written, and its precedence, as in expr.
type symbol struct {
	text  string
	binds int
}

var symbols = map[op]symbol{
	opPlus: {"+", 90}, opMinus: {"-", 90}, opNot: {"!", 50},
	opAdd: {"+", 30}, opSubtract: {"-", 30}, opMultiply: {"*", 60}, opDivide: {"/", 60}, opModulo: {"%", 60}, opPower: {"^", 100},
	opEqual: {"==", 20}, opUnequal: {"!=", 20}, opLess: {"<", 20}, opLessEqual: {"<=", 20}, opGreater: {">", 20}, opGreaterEqual: {">=", 20},
	opAnd: {"&&", 15}, opOr: {"||", 10},
	opContains: {"contains", 20}, opStartsWith: {"startsWith", 20}, opEndsWith: {"endsWith", 20}, opMatches: {"matches", 20},
	opIn: {"in", 20}, opChoose: {"?", 0}, opElse: {"??", 500}, opMissing: {"==", 20}, opPresent: {"!=", 20},
}
