package avro

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/functions"
	"github.com/aggrun/aggrun/internal/tools/testsize"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/aggrun/aggrun/spec"
)

// TestEncode reads encoded results back with this package and two other libraries.
func TestEncode(t *testing.T) {
	g := rand.New(rand.NewPCG(1, 2))
	for i := range testsize.Rounds(100, 500) {
		nulls := []spec.Nulls{spec.NullsUnion, spec.NullsNaN}[i%2]
		out := randomOutput(g)
		s := mustSink(t, nulls, out)
		r, want := randomResult(g, out)
		value := NewEncoder(77, out, nulls).Append([]byte("before"), r)
		id, body, err := format.Header(value[len("before"):])
		if id != 77 || err != nil {
			t.Fatalf("header: %d, %v", id, err)
		}
		p := newProbe(t, s, plainJSON(s.Text()))
		p.compare(t, "the result", body, want)
		p.compareOthers(t, s.Text(), body)
		if t.Failed() {
			t.Fatalf("%s\n%+v", s.Text(), r)
		}
	}
}

func randomOutput(g *rand.Rand) stream.Output {
	out := stream.Output{Operations: functions.All()[:g.IntN(4)]}
	for i := range g.IntN(4) {
		var found []stream.KeyType
		for _, letter := range g.Perm(4)[:g.IntN(5)] {
			found = append(found, types("idbt")[letter])
		}
		out.Group = append(out.Group, stream.GroupField{Name: fmt.Sprintf("g%d", i), Types: found})
	}
	for s := range g.IntN(3) {
		var fields []stream.Field
		for i := range g.IntN(4) {
			fields = append(fields, stream.Field{Name: fmt.Sprintf("v%d_%d", s, i)})
		}
		out.Sources = append(out.Sources, fields)
	}
	for i := range g.IntN(3) {
		out.Aggregates = append(out.Aggregates, stream.Aggregate{Name: fmt.Sprintf("x%d", i), Text: "sum(a)"})
	}
	return out
}

// randomResult returns a result, which may lack some columns, and the record
// expected from it. The record omits fields without a value.
func randomResult(g *rand.Rand, out stream.Output) (*stream.Result, map[string]any) {
	start := g.Int64N(2e18)
	r := &stream.Result{Start: start, End: start + g.Int64N(1e12), Count: g.Int64()}
	want := map[string]any{"time": format.Midpoint(r.Start, r.End), "window_size": format.Seconds(r.End - r.Start), "count": r.Count}
	names := columnNames(out)[3:]
	for i, field := range out.Group {
		value, v := randomGroupValue(g, field)
		r.Group = append(r.Group, value)
		want[names[i]] = v
	}
	names = names[len(out.Group):]
	random := func(columns int) (values []float64) {
		for i := range g.IntN(columns + 1) {
			values = append(values, []float64{g.NormFloat64(), math.NaN(), math.Inf(-1), 0}[g.IntN(4)])
			want[names[i]] = values[i]
		}
		names = names[columns:]
		return values
	}
	for _, fields := range out.Sources {
		r.Fields = append(r.Fields, random(len(fields)*len(out.Operations)))
	}
	r.Aggregates = random(len(out.Aggregates))
	for len(r.Fields) > 0 && r.Fields[len(r.Fields)-1] == nil {
		r.Fields = r.Fields[:len(r.Fields)-1]
	}
	return r, want
}

// randomGroupValue returns a group value of one of the field's types, and the value
// expected when it is read.
func randomGroupValue(g *rand.Rand, field stream.GroupField) (stream.GroupValue, any) {
	if g.IntN(4) == 0 {
		return nil, nil
	}
	letter := byte('t')
	if len(field.Types) > 0 {
		letter = byte(field.Types[g.IntN(len(field.Types))])
	}
	switch letter {
	case 'i':
		v := int64(g.Uint64()) >> g.IntN(64)
		return stream.AppendKeyInteger(nil, v), v
	case 'd':
		v := []float64{g.NormFloat64(), math.Inf(1), float64(g.IntN(10))}[g.IntN(3)]
		if v == math.Trunc(v) && !math.IsInf(v, 0) && slices.Contains(field.Types, stream.KeyInteger) {
			return stream.AppendKeyNumber(nil, v), int64(v)
		}
		return stream.AppendKeyNumber(nil, v), v
	case 'b':
		v := g.IntN(2) == 0
		return stream.AppendKeyBoolean(nil, v), v
	}
	text := strings.Repeat("é", g.IntN(100))
	return stream.AppendKeyText(nil, text), text
}

