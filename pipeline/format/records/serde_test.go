package records

import (
	"encoding/binary"
	"fmt"
	"io"
	"log/slog"
	"math"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/aggrun/aggrun/internal/tools/testsize"
	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/aggrun/aggrun/pipeline/format/avro"
	"github.com/aggrun/aggrun/pipeline/format/registry"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/twmb/franz-go/pkg/kgo"
)

const chunksSpec = `
pipelines:
  p:
    source: {topics: [t], fields: ["*"]%s}
    window: 1s
    group_by: [$key]
    operations: [sum]
`

// writers holds the fields of the schemas, by schema id, with which decoding into
// chunks is tested. The last one cannot be used.
var writers = []string{
	`{"name":"at","type":"long"},{"name":"x","type":"double"}`,
	`{"name":"at","type":"long"},{"name":"x","type":"double"},{"name":"y","type":["null","float"]}`,
	`{"name":"y","type":"int"},{"name":"at","type":"long"}`,
	``,
}

func appendDouble(dst []byte, v float64) []byte {
	return binary.LittleEndian.AppendUint64(dst, math.Float64bits(v))
}

// newKnowing returns a serde that knows the writers' schemas.
func newKnowing(t testing.TB, source string) *Serde {
	t.Helper()
	plan := testkit.Parsed(t, fmt.Sprintf(chunksSpec, source))
	s := New(plan, []*registry.Client{nil}, nil, slog.New(slog.NewTextHandler(io.Discard, nil)))
	top := s.of("t")
	for _, text := range writers[:3] {
		if err := s.grow(top, parsed(t, text)); err != nil {
			t.Fatal(err)
		}
	}
	for id, text := range writers[:3] {
		d := &decoder{}
		if d.codec, d.reason = s.project(top, parsed(t, text), writerSchema{id: registry.ID{Number: int32(id)}}); d.reason != "" {
			t.Fatal(d.reason)
		}
		top.decoders[0][writerSchema{topic: top.name, id: registry.ID{Number: int32(id)}}] = d
	}
	top.decoders[0][writerSchema{topic: top.name, id: registry.ID{Number: 3}}] = &decoder{reason: "no use", unknown: time.Now()}
	return s
}

func parsed(t testing.TB, fields string) *format.Schema {
	t.Helper()
	schema, err := avro.ParseSchema(`{"type":"record","name":"r","fields":[` + fields + `]}`)
	if err != nil {
		t.Fatal(err)
	}
	return schema
}

// row is what a record becomes. bad says why it becomes none.
type row struct {
	offset, time int64
	schema       int32
	x, y         uint64 // bits; all NaNs are the same
	key, bad     string
	unknown      bool
}

func bits(v float64) uint64 {
	if v != v {
		return 1
	}
	return math.Float64bits(v)
}

// random makes a record and the row that it should become.
func random(rng *rand.Rand, offset int64, timed bool) (*kgo.Record, row) {
	at := int64(1_700_000_000_000) + rng.Int64N(1000)
	r := &kgo.Record{Topic: "t", Offset: offset, Timestamp: time.UnixMilli(at)}
	if rng.IntN(3) > 0 {
		r.Key = fmt.Appendf(nil, "k%d", rng.IntN(5))
	}
	want := row{offset: offset, time: at * 1e6, schema: int32(rng.IntN(3)), x: 1, y: 1}
	if rng.IntN(50) == 0 {
		want.schema = 3
	}
	if offset%1000 < 500 { // long runs of one schema
		want.schema = 0
	}
	if r.Key != nil {
		want.key = string(stream.AppendKeyText(nil, string(r.Key)))
	}
	x, y := rng.Float64(), float64(float32(rng.Float64()))
	body := format.AppendHeader(nil, want.schema)
	if timed {
		at -= rng.Int64N(5000)
		want.time = at * 1e6
	}
	if timed && rng.IntN(40) == 0 { // far ahead of its timestamp
		at += 3600_000
		want.time = at * 1e6
	}
	switch want.schema {
	case 0:
		body = appendDouble(binary.AppendVarint(body, at), x)
		want.x = bits(x)
	case 1:
		body = appendDouble(binary.AppendVarint(body, at), x)
		want.x = bits(x)
		if rng.IntN(2) == 0 {
			body = append(body, 0)
		} else {
			body = binary.LittleEndian.AppendUint32(append(body, 2), math.Float32bits(float32(y)))
			want.y = bits(y)
		}
	case 2:
		n := rng.Int64N(1000)
		body = binary.AppendVarint(binary.AppendVarint(body, n), at)
		want.y = bits(float64(n))
	default:
		want.bad, want.unknown = "no use", true
	}
	r.Value = body
	switch {
	case rng.IntN(60) == 0:
		r.Value = body[:3]
		want.bad, want.unknown = "the value has 3 bytes, so it is shorter than the 5-byte header with the schema id", false
	case !timed && rng.IntN(60) == 0:
		r.Timestamp = time.UnixMilli(-1)
		want.bad, want.unknown = "the record has no timestamp", false
	case want.bad == "" && rng.IntN(60) == 0:
		r.Value = append(body, 0)
		want.bad = fmt.Sprintf("the value does not match its schema: at byte %d of %d: there are extra bytes after the end of the record", len(body)-5, len(body)-4)
	}
	return r, want
}

