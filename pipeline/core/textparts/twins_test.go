package textparts

import (
	"bytes"
	"encoding/csv"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"regexp"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/go-logfmt/logfmt"

	"github.com/aggrun/aggrun/internal/tools/testsize"
)

// This file compares each parser with an independent one, on seeded random lines and under the fuzzer.

// twin makes lines for a parser, and judges it. compare runs the parser on any line, and returns false if the other
// implementation has no opinion on that line.
type twin struct {
	line    func(*rand.Rand) string
	compare func(t *testing.T, line string) bool
}

var twins = map[string]twin{
	"word":     {randomText, compareWords},
	"csv":      {randomRow, compareCells},
	"logfmt":   {randomPairs, comparePairs},
	"json":     {func(r *rand.Rand) string { return `{"a":` + randomJSON(r, 3) + "}" }, compareJSON},
	"duration": {randomDuration, compareDuration},
}

func TestTwins(t *testing.T) {
	for name, twin := range twins {
		t.Run(name, func(t *testing.T) {
			r := rand.New(rand.NewPCG(1, 2))
			for range testsize.Seeds(2000, 100_000) {
				line := twin.line(r)
				if !twin.compare(t, line) {
					t.Fatalf("the twin has no opinion on %q", line)
				}
				at := r.IntN(len(line) + 1)
				twin.compare(t, line[:at])
				twin.compare(t, line[:at]+pick(r, pieces...)+line[min(len(line), at+r.IntN(2)):])
			}
		})
	}
}

func FuzzWord(f *testing.F)     { twins["word"].fuzz(f) }
func FuzzCSV(f *testing.F)      { twins["csv"].fuzz(f) }
func FuzzLogfmt(f *testing.F)   { twins["logfmt"].fuzz(f) }
func FuzzJSON(f *testing.F)     { twins["json"].fuzz(f) }
func FuzzDuration(f *testing.F) { twins["duration"].fuzz(f) }

func (w twin) fuzz(f *testing.F) {
	r := rand.New(rand.NewPCG(3, 4))
	for range 20 {
		f.Add(w.line(r))
	}
	// Asking for every part takes quadratic time, so the lines stay short.
	f.Fuzz(func(t *testing.T, line string) { w.compare(t, strings.TrimLeft(line[:min(len(line), 400)], "\ufeff")) })
}

var pieces = []string{"a", "b", "0", "é", " ", " ", "\t", "\n", `"`, `"`, `\`, "[", "]", "}", ",", ";", "¦", "=", ".", "-", "\x01"}

func pick(r *rand.Rand, from ...string) string { return from[r.IntN(len(from))] }

// several returns between least and most strings.
func several(r *rand.Rand, least, most int, next func() string) (all []string) {
	for range least + r.IntN(most-least+1) {
		all = append(all, next())
	}
	return all
}

func randomText(r *rand.Rand) string {
	return strings.Join(several(r, 0, 16, func() string { return pick(r, pieces...) }), "")
}

var quotedOrBare = regexp.MustCompile(`^(?s:"((?:[^"\\]|\\.)*)"|([^"[][^ \t\r\n]*))`)

func modelWords(line string) (words []string, isBroken bool) {
	for {
		line = strings.TrimLeft(line, " \t\r\n")
		if found := quotedOrBare.FindStringSubmatch(line); found != nil {
			words = append(words, found[1]+found[2])
			line = line[len(found[0]):]
			continue
		}
		end := 1
		for end <= len(line) && strings.Count(line[:end], "[") != strings.Count(line[:end], "]") {
			end++
		}
		if end > len(line) || line[0] == '"' {
			return words, line != ""
		}
		words = append(words, line[1:end-1])
		line = line[end:]
	}
}

func compareWords(t *testing.T, line string) bool {
	want, isBroken := modelWords(line)
	checkParts(t, line, unmarked.Word, want, isBroken)
	return true
}

var separators = []rune(",;\t ¦")

func randomRow(r *rand.Rand) string {
	var row strings.Builder
	w := csv.NewWriter(&row)
	w.Comma = separators[r.IntN(len(separators))]
	w.WriteAll([][]string{several(r, 2, 5, func() string { return pick(r, "", "7", randomText(r)) })})
	return strings.TrimSuffix(row.String(), "\n") + pick(r, "", "\n", "\r\n")
}

func compareCells(t *testing.T, line string) (judged bool) {
	row := strings.TrimSuffix(strings.TrimSuffix(line, "\n"), "\r")
	for _, separator := range separators {
		cells := cellsBy(string(separator))
		cells([]byte(line), -1)
		r := csv.NewReader(strings.NewReader(line))
		r.Comma = separator
		want, err := r.Read()
		switch {
		case strings.HasPrefix(row, "\n"), strings.Contains(row, "\r\n"): // encoding/csv drops these line breaks.
		case err == nil && int(r.InputOffset()) == len(line):
			checkParts(t, line, cells, want, false)
			judged = true
		case errors.Is(err, csv.ErrQuote) && !strings.Contains(line, `" `): // We allow spaces after a quote.
			checkParts(t, line, cells, want, true)
		}
	}
	return judged
}

func randomPairs(r *rand.Rand) string {
	return strings.Join(several(r, 1, 5, func() string {
		pair, _ := logfmt.MarshalKeyvals(pick(r, "a", "b", "ab", "a.b", "é"), pick(r, "", "7", "x a=1", randomText(r)))
		return string(pair)
	}), pick(r, " ", " \t"))
}

