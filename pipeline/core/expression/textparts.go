package expression

import (
	"math"

	"github.com/aggrun/aggrun/pipeline/core/textparts"
)

// This file connects split, word, csv, logfmt and json to their parsers, and checks their constant arguments.

// cutter returns a part of a line. i is its index and text is a separator or a key, for the functions that have them.
type cutter func(m *textparts.Marks, line []byte, i int, text []byte) []byte

func cutWord(m *textparts.Marks, line []byte, i int, _ []byte) []byte { return m.Word(line, i) }

func cutLogfmt(m *textparts.Marks, line []byte, _ int, key []byte) []byte { return m.Logfmt(line, key) }

func cutJSON(path textparts.Path) cutter {
	return func(m *textparts.Marks, line []byte, _ int, _ []byte) []byte { return m.JSON(line, path) }
}

// unshared stands for a parser whose separator can differ from row to row, so that no other call can use its marks.
const unshared = ""

// cutting lowers a call of a function that has a cutter.
func (l *lowering) cutting(n *node, cut cutter) *term {
	const comma = "," // the default of csv, which the functions without a separator ignore
	index, text := zero, constant([]byte(comma))
	parser := n.fn.name + comma
	for i, arg := range n.args {
		switch n.fn.args[i].name {
		case "i":
			index = l.value(arg)
		case "key":
			text = l.value(arg)
		case "separator":
			text = l.value(arg)
			parser = unshared
			if separator, isConstant := text.constant.([]byte); isConstant {
				parser = n.fn.name + string(separator)
			}
		}
	}
	return apply(cut.primitive(parser), l.value(n.args[0]), index, text)
}

// primitive makes a primitive that shares its marks with all others that have the same parser.
func (cut cutter) primitive(parser string) *primitive {
	one := func(m *textparts.Marks, line []byte, i float64, text []byte) []byte {
		if float64(int32(i)) != i { // No string has more parts than an int32 counts.
			return nil
		}
		return cut(m, line, int(i), text)
	}
	p := of3(func(line []byte, i float64, text []byte) []byte { return one(nil, line, i, text) })
	p.step = func(out int, in []int) func(*frame) {
		return func(f *frame) {
			results, indexes, texts := f.texts[out], f.numbers[in[1]], f.texts[in[2]]
			marks := f.marksOf(in[0], parser, p)
			for row, line := range f.texts[in[0]][:f.n] {
				var m *textparts.Marks
				if marks != nil {
					m = &marks[f.from+row]
				}
				results[row] = one(m, line, indexes[row], texts[row])
			}
		}
	}
	return p
}

// marksOf returns the marks for all rows of the input that a register reads, or nil if no other call has the same lines and parser.
func (f *frame) marksOf(register int, parser string, call *primitive) []textparts.Marks {
	slot := f.of.texts.registers[register].slot
	if slot < 0 || parser == unshared || f.in.Marks == nil {
		return nil
	}
	return f.in.Marks.Column(slot, parser, f.in.Rows, call)
}

// checkIndexed checks a call of word or csv.
func (b *builder) checkIndexed(n *node) *node {
	index := n.args[1]
	if i, _ := signed(index); i != math.Trunc(i) || index.op == opText {
		return b.fail(index.start, "the second argument of %s is a whole number: 0 for the first part, or -1 for the last",
			n.fn.signature())
	}
	if len(n.args) < 3 {
		return n
	}
	if separator := n.args[2]; separator.op == opText && !textparts.IsSeparator([]byte(separator.text)) {
		return b.fail(separator.start, `the separator must be one character, such as ";" or "\t", and cannot be a `+
			"double quote or a line break. For a longer separator, use split")
	}
	return n
}

// checkKey checks a call of logfmt.
func (b *builder) checkKey(n *node) *node {
	if key := n.args[1]; key.op == opText && !textparts.IsKey([]byte(key.text)) {
		return b.fail(key.start, `a key cannot be empty, or contain a space, a quote or =. For level=info, write logfmt(s, "level")`)
	}
	return n
}

// withPath gives a call of json its path.
func (b *builder) withPath(n *node) *node {
	text := n.args[1]
	if text.op != opText {
		return b.fail(text.start, `json takes a constant path in quotes, as in json(message, "user.id")`)
	}
	path, ok := textparts.ParsePath(text.text)
	if !ok {
		return b.fail(text.start, `expected the path of one value, such as "status", "user.id" or "items[0].price", `+
			"without a leading $ or dot, a * or a negative index")
	}
	n.path = path
	return n
}
