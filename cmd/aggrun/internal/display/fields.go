package display

import (
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/aggrun/aggrun/pipeline/broker/results"
	"github.com/aggrun/aggrun/pipeline/core/planner"
)

// LiveFields is like Live, but gives each field of a result its own line, so that topics with different fields can
// share one heading. It is made for the demo's own plan, which computes the mean, minimum and maximum without groups.
func LiveFields(out io.Writer, env func(string) (string, bool), plan *planner.Plan, begin time.Time) Display {
	if v, isScreen := Live(out, env, []*planner.Plan{plan}, begin).(*screen); isScreen {
		return &fields{w: out, plan: plan, screen: v}
	}
	fmt.Fprintln(out, fieldHeading("TIME (UTC)"))
	return since{Display: &fields{w: out, plan: plan}, begin: begin}
}

const (
	fieldLayout   = "%-17s  %-11s  %s%24s%7s" // The third column has a curve on a screen, and otherwise the time.
	figuresLayout = "%8s%8s%8s"               // the fourth column, unless it has an array
	besidesCurves = 17 + 2 + 11 + 2 + 3*8 + 7 // the width of the other columns
)

// fields shows a line for each field of each topic.
type fields struct {
	w      io.Writer
	plan   *planner.Plan
	screen *screen // nil if lines are appended to w instead of being drawn in place
}

func (f *fields) Write(r *results.Record) error {
	for _, m := range r.Measures(&f.plan.Spec) {
		c := &curve{of: results.Series{Sink: r.Topic, Key: r.Key}, measure: m}
		if f.screen != nil {
			f.keep(c).add(r)
			continue
		}
		c.add(r)
		lines := []*curve{c}
		if c.elements != nil { // A pipe gets all of an array.
			lines = c.byElement(r)
		}
		for _, line := range lines {
			if _, err := fmt.Fprintln(f.w, line.fieldLine(r.Middle().Format("15:04:05.0"))); err != nil {
				return err
			}
		}
	}
	return nil
}

// keep returns the screen's curve for the same topic and field as c, which is c itself if the screen had none.
func (f *fields) keep(c *curve) *curve {
	for _, known := range f.screen.lines {
		if known.of == c.of && known.measure.Name == c.measure.Name {
			return known
		}
	}
	f.screen.lines = append(f.screen.lines, c)
	slices.SortStableFunc(f.screen.lines, func(a, b *curve) int { return a.of.Compare(b.of) })
	return c
}

func (f *fields) Flush() error {
	if f.screen == nil {
		return nil
	}
	return f.screen.redraw(f.draw)
}

// draw returns the lines for a terminal of this size. It leaves out what does not fit.
func (f *fields) draw(width, height int) []string {
	room := min(max(0, width-besidesCurves-1), pastKept)
	lines := []string{cutTo(fieldHeading(fit("", room)), width)}
	for _, c := range f.screen.lines[:min(len(f.screen.lines), height)] {
		line := cutTo(c.fieldLine(""), width)
		if room > 0 {
			line = c.fieldLine(f.screen.paint(c.recentSparks(room)))
		}
		lines = append(lines, line)
	}
	return lines
}

func fieldHeading(third string) string {
	return fmt.Sprintf(fieldLayout, "TOPIC", "FIELD", third, fmt.Sprintf(figuresLayout, "MEAN", "MIN", "MAX"), "COUNT")
}

// fieldLine returns the line of a curve's newest result, with a given text in the third column.
func (c *curve) fieldLine(third string) string {
	mean := c.past[len(c.past)-1]
	figures := fmt.Sprintf(figuresLayout, short(mean, 2), short(c.low, 2), short(c.high, 2))
	if c.elements != nil {
		figures = c.arrayText(len(figures) - 1)
	}
	return fmt.Sprintf(fieldLayout, c.of.Name(), c.measure.Name, third, figures, short(c.count, 0))
}
