package stream

import (
	"encoding/json"
	"math/rand/v2"
	"testing"
)

// Two lists of entries have the same group value if, and only if, they give the same map. Their names and
// strings consist of what could be taken for a separator, a length or a type.
func TestObjectsAreEqualIfTheirEntriesAre(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	word := func() (w string) {
		parts := []string{"a", "t", "1", ",", "=", `"`, "\x01", "\x02", "\x00", "é"}
		for range rng.IntN(3) {
			w += parts[rng.IntN(len(parts))]
		}
		return w
	}
	var o Object
	maps, keys := map[string]string{}, map[string]string{}
	for range 10_000 {
		want := map[string]any{}
		for range rng.IntN(4) {
			switch name, text := word(), word(); rng.IntN(4) {
			case 0:
				o.Add([]byte(name), nil)
				delete(want, name)
			case 1:
				o.Add([]byte(name), AppendKeyNumber(nil, 1))
				want[name] = 1
			default:
				o.AddText([]byte(name), []byte(text))
				want[name] = text
			}
		}
		key, err := o.AppendKey(nil)
		text, _ := json.Marshal(want)
		if got := GroupValue(key).AppendJSON(nil); err != nil || string(got) != string(text) {
			t.Fatalf("got %s, %v, want %s", got, err, text)
		}
		if other, ok := maps[string(key)]; ok && other != string(text) {
			t.Fatalf("%s and %s are one group", other, text)
		}
		if other, ok := keys[string(text)]; ok && other != string(key) {
			t.Fatalf("%s is two groups", text)
		}
		maps[string(key)], keys[string(text)] = string(text), string(key)
	}
}

func TestObjectOf(t *testing.T) {
	for name, want := range map[string]string{
		"tags.*": "tags", "a[0].b.*": "a[0].b", "$record.tags.*": "$record.tags", "$key.tags.*": "$key.tags",
		"tags": "", "*": "", ".*": "", "*.*": "", "tags.**": "", "$record.*": "", "$key.*": "", "$header.a.*": "",
	} {
		if got, ok := ObjectOf(name); ok != (want != "") || ok && got != want {
			t.Errorf("%s: got %s, %v", name, got, ok)
		}
	}
}
