package plainjson

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/internal/tools/testsize"
	"github.com/aggrun/aggrun/pipeline/format"
)

func TestObjects(t *testing.T) {
	for text, want := range map[string]string{
		`[{"a":1},{"a":2}]`:                             `{"a":1}|{"a":2}`,
		" [ {\"a\":[1,{}]} ,\n{\"b\":\"]},{\\\"\"} ]\n": `{"a":[1,{}]}|{"b":"]},{\""}`,
		"{}\r{}\r":                       `{}|{}`,
		`["{\"a\":1}", {"a":2}]`:         `{"a":1}|{"a":2}`,
		`"{\"a\":1}"` + "\r\n" + `"{}"`:  `{"a":1}|{}`,
		"{}\x00{}\n\x00{}":               `{}|{}|{}`,
		`[]`:                             ``,
		`[{"a":1}]`:                      `{"a":1}`,
		"{\"a\":1}\n{\"a\":2}":           `{"a":1}|{"a":2}`,
		"{\"a\":1}\r\n\r\n{\"a\":2}\r\n": `{"a":1}|{"a":2}`,
		"{\n\"a\":{}\n}\n{\"a\":\n2}\n":  "{\n\"a\":{}\n}|{\"a\":\n2}",
	} {
		objects, ok := Objects([]byte(text))
		if got := string(bytes.Join(objects, []byte("|"))); !ok || got != want {
			t.Errorf("%s: got %s, %t; want %s", text, got, ok, want)
		}
	}
	for _, text := range []string{
		"", `{"a":1}`, "{\"a\":1}\n", "{\n\"a\":[\n{\"b\":1}\n]\n}", `[1,2]`, `["a"]`, `[[{}]]`, `[{"a":1},]`, `[{"a":1} {"a":2}]`, `[{"a":1}`, `[{"a":"}]`, `[{},1]`, "[\f]",
		"[" + strings.Repeat("{},", format.MaxRows) + "{}]", strings.Repeat("{}\n", format.MaxRows+1),
		"{" + strings.Repeat("\n", format.MaxValue-2) + "x", // in quadratic time, this would take minutes
	} {
		if objects, ok := Objects([]byte(text)); ok {
			t.Errorf("%.40s: got %d objects", text, len(objects))
		}
	}
}

// TestObjectsRandom cuts lists of random records, written in several ways.
func TestObjectsRandom(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for range testsize.Rounds(300, 5000) {
		var records [][]byte
		for range 2 + r.IntN(5) {
			text, err := json.Marshal(anyObject(r))
			if r.IntN(2) == 0 {
				text, err = json.MarshalIndent(anyObject(r), "", " ")
			}
			if err != nil {
				t.Fatal(err)
			}
			records = append(records, text)
		}
		for _, text := range []string{"[" + string(bytes.Join(records, []byte(" ,\n"))) + "]", string(bytes.Join(records, []byte("\n"))) + "\n"} {
			got, ok := Objects([]byte(text))
			if !ok || !bytes.Equal(bytes.Join(got, nil), bytes.Join(records, nil)) {
				t.Fatalf("%s\ngot %q", text, got)
			}
		}
	}
}

// anyObject has strings and members that look like the end of an object.
func anyObject(r *rand.Rand) map[string]any {
	values := []any{r.NormFloat64(), nil, true, "}\n{", `"\\`, `\\"},{`, "]", []any{map[string]any{}, map[string]any{"a": []any{}}}}
	object := map[string]any{}
	for range r.IntN(5) {
		object[fmt.Sprint("k", r.IntN(9))] = values[r.IntN(len(values))]
	}
	return object
}
