package page

import (
	"errors"
	"strings"
	"testing"
)

func TestUnreadableResults(t *testing.T) {
	const text = `pipelines: {p: {source: "dome-*", window: 1s, operations: mean}}`
	for readable, want := range []string{"The results cannot be read: damaged", "Some results cannot be read: damaged"} {
		from := kept{all: windows("dome-000-aggregated", "dome-000", readable), err: errors.New("damaged")}
		_, html := get(t, serving(t, text, from, reading("p", 1, 1)), "/")
		if !strings.Contains(html, want) {
			t.Errorf("the page lacks %q", want)
		}
	}
}
