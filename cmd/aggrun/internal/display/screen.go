package display

import (
	"fmt"
	"io"
	"math"
	"os"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/term"

	"github.com/aggrun/aggrun/internal/arrayfield"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/broker/results"
	"github.com/aggrun/aggrun/pipeline/core/planner"
)

// screen shows the newest results in place: a line for each topic or group, with its last values as
// a curve.
type screen struct {
	w      io.Writer
	size   func() (width, height int)
	colour bool
	plans  []*planner.Plan

	lines []*curve
	drawn []int // how wide the lines on the terminal are
}

// curve is a line of the screen.
type curve struct {
	of          results.Series
	name        string
	measure     results.Measure
	past        []float64
	text        string    // the newest result in quotes, if it is a string
	elements    []float64 // the newest result, if it is of [:]
	low, high   float64
	count, size float64 // records and seconds of the newest window
}

const (
	pastKept  = 200 // values
	spareRows = 6   // of the terminal, for what stands above and below
)

// Live returns a screen if out is a terminal that can show it. Otherwise it returns rows, and leaves out
// results from before begin, since they would fill a log. env looks up environment variables.
func Live(out io.Writer, env func(string) (string, bool), plans []*planner.Plan, begin time.Time) Display {
	terminal := terminalOf(out)
	name, _ := env("TERM")
	if terminal == nil || name == "dumb" || name == "" || runtime.GOOS == "windows" {
		hops := slices.ContainsFunc(plans, func(p *planner.Plan) bool { return p.Spec.Window.Advance < p.Spec.Window.Size })
		return since{Rows(out, "table", plans, false), begin, hops}
	}
	plain, set := env("NO_COLOR")
	return &screen{w: out, colour: !set || plain == "", plans: plans, size: func() (int, int) { return sizeOf(terminal) }}
}

// terminalOf returns the terminal that results go to, or nil.
func terminalOf(out io.Writer) *os.File {
	if file, ok := out.(*os.File); ok && term.IsTerminal(int(file.Fd())) {
		return file
	}
	return nil
}

// IsTerminal reports whether a person reads out, and not a program.
func IsTerminal(out io.Writer) bool { return terminalOf(out) != nil }

func sizeOf(terminal *os.File) (width, height int) {
	width, height, err := term.GetSize(int(terminal.Fd()))
	if err != nil || width <= 0 {
		return 80, 24
	}
	return width, height
}

// Write takes a result over.
func (v *screen) Write(r *results.Record) error {
	v.curve(r).add(r)
	return nil
}

// add makes a result the newest point of the curve.
func (c *curve) add(r *results.Record) {
	c.count, c.size = r.Number(results.Count), r.Size().Seconds()
	c.low, c.high = math.NaN(), math.NaN()
	if c.measure.Low != "" {
		c.low, c.high = r.Number(c.measure.Low), r.Number(c.measure.High)
	}
	c.text = ""
	if text, ok := r.Text(c.measure.Mid); ok {
		c.text = strconv.Quote(text)
	}
	if c.measure.Operation != "" { // The array of an aggregate is a list.
		c.elements = arrayfield.InColumn(r.Names, r.Values, c.measure.Mid)
	}
	c.past = append(c.past, r.Number(c.measure.Mid))
	c.past = c.past[max(0, len(c.past)-pastKept):]
}

// curve returns the line of a result's series.
func (v *screen) curve(r *results.Record) *curve {
	of := results.Series{Sink: r.Topic, Key: r.Key}
	i, known := slices.BinarySearchFunc(v.lines, of, func(c *curve, of results.Series) int { return c.of.Compare(of) })
	if !known {
		c := &curve{of: of, name: of.Name()}
		for _, p := range v.plans {
			if p.Writes(r.Topic) {
				if all := r.Measures(&p.Spec); len(all) > 0 {
					c.measure = all[0]
				}
				c.name = sizeName(p, r.Topic) + of.Name()
			}
		}
		v.lines = slices.Insert(v.lines, i, c)
	}
	return v.lines[i]
}

// sizeName tells the lines of a pipeline with rollups apart.
func sizeName(p *planner.Plan, sink string) string {
	if len(p.Spec.Rollups) == 0 {
		return ""
	}
	return p.SizeOf(sink).Spec.Window.Length() + ": "
}

// Flush shows the newest results.
func (v *screen) Flush() error { return v.redraw(v.draw) }

