package page

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/aggrun/aggrun/dashboard"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/broker/results"
)

// This file draws. Curves are paths in a box of their own that is stretched to the width there is.
// Texts stand beside it at percentages, so they are not stretched.

// point is what a window came to.
type point struct {
	end, size      int64 // ns
	count          float64
	mid, low, high float64 // NaN: there is none
	text           string  // the result in quotes, if it is a string; mid is NaN then
	status         string  // its window_status, if it is of an updates topic
	warnings       string  // their codes; "": it has none

	elements []float64 // the result, if it is of [:]; see arrayPoints for the other fields
}

// longestText is how many characters of a string are shown.
const longestText = 60

// quoted shows a result that is a string.
func quoted(text string) string {
	if runes := []rune(text); len(runes) > longestText {
		text = string(runes[:longestText-1]) + "…"
	}
	return "“" + text + "”"
}

// shown is the value of the line, for people.
func (w point) shown(unit float64) string {
	if w.text != "" {
		return w.text
	}
	return value(w.mid, unit)
}

// separators escapes what separates the values of a plot, for its script.
var separators = strings.NewReplacer("%", "%25", "/", "%2F", ";", "%3B")

// Plot is a measure over time. Its box is as wide as it has steps of the windows, and 1000 tall.
type Plot struct {
	Wide       string
	Band, Line string
	Open       string // the line on to the partial results of open windows
	FirstOpen  int    // the number of the first of these windows; above Newest if there is none
	Bars       string // the records of each window, in a box 100 tall
	Y, X       []Tick
	From       int64  // ms: when the first window ended
	Step       int64  // ms: from one window to the next
	Values     string // for the read-out, by window: step/line/low/high/count[/start/end];...
	Newest     int    // the number of the newest window
	Out, Rest  string // where written windows end, and how much is left; "" where that is little
	Narrow     bool   // a small screen has no room for a text there
	Size       int64  // ms: of a window
	Zone       string // of the times; "": UTC
	X0, Y0     string // the newest value, from the left and from the top; Y0 is empty if it is not a number
	Low, High  float64
	lineUnit   float64 // decides the decimals of the line's values; see value
	bandUnit   float64 // the same for the band

	Mid, Min, Max, Count, Clock string // of the newest window
	Says                        string // the plot in words

	// These are empty if no window has warnings.
	Warnings         string // of the newest window
	WarningsByWindow string // for the read-out: codes;codes;...
	WarnedMarks      string // a dot for each window with warnings, in a box 100 tall
	WarnedCount      int

	heat *heatMap // nil unless the measure is an array
}

// HasBand reports whether the newest window has both ends of the band.
func (p *Plot) HasBand() bool { return p.Min != null && p.Max != null }

// Tick is a mark of an axis.
type Tick struct{ At, Text string }

