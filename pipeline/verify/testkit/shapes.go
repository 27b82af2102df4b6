package testkit

import (
	"fmt"
	"strings"

	"github.com/aggrun/aggrun/spec"
)

// This file has records in each format whose field x has each shape of value that the format can hold.
// Their other fields are ordinary: v is a number, and at a time in seconds.

// Shape is a record with one shape of value.
type Shape struct {
	Name   string
	Format spec.Format // of a source that reads it; avro stands for all formats of a registry
	File   string      // the extension of the file that holds Schema; "": there is none
	Schema string
	Value  string // of x
	Record string // as aggrun test takes it
}

// ShapeTime is the time of all these records, in seconds.
const ShapeTime = 1798189200

// Shapes returns the records of all formats. <T> in the tables stands for ShapeTime.
func Shapes() (all []Shape) {
	add := func(s Shape, typ string, values []string, record string) {
		for _, v := range values {
			s.Value = strings.ReplaceAll(v, "<T>", fmt.Sprint(ShapeTime))
			s.Name, s.Record = fmt.Sprintf("%s%s%s %.60s", s.Format, s.File, typ, s.Value), fmt.Sprintf(record, s.Value, ShapeTime)
			all = append(all, s)
		}
	}
	const object = `{"x":%s,"v":1,"at":%d}`
	add(Shape{Format: spec.FormatJSON}, "", jsonValues, object)
	add(Shape{Format: spec.FormatInflux}, "", influxValues, `m,host=a x=%s,v=1,at=%d %[2]d000000000`)
	add(Shape{Format: spec.FormatInflux}, " tag", []string{"a", "1", "<T>", `a\ b`}, `m,x=%s v=1,at=%d %[2]d000000000`)
	add(Shape{Format: spec.FormatOTLP}, "", otlpValues, otlpRecord)
	for _, f := range []struct {
		file, schema string
		types        [][]string
	}{{".avsc", avroSchema, avroTypes}, {".proto", protoSchema, protoTypes}, {".schema.json", jsonSchema, jsonSchemaTypes}} {
		for _, t := range f.types {
			add(Shape{Format: spec.FormatAvro, File: f.file, Schema: fmt.Sprintf(f.schema, t[0])}, t[0], t[1:], object)
		}
	}
	return all
}

var jsonValues = []string{
	`null`, `true`, `0`, `-1`, `<T>`, `<T>.5`, `9223372036854775807`, `-9223372036854775808`, `123456789012345678901234567890`, `1e308`, `1e999`, `5e-324`,
	`""`, `"a"`, `"<T>"`, `"NaN"`, `"2026-12-25T09:00:00Z"`, `"9999-12-31T23:59:59Z"`, `"\ud800\u0000"`, `"{\"y\":<T>}"`, `"[<T>]"`,
	`[]`, `[null]`, `[<T>]`, `["a",true]`, `["2026-12-25T09:00:00Z"]`, `[[]]`, `[[<T>]]`, `[{}]`, `[{"y":<T>},null,1]`, `[{"y":[<T>]}]`,
	`{}`, `{"y":null}`, `{"y":<T>}`, `{"y":"a","":1}`, `{"y":[<T>]}`, `{"y":{"y":{}}}`,
}

var influxValues = []string{`true`, `0`, `<T>i`, `-9223372036854775808i`, `18446744073709551615u`, `1e308`, `""`, `"a"`, `"<T>"`, `"2026-12-25T09:00:00Z"`, `"{\"y\":1}"`}

// otlpRecord has x, v and at among the attributes of its data point.
const otlpRecord = `{"resourceMetrics":[{"scopeMetrics":[{"metrics":[{"name":"m","gauge":{"dataPoints":[{"attributes":[{"key":"x","value":%s},` +
	`{"key":"v","value":{"intValue":"1"}},{"key":"at","value":{"intValue":"%d"}}],"timeUnixNano":"%[2]d000000000","asDouble":1}]}}]}]}]}`

var otlpValues = []string{
	`{}`, `{"boolValue":true}`, `{"intValue":"<T>"}`, `{"intValue":"-9223372036854775808"}`, `{"doubleValue":1e308}`, `{"doubleValue":"NaN"}`,
	`{"stringValue":""}`, `{"stringValue":"a"}`, `{"bytesValue":"/wA="}`, `{"arrayValue":{}}`, `{"arrayValue":{"values":[{"intValue":"<T>"},{}]}}`,
	`{"arrayValue":{"values":[{"arrayValue":{}}]}}`, `{"kvlistValue":{}}`, `{"kvlistValue":{"values":[{"key":"y","value":{"intValue":"<T>"}}]}}`,
}

// In the tables of types, each row is a type and then values of it.

const (
	avroSchema = `{"type":"record","name":"r","fields":[{"name":"x","type":%s},{"name":"v","type":"double"},{"name":"at","type":"long"}]}`
	avroInner  = `{"type":"record","name":"inner","fields":[{"name":"y","type":"long"}]}`
)