// redraw writes the lines that draw returns over those that were drawn before.
func (v *screen) redraw(draw func(width, height int) []string) error {
	if len(v.lines) == 0 {
		return nil
	}
	width, height := v.size()
	var b strings.Builder
	if up := v.rows(width); up > 0 {
		fmt.Fprintf(&b, "\x1b[%dA\x1b[J", up)
	}
	v.drawn = v.drawn[:0]
	for _, line := range draw(width, max(1, height-spareRows)) {
		b.WriteString(line + "\n")
		v.drawn = append(v.drawn, width)
	}
	_, err := io.WriteString(v.w, b.String())
	return err
}

// rows returns how many rows the lines take that were drawn: a terminal that became narrower has wrapped
// them.
func (v *screen) rows(width int) (n int) {
	for _, wide := range v.drawn {
		n += (wide + width - 1) / max(width, 1)
	}
	return n
}

const figuresWide = 4 * 10 // line, low, high and count

// draw returns the lines for a terminal of this size. It leaves out what does not fit.
func (v *screen) draw(width, height int) (lines []string) {
	names := 5
	for _, c := range v.lines {
		names = max(names, len([]rune(c.name)))
	}
	names = min(names, max(8, width/3))
	room := min(width-names-figuresWide-4, pastKept)
	first := v.lines[0].measure
	heading := fit("TOPIC", names)
	if room >= 8 {
		heading += "  " + fit(strings.ToUpper(strings.ReplaceAll(first.Mid, "_", " ")), room)
	}
	heading += fmt.Sprintf("%10s%10s%10s%10s", "NOW", "LOW", "HIGH", "RECORDS")
	lines = append(lines, cutTo(heading, width))
	for _, c := range v.lines[:min(len(v.lines), height)] {
		line := fit(c.name, names)
		if room >= 8 {
			line += "  " + v.paint(c.recentSparks(room))
		}
		places := c.places()
		figures := fmt.Sprintf("%10s%10s%10s", short(c.past[len(c.past)-1], places), short(c.low, places), short(c.high, places))
		if c.text != "" {
			figures = "  " + fit(c.text, 28)
		} else if c.elements != nil {
			figures = "  " + fit(c.arrayText(28), 28)
		}
		line += fmt.Sprintf("%s%10.0f", figures, c.count)
		if room < 8 {
			line = cutTo(line, width)
		}
		lines = append(lines, line)
	}
	if more := len(v.lines) - height; more > 0 {
		lines = append(lines, cutTo(words.More(more), width))
	}
	return lines
}

// paint gives a curve its colour.
func (v *screen) paint(text string) string {
	if !v.colour {
		return text
	}
	return "\x1b[34m" + text + "\x1b[0m"
}

// sparks draws values as blocks, from the least to the greatest of them.
func sparks(values []float64) string {
	const blocks = "▁▂▃▄▅▆▇█"
	low, high := math.Inf(1), math.Inf(-1)
	for _, v := range values {
		if !math.IsNaN(v) {
			low, high = min(low, v), max(high, v)
		}
	}
	var b strings.Builder
	for _, v := range values {
		switch {
		case math.IsNaN(v):
			b.WriteRune(' ')
		case high == low || math.IsInf(high-low, 0):
			b.WriteRune('▄')
		default:
			b.WriteRune([]rune(blocks)[int((v-low)/(high-low)*7.999)])
		}
	}
	return b.String()
}

// places returns how many decimals the values of a line have: the same in all windows, so that they
// can be read while they change.
func (c *curve) places() int {
	most := 0.0
	for _, v := range c.past {
		if !math.IsNaN(v) {
			most = max(most, math.Abs(v))
		}
	}
	if !(most > 0 && most < 1e7 && most > 1e-4) {
		return -1
	}
	return max(0, 2-int(math.Floor(math.Log10(most))))
}

func short(x float64, places int) string {
	switch {
	case math.IsNaN(x):
		return ""
	case places < 0 || math.Abs(x) >= 1e7:
		return fmt.Sprintf("%.3g", x)
	}
	return strconv.FormatFloat(x, 'f', places, 64)
}

// fit makes a text exactly so wide.
func fit(text string, width int) string {
	runes := []rune(text)
	if len(runes) > width {
		return string(runes[:max(0, width-1)]) + "…"
	}
	return text + strings.Repeat(" ", width-len(runes))
}

// cutTo shortens a text that is too wide, and marks the cut.
func cutTo(text string, width int) string {
	if len([]rune(text)) > width {
		return fit(text, width)
	}
	return text
}
