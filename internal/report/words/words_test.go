package words

import (
	"strings"
	"testing"
	"time"
)

func TestEssenceIgnoresLettersThatAreNewerThanUnicode15(t *testing.T) {
	if got := Essence("Site 温\U0002ebf0"); got != "site温" {
		t.Errorf("got %q", got)
	}
}

func TestWords(t *testing.T) {
	f := func(got, want string) {
		t.Helper()
		if got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	f(Count(0, "record"), "0 records")
	f(Count(int64(1), "record"), "1 record")

	f(List(nil, 2), "")
	f(List([]string{"a", "b"}, 2), "a, b")
	f(List([]string{"a", "b", "c"}, 2), "a, b and 1 more")
	letters := strings.Split("abcdefghijklmnopqrstuvwxyz", "")
	f(strings.Join(Few(letters), ""), "abcdefghijklmnopqrstand 6 more")
	f(letters[20], "u")

	// These are in the names of topics.
	f(Duration(500*time.Millisecond), "500ms")
	f(Duration(30*time.Second), "30s")
	f(Duration(90*time.Second), "1m30s")
	f(Duration(90*time.Minute), "90m")
	f(Duration(36*time.Hour), "36h")
	f(Duration(48*time.Hour), "2d")
	f(Duration(0), "0s")

	const foreign = "a\tb\nc\x1b[2J\u009b\u202e\u2066\u2028\xff é\u200d"
	f(Line(foreign), "a b c\ufffd[2J\ufffd\ufffd\ufffd\ufffd\ufffd é\u200d")
	f(Lines(foreign), "a b\nc\ufffd[2J\ufffd\ufffd\ufffd\ufffd\ufffd é\u200d")
	f(Escaped(foreign), `a\tb\nc\x1b[2J\u009b\u202e\u2066\u2028`+"\ufffd é\u200d")
}
