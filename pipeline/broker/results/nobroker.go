package results

import (
	"context"

	"github.com/twmb/franz-go/pkg/kgo"
)

// Decoder returns a function that does what Reader.Decode does, for records that were not read from
// a broker. Only one goroutine may use it.
func (c Cluster) Decoder() func(context.Context, *kgo.Record) (Record, error) {
	return newDecoder(c.Registry).decode
}
