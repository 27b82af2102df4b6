package codec

import (
	"bytes"
	"encoding/json"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/internal/testsize"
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
		"[" + strings.Repeat("{},", MaxObjects) + "{}]", strings.Repeat("{}\n", MaxObjects+1),
		"{" + strings.Repeat("\n", MaxValue-2) + "x", // in quadratic time, this would take minutes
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
			text, err := json.Marshal(twin(r))
			if r.IntN(2) == 0 {
				text, err = json.MarshalIndent(twin(r), "", " ")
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
