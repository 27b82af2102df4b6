package page

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/internal/report/words"
)

// This file draws a result of [:] as a heat map, with a column for each window and a row for each element. All cells of
// one colour are strokes of one path, and a cell without a value is not drawn, so that the hatching behind it shows.
//
// A long array has several elements in each row. Their mean would hide one broken sensor among thousands, so the row
// shows the element that stands out. Of 10, 11, 0 and 12, that is 0.

const (
	heatRows    = 64  // at most, so that a row is a few pixels tall even on a phone
	heatWindows = 120 // columns at most
)

// viridis is Matplotlib's scale of that name. Equal steps in it look equal, also to readers who are colour-blind.
var viridis = [...]string{
	"#440154", "#481a6c", "#472f7d", "#414487", "#39568c", "#31688e", "#2a788e", "#23888e",
	"#1f988b", "#22a884", "#35b779", "#54c568", "#7ad151", "#a5db36", "#d2e21b", "#fde725",
}

// heatMap takes the place of a plot's curves. Its box is as wide as that of the plot, and one unit tall for each row.
type heatMap struct {
	Rows              int
	Shades            []shade // from the lowest values to the highest
	Written           string  // the share of the width up to the end of the newest window
	CellWide          string
	Gaps, GapWide     string // a mark in each cell of which only some elements have a value
	Low, Middle, High string // of the colour scale
	Note              string // what the colours do not say; may be ""
}

// shade is a colour and the path of its cells.
type shade struct{ Colour, Cells string }

// drawHeatMap turns a plot of arrays into a heat map, unless no window has an element. steps is as in draw, and the
// box is boxWide steps wide.
func (p *Plot) drawHeatMap(all []point, steps func(point) float64, boxWide float64) {
	length := 0
	for _, w := range all {
		length = max(length, len(w.elements))
	}
	if length == 0 {
		return
	}
	perRow := (length + heatRows - 1) / heatRows
	low, high := extent(all, func(w point) []float64 { return w.elements })
	wide := max(1, boxWide/300) // A rare window must still be wide enough to be seen.
	h := &heatMap{Rows: (length + perRow - 1) / perRow, CellWide: number(wide), GapWide: number(wide / 3)}
	h.Written = percent((steps(all[len(all)-1]) + 1) / boxWide)
	h.Low = value(low, p.bandUnit)
	h.Middle = value(low/2+high/2, p.bandUnit)
	h.High = value(high, p.bandUnit)
	if perRow > 1 {
		h.Note = fmt.Sprintf("Each row covers %s and shows the one that differs most from its neighbours, so that an "+
			"outlier stays visible. ", many(perRow, "element"))
	}
	isInfinite := func(x float64) bool { return math.IsInf(x, 0) }
	if slices.ContainsFunc(all, func(w point) bool { return slices.ContainsFunc(w.elements, isInfinite) }) {
		h.Note += "An infinite element has the colour of the nearer end of the scale."
	}
	h.paint(all, steps, perRow, func(x float64) int { return levelOf(x, low, high) })
	p.heat = h
	p.Y = elementTicks(length, h.Rows*perRow)
	p.Y0 = ""
	p.Says = fmt.Sprintf("A heat map of up to %s in %s, with values between %s and %s. The newest result is: %s.",
		many(length, "element"), many(len(all), "window"), h.Low, h.High, p.Mid)
}

// paint draws the cells, with element 0 at the bottom. Neighbours in a column share a stroke if they have one colour.
func (h *heatMap) paint(all []point, steps func(point) float64, perRow int, level func(float64) int) {
	var cells [len(viridis)]strings.Builder
	var gaps strings.Builder
	for _, w := range all {
		x := number(steps(w) + .5)
		var levels []int
		for from := 0; from < len(w.elements); from += perRow {
			shown, missing := outstanding(w.elements, from, min(from+perRow, len(w.elements)))
			if missing > 0 && !math.IsNaN(shown) {
				fmt.Fprintf(&gaps, "M%s %dv-1", x, h.Rows-len(levels))
			}
			levels = append(levels, level(shown))
		}
		begin := 0
		for row, l := range levels {
			if row+1 < len(levels) && levels[row+1] == l {
				continue
			}
			if l >= 0 {
				fmt.Fprintf(&cells[l], "M%s %dv-%d", x, h.Rows-begin, row+1-begin)
			}
			begin = row + 1
		}
	}
	for i, colour := range viridis {
		h.Shades = append(h.Shades, shade{colour, cells[i].String()})
	}
	h.Gaps = gaps.String()
}

// outstanding returns the one of elements[from:to] that is furthest from their mean, or NaN if all are missing. The mean
// includes the element on either side, because each of two elements is equally far from the mean of both.
func outstanding(elements []float64, from, to int) (shown float64, missing int) {
	row := elements[from:to]
	lowest, highest, missing := survey(row)
	if lowest < 0 {
		return math.NaN(), missing
	}
	mean := meanOf(elements[max(from-1, 0):min(to+1, len(elements))])
	if mean-row[lowest] > row[highest]-mean {
		return row[lowest], missing
	}
	return row[highest], missing
}

// levelOf returns the index in viridis for a value, or -1 for NaN. A value beyond the scale has the colour of its end.
func levelOf(x, low, high float64) int {
	const levels = float64(len(viridis))
	switch {
	case math.IsNaN(x):
		return -1
	case x == low && x == high:
		return len(viridis) / 2
	}
	return int(min(max((x-low)/(high-low)*levels, 0), levels-1))
}

// elementTicks marks round positions of an array, on an axis that has room for some number of elements.
func elementTicks(length, room int) (ticks []Tick) {
	every := int(max(1, nice(float64(length)/8)))
	for i := 0; i < length; i += every {
		ticks = append(ticks, Tick{percent(1 - (float64(i)+.5)/float64(room)), words.Number(int64(i))})
	}
	return ticks
}
