package textparts

import (
	"bytes"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/timestring"
)

// This file tests the time and the memory that the parsers take. It includes the layouts, which read the same lines.

var layout, _ = timestring.NewLayout("%d %b %Y %T.%f %Z")

// parsers has a usual line for each parser, and hostile ones in which the part between < and > is repeated.
var parsers = map[string]struct {
	parse   func(line []byte)
	usual   string
	hostile []string
}{
	"word": {
		func(line []byte) { unmarked.Word(line, -1) },
		`10.0.0.1 - - [24/Dec/2026:18:00:00 +0100] "GET /a\" HTTP/1.1" 200 512`,
		[]string{`<a >`, `<[ >`, `<[]>`, `<">`, `"<\">`, `"<\\>"`, `< >`},
	},
	"csv": {
		func(line []byte) { unmarked.CSV(line, -1, []byte(",")) },
		`allow,"web, ""mail""",443,"20"`,
		[]string{`<,>`, `"<"">"`, `<"",>`, `"<,>`, `< >`, `<a",>`},
	},
	"logfmt": {
		func(line []byte) { unmarked.Logfmt(line, []byte("a")) },
		`level=info msg="job \"7\" done" a="b c"`,
		[]string{`<a >`, `<=>`, `<b=" >`, `<">`, `a="<\">"`, `a="<\ud83d>"`, `a="<\uzzzz\q>"`},
	},
	"json": {
		func(line []byte) { unmarked.JSON(line, ".a.a[1]") },
		`{"level":"info","msg":"caf\u00e9\n","took":0.25,"a":{"a":[1,"b"]}}`,
		[]string{`<[>`, `<{"a":>`, `{<"a":{"a":[1,"\n"]},>"b":1}`, `{"<\ud83d>":1}`, `{"a.a":[<1,>1]}`, `<1>`, `"<\">`},
	},
	"duration": {
		func(line []byte) { Duration(line) },
		"1m2.5s",
		[]string{`<1s>`, `<9>s`, `0.<1>s`, `1<s>`, `1< >s`},
	},
	"layout": {
		func(line []byte) { layout.Parse(line, 0) },
		"24 Dec 2026 18:00:00.250 UTC",
		[]string{`< >`, `1< >Dec`, `1 Dec 2026 18:00:00.<1>`, `1 Dec 2026 18:00:00.1 <A>`},
	},
}

func TestUsualLinesAllocateNothing(t *testing.T) {
	for name, p := range parsers {
		line := []byte(p.usual)
		if n := testing.AllocsPerRun(100, func() { p.parse(line) }); n > 0 {
			t.Errorf("%s allocates %v times", name, n)
		}
	}
}

// isLinear compares one long line with 1,024 short ones of the same total size. On a machine of any speed, the long one
// takes about as long if the work is linear, and up to 1,024 times as long if it is quadratic. Other processes can only
// slow a run down, so the fastest runs count.
func isLinear(parse func([]byte), pattern string, size int) bool {
	before, rest, _ := strings.Cut(pattern, "<")
	repeated, after, _ := strings.Cut(rest, ">")
	took := func(lines int) time.Duration {
		line := []byte(before + strings.Repeat(repeated, size/lines/len(repeated)) + after)
		start := time.Now()
		for range lines {
			parse(line)
		}
		return time.Since(start)
	}
	short := time.Duration(math.MaxInt64)
	for range 3 {
		short = min(short, took(1024))
	}
	for range 20 {
		if took(1) <= 30*short {
			return true
		}
	}
	return false
}

func TestHostileLinesTakeLinearTime(t *testing.T) {
	for name, p := range parsers {
		for _, pattern := range p.hostile {
			if !isLinear(p.parse, pattern, 1<<20) {
				t.Errorf("%s is not linear on %s", name, pattern)
			}
		}
	}
	quadratic := func(line []byte) {
		for i := range line {
			_ = bytes.LastIndexByte(line[i:], ']')
		}
	}
	if isLinear(quadratic, "<[>", 1<<12) {
		t.Error("a quadratic parser passes for linear")
	}
}

func BenchmarkUsualLines(b *testing.B) {
	for name, p := range parsers {
		b.Run(name, func(b *testing.B) {
			line := []byte(p.usual)
			for b.Loop() {
				p.parse(line)
			}
		})
	}
}
