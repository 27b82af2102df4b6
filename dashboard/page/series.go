package page

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/aggrun/aggrun/dashboard"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/broker/results"
)

// Plots is the plot of one measure and series, with small ones of the series beside it.
type Plots struct {
	Measure  results.Measure
	Measures []string
	Series   string // its label
	All      []Choice
	Sizes    []Choice // the window sizes, if there are rollups
	Prefix   string   // the common prefix that the labels leave out
	More     string   // how many are not in All
	Plot     *Plot
	Small    []Small
	Pager    Pager
	Last     []Line
	Strings  bool   // the measure has strings, which no curve shows
	CSV      string // the address of all results
	Failed   string // why there are no results
	Filters  bool   // the spec has having or top, so a window with records may have no result
	Settled  bool   // all records have been read and written, so the windows after the plotted ones are empty

	Explain   string // the command that prints the rows behind the selected result
	Explained string // the window of that result

	Columns []Documented

	mixed      bool     // the small plots show different fields, so each names its own
	finder     *finder  // nil if all series fit beside the plot
	operations []string // those to choose from, if the measure is an array
}

// finder is the search for a series.
type finder struct {
	Search
	NoMatch bool   // it has found nothing, so all series are offered
	Within  string // such as "8 sinks", if it has not seen the groups of the others
}

// Choice is a series to choose.
type Choice struct {
	Value, Label string
	Current      bool
}

// Small is a small plot, which is a link to the large one.
type Small struct {
	Label, Href string
	Plot        *Plot
	Current     bool
	Problem     string          // the title of the worst problem of its topic, if any
	Grade       dashboard.Grade // of that problem
	field       string
}

// Line is a window in figures. Href selects its result.
type Line struct{ Window, Count, Mid, Min, Max, Warnings, Href string }

// Documented is a field of the sink's records, or several that are alike.
type Documented struct{ Name, Unit, Of string }

const (
	plotted   = 240 // windows in the large plot
	sketched  = 60  // windows in a small one
	beside    = 8   // small plots
	choices   = 250 // series in the list
	inFigures = 12  // windows

	listedFields = 20 // in a line of the table of result fields; the menu has all of them
)

// read returns the last results of the series that is chosen, and of those beside it.
func (p *Pages) read(ctx context.Context, s *standing, q url.Values) (found []results.Record, c chosen, err error) {
	c = s.expected(q)
	c.pick(s)
	if p.Results == nil || len(c.all) == 0 {
		return nil, c, nil
	}
	var open []results.Series // their first window may not be in the sink yet
	p.versions(ctx, s.Plan.Spec.Updates, c.sinks(), func(there []results.Series) []results.Series { open = there; return nil })
	found, err = p.Results.Last(ctx, c.sinks(), func(there []results.Series) []results.Series {
		c.know(s.plotted(slices.Concat(there, open)))
		c.pick(s)
		return s.keysOf(c.shown, there)
	})
	if updates := s.Plan.Spec.Updates; updates.Enabled() {
		shown := func([]results.Series) []results.Series { return c.shown }
		found = results.WithUpdates(found, p.versions(ctx, updates, c.sinks(), shown))
	}
	return found, c, err
}

// plots draws the results of a pipeline.
func (p *Pages) plots(ctx context.Context, s *standing, q url.Values, now time.Time) *Plots {
	found, c, err := p.read(ctx, s, q)
	v := &Plots{Measure: results.Measure{Name: q.Get("field")}} // The choice is kept while there are no results.
	v.Filters = s.Plan.Spec.Having != "" || s.Plan.Spec.Top != nil
	if err != nil && len(found) > 0 {
		v.Failed = "Some results cannot be read: " + err.Error()
	} else if err != nil {
		v.Failed = "The results cannot be read: " + err.Error()
	}
	if len(c.all) == 0 {
		return v
	}
	v.Series = idOf(c.all[c.at])
	v.CSV = "results.csv" + link(nil, "pipeline", s.Name, "series", v.Series)
	v.choose(s, &c, q)
	series := s.recordsOf(c.all[c.at], found)
	var listed []point
	if len(series) > 0 {
		columns := s.columnsOf(series)
		all := s.measuresOf(columns)
		v.Columns = documented(columns, all)
		v.Measure = s.measureFor(q.Get("field"), all, columns)
		if isArray(columns, v.Measure) {
			v.Measure = s.withOperation(columns, v.Measure, q.Get("operation"))
			v.operations = v.Measure.Others
			listed = arrayPoints(series, v.Measure, heatWindows)
			describeElements(listed)
		} else {
			v.Strings = textOf(columns, v.Measure.Mid) != ""
			listed = points(series, v.Measure, plotted)
		}
		for _, m := range all {
			v.Measures = append(v.Measures, m.Name)
		}
	}
	v.sketch(s, c.shown, found, q)
	window := s.Plan.SizeOf(c.all[c.at].Sink).Spec.Window
	now = inZoneOf(window, now)
	large := onePerEnd(listed)
	if v.Plot = draw(large, window.Size, stepOf(window, large), now); v.Plot == nil {
		return v
	}
	for _, w := range slices.Backward(listed[max(0, len(listed)-inFigures):]) {
		v.Last = append(v.Last, Line{
			span(w.end-w.size, w.end, now) + w.remark(), words.Number(int64(w.count)),
			w.shown(v.Plot.lineUnit), value(w.low, v.Plot.bandUnit), value(w.high, v.Plot.bandUnit), w.warnings,
			link(q, "end", strconv.FormatInt(w.end, 10)),
		})
	}
	selected := slices.IndexFunc(large, func(w point) bool { return strconv.FormatInt(w.end, 10) == q.Get("end") })
	if selected < 0 {
		selected = len(large) - 1
	}
	v.offerExplain(s, series, large[selected].end, p.Flags, now)
	return v
}

