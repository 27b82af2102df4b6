package avro

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/internal/tools/testsize"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
	twmb "github.com/twmb/avro"
)

const gatewaySchema = `{"type":"record","name":"gateway","fields":[
	{"name":"site","type":"string"},
	{"name":"devices","type":["null",{"type":"array","items":["null",{"type":"record","name":"device","fields":[
		{"name":"bursts","type":["null",{"type":"array","items":{"type":"array","items":["null",{"type":"record","name":"reading","fields":[
			{"name":"x","type":"double"},{"name":"note","type":["null","string"]}]}]}}]},
		{"name":"id","type":"string"},
		{"name":"at","type":"long"}]}]}]},
	{"name":"seq","type":"long"}]}`

var gatewayColumns = []stream.Column{
	{Path: "x", Slot: 0}, {Path: "$record.seq", Slot: 1}, {Path: "$record.devices.bursts.x", Slot: 2},
	{Path: "note", Form: stream.Text, Slot: 0}, {Path: "$record.site", Form: stream.Text, Slot: 1},
	{Path: "$record.devices.id", Form: stream.Text, Slot: 2}, {Path: "$record.devices.at", Form: stream.Time, Unit: "s"},
}

// gateway returns a random record, and its rows as rowsIn writes them.
func gateway(r *rand.Rand) (record map[string]any, rows []string) {
	list := func(nullable bool, item func() any) any {
		if nullable && r.IntN(8) == 0 {
			rows = append(rows, "null")
			return nil
		}
		items := []any{}
		for range r.IntN(4) {
			items = append(items, item())
		}
		return items
	}
	orNull := func(item func() any) func() any {
		return func() any {
			if r.IntN(10) > 0 {
				return item()
			}
			rows = append(rows, "null")
			return nil
		}
	}
	word := func() string { return []string{"a", `"]},`, "[{", "\\", "é\n"}[r.IntN(5)] }
	site, seq := word(), r.Int64N(100)
	devices := list(true, orNull(func() any {
		id, at := word(), 1_700_000_000+r.Int64N(100)
		reading := orNull(func() any {
			x, note := r.NormFloat64(), word()
			rows = append(rows, fmt.Sprint(x, seq, x, note, site, id, at*1e9))
			return map[string]any{"x": x, "note": note}
		})
		return map[string]any{"id": id, "at": at, "bursts": list(true, func() any { return list(false, reading) })}
	}))
	return map[string]any{"site": site, "seq": seq, "devices": devices}, rows
}

// rowsIn reads a body as the worker does.
func rowsIn(t *testing.T, d format.Splitter, body []byte) (rows []string) {
	t.Helper()
	n, err := d.Split(body)
	b := newBatch(gatewayColumns, max(n, 1))
	if errors.Is(err, format.ErrSingle) {
		if _, err = d.DecodeRun([][]byte{body}, 0, b); errors.Is(err, format.ErrNothing) {
			return []string{"null"}
		}
	}
	if err != nil {
		t.Fatalf("%q: %v", body, err)
	}
	errs := make([]error, n)
	for i := range n {
		errs[i] = d.DecodeRow(i, i, b)
	}
	for i, err := range errs { // later rows must not have changed earlier ones
		switch {
		case errors.Is(err, format.ErrNothing):
			rows = append(rows, "null")
		case err != nil:
			t.Fatalf("%q, row %d: %v", body, i, err)
		default:
			rows = append(rows, fmt.Sprint(b.Numbers[0][i], int64(b.Numbers[1][i]), b.Numbers[2][i], string(b.Texts[0][i]), string(b.Texts[1][i]), string(b.Texts[2][i]), b.Times[i]))
		}
	}
	return rows
}

