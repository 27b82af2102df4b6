package connection

import (
	"slices"
	"testing"
)

func TestAddresses(t *testing.T) {
	for text, want := range map[string][]string{
		"a:9092":                        {"a:9092"},
		"a:9092, b:9092":                {"a:9092", "b:9092"},
		"kafka://a:9092;kafka://b:9092": {"a:9092", "b:9092"},
		"kafka://a/,":                   {"a"},
	} {
		var a Addresses
		if err := a.Set(text); err != nil || !slices.Equal(a, want) {
			t.Errorf("%s: %q, %v; want %q", text, a, err, want)
		}
	}
	for _, text := range []string{"", " , ", "kafka://"} {
		if err := new(Addresses).Set(text); err == nil {
			t.Errorf("%q is taken", text)
		}
	}
}
