package main

import (
	"encoding/json"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// This file checks the layout, the links and the ranges of the Grafana dashboard. .ci/integrations/dashboard.py
// evaluates its queries.

const grafanaDashboardPath = "../../deploy/grafana/aggrun.json"

// These are sizes in Grafana, in pixels.
const (
	// On a screen of 1,440 pixels, Grafana docks a menu of up to 320. The margins and a scroll bar take another 50.
	grafanaTableWidth  = 1070
	grafanaColumnWidth = 150 // the least for a column that has no setting
	grafanaGridUnit    = 38  // the height of one unit of gridPos
	grafanaTableHead   = 84  // the panel's margin and title, and the names of the columns
	grafanaLineHeight  = 22
	grafanaRowPadding  = 12
)

type grafanaDashboard struct {
	Panels     []grafanaPanel
	Templating struct{ List []struct{ Name string } }
}

type grafanaPanel struct {
	Type, Title string
	GridPos     struct{ H int }
	FieldConfig struct {
		Defaults struct {
			Custom struct{ CellOptions struct{ WrapText bool } }
		}
		Overrides []struct {
			Matcher    struct{ Options string }
			Properties []struct {
				ID    string
				Value any
			}
		}
	}
	Transformations []struct {
		Options struct{ RenameByName map[string]string }
	}
}

func readGrafanaDashboard(t *testing.T) (d grafanaDashboard) {
	t.Helper()
	data, err := os.ReadFile(grafanaDashboardPath)
	if err != nil {
		t.Fatal(err)
	}
	if err := json.Unmarshal(data, &d); err != nil {
		t.Fatal(err)
	}
	return d
}

func (d grafanaDashboard) table(t *testing.T, title string) grafanaPanel {
	t.Helper()
	i := slices.IndexFunc(d.Panels, func(p grafanaPanel) bool { return p.Type == "table" && p.Title == title })
	if i < 0 {
		t.Fatalf("the dashboard has no table %q", title)
	}
	return d.Panels[i]
}

// leastWidth returns the pixels below which Grafana does not shrink a column, but lets the table scroll sideways.
func (p grafanaPanel) leastWidth(column string) float64 {
	for _, override := range p.FieldConfig.Overrides {
		for _, property := range override.Properties {
			isWidth := property.ID == "custom.width" || property.ID == "custom.minWidth"
			if isWidth && override.Matcher.Options == column {
				return property.Value.(float64)
			}
		}
	}
	return grafanaColumnWidth
}

func TestDeployedTablesFitTheScreen(t *testing.T) {
	d := readGrafanaDashboard(t)
	for _, title := range []string{"Active problems", "Pipelines"} {
		table := d.table(t, title)
		width := 0.0
		for _, step := range table.Transformations {
			for _, column := range step.Options.RenameByName {
				width += table.leastWidth(column)
			}
		}
		if width == 0 || width > grafanaTableWidth {
			t.Errorf("the columns of %q need %v pixels, want 1 to %d", title, width, grafanaTableWidth)
		}
	}
}

func TestDeployedDashboardShowsThreeProblems(t *testing.T) {
	table := readGrafanaDashboard(t).table(t, "Active problems")
	if !table.FieldConfig.Defaults.Custom.CellOptions.WrapText {
		t.Error("the table cuts titles and subjects instead of wrapping them")
	}
	// The advice for a typical problem takes four lines.
	const needed = grafanaTableHead + 3*(4*grafanaLineHeight+grafanaRowPadding)
	height := table.GridPos.H * grafanaGridUnit
	if height < needed {
		t.Errorf("the table is %d pixels high, but three problems need %d", height, needed)
	}
}

// A link that drops a variable resets it, so a click on a pipeline in production would mix in that of staging.
func TestDeployedLinksKeepVariables(t *testing.T) {
	links := slices.DeleteFunc(textsOf(t, grafanaDashboardPath), func(text string) bool { return !strings.HasPrefix(text, "/d/") })
	if len(links) == 0 {
		t.Fatal("the dashboard has no links")
	}
	for _, variable := range readGrafanaDashboard(t).Templating.List {
		for _, link := range links {
			kept := strings.Contains(link, "${"+variable.Name+":queryparam}")
			set := strings.Contains(link, "var-"+variable.Name+"=")
			if !kept && !set {
				t.Errorf("the link %s drops the variable %s", link, variable.Name)
			}
		}
	}
}

// The dashboard repeats its queries every 30 seconds. For 500 pipelines on four workers that are scraped every 15 seconds,
// a day of one series per pipeline is over 11 million samples. Only aggrun_build_info, which has one series per worker,
// may be read that far back.
func TestDeployedDashboardReadsShortRanges(t *testing.T) {
	rangeSelector := regexp.MustCompile(`(\w+)(?:\{[^}]*\})?\[([^\]]+)\]`)
	short := []string{"$__rate_interval", "1h"}
	for _, text := range textsOf(t, grafanaDashboardPath) {
		for _, match := range rangeSelector.FindAllStringSubmatch(text, -1) {
			metric, length := match[1], match[2]
			if metric != "aggrun_build_info" && !slices.Contains(short, length) {
				t.Errorf("the dashboard reads %s of %s, want one of %q", length, metric, short)
			}
		}
	}
}
