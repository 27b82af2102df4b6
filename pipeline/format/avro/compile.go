package avro

import (
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
)

// Decoder reads the wanted columns of one writer schema's bodies. It is immutable,
// and safe for concurrent use.
type Decoder struct {
	programs [][]op // the first is the record's
	spans    []*op  // those of the first program that are read for many records at once
	zeros    []int  // slots of the Rest and Float columns that are 0 for every value of their type
}

// Compile compiles a decoder that fills the columns of want from bodies of schema s, by the rules
// of Schema.Want.
func Compile(s *format.Schema, want []stream.Column) (*Decoder, error) {
	root, zeros, err := s.Want(want)
	if err != nil {
		return nil, err
	}
	c := newCompiler(s.Root())
	first := c.read(nil, s.Root(), root)
	c.programs[0] = first
	return &Decoder{programs: c.programs, spans: findSpans(c.programs[0]), zeros: zeros}, c.err
}

func newCompiler(root *format.Type) *compiler {
	c := &compiler{programs: make([][]op, 1), done: map[programKey]int{}, sizes: sizes{}}
	c.sizes.measure(root)
	return c
}
