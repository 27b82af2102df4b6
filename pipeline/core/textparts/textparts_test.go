package textparts

import (
	"math"
	"strings"
	"testing"
)

// This file has cases that were worked out by hand.

const missing = "(missing)"

func shown(part []byte) string {
	if part == nil {
		return missing
	}
	return string(part)
}

// checkParts asks for every index, and for one beyond each end. Of a broken line, want has the parts before the flaw.
func checkParts(t *testing.T, line string, part func([]byte, int) []byte, want []string, isBroken bool) {
	t.Helper()
	for i := -len(want) - 1; i <= len(want)+1; i++ {
		expected := missing
		if 0 <= i && i < len(want) {
			expected = want[i]
		} else if -len(want) <= i && i < 0 && !isBroken {
			expected = want[len(want)+i]
		}
		if got := shown(part([]byte(line), i)); got != expected {
			t.Fatalf("part %d of %q is %q, want %q", i, line, got, expected)
		}
	}
}

func TestWord(t *testing.T) {
	for line, want := range map[string][]string{
		"":                              nil,
		"\ufeff a \t b\r\n":             {"a", "b"},
		`"" [] -`:                       {"", "", "-"},
		`sshd[7]: [a [b]][c]: "d \" e"`: {"sshd[7]:", "a [b]", "c", ":", `d \" e`},
		`"a\\" "[" ["] 5" ]`:            {`a\\`, "[", `"`, `5"`, "]"},
	} {
		checkParts(t, line, unmarked.Word, want, false)
	}
	for _, line := range []string{`a "b c`, `a "b\" c`, `a [[b] c`} {
		checkParts(t, line, unmarked.Word, []string{"a"}, true)
	}
}

func cellsBy(separator string) func([]byte, int) []byte {
	return func(line []byte, i int) []byte { return unmarked.CSV(line, i, []byte(separator)) }
}

func TestCSV(t *testing.T) {
	for line, want := range map[string][]string{
		"":                      {""},
		"\ufeff\"a\",,\"\"\r\n": {"a", "", ""},
		`"a ""b""","c\",`:       {`a "b"`, `c\`, ""},
		`5" disk, "a, b" , c `:  {`5" disk`, "a, b", " c "},
	} {
		checkParts(t, line, cellsBy(","), want, false)
	}
	for _, line := range []string{`a,"b,c`, `a,"b"",c`, `a,"b"c,d`} {
		checkParts(t, line, cellsBy(","), []string{"a"}, true)
	}
	checkParts(t, `a  "b c" `, cellsBy(" "), []string{"a", "", "b c", ""}, false)
	for _, separator := range []string{"", `"`, "\n", "||"} {
		checkParts(t, "a||b", cellsBy(separator), nil, true)
	}
}

func TestLogfmt(t *testing.T) {
	for line, want := range map[string]string{
		"\ufeffk=1\r\n":             "1",
		`k= a=1`:                    "",
		`k=""`:                      "",
		`k`:                         missing,
		`the k is k=1 k=2`:          "1",
		`ok=1 K=2 k.a=3 url=/?k=4`:  missing,
		`"a k=1" m="b\" k=2" k=3`:   "3",
		`k=/a?b=c\n`:                `/a?b=c\n`,
		`k="\"\n\x1b\xe9\d\u1"`:     "\"\n\x1b\\xe9\\d\\u1",
		`k="\U0001f600"`:            "\U0001f600",
		`k="cut off`:                missing,
		`m="cut k=1`:                missing,
		`k=1 m="cut`:                "1",
		`said("a k=5 b") k=7`:       "7",
		`o={m="x k=5 y"} k=7`:       "7",
		`k={"a":"b c"} n=1`:         `{"a":"b c"}`,
		`url=/?q=" k=7`:             "7",
		`url=/?q=" k=7 m="ok"`:      "7",
		`f("a k=5 s=YQ==") k=7`:     "7",
		`<189>k=1 k=2`:              "1",
		`57 <0>k="a b"`:             "a b",
		`<189>a=1 k=<7>2`:           "<7>2",
		`<>k=1 <1234>k=2 <a>k=3 <1`: missing,
		`a 5" disk k=1`:             "1",
	} {
		if got := shown(unmarked.Logfmt([]byte(line), []byte("k"))); got != want {
			t.Errorf("k of %q is %q, want %q", line, got, want)
		}
	}
}

func TestJSON(t *testing.T) {
	f := func(text, written, want string) {
		t.Helper()
		path, ok := ParsePath(written)
		if got := shown(unmarked.JSON([]byte(text), path)); !ok || got != want {
			t.Errorf("%s of %.80q is %.80q, want %q", written, text, got, want)
		}
	}
	f("\ufeff{\"a\":1700000000000000001}\r\n", "a", "1700000000000000001")
	f(`{"a": {"b": [1, null]} }`, "a", `{"b": [1, null]}`)
	f(`{"a":""}`, "a", "")
	f(`{"a":null}`, "a", missing)
	f(`{"a":NaN}`, "a", missing)
	f(`{"b":[NaN,Infinity,-Infinity],"a":true}`, "a", "true")
	f(`{"a":1,"b":2`, "a", missing)
	f(`{"a":1} {"a":2}`, "a", missing)
	f(`{"a":1,"a":2}`, "a", "2")
	f(`{"a":{"b":1},"a":{}}`, "a.b", missing)
	f(`{"a.b":1,"a":{}}`, "a.b", "1")
	f(`{"jvm.heap":{"used":1}}`, "jvm.heap.used", "1")
	f(`{"tags":{"host name":"x"}}`, `tags["host name"]`, "x")
	f(`{"@id":{"$oid":"x"}}`, `@id.$oid`, "x")
	f(`[0,[{"a":2.50}]]`, "[1][0]['a']", "2.50")
	f(`[0]`, "[99999999999999999999]", missing)
	f(`{"a":1,"b":`+strings.Repeat("[", 2*maxDepth)+strings.Repeat("]", 2*maxDepth)+`}`, "a", missing)
	for _, written := range []string{"", "$", "$.a", "$[0]", ".a", "a.", "a..b", "a[*]", "a.*", "a[-1]", "a[", "a[0]b", `a\.b`} {
		if path, ok := ParsePath(written); ok {
			t.Errorf("%q is read as the path %q", written, path)
		}
	}
}

func TestDuration(t *testing.T) {
	for text, want := range map[string]float64{
		"0.1ms": 0.0001, "1.1s": 1.1, "500us": 0.0005, "500\u00b5s": 0.0005, "500\u03bcs": 0.0005, "0s": 0,
		" 12 ms\r\n": 0.012, "-1 h 30 min": -5400, "2d": 172800, "2 mins 5 secs": 125, "12 msec": 0.012, "1 day 2 hours 1 minute 3 seconds": 93663,
	} {
		if got := Duration([]byte(text)); got != want {
			t.Errorf("%q is %v, want %v", text, got, want)
		}
	}
	for _, text := range []string{"", "-", "0", "12", "ms", "1m30", "1,5s", "1 000ms", "1e3s", "1M", "1mo", "1:30", strings.Repeat("9", 400) + "s"} {
		if got := Duration([]byte(text)); !math.IsNaN(got) {
			t.Errorf("%q is %v", text, got)
		}
	}
}
