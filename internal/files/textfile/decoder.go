package textfile

import (
	"bytes"
	"slices"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/htmlindex"
	"golang.org/x/text/encoding/simplifiedchinese"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// This file keeps the decoders of x/text from hiding a mistake, and watches for signs that the user's encoding is wrong.

var (
	// replacement is what the library writes, without an error, for bytes that an encoding lacks.
	replacement = []byte("\ufffd")
	// damage takes its place. It is as long, but is not valid UTF-8.
	damage = []byte("\xff\xff\xff")
)

// decoder is a transform.Transformer for one file.
type decoder struct {
	transform.Transformer
	name string // "" if no encoding is named, and then the other fields are not kept

	lines       int // that have been decoded completely
	damagedLine int // the first with bytes that the encoding lacks, or 0
	utf8        utf8Search
}

func newDecoder(name string) *decoder {
	named, err := htmlindex.Get(name)
	if err != nil {
		named = encoding.Nop
	}
	singleByte, _ := named.(*charmap.Charmap)
	search := utf8Search{singleByte: singleByte, file: stretch{isRuledOut: named == unicode.UTF8}}
	return &decoder{Transformer: unicode.BOMOverride(named.NewDecoder()), name: name, utf8: search}
}

func (d *decoder) Transform(dst, src []byte, atEOF bool) (written, read int, err error) {
	written, read, err = d.Transformer.Transform(dst, src, atEOF)
	text, raw := dst[:written], src[:read]
	if bytes.Contains(text, replacement) && !isSpelledOut(text, raw) {
		copy(text, bytes.ReplaceAll(text, replacement, damage))
	}
	if d.name != "" {
		d.watch(text, raw)
	}
	return written, read, err
}

// complete are the encodings in which a file can have the replacement character itself.
var complete = []encoding.Encoding{
	encoding.Nop, simplifiedchinese.GB18030,
	unicode.UTF16(unicode.LittleEndian, unicode.IgnoreBOM), unicode.UTF16(unicode.BigEndian, unicode.IgnoreBOM),
}

// isSpelledOut reports whether raw, which may begin with a byte order mark, has all characters of text.
func isSpelledOut(text, raw []byte) bool {
	return slices.ContainsFunc(complete, func(e encoding.Encoding) bool {
		encoded, err := e.NewEncoder().Bytes(text)
		return err == nil && bytes.HasSuffix(raw, encoded)
	})
}

// watch notes what Text.Doubt needs to know about a piece of the file.
func (d *decoder) watch(text, raw []byte) {
	if i := bytes.Index(text, damage); i >= 0 && d.damagedLine == 0 {
		d.damagedLine = d.lines + bytes.Count(text[:i], []byte("\n")) + 1
	}
	d.utf8.read(raw, d.lines+1)
	d.lines += bytes.Count(text, []byte("\n"))
}
