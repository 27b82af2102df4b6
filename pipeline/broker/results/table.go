package results

import (
	"encoding/json"
	"fmt"
	"io"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// Table says how records are laid out for people.
type Table struct {
	First    []string // the columns that come before the others
	Width    int      // of the terminal, characters; 0: there is none, and a few values are shown; less than 0: all are
	OneTopic bool     // all records are of one topic, so a terminal gives its column to values

	// Zone returns the zone of a sink with calendar windows, which are then shown by their start in it.
	// It returns nil for other topics, and may be nil.
	Zone func(topic string) *time.Location
}

// Formatter returns what writes a line for each record, and a heading when the columns change.
func (t Table) Formatter(w io.Writer) Formatter {
	return &table{Table: t, w: w, widths: map[column]int{}, zones: map[string]*time.Location{}}
}

type table struct {
	Table
	w    io.Writer
	last string // heading

	widths map[column]int // they only grow
	zones  map[string]*time.Location
	// marksWide is the width of the longest marks that a line has had, in characters. All lines leave room for them.
	marksWide int
}

// column tells a field from one of the first columns that has the same heading.
type column struct {
	heading string
	least   int
}

const (
	tableColumns = 4    // how many values a line has if there is no terminal
	valueWide    = 14   // characters: in a terminal at most, and else at least
	paddedWide   = 1000 // characters: in a pipe, a longer result of [:] widens no other line
	replacedMark = "  replaced"
	moreWide     = len(replacedMark) // for how many columns are left out, above the marks
)

// Fit widens the columns for a record, so that the lines before it have them as wide.
func (t *table) Fit(r *Record) { t.layOut(r) }

func (t *table) Write(r *Record) error {
	l := t.layOut(r)
	if l.heading != t.last {
		t.last = l.heading
		fmt.Fprintln(t.w, l.heading)
	}
	_, err := fmt.Fprintln(t.w, l.text)
	return err
}

// line is that of a record, with the heading that goes with it.
type line struct{ heading, text string }

// with returns a line with one more column. A negative least width aligns it to the left. In a
// terminal, a column is only as wide as what it holds.
func (t *table) with(l line, name, text string, least int) line {
	c := column{name, least}
	wide := max(t.widths[c], utf8.RuneCountInString(name), utf8.RuneCountInString(text))
	if t.Width <= 0 {
		wide = max(wide, least, -least)
	}
	if t.widths[c] = wide; least < 0 {
		wide = -wide
	}
	if l.heading != "" {
		l = line{l.heading + "  ", l.text + "  "}
	}
	return line{l.heading + fmt.Sprintf("%*s", wide, name), l.text + fmt.Sprintf("%*s", wide, text)}
}

// layOut returns the line of a record, with as many columns as fit.
func (t *table) layOut(r *Record) line {
	marks := marksOf(r)
	if r.IsWithdrawal() {
		l := t.firstColumns(r)
		l.text += marks
		return l
	}
	t.marksWide = max(t.marksWide, utf8.RuneCountInString(marks))
	l, all := t.firstColumns(r), t.columns(r)
	if t.Width == 0 {
		all = all[:min(len(all), tableColumns+r.Groups())]
	}
	if t.Width <= 0 {
		return t.withAll(l, r, all, marks)
	}
	for n, i := range all {
		text, most := t.cellOf(r, i)
		headingWide := valueWide
		if elements := r.longArray(i, valueWide); elements != nil {
			text = words.Array(elements, arrayWide, func(x float64) string { return cell(x) })
			most = arrayWide
			headingWide = arrayWide
		}
		longer := t.with(l, cutTo(headingOf(r, i), headingWide), cutTo(text, most), valueWide)
		if n > 0 && !t.fits(longer, n == len(all)-1) {
			l.heading += fmt.Sprintf("  +%d more", len(all)-n)
			break
		}
		l = longer
	}
	l.text += marks
	return l
}

// withAll completes a line that has no limit. It may get thousands of columns, so it is not copied for each of them.
func (t *table) withAll(l line, r *Record, columns []int, marks string) line {
	headings := []string{l.heading}
	texts := []string{l.text}
	for _, i := range columns {
		text, _ := t.cellOf(r, i)
		var one line
		if r.longArray(i, paddedWide) == nil {
			one = t.with(line{}, headingOf(r, i), text, valueWide)
		} else {
			one = line{headingOf(r, i), text}
		}
		headings = append(headings, one.heading)
		texts = append(texts, one.text)
	}
	return line{strings.Join(headings, "  "), strings.Join(texts, "  ") + marks}
}

// marksOf returns what follows the columns of a record: that it is replaced, and its warnings.
func marksOf(r *Record) (marks string) {
	if r.IsWithdrawal() { // Columns would cut off the key and the window, which are all that a tombstone has.
		window, _ := r.Text(withdrawn)
		return "  withdraws " + words.Line(r.Key) + " of " + window
	}
	if r.Replaced {
		marks = replacedMark
	}
	if len(r.Warnings) > 0 {
		marks += "  warnings: " + words.Line(strings.Join(r.Warnings, ","))
	}
	return marks
}

// headingOf returns the heading of a value. The topic that a dead letter came from is called SOURCE, because the
// column TOPIC shows the dead-letter topic.
func headingOf(r *Record, i int) string {
	if r.Names[i] == "topic" && r.isLetter() {
		return "SOURCE"
	}
	return words.Line(strings.ToUpper(r.Names[i]))
}

// fits reports whether the terminal has room for a line and its marks. whole says that the line has all its columns.
func (t *table) fits(l line, whole bool) bool {
	// Many warnings must not push the values off the screen, so their line is left to wrap.
	reserved := min(t.marksWide, max(moreWide, t.Width/3))
	if !whole {
		reserved = max(reserved, moreWide)
	}
	return utf8.RuneCountInString(l.heading) <= t.Width-reserved
}

// firstColumns returns the columns that say where a record is from, and of when.
func (t *table) firstColumns(r *Record) (l line) {
	of, name := r.Topic, "TOPIC"
	if r.IsResult() && (r.Groups() > 0 || r.Key == "" || r.Key == r.Topic) {
		name = "SINK"
	} else if r.IsResult() {
		of = words.Line(r.Key)
	}
	if t.Width <= 0 || !t.OneTopic || of != r.Topic {
		l = t.with(l, name, of, -16)
	}
	switch zone := t.zoneOf(r.Topic); {
	case !r.IsResult():
		return t.with(l, "TIMESTAMP", t.stamp(r.Timestamp), -24)
	case zone != nil:
		l = t.with(l, "START ("+zone.String()+")", startIn(zone, r), -24)
	default:
		l = t.with(l, "TIME", t.stamp(r.ownTime()), -24)
	}
	return t.with(l, "COUNT", fmt.Sprintf("%.0f", r.Number(Count)), 5)
}

func (t *table) zoneOf(topic string) *time.Location {
	zone, known := t.zones[topic]
	if !known && t.Zone != nil {
		zone = t.Zone(topic)
		t.zones[topic] = zone
	}
	return zone
}

// startIn writes when the window of a result begins. Whole days need only their date. Other windows have
// the offset, since clocks show an hour twice when they are set back.
func startIn(zone *time.Location, r *Record) string {
	start := r.Middle().Add(-r.Size() / 2).Round(time.Millisecond).In(zone)
	switch {
	case r.Size() >= 22*time.Hour && start.Add(-time.Millisecond).Day() != start.Day():
		return start.Format(time.DateOnly)
	case r.Size()%time.Minute == 0 && start.UnixMilli()%60_000 == 0:
		return start.Format("2006-01-02 15:04 -07:00")
	}
	return start.Format("2006-01-02 15:04:05.999 -07:00")
}

// cellOf returns a value of a record, and its width at most in a terminal. A group value that is an
// object gets a third of it, since any of its entries may be what tells groups apart.
func (t *table) cellOf(r *Record, i int) (text string, most int) {
	if _, nested := r.Values[i].(json.RawMessage); nested && r.IsResult() && 3 <= i && i < 3+r.Groups() {
		return words.Line(label(GroupOf(r.Key)[i-3])), max(valueWide, t.Width/3)
	}
	if r.isTimestamp(i) {
		return cell(r.Values[i]), len(time.RFC3339Nano)
	}
	text = cell(r.Values[i])
	if _, isNumber := r.Values[i].(float64); isNumber { // A number without its last digits would be another number.
		return text, len(text)
	}
	return text, valueWide
}

// isTimestamp reports whether a value is one that sink.timestamps has added to a result.
func (r *Record) isTimestamp(i int) bool {
	_, isText := r.Values[i].(string)
	return isText && r.IsResult() && stream.IsBound(r.Names[i])
}

// cutTo shortens a text for a terminal.
func cutTo(text string, wide int) string {
	if runes := []rune(text); len(runes) > wide {
		return string(runes[:wide-1]) + "…"
	}
	return text
}

// columns returns the values that a line has: those of the group, the status of an update, those that come first, and others.
func (t *table) columns(r *Record) (shown []int) {
	from := 0
	if r.IsResult() {
		from = 3
		for range r.Groups() {
			shown = append(shown, from)
			from++
		}
	}
	for _, name := range append([]string{stream.StatusField}, t.First...) {
		if i := slices.Index(r.Names, name); i >= from && !slices.Contains(shown, i) { // First may repeat a name.
			shown = append(shown, i)
		}
	}
	first := slices.Clone(shown)
	var timestamps []int // They go last, because the first columns already say when the window is.
	for i := from; i < len(r.Names); i++ {
		switch {
		case slices.Contains(first, i):
		case r.isTimestamp(i):
			timestamps = append(timestamps, i)
		default:
			shown = append(shown, i)
		}
	}
	shown = append(shown, timestamps...)
	pointFirst(r, shown)
	return shown
}

// stamp writes a time with milliseconds. A terminal has no room for those that are 0.
func (t *table) stamp(at time.Time) string {
	if t.Width > 0 && at.Nanosecond() < 1e6 {
		return at.UTC().Format(time.RFC3339)
	}
	return at.UTC().Format("2006-01-02T15:04:05.000Z")
}

// cell writes a value for a table.
func cell(v any) string {
	switch v := v.(type) {
	case nil:
		return "null"
	case float64:
		// A number of this size is usually a Unix time in seconds, whose milliseconds tell the records apart.
		if v >= 1e9 && v < 5e9 && v != math.Trunc(v) {
			return strconv.FormatFloat(v, 'f', 3, 64)
		}
		// From 10,000 on, six digits would round away the cents of an amount. A whole number needs no decimals.
		if size := math.Abs(v); size >= 1e4 && size < 1e13 {
			return strings.TrimSuffix(strconv.FormatFloat(v, 'f', 2, 64), ".00")
		}
		return strconv.FormatFloat(v, 'g', 6, 64)
	case string:
		return words.Line(v)
	case json.RawMessage:
		return words.Line(string(v))
	}
	return words.Line(fmt.Sprint(v))
}