// Records become the same rows, however a poll is cut into chunks and whatever lies
// between the records.
func TestChunks(t *testing.T) {
	for _, timed := range []bool{false, true} {
		source := ""
		if timed {
			source = ", time: {field: at, unit: ms}"
		}
		s := newKnowing(t, source)
		seen := map[string]int{}
		for seed := range uint64(testsize.Rounds(20, 60)) {
			rng := rand.New(rand.NewPCG(seed, 1))
			var records []*kgo.Record
			var want []row
			for i := range rng.IntN(2000) + 1 {
				r, w := random(rng, int64(2*i), timed)
				records, want = append(records, r), append(want, w)
				seen[w.bad]++
			}
			got := readChunks(t, s, rng, records)
			for i, w := range want {
				if w.bad != "" {
					want[i] = row{offset: w.offset, bad: w.bad, unknown: w.unknown}
				}
			}
			if !reflect.DeepEqual(got, want) {
				for i := range want {
					if i >= len(got) || got[i] != want[i] {
						t.Fatalf("seed %d, timed %v, record %d: got %+v\nwant %+v", seed, timed, i, got[min(i, len(got)-1)], want[i])
					}
				}
				t.Fatalf("seed %d: %d rows, want %d", seed, len(got), len(want))
			}
		}
		if len(seen) < 5 {
			t.Errorf("of the ways to be bad only %v occurred", seen)
		}
	}
}

// readChunks decodes records in runs of random lengths, several of them in a chunk.
func readChunks(t *testing.T, s *Serde, rng *rand.Rand, records []*kgo.Record) (all []row) {
	t.Helper()
	p := &Buffer{}
	for len(records) > 0 {
		p.Reset()
		p.Reserve(1 + rng.IntN(700))
		for p.Room() > 0 && len(records) > 0 {
			n := min(1+rng.IntN(300), p.Room(), len(records))
			if err := s.Decode(t.Context(), stream.Partition{Topic: "t"}, records[:n], p); err != nil {
				t.Fatal(err)
			}
			records = records[n:]
			if rng.IntN(5) == 0 {
				break
			}
		}
		for i := range p.Batches {
			all = append(all, rowsOf(t, s, &p.Batches[i])...)
		}
	}
	return all
}

func rowsOf(t *testing.T, s *Serde, b *stream.Batch) (all []row) {
	t.Helper()
	slots, key := map[string]int{}, 0
	for _, f := range b.Fields {
		slots[f.Path] = f.Slot
	}
	for _, c := range s.of("t").layouts[0].Columns {
		if c.Path == keyPath {
			key = c.Slot
		}
	}
	for i := range b.Offsets {
		r := b.Record(i).(*kgo.Record)
		if want := string(stream.AppendKeyText(nil, r.Key)); r.Offset != b.Offsets[i] || r.Key != nil && want != string(b.Texts[key][i]) {
			t.Fatalf("row %d is of offset %d and key %q, its record of %d and %q", i, b.Offsets[i], b.Texts[key][i], r.Offset, want)
		}
		all = append(all, row{
			offset: b.Offsets[i], time: b.Times[i], schema: b.Schemas[i],
			x: bits(b.Numbers[slots["x"]][i]), y: bits(b.Numbers[slots["y"]][i]), key: string(b.Texts[key][i]),
		})
	}
	for _, bad := range b.Bad {
		if r := bad.Record.(*kgo.Record); r.Offset != bad.Offset {
			t.Fatalf("the bad record of offset %d is that of %d", bad.Offset, r.Offset)
		}
		all = append(all, row{offset: bad.Offset, bad: bad.Reason, unknown: bad.Unknown})
	}
	slices.SortFunc(all, func(a, b row) int { return int(a.offset - b.offset) })
	return all
}

// BenchmarkDecodeChunks decodes what a poll brings: 4,096 records of 10 doubles.
func BenchmarkDecodeChunks(b *testing.B) {
	fields := ""
	for i := range 10 {
		fields += fmt.Sprintf(`,{"name":"value%d","type":"double"}`, i)
	}
	body := avro.AppendDoubles(nil, 1, make([]float64, 10)...)
	plan := testkit.Parsed(b, `
pipelines:
  p:
    source: mount
    window: 1s
    operations: [sum]
`)
	s := New(plan, []*registry.Client{nil}, nil, slog.New(slog.NewTextHandler(io.Discard, nil)))
	top, schema := s.of("mount"), parsed(b, fields[1:])
	if err := s.grow(top, schema); err != nil {
		b.Fatal(err)
	}
	d := &decoder{}
	if d.codec, d.reason = s.project(top, schema, writerSchema{id: registry.ID{Number: 1}}); d.reason != "" {
		b.Fatal(d.reason)
	}
	top.decoders[0][writerSchema{topic: top.name, id: registry.ID{Number: 1}}] = d
	records := make([]*kgo.Record, chunkRows)
	for i := range records {
		records[i] = &kgo.Record{Topic: "mount", Offset: int64(i), Timestamp: time.UnixMilli(int64(i)), Value: slices.Clone(body)}
	}
	p := &Buffer{}
	b.ReportAllocs()
	for b.Loop() {
		p.Reset()
		p.Reserve(len(records))
		if err := s.Decode(b.Context(), stream.Partition{Topic: "mount"}, records, p); err != nil {
			b.Fatal(err)
		}
	}
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*chunkRows), "ns/record")
}
