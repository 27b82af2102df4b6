package avro

import (
	"fmt"
	"math/big"
	"math/rand/v2"
	"testing"

	"github.com/aggrun/aggrun/internal/tools/testsize"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
)

// TestDecimalRandom compares with exact arithmetic that is rounded once.
func TestDecimalRandom(t *testing.T) {
	g := &generator{Rand: rand.New(rand.NewPCG(11, 12))}
	ten := big.NewInt(10)
	for range testsize.Rounds(10_000, 100_000) {
		b := g.bytes(nil, g.IntN(format.MaxDecimal+1))
		if len(b) > 0 && g.IntN(3) == 0 {
			clear(b[:g.IntN(len(b))])
		}
		if len(b) > 0 && g.IntN(10) == 0 {
			clear(b[1:])
			b[0] = 0x80 // the least of its size
		}
		scale := g.IntN(100)
		n := new(big.Int).SetBytes(b)
		if len(b) > 0 && b[0] >= 0x80 {
			n.Sub(n, new(big.Int).Lsh(big.NewInt(1), uint(8*len(b))))
		}
		want, _ := new(big.Rat).SetFrac(n, new(big.Int).Exp(ten, big.NewInt(int64(scale)), nil)).Float64()
		if got := format.Decimal(b, scale); !same(got, want) {
			t.Fatalf("%x with scale %d is %v, want %v", b, scale, got, want)
		}
	}
}

// TestWholeDecimals checks that a decimal without a fraction keeps its digits wherever a long
// does: many databases write ids and times as decimals.
func TestWholeDecimals(t *testing.T) {
	r := rand.New(rand.NewPCG(13, 14))
	for scale := range 25 {
		s := mustParse(t, inRecord(fmt.Sprintf(`{"type":"bytes","logicalType":"decimal","precision":70,"scale":%d}`, scale)))
		id := r.Int64N(1<<61) - 1<<60
		n := new(big.Int).Mul(big.NewInt(id), new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(scale)), nil))
		bits := new(big.Int).And(n, new(big.Int).Sub(new(big.Int).Lsh(big.NewInt(1), 8*format.MaxDecimal), big.NewInt(1)))
		body := append([]byte{2 * format.MaxDecimal}, bits.FillBytes(make([]byte, format.MaxDecimal))...)
		b, err := decodeRow(s, []stream.Column{{Path: "x"}, {Path: "x", Form: stream.Rest, Slot: 1}, {Path: "x", Form: stream.Key, Slot: 2}, {Path: "x", Form: stream.Time, Unit: "ns"}}, body)
		if err != nil {
			t.Fatal(err)
		}
		if got := int64(b.Numbers[0][0]) + int64(b.Numbers[1][0]); got != id {
			t.Errorf("%d with scale %d is %d", id, scale, got)
		}
		if got := stream.GroupValue(b.Texts[2][0]); got.Type() != stream.KeyInteger || got.Integer() != id {
			t.Errorf("%d with scale %d is the group %q", id, scale, got)
		}
		if b.Times[0] != id {
			t.Errorf("%d with scale %d is the time %d", id, scale, b.Times[0])
		}
	}
}

func TestDecimalEdges(t *testing.T) {
	for scale, want := range map[int]float64{0: 12345, 3: 12.345, 400: 0, 1 << 40: 0} {
		if got := format.Decimal([]byte{0x30, 0x39}, scale); got != want {
			t.Errorf("12345 with scale %d is %v, want %v", scale, got, want)
		}
	}
	s := mustParse(t, inRecord(`{"type":"bytes","logicalType":"decimal","precision":9,"scale":2}`))
	want := []stream.Column{{Path: "x"}}
	long := append([]byte{2 * (format.MaxDecimal + 1)}, make([]byte, format.MaxDecimal+1)...)
	if _, err := decodeRow(s, want, long); errorText(err) != "field x: a decimal has more than 32 bytes" {
		t.Errorf("error is %v", err)
	}
	for _, typ := range []string{
		`{"type":"bytes","logicalType":"decimal"}`,
		`{"type":"bytes","logicalType":"decimal","precision":2,"scale":3}`,
		`{"type":"fixed","name":"F","size":2,"logicalType":"decimal","precision":9}`,
	} {
		if f, _, _ := mustParse(t, inRecord(typ)).Field("x"); f.Forms != 0 {
			t.Errorf("%s, which is not valid, is a %s", typ, f.Type)
		}
	}
}
