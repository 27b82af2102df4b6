package scan

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/internal/nonfinite"
	"github.com/aggrun/aggrun/internal/tools/testsize"
)

// author writes random records.
type author struct {
	*rand.Rand
	text []byte
}

var keys = []string{"a", "b", "c", "value0", "temp °C", `q"\`}

// record returns an object with random keys, some of them twice.
func (a *author) record() []byte {
	a.text = a.text[:0]
	a.object(0)
	return bytes.Clone(a.text)
}

func (a *author) add(text ...string) {
	for _, t := range text {
		if a.IntN(40) == 0 {
			a.text = append(a.text, " \n\t\r"[a.IntN(4)])
		}
		a.text = append(a.text, t...)
	}
}

func (a *author) object(depth int) {
	a.add("{")
	for i := range a.IntN(6) {
		if i > 0 {
			a.add(",")
		}
		a.add(a.quoted(keys[(i+a.IntN(2))%len(keys)]), ":")
		a.value(depth + 1)
	}
	a.add("}")
}

func (a *author) value(depth int) {
	switch kind := a.IntN(12); {
	case kind == 0 && depth < 4:
		a.object(depth)
	case kind == 1 && depth < 4:
		a.add("[")
		for i := range a.IntN(5) {
			if i > 0 {
				a.add(",")
			}
			a.value(depth + 1)
		}
		a.add("]")
	case kind < 4:
		a.add(a.quoted([]string{"", "x", "36.16", "a\nb\u2028", "Ä😀/", strings.Repeat("long ", a.IntN(9))}[a.IntN(6)]))
	case kind < 5:
		a.add([]string{"null", "true", "false"}[a.IntN(3)])
	default:
		a.add(a.number())
	}
}

func (a *author) number() string {
	switch a.IntN(5) {
	case 0:
		return strconv.FormatInt((a.Int64()-1<<62)>>a.IntN(63), 10)
	case 1:
		return strconv.FormatFloat(a.Float64()*100-50, 'f', a.IntN(17), 64)
	case 2:
		return strconv.FormatFloat(math.Ldexp(a.Float64()-0.5, a.IntN(600)-300), 'e', -1, 64)
	case 3:
		return strconv.FormatUint(a.Uint64(), 10)
	}
	return []string{"0", "-0", "0.0", "1e3", "1E-2", "9223372036854775807", "-9223372036854775807", "12345678901234567890123"}[a.IntN(8)]
}

// quoted writes a text as JSON, sometimes with the escapes that Python's json
// writes.
func (a *author) quoted(text string) string {
	if a.IntN(2) == 0 {
		b, _ := json.Marshal(text)
		return string(b)
	}
	if strings.ContainsAny(text, "\"\\\n") {
		return strconv.QuoteToASCII(strings.ReplaceAll(text, "😀", ""))
	}
	var b strings.Builder
	for _, unit := range text {
		if unit == '😀' {
			b.WriteString(`\ud83d\ude00`)
		} else {
			fmt.Fprintf(&b, `\u%04x`, unit)
		}
	}
	return `"` + b.String() + `"`
}

var paths = []string{"a", "a.b", "a.b.c", "a.value0", "b", "b[0]", "b[2].a", "c[1][1]", "value0", "temp °C", `q"\`, "absent", "absent.c"}

// find follows a path in a record that encoding/json has read.
func find(v any, path string) any {
	for _, step := range strings.Split(strings.ReplaceAll(path, "[", ".["), ".") {
		switch in := v.(type) {
		case map[string]any:
			v = in[step]
		case []any:
			i, err := strconv.Atoi(strings.Trim(step, "[]"))
			if err != nil || i >= len(in) {
				return nil
			}
			v = in[i]
		default:
			return nil
		}
	}
	return v
}

// check compares a value with that of encoding/json.
func check(record []byte, got Value, want any) error {
	var same bool
	switch want := want.(type) {
	case nil:
		same = got.Kind == Missing && math.IsNaN(got.Number)
	case bool:
		same = got.Kind == Boolean && (got.Integer == 1) == want
	case string:
		text := record[got.Start:got.End]
		if got.Escaped {
			text = Unescape(nil, text)
		}
		same = got.Kind == Text && string(text) == want
	case json.Number:
		number, _ := want.Float64()
		whole, err := want.Int64()
		same = math.Float64bits(got.Number) == math.Float64bits(number)
		if got.Kind == Integer {
			same = same && err == nil && got.Integer == whole
		} else {
			same = same && (got.Kind == Long || got.Kind == Number) && (got.Kind == Long) == !strings.ContainsAny(want.String(), ".eE")
		}
	default:
		same = got.Kind == Nest
	}
	if !same {
		return fmt.Errorf("got %+v, want %v", got, want)
	}
	return nil
}

// TestScan compares the values of random records with those of encoding/json.
func TestScan(t *testing.T) {
	a := &author{Rand: rand.New(rand.NewPCG(1, 2))}
	s := Envelope{}.New(paths, nil)
	for range testsize.Rounds(5000, 500_000) {
		record := a.record()
		values, err := s.Scan(record)
		if err != nil {
			t.Fatalf("%s\n%v", record, err)
		}
		var want any
		d := json.NewDecoder(bytes.NewReader(record))
		d.UseNumber()
		if err := d.Decode(&want); err != nil {
			t.Fatalf("%s\n%v", record, err)
		}
		for i, path := range paths {
			if err := check(record, values[i], find(want, path)); err != nil {
				t.Fatalf("%s\n%s: %v", record, path, err)
			}
		}
	}
}

// TestDamaged checks that a Scanner that remembers sound records accepts a damaged
// one only if encoding/json does.
func TestDamaged(t *testing.T) {
	a := &author{Rand: rand.New(rand.NewPCG(3, 4))}
	s := Envelope{}.New(paths, nil)
	var sound [300][]byte
	for i := range sound {
		sound[i] = a.record()
	}
	valid, n := 0, testsize.Rounds(25_000, 2_000_000)
	for range n {
		b := bytes.Clone(sound[a.IntN(len(sound))])
		for range 1 + a.IntN(2) {
			b = a.damage(b)
		}
		want := json.Valid(b) && bytes.TrimLeft(b, " \n\t\r")[0] == '{'
		if want {
			valid++
		}
		if _, err := s.Scan(b); (err == nil) != want && (err == nil || !strings.Contains(err.Error(), "a double can hold")) {
			t.Fatalf("%s\n%v, want %v", b, err, want)
		}
	}
	t.Logf("%d of %d were valid", valid, n)
}

func (a *author) damage(b []byte) []byte {
	at, to := a.IntN(len(b)), a.IntN(len(b))
	switch a.IntN(4) {
	case 0:
		b[at] = "{}[]\",:\\ 0-.eE1u\x01\xff"[a.IntN(18)]
	case 1:
		b = append(b[:at], b[at+1:]...)
	case 2:
		b = append(b[:at], b[max(at, to):]...)
	case 3:
		b = slices.Concat(b[:at], b[min(at, to):max(at, to)], b[at:])
	}
	if len(b) == 0 {
		return []byte{' ', '1'}
	}
	return b
}

// TestMistakes checks that an error names the byte and what was expected there.
func TestMistakes(t *testing.T) {
	s := Envelope{}.New([]string{"a"}, nil)
	for record, want := range map[string]string{
		``:                                  "invalid JSON at byte 0 of 0: found the end, expected {, which begins an object",
		`[1]`:                               `invalid JSON at byte 0 of 3: found "[", expected {, which begins an object`,
		"\x00\x00\x00\x00\x01":              `invalid JSON at byte 0 of 5: found "\x00", expected {, which begins an object`,
		`{"a":1`:                            "invalid JSON at byte 6 of 6: found the end, expected a comma or }",
		`{"a":1 "b":2}`:                     `invalid JSON at byte 7 of 13: found "\"", expected a comma or }`,
		`{"a" 1}`:                           `invalid JSON at byte 5 of 7: found "1", expected a colon`,
		`{a:1}`:                             `invalid JSON at byte 1 of 5: found "a", expected a key in quotes`,
		`{"a":1,}`:                          `invalid JSON at byte 7 of 8: found "}", expected a key in quotes`,
		`{"a":}`:                            `invalid JSON at byte 5 of 6: found "}", expected a value`,
		`{"a":None}`:                        `invalid JSON at byte 5 of 10: found "N", expected a value`,
		`{"a":01}`:                          `invalid JSON at byte 6 of 8: found "1", expected no digit after a leading 0`,
		`{"a":1.}`:                          `invalid JSON at byte 7 of 8: found "}", expected a digit`,
		`{"a":1e400}`:                       `invalid JSON at byte 5 of 11: found "1", expected a number that a double can hold`,
		`{"a":[1 2]}`:                       `invalid JSON at byte 8 of 11: found "2", expected a comma or ]`,
		`{"a":"x`:                           "invalid JSON at byte 7 of 7: found the end, expected the closing quote of the string",
		"{\"a\":\"x\n\"}":                   `invalid JSON at byte 7 of 10: found "\n", expected no control character in a string`,
		`{"a":"\x41"}`:                      `invalid JSON at byte 6 of 12: found "\\", expected an escape such as \n or \u00e9`,
		`{"a":1}{"a":2}`:                    `invalid JSON at byte 7 of 14: found "{", expected the end of the record`,
		`{"a":1}` + "\n" + `{}`:             `invalid JSON at byte 8 of 10: found "{", expected the end of the record`,
		`{"a":` + strings.Repeat("[", 1001): "invalid JSON at byte 1004 of 1006: found \"[\", expected at most 1000 nested values",
	} {
		if _, err := s.Scan([]byte(record)); err == nil || err.Error() != want {
			t.Errorf("%.40s: got %v, want %s", record, err, want)
		}
	}
}

// TestWords checks that NaN and infinity are missing, in all common spellings.
func TestWords(t *testing.T) {
	s := Envelope{}.New([]string{"a", "b"}, nil)
	for _, word := range strings.Fields("NaN -NaN nan -nan NAN Infinity +Infinity -Infinity inf -inf INF Inf +Inf -Inf -∞ -nan(ind) 1.#INF00 -1.#IND 1.#QNAN0") {
		record := `{"a":` + word + `,"b":2,"c":[` + word + ` ],"nan":"\" inf"}`
		values, err := s.Scan([]byte(record))
		if err != nil || values[0].Kind != Missing || values[1].Integer != 2 {
			t.Errorf("%s: %+v, %v", word, values, err)
		}
		if v, ok := ParseNumber([]byte(word)); !ok || v.Kind != Missing {
			t.Errorf("%q: %+v, %t", word, v, ok)
		}
		if got := string(nonfinite.Strict([]byte(record))); got != `{"a":null,"b":2,"c":[null ],"nan":"\" inf"}` {
			t.Errorf("%s: Strict gives %s", word, got)
		}
	}
	for _, word := range []string{"", "+", "+-inf", "info", "nano", "inf0", "1.#"} {
		if _, ok := ParseNumber([]byte(word)); ok {
			t.Errorf("%q is read as a number", word)
		}
	}
}

// TestKeysWithPoints checks that a path also matches the key that is spelt like it.
func TestKeysWithPoints(t *testing.T) {
	s := Envelope{}.New([]string{"cpu.load", "PM2.5", "a.b.c"}, nil)
	for _, record := range []string{
		`{"cpu.load":1,"PM2.5":2,"a":{"b":{"c":3}}}`,
		`{"cpu":{"load":1},"PM2.5":2,"a":{"b.c":3}}`,
		`{"cpu":{"load":1},"PM2":{"5":2},"a.b.c":3}`,
	} {
		values, err := s.Scan([]byte(record))
		if err != nil || values[0].Integer != 1 || values[1].Integer != 2 || values[2].Integer != 3 {
			t.Errorf("%s: %+v, %v", record, values, err)
		}
	}
}

// TestEmptyKey checks that the path of an empty key is not taken for that of its object.
func TestEmptyKey(t *testing.T) {
	s := Envelope{}.New([]string{"x", "x."}, nil)
	for record, want := range map[string][2]int64{`{"x":7}`: {7, 0}, `{"x":{"":1}}`: {0, 1}} {
		values, err := s.Scan([]byte(record))
		if err != nil || values[0].Integer != want[0] || values[1].Integer != want[1] {
			t.Errorf("%s: %+v, %v", record, values, err)
		}
	}
}

// TestNews checks that News lists an open key if, and only if, its value is a
// number.
func TestNews(t *testing.T) {
	s := Envelope{}.New([]string{"known", "named"}, func(path string, inner bool) (number, inside bool) {
		return path != "known" && path != "closed" && (!inner || path == "in.x" || path == "in.a.b"), path == "in" || path == "in.a"
	})
	for record, want := range map[string]string{
		`{"known":1,"closed":2,"a":"3","b":null,"c":{"d":4}}`: "[]",
		`{"known":1,"a":3,"b":4.5,"c":{"d":4}}`:               "[a b]",
		`{"named":"36.16"}`:                                   "[]",
		`{"named":1}`:                                         "[named]",
		`{"in":{"x":1,"y":2,"a":{"b":3,"c":4}}}`:              "[in.x in.a.b]",
		`{"in":[{"x":1}],"a":{"x":1},"in.x":5}`:               "[in.x]",
		`{"in":{"x":"1","a":null}}`:                           "[]",
	} {
		for range 3 {
			if _, err := s.Scan([]byte(record)); err != nil || fmt.Sprint(s.News()) != want {
				t.Errorf("%s: got %v, %v; want %s", record, s.News(), err, want)
			}
		}
	}
}

// TestFullMemory checks that records whose keys keep changing are read correctly,
// in bounded memory.
func TestFullMemory(t *testing.T) {
	s := Envelope{}.New([]string{"last"}, func(string, bool) (number, inside bool) { return false, false })
	for i := range 50_000 {
		record := fmt.Appendf(nil, `{"key-%060d":1,"last":%d}`, i, i)
		values, err := s.Scan(record)
		if err != nil || values[0].Integer != int64(i) {
			t.Fatalf("%s: %+v, %v", record, values, err)
		}
	}
	if s.kept > maxKept || len(s.root.shape) > maxShape {
		t.Errorf("kept %d bytes and %d members", s.kept, len(s.root.shape))
	}
}

// TestNewsWhenFull checks that News is complete when the memory is full.
func TestNewsWhenFull(t *testing.T) {
	s := Envelope{}.New(nil, func(string, bool) (number, inside bool) { return true, false })
	for i := range 20_000 {
		key := fmt.Sprintf("key-%0100d", i)
		if _, err := s.Scan(fmt.Appendf(nil, `{%q:"x"}`, key)); err != nil || len(s.News()) > 0 {
			t.Fatal(err, s.News())
		}
		if _, err := s.Scan(fmt.Appendf(nil, `{%q:1}`, key)); err != nil || len(s.News()) != 1 || s.News()[0] != key {
			t.Fatal(err, s.News())
		}
	}
}

// TestAnyOrder checks that keys may come in any order, without allocations once
// they are known.
func TestAnyOrder(t *testing.T) {
	r := rand.New(rand.NewPCG(7, 8))
	var members, paths []string
	for i := range 30 {
		paths = append(paths, fmt.Sprintf("value%d", i))
		members = append(members, fmt.Sprintf(`"value%d":%d`, i, i), fmt.Sprintf(`"text%d":"x"`, i))
	}
	s := Envelope{}.New(paths, func(string, bool) (number, inside bool) { return true, false })
	var records [500][]byte
	for i := range records {
		r.Shuffle(len(members), func(i, j int) { members[i], members[j] = members[j], members[i] })
		records[i] = []byte("{" + strings.Join(members, ",") + "}")
	}
	next := 0
	allocations := testing.AllocsPerRun(3000, func() {
		values, err := s.Scan(records[next%len(records)])
		next++
		for i := range values {
			if err != nil || values[i].Integer != int64(i) {
				t.Fatal(values[i], err)
			}
		}
	})
	if allocations > 2 { // a few members are remembered again now and then
		t.Errorf("%v allocations a record", allocations)
	}
}

func TestNoAllocations(t *testing.T) {
	a := &author{Rand: rand.New(rand.NewPCG(5, 6))}
	s := Envelope{}.New(paths, func(string, bool) (number, inside bool) { return true, false })
	record := a.record()
	for i := 0; len(record) < 200; i++ {
		record = a.record()
	}
	if n := testing.AllocsPerRun(100, func() { _, _ = s.Scan(record) }); n > 0 {
		t.Errorf("%v allocations a record", n)
	}
}

// sameValues compares the values of two records. Texts are compared as they are written.
func sameValues(record []byte, values []Value, other []byte, others []Value) bool {
	return slices.EqualFunc(values, others, func(v, o Value) bool {
		text := string(record[v.Start:v.End]) == string(other[o.Start:o.End])
		v.Start, v.End, o.Start, o.End = 0, 0, 0, 0
		bits := math.Float64bits(v.Number) == math.Float64bits(o.Number)
		v.Number, o.Number = 0, 0
		return text && bits && v == o
	})
}

// FuzzScan compares what a Scanner accepts as a record with encoding/json, for a
// new Scanner and for one that knows the record. In an envelope, the record has the same values.
func FuzzScan(f *testing.F) {
	a := &author{Rand: rand.New(rand.NewPCG(9, 10))}
	for range 50 {
		f.Add(a.record())
	}
	f.Fuzz(func(t *testing.T, record []byte) {
		trimmed := bytes.TrimLeft(record, " \n\t\r")
		want := len(trimmed) > 0 && trimmed[0] == '{' && json.Valid(nonfinite.Strict(record))
		s := Envelope{}.New(paths, func(string, bool) (number, inside bool) { return true, false })
		around := Envelope{Within: "w[1].in"}.New(paths, func(string, bool) (number, inside bool) { return true, false })
		unpredicted := outcome(s, record)
		if predicted := outcome(s, record); predicted != unpredicted {
			t.Fatalf("%q: %s at first, and then %s", record, unpredicted, predicted)
		}
		for range 3 {
			values, err := s.Scan(record)
			wrapped := slices.Concat([]byte(`{"w":[0,{"in":`), record, []byte(`}]}`))
			inner, innerErr := around.Scan(wrapped)
			if innerErr == nil && err == nil && (!sameValues(record, values, wrapped, inner) || !slices.Equal(s.News(), around.News()) || around.Base().Kind != Nest) {
				t.Fatalf("%q: %+v in an envelope, %+v without", record, inner, values)
			}
			if err == nil && innerErr != nil && !strings.Contains(innerErr.Error(), "nested values") {
				t.Fatalf("%q in an envelope: %v", record, innerErr)
			}
			if (err == nil) != want && (err == nil || !strings.Contains(err.Error(), "a double can hold") && !strings.Contains(err.Error(), "nested values")) {
				t.Fatalf("%q: %v, want %v", record, err, want)
			}
			for _, v := range values {
				if err == nil && v.Kind == Text && v.Escaped {
					Unescape(nil, record[v.Start:v.End])
				}
			}
		}
	})
}
