package results

import (
	"slices"
	"testing"

	"github.com/aggrun/aggrun/pipeline/format/avro"
	"github.com/twmb/franz-go/pkg/kgo"
)

// Groups of plain JSON can be numbers or texts, so their field is a union of both.
func TestGroupOfSeveralTypes(t *testing.T) {
	schema, err := avro.ParseSchema(`{"type":"record","name":"r","fields":[{"name":"g","type":["null","long","string"]}]}`)
	if err != nil {
		t.Fatal(err)
	}
	l, err := newDecoder(nil).layout(schema)
	if err != nil {
		t.Fatal(err)
	}
	for body, want := range map[string]any{"\x00": nil, "\x02\x0e": 7.0, "\x04\x02a": "a"} {
		if _, err := l.decoder.DecodeRun([][]byte{[]byte(body)}, 0, &l.room); err != nil || !slices.Equal(l.values(), []any{want}) {
			t.Errorf("got %v, %v; want %v", l.values(), err, want)
		}
	}
}

func TestSpellingsOfPlainRecords(t *testing.T) {
	for _, value := range []string{`{"x":1,"y":+Inf}`, `{"x":1,"y":null}` + "\x00", `"{\"x\":1,\"y\":NaN}"`, `{"x":0,"y":null,"x":1}`} {
		r, err := newDecoder(nil).decode(t.Context(), &kgo.Record{Value: []byte(value)})
		if err != nil || !slices.Equal(r.Names, []string{"x", "y"}) || !slices.Equal(r.Values, []any{1.0, nil}) {
			t.Errorf("%q: got %v %v, %v", value, r.Names, r.Values, err)
		}
	}
}
