package spec

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"unicode/utf8"
	"unsafe"

	"github.com/aggrun/aggrun/internal/tools/testsize"
)

// encoder writes texts in one style of literal, and records where it puts each
// character.
type encoder struct {
	*rand.Rand
	ends string // line breaks of the finished file; until then they are line feeds
	out  []byte // the file so far
	at   []int  // for each byte of the text so far, and at last for its end
}

// put writes s, which stands for c.
func (e *encoder) put(c rune, s string) {
	for range utf8.RuneLen(c) {
		e.at = append(e.at, len(e.out))
	}
	e.add(s)
}

func (e *encoder) add(s string) { e.out = append(e.out, s...) }

func (e *encoder) chance(percent int) bool { return e.IntN(100) < percent }

// text returns random words, mixed with characters that are difficult in this
// style.
func (e *encoder) text(hard []rune) []rune {
	letters := []rune("abcxyz0189+-*/()<>=.&|$é°世界😀\u0301ß")
	text := []rune{'v'}
	for n := e.IntN(30); len(text) < n; {
		c := letters[e.IntN(len(letters))]
		if e.chance(30) {
			c = hard[e.IntN(len(hard))]
		}
		text = append(text, c)
	}
	return append(text, 'w')
}

// lone reports whether text[i] has no white space beside it.
func lone(text []rune, i int) bool {
	return i > 0 && i+1 < len(text) && !strings.ContainsRune(" \t\n", text[i-1]) && !strings.ContainsRune(" \t\n", text[i+1])
}

const deeper = "\n        " // a line break inside a value

// style is one way to write a text in a file.
type style struct {
	name, ext string
	block     bool // it cannot be written within a line
	hard      string
	write     func(*encoder, []rune)
}