func comparePairs(t *testing.T, line string) bool {
	if got := unmarked.Logfmt([]byte(line), []byte("a")); utf8.ValidString(line) && !utf8.Valid(got) {
		t.Fatalf("a of %q is %q, which is not UTF-8", line, got)
	}
	// go-logfmt takes control characters for spaces, replaces invalid UTF-8, and knows the escape \'.
	hasControl := strings.ContainsFunc(line, func(c rune) bool { return c < ' ' && c != '\t' })
	if hasControl || !utf8.ValidString(line) || strings.Contains(line, `\'`) {
		return false
	}
	values := map[string][]string{"a": nil, "b": nil}
	d := logfmt.NewDecoder(strings.NewReader(line))
	for d.ScanRecord(); d.ScanKeyval(); {
		values[string(d.Key())] = append(values[string(d.Key())], string(d.Value()))
	}
	if d.Err() != nil {
		return false
	}
	for key, all := range values {
		got := shown(unmarked.Logfmt([]byte(line), []byte(key)))
		// go-logfmt gives a bare key an empty value, whereas we skip it.
		mayBeBare := strings.Contains(line+" ", key+" ") || strings.Contains(line, key+"\t")
		all = append(all, missing)
		for mayBeBare && all[0] == "" && got != "" {
			all = all[1:]
		}
		if got != all[0] {
			t.Fatalf("%s of %q is %q, want %q", key, line, got, all[0])
		}
	}
	return true
}

func randomJSON(r *rand.Rand, depth int) string {
	inner := func() string { return pick(r, "", " ") + randomJSON(r, depth-1) + pick(r, "", "\r\n") }
	member := func() string { return pick(r, `"a"`, ` "b" `, `"ab"`, `"\u0061"`, `""`) + ":" + inner() }
	switch kind := r.IntN(5); {
	case depth > 0 && kind < 2:
		return "{" + strings.Join(several(r, 0, 4, member), ",") + "}"
	case depth > 0 && kind == 2:
		return "[" + strings.Join(several(r, 0, 3, inner), ",") + "]"
	}
	text, _ := json.Marshal(randomText(r))
	escapes := several(r, 0, 4, func() string { return pick(r, `\ud83d`, `\uDE00`, `\u00e9`, `\/`, `\b\f\r`) })
	return pick(r, string(text), `"`+strings.Join(escapes, "")+`"`, fmt.Sprint(r.Uint64()), "-0.50E+3", "1e-7", "null", "true", "false")
}

// decodeAll notes the value at every path within a text, and that a few other paths have none. It returns false if a key
// looks like a path, which means nothing to encoding/json.
func decodeAll(text []byte, path Path, values map[Path]string) bool {
	var object map[string]json.RawMessage
	var array []json.RawMessage
	value := string(text)
	json.Unmarshal(text, &object)
	json.Unmarshal(text, &array)
	json.Unmarshal(text, &value)
	if string(text) == "null" || !json.Valid(text) {
		value = missing
	}
	values[path] = value
	values[path+".a"] = missing
	values[path+"[1]"] = missing
	ok := true
	for key, inner := range object {
		ok = ok && !strings.ContainsAny(key, ".[") && decodeAll(inner, path+Path("."+key), values)
	}
	for i, inner := range array {
		ok = ok && decodeAll(inner, Path(fmt.Sprintf("%s[%d]", path, i)), values)
	}
	return ok
}

func compareJSON(t *testing.T, line string) bool {
	if path, ok := ParsePath(line); ok {
		unmarked.JSON([]byte(`{"a":[{"b":1}]}`), path)
	}
	unmarked.JSON([]byte(line), ".a.b")
	// encoding/json replaces invalid UTF-8, and refuses NaN and the infinities.
	if !utf8.ValidString(line) || strings.Contains(line, "NaN") || strings.Contains(line, "Infinity") {
		return false
	}
	values := map[Path]string{}
	if !decodeAll(bytes.Trim([]byte(line), " \t\r\n"), "", values) {
		return false
	}
	for path, want := range values {
		if got := shown(unmarked.JSON([]byte(line), path)); got != want {
			t.Fatalf("%q of %q is %q, want %q", path, line, got, want)
		}
	}
	return true
}

func randomDuration(r *rand.Rand) string {
	amounts := several(r, 1, 3, func() string {
		return fmt.Sprintf("%.*f", r.IntN(6), 1000*r.Float64()) + pick(r, "ns", "us", "\u00b5s", "\u03bcs", "ms", "s", "m", "h")
	})
	return pick(r, pick(r, "", "+", "-")+strings.Join(amounts, ""), time.Duration(r.Int64()>>(1+r.IntN(63))).String())
}

// beyondGo matches the spaces and the units that time.ParseDuration lacks, and the bare 0 that only it accepts.
var beyondGo = regexp.MustCompile(`\s|d|sec|min|hour|^[+-]?0$`)

func compareDuration(t *testing.T, line string) bool {
	got := Duration([]byte(line))
	if beyondGo.MatchString(line) || math.Abs(got) >= math.MaxInt64/1e9 {
		return false
	}
	want, err := time.ParseDuration(line)
	tolerance := 1e-9*float64(strings.Count(line, ".")) + 1e-14*math.Abs(got) // Go cuts each fraction to whole ns.
	if math.IsNaN(got) != (err != nil) || math.Abs(got-want.Seconds()) > tolerance {
		t.Fatalf("%q is %v, want %v (%v)", line, got, want.Seconds(), err)
	}
	return true
}
