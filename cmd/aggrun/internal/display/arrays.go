package display

import (
	"fmt"
	"math"

	"github.com/aggrun/aggrun/internal/arrayfield"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/broker/results"
)

// This file shows the results of [:] in the displays that have a line for each curve.

// arrayText abbreviates the newest array of a curve.
func (c *curve) arrayText(width int) string {
	return words.Array(c.elements, width, func(x float64) string { return fmt.Sprintf("%.4g", x) })
}

// byElement returns a curve for each element of a result's array. c has had that result added.
func (c *curve) byElement(r *results.Record) (all []*curve) {
	at := func(elements []float64, i int) float64 {
		if i < len(elements) {
			return elements[i]
		}
		return math.NaN()
	}
	lows := arrayfield.InColumn(r.Names, r.Values, c.measure.Low)
	highs := arrayfield.InColumn(r.Names, r.Values, c.measure.High)
	array, _ := arrayfield.CutName(c.measure.Name)
	for i, x := range c.elements {
		one := &curve{of: c.of, past: []float64{x}, low: at(lows, i), high: at(highs, i), count: c.count}
		one.measure.Name = fmt.Sprintf("%s[%d]", array, i)
		all = append(all, one)
	}
	return all
}

// recentSparks draws the last values of a curve in some room. For an array, it draws the newest elements instead.
func (c *curve) recentSparks(room int) string {
	if c.elements != nil {
		return fit(sparks(c.elements), room)
	}
	return fit(sparks(c.past[max(0, len(c.past)-room):]), room)
}
