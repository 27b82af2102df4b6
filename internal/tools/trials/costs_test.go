//go:build unix

package main

import (
	"slices"
	"strings"
	"testing"
)

func TestCostRows(t *testing.T) {
	var old, now figures
	for _, v := range []float64{4, 1, 2} {
		old.add("CPU s", v)
		now.add("CPU s", v/4)
		now.add("peak MB", 1000*v)
	}
	want := []string{
		"| c | CPU s | 2 (1 to 4) | 0.5 (0.25 to 1) | 0.25 |",
		"| c | peak MB | - | 2000 (1000 to 4000) | - |",
	}
	if got := costRows("c", []figures{old, now}); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestChooseCosts(t *testing.T) {
	all := []cost{{name: "live-6"}, {name: "live-60"}, {name: "start"}}
	if got, err := chooseCosts(all, "start,live-?"); err != nil || len(got) != 2 || got[0].name != "start" || got[1].name != "live-6" {
		t.Errorf("got %v, %v", got, err)
	}
	if _, err := chooseCosts(all, "start,stop"); err == nil || !strings.Contains(err.Error(), "stop matches none of live-6, live-60, start") {
		t.Errorf("got %v", err)
	}
}
