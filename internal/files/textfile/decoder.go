package textfile

import (
	"bytes"
	"cmp"
	"slices"
	"unicode/utf8"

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

	// The search for UTF-8 judges each line of a single-byte encoding. In the others, a line is often valid UTF-8 by chance,
	// so it judges the whole file.
	byLine    bool
	utf8Line  int  // the first with a multi-byte character in what is being judged, or 0
	ruledOut  bool // what is being judged is not valid UTF-8, or is read as UTF-8 anyway
	foundLine int  // the first complete line that was judged to be UTF-8, or 0
	unchecked []byte
}

func newDecoder(name string) *decoder {
	named, err := htmlindex.Get(name)
	if err != nil {
		named = encoding.Nop
	}
	_, byLine := named.(*charmap.Charmap)
	byLine = byLine || named == charmap.ISO8859_8I
	return &decoder{Transformer: unicode.BOMOverride(named.NewDecoder()), name: name, byLine: byLine, ruledOut: named == unicode.UTF8}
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
	d.seekUTF8(raw)
	d.lines += bytes.Count(text, []byte("\n"))
}

func (d *decoder) seemsUTF8() bool { return d.utf8Line > 0 && !d.ruledOut && len(d.unchecked) == 0 }

// seekUTF8 goes on with the search. A character may be split between two calls, so its first bytes wait in unchecked.
func (d *decoder) seekUTF8(raw []byte) {
	rest := append(d.unchecked, raw...)
	d.unchecked = nil
	for line := d.lines + 1; utf8.FullRune(rest); {
		r, size := utf8.DecodeRune(rest)
		switch {
		case size > 1:
			d.utf8Line = cmp.Or(d.utf8Line, line)
		case r == utf8.RuneError:
			d.ruledOut = true
		case d.byLine && (r == '\n' || r == '\r'):
			if d.seemsUTF8() {
				d.foundLine = cmp.Or(d.foundLine, d.utf8Line)
			}
			d.utf8Line, d.ruledOut = 0, false
		}
		if r == '\n' {
			line++
		}
		rest = rest[size:]
	}
	d.unchecked = bytes.Clone(rest)
}
