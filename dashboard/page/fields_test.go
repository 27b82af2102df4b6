package page

import (
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/pipeline/broker/results"
)

const means = `pipelines: {p: {source: "dome-*", window: 1s, operations: [mean]}}`

// resultsOf returns results of the nth topic of reading. Each text is one window, and has pairs such as a=1 or b=null.
func resultsOf(n int, texts ...string) []results.Record {
	topic := fmt.Sprintf("dome-%03d", n)
	all := windows(topic+"-aggregated", topic, len(texts))
	for i, text := range texts {
		r := &all[i]
		r.Names = r.Names[:3]
		r.Values = r.Values[:3]
		for pair := range strings.FieldsSeq(text) {
			name, number, _ := strings.Cut(pair, "=")
			var value any
			var x float64
			if _, err := fmt.Sscan(number, &x); err == nil {
				value = x
			}
			r.Names = append(r.Names, "mean_"+name)
			r.Values = append(r.Values, value)
		}
		r.Units = make([]string, len(r.Names))
	}
	return all
}

func TestEachTopicHasItsOwnFields(t *testing.T) {
	dome := resultsOf(0, "shutter=7")
	mount := resultsOf(1, "azimuth=180 elevation=45")
	// Which topic has written last must not matter.
	for _, all := range [][]results.Record{slices.Concat(dome, mount), slices.Concat(mount, dome)} {
		p := serving(t, means, kept{all: all}, reading("p", 3, 1))
		shows(t, p, "/", "text/html", `"field"><option selected>shutter</select>`, "mean <b>7<", "<b>180</b><small>azimuth</small>", "!mean <b>null", "!</span> <b>null")
		shows(t, p, "/?series=dome-001-aggregated&field=shutter", "text/html", `"field"><option selected>azimuth<option>elevation</select>`,
			"mean <b>180<", "<b>7</b><small>shutter</small>", "computed for azimuth, elevation<", "!mean <b>null", "!</span> <b>null")
		shows(t, p, "/results.csv?series=dome-000-aggregated", "*/*", "count,mean_shutter\n", ",10,7\n")
		shows(t, p, "/results.csv?series=dome-001-aggregated", "*/*", "count,mean_azimuth,mean_elevation\n", ",10,180,45\n")

		// The third topic has no results yet.
		shows(t, p, "/?series=dome-002-aggregated", "text/html", "No window has been written yet", `!<select name="field"`, "!Result fields",
			"<b>7</b><small>shutter</small>", "<b>180</b><small>azimuth</small>")
	}
}

func TestSmallPlotsShowTheChosenFieldIfTheyHaveIt(t *testing.T) {
	p := serving(t, means, kept{all: slices.Concat(resultsOf(0, "a=1"), resultsOf(1, "b=2 a=3"))}, reading("p", 2, 1))
	shows(t, p, "/", "text/html", `href="?field=a&amp;series=dome-001-aggregated&#43;dome-001"`, "<b>3</b><svg", "!<small>a</small>")
}

// Line protocol leaves out a field in each window in which it has no value.
func TestFieldsDoNotDependOnTheLastWindow(t *testing.T) {
	texts := []string{"a=1 c=3", "b=2 c=3", "a=1 b=2", "c=3"}
	for range texts {
		texts = append(texts[1:], texts[0])
		p := serving(t, strings.Replace(means, "window", "sink: {format: influx}, window", 1), kept{all: resultsOf(0, texts...)}, reading("p", 1, 1))
		shows(t, p, "/", "text/html", `"field"><option selected>a<option>b<option>c</select>`)
		shows(t, p, "/results.csv", "*/*", "mean_a", "mean_b", "mean_c")
		if _, csv := get(t, p, "/results.csv"); strings.Count(csv, "\n") != 1+len(texts) {
			t.Errorf("results.csv lacks windows:\n%s", csv)
		}
	}
}

func TestFirstFieldWithValuesIsShown(t *testing.T) {
	p := serving(t, means, kept{all: resultsOf(0, "broken=null b=2")}, reading("p", 1, 1))
	shows(t, p, "/", "text/html", "<option>broken<option selected>b</select>")
	shows(t, p, "/?field=broken", "text/html", "<option selected>broken", "mean <b>null")
}

func TestHundredsOfFieldsAreListedOnlyInTheMenu(t *testing.T) {
	var pairs []string
	for i := range 400 {
		pairs = append(pairs, fmt.Sprintf("f%d=1", i))
	}
	p := serving(t, means, kept{all: resultsOf(0, strings.Join(pairs, " "))}, reading("p", 1, 1))
	shows(t, p, "/", "text/html", "<option>f399</select>", "f18, f19 and 380 more<")
}

func TestTopicWithoutNumbersShowsItsCount(t *testing.T) {
	p := serving(t, means, kept{all: resultsOf(0, "")}, reading("p", 1, 1))
	shows(t, p, "/", "text/html", "count <b>10<", "!No window has been written", "!an aggregate")
}