// draw plots points, which are sorted by time, up to now and in its zone. size is that of their windows, and step the
// time from one window to the next.
func draw(all []point, size, step time.Duration, now time.Time) *Plot {
	if len(all) == 0 {
		return nil
	}
	newest := all[len(all)-1]
	first := all[0].end
	steps := func(p point) float64 { return float64(p.end-first) / float64(step) }
	done := steps(newest) + 1
	right := pending(now.Sub(time.Unix(0, newest.end)), time.Duration(done*float64(step)), step)
	wide := done + float64(right)/float64(step)
	p := &Plot{Wide: number(wide), From: first / 1e6, Step: max(step.Milliseconds(), 1), Size: size.Milliseconds(), Newest: len(all) - 1, Zone: zoneName(now)}
	if rest := 1 - done/wide; rest > .07 {
		p.Out, p.Rest, p.Narrow = percent(1-rest), percent(rest), rest < .25
	}
	low, high := extent(all, func(w point) []float64 { return []float64{w.mid, w.low, w.high} })
	p.scale(all, low, high)
	p.curves(all, steps)
	p.bars(all, steps)
	p.times(wide, step, time.Unix(0, newest.end).Add(right).In(now.Location()))
	p.Mid, p.Min, p.Max, p.Count = newest.shown(p.lineUnit), value(newest.low, p.bandUnit), value(newest.high, p.bandUnit), words.Number(int64(newest.count))
	p.Clock = span(newest.end-newest.size, newest.end, now)
	p.X0 = percent((done - .5) / wide)
	if !math.IsNaN(newest.mid) {
		p.Y0 = percent(p.y(newest.mid) / 1000)
	}
	finest := min(p.lineUnit, p.bandUnit)
	p.Says = fmt.Sprintf("In %s all values were between %s and %s. The newest is %s.",
		dashboard.Span(time.Duration(done*float64(step))), value(low, finest), value(high, finest), p.Mid)
	if newest.text != "" {
		p.Says = "The newest value is " + p.Mid + "."
	}
	p.drawHeatMap(all, steps, wide)
	if newest.status == results.Partial {
		p.Says += " Its window is still open."
	}
	p.markWarnings(all, steps)
	return p
}

// drawable is the size of the values that a plot can have. Greater ones stand at its edge.
const drawable = 1e300

// integerUnit is the smallest unit for which value writes no decimals.
const integerUnit = 100

// integers reports whether the line, and whether the band, has only integers, as counts do.
func integers(all []point) (line, band bool) {
	fractional := func(x float64) bool { return !math.IsNaN(x) && x != math.Trunc(x) }
	line = !slices.ContainsFunc(all, func(w point) bool { return fractional(w.mid) })
	band = !slices.ContainsFunc(all, func(w point) bool { return fractional(w.low) || fractional(w.high) })
	return line, band
}

// pending returns how much time the plot shows after its newest window. The curves, which cover written, keep nearly
// all of the width unless results are overdue.
func pending(sinceNewest, written, step time.Duration) time.Duration {
	switch {
	case sinceNewest <= 0 || sinceNewest >= 24*time.Hour: // Archives end long ago.
		return 0
	case sinceNewest < step+dashboard.BehindAfter:
		return min(sinceNewest, written/20)
	}
	return min(sinceNewest, written/3)
}

// extent returns the least and the greatest of the values that a plot shows of its windows.
func extent(all []point, shown func(point) []float64) (low, high float64) {
	low, high = math.Inf(1), math.Inf(-1)
	for _, w := range all {
		for _, v := range shown(w) {
			if math.Abs(v) < drawable {
				low, high = min(low, v), max(high, v)
			}
		}
	}
	if low > high {
		return 0, 0
	}
	return low, high
}

// scale ends at halves of its unit, so it seldom changes.
func (p *Plot) scale(all []point, low, high float64) {
	u := nice((high - low) / 4)
	if high-low < math.Abs(high)*1e-9 { // all values are the same
		u = nice(math.Abs(high) / 4)
	}
	p.lineUnit = u
	p.bandUnit = u
	integerLine, integerBand := integers(all)
	if integerLine {
		p.lineUnit = integerUnit
	}
	if integerBand {
		p.bandUnit = integerUnit
	}
	if integerLine && integerBand {
		u = max(u, 1)
	}
	p.Low = math.Floor(2*low/u) * u / 2
	p.High = math.Ceil(2*high/u) * u / 2
	if p.Low == p.High {
		p.Low, p.High = p.Low-u/2, p.High+u/2
	}
	for n := 0; n < 12; n++ {
		v := (math.Ceil(p.Low/u) + float64(n)) * u
		if v > p.High+u/4 {
			break
		}
		p.Y = append(p.Y, Tick{percent(p.y(v) / 1000), tick(v, u)})
	}
}

func (p *Plot) y(v float64) float64 {
	if math.IsNaN(v) {
		return 500
	}
	return math.Round((p.High - min(max(v, p.Low), p.High)) / (p.High - p.Low) * 1000)
}

