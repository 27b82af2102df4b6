package expression

import (
	"math"
	"strconv"
	"testing"
	"time"
)

const missingText = "(missing)"

// evaluateOnText returns the value of an expression, as text, for a record whose fields all hold s.
func evaluateOnText(t *testing.T, source string, s []byte, stamp float64, o Options) string {
	t.Helper()
	tree, err := new(Parser).Parse(source)
	if err != nil {
		t.Fatalf("%s: %v", source, err)
	}
	c, err := tree.Infer(func(string) (Type, bool) { return Text, true }, Any)
	if err != nil {
		t.Fatalf("%s: %v", source, err)
	}
	ev := c.Compile(func(Read) int { return 0 }, o).NewEvaluator()
	in := &Input{Rows: 1, Texts: [][][]byte{{s}}, Stamps: []float64{stamp}}
	if c.Type == Text {
		if text := ev.Texts(in)[0]; text != nil {
			return string(text)
		}
	} else if x := ev.Numbers(in)[0]; !math.IsNaN(x) {
		return strconv.FormatFloat(x, 'f', -1, 64)
	}
	return missingText
}

func TestFunctionsForText(t *testing.T) {
	stamp := float64(time.Date(2027, 1, 1, 0, 0, 3, 0, time.UTC).Unix())
	f := func(source, s, want string) {
		t.Helper()
		for _, o := range []Options{{}, {VM: true}} {
			if got := evaluateOnText(t, source, []byte(s), stamp, o); got != want {
				t.Errorf("%s of %q is %q, want %q (%+v)", source, s, got, want, o)
			}
			if got := evaluateOnText(t, source, nil, stamp, o); got != missingText {
				t.Errorf("%s of a missing string is %q (%+v)", source, got, o)
			}
		}
	}
	const access = `10.0.0.1 - ann [24/Dec/2026:18:00:00 +0100] "GET /a\" b HTTP/1.1" 200 512`
	f(`word(s, 3)`, access, "24/Dec/2026:18:00:00 +0100")
	f(`word(s, 5)`, access, "200")
	f(`word(word(s, 4), -1)`, access, "HTTP/1.1")
	f(`word(s, 1 / 2)`, access, missingText)
	f(`word(s, -1e300)`, access, missingText)
	f(`csv(s, 3)`, `allow,"web, mail",443,20`, "20")
	f(`split(s, ",", 3)`, `allow,"web, mail",443,20`, "443")
	f(`csv(s, 1, "\t")`, "a\t\tb", "")
	f(`csv(s, 0, s)`, "ab", missingText)
	f(`logfmt(s, "msg")`, `level=info msg="job done"`, "job done")
	f(`logfmt(s, word(s, 0))`, `b a=1 b=2`, "2")
	f(`logfmt(s, "date")`, `<189>date=2025-12-01 time=10:00:00`, "2025-12-01")
	f(`logfmt(s, "<189>date")`, `<189>date=2025-12-01 time=10:00:00`, "2025-12-01")
	f(`epoch(s)`, "6:00\u202fPM", "64800")
	f(`json(s, "status")`, `{"upstream":{"status":503},"status":200}`, "200")
	f(`duration(logfmt(json(s, "log"), "took"))`, `{"log":"took=12ms\n"}`, "0.012")
	f(`duration(s)`, "1m2s", "62")
	f(`duration(s)`, "500µs", "0.0005")
	f(`duration(s) > duration("1s")`, "1001ms", "1")

	f(`word(word, 1)`, "a b", "b")
	f(`csv(csv, 1)`, "a,b", "b")
	f(`logfmt(logfmt, "a")`, "a=b", "b")
	f(`json(json.body, "a")`, `{"a":"b"}`, "b")
	f(`duration(duration)`, "2s", "2")

	f(`epoch(s, "%y/%m/%d %H:%M:%S") - epoch("2026-12-24T18:00:00Z")`, "26/12/24 18:00:07", "7")
	f(`epoch(s, "%m%d %H:%M:%S.%f") - epoch("1.1.2027", "%d.%m.%Y")`, "1231 23:59:59.750000", "-0.25")
	f(`epoch(s, "%b %d %T") == epoch(s)`, "Dec 31 23:59:58", "1")
	f(`epoch(s, "%s.%f") > epoch("1798135200", "%s")`, "1798135200.000000001", "1")
	f(`hour(epoch(s, "%d.%m.%Y %R %z"))`, "24.12.2026 18:00 +0100", "17")
	for _, stamp = range []float64{0, math.NaN()} {
		f(`epoch(s, "%m%d")`, "1231", missingText)
		f(`epoch(s, "%y%m%d")`, "700102", "86400")
	}
}
