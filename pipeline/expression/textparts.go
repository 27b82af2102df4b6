package expression

import (
	"math"

	"github.com/aggrun/aggrun/pipeline/internal/core/textparts"
)

// This file connects word, csv, logfmt and json to their parsers, and checks their constant arguments.

// isIndex reports whether a number can be the index of a part. No string has more parts than an int32 counts.
func isIndex(i float64) bool { return i == math.Trunc(i) && math.Abs(i) <= math.MaxInt32 }

func wordAt(s []byte, i float64) []byte {
	if !isIndex(i) {
		return nil
	}
	return textparts.Word(s, int(i))
}

func cellAt(s []byte, i float64, separator []byte) []byte {
	if !isIndex(i) {
		return nil
	}
	return textparts.CSV(s, int(i), separator)
}

func readingJSON(path textparts.Path) *primitive {
	return of1(func(s []byte) []byte { return textparts.JSON(s, path) })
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
