package expression

import (
	"fmt"
	"hash/fnv"
	"math"

	"github.com/aggrun/aggrun/internal/stabletext"
)

// Digest identifies what the tree computes, whatever its spaces, parentheses and comments. name gives the digest
// of each name that it reads. If that is the Digest of another tree, the result is as if that tree were written in
// the name's place.
//
// Digests are stored beside open windows, so the digest of an expression is the same in all releases.
func (t *Tree) Digest(name func(path string) uint64) uint64 { return t.digest(t.root, name) }

func (t *Tree) digest(n *node, name func(string) uint64) uint64 {
	if n.op == opRead {
		return name(t.names[n.name].path)
	}
	h := fnv.New64a()
	switch n.op {
	case opNumber:
		fmt.Fprintf(h, "number %x %x", math.Float64bits(n.number), math.Float64bits(n.rest))
	case opBoolean, opText, opNil:
		fmt.Fprint(h, t.text(n))
	case opCall:
		fmt.Fprint(h, "call ", n.fn.name)
	case opMatches:
		stabletext.Fprintf(h, "matches %q", n.text)
	default: // the number of arguments tells -a from a - b, and a == nil from a == b
		fmt.Fprint(h, "operator ", symbols[n.op].text)
	}
	for _, arg := range n.args {
		fmt.Fprintf(h, " %x", t.digest(arg, name))
	}
	return h.Sum64()
}
