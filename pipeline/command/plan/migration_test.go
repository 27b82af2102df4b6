package plan

import (
	"fmt"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/pipeline/export/table"
)

func TestCommentsHaveLinesOf100Bytes(t *testing.T) {
	long := strings.Repeat("x", 95)
	for text, want := range map[string]string{
		long + " a":         "-- " + long + " a\n",
		long + " ab":        "-- " + long + "\n-- ab\n",
		long + "xxxxxx end": "-- " + long + "xxxxxx\n-- end\n",
	} {
		if got := comment(text); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestTableHasAtMostTenRemarks(t *testing.T) {
	for doubts, want := range map[int]string{
		10: "-- Doubt 10.\nCREATE TABLE",
		11: "-- Doubt 10.\n-- This leaves out 1 similar remark.\nCREATE TABLE",
		12: "-- Doubt 10.\n-- This leaves out 2 similar remarks.\nCREATE TABLE",
	} {
		each := &exportTable{name: table.Name{Table: "t"}, sinks: []string{"out"}}
		for i := range doubts {
			each.doubts = append(each.doubts, fmt.Sprintf("Doubt %d.", i+1))
		}
		if got := createText(each); !strings.Contains(got, want) {
			t.Errorf("%d doubts: got %q, want it to have %q", doubts, got, want)
		}
	}
}