// curves draws the line and the band. They are broken where windows are missing.
func (p *Plot) curves(all []point, steps func(point) float64) {
	var band, line, open strings.Builder
	for _, run := range runs(all, steps) {
		p.band(&band, run, steps)
		run = p.openLine(&open, run, steps)
		for i, w := range run {
			op := "L"
			if i == 0 {
				op = "M"
			}
			fmt.Fprintf(&line, "%s%s %s", op, number(steps(w)+.5), number(p.y(w.mid)))
		}
		if len(run) == 1 {
			line.WriteString("h.01") // a dot
		}
	}
	p.Band, p.Line, p.Open, p.FirstOpen = band.String(), line.String(), open.String(), len(all)
	for p.FirstOpen > 0 && all[p.FirstOpen-1].status == results.Partial {
		p.FirstOpen--
	}
}

func (p *Plot) band(b *strings.Builder, run []point, steps func(point) float64) {
	if math.IsNaN(run[0].low) || math.IsNaN(run[0].high) {
		return
	}
	beside := 0.0
	if len(run) == 1 {
		beside = .35 // a bar, or nothing would be seen
	}
	op := "M"
	for _, w := range run {
		fmt.Fprintf(b, "%s%s %s", op, number(steps(w)+.5-beside), number(p.y(w.high)))
		op = "L"
		if beside > 0 {
			fmt.Fprintf(b, "h%s", number(2*beside))
		}
	}
	for _, w := range slices.Backward(run) {
		fmt.Fprintf(b, "L%s %s", number(steps(w)+.5+beside), number(p.y(w.low)))
		if beside > 0 {
			fmt.Fprintf(b, "h%s", number(-2*beside))
		}
	}
	b.WriteString("Z")
}

// runs cuts points where there is a gap: one that is longer than usual, or a window without a value.
func runs(all []point, steps func(point) float64) (found [][]point) {
	usual := usualGap(all, steps)
	step := max(steps(point{end: 1e15})-steps(point{end: 0}), 1e-9) / 1e15 // of a nanosecond
	begin := 0
	for i := 0; i <= len(all); i++ {
		missing := i < len(all) && math.IsNaN(all[i].mid)
		if i == len(all) || missing || i > begin && steps(all[i])-steps(all[i-1]) > 1.5*max(usual, float64(all[i].size)*step) {
			if i > begin {
				found = append(found, all[begin:i])
			}
			begin = i
			if missing {
				begin++
			}
		}
	}
	return found
}

// usualGap returns the median of the steps between points.
func usualGap(all []point, steps func(point) float64) float64 {
	if len(all) < 2 {
		return 1
	}
	gaps := make([]float64, 0, len(all))
	for i := 1; i < len(all); i++ {
		gaps = append(gaps, steps(all[i])-steps(all[i-1]))
	}
	slices.Sort(gaps)
	return gaps[len(gaps)/2]
}

func (p *Plot) bars(all []point, steps func(point) float64) {
	most, wide := 1.0, number(.7*usualGap(all, steps))
	for _, w := range all {
		most = max(most, w.count)
	}
	var bars, values strings.Builder
	for _, w := range all {
		fmt.Fprintf(&bars, "M%s 100V%sh%sV100Z", number(steps(w)+.2), number(100-100*w.count/most), wide)
		fmt.Fprintf(&values, "%s/%s/%s/%s/%.0f", number(steps(w)), separators.Replace(w.shown(p.lineUnit)), value(w.low, p.bandUnit), value(w.high, p.bandUnit), w.count)
		if w.size/1e6 != p.Size || p.Size == 0 || math.Abs(steps(w)-math.Round(steps(w))) > 1e-4 { // windows differ in length
			fmt.Fprintf(&values, "/%d/%d", (w.end-w.size)/1e6, w.end/1e6)
		}
		values.WriteByte(';')
	}
	p.Bars, p.Values = bars.String(), values.String()
}

