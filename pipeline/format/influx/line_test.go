package influx

import (
	"bytes"
	"fmt"
	"math"
	"math/rand/v2"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/aggrun/aggrun/internal/tools/testsize"
	"github.com/influxdata/line-protocol/v2/lineprotocol"
)

// describe writes all that a line has, with the bits of its floats.
func describe(l *line) string {
	text := fmt.Sprintf("%q %d tags, time %d %v", l.measurement, l.tags, l.time, l.timed)
	for _, e := range l.entries {
		text += fmt.Sprintf(", %q=%v %q %x %d", e.key, e.kind, e.text, math.Float64bits(e.number), e.whole)
	}
	return text
}

// byLibrary reads a whole record with InfluxData's decoder alone, up to its first error. It would refuse
// what is not UTF-8.
func byLibrary(record []byte) (lines []string, failed bool) {
	valid := utf8.Valid(record)
	if !valid {
		record = fromLatin1(record)
	}
	for d := lineprotocol.NewDecoderWithBytes(record); d.Next(); {
		var l line
		if l.readAny(d) != nil {
			return lines, true
		}
		if !valid {
			l.toLatin1()
		}
		lines = append(lines, describe(&l))
	}
	return lines, false
}

// byUs does the same as the decoder of a topic does.
func byUs(l *line, record []byte) (lines []string, failed bool) {
	for text, rest := nextLine(record); text != nil; text, rest = nextLine(rest) {
		if l.read(text) != nil {
			return lines, true
		}
		lines = append(lines, describe(l))
	}
	return lines, false
}

// strangeComment matches a comment with a tab or the like. The library refuses it, and Telegraf and we do not.
var strangeComment = regexp.MustCompile(`(?m)^ *#[^\n]*([\x00-\x09\x0b\x0c\x0e-\x1f\x7f]|\r[^\n])`)

// notFinite matches a value such as NaN, which the library refuses and we read as missing.
var notFinite = regexp.MustCompile(`(?i)=[+-]?(nan|inf|infinity)([, \r\n]|$)`)

func compareWithLibrary(t *testing.T, l *line, record []byte) (valid bool) {
	got, gotFailed := byUs(l, record)
	want, wantFailed := byLibrary(record)
	isOnlyOurs := wantFailed && (strangeComment.Match(record) || notFinite.Match(record))
	if (gotFailed != wantFailed || !slices.Equal(got, want)) && !isOnlyOurs {
		t.Fatalf("%q\ngot  %q, failed: %v\nwant %q, failed: %v", record, got, gotFailed, want, wantFailed)
	}
	return !gotFailed
}

func pick(r *rand.Rand, from ...string) string { return from[r.IntN(len(from))] }

func drawName(r *rand.Rand) string {
	if r.IntN(8) > 0 {
		return pick(r, "cpu", "host", "a", "usage_idle", "x.y")
	}
	return pick(r, `a\ b`, `a\,b\=c`, `C:\dir`, `"q`, `é`, `a\\ b`, `b#`)
}

func drawValue(r *rand.Rand) string {
	switch r.IntN(8) {
	case 0:
		return strconv.FormatInt(int64(r.Uint64())>>r.IntN(64), 10) + pick(r, "i", "i", "")
	case 1:
		return strconv.FormatUint(r.Uint64()>>r.IntN(64), 10) + "u"
	case 2:
		return pick(r, "true", "false", "t", "F", "True", "FALSE", "-0", "-0i", "1.", ".5", "007", "1e3", "9223372036854775807i", "-9223372036854775808i")
	case 3:
		return `"` + pick(r, "", "on", "a b,c=d", `\"`, `\\`, "two\nlines", `x=\"y`, "\n#", `\n`) + `"`
	}
	return strconv.FormatFloat(r.NormFloat64()*math.Pow10(r.IntN(24)-8), "ffg"[r.IntN(3)], r.IntN(2)*4-1, 64)
}

