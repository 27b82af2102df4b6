package resultvalues

import (
	"context"
	"encoding/json"
	"hash/maphash"
	"math"
	"math/big"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/aggrun/aggrun/pipeline/format/registry"
)

// This file reduces the values of a result to a hash, for a caller that compares more results than it can keep.
//
// Values that are not Equal have different hashes. The reverse holds for all but fractions, which a hash can only round: two
// that are just within the tolerance, or on both sides of a rounding step, also have different hashes.

// Hasher hashes the results of a plan. Only one goroutine may use it.
type Hasher struct {
	plan     *planner.Plan
	decoder  *Decoder
	noSchema map[int32]bool // the ids for which the registry has been asked in vain
}

// NewHasher returns a Hasher that finds the schemas of Avro results in a registry, which may be nil.
func NewHasher(plan *planner.Plan, r *registry.Client) *Hasher {
	return &Hasher{plan: plan, decoder: NewDecoder(r), noSchema: map[int32]bool{}}
}

// Hash returns a hash of the fields of a result, or 0 if the record cannot be decoded. The format, the order of the fields,
// blank fields and the status in an updates topic make no difference. The hash is valid only within this process.
func (h *Hasher) Hash(ctx context.Context, r *kgo.Record) uint64 {
	id, _, notAvro := format.Header(r.Value)
	if notAvro == nil && h.noSchema[id] {
		return 0
	}
	fields, err := h.decoder.Fields(ctx, r, nil)
	if err != nil {
		if notAvro == nil {
			h.noSchema[id] = h.decoder.schemas[schemaKey{r.Topic, id}] == nil
		}
		return 0
	}
	var sum uint64
	for _, f := range fields {
		isStatus := f.Name == stream.StatusField && h.plan.WritesUpdates(r.Topic)
		if !isStatus && !IsBlank(h.plan, f) {
			sum += hashOfPair(f.Name, hashOfValue(f.Value))
		}
	}
	return sum
}

var hashSeed = maphash.MakeSeed()

// hashOfPair hashes a value together with its name, its index or its kind.
func hashOfPair[L, V comparable](label L, value V) uint64 {
	type pair struct {
		label L
		value V
	}
	return maphash.Comparable(hashSeed, pair{label, value})
}

func hashOfValue(v Value) uint64 {
	if v.IsString {
		return maphash.Bytes(hashSeed, v.Text)
	}
	return hashOfParsed(parse(v.Text))
}

func hashOfParsed(parsed any) uint64 {
	var sum uint64
	switch parsed := parsed.(type) {
	case json.Number:
		return hashOfNumber(parsed)
	case []any:
		for i, item := range parsed {
			sum += hashOfPair(i, hashOfParsed(item))
		}
		return hashOfPair("list", sum)
	case map[string]any:
		for name, member := range parsed {
			sum += hashOfPair(name, hashOfParsed(member))
		}
		return hashOfPair("object", sum)
	}
	return hashOfPair("scalar", parsed)
}

// roundedBits is how many of the last bits of a fraction are rounded off. The remaining 40 resolve 2^-40, which is just
// below the tolerance.
const roundedBits = 12

// hashOfNumber has the cases of equalNumbers.
func hashOfNumber(n json.Number) uint64 {
	x, err := n.Float64()
	switch {
	case err != nil:
		return hashOfPair("digits", n.String())
	case x != math.Trunc(x) || math.Abs(x) > 1<<64:
		fraction, exponent := math.Frexp(x) // This gives even the smallest numbers all their bits.
		return hashOfPair(exponent, (math.Float64bits(fraction)+1<<(roundedBits-1))>>roundedBits)
	case math.Abs(x) < 1<<53:
		return hashOfPair("whole", int64(x))
	}
	exact, _ := new(big.Rat).SetString(n.String())
	return hashOfPair("digits", exact.String())
}
