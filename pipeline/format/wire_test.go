package format

import (
	"bytes"
	"testing"
)

func TestHeader(t *testing.T) {
	for _, c := range []struct {
		name  string
		value []byte
		id    int32
		body  string
		err   string
	}{
		{"a value", []byte("\x00\x00\x00\x01\x02body"), 258, "body", ""},
		{"an empty body", []byte("\x00\x00\x00\x00\x07"), 7, "", ""},
		{"null", nil, 0, "", "the value is null"},
		{"empty", []byte{}, 0, "", "the value has 0 bytes, so it is shorter than the 5-byte header with the schema id"},
		{"short", []byte{0, 0, 0, 1}, 0, "", "the value has 4 bytes, so it is shorter than the 5-byte header with the schema id"},
		{"JSON", []byte(`{"a":1}`), 0, "", "the value begins with {, but a record with a schema id begins with 0x00; if the topic has plain JSON, write `format: json` in its source"},
		{"negative", []byte{0, 255, 255, 255, 255}, 0, "", "the value has the negative schema id -1"},
		{"too large", make([]byte, MaxValue+1), 0, "", "the value has 1048577 bytes, which is over the limit of 1048576"},
	} {
		id, body, err := Header(c.value)
		if text := errorText(err); id != c.id || string(body) != c.body || text != c.err {
			t.Errorf("%s: Header gives %d, %q, %q", c.name, id, body, text)
		}
	}
	if id, body, err := Header(make([]byte, MaxValue)); id != 0 || len(body) != MaxValue-5 || err != nil {
		t.Errorf("the largest value: %d, %d bytes, %v", id, len(body), err)
	}
}

func errorText(err error) string {
	if err == nil {
		return ""
	}
	return err.Error()
}

func FuzzHeader(f *testing.F) {
	for _, s := range []string{"", "\x00", "\x00\x00\x00\x00\x07\x02", "\x00\xff\xff\xff\xff", "{}"} {
		f.Add([]byte(s))
	}
	f.Fuzz(func(t *testing.T, value []byte) {
		id, body, err := Header(value)
		if whole := len(value) >= 5 && len(value) <= MaxValue && value[0] == 0 && value[1] < 0x80; whole != (err == nil) {
			t.Errorf("Header of %x gives %v", value, err)
		}
		if err == nil && !bytes.Equal(append(AppendHeader(nil, id), body...), value) {
			t.Errorf("header of id %d and %x is not %x", id, body, value)
		}
	})
}

func TestSeparatorsAreReadableOutsideProtobuf(t *testing.T) {
	for value, want := range map[string]bool{
		"type=LOGIN res=1\x1dUID=ada":          true,
		"one\x1ftwo\x1ethree\x1c":              true,
		"\x1b[32mINFO\x1b[0m up":               true,
		"\x1dffFA":                             false, // a float in field 3
		"\x22\x1ca string of 28 bytes, in all": false,
		"\x28\x41\x1dffFA":                     false,
		"\x1cstring in Avro":                   false,
	} {
		if IsReadable([]byte(value)) != want {
			t.Errorf("%q: want %v", value, want)
		}
	}
}