// TestEncodeUnfit checks that a result that does not fit the schema causes a panic.
func TestEncodeUnfit(t *testing.T) {
	out := stream.Output{
		Group: []stream.GroupField{{Name: "g", Types: types("it")}}, Sources: [][]stream.Field{{{Name: "v"}}},
		Operations: lookup(t, "mean"),
	}
	group := []stream.GroupValue{nil}
	for want, r := range map[string]*stream.Result{
		"format: a result of 2 values for a schema of 1":        {Group: group, Fields: [][]float64{{1, 2}}},
		"format: a result of 2 sources for a schema of 1":       {Group: group, Fields: [][]float64{{1}, nil}},
		"format: a result of 1 values for a schema of 0":        {Group: group, Aggregates: []float64{1}},
		"format: a result of 0 group values for a schema of 1":  {},
		"format: a group value of type b for a schema of [i t]": {Group: []stream.GroupValue{stream.AppendKeyBoolean(nil, true)}},
		"format: a group value of type d for a schema of [i t]": {Group: []stream.GroupValue{stream.AppendKeyNumber(nil, 1.5)}},
	} {
		func() {
			defer func() {
				if got := recover(); got != want {
					t.Errorf("panic is %v, want %s", got, want)
				}
			}()
			NewEncoder(1, out, spec.NullsUnion).Append(nil, r)
		}()
	}
}

func TestEncodeOneNaN(t *testing.T) {
	out := stream.Output{Sources: [][]stream.Field{{{Name: "v"}}}, Operations: lookup(t, "mean")}
	e := NewEncoder(1, out, spec.NullsNaN)
	odd := &stream.Result{Fields: [][]float64{{math.Float64frombits(0xfff8_0000_0000_1234)}}}
	none := &stream.Result{}
	if a, b := e.Append(nil, odd), e.Append(nil, none); string(a) != string(b) {
		t.Errorf("%x and %x", a, b)
	}
}

func TestExample(t *testing.T) {
	s, err := ExampleSchema("example-000", 2)
	if err != nil {
		t.Fatal(err)
	}
	value := AppendDoubles(nil, 5, 1.5, 2.5, 3.5)
	id, body, err := format.Header(value)
	if err != nil || id != 5 {
		t.Fatal(id, err)
	}
	got, err := decodeAll(s, body)
	if want := "map[time:1.5 value0:2.5 value1:3.5]"; err != nil || fmt.Sprint(got) != want {
		t.Errorf("decoded %v, %v, want %s", got, err, want)
	}
	const text = `{"type":"record","name":"example_000","doc":"made up by aggrun produce","fields":[` +
		`{"name":"time","type":"double","doc":"when the record was made, seconds since the epoch","units":"s"},` +
		`{"name":"value0","type":"double","doc":"example signal 0","units":"m"},` +
		`{"name":"value1","type":"double","doc":"example signal 1","units":"m"}]}`
	if s.Text() != text {
		t.Errorf("schema is %s", s.Text())
	}
}

func BenchmarkEncode(b *testing.B) {
	out := stream.Output{Sources: [][]stream.Field{make([]stream.Field, 10)}, Operations: functions.All()[:5]}
	out.Aggregates = make([]stream.Aggregate, 5)
	grouped := out
	grouped.Group = []stream.GroupField{{Types: types("i")}, {Types: types("t")}}
	for name, out := range map[string]stream.Output{"plain": out, "grouped": grouped} {
		b.Run(name, func(b *testing.B) {
			r := &stream.Result{Start: 1e18, End: 1e18 + 1e9, Count: 100, Fields: [][]float64{make([]float64, 50)}, Aggregates: make([]float64, 5)}
			if out.Group != nil {
				r.Group = []stream.GroupValue{stream.AppendKeyInteger(nil, 7), stream.AppendKeyText(nil, "dome")}
			}
			e := NewEncoder(1, out, spec.NullsUnion)
			var dst []byte
			b.ReportAllocs()
			for b.Loop() {
				dst = e.Append(dst[:0], r)
			}
		})
	}
}

// TestEncodeFilling checks that fields which a result lacks are written with the
// values of empty operations.
func TestEncodeFilling(t *testing.T) {
	g := rand.New(rand.NewPCG(3, 4))
	for i := range 200 {
		out := randomOutput(g)
		empty := []float64{0, math.NaN(), 3}[:len(out.Operations)]
		e := NewEncoder(1, out, []spec.Nulls{spec.NullsUnion, spec.NullsNaN}[i%2])
		short, _ := randomResult(g, out)
		full := *short
		full.Fields = make([][]float64, len(out.Sources))
		for s, fields := range out.Sources {
			if s < len(short.Fields) {
				n := len(short.Fields[s])
				if n > 0 {
					n -= n % len(out.Operations) // whole fields
				}
				short.Fields[s] = short.Fields[s][:n]
				full.Fields[s] = slices.Clone(short.Fields[s])
			}
			for len(full.Fields[s]) < len(fields)*len(out.Operations) {
				full.Fields[s] = append(full.Fields[s], empty...)
			}
		}
		if got, want := e.Filling(empty).Append(nil, short), e.Append(nil, &full); string(got) != string(want) {
			t.Fatalf("got  %x\nwant %x", got, want)
		}
	}
}
