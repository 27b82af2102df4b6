package protobuf_test

import (
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/prototext"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/dynamicpb"

	"github.com/aggrun/aggrun/internal/tools/testsize"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/aggrun/aggrun/pipeline/format/protobuf"
	"github.com/aggrun/aggrun/spec"
)

const schema = `syntax = "proto3"; message M {
	double a = 1; optional float b = 2; sint32 c = 3; uint64 d = 4; sfixed32 e = 5; int32 far = 5000;
	oneof o { int64 f = 6; M g = 7; }
	M h = 8; repeated sint64 list = 9; map<string, double> m = 10;
}`

var paths = strings.Fields("a b c d e far f g.a g.h.c h.a h.b h.f list[0] list[2] m.k")

// comparison decodes records with both decoders.
type comparison struct {
	message protoreflect.MessageDescriptor
	decoder format.Decoder
	batch   stream.Batch
	sound   [][]byte
}

func newComparison(t testing.TB) *comparison {
	s, err := protobuf.Load(spec.SchemaFile{Content: []byte(schema)})
	if err != nil {
		t.Fatal(err)
	}
	c := &comparison{message: s.Root().Of.(protoreflect.MessageDescriptor)}
	var columns []stream.Column
	for i, path := range paths {
		columns, c.batch.Numbers = append(columns, stream.Column{Path: path, Slot: i}), append(c.batch.Numbers, []float64{0})
	}
	if c.decoder, err = s.Compile(columns); err != nil {
		t.Fatal(err)
	}
	for _, text := range []string{"", `a: 1.5 b: 0 c: -3 d: 18446744073709551615 e: -7 far: -1 f: 0`,
		`g {a: 2 h {c: 4}} h {b: 1} list: [1, -2, 300]`, `h {a: 3 f: 9} m {key: "k" value: 2} list: 5`} {
		m := dynamicpb.NewMessage(c.message)
		if err := prototext.Unmarshal([]byte(text), m); err != nil {
			t.Fatal(err)
		}
		b, _ := proto.MarshalOptions{Deterministic: true}.Marshal(m)
		c.sound = append(c.sound, b)
	}
	return c
}

// compare reports whether both accept a record. Ours does not look into fields that are not wanted, and
// refuses a wanted field of another wire type.
func (c *comparison) compare(t testing.TB, record []byte) bool {
	_, ours := c.decoder.DecodeRun([][]byte{record}, 0, &c.batch)
	m := dynamicpb.NewMessage(c.message)
	if accepts(record, m) && ours != nil && !strings.Contains(ours.Error(), "but is written as") {
		t.Fatalf("%x: only we refuse it: %v", record, ours)
	} else if ours != nil || !accepts(record, m) {
		return false
	}
	for i, path := range paths {
		if got, want := c.batch.Numbers[i][0], number(m, path); got != want && (got == got || want == want) {
			t.Fatalf("%x: %s is %v, want %v", record, path, got, want)
		}
	}
	return true
}

// accepts decodes a record with the library, which panics at some entries of maps.
func accepts(record []byte, m proto.Message) (ok bool) {
	defer func() { ok = recover() == nil && ok }()
	return proto.Unmarshal(record, m) == nil
}

func number(m protoreflect.Message, path string) float64 {
	name, rest, _ := strings.Cut(strings.Replace(path, "[", ".", 1), ".")
	f := m.Descriptor().Fields().ByName(protoreflect.Name(name))
	v := m.Get(f)
	switch {
	case f.IsMap():
		v = v.Map().Get(protoreflect.ValueOfString(rest).MapKey())
	case f.IsList() && int(rest[0]-'0') < v.List().Len():
		v = v.List().Get(int(rest[0] - '0'))
	case f.HasPresence() && !m.Has(f):
		return math.NaN()
	case f.Message() != nil:
		return number(v.Message(), rest)
	}
	switch v.Interface().(type) {
	case float32, float64:
		return v.Float()
	case int32, int64:
		return float64(v.Int())
	case uint64:
		return float64(v.Uint())
	}
	return math.NaN()
}

func TestDamagedRecords(t *testing.T) {
	c, random := newComparison(t), rand.New(rand.NewPCG(1, 2))
	rounds, accepted := testsize.Rounds(10_000, 1_000_000), 0
	for range rounds {
		record := slices.Concat(c.sound[random.IntN(4)], c.sound[random.IntN(4)], c.sound[1+random.IntN(3)]) // these are merged
		switch at := random.IntN(len(record)); random.IntN(4) {
		case 0:
			record = record[:at]
		case 1:
			record[at] ^= 1 << random.IntN(8)
		case 2:
			record = slices.Insert(record, at, byte(random.IntN(256)))
		default:
			record = slices.Delete(record, at, at+1)
		}
		if c.compare(t, record) {
			accepted++
		}
	}
	if t.Logf("both accept %d of %d", accepted, rounds); accepted < rounds/10 {
		t.Error("too few were compared")
	}
}

func TestDecodingDoesNotAllocate(t *testing.T) {
	c := newComparison(t)
	for _, record := range c.sound {
		bodies := [][]byte{record}
		if n := testing.AllocsPerRun(20, func() { _, _ = c.decoder.DecodeRun(bodies, 0, &c.batch) }); n > 0 {
			t.Errorf("%x: %v allocations", record, n)
		}
	}
}

func FuzzDecode(f *testing.F) {
	c := newComparison(f)
	for _, record := range c.sound {
		f.Add(record)
	}
	f.Fuzz(func(t *testing.T, record []byte) { c.compare(t, record) })
}

func TestMessageIndexes(t *testing.T) {
	s, err := protobuf.Parse(`syntax = "proto3"; message A {} message B { message C {} message D {} }`, nil)
	if err != nil {
		t.Fatal(err)
	}
	for indexes, want := range map[string]string{
		"\x00": "A", "\x02\x00": "A", "\x02\x02": "B", "\x04\x02\x02": "B.D", "\x01\x01": "B", "\x02\x01\x00": "B.C",
	} {
		if m, rest, err := s.Message([]byte(indexes + "x")); err != nil || m.Root().Name != want || string(rest) != "x" {
			t.Errorf("%x: got %v, %q, %v, want %s", indexes, m, rest, err, want)
		}
	}
}

// Apicurio's serializers write the name of the message, and may add its indexes.
func TestMessageNames(t *testing.T) {
	s, err := protobuf.Parse(`syntax = "proto3"; package p; message A { message B {} message Twice {} } message B { message C {} message Twice {} }`, nil)
	if err != nil {
		t.Fatal(err)
	}
	for chosen, want := range map[string]string{
		"\x03\x0a\x01B": "p.B", "\x03\x0a\x01B\x02\x02": "p.B", "\x03\x0a\x01A\x00": "p.A", "\x03\x0a\x01C": "p.B.C",
		"\x03\x0a\x01Z": `the message "Z", but the schema has 0`, "\x07\x0a\x05Twice": "the schema has 2", "\x7f": "neither message indexes nor",
	} {
		m, rest, err := s.Message([]byte(chosen + "x"))
		if err != nil && !strings.Contains(err.Error(), want) || err == nil && (m.Root().Name != want || string(rest) != "x") {
			t.Errorf("%x: got %v, %q, %v, want %s", chosen, m, rest, err, want)
		}
	}
}
