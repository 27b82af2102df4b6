package published

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"os"
)

// This file keeps the stored results of a long range out of memory.

const (
	spoolBuffer = 4 << 20 // bytes that are collected before they go to the file; a multiple of pageSize
	pageSize    = 4 << 10
	cachedPages = 512
)

// Spool holds items of bytes. It keeps the latest in memory, and the others in a temporary file, which it creates only if
// they need one. The zero value is empty.
type Spool struct {
	file    *os.File
	written int64  // the size of the file
	buffer  []byte // what follows the file
	pages   []page // the pages of the file that were read last, by their number modulo cachedPages
}

type page struct {
	end   int64 // the offset in the file after the page; 0 if it holds nothing
	bytes [pageSize]byte
}

// Place says where an item is in a Spool. No item has the place 0. Maps hold millions of places, so they are kept
// small by counting in units of alignment, from 1.
type Place uint32

const alignment = 16 // bytes

// lengthSize is the size of the length that precedes each item.
const lengthSize = 4

// Add copies an item.
func (s *Spool) Add(item []byte) (Place, error) {
	place := (s.written+int64(len(s.buffer)))/alignment + 1
	if place > math.MaxUint32 {
		return 0, errors.New("the range has more than 64 GB of results, so choose a shorter one")
	}
	s.buffer = binary.LittleEndian.AppendUint32(s.buffer, uint32(len(item)))
	s.buffer = append(s.buffer, item...)
	for len(s.buffer)%alignment != 0 {
		s.buffer = append(s.buffer, 0)
	}
	for len(s.buffer) >= spoolBuffer {
		if err := s.flush(); err != nil {
			return 0, fmt.Errorf("this many results need a temporary file: %w. Set TMPDIR to a writable folder with enough "+
				"room, or choose a shorter range", err)
		}
	}
	return Place(place), nil
}

func (s *Spool) flush() (err error) {
	if s.file == nil {
		if s.file, err = os.CreateTemp("", "aggrun-results-"); err != nil {
			return err
		}
		_ = os.Remove(s.file.Name()) // Now even a kill leaves nothing behind. Windows refuses this, and Close tries again.
		s.pages = make([]page, cachedPages)
	}
	if _, err := s.file.Write(s.buffer[:spoolBuffer]); err != nil {
		return err
	}
	s.written += spoolBuffer
	s.buffer = append(s.buffer[:0], s.buffer[spoolBuffer:]...)
	return nil
}

// Get returns a copy of an item.
func (s *Spool) Get(at Place) ([]byte, error) {
	offset := int64(at-1) * alignment
	var length [lengthSize]byte
	if err := s.read(length[:], offset); err != nil {
		return nil, err
	}
	item := make([]byte, binary.LittleEndian.Uint32(length[:]))
	return item, s.read(item, offset+lengthSize)
}

func (s *Spool) read(into []byte, offset int64) error {
	for len(into) > 0 && offset < s.written {
		start := offset - offset%pageSize
		p := &s.pages[start/pageSize%cachedPages]
		if p.end != start+pageSize {
			if _, err := s.file.ReadAt(p.bytes[:], start); err != nil {
				return err
			}
			p.end = start + pageSize
		}
		n := copy(into, p.bytes[offset-start:])
		into = into[n:]
		offset += int64(n)
	}
	if len(into) > 0 {
		copy(into, s.buffer[offset-s.written:])
	}
	return nil
}

// Close removes the file.
func (s *Spool) Close() {
	if s.file != nil {
		_ = s.file.Close() // Nobody reads it again.
		_ = os.Remove(s.file.Name())
	}
}

// Item is an item that consists of numbers and texts. They are taken in the order in which they were put.
type Item []byte

// PutInt appends a number.
func (it *Item) PutInt(n int64) { *it = binary.AppendVarint(*it, n) }

// PutBytes appends a text, which may be nil.
func (it *Item) PutBytes(text []byte) {
	if text == nil {
		it.PutInt(-1)
		return
	}
	it.PutInt(int64(len(text)))
	*it = append(*it, text...)
}

// TakeInt removes the first part, which is a number.
func (it *Item) TakeInt() int64 {
	n, size := binary.Varint(*it)
	*it = (*it)[size:]
	return n
}

// TakeBytes removes the first part, which is a text.
func (it *Item) TakeBytes() []byte {
	length := it.TakeInt()
	if length < 0 {
		return nil
	}
	text := (*it)[:length:length]
	*it = (*it)[length:]
	return text
}
