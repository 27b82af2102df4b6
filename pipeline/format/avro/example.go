package avro

import (
	"fmt"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
)

// ExampleSchema is the schema of an example topic. Its fields are time, value0,
// value1 and so on, all doubles; values is their number without time.
func ExampleSchema(topic string, values int) (*format.Schema, error) {
	r := avroRecord{
		Type: "record", Name: stream.AvroName(topic), Doc: "made up by aggrun produce",
		Fields: []avroField{{Name: "time", Type: "double", Doc: "when the record was made, seconds since the epoch", Units: "s"}},
	}
	for i := range values {
		r.Fields = append(r.Fields, avroField{
			Name: fmt.Sprintf("value%d", i), Type: "double",
			Doc: fmt.Sprintf("example signal %d", i), Units: "m",
		})
	}
	return r.schema()
}

// AppendDoubles appends the value of a record that has only doubles, such as those
// of an example topic: the wire format's header for schema id, then the values in
// order.
func AppendDoubles(dst []byte, id int32, values ...float64) []byte {
	dst = format.AppendHeader(dst, id)
	for _, v := range values {
		dst = appendDouble(dst, v)
	}
	return dst
}
