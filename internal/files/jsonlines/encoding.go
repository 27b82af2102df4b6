package jsonlines

import (
	"bufio"
	"bytes"
	"errors"
	"io"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// This file converts the encoding and the line breaks of a file.

const (
	mark       = "\ufeff"
	bufferSize = 256 << 10
)

// InUTF8 returns the text of a file in UTF-8 with line feeds, without a byte order mark.
func InUTF8(r io.Reader) (*bufio.Reader, error) { return decode(r, nil) }

// decode is InUTF8 for a file in a named encoding, which may be nil. As in a browser, a byte order mark overrides the name.
func decode(r io.Reader, named *Decoder) (*bufio.Reader, error) {
	in := bufio.NewReaderSize(r, bufferSize)
	head, err := in.Peek(len(mark))
	switch {
	case len(head) < len(mark) && !errors.Is(err, io.EOF):
		return nil, err
	case len(head) < 2:
	case string(head) == mark:
		_, _ = in.Discard(len(mark)) // they are in the buffer
	case head[0] == 0x1f && head[1] == 0x8b:
		return nil, errors.New("the file is compressed with gzip; decompress it first, for example with zcat")
	case string(head) == "Obj" && begins(in, "Obj\x01"): // a header may begin with Object
		return nil, errors.New("the file is an Avro container; convert it to JSON first, for example with avro-tools tojson")
	case string(head) == "PK\x03":
		return nil, errors.New("the file is a workbook or a zip archive; save the sheet as CSV, or extract the archive")
	case head[0] == 0xff && head[1] == 0xfe || head[0] != 0 && head[1] == 0: // without a mark, the first character is ASCII
		in = fromUTF16(in, unicode.LittleEndian)
	case head[0] == 0xfe && head[1] == 0xff || head[0] == 0 && head[1] != 0:
		in = fromUTF16(in, unicode.BigEndian)
	case named != nil:
		in = bufio.NewReaderSize(transform.NewReader(in, named), bufferSize)
	}
	_, _ = in.Peek(1) // the next read returns the error
	if first, _ := in.Peek(in.Buffered()); !bytes.Contains(first, []byte("\n")) && bytes.Contains(bytes.TrimSuffix(first, []byte("\r")), []byte("\r")) {
		in = bufio.NewReaderSize(carriageReturns{in}, bufferSize)
	}
	return in, nil
}

func begins(in *bufio.Reader, text string) bool {
	head, _ := in.Peek(len(text)) // the next read returns the error
	return string(head) == text
}

func fromUTF16(r io.Reader, order unicode.Endianness) *bufio.Reader {
	return bufio.NewReaderSize(transform.NewReader(r, unicode.UTF16(order, unicode.UseBOM).NewDecoder()), bufferSize)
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
