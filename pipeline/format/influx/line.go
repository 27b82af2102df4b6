package influx

import (
	"bytes"
	"errors"
	"fmt"
	"strconv"
	"unicode/utf8"

	"github.com/influxdata/line-protocol/v2/lineprotocol"
)

// line is a line that was read. Its strings may be views of the record.
type line struct {
	measurement []byte
	entries     []entry // the tags, then the fields
	tags        int     // how many of the entries are tags
	time        int64   // in the producer's unit
	timed       bool    // the line has a timestamp
	usual       bool    // it was read without the library
}

// entry is a tag or a field. A tag is a string, and a field whose value is not finite has the kind Unknown.
type entry struct {
	key    []byte
	kind   lineprotocol.ValueKind
	text   []byte  // of a string
	number float64 // of a float
	whole  int64   // of an integer; the bits of an unsigned one; 1 or 0 of a boolean
}

// read reads one line. Its strings need not be UTF-8: that matters only for those that a column takes.
func (l *line) read(text []byte) error {
	if l.usual = l.readUsual(bytes.TrimSuffix(text, []byte("\r"))); l.usual {
		return nil
	}
	if utf8.Valid(text) {
		return l.readValid(text)
	}
	// The library refuses any string that is not UTF-8, so it gets each byte as a character of Latin-1.
	err := l.readValid(fromLatin1(text))
	l.toLatin1()
	return err
}

func (l *line) toLatin1() {
	l.measurement = toLatin1(l.measurement)
	for i := range l.entries {
		e := &l.entries[i]
		e.key, e.text = toLatin1(e.key), toLatin1(e.text)
	}
}

func fromLatin1(text []byte) (out []byte) {
	for _, c := range text {
		out = utf8.AppendRune(out, rune(c))
	}
	return out
}

func toLatin1(text []byte) []byte {
	out := text[:0:0] // an empty string is not nil
	for _, c := range string(text) {
		out = append(out, byte(c))
	}
	return out
}

// readValid reads a line that is UTF-8.
func (l *line) readValid(text []byte) error {
	finite, notFinite := withFiniteValues(text)
	d := lineprotocol.NewDecoderWithBytes(finite)
	d.Next() // if there is no line, it has no measurement
	err := l.readAny(d)
	if wrong, ok := errors.AsType[*lineprotocol.DecodeError](err); ok {
		return fmt.Errorf("invalid line protocol at column %d: %.200s", wrong.Column, wrong.Err.Error())
	}
	if err != nil {
		return err
	}
	for _, field := range notFinite {
		l.entries[l.tags+field].kind = lineprotocol.Unknown
	}
	return nil
}

// readAny reads the current line of InfluxData's decoder, which defines what is valid.
func (l *line) readAny(d *lineprotocol.Decoder) (err error) {
	*l = line{entries: l.entries[:0]}
	if l.measurement, err = d.Measurement(); err != nil {
		return err
	}
	if err := l.readTags(d); err != nil {
		return err
	}
	if err := l.readFields(d); err != nil {
		return err
	}
	digits, err := d.TimeBytes()
	if l.timed = digits != nil; l.timed {
		if l.time, err = strconv.ParseInt(string(digits), 10, 64); err != nil {
			return fmt.Errorf("invalid line protocol: the timestamp %.40s is not a 64-bit integer", digits)
		}
	}
	return err
}

func (l *line) readTags(d *lineprotocol.Decoder) error {
	for {
		key, value, err := d.NextTag()
		if key == nil {
			return err
		}
		l.entries, l.tags = append(l.entries, entry{key: key, kind: lineprotocol.String, text: value}), l.tags+1
	}
}

func (l *line) readFields(d *lineprotocol.Decoder) error {
	for {
		key, v, err := d.NextField()
		if key == nil {
			return err
		}
		e := entry{key: key, kind: v.Kind()}
		switch e.kind {
		case lineprotocol.String:
			e.text = v.BytesV()
		case lineprotocol.Float:
			e.number = v.FloatV()
		case lineprotocol.Int:
			e.whole = v.IntV()
		case lineprotocol.Uint:
			e.whole = int64(v.UintV())
		case lineprotocol.Bool:
			if v.BoolV() {
				e.whole = 1
			}
		}
		l.entries = append(l.entries, e)
	}
}
