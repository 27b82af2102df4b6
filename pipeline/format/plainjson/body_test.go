package plainjson

import (
	"strconv"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/pipeline/format"
)

func TestPlainBody(t *testing.T) {
	for value, want := range map[string]string{
		`{"a":1}`: `{"a":1}`, "\ufeff{}": "{}", "\x00\x00\x00\x00\x07{}": "{}", "": "", "[1]": "[1]",
		"\x00\x00\x00\x00\x07\x02": "the value begins with byte 0x00", "\x00": "the value begins with byte 0x00",
		"[\x00{\x00": "the value is encoded in UTF-16", "\x00[\x00{": "the value is encoded in UTF-16",
		strings.Repeat(" ", format.MaxValue+1): "the value has 1048577 bytes, which is over the limit of 1048576",
	} {
		body, err := Body([]byte(value))
		if got := string(body) + errorText(err); !strings.HasPrefix(got, want) {
			t.Errorf("%.40q: got %.80s, want %s", value, got, want)
		}
	}
}

func TestPlainBodyRemovesWrappings(t *testing.T) {
	const object, twice = `{"a":"é"}`, `"{\"a\":\"\u00e9\"}"`
	for value, want := range map[string]string{
		object + "\x00": object, object + "\r\n\x00\x00": object, object + "\x00\n": object, "\x00\x00\x00\x00\x07" + object + "\x00": object,
		twice: object, "\ufeff" + twice + "\n\x00": object, "\x00\x00\x00\x00\x07" + twice: object, strconv.Quote(twice): object,
		`"[{},{}]"`: "[{},{}]", `"{}\n{}\u0000"`: "{}\n{}", `"a"`: `"a"`, `""`: `""`, `"{\x"`: `"{\x"`,
	} {
		if body, err := Body([]byte(value)); string(body) != want || err != nil {
			t.Errorf("%q: got %q, %v; want %s", value, body, err, want)
		}
	}
}