var avroTypes = [][]string{
	{`"null"`, `null`}, {`"boolean"`, `true`}, {`"int"`, `-2147483648`}, {`"long"`, `<T>`, `9223372036854775807`, `-9223372036854775808`},
	{`"float"`, `3e38`}, {`"double"`, `<T>.5`, `1e308`}, {`"string"`, `""`, `"a"`, `"<T>"`, `"2026-12-25T09:00:00Z"`}, {`"bytes"`, `"ab"`},
	{`{"type":"fixed","name":"f","size":2}`, `"ab"`}, {`{"type":"enum","name":"e","symbols":["a"]}`, `"a"`},
	{`{"type":"int","logicalType":"date"}`, `2147483647`}, {`{"type":"int","logicalType":"time-millis"}`, `1`},
	{`{"type":"long","logicalType":"timestamp-millis"}`, `<T>000`, `-9223372036854775808`},
	{`{"type":"bytes","logicalType":"decimal","precision":38,"scale":2}`, `<T>.25`, `-123456789012345678901234567890`},
	{`["null","long"]`, `null`, `<T>`}, {`["null"]`, `null`}, {`["long","string","boolean"]`, `<T>`, `"a"`, `true`},
	{`["null",` + avroInner + `]`, `null`, `{"y":<T>}`}, {`["long",{"type":"array","items":"long"}]`, `<T>`, `[<T>]`},
	{`{"type":"array","items":"long"}`, `[]`, `[<T>]`}, {`{"type":"array","items":"null"}`, `[null]`},
	{`{"type":"array","items":["null","string"]}`, `[null,"a"]`}, {`{"type":"array","items":{"type":"array","items":"long"}}`, `[[],[<T>]]`},
	{`{"type":"array","items":["null",` + avroInner + `]}`, `[{"y":<T>},null]`}, {`{"type":"array","items":{"type":"map","values":"long"}}`, `[{"y":<T>},{}]`},
	{`{"type":"map","values":"long"}`, `{}`, `{"y":<T>}`}, {`{"type":"map","values":"bytes"}`, `{"y":"ab"}`},
	{`{"type":"map","values":{"type":"array","items":"long"}}`, `{"y":[<T>]}`},
	{avroInner, `{"y":<T>}`}, {`{"type":"record","name":"none","fields":[]}`, `{}`}, {`["null","r"]`, `{"x":null,"v":1,"at":<T>}`},
}

const protoSchema = `syntax = "proto3";
import "google/protobuf/timestamp.proto"; import "google/protobuf/duration.proto"; import "google/protobuf/wrappers.proto"; import "google/protobuf/struct.proto";
message R { message Inner { int64 y = 1; } message None {} enum E { a = 0; } double v = 2; int64 at = 3; %s }`

var protoTypes = [][]string{
	{`bool x = 1;`, `true`}, {`sint64 x = 1;`, `0`, `<T>`, `"-9223372036854775808"`}, {`uint64 x = 1;`, `"18446744073709551615"`},
	{`double x = 1;`, `1e308`, `"NaN"`, `"-Infinity"`}, {`optional float x = 1;`, `null`, `1.5`}, {`string x = 1;`, `""`, `"a"`, `"<T>"`},
	{`bytes x = 1;`, `"/wA="`}, {`E x = 1;`, `"a"`, `7`}, {`oneof o { int64 x = 1; string other = 4; }`, `null`, `<T>`},
	{`repeated int64 x = 1;`, `[]`, `[<T>]`}, {`repeated string x = 1;`, `["","a"]`}, {`repeated Inner x = 1;`, `[{},{"y":<T>}]`},
	{`map<string, int64> x = 1;`, `{}`, `{"y":<T>}`}, {`map<int32, Inner> x = 1;`, `{"1":{"y":<T>}}`},
	{`Inner x = 1;`, `null`, `{"y":<T>}`}, {`None x = 1;`, `{}`}, {`R x = 1;`, `{"x":{}}`},
	{`google.protobuf.Timestamp x = 1;`, `null`, `"2026-12-25T09:00:00Z"`, `"9999-12-31T23:59:59Z"`}, {`repeated google.protobuf.Timestamp x = 1;`, `["2026-12-25T09:00:00Z"]`},
	{`google.protobuf.Duration x = 1;`, `"-315576000000s"`}, {`google.protobuf.Int64Value x = 1;`, `null`, `<T>`}, {`google.protobuf.Struct x = 1;`, `{"y":[1]}`},
}

const jsonSchema = `{"type":"object","properties":{"x":%s,"v":{"type":"number"},"at":{"type":"integer"}}}`

// Nothing validates such records, so some values are not of their type.
var jsonSchemaTypes = [][]string{
	{`{}`, `null`, `<T>`, `[<T>]`, `{"y":<T>}`}, {`false`, `1`}, {`{"type":"null"}`, `null`}, {`{"type":"boolean"}`, `true`, `{}`},
	{`{"type":"integer"}`, `<T>`, `1e308`, `"a"`, `[<T>]`}, {`{"type":["number","string","null"]}`, `null`, `"a"`},
	{`{"type":"string"}`, `""`, `1`}, {`{"type":"string","format":"date-time"}`, `"2026-12-25T09:00:00Z"`, `"a"`}, {`{"enum":["a",1]}`, `"b"`},
	{`{"type":"array","items":{"type":"integer"}}`, `[]`, `[<T>]`, `[[1]]`, `1`}, {`{"type":"array"}`, `[{"y":<T>}]`},
	{`{"type":"array","items":{"type":"object","properties":{"y":{"type":"integer"}}}}`, `[{"y":<T>},null,1]`},
	{`{"type":"object","properties":{"y":{"type":"integer"}}}`, `{"y":<T>}`, `[]`}, {`{"type":"object","additionalProperties":{"type":"integer"}}`, `{"y":<T>}`},
	{`{"oneOf":[{"type":"integer"},{"type":"array","items":{"type":"integer"}}]}`, `[<T>]`}, {`{"$ref":"#"}`, `{"x":{}}`},
}
