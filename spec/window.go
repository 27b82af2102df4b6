package spec

import (
	"errors"
	"fmt"
	"iter"
	"strconv"
	"strings"
	"time"

	"github.com/aggrun/aggrun/internal/files/zones"
	"github.com/aggrun/aggrun/internal/report/words"
)

// CalendarUnit is the unit of a window size that follows the calendar. It is empty for a size that is a plain duration.
type CalendarUnit string

// The units of calendar windows, as a spec writes them in sizes such as "2w" and "1mo".
const (
	// UnitWeek is a week, which begins on Monday.
	UnitWeek CalendarUnit = "w"
	// UnitMonth is a calendar month, which begins on its first day.
	UnitMonth CalendarUnit = "mo"
)

const fullDay = 24 * time.Hour

// calendarUnits has, for each unit, its nominal length, its shortest real length, and the largest number of units that
// a window may have.
var calendarUnits = map[CalendarUnit]struct {
	nominal, shortest time.Duration
	most              int64
}{
	UnitWeek:  {7 * fullDay, 7 * fullDay, 520},
	UnitMonth: {31 * fullDay, 28 * fullDay, 120},
}

// Units returns the number of weeks or months in a window, or 0 if its size is a plain duration.
func (w Window) Units() int64 {
	if unit, ok := calendarUnits[w.Unit]; ok {
		return int64(w.Size / unit.nominal)
	}
	return 0
}

// Length returns the size of the window as a spec would write it, such as "90s", "1d" or "1mo".
func (w Window) Length() string {
	if w.Unit != "" {
		return strconv.FormatInt(w.Units(), 10) + string(w.Unit)
	}
	return words.Duration(w.Size)
}

// Clock returns the UTC offsets of the window's time zone, in chronological order. Each pair is the time from which an
// offset applies, in nanoseconds since the epoch, and that offset in nanoseconds. The sequence covers the years 1800 to
// 2139. It is empty if Timezone is nil.
func (w Window) Clock() iter.Seq2[int64, int64] { return zones.Clock(w.Timezone) }

// Clock returns the UTC offsets of the field's time zone, in the same form as [Window.Clock].
func (t TimeField) Clock() iter.Seq2[int64, int64] { return zones.Clock(t.Timezone) }

// ClockOf returns the UTC offsets of a named time zone, such as "Europe/Berlin", in the same form as [Window.Clock]. It
// is used for the zones that expressions name. If the name is not valid, the error says what to write instead.
func ClockOf(zone string) (iter.Seq2[int64, int64], error) {
	place, err := zones.Parse(zone)
	return zones.Clock(place), err
}

// windowSize is the size of a window as it is written.
type windowSize struct {
	size time.Duration
	unit CalendarUnit
}

// parseWindowSize parses a duration, or a number of weeks, months or years. A year is no unit of its own, but 12 months,
// so that 1y and 12mo are the same window everywhere.
func parseWindowSize(s string) (windowSize, error) {
	if digits, ok := strings.CutSuffix(s, "y"); ok {
		month := calendarUnits[UnitMonth]
		n, err := strconv.ParseInt(digits, 10, 64)
		if err != nil || n < 1 || n > month.most/12 {
			return windowSize{}, fmt.Errorf("found %q, but expected 1y to %dy", s, month.most/12)
		}
		return windowSize{time.Duration(12*n) * month.nominal, UnitMonth}, nil
	}
	for name, unit := range calendarUnits {
		if digits, ok := strings.CutSuffix(s, string(name)); ok {
			n, err := strconv.ParseInt(digits, 10, 64)
			if err != nil || n < 1 || n > unit.most {
				return windowSize{}, fmt.Errorf("found %q, but expected 1%s to %d%[2]s", s, name, unit.most)
			}
			return windowSize{time.Duration(n) * unit.nominal, name}, nil
		}
	}
	d, err := parseSpan(s)
	return windowSize{size: d}, err
}

func (w *Window) parseAdvance(s string) (time.Duration, error) {
	if w.Unit != "" {
		return 0, errors.New("windows measured in weeks, months or years cannot overlap. Remove window.advance, or give " +
			"window.size in days")
	}
	return parseSpan(s)
}

func (d decoder) window(w *Window) {
	var written windowSize
	parsed(d, &written, parseWindowSize, "window", "size")
	w.Size, w.Advance, w.Unit = written.size, written.size, written.unit
	parsed(d, &w.Advance, w.parseAdvance, "window", "advance")
	parsed(d, &w.Offset, ParseDuration, "window", "offset")
	parsed(d, &w.Timezone, zones.Parse, "window", "timezone")
	d.sessions(w)
	d.into(&w.Empty, "window", "empty")
}

// maxPanes bounds the number of windows that contain the same moment.
const maxPanes = 120

// refuseWindow reports values of a window that do not fit each other.
func refuseWindow(w Window, refuse func(path, format string, args ...any)) {
	size, advance := w.Size, w.Advance
	switch {
	case w.Kind() == KindSessions:
		refuseSessions(w, refuse)
	case size <= 0: // reported
	case advance != size && w.Timezone != nil:
		refuse("window.advance",
			"windows with a time zone cannot overlap. Remove either window.advance or window.timezone")
	case w.Timezone != nil && size%fullDay != 0 && fullDay%size != 0:
		refuse("window.size", "found %s, but windows with a time zone begin at midnight, so the size must be a whole "+
			"number of days or divide a day evenly", words.Duration(size))
	case w.Unit == UnitMonth && w.Offset >= calendarUnits[w.Unit].shortest*time.Duration(w.Units()):
		refuse("window.offset", "found %s, but the offset must be less than 28d for each month of window.size",
			words.Duration(w.Offset))
	case size%advance != 0:
		refuse("window.advance", "found %s, but the advance must divide window.size (%s) evenly",
			words.Duration(advance), words.Duration(size))
	case size/advance > maxPanes:
		refuse("window.advance",
			"found %s, but expected at least %s, because window.size (%s) can be at most %d times the advance",
			words.Duration(advance), words.Duration((size-1)/maxPanes+1), words.Duration(size), maxPanes)
	case w.Offset >= advance && advance < size:
		refuse("window.offset", "found %s, but the offset must be less than window.advance (%s)",
			words.Duration(w.Offset), words.Duration(advance))
	case w.Offset >= advance:
		refuse("window.offset", "found %s, but the offset must be less than window.size (%s)",
			words.Duration(w.Offset), words.Duration(size))
	}
}
