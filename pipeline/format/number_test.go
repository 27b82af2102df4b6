package format

import (
	"math"
	"math/rand/v2"
	"strconv"
	"testing"

	"github.com/aggrun/aggrun/internal/tools/testsize"
)

func appendByStrconv(dst []byte, v float64) []byte {
	switch size := math.Abs(v); {
	case math.IsNaN(v) || math.IsInf(v, 0):
		return append(dst, "null"...)
	case size != 0 && (size < 1e-6 || size >= 1e21):
		return strconv.AppendFloat(dst, v, 'e', -1, 64)
	}
	return strconv.AppendFloat(dst, v, 'f', -1, 64)
}

func TestNumbersAreWrittenAsByStrconv(t *testing.T) {
	var got, want []byte
	around := func(v float64) {
		for _, v := range []float64{v, -v, math.Nextafter(v, 0), math.Nextafter(v, math.Inf(1))} {
			if got, want = AppendJSONNumber(got[:0], v), appendByStrconv(want[:0], v); string(got) != string(want) {
				t.Fatalf("%b: got %s, want %s", v, got, want)
			}
		}
	}
	for _, v := range []float64{0, math.NaN(), math.MaxFloat64, math.SmallestNonzeroFloat64} {
		around(v)
	}
	for e := -30; e < 80; e++ {
		for n := 1.0; n < 100; n++ {
			around(math.Ldexp(n, e))
			around(n * math.Pow10(e))
		}
	}
	random := rand.New(rand.NewPCG(1, 2))
	for range testsize.Rounds(30_000, 1_000_000) {
		e := random.IntN(80) - 22
		around(math.Ldexp(1+random.Float64(), e))
		around(math.Ldexp(1+float64(random.Uint64()>>12&(math.MaxUint64<<random.IntN(52)))/(1<<52), e)) // few bits: ties
		around(float64(random.Uint64()>>random.IntN(64)) / math.Pow10(random.IntN(23)))                 // few digits
	}
}

func BenchmarkJSONNumber(b *testing.B) {
	random, values := rand.New(rand.NewPCG(1, 2)), make([]float64, 1<<14)
	for i := range values {
		values[i] = float64(10*(i%10)) + random.NormFloat64()
	}
	for name, write := range map[string]func([]byte, float64) []byte{"own": AppendJSONNumber, "strconv": appendByStrconv} {
		b.Run(name, func(b *testing.B) {
			dst := make([]byte, 0, 32)
			for i := 0; b.Loop(); i++ {
				write(dst, values[i%len(values)])
			}
		})
	}
}