// The same records in Avro and in JSON have the same rows, and so have the dead letters of some of these.
func TestRowsOfNestedArrays(t *testing.T) {
	const within = "devices.bursts"
	inner, err := mustParse(t, gatewaySchema).Within(within)
	if err != nil {
		t.Fatal(err)
	}
	asAvro, err := inner.Compile(gatewayColumns)
	if err != nil {
		t.Fatal(err)
	}
	asJSON, _ := newJSON(within, gatewayColumns, nil)
	r, writer := rand.New(rand.NewPCG(31, 32)), twmb.MustParse(gatewaySchema)
	for range testsize.Rounds(100, 20_000) {
		record, want := gateway(r)
		body, err := writer.Encode(record)
		if err != nil {
			t.Fatal(err)
		}
		text, _ := json.MarshalIndent(record, "", " "[:r.IntN(2)])
		var some []int
		var part []string
		for i, row := range want {
			if row != "null" && r.IntN(2) == 0 {
				some, part = append(some, i), append(part, row)
			}
		}
		for d, body := range map[format.Splitter][]byte{asAvro.(format.Splitter): body, asJSON: text} {
			if got := rowsIn(t, d, body); !slices.Equal(got, want) {
				t.Fatalf("%q has the rows %q, want %q", body, got, want)
			}
			if len(some) > 0 && !slices.Equal(rowsIn(t, d, d.Only(body, some)), part) {
				t.Fatalf("rows %v of %q are %q", some, body, d.Only(body, some))
			}
			splitDamaged(r, d, body)
		}
	}
}

// splitDamaged must not panic.
func splitDamaged(r *rand.Rand, d format.Splitter, body []byte) {
	body = slices.Clone(body)
	body[r.IntN(len(body))] = `[]{}",\ 0`[r.IntN(9)]
	n, _ := d.Split(body)
	for i := range n {
		if d.DecodeRow(i, 0, newBatch(gatewayColumns, 1)) == nil {
			d.Only(body, []int{i})
		}
	}
}

func TestWithinAndBareValues(t *testing.T) {
	array := func(item string) string { return `{"type":"array","items":` + item + `}` }
	const reading = `{"type":"record","name":"r","fields":[{"name":"y","type":"int"}]}`
	deep := `"int"`
	for range format.MaxArrays + 1 {
		deep = array(deep)
	}
	for _, c := range []struct{ schema, within, path, body, want string }{
		{`"int"`, "", "value", "\x06", "[3]"},
		{`["null","int"]`, "", "value", "\x00", "[NaN]"},
		{`"string"`, "", "y", "\x00", "not a record; to read a bare value, refer to it in the spec as the field \"value\""},
		{array(reading), "", "y", "\x04\x02\x04\x00", "[1 2]"},
		{inRecord(array(`"int"`)), "x", "value", "\x02\x02\x01\x02\x04\x00", "[1 2]"}, // the second block has a size
		{inRecord(array(`"int"`)), "x", "$record.x[1]", "\x04\x02\x04\x00", "[2 2]"},
		{inRecord(array(reading)), "x[1]", "y", "\x04\x02\x04\x00", "[2]"},
		{inRecord(`{"type":"map","values":` + array(reading) + `}`), "x.k", "y", "\x04\x02k\x02\x02\x00\x02k\x02\x08\x00\x00", "[4]"},
		{inRecord(array(`{"type":"record","name":"e","fields":[{"name":"n","type":"int"},{"name":"in","type":` + reading + `}]}`)), "x.in", "$record.x.n", "\x02\x0a\x02\x00", "[5]"},
		{inRecord(array(reading)), "x", "y", "\x04\x02", "ends too early"},
		{inRecord(array(`"int"`)), "x", "value", "\xa2\x9c\x01" + strings.Repeat("\x00", format.MaxRows+2), "the record has more than 10000 objects"},
		{inRecord(deep), "x", "value", "", "more than 8 arrays"},
		{inRecord(`"int"`), "x", "value", "", "field x is of type int, not a record or an array"},
		{inRecord(array(reading)), "rows", "y", "", "the fields that hold records are x"},
	} {
		if got := numbersWithin(mustParse(t, c.schema), c.within, c.path, []byte(c.body)); !strings.Contains(got, c.want) {
			t.Errorf("%s within %q of %.80s: got %s, want %s", c.path, c.within, c.schema, got, c.want)
		}
	}
}

// numbersWithin returns the numbers at a path in the rows of a body, or the error.
func numbersWithin(s *format.Schema, within, path string, body []byte) string {
	columns := []stream.Column{{Path: path}}
	s, err := s.Within(within)
	if err != nil {
		return err.Error()
	}
	d, err := s.Compile(columns)
	if err != nil {
		return err.Error()
	}
	b := newBatch(columns, 2)
	n, err := d.DecodeRun([][]byte{body}, 0, b)
	if by, ok := d.(format.Splitter); ok {
		n, err = by.Split(body)
		for i := 0; i < n && err == nil; i++ {
			err = by.DecodeRow(i, i, b)
		}
	}
	return cmp.Or(errorText(err), fmt.Sprint(b.Numbers[0][:n]))
}