// sketch draws the small plots. A series that lacks the chosen field shows one of its own.
func (v *Plots) sketch(s *standing, shown []results.Series, found []results.Record, q url.Values) {
	for i := range v.Small {
		series := s.recordsOf(shown[i], found)
		if len(series) == 0 {
			continue
		}
		columns := s.columnsOf(series)
		m := s.measureFor(v.Measure.Name, s.measuresOf(columns), columns)
		var few []point
		if isArray(columns, m) {
			few = arrayPoints(series, s.withOperation(columns, m, q.Get("operation")), sketched)
			for i := range few {
				few[i].elements = nil // A small plot shows only their band.
			}
		} else {
			few = points(series, m, sketched)
		}
		few = onePerEnd(few)
		window := s.Plan.SizeOf(shown[i].Sink).Spec.Window
		tile := &v.Small[i]
		tile.Plot = draw(few, window.Size, stepOf(window, few), inZoneOf(window, time.Unix(0, few[len(few)-1].end)))
		tile.field = m.Name
		tile.Href = link(q, "series", idOf(shown[i]), "field", m.Name)
		v.mixed = v.mixed || m.Name != v.Measure.Name
	}
}

// choose lists the series to choose from: as small plots, and by name.
func (v *Plots) choose(is *standing, c *chosen, q url.Values) {
	for i, size := range is.sizes() {
		v.Sizes = append(v.Sizes, Choice{size, size, i == c.size})
	}
	if len(c.all) > beside || len(c.sought) > 0 {
		search := searchFor(q, "find", "Find a topic to plot", "pipeline", "field", "operation", "size", "q")
		search.Keep["series"] = v.Series // The address may name another one, which the last search has left out.
		if len(is.Plan.Spec.GroupBy) > 0 {
			search.Label = "Find a group to plot"
		}
		v.finder = &finder{Search: search, NoMatch: !slices.ContainsFunc(c.all, c.matches)}
		if c.seeksGroups {
			v.finder.Within = many(len(c.sinks()), "sink")
		}
	} else if len(c.all) < 2 {
		return
	}
	names := c.names()
	v.Prefix = commonPrefix(names)
	if ofAll := is.topicPrefix(); len(c.sought) > 0 && strings.HasPrefix(v.Prefix, ofAll) {
		v.Prefix = ofAll // The matches may have more in common, but that is what was searched for.
	}
	for i, s := range c.shown {
		name := names[c.at/beside*beside+i]
		tile := Small{Label: shortened(name, v.Prefix), Href: link(q, "series", idOf(s)), Current: idOf(s) == v.Series}
		if rank, isTopic := c.ranks[s]; isTopic && rank < len(is.Problems) {
			tile.Problem = is.Problems[rank].Title
			tile.Grade = gradeOf(is.Problems[rank].Severity)
		}
		v.Small = append(v.Small, tile)
	}
	last, n := (len(c.all)-1)/beside, c.at/beside
	if last > 0 {
		v.Pager.Text = fmt.Sprintf("%s to %s of %s", words.Number(int64(n*beside+1)), words.Number(int64(n*beside+len(c.shown))), words.Number(int64(len(c.all))))
	}
	if n > 0 {
		v.Pager.Back = link(q, "series", idOf(c.all[(n-1)*beside]))
	}
	if n < last {
		v.Pager.Next = link(q, "series", idOf(c.all[(n+1)*beside]))
	}
	from := max(0, min(c.at-choices/2, len(c.all)-choices))
	for i, s := range c.all[from:min(from+choices, len(c.all))] {
		v.All = append(v.All, Choice{idOf(s), shortened(names[from+i], v.Prefix), idOf(s) == v.Series})
	}
	if more := len(c.all) - choices; more > 0 {
		v.More = words.Number(int64(more)) + " more, which the search finds"
	}
}

