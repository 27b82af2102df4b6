// Package textfile converts the files of users to UTF-8. As in a browser, a byte order mark decides the encoding, and
// otherwise the name that the user has given. A file with neither is taken as it is. Nothing is guessed.
//
// Decoding never fails, because records have their own rules for bad bytes. Bytes that the encoding lacks come out as
// invalid UTF-8 instead, so whoever reads a spec or a table calls Check.
package textfile

import (
	"bufio"
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/htmlindex"
	"golang.org/x/text/transform"
)

// usualEncodings lists some names for a message.
const usualEncodings = "windows-1252, windows-1250, gbk, shift_jis or utf-16le"

// CheckEncoding returns an error unless browsers know an encoding by this name, and can decode it.
func CheckEncoding(name string) error {
	if e, err := htmlindex.Get(name); err != nil || e == encoding.Replacement {
		return fmt.Errorf("%.40q is not a known encoding. Use a name that browsers know, such as utf-8, %s", name, usualEncodings)
	}
	return nil
}

// Decode returns the text of a whole file whose encoding cannot be named. It leaves the line breaks as they are.
func Decode(data []byte) []byte {
	text, _, _ := transform.Bytes(newDecoder(""), data) // it takes all bytes
	return text
}

// Text reads the text of a file, with line feeds in place of lone carriage returns if its lines end with these.
type Text struct {
	*bufio.Reader
	decoder *decoder
	marked  bool // it has a byte order mark
}

const bufferSize = 256 << 10

var marks = []string{"\ufeff", "\xff\xfe", "\xfe\xff"}

// binaryFormats are the files that people mistake for text, by their first bytes.
var binaryFormats = []struct{ begins, message string }{
	{"\x1f\x8b", "the file is compressed with gzip; decompress it first, for example with zcat"},
	{"Obj\x01", "the file is an Avro container; convert it to JSON first, for example with avro-tools tojson"},
	{"PK\x03", "the file is a workbook or a zip archive; save the sheet as CSV, or extract the archive"},
}

// Open begins to read a file in an encoding, which is "" or a name that CheckEncoding accepts. It waits only for the first
// few bytes, so r may be a pipe.
func Open(r io.Reader, encoding string) (*Text, error) {
	raw := bufio.NewReaderSize(r, bufferSize)
	if _, err := raw.Peek(3); err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}
	head, _ := raw.Peek(raw.Buffered())
	for _, f := range binaryFormats {
		if bytes.HasPrefix(head, []byte(f.begins)) {
			return nil, errors.New(f.message)
		}
	}
	marked := slices.ContainsFunc(marks, func(mark string) bool { return bytes.HasPrefix(head, []byte(mark)) })
	if marked {
		encoding = ""
	}
	d := newDecoder(encoding)
	in := bufio.NewReaderSize(transform.NewReader(raw, d), bufferSize)
	if endsLinesWithReturns(in, raw) {
		in = bufio.NewReaderSize(carriageReturns{in}, bufferSize)
	}
	return &Text{in, d, marked}, nil
}

// Remedy returns the words to append to an Error, which advise a setting that names the encoding. It returns "" if a byte
// order mark would override that setting.
func (t *Text) Remedy(setting string) string {
	if t.marked {
		return ""
	}
	return ", or set " + setting + " to that of the file, such as " + usualEncodings
}

// endsLinesWithReturns reports whether the text that raw has at hand has carriage returns, but no line feed.
func endsLinesWithReturns(text, raw *bufio.Reader) bool {
	_, err := text.Peek(1) // the next read returns the error
	for err == nil && raw.Buffered() > 0 {
		_, err = text.Peek(text.Buffered() + 1)
	}
	head, _ := text.Peek(text.Buffered())
	return !bytes.Contains(head, []byte("\n")) && bytes.Contains(bytes.TrimSuffix(head, []byte("\r")), []byte("\r"))
}

// carriageReturns reads a file whose lines end with a carriage return alone.
type carriageReturns struct{ io.Reader }

func (c carriageReturns) Read(p []byte) (int, error) {
	n, err := c.Reader.Read(p)
	for i := range p[:n] {
		if p[i] == '\r' {
			p[i] = '\n'
		}
	}
	return n, err
}

// Doubt says why the text so far does not seem to be in the encoding that was named, in words that follow "the file", and
// what to do about it. setting is where the user has named the encoding. Doubt returns "" if there is no such sign.
func (t *Text) Doubt(setting string) (line int, doubt string) {
	d := t.decoder
	if line := d.utf8.seemsUTF8At(d.utf8.file); line > 0 {
		return line, "seems to be in UTF-8, but was read as " + d.name + ". Correct " + setting
	}
	if line := cmp.Or(d.utf8.foundLine, d.utf8.seemsUTF8At(d.utf8.line)); line > 0 {
		return line, "seems to have a line in UTF-8 among lines in " + d.name + ". Convert it to one encoding"
	}
	if d.damagedLine > 0 {
		return d.damagedLine, "has bytes that are not valid in " + d.name + ". Correct " + setting
	}
	return 0, ""
}
