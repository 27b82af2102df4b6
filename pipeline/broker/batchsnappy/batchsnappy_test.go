package batchsnappy

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/klauspost/compress/snappy"
	"github.com/klauspost/compress/snappy/xerial"
)

func appendRecord(batch, record []byte) []byte {
	return append(binary.AppendVarint(batch, int64(len(record))), record...)
}

// results returns a batch of results that have a count and four other values for each field.
func results(fields int, appendValue func([]byte, float64) []byte) (batch []byte) {
	r := rand.New(rand.NewPCG(1, 2))
	for len(batch) < 5*BlockSize {
		record := fmt.Appendf(nil, "[%d]", r.IntN(2000))
		for range fields {
			for _, v := range []float64{3, r.Float64(), r.Float64(), r.Float64(), r.Float64()} {
				record = appendValue(record, v)
			}
		}
		batch = appendRecord(batch, append(record, "aggrun-pipeline test aggrun-window-end 1700000000000"...))
	}
	return batch
}

func appendAvro(dst []byte, v float64) []byte {
	return binary.LittleEndian.AppendUint64(append(dst, 2), math.Float64bits(v))
}

func appendJSON(dst []byte, v float64) []byte { return fmt.Appendf(dst, `,"mean_value":%v`, v) }

// shuffledWords returns a batch of records that repeat much, but never at the same place.
func shuffledWords() (batch []byte) {
	r := rand.New(rand.NewPCG(5, 6))
	words := strings.Fields("temperature, pressure, humidity, wind_speed, voltage, current, frequency, acceleration,")
	for len(batch) < 5*BlockSize {
		r.Shuffle(len(words), func(i, j int) { words[i], words[j] = words[j], words[i] })
		batch = appendRecord(batch, []byte(strings.Join(words, "")))
	}
	return batch
}

// checkRoundTrip checks that a batch is read back, both as Encode compresses it and by each quick method alone.
func checkRoundTrip(t *testing.T, batch []byte) {
	t.Helper()
	back, err := xerial.Decode(Encode(make([]byte, 0, len(batch)), batch))
	if len(batch) > 0 && (err != nil || !bytes.Equal(back, batch)) {
		t.Fatalf("a batch of %d bytes is read back as %d other bytes: %v", len(batch), len(back), err)
	}
	block := firstRecords(batch, BlockSize)
	for i, quick := range quickMethods {
		back, err = snappy.DecodeStrict(nil, quick(nil, block))
		if err != nil || !bytes.Equal(back, block) {
			t.Fatalf("method %d: a block of %d bytes is read back as %d other bytes: %v", i, len(block), len(back), err)
		}
	}
}

// A quick method is used where it saves about as much as the general one, and nowhere else.
func TestChoice(t *testing.T) {
	for name, c := range map[string]struct {
		batch []byte
		quick bool
	}{
		"Avro":                   {results(10, appendAvro), true},
		"JSON":                   {results(10, appendJSON), true},
		"one record in a sample": {results(100, appendAvro), false},
		"larger than a block":    {results(1000, appendAvro), false},
		"words in any order":     {shuffledWords(), false},
		"small and then large":   {append(results(10, appendAvro), results(1000, appendAvro)...), true},
	} {
		checkRoundTrip(t, c.batch)
		got := Encode(nil, c.batch)
		general := xerial.Encode(nil, c.batch)
		quick := !bytes.Equal(got, general)
		if quick != c.quick || len(got) > len(general)+len(general)/tolerance {
			t.Errorf("%s: quick is %t, with %d bytes instead of %d", name, quick, len(got), len(general))
		}
	}
}

// similarRecords returns a batch in which each record differs from the one before in some bytes, and sometimes in length.
func similarRecords(r *rand.Rand) (batch []byte) {
	record := make([]byte, 1+r.IntN(1<<r.IntN(14)))
	for range r.IntN(60) {
		for range r.IntN(1 + 4*len(record)>>r.IntN(10)) {
			record[r.IntN(len(record))] = []byte{byte(r.Uint32()), ','}[r.IntN(8)/7]
		}
		cut := 0
		if r.IntN(5) == 0 {
			cut = r.IntN(len(record) + 1)
		}
		batch = appendRecord(batch, record[cut:])
	}
	return batch
}

func TestRoundTrip(t *testing.T) {
	r := rand.New(rand.NewPCG(3, 4))
	for range 1000 {
		batch := similarRecords(r)
		checkRoundTrip(t, batch)
		checkRoundTrip(t, batch[:r.IntN(len(batch)+1)])
	}
}

// The vector code writes the same bytes as the Go code, and none beyond the room that it is promised.
func TestCopyMembersIsTheSameEverywhere(t *testing.T) {
	r := rand.New(rand.NewPCG(7, 8))
	written := 0
	for range 20_000 {
		var block []byte
		names := make([]string, 1+r.IntN(5))
		for i := range names {
			names[i] = "," + strings.Repeat(string(rune('a'+i)), r.IntN(1+r.IntN(80)))
		}
		for i := range 2 + r.IntN(30) {
			block = append(block, names[i%len(names)]...)
			for range r.IntN(1 + r.IntN(40)) {
				block = append(block, byte('0'+r.IntN(3)))
			}
		}
		at := 1 + r.IntN(len(block))
		other := r.IntN(at)
		room := len(block) - at + reach
		got, want := make([]byte, room+reach), make([]byte, room)
		size, nextAt, nextOther := fastestCopyMembers(got[:room:room], block, at, other)
		wantSize, wantAt, wantOther := copyMembers(want, block, at, other)
		if !bytes.Equal(got[:size], want[:wantSize]) || nextAt != wantAt || nextOther != wantOther {
			t.Fatalf("%q at %d and %d: got %q, %d, %d, want %q, %d, %d",
				block, at, other, got[:size], nextAt, nextOther, want[:wantSize], wantAt, wantOther)
		}
		if !bytes.Equal(got[room:], make([]byte, reach)) {
			t.Fatalf("%q at %d and %d: bytes were written beyond dst", block, at, other)
		}
		written += size
	}
	if written == 0 {
		t.Error("no member was copied")
	}
}

func BenchmarkEncode(b *testing.B) {
	for name, batch := range map[string][]byte{"Avro": results(10, appendAvro), "JSON": results(10, appendJSON)} {
		buffer := make([]byte, 0, 2*len(batch))
		for way, encode := range map[string]func(dst, src []byte) []byte{"quick": Encode, "general": xerial.Encode} {
			b.Run(name+"/"+way, func(b *testing.B) {
				b.SetBytes(int64(len(batch)))
				size := 0
				for b.Loop() {
					size = len(encode(buffer, batch))
				}
				b.ReportMetric(float64(size)/float64(len(batch)), "size")
			})
		}
	}
}

func FuzzEncode(f *testing.F) {
	f.Add(results(1, appendAvro)[:500])
	f.Add(results(1, appendJSON)[:500])
	f.Fuzz(checkRoundTrip)
}
