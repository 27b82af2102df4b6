//go:build sqlite

package sqlcheck

import (
	"encoding/json"
	"fmt"
	"math"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/avro"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/aggrun/aggrun/spec"
)

// This file has the records: as JSON, as Avro, and as rows of SQL.

// field is a field of the records, and the values that it takes, as JSON.
type field struct {
	name, avro string
	values     []string
}

// The numbers are exact in binary, so that sums do not depend on their order. The strings hold no
// numbers, and SQLite knows the capitals of ASCII only.
var (
	doubles  = []string{"0", "1", "-1", "2", "2.5", "-0.5", "3", "7", "100", "0.25"}
	floats   = []string{"20.1", "20.2", "0.1", "2.5", "-0.3", "0", "1"}
	smalls   = []string{"0", "1", "2", "3", "7", "-4"}
	longs    = []string{"9007199254740992", "9007199254740993", "1661382530015060001", "1661382530015060101", "-9007199254740993", "7"}
	words    = []string{`"api"`, `"API"`, `"db"`, `""`, `" a b "`, `"a-b-c"`, `"日本-a"`, `"GET /a"`}
	booleans = []string{"true", "false"}
	moments  = []string{`"2026-12-24 18:15:00"`, `"2026-12-24T18:25:00Z"`, `"2026-12-24T19:15:00+01:00"`}
	anything = []string{"12", "2.50", "9", "1", "0", `"12"`, `"0012"`, `"2.50"`, `"9"`, `"1"`, `"api"`, `"db"`, `"true"`, "true", "false"}
)

// fields are of one type each, except the last two. In Avro, these are strings.
var fields = []field{
	{"a", "double", doubles}, {"b", "double", doubles}, {"f", "float", floats}, {"k", "long", smalls},
	{"i", "long", longs}, {"j", "long", longs}, {"s", "string", words}, {"t", "string", words},
	{"p", "boolean", booleans}, {"q", "boolean", booleans}, {"up", "boolean", booleans},
	{"began", "string", moments}, {"ended", "string", moments}, {"at", "string", append([]string{`"soon"`}, moments...)},
	{"m", "string", anything}, {"w", "string", anything},
}

// older reports whether the older of two Avro schemas has a field.
func (f field) older() bool { return !strings.Contains("b j t q w", f.name) }

// row is a record. Its values are JSON, by field; those that are absent are "".
type row struct {
	id     int
	older  bool
	values map[string]string
}

// table is the records of one window.
type table struct {
	number  int
	format  spec.Format
	rows    []row
	records []*kgo.Record
}

// begin is the start of the window. Each row is a second after the one before.
var begin = time.Date(2024, 1, 1, 0, 0, 0, 0, time.UTC)

func drawTables(t *testing.T) (all []*table) {
	t.Helper()
	rng := rand.New(rand.NewPCG(1, 2))
	for n := range 256 {
		x := &table{number: n, format: pick(rng, spec.FormatJSON, spec.FormatAvro)}
		for id := range 1 + rng.IntN(16) {
			r := drawRow(rng, id, x.format)
			value := []byte(r.json())
			if x.format == spec.FormatAvro {
				value = r.avro(t)
			}
			x.rows = append(x.rows, r)
			x.records = append(x.records, &kgo.Record{Topic: source.Topic, Offset: int64(id), Timestamp: begin.Add(time.Duration(id) * time.Second), Value: value})
		}
		all = append(all, x)
	}
	return all
}

func drawRow(rng *rand.Rand, id int, format spec.Format) row {
	isAvro := format == spec.FormatAvro
	r := row{id: id, older: isAvro && rng.IntN(6) == 0, values: map[string]string{}}
	for _, f := range fields {
		v := pick(rng, f.values...)
		switch n := rng.IntN(20); {
		case r.older && !f.older(), n < 2 && !isAvro:
			continue
		case n < 4:
			v = "null"
		case n == 4 && (f.avro == "double" || f.avro == "float"):
			v = "NaN"
		case n == 5 && f.avro == "double" && isAvro:
			v = pick(rng, "9e999", "-9e999")
		case isAvro && f.avro == "string" && v[0] != '"':
			v = strconv.Quote(v)
		}
		r.values[f.name] = v
	}
	return r
}

