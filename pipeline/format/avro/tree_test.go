package avro

import (
	"encoding/json"
	"testing"

	"github.com/aggrun/aggrun/pipeline/format"
)

func TestValue(t *testing.T) {
	const decimal = `{"type":"bytes","logicalType":"decimal","precision":40,"scale":3}`
	for _, c := range []struct{ schema, body, want string }{
		{`"float"`, "\xcd\xcc\xa0\x41", "20.1"},
		{`"boolean"`, "\x01", "true"},
		{`{"type":"int","logicalType":"date"}`, "\x04", "2"},
		{`{"type":"enum","name":"E","symbols":["a","b"]}`, "\x02", `"b"`},
		{`{"type":"fixed","name":"F","size":3}`, "abc", `"YWJj"`},
		{`{"type":"array","items":["null","int"]}`, "\x04\x00\x02\x01\x00", "[null,-1]"},
		{`{"type":"map","values":"string"}`, "\x04\x02b\x00\x02a\x02x\x00", `{"a":"x","b":""}`},
		{decimal, "\x02\xf6", "-0.01"},
		{decimal, "\x04\x27\x10", "10"},
		{decimal, "\x12\x01\x00\x00\x00\x00\x00\x00\x00\x01", "18446744073709551.617"},
		{inRecord(variableSchema), "\x03\x02\x07", `{"x":700}`},
		{`"string"`, "\x02ab", errTrailing.Error()},
		{`"string"`, "\x02\xff", format.ErrUTF8.Error()},
		{`{"type":"array","items":"null"}`, "\xfe\xff\xff\xff\x0f\x00", errValues.Error()},
	} {
		v, err := mustParse(t, c.schema).Value([]byte(c.body))
		got, _ := json.Marshal(v)
		if err != nil {
			got = []byte(err.Error())
		}
		if string(got) != c.want {
			t.Errorf("%s of %q: got %.80s, want %s", c.schema, c.body, got, c.want)
		}
	}
}
