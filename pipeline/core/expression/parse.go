package expression

import (
	"fmt"
	"iter"
	"strings"
	"unicode/utf8"

	"github.com/expr-lang/expr/file"

	"github.com/aggrun/aggrun/internal/exprsyntax"
)

// The bounds of an expression.
const (
	maxBytes = exprsyntax.MaxBytes
	maxNodes = exprsyntax.MaxNodes
)

// Parser reads expressions that are evaluated in a time zone.
type Parser struct {
	Zone string // the name of the zone in which hour and its like are, unless they name one; "": UTC
	// ClockOf gives the clock of a zone, as spec.ClockOf does: this package reads no file. Without it, no zone can be named.
	ClockOf func(zone string) (iter.Seq2[int64, int64], error)
}

// Parse reads an expression over one record, as in where and derive. It finds the mistakes that do not depend on types.
func (p Parser) Parse(src string) (*Tree, error) {
	tree, _, err := p.read(src, inRecord)
	return tree, err
}

// ParseAggregates reads an expression over aggregates. Each call is replaced by a read of its result. Equal calls are one
// Call. The calls are in the order of the source.
func (p Parser) ParseAggregates(src string) (*Tree, []*Call, error) {
	return p.read(src, overAggregates)
}

func (p Parser) read(src string, where place) (*Tree, []*Call, error) {
	aggregates := where == overAggregates
	if err := bounded(src); err != nil {
		return nil, nil, err
	}
	if at := exprsyntax.Commented(src); at >= 0 {
		return nil, nil, Errors{{Offset: at, Msg: "comments are not supported inside an expression; " +
			"put them in the spec instead. For integer division, write `floor(x / y)`"}}
	}
	parsed, err := exprsyntax.Parse(src)
	if err != nil {
		return nil, nil, Errors{syntaxError(exprsyntax.WithoutStars(src), err)}
	}
	r := &reader{Parser: p, src: src, offsets: offsets(src), aggregates: aggregates, left: maxNodes}
	b := builder{reader: r, tree: &Tree{source: src, ofResult: where == inResult}, place: where}
	b.tree.isAggregated = where == overAggregates || where == inResult
	b.tree.root = b.node(parsed)
	if r.left < 0 {
		r.errs = Errors{{Msg: tooMany}}
	}
	for _, e := range r.errs {
		e.mistake.BesideCounter = r.callsCounter
	}
	if err := r.errs.err(); err != nil {
		return nil, nil, err
	}
	return b.tree, r.calls, nil
}

var tooMany = fmt.Sprintf("the expression has more than %d names, constants and operators; split it into derived fields",
	maxNodes)

// bounded refuses a source that is empty, too long or not UTF-8.
func bounded(src string) error {
	switch {
	case strings.TrimSpace(src) == "":
		return Errors{{Msg: "the expression is empty; write one such as value0 > 3"}}
	case len(src) > maxBytes:
		return Errors{{Offset: maxBytes, Msg: fmt.Sprintf("the expression is %d bytes long, but the limit is %d",
			len(src), maxBytes)}}
	case !utf8.ValidString(src):
		at := strings.IndexFunc(src, func(c rune) bool { return c == utf8.RuneError })
		return Errors{{Offset: max(at, 0), Msg: "the expression is not valid UTF-8"}}
	}
	return nil
}

// offsets returns the byte offset of each character, because expr counts
// characters. The last element is the length of src.
func offsets(src string) []int {
	all := make([]int, 0, len(src)+1)
	for i := range src {
		all = append(all, i)
	}
	return append(all, len(src))
}

// reader is the state of reading one source.
type reader struct {
	Parser
	src          string
	offsets      []int
	aggregates   bool
	left         int // nodes that may still be made
	errs         Errors
	calls        []*Call
	callsCounter bool // the source calls increase or its like, even if wrongly
}

func (r *reader) at(l file.Location) int { return r.offsets[min(l.From, len(r.offsets)-1)] }

// place is the surroundings of a part of an expression. It decides what is allowed
// there.
type place int

const (
	inRecord       place = iota // fields of a record
	overAggregates              // aggregates
	inAggregate                 // fields of a record, inside an aggregate
	inParam                     // constants
	inResult                    // the named values of a result
)

// builder makes one Tree from expr's nodes.
type builder struct {
	*reader
	tree  *Tree
	place place
	outer string // of inAggregate and inParam: the aggregate's name
}

// add makes a node. If there are too many nodes, or a mistake was found, the tree
// is never used.
func (b *builder) add(o op, at int, args ...*node) *node {
	n := &node{op: o, id: b.tree.nodes, at: at, start: at, args: args}
	b.tree.nodes++
	b.left--
	for _, a := range args {
		n.start = min(n.start, a.start)
	}
	switch {
	case len(args) == 0 || args[0].op != opRead:
	case o == opMissing || o == opPresent:
		b.tree.names[args[0].name].tests++
	case o == opElse:
		b.tree.names[args[0].name].defaults++
	}
	return n
}

// fail notes a mistake, and returns a node in place of the part that cannot be
// read.
func (b *builder) fail(at int, format string, args ...any) *node {
	b.errs.add(at, format, args...)
	return b.add(opNumber, at)
}

// name returns a read of a name. The tree lists each name once.
func (b *builder) name(path string, call, at int) *node {
	n := b.add(opRead, at)
	for i, known := range b.tree.names {
		if known.path == path && known.call == call {
			n.name = i
			b.tree.names[i].uses++
			return n
		}
	}
	n.name = len(b.tree.names)
	b.tree.names = append(b.tree.names, name{path: path, call: call, at: at, uses: 1})
	return n
}
