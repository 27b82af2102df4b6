package fromsql

import (
	"math/bits"
	"strconv"
)

// This file translates & and >> with a constant into arithmetic, since aggrun has no operators for bits. The formulas
// use floor, so they also hold for negative numbers in two's complement, such as a status word that is read as an int16.

// bitwise reads the operators that PostgreSQL and Python put between sums and comparisons.
func (p *parser) bitwise() term {
	mayBeginWithMask := p.next == 0 || p.tokens[p.next-1].is("(", "&&", "||") // The 1 of a > 1 & p is no mask.
	t := p.sum()
	for p.peek().is("&", ">>") {
		at := p.take()
		constant := p.sum()
		if at.is("&") && t.constant && mayBeginWithMask {
			t, constant = constant, t
		}
		n, err := strconv.ParseUint(constant.text, 0, 52)
		isField := t.kind == unknown || t.kind == numeric && !t.constant
		switch {
		case err != nil || !isField || at.is("&") && n == 0 || at.is(">>") && n >= 52:
			return p.fail() // Most likely, the & stands between conditions.
		case at.is("&"):
			p.habit(at, "&")
			t = p.bounded(p.masked(t, n))
			p.note("This works for integers up to 2^53, whereas larger ones lose their lowest bits.")
		default: // By itself, >> is no habit, since it is more likely a mistyped >.
			t = shifted(t, int(n))
		}
	}
	return t
}

// masked returns x & mask. It gives up unless the ones of the mask are adjacent.
func (p *parser) masked(x term, mask uint64) term {
	from, to := bits.TrailingZeros64(mask), bits.Len64(mask)
	bit := call("abs", numeric, arithmetic(shifted(x, from), "%", integerOf(2), bindsProduct))
	run := arithmetic(scaled(shifted(x, from), from), "-", scaled(shifted(x, to), to), bindsSum)
	switch isOneBit := to == from+1; {
	case bits.OnesCount64(mask) != to-from:
		return p.fail()
	case isOneBit && p.bitsAreConditions:
		return compared(bit, "==", integerOf(1))
	case p.bitsAreConditions:
		return compared(run, "!=", integerOf(0))
	case !isOneBit:
		return run
	case from > 0:
		p.note("Like &, this gives 0 or %d for the bit. For 0 or 1, use %s.", mask, bit.text)
	}
	return scaled(bit, from)
}

// shifted returns x >> n.
func shifted(x term, n int) term {
	if n == 0 {
		return x
	}
	return call("floor", numeric, arithmetic(x, "/", powerOfTwo(n), bindsProduct))
}

// scaled returns x << n.
func scaled(x term, n int) term {
	if n == 0 {
		return x
	}
	return arithmetic(x, "*", powerOfTwo(n), bindsProduct)
}

func powerOfTwo(n int) term { return numberOf(strconv.FormatUint(1<<n, 10)) }
