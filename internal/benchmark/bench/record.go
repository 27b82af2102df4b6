package bench

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"math"
	"math/rand/v2"
	"strings"

	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/aggrun/aggrun/spec"
)

// keyField is the field with the number of the record's key.
const keyField = "salIndex"

// kind is a type of field, with its schema and the encoding of a value that depends
// on the number x.
type kind struct {
	name   string
	schema func(field string) string
	append func(dst []byte, x float64) []byte
}

func plain(name string) func(string) string {
	return func(string) string { return `"` + name + `"` }
}

// kinds returns the types of the fields of mixed records, which take turns.
func kinds() []kind {
	return []kind{
		{"int", plain("int"), func(dst []byte, x float64) []byte { return binary.AppendVarint(dst, int64(x*1e3)) }},
		{"long", plain("long"), func(dst []byte, x float64) []byte { return binary.AppendVarint(dst, int64(x*1e9)) }},
		{"float", plain("float"), func(dst []byte, x float64) []byte {
			return binary.LittleEndian.AppendUint32(dst, math.Float32bits(float32(x)))
		}},
		{"double", plain("double"), appendDouble},
		{"boolean", plain("boolean"), func(dst []byte, x float64) []byte { return append(dst, byte(int64(x*1e3)&1)) }},
		{"string", plain("string"), func(dst []byte, x float64) []byte {
			return append(binary.AppendVarint(dst, 8), states[int64(math.Abs(x)*1e3)%int64(len(states))]...)
		}},
		{"enum", func(field string) string {
			return fmt.Sprintf(`{"type": "enum", "name": "E_%s", "symbols": ["%s"]}`, field, strings.Join(states[:], `", "`))
		}, func(dst []byte, x float64) []byte {
			return binary.AppendVarint(dst, int64(math.Abs(x)*1e3)%int64(len(states)))
		}},
		{"nullable", plainUnion, func(dst []byte, x float64) []byte {
			if int64(x*1e3)%10 == 0 {
				return append(dst, 0)
			}
			return appendDouble(append(dst, 2), x)
		}},
		{"nested", func(field string) string {
			return fmt.Sprintf(`{"type": "record", "name": "R_%s", "fields": [{"name": "x", "type": "double"}, {"name": "n", "type": "int"}]}`, field)
		}, func(dst []byte, x float64) []byte { return append(appendDouble(dst, x), 2) }},
	}
}

func plainUnion(string) string { return `["null", "double"]` }

// states are texts of eight bytes.
var states = [...]string{"DISABLED", "ENABLED_", "FAULTED_", "STANDBY_"}

func appendDouble(dst []byte, x float64) []byte {
	return binary.LittleEndian.AppendUint64(dst, math.Float64bits(x))
}

// field is a field of a record other than time and the key's number.
type field struct {
	name   string
	kind   kind
	offset float64
}

// fields returns value0, value1 and so on or, for mixed types, int0, long1 and so
// on.
func (l Load) fields() []field {
	all := kinds()
	var fields []field
	for i := range l.Fields {
		f := field{name: fmt.Sprintf("value%d", i), kind: kind{"double", plain("double"), appendDouble}, offset: float64(10 * i)}
		if l.Mixed {
			f.kind = all[i%len(all)]
			f.name = fmt.Sprintf("%s%d", f.kind.name, i)
		}
		fields = append(fields, f)
	}
	return fields
}

// schema is the Avro schema of the load's records.
func (l Load) schema() string {
	fields := []string{`{"name": "time", "type": "double"}`}
	if l.Keys > 0 {
		fields = append(fields, `{"name": "`+keyField+`", "type": "int"}`)
	}
	for _, f := range l.fields() {
		name, err := json.Marshal(f.name)
		if err != nil {
			panic(err) // we made the name
		}
		fields = append(fields, fmt.Sprintf(`{"name": %s, "type": %s}`, name, f.kind.schema(f.name)))
	}
	return `{"type": "record", "name": "Bench", "fields": [` + strings.Join(fields, ", ") + `]}`
}

// Writer appends the value of a record with event time ms since the epoch, and with the number of its key.
type Writer func(dst []byte, ms, key int64) []byte

// Encoder writes the values of one topic's records.
type Encoder struct {
	Random *rand.Rand

	schema int32       // id
	format spec.Format // "" is Avro
	keyed  bool
	fields []field
}

func (l Load) writer(schema int32, random *rand.Rand) Writer {
	e := &Encoder{Random: random, schema: schema, format: l.format(), keyed: l.Keys > 0, fields: l.fields()}
	if l.Values != nil {
		return l.Values(e)
	}
	return e.append
}

// append is the Writer of the encoder's format.
func (e *Encoder) append(dst []byte, ms int64, key int64) []byte {
	if write := seriesWriters[e.format]; write != nil {
		return write(e, dst, ms, key)
	}
	if e.format == spec.FormatJSON {
		return e.appendText(dst, ms, key)
	}
	if e.format == spec.FormatProtobuf {
		return e.appendMessage(dst, ms, key)
	}
	return e.AppendAvro(dst, ms, key, e.noise)
}

// AppendAvro appends a record in Avro. The value of a field is computed from its offset, which is 0, 10, 20 and so on.
func (e *Encoder) AppendAvro(dst []byte, ms, key int64, value func(offset float64) float64) []byte {
	dst = appendDouble(format.AppendHeader(dst, e.schema), float64(ms)/1e3)
	if e.keyed {
		dst = binary.AppendVarint(dst, key)
	}
	for i := range e.fields {
		f := &e.fields[i]
		dst = f.kind.append(dst, value(f.offset))
	}
	return dst
}

func (e *Encoder) value(f *field) float64 { return e.noise(f.offset) }

// noise returns the offset plus noise from -1 to 1.
func (e *Encoder) noise(offset float64) float64 { return offset + 2*e.Random.Float64() - 1 }