var styles = []style{
	{"plain", ".yaml", false, " '\"\\#!:", func(e *encoder, text []rune) {
		text = plainRunes(text)
		for _, c := range text {
			e.put(c, string(c))
		}
		e.at = append(e.at, len(e.out))
	}},
	{"plain lines", ".yaml", true, " \n'\"\\#!:,[]{}", func(e *encoder, text []rune) {
		e.folded(plainRunes(text), func(c rune) { e.put(c, string(c)) })
		e.at = append(e.at, len(e.out))
	}},
	{"single", ".yaml", false, " \t'\"\\#!:,[]{}", func(e *encoder, text []rune) {
		e.add("'")
		e.folded(text, e.single)
		e.at = append(e.at, len(e.out))
		e.add("'")
	}},
	{"single lines", ".yaml", true, " \n\t'\"\\#!:,[]{}", func(e *encoder, text []rune) {
		e.add("'")
		e.folded(tidy(text), e.single)
		e.at = append(e.at, len(e.out))
		e.add("'")
	}},
	{"double", ".yaml", false, " \t\n\r\x01\u0085\u2028\u00a0'\"\\#!:,[]{}", func(e *encoder, text []rune) {
		e.add(`"`)
		for _, c := range text {
			e.double(c, false)
		}
		e.at = append(e.at, len(e.out))
		e.add(`"`)
	}},
	{"double lines", ".yaml", true, " \n\t\r'\"\\#!:,[]{}", func(e *encoder, text []rune) {
		e.add(`"`)
		broken := false
		for i, c := range text {
			switch {
			case c == ' ' && lone(text, i) && !broken && e.chance(30):
				e.put(c, deeper)
				broken = true
				continue
			case e.chance(10):
				e.add(`\` + deeper)
				broken = true
			}
			e.double(c, broken)
			broken = false
		}
		e.at = append(e.at, len(e.out))
		e.add(`"`)
	}},
	{"block", ".yaml", true, " \n\n\t'\"\\#!:,[]{}", func(e *encoder, text []rune) {
		text = e.header('|', text)
		for i, c := range text {
			e.put(c, strings.ReplaceAll(string(c), "\n", breakAfter(text, i)))
		}
		e.endBlock(text)
	}},
	{"folded", ".yaml", true, "   \n\t'\"\\#!:,[]{}", func(e *encoder, text []rune) {
		text = e.header('>', text)
		e.foldedLines(text)
		e.endBlock(text)
	}},
	{"json", ".json", false, " \t\n\r\x01'\"\\/#!:,[]{}", func(e *encoder, text []rune) {
		e.add(`"`)
		for _, c := range text {
			e.cueChar(c, "", c < ' ', "uj")
		}
		e.at = append(e.at, len(e.out))
		e.add(`"`)
	}},
	{"cue", ".cue", false, " \t\n\r\x01'\"\\/#!:,[]{}", cueLine("")},
	{"cue #", ".cue", false, " \t\n\r\x01'\"\\/#!:,[]{}", cueLine("#")},
	{"cue ##", ".cue", false, " \t\n\r\x01'\"\\/#!:,[]{}", cueLine("##")},
	{"cue lines", ".cue", true, " \t\n\r\x01'\"\\/#!:,[]{}", cueLines("")},
	{"cue lines #", ".cue", true, " \t\n\r\x01'\"\\/#!:,[]{}", cueLines("#")},
}

// plainRunes replaces what would end a plain scalar.
func plainRunes(text []rune) []rune {
	s := string(tidy(text))
	for _, bad := range []string{": ", " #", ":\n", "\n#"} {
		s = strings.ReplaceAll(s, bad, "_")
	}
	return []rune(strings.ReplaceAll(s, "\t", "_"))
}

// tidy replaces white space beside line breaks.
func tidy(text []rune) []rune {
	var tidied []rune
	for i, c := range text {
		if (c == ' ' || c == '\t') && (text[i-1] == '\n' || text[i+1] == '\n') || c == '\n' && (text[i-1] == ' ' || text[i-1] == '\t') {
			c = '_'
		}
		tidied = append(tidied, c)
	}
	return tidied
}

// folded writes each line break with an additional one, and some single spaces as a
// line break.
func (e *encoder) folded(text []rune, char func(rune)) {
	for i, c := range text {
		switch {
		case c == '\n':
			e.put(c, deeper)
			if text[i+1] != '\n' {
				e.add(deeper)
			}
		case c == ' ' && lone(text, i) && text[i+1] != '#' && strings.ContainsRune(string(text), '\n') && e.chance(50):
			e.put(c, deeper)
		default:
			char(c)
		}
	}
}

func (e *encoder) single(c rune) { e.put(c, strings.ReplaceAll(string(c), "'", "''")) }

func (e *encoder) double(c rune, mustEscape bool) {
	escapes := map[rune][]string{'\n': {`\n`, `\x0a`}, '\t': {`\t`, "\\\t"}, '\r': {`\r`}, ' ': {`\ `, `\x20`}, '"': {`\"`}, '\\': {`\\`},
		'\u0085': {`\N`}, '\u2028': {`\L`}, '\u00a0': {`\_`}}
	raw := c >= ' ' && !strings.ContainsRune("\"\\\u0085\u2028", c) && !(mustEscape && c == ' ')
	switch list := escapes[c]; {
	case raw && e.chance(80):
		e.put(c, string(c))
	case len(list) > 0 && e.chance(80):
		e.put(c, list[e.IntN(len(list))])
	case c < 0x10000:
		e.put(c, fmt.Sprintf(`\u%04x`, c))
	default:
		e.put(c, fmt.Sprintf(`\U%08X`, c))
	}
}

// header starts a block scalar, and adds a random number of line breaks to its end.
func (e *encoder) header(kind byte, text []rune) []rune {
	if e.chance(30) {
		text = append([]rune([]string{" ", "\n", "  \n", "\t"}[e.IntN(4)]), text...)
	}
	breaks := e.IntN(3)
	text = append(text, []rune(strings.Repeat("\n", breaks))...)
	indicators := []string{"-", "", "+"}[breaks]
	if strings.ContainsRune(" \n\t", text[0]) || e.chance(30) {
		if e.chance(50) {
			indicators = "2" + indicators
		} else {
			indicators += "2"
		}
	}
	e.add(string(kind) + indicators)
	if e.chance(30) {
		e.add(" # why not")
	}
	e.add(deeper)
	return text
}

// foldedLines writes text for >. Lines that start with white space keep their line
// breaks, and so do the lines before them.
func (e *encoder) foldedLines(text []rune) {
	start := true // of a line
	spaced, before := false, true
	for i, c := range text {
		if start && c != '\n' {
			spaced, start = c == ' ' || c == '\t', false
		}
		switch {
		case c == '\n':
			start = true
			e.put(c, breakAfter(text, i))
			next := strings.TrimLeft(string(text[i:]), "\n")
			if text[max(i-1, 0)] != '\n' && i > 0 {
				before = spaced
			}
			last := i+1 < len(text) && text[i+1] != '\n'
			if last && !before && next[0] != ' ' && next[0] != '\t' && strings.TrimLeft(string(text[:i]), "\n") != "" {
				e.add(deeper)
			}
		case c == ' ' && lone(text, i) && !spaced && e.chance(50):
			e.put(c, deeper)
		default:
			e.put(c, string(c))
		}
	}
}

// breakAfter returns the line break that stands for text[i]. The last one is
// written with what follows the block.
func breakAfter(text []rune, i int) string {
	if i+1 == len(text) {
		return ""
	}
	return deeper
}

// endBlock records the end: after the last line with content.
func (e *encoder) endBlock(text []rune) {
	s := string(text)
	if bare := strings.TrimRight(s, "\n"); bare != s {
		e.at = append(e.at, e.at[len(bare)])
		return
	}
	e.at = append(e.at, len(e.out))
}

func cueLine(hash string) func(*encoder, []rune) {
	return func(e *encoder, text []rune) {
		e.add(hash + `"`)
		for _, c := range text {
			e.cueChar(c, hash, c == '\n' || c == '\r' || c == '"' || c == '\\', "uU")
		}
		e.at = append(e.at, len(e.out))
		e.add(`"` + hash)
	}
}

func cueLines(hash string) func(*encoder, []rune) {
	return func(e *encoder, text []rune) {
		e.add(hash + `"""` + deeper)
		for i, c := range text {
			switch {
			case c == '\n' && i+1 < len(text) && text[i+1] == '\n' && e.ends == "\n" && e.chance(50):
				e.put(c, "\n") // an empty line need not be indented
				e.put('\n', deeper)
			case c == '\n' && e.chance(70):
				e.put(c, deeper)
			default:
				e.cueChar(c, hash, c == '\n' || c == '\r' || c == '"' || c == '\\', "uU")
			}
		}
		e.at = append(e.at, len(e.out))
		e.add(deeper + `"""` + hash)
	}
}

// cueChar writes c as it is or as an escape. Control characters have escapes of
// their own; numeric escapes work for every character. JSON has no U, so it needs
// two escapes for a large character.
func (e *encoder) cueChar(c rune, hash string, mustEscape bool, numbers string) {
	escapes := map[rune]string{'\n': "n", '\t': "t", '\r': "r", '"': `"`, '\\': `\`, '/': "/"}
	mustEscape = mustEscape || c == '"' || c == '\\'
	escape := escapes[c]
	switch {
	case !mustEscape && e.chance(80):
		e.put(c, string(c))
	case escape != "" && e.chance(80):
		e.put(c, `\`+hash+escape)
	case c < 0x10000:
		e.put(c, fmt.Sprintf(`\%su%04X`, hash, c))
	case numbers == "uj" || e.chance(50):
		e.put(c, fmt.Sprintf(`\%su%04x\%[1]su%04[3]x`, hash, 0xD800+(c-0x10000)>>10, 0xDC00+(c-0x10000)&0x3FF))
	default:
		e.put(c, fmt.Sprintf(`\%sU%08x`, hash, c))
	}
}

// perFile is the number of texts in a file.
const perFile = 200

// byteOrder are the possible starts of a file: none, or a byte order mark.
var byteOrder = [2]string{"", "\ufeff"}

// file writes many texts to one file, all on one line if within is set.
func (s style) file(e *encoder, within bool) (at [][]int) {
	open, separate, end := "pipelines:\n  p:\n    source: a\n    window: 1s\n    aggregates:", "\n      ", "\n"
	switch {
	case s.ext != ".yaml":
		open, separate, end = `{"pipelines": {"p": {"source": "a", "window": "1s", "aggregates": {`, "\n\t", "}}}}\n"
	case within:
		open, separate, end = "pipelines: {p: {source: a, window: 1s, aggregates: {", " ", "}}}\n"
	}
	if within {
		separate = " "
	}
	e.add(open)
	for i := range perFile {
		key := fmt.Sprintf("a%d: ", i)
		if s.ext == ".json" {
			key = fmt.Sprintf(`"a%d": `, i)
		}
		if i > 0 && (within || s.ext == ".json") {
			e.add(",")
		}
		e.add(separate + key)
		if s.ext == ".yaml" && e.chance(20) {
			properties := []string{"&x ", "!!str ", "! ", "&y !!str ", "!!str &y  "}[e.IntN(5)]
			if properties == "! " && strings.HasPrefix(s.name, "plain") { // Load refuses that as a dropped negation.
				properties = "&z "
			}
			e.add(properties)
		}
		text := e.text([]rune(s.hard))
		e.at = nil
		s.write(e, text)
		at = append(at, e.at)
	}
	e.add(end)
	return at
}

// TestErrorAt checks that every character of a random text is found where it was
// written, in every style. Files have line feeds alone or carriage returns too, and
// some have a byte order mark.
func TestErrorAt(t *testing.T) {
	for i, s := range styles {
		for _, within := range []bool{false, true} {
			if within && s.block {
				continue
			}
			for j, ends := range []string{"\n", "\r\n"} {
				if !testsize.Long() && (i%2 != j || within != (i%4 < 2)) {
					continue // one of the two by default
				}
				t.Run(fmt.Sprintf("%s,%v,%q", s.name, within, ends), func(t *testing.T) {
					e := &encoder{Rand: rand.New(rand.NewPCG(1, 2)), ends: ends}
					s.check(t, e, s.file(e, within))
				})
			}
		}
	}
}

func (s style) check(t *testing.T, e *encoder, at [][]int) {
	t.Helper()
	name, file := "a"+s.ext, string(e.out)
	write(t, map[string]string{name: byteOrder[len(file)%2] + strings.ReplaceAll(file, "\n", e.ends)})
	loaded, err := Load([]string{name}, Options{})
	if err != nil {
		t.Fatal(err)
	}
	p := loaded.Pipelines[0]
	for i, n := range p.Aggregates {
		if len(at[i]) != len(n.Text)+1 {
			t.Fatalf("%d: the test writes %d bytes, and CUE reads %q\n%s", i, len(at[i])-1, n.Text, file[at[i][0]:at[i][len(at[i])-1]])
		}
		for offset := range len(n.Text) + 1 {
			line, column := lineAt(file, at[i][offset])
			want := fmt.Sprintf("%s:%d:%d", name, 1+strings.Count(file[:at[i][offset]], "\n"), column+1)
			got := p.ErrorAt("aggregates."+n.Name, offset, "wrong")
			if got.Pos.String() != want || got.Source != line || got.Text != "" {
				t.Fatalf("byte %d of %q: got %v\nwant it at %s", offset, n.Text, got, want)
			}
		}
	}
}

// TestOneLine checks a whole spec on one line, as a program may write it. Its
// excerpts share that line, and columns are right after characters of several
// bytes.
func TestOneLine(t *testing.T) {
	const text = `{"pipelines": {"p": {"description": "café 🔭", "source": "a", "window": "1s", "aggregates": {"x": "max(a)", "y": "min(b)"}}}}`
	for _, name := range []string{"a.yaml", "a.json", "a.cue"} {
		write(t, map[string]string{name: text})
		s, err := Load([]string{name}, Options{})
		if err != nil {
			t.Fatal(err)
		}
		p := s.Pipelines[0]
		if got, want := p.ErrorAt("aggregates.y", len("min("), "wrong").Pos.Column, 1+strings.Index(text, "b)"); got != want {
			t.Errorf("%s: found in column %d, want %d", name, got, want)
		}
		x, y := p.origins.excerpts["pipelines.p.aggregates.x"], p.origins.excerpts["pipelines.p.aggregates.y"]
		if unsafe.StringData(x.lines) != unsafe.StringData(y.lines) {
			t.Errorf("%s: two expressions on one line hold it twice", name)
		}
	}
}
