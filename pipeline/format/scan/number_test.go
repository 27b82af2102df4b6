package scan

import (
	"math"
	"math/rand/v2"
	"strconv"
	"testing"

	"github.com/aggrun/aggrun/internal/tools/testsize"
)

// TestNumbers compares numbers with strconv, to the bit. A number in a record is the same as in a
// text.
func TestNumbers(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	s := Envelope{}.New([]string{"a"}, nil)
	check := func(text string) {
		t.Helper()
		want, err := strconv.ParseFloat(text, 64)
		got, ok := ParseNumber([]byte(text))
		if ok != (err == nil) || err == nil && math.Float64bits(got.Number) != math.Float64bits(want) {
			t.Fatalf("%s: got %+v; want %v, %v", text, got, want, err)
		}
		if whole, err := strconv.ParseInt(text, 10, 64); got.Kind == Integer && (err != nil || whole != got.Integer) {
			t.Fatalf("%s: got %d", text, got.Integer)
		}
		for _, start := range []string{`{"a":`, `{"the vector code needs enough before":0,"a":`} {
			got.Start, got.End = len(start), len(start+text)
			for _, rest := range []string{`}`, `,"é1":23}`} { // digits are read by words only if enough follows
				if values, err := s.Scan([]byte(start + text + rest)); (err == nil) != ok || ok && values[0] != got {
					t.Fatalf("%s: got %+v in a record, and %+v in a text: %v", text, values, got, err)
				}
			}
		}
	}
	for _, text := range []string{
		"0", "-0", "-0.0", "7.0", "-7.5", "7e0", "1e400", "-1e400", "1e-400", "0e99999", "0.1e00001", "9007199254740993", "9007199254740992.5",
		"9223372036854775807", "9223372036854775808", "18446744073709551615", "18446744073709551616", "9999999999999999999", "99999999999999999999",
		"0.000000000000000000000000012345", "5e-324", "2.2250738585072011e-308", "1.7976931348623157e308", "1.7976931348623159e308", "1E+2", "1e-2",
		"100000000000000008388608", "100000000000000016777215", "100000000000000016777216", "123456789012345678901234567890",
	} {
		check(text)
	}
	for range testsize.Rounds(10_000, 1_000_000) {
		check(strconv.FormatFloat(math.Float64frombits(r.Uint64()&^(0x7ff<<52)|(r.Uint64N(200)+923)<<52), 'g', 1+r.IntN(19), 64))
		check(strconv.FormatFloat((r.Float64()-0.5)*math.Pow10(r.IntN(12)), 'f', r.IntN(17), 64))
		check(strconv.FormatUint(r.Uint64()>>r.IntN(64), 10) + "e" + strconv.Itoa(r.IntN(60)-30))
		check(strconv.FormatFloat(float64(r.IntN(1e6))/1024, 'f', 10+r.IntN(6), 64)) // a double holds it exactly
		m := r.Uint64()>>11 | 1<<52                                                  // half way between two doubles
		check(strconv.FormatUint(m<<1|1, 10))
		check(strconv.FormatUint(m<<2|2, 10) + "." + strconv.Itoa(r.IntN(3)))
	}
	for _, text := range []string{"", "-", "1e", "1e+", "--1", "-a", "1 2", "0x10", "1_000", "1,5", "1.2.3", "e", "N/A"} {
		if got, ok := ParseNumber([]byte(text)); ok {
			t.Errorf("%q: got %+v", text, got)
		}
	}
	for text, want := range map[string]float64{"+1": 1, "01": 1, "-007": -7, "1.": 1, ".5": 0.5, "  36.16\n": 36.16, "+1.5E+01": 15} {
		if got, ok := ParseNumber([]byte(text)); !ok || got.Number != want {
			t.Errorf("%q: got %+v, %t", text, got, ok)
		}
		if _, err := s.Scan([]byte(`{"a":` + text + `}`)); err == nil && text[0] != ' ' {
			t.Errorf("%q is no number in JSON", text)
		}
	}
}

// Every byte that is no digit ends a fraction, at every place of a word.
func TestFractionEnds(t *testing.T) {
	for c := range 256 {
		for at := range 18 {
			text := []byte("987654321098765432109876")
			if text[at] = byte(c); c >= '0' && c <= '9' {
				continue
			}
			want, _ := strconv.ParseUint("7"+string(text[:at]), 10, 64)
			if got, end := fraction(text, 0, 7); got != want || end != at {
				t.Fatalf("%q: got %d, which ends at %d", text, got, end)
			}
		}
	}
}
