package page

import (
	"cmp"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/aggrun/aggrun/dashboard"
	"github.com/aggrun/aggrun/internal/report/outlook"
	"github.com/aggrun/aggrun/internal/report/problems"
	"github.com/aggrun/aggrun/internal/report/words"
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

	Problems     []problem // the worst ones
	MoreProblems int       // how many others only the rows name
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
	Spark    string
	Figures  []string
	Problems []problems.Problem
	Notes    []problems.Problem
	Outlook  outlook.List // the windows that will carry a warning
	Tables   dashboard.Tables

	is *standing
}

// figure is a column of the overview: the one table of them.
type figure struct {
	name, unit string // identify the figure in addresses and in status.json, so they must not change
	heading    [2]string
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
	{"Read", "records/s", [2]string{"Records", "per second"}, func(s *standing) float64 { return s.Rate }, dashboard.Short},
	{"Lag", "records", [2]string{"Consumer", "lag"}, func(s *standing) float64 { return float64(s.Lag) }, dashboard.Short},
	{"Lag", "time", [2]string{"Newest", "record age"}, func(s *standing) float64 { return seconds(s.reading) }, writeSeconds},
	{"Watermark", "behind", [2]string{"Watermark", "delay"}, func(s *standing) float64 { return seconds(s.watermark) }, writeSeconds},
	{"Written", "windows", [2]string{"Windows", "written"}, func(s *standing) float64 { return float64(s.Windows) }, dashboard.Short},
	{"Late", "records", [2]string{"Late", "records"}, func(s *standing) float64 { return float64(s.sum.Records().Late) }, dashboard.Short},
	{"Dead", "letters", [2]string{"Dead-lettered", "records"}, func(s *standing) float64 { return float64(s.Letters) }, dashboard.Short},
}

// kinds are the filters of the overview.
var kinds = []struct{ name, key string }{{"All", ""}, {"Need attention", "look"}, {"Keeping up", "well"}, {"Others", "rest"}}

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
	v := &Overview{Head: p.head(q, now), Search: searchFor(q, "q", "Find a pipeline", "only", "sort")}
	count, read := map[string]int{"": len(all)}, 0.0
	for i := range all {
		count[kindOf(all[i].Grade)]++
		if all[i].Grade == dashboard.Begins {
			count["begins"]++
		}
		if len(all[i].tables) > 0 {
			count["exports"]++
		}
		read += all[i].Rate
	}
	v.headline(q.Get("pipeline"), count, read)
	for _, k := range kinds {
		if count[k.key] > 0 {
			v.Filters = append(v.Filters, Filter{k.name, link(q, "only", k.key, "page", ""), words.Number(int64(count[k.key])), q.Get("only") == k.key})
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
	v.Problems, v.MoreProblems = worstProblems(shown, now)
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
		c := Column{f.heading[0], f.heading[1], link(q, "sort", key, "page", ""), q.Get("sort") == key}
		if c.Current {
			by, c.Href = f.value, link(q, "sort", "", "page", "")
		}
		v.Columns = append(v.Columns, c)
	}
	return by
}

func rowOf(s *standing) Row {
	r := Row{Name: s.Name, Href: link(nil, "pipeline", s.Name), Verdict: s.Verdict, Problems: s.Problems, Notes: s.Notes, Tables: s.tables, is: s}
	if len(s.Worker.Shards) == 0 { // it reads nothing here, and its figures would look as if all were well
		return r
	}
	r.Outlook = s.outlook()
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
		v.Title, v.Lead = "No pipeline has started", "Pipelines appear here as soon as their specs are loaded."
		return
	case look == 1:
		v.Title, v.Alert = "1 pipeline needs attention", true
	case look > 1:
		v.Title, v.Alert = many(look, "pipeline")+" need attention", true
	case well == all:
		v.Title = "All " + many(all, "pipeline") + " are keeping up"
	case well == 0 && count["begins"] > 0:
		v.Title = isOrAre(count["begins"]) + " starting"
	case well == 0 && count["exports"] > 0:
		v.Title = "This worker is only exporting results"
	case well == 0:
		v.Title = "No pipeline is active on this worker"
	case well == 1:
		v.Title = "1 pipeline is keeping up"
	default:
		v.Title = many(well, "pipeline") + " are keeping up"
	}
	if look > 0 && well > 0 {
		v.Lead = many(well, "other") + " are keeping up. "
		if well == 1 {
			v.Lead = "1 other is keeping up. "
		}
	}
	if read > 0 {
		v.Lead += "This worker is reading " + dashboard.Short(read) + " " + words.Noun(int(read+.5), "record") + " per second."
	}
}

func isOrAre(n int) string {
	if n == 1 {
		return "1 pipeline is"
	}
	return many(n, "pipeline") + " are"
}