func (r row) json() string {
	text := fmt.Sprintf(`{"id":%d`, r.id)
	for _, f := range fields {
		if v := r.values[f.name]; v != "" {
			text += fmt.Sprintf(",%q:%s", f.name, v)
		}
	}
	return text + "}"
}

// schemaOf returns the Avro schema with an id: 1 is the older one, 2 has all fields.
func schemaOf(id int32) string {
	text := `{"type":"record","name":"r","fields":[{"name":"id","type":"long"}`
	for _, f := range fields {
		if id == 2 || f.older() {
			text += fmt.Sprintf(`,{"name":%q,"type":["null",%q],"default":null}`, f.name, f.avro)
		}
	}
	return text + "]}"
}

var schemas = []*avro.Schema{avro.MustParse(schemaOf(1)), avro.MustParse(schemaOf(2))}

func (r row) avro(t *testing.T) []byte {
	t.Helper()
	id, record := int32(2), map[string]any{"id": int64(r.id)}
	if r.older {
		id = 1
	}
	for _, f := range fields {
		if v := r.values[f.name]; v != "" {
			record[f.name] = f.native(v)
		}
	}
	value, err := schemas[id-1].AppendEncode(format.AppendHeader(nil, id), record)
	if err != nil {
		t.Fatal(err)
	}
	return value
}

// native returns a value as Avro's encoder takes it.
func (f field) native(v string) (value any) {
	number, _ := strconv.ParseFloat(v, 64)
	switch {
	case v == "null":
	case f.avro == "double":
		value = number
	case f.avro == "float":
		value = float32(number)
	case f.avro == "long":
		value, _ = strconv.ParseInt(v, 10, 64)
	default:
		_ = json.Unmarshal([]byte(v), &value) // a string or a boolean
	}
	return value
}

// setupSQL returns the statements that fill the table r. Its columns have no types, so that they
// convert nothing. A mixed field has three: its own value, and that as a number and as a string.
func setupSQL(tables []*table) []string {
	columns := "batch, id"
	for _, f := range fields {
		columns += ", " + f.name
	}
	all := []string{"CREATE TABLE r (" + columns + ", m_number, m_string, w_number, w_string, PRIMARY KEY (batch, id)) WITHOUT ROWID"}
	for _, x := range tables {
		for _, r := range x.rows {
			values := []string{strconv.Itoa(x.number), strconv.Itoa(r.id)}
			for _, f := range fields {
				v := literal(r.values[f.name])
				if f.avro == "float" && x.format == spec.FormatAvro {
					v = "to_float(" + v + ")"
				}
				values = append(values, v)
			}
			m, w := r.values["m"], r.values["w"]
			values = append(values, asNumber(m), asString(m), asNumber(w), asString(w))
			all = append(all, "INSERT INTO r VALUES ("+strings.Join(values, ", ")+")")
		}
	}
	return all
}

// literal returns JSON as SQL, where true and false are 1 and 0.
func literal(v string) string {
	if v == "" || v == "NaN" {
		return "NULL"
	}
	return strings.ReplaceAll(v, `"`, "'")
}

// asNumber returns NULL for a string that holds no number.
func asNumber(v string) string {
	if !strings.HasPrefix(v, `"`) {
		return literal(v)
	}
	if n, err := strconv.ParseFloat(strings.Trim(v, `"`), 64); err == nil && !math.IsNaN(n) {
		return fmt.Sprint(n)
	}
	return "NULL"
}

func asString(v string) string {
	if v == "" || v == "null" {
		return "NULL"
	}
	return "'" + strings.Trim(v, `"`) + "'"
}

func pick[T any](rng *rand.Rand, of ...T) T { return of[rng.IntN(len(of))] }
