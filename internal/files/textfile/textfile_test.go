package textfile

import (
	"io"
	"strings"
	"testing"
	"testing/iotest"
)

// decoded reads a file at once and byte by byte, which must make no difference.
func decoded(t *testing.T, data, encoding string) string {
	t.Helper()
	var texts []string
	for _, r := range []io.Reader{strings.NewReader(data), iotest.OneByteReader(strings.NewReader(data))} {
		text, err := Open(r, encoding)
		if err != nil {
			t.Fatal(err)
		}
		all, err := io.ReadAll(text)
		if err != nil {
			t.Fatal(err)
		}
		texts = append(texts, string(all))
	}
	if encoding == "" {
		texts = append(texts, string(Decode([]byte(data))))
	}
	for _, other := range texts[1:] {
		if other != texts[0] {
			t.Errorf("%.40q in %q is both %.40q and %.40q", data, encoding, texts[0], other)
		}
	}
	return texts[0]
}

func TestTexts(t *testing.T) {
	f := func(data, encoding, want string) {
		t.Helper()
		got := decoded(t, data, encoding)
		if bad := Check([]byte(got), 1); got != want || bad != nil {
			t.Errorf("%.40q in %q: got %.40q and %v", data, encoding, got, bad)
		}
	}
	f("", "", "")
	f("a", "", "a")
	f("\xff\xfe", "", "")
	f("Köln\r\n", "", "Köln\r\n")
	f("K\xf6ln \x80", "windows-1252", "Köln €")
	f("\xf6\x00\x3d\xd8\x2d\xdd", "utf-16le", "ö🔭")
	for _, encoding := range []string{"", "windows-1252", "utf-16be"} { // A mark overrides the name.
		f("\ufeffö", encoding, "ö")
		f("\xff\xfe\xf6\x00", encoding, "ö")
		f("\xfe\xff\x00\xf6", encoding, "ö")
	}

	// A file may have the replacement character itself.
	f("a\ufffd", "", "a\ufffd")
	f("\ufeffa\ufffd", "", "a\ufffd")
	f("a\ufffd", "utf-8", "a\ufffd")
	f("\xfe\xff\x00a\xff\xfd", "", "a\ufffd")
	f("\xff\xfe"+strings.Repeat("a\x00\xfd\xff", 5000), "", strings.Repeat("a\ufffd", 5000))
	f("a\x84\x31\xa4\x37", "gb18030", "a\ufffd")
}

func TestNothingIsReplacedSilently(t *testing.T) {
	f := func(data, encoding string, line, column int, cause string) {
		t.Helper()
		bad := Check([]byte(decoded(t, data, encoding)), 1)
		if bad == nil || bad.Line != line || bad.Column != column || !strings.Contains(bad.Error(), cause) {
			t.Errorf("%.40q in %q: got %#v", data, encoding, bad)
		}
	}
	const invalid = "not valid in the encoding"
	f("a\nK\xf6ln", "", 2, 2, "not valid UTF-8")
	f("\ufeff\ufffd\n\xc3", "windows-1252", 2, 1, "not valid UTF-8")
	f("a\nK\xf6ln", "utf-8", 2, 2, invalid)
	f("a\n\x81", "windows-1252", 2, 1, invalid)
	f("a\n\x83", "shift_jis", 2, 1, invalid)
	f("\xff\xfe\n\x00a", "", 2, 1, invalid)             // half of a unit
	f("\xff\xfe\n\x00\x3d\xd8a\x00", "", 2, 1, invalid) // half of a pair
	f("a\x00\n\x00", "", 1, 2, "NUL")                   // UTF-16
	f("\xff\xfe\x00\x00a\x00\x00\x00", "", 1, 1, "NUL") // UTF-32
	f("\x00\x00\xfe\xff\x00\x00\x00a", "", 1, 1, "NUL")
}

func TestLineEndsAfterALongLine(t *testing.T) {
	long := strings.Repeat("a", 20_000)
	for data, want := range map[string]string{long + "\rb\r": long + "\nb\n", "a\r" + long + "\n": "a\r" + long + "\n"} {
		text, err := Open(strings.NewReader(data), "")
		if err != nil {
			t.Fatal(err)
		}
		if got, _ := io.ReadAll(text); string(got) != want {
			t.Errorf("got %q", strings.ReplaceAll(string(got), long, "..."))
		}
	}
}
