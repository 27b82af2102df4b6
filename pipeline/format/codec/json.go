package codec

import (
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/aggrun/aggrun/pipeline/format/plainjson"
)

// Plain JSON.
type (
	// JSONDecoder reads the wanted columns of JSON records. Only one goroutine may use it.
	JSONDecoder = plainjson.Decoder
	// JSONEncoder writes results as JSON objects. It is safe for concurrent use.
	JSONEncoder = plainjson.Encoder
	// NewFields is the error for a record that has numbers at open paths, which have no column yet.
	NewFields = format.NewFields
)

// DecimalAdvice says how to get numbers instead of the decimals that Connect's JsonConverter writes.
const DecimalAdvice = plainjson.DecimalAdvice

// NewJSONDecoder makes a decoder that fills the columns of want. open says whether the number at a path
// needs a column, and whether an object there has others that may; if it is nil, none does.
func NewJSONDecoder(want []stream.Column, open func(path string, inner bool) (number, inside bool)) (*JSONDecoder, error) {
	return NewJSONDecoderWithin("", want, open)
}

// NewJSONDecoderWithin is NewJSONDecoder for names that begin in the object at the path within.
func NewJSONDecoderWithin(within string, want []stream.Column, open func(path string, inner bool) (number, inside bool)) (*JSONDecoder, error) {
	return plainjson.NewDecoder(format.Request{Within: within, Columns: want, Open: open})
}

// NewJSONEncoder makes an encoder for the results that out describes. Fields that a result lacks are
// written with the values in operations.
func NewJSONEncoder(out stream.Output, operations []float64) *JSONEncoder {
	return plainjson.NewEncoder(out, operations)
}

// PlainBody returns the JSON text in a record's value, without what writers put around it.
func PlainBody(value []byte) ([]byte, error) { return plainjson.Body(value) }

// Objects returns the objects in a JSON text that holds several: the elements of an array, or JSON
// lines. ok is false for any other text, and if there are more than MaxObjects.
func Objects(text []byte) (objects [][]byte, ok bool) { return plainjson.Objects(text) }

// JSONLeaves returns the scalars in the object at the path within, in the record's order.
func JSONLeaves(body []byte, within string) []stream.Leaf { return plainjson.Leaves(body, within) }

// StrictJSON returns a JSON text with null for each NaN and infinity that has no quotes.
func StrictJSON(text []byte) []byte { return plainjson.Strict(text) }