// points returns the last n windows of a series, sorted by time.
func points(found []results.Record, m results.Measure, n int) []point {
	return lastPoints(found, n, func(w *point, r *results.Record) {
		w.mid = r.Number(m.Mid)
		w.text = textOf(r, m.Mid)
		if m.Low != "" {
			w.low = r.Number(m.Low)
			w.high = r.Number(m.High)
		}
	})
}

// lastPoints is points with a function that gives each window its values.
func lastPoints(found []results.Record, n int, fill func(*point, *results.Record)) (all []point) {
	for i := len(found) - 1; i >= 0 && len(all) < n; i-- {
		r := &found[i]
		if !r.IsResult() {
			continue
		}
		w := point{size: int64(r.Size()), end: endOf(r), count: r.Number(results.Count), mid: math.NaN(), low: math.NaN(), high: math.NaN()}
		w.status = r.Status()
		w.warnings = warningsText(r.Warnings)
		fill(&w, r)
		all = append(all, w)
	}
	slices.SortStableFunc(all, func(a, b point) int { return cmp.Compare(a.end, b.end) })
	return all
}

// onePerEnd returns the points that a line can connect. Overlapping spans can share their end, and so do the two results of
// a key that has moved to another shard.
func onePerEnd(all []point) []point {
	return slices.CompactFunc(slices.Clone(all), func(a, b point) bool { return a.end == b.end })
}

// documented lists what a record of the sink has. Fields with the same operations share a line.
func documented(r *results.Record, all []results.Measure) (lines []Documented) {
	about := map[string]string{results.Time: "the middle of the window, as Unix time", results.WindowSize: "the length of the window", results.Count: "the number of records in the window"}
	if r.TimeIsStart {
		about[results.Time] = "the start of the window, as Unix time"
	}
	if r.TimeIsEnd {
		about[results.Time] = "the end of the window, as Unix time"
	}
	for i, name := range r.Names[:min(3+r.Groups(), len(r.Names))] {
		of := about[name]
		if i >= 3 {
			of = "identifies the group"
		}
		lines = append(lines, Documented{name, r.Units[i], of})
	}
	lineOf := map[string]int{}   // by the operations
	fields := map[int][]string{} // by line
	for _, m := range all {
		if m.Mid == results.Count {
			continue // It is listed above.
		}
		name := strings.Join(m.Others, ", ")
		if name == "" {
			lines = append(lines, Documented{m.Name, m.Unit, "an aggregate"})
			continue
		}
		of := m.Name
		if m.Unit != "" {
			of += " (" + m.Unit + ")"
		}
		if _, known := lineOf[name]; !known {
			lineOf[name] = len(lines)
			lines = append(lines, Documented{name, "", "statistics with names such as " + m.Mid + ", computed for "})
		}
		fields[lineOf[name]] = append(fields[lineOf[name]], of)
	}
	for i, of := range fields {
		lines[i].Of += words.List(of, listedFields)
	}
	return lines
}

// serveResults writes all columns of the results that a plot is made of, as CSV.
func (p *Pages) serveResults(w http.ResponseWriter, r *http.Request) {
	q, now := r.URL.Query(), p.Now()
	s := asked(p.standings(now), q)
	if s == nil {
		http.Error(w, "There is no pipeline "+strconv.Quote(q.Get("pipeline"))+" in this process.", http.StatusNotFound)
		return
	}
	found, c, err := p.read(r.Context(), s, q)
	if s.Plan.Spec.Updates.Enabled() {
		found = asInSink(found)
	}
	if err != nil && len(found) == 0 {
		http.Error(w, "The results cannot be read: "+err.Error(), http.StatusBadGateway)
		return
	}
	w.Header().Set("Content-Type", "text/csv; charset=utf-8")
	w.Header().Set("Content-Disposition", `attachment; filename="results.csv"`)
	if len(found) > 0 {
		found = s.recordsOf(c.all[c.at], found)
	}
	if len(found) == 0 {
		return
	}
	out := results.NewCSV(w, merged(found).Names)
	if slices.ContainsFunc(found, func(r results.Record) bool { return len(r.Warnings) > 0 }) {
		out.ExpectWarnings()
	}
	for i := range found {
		if err := out.Write(&found[i]); err != nil {
			return // the reader has gone
		}
	}
}
