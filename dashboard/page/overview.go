package page

import (
	"cmp"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/aggrun/aggrun/dashboard"
)

// Head is what every page begins with.
type Head struct {
	Title string
	Alert bool
	Time  time.Time // that the page is of
	Up    string    // the pipeline that is shown, if there are others
	Self  string    // the address of this page with all that is chosen
	Build dashboard.Build
	Who   string // the process
	Since string // when it began
}

// Clock writes the time that the page is of.
func (h Head) Clock() string { return h.Time.UTC().Format("15:04:05") }

func (p *Pages) head(q url.Values, now time.Time) Head {
	h := Head{Time: now, Self: link(q), Build: p.Build, Who: p.Worker}
	if !p.Began.IsZero() {
		h.Since = clock(p.Began, now)
	}
	return h
}

// Overview is all pipelines, the worst first.
type Overview struct {
	Head
	Lead    string
	Search  Search
	Filters []Filter
	Columns []Column
	Rows    []Row
	Pager   Pager
}

// Filter is a link that leaves the pipelines of a kind.
type Filter struct {
	Name, Href, Count string
	Current           bool
}

// Column is a column of figures, and a link that sorts by it.
type Column struct {
	Name, Unit, Href string
	Current          bool
}

// Row is a pipeline in a line.
type Row struct {
	Name, Href string
	dashboard.Verdict
	Spark   string
	Figures []string

	is *standing
}

// figure is a column of the overview: the one table of them.
type figure struct {
	name, unit string
	value      func(s *standing) float64
	write      func(x float64) string
}

func seconds(d time.Duration) float64 { return d.Seconds() }

func writeSeconds(x float64) string {
	if x < 0 {
		return age(unknown)
	}
	return age(time.Duration(x * float64(time.Second)))
}

var figures = []figure{
	{"Read", "records/s", func(s *standing) float64 { return s.Rate }, dashboard.Short},
	{"Lag", "records", func(s *standing) float64 { return float64(s.Lag) }, dashboard.Short},
	{"Lag", "time", func(s *standing) float64 { return seconds(s.reading) }, writeSeconds},
	{"Watermark", "behind", func(s *standing) float64 { return seconds(s.watermark) }, writeSeconds},
	{"Written", "windows", func(s *standing) float64 { return float64(s.Windows) }, dashboard.Short},
	{"Late", "records", func(s *standing) float64 { return float64(s.sum.Records().Late) }, dashboard.Short},
	{"Dead", "letters", func(s *standing) float64 { return float64(s.Letters) }, dashboard.Short},
}

// kinds are the filters of the overview.
var kinds = []struct{ name, key string }{{"All", ""}, {"Need a look", "look"}, {"Keep up", "well"}, {"Others", "rest"}}

func kindOf(g dashboard.Grade) string {
	switch {
	case g.Alarm():
		return "look"
	case g == dashboard.Well:
		return "well"
	}
	return "rest"
}

const overviewRows = 50

func (p *Pages) overview(all []standing, q url.Values, now time.Time) *Overview {
	v := &Overview{Head: p.head(q, now), Search: searchFor(q, "Find a pipeline", "only", "sort")}
	count, read := map[string]int{"": len(all)}, 0.0
	for i := range all {
		count[kindOf(all[i].Grade)]++
		if all[i].Grade == dashboard.Begins {
			count["begins"]++
		}
		read += all[i].Rate
	}
	v.headline(q.Get("pipeline"), count, read)
	for _, k := range kinds {
		if count[k.key] > 0 {
			v.Filters = append(v.Filters, Filter{k.name, link(q, "only", k.key, "page", ""), dashboard.Digits(int64(count[k.key])), q.Get("only") == k.key})
		}
	}
	by := v.columns(q)
	shown := selected(all, q)
	slices.SortFunc(shown, func(a, b *standing) int { // the order changes with grades, not with every figure
		if by != nil && by(a) != by(b) {
			return cmp.Compare(by(b), by(a))
		}
		return cmp.Or(cmp.Compare(a.Grade, b.Grade), strings.Compare(a.Name, b.Name))
	})
	shown, v.Pager = cut(shown, overviewRows, "page", q)
	for _, s := range shown {
		v.Rows = append(v.Rows, rowOf(s))
	}
	return v
}

// selected returns the pipelines that the search and the filter leave.
func selected(all []standing, q url.Values) (shown []*standing) {
	text, only := strings.ToLower(strings.TrimSpace(q.Get("q"))), q.Get("only")
	for i := range all {
		if s := &all[i]; strings.Contains(strings.ToLower(s.Name), text) && (only == "" || only == kindOf(s.Grade)) {
			shown = append(shown, s)
		}
	}
	return shown
}

// columns adds the heads of the figures. It returns what rows are sorted by, or nil.
func (v *Overview) columns(q url.Values) (by func(*standing) float64) {
	for _, f := range figures {
		key := strings.ToLower(f.name + "-" + f.unit)
		c := Column{f.name, f.unit, link(q, "sort", key, "page", ""), q.Get("sort") == key}
		if c.Current {
			by, c.Href = f.value, link(q, "sort", "", "page", "")
		}
		v.Columns = append(v.Columns, c)
	}
	return by
}

func rowOf(s *standing) Row {
	r := Row{Name: s.Name, Href: link(nil, "pipeline", s.Name), Verdict: s.Verdict, is: s}
	if len(s.Worker.Shards) == 0 { // it reads nothing here, and its figures would look as if all were well
		return r
	}
	r.Spark = sparkline(s.Past)
	for _, f := range figures {
		r.Figures = append(r.Figures, f.write(f.value(s)))
	}
	return r
}

// headline says in one sentence how all pipelines stand.
func (v *Overview) headline(missing string, count map[string]int, read float64) {
	all, look, well := count[""], count["look"], count["well"]
	switch {
	case missing != "":
		v.Title, v.Lead = "There is no pipeline "+missing, "It may run in another process, or have another name."
		return
	case all == 0:
		v.Title, v.Lead = "No pipeline has begun", "They are shown here as soon as their specs are loaded."
		return
	case look == 1:
		v.Title, v.Alert = "1 pipeline needs a look", true
	case look > 1:
		v.Title, v.Alert = many(look, "pipeline")+" need a look", true
	case well == all:
		v.Title = "All " + many(all, "pipeline") + " keep up"
	case well == 0 && count["begins"] > 0:
		v.Title = isOrAre(count["begins"]) + " starting"
	case well == 0:
		v.Title = "No pipeline works here"
	case well == 1:
		v.Title = "1 pipeline keeps up"
	default:
		v.Title = many(well, "pipeline") + " keep up"
	}
	if look > 0 && well > 0 {
		v.Lead = many(well, "other") + " keep up. "
		if well == 1 {
			v.Lead = "1 other keeps up. "
		}
	}
	if read > 0 {
		v.Lead += "In all, this worker reads " + dashboard.Short(read) + " records a second."
	}
}

func isOrAre(n int) string {
	if n == 1 {
		return "1 pipeline is"
	}
	return many(n, "pipeline") + " are"
}
