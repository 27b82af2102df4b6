package resultvalues

import (
	"math"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"
)

func TestHashesAgreeWithEqual(t *testing.T) {
	const texts = `0 -0 0.0 1 1.0 1e0 -1 0.3 0.30000000000000004 0.300000000001 5e-324 1e-323 1e999 true false ` +
		`1000000000000000 1000000000000001 9007199254740992 9007199254740993 1e18 1000000000000000000 1e30 ` +
		`[] {} [null] [false] [""] [0] [1,2] [2,1] [1.0,2] ["1",2] ["<"] ["\u003c"] {"a":1,"b":2} {"b":2,"a":1} {"a":2,"b":1}`
	var values []Value
	for text := range strings.FieldsSeq(texts) {
		values = append(values, Value{Text: []byte(text)}, Value{Text: []byte(text), IsString: true})
	}
	for _, a := range values {
		for _, b := range values {
			if haveSameHash := hashOfValue(a) == hashOfValue(b); haveSameHash != Equal(a, b) {
				t.Errorf("%s and %s: Equal is %v, but the hashes disagree", a.Text, b.Text, Equal(a, b))
			}
		}
	}
}

func TestFractionsBeyondTheToleranceHaveOtherHashes(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	number := func(x float64) Value { return Value{Text: strconv.AppendFloat(nil, x, 'g', -1, 64)} }
	for range 10_000 {
		x := math.Ldexp(random.NormFloat64(), random.IntN(200)-100)
		a := number(x)
		b := number(x * (1 + 1.01*tolerance))
		if Equal(a, b) || hashOfValue(a) == hashOfValue(b) {
			t.Fatalf("%s and %s are taken for the same", a.Text, b.Text)
		}
	}
}
