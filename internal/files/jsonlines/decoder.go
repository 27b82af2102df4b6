package jsonlines

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/htmlindex"
	"golang.org/x/text/transform"
)

// This file reads a file whose encoding the user has named, and watches for signs that the name is wrong.

// UsualEncodings lists some names for a message.
const UsualEncodings = "windows-1250, windows-1251, gbk or shift_jis"

// CheckEncoding returns an error unless browsers know an encoding by this name, and can decode it.
func CheckEncoding(name string) error {
	if e, err := htmlindex.Get(name); err != nil || e == encoding.Replacement {
		return fmt.Errorf("%.40q is not a known encoding. Use a name that browsers know, such as utf-8, windows-1252, %s",
			name, UsualEncodings)
	}
	return nil
}

// Decoder converts one file to UTF-8.
type Decoder struct {
	name string
	from transform.Transformer // nil if no encoding is named

	lines       int  // that have been decoded completely
	damagedLine int  // the first with bytes that the encoding lacks, or 0
	changedLine int  // the first that decoding has changed, or 0
	notUTF8     bool // some of the bytes so far are not valid UTF-8
	unchecked   []byte
}

// NewDecoder returns a decoder for a name that CheckEncoding accepts. With any other name, such as "", it works like InUTF8.
func NewDecoder(name string) *Decoder {
	d := &Decoder{name: name}
	if e, err := htmlindex.Get(name); err == nil {
		d.from = e.NewDecoder()
	}
	return d
}

// Open is InUTF8 for a file in the decoder's encoding.
func (d *Decoder) Open(r io.Reader) (*bufio.Reader, error) {
	if d.from == nil {
		return InUTF8(r)
	}
	return decode(r, d)
}

// Reset implements transform.Transformer.
func (d *Decoder) Reset() { d.from.Reset() }

// Transform implements transform.Transformer.
func (d *Decoder) Transform(dst, src []byte, atEOF bool) (written, read int, err error) {
	written, read, err = d.from.Transform(dst, src, atEOF)
	text, raw := dst[:written], src[:read]
	lineAt := func(i int) int { return d.lines + bytes.Count(text[:i], []byte("\n")) + 1 }
	if i := bytes.Index(text, []byte("\ufffd")); i >= 0 && d.damagedLine == 0 && !bytes.Equal(text, raw) {
		d.damagedLine = lineAt(i)
	}
	if d.changedLine == 0 && !bytes.Equal(text, raw) {
		if i := bytes.IndexFunc(text, isBeyondASCII); i >= 0 && bytes.ContainsFunc(raw, isBeyondASCII) {
			d.changedLine = lineAt(i)
		}
	}
	d.checkUTF8(raw)
	d.lines += bytes.Count(text, []byte("\n"))
	return written, read, err
}

func isBeyondASCII(r rune) bool { return r >= utf8.RuneSelf }

// checkUTF8 sets notUTF8. A character may be split between two calls, so its first bytes wait in unchecked.
func (d *Decoder) checkUTF8(raw []byte) {
	if d.notUTF8 {
		return
	}
	rest := append(d.unchecked, raw...)
	for utf8.FullRune(rest) {
		r, size := utf8.DecodeRune(rest)
		if r == utf8.RuneError && size == 1 {
			d.notUTF8 = true
			return
		}
		rest = rest[size:]
	}
	d.unchecked = bytes.Clone(rest)
}

// Doubt says why the text so far seems to be in another encoding, in words that follow "the file". It returns "" if there
// is no such sign. Text in an older encoding is hardly ever valid UTF-8, so such a file has probably been saved anew.
func (d *Decoder) Doubt() (line int, doubt string) {
	switch {
	case d.changedLine > 0 && !d.notUTF8 && len(d.unchecked) == 0:
		return d.changedLine, "seems to be in UTF-8, but was read as " + d.name
	case d.damagedLine > 0:
		return d.damagedLine, "has bytes that are not valid in " + d.name + ", which were read as \ufffd"
	}
	return 0, ""
}
