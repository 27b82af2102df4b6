package page

import (
	"slices"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/pipeline/broker/results"
)

// versionOf returns a result as the updates topic has it, with another mean.
func versionOf(r results.Record, status string, mean float64) results.Record {
	r.Topic, r.Names, r.Units = r.Topic+"-updates", append(slices.Clone(r.Names), "window_status"), append(slices.Clone(r.Units), "")
	r.Values = append(slices.Clone(r.Values), status)
	r.Values[3] = mean
	return r
}

func TestUpdatesArePlotted(t *testing.T) {
	text, all := strings.Replace(simple, "window: 1s", "window: 1s, updates: 100ms", 1), windows("dome-000-aggregated", "dome-000", 3)
	open := versionOf(all[2], "partial", 77)
	first := serving(t, text, kept{all: []results.Record{versionOf(all[2], "partial", 66), open}}, reading("p", 1, 1))
	shows(t, first, "/", "text/html", "mean <b>77", "so far: the window is open", `<path class="line open"`, "(so far)</a><td")

	later := serving(t, text, kept{all: []results.Record{all[0], all[1], versionOf(all[0], "revised", 55), versionOf(all[1], "partial", 44), open}}, reading("p", 1, 1))
	shows(t, later, "/", "text/html", "mean <b>77", `data-from="2">so far`, `(revised)</a><td class="n">10<td class="n">55`)
	if _, html := get(t, later, "/"); strings.Count(html, "(so far)") != 1 {
		t.Errorf("a partial result has replaced one of the sink:\n%s", html)
	}
	_, csv := get(t, later, "/results.csv")
	if !strings.Contains(csv, ",10,55,") || strings.Count(csv, "\n") != 3 || strings.Contains(csv, "window_status") {
		t.Errorf("want the two closed windows with their latest values, in the columns of the sink:\n%s", csv)
	}
}

func TestBothResultsOfAMovedKeyAreListed(t *testing.T) {
	result := windows("dome-000-aggregated", "dome-000", 1)[0]
	ofShard := func(mean float64) results.Record {
		r := result
		r.Values = slices.Clone(r.Values)
		r.Values[3] = mean
		return r
	}
	pages := serving(t, simple, kept{all: []results.Record{ofShard(55), ofShard(66)}}, reading("p", 1, 1))
	shows(t, pages, "/", "text/html", `10<td class="n">55`, `10<td class="n">66`)
}
