package state

import (
	"bytes"
	"encoding/binary"
	"testing"

	"github.com/aggrun/aggrun/functions"
)

// A set of distinct values is stored in the same bytes whether or not its encoder has the method Keys.
func TestKeysAreStoredLikeSingleValues(t *testing.T) {
	numbers := functions.Make(functions.Distinct, 1)[0]
	ids := functions.Make(functions.Distinct, 1)[0].(functions.TextAccumulator)
	for i := range 2000 {
		value := i * i % 300 * min(i%3, 1) // 0 is so frequent that its count takes two bytes.
		numbers.Add(nil, []float64{float64(value)})
		ids.AddTexts([][]byte{binary.BigEndian.AppendUint64([]byte("i"), uint64(value))})
	}
	for _, set := range []functions.Accumulator{numbers, ids, functions.Make(functions.Distinct, 1)[0]} {
		var got, want Writer
		functions.Encode(set, &got)
		functions.Encode(set, struct{ functions.Encoder }{&want})
		if !bytes.Equal(got.Bytes, want.Bytes) {
			t.Errorf("got %x, want %x", got.Bytes, want.Bytes)
		}
	}
}