func drawRecord(r *rand.Rand) []byte {
	var b strings.Builder
	for range 1 + r.IntN(3) {
		b.WriteString(pick(r, "", "", "", "", "", " ", "\n", "# a=\"b\n", "\r\n") + drawName(r))
		for range r.IntN(3) {
			b.WriteString("," + drawName(r) + "=" + drawName(r))
		}
		for i := range 1 + r.IntN(4) {
			b.WriteString([]string{" ", ","}[min(i, 1)] + drawName(r) + "=" + drawValue(r))
		}
		if r.IntN(4) > 0 {
			fmt.Fprint(&b, " ", int64(r.Uint64())>>(r.IntN(2)*r.IntN(64)))
		}
		b.WriteString(pick(r, "\n", "\n", "\r\n", " \n"))
	}
	return []byte(strings.TrimSuffix(b.String(), pick(r, "", "\n")))
}

// damage changes, adds or removes a few bytes, or cuts the record short.
func damage(r *rand.Rand, record []byte) []byte {
	const likely = " ,=\"\\\n\r\t#-.eiu019\x00\xff"
	for n := 1 + r.IntN(2); n > 0 && len(record) > 0; n-- {
		at, c := r.IntN(len(record)), likely[r.IntN(len(likely))]
		switch r.IntN(8) {
		case 0:
			record = record[:at]
		case 1:
			record[at] ^= 1 << r.IntN(8)
		case 2, 3:
			record = slices.Delete(record, at, at+1)
		case 4, 5:
			record = slices.Insert(record, at, c)
		default:
			record[at] = c
		}
	}
	return record
}

// TestDamagedRecords compares how records are cut into lines, and how usual lines are read, with InfluxData's
// decoder.
func TestDamagedRecords(t *testing.T) {
	r, n, valid := rand.New(rand.NewPCG(1, 2)), testsize.Seeds(4000, 200_000), 0
	var l line
	for range n {
		record := drawRecord(r)
		if !compareWithLibrary(t, &l, record) {
			t.Fatalf("%q is refused", record)
		}
		if compareWithLibrary(t, &l, damage(r, record)) {
			valid++
		}
	}
	if t.Logf("%d of %d damaged records are still valid", valid, n); valid < n/10 || valid > n*9/10 {
		t.Error("want both valid and invalid ones")
	}
}

func TestUsualLinesNeedNoLibrary(t *testing.T) {
	text := []byte(`disk,host=é,path=/ free=12i,used=1.5,n=3u,tiny=0.0000012345678901234567,big=1e+30,ro=false,mode="a b" 1798135200000000000` + "\r")
	var l line
	if allocations := testing.AllocsPerRun(10, func() { _ = l.read(text) }); allocations > 0 || len(l.entries) != 9 {
		t.Errorf("%v allocations for %s", allocations, describe(&l))
	}
}

func TestWholeMillisecondsAreUsual(t *testing.T) {
	for ms := range int64(100) {
		if text := fmt.Appendf(nil, "m f=1 %d000000", 1798135200000+ms); !new(line).readUsual(text) {
			t.Fatalf("%s is left to the library", text)
		}
	}
}

func FuzzLines(f *testing.F) {
	r := rand.New(rand.NewPCG(3, 4))
	for range 20 {
		f.Add(drawRecord(r))
	}
	f.Fuzz(func(t *testing.T, record []byte) {
		compareWithLibrary(t, new(line), record)
		checkDecoder(t, record)
		for _, r := range seriesRequests {
			compareWithFirstLine(t, newDecoder(r), record)
		}
	})
}

func BenchmarkLine(b *testing.B) {
	r := rand.New(rand.NewPCG(1, 2))
	lines := make([][]byte, 256)
	for i := range lines {
		text := []byte("bench,host=a ")
		for field := range 10 {
			text = fmt.Appendf(text, "value%d=%v,", field, float64(10*field)+r.Float64())
		}
		lines[i] = append(bytes.TrimSuffix(text, []byte(",")), " 1798135200000000000"...)
	}
	var l line
	b.Run("usual", func(b *testing.B) {
		for i := 0; b.Loop(); i++ {
			l.readUsual(lines[i%len(lines)])
		}
	})
	b.Run("library", func(b *testing.B) {
		for i := 0; b.Loop(); i++ {
			d := lineprotocol.NewDecoderWithBytes(lines[i%len(lines)])
			d.Next()
			_ = l.readAny(d)
		}
	})
	b.Run("columns", func(b *testing.B) { benchmarkColumns(b, lines) })
}