// The results in a shared sink have the columns of all its topics.
func TestTopicsInOneSinkHaveTheirOwnFields(t *testing.T) {
	all := slices.Concat(resultsOf(0, "shutter=7 azimuth=null"), resultsOf(1, "shutter=null azimuth=180"))
	for i := range all {
		r := &all[i]
		r.Names = slices.Insert(r.Names, 3, "topic")
		r.Units = slices.Insert(r.Units, 3, "")
		r.Values = slices.Insert(r.Values, 3, any(r.Key))
		r.Topic = "out"
		r.Key = `["` + r.Key + `"]`
	}
	s := reading("p", 1, 1)
	s.Worker.Shards[0].Sink = "out"
	p := serving(t, `pipelines: {p: {source: "dome-*", group_by: $topic, window: 1s, operations: [mean], sink: out}}`, kept{all: all}, s)
	shows(t, p, "/", "text/html", `"field"><option selected>shutter</select>`, "<b>180</b><small>azimuth</small>", "!mean <b>null", "!</span> <b>null")
}

// menu returns the labels in the menu of series, with a star before the selected one.
func menu(t *testing.T, p *Pages, address string) string {
	t.Helper()
	_, html := get(t, p, address)
	wellFormed(t, html)
	var labels []string
	for _, found := range regexp.MustCompile(`<option value="[^"]*"( selected)?>([^<]*)`).FindAllStringSubmatch(html, -1) {
		labels = append(labels, strings.Replace(found[1], " selected", "*", 1)+found[2])
	}
	return strings.Join(labels, " ")
}

func TestFindATopic(t *testing.T) {
	p := serving(t, means, kept{all: resultsOf(599, "azimuth=180")}, reading("p", 600, 1))
	for address, want := range map[string]string{
		"/?find=599": "*dome-599",
		"/?find=+99+DOME-5&series=dome-000-aggregated": "*dome-599",
		"/?find=59+-5+dome-59+1":                       "*dome-591",
		"/?find=99&series=dome-199-aggregated":         "dome-099 *dome-199 dome-299 dome-399 dome-499 dome-599",
	} {
		if got := menu(t, p, address); got != want {
			t.Errorf("%s offers %q, want %q", address, got, want)
		}
	}
	shows(t, p, "/", "text/html", `name="find" value="" placeholder="Find a topic to plot"`)
	shows(t, p, "/?find=599", "text/html", "mean <b>180<", `type="hidden" name="find" value="599"`, "!Nothing matches",
		`type="hidden" name="series" value="dome-599-aggregated dome-599"`,
		`<a href="?series=dome-000-aggregated&#43;dome-000">dome-000</a>`)
	shows(t, p, "/?find=599", "text/html", `href="results.csv?pipeline=p&amp;series=dome-599-aggregated&#43;dome-599"`)

	// Every sink has "gate" in its name, but no topic has.
	shows(t, p, "/?find=gate&series=dome-599-aggregated", "text/html", "Nothing matches", "mean <b>180<")
	shows(t, p, "/?find="+url.QueryEscape(`"><script>`), "text/html", "Nothing matches", "!<script>")
	shows(t, serving(t, means, kept{}, reading("p", beside, 1)), "/", "text/html", `!name="find"`)
}

func TestSearchDoesNotShortenNamesFurther(t *testing.T) {
	s := reading("p", 2, 1)
	s.Worker.Shards[0].Partitions[0].Topic = "observatory.summit.dome.position"
	s.Worker.Shards[1].Partitions[0].Topic = "observatory.summit.mount.position"
	if got := menu(t, serving(t, means, kept{}, s), "/?find=mount"); got != "*…mount.position" {
		t.Errorf("the search offers %q", got)
	}
}

func TestFindAGroup(t *testing.T) {
	var all []results.Record
	for n := range 20 {
		for _, group := range []string{"left", fmt.Sprint("only", n)} {
			r := resultsOf(n, "side=0 a=1")[0]
			r.Key = `["` + group + `"]`
			all = append(all, r)
		}
	}
	const text = `pipelines: {p: {source: "dome-*", group_by: side, window: 1s, operations: [mean]}}`
	if got := menu(t, serving(t, text, kept{all: all}, reading("p", 1, 1)), "/?find=only"); got != "*only0" {
		t.Errorf("the search for a group offers %q", got)
	}
	p := serving(t, text, kept{all: all}, reading("p", 20, 1))
	if got := menu(t, p, "/?find=dome-017"); got != "*left only17" {
		t.Errorf("the search for a topic offers %q", got)
	}

	// Only the sinks of one page are read, so the page must not say that the worker has no such group.
	const partial = "Only the groups in 8 sinks were searched"
	shows(t, p, "/?find=only17", "text/html", partial, "!on this worker.")
	shows(t, p, "/?find=left", "text/html", partial, "!Nothing matches")
	shows(t, p, "/?find=dome-01", "text/html", "!were searched")
	shows(t, serving(t, text, kept{all: all}, reading("p", beside, 1)), "/?find=only17", "text/html", "on this worker.", "!were searched")
}
