package page

import (
	"html"
	"regexp"
	"strings"
	"testing"
)

func TestExplainIsOfferedForTheSelectedResult(t *testing.T) {
	text := strings.Replace(simple, "window: 1s", "window: 1s, group_by: [a, b, c, d]", 1)
	pages := serving(t, text, kept{all: windows("dome-000-aggregated", `["acme","42",null,"it's $HOME"]`, 3)}, reading("p", 1, 1))
	if _, page := get(t, pages, "/"); strings.Contains(page, "aggrun explain") {
		t.Error("a command is offered although it could not name the spec")
	}

	pages.Flags = []string{"-f", "my specs", "-t", "key=secret"}
	shows(t, pages, "/", "text/html", `href="?end=1767355198000000000"`)
	for address, second := range map[string]string{"/": "58", "/?end=1767355198000000000": "57", "/?end=gone": "58"} {
		_, page := get(t, pages, address)
		got := html.UnescapeString(regexp.MustCompile(`aggrun explain[^<]*`).FindString(strings.ReplaceAll(page, "<wbr>", "")))
		want := `aggrun explain -f 'my specs' -t key=VALUE --only p --at 2026-01-02T11:59:` + second + `Z --for a=acme --for 'b="42"' ` +
			`--for c=null --for 'd="it'\''s $HOME"' --for '$topic=dome-000'`
		if got != want {
			t.Errorf("%s offers\n%s, want\n%s", address, got, want)
		}
	}
}
