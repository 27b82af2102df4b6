package preflight

import (
	"strings"
	"testing"
)

func TestSentence(t *testing.T) {
	for text, want := range map[string]string{
		"the topic is gone":     "The topic is gone.",
		"max_replay is too low": "max_replay is too low.",
		"aggrun cannot tell":    "aggrun cannot tell.",
		"It is complete.":       "It is complete.",
	} {
		if got := sentence(text); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestNamedListsEightNames(t *testing.T) {
	for names, want := range map[string]string{
		"a":         "topic a",
		"abcdefgh":  "topics a, b, c, d, e, f, g, h",
		"abcdefghi": "topics a, b, c, d, e, f, g, h and 1 more",
	} {
		if got := named("topic", strings.Split(names, "")); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