// times marks the axis at round times of the zone of right, about six of them.
func (p *Plot) times(wide float64, step time.Duration, right time.Time) {
	span := time.Duration(min(wide*float64(step), math.MaxInt64/2))
	every := rounds[len(rounds)-1]
	for _, r := range rounds {
		if span/r <= 7 {
			every = r
			break
		}
	}
	// Marks are counted on the clock of the zone, which is taken for UTC meanwhile.
	form, last, before := "2 Jan", sameClock(right, time.UTC).Truncate(every), func(t time.Time) time.Time { return t.Add(-every) }
	switch months := int(every / roundMonth); {
	case months > 0:
		year, month, _ := right.Date()
		form, last = "Jan 2006", time.Date(year, month-(month-1)%time.Month(months), 1, 0, 0, 0, 0, time.UTC)
		before = func(t time.Time) time.Time { return t.AddDate(0, -months, 0) }
	case every < time.Second:
		form = "15:04:05.0"
	case every < time.Minute:
		form = "15:04:05"
	case every < 24*time.Hour:
		form = "15:04"
	}
	for t := last; right.Sub(sameClock(t, right.Location())) < span && len(p.X) < 12; t = before(t) {
		if x := 1 - float64(right.Sub(sameClock(t, right.Location())))/float64(span); x > .05 && x < .95 {
			text := t.UTC().Format(form)
			if every < 24*time.Hour && t.UTC().Truncate(24*time.Hour).Equal(t) { // midnight
				text = t.UTC().Format("2 Jan")
			}
			p.X = append(p.X, Tick{percent(x), text})
		}
	}
}

// sameClock returns the time at which clocks in a zone show what t shows in its own.
func sameClock(t time.Time, zone *time.Location) time.Time {
	return time.Date(t.Year(), t.Month(), t.Day(), t.Hour(), t.Minute(), t.Second(), t.Nanosecond(), zone)
}

// roundMonth stands for a month of the calendar in rounds.
const roundMonth = 30 * 24 * time.Hour

var rounds = []time.Duration{
	100 * time.Millisecond, time.Second, 2 * time.Second, 5 * time.Second, 10 * time.Second, 30 * time.Second,
	time.Minute, 2 * time.Minute, 5 * time.Minute, 10 * time.Minute, 30 * time.Minute,
	time.Hour, 3 * time.Hour, 6 * time.Hour, 12 * time.Hour, 24 * time.Hour, 7 * 24 * time.Hour,
	roundMonth, 3 * roundMonth, 6 * roundMonth, 12 * roundMonth, 60 * roundMonth,
}

// sparkWide is the number of values in a full sparkline.
const sparkWide = 60

// sparkline returns a line from 0 up, in a box 100 tall. It fills the width, however many values there are.
func sparkline(values []float64) string {
	top := 1e-9
	for _, v := range values {
		top = max(top, v)
	}
	if sorted := slices.Sorted(slices.Values(values)); len(sorted) > 0 {
		if usual := sorted[len(sorted)/2]; usual > 0 {
			top = min(top, 4*usual) // a backlog at the start would flatten all that follows
		}
	}
	var b strings.Builder
	for i, v := range values {
		op := "L"
		if i == 0 {
			op = "M"
		}
		fmt.Fprintf(&b, "%s%d %d", op, i*(sparkWide-1)/max(len(values)-1, 1), int(94-88*min(max(v, 0), top)/top))
	}
	return b.String()
}

// nice returns the next 1, 2 or 5 times a power of ten.
func nice(x float64) float64 {
	if !(x > 0) || math.IsInf(x, 0) {
		return 1
	}
	e := math.Pow(10, math.Floor(math.Log10(x)))
	for _, m := range []float64{1, 2, 5} {
		if x <= m*e {
			return m * e
		}
	}
	return 10 * e
}
