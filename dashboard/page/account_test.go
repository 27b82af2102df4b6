package page

import (
	"regexp"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/status"
)

// Records and rows each have an account, and each says whether it adds up.
func TestAccounts(t *testing.T) {
	several := engine.Counts{Aggregated: 5, Bad: 3, Filtered: 2, Deleted: 2, Other: 3, Tombstones: 1, Further: 7, Extra: engine.Outcomes{Aggregated: 4, Bad: 2, Deleted: 1}}
	wrong := several
	wrong.Further++
	for counts, wants := range map[engine.Counts][]string{
		several: {
			"RECORD OUTCOMES Aggregated 1 ", "Deletions 1 ", "Dead-lettered 1 ", "Tombstones 1 ", "Other offsets 2 transaction markers", "Committed 6 matches the sum above",
			"ROW OUTCOMES Aggregated 5 ", "Deletions 2 ", "Dead-lettered 3 ", "Rows 10 matches the sum above", "Records cannot be read: 3 rows", "This affects 1 record.",
		},
		wrong: {"Rows 11 differs from the sum by 1"},
	} {
		p, id := reading("p", 1, 1), stream.Partition{Topic: "dome-000"}
		p.Counts[id], p.Offsets[id] = counts, 6
		p.Losses = []status.Loss{{Records: 1, Rows: 3, What: "records cannot be read", Last: now}}
		pages := serving(t, simple, kept{}, p)
		_, text := get(t, pages, "/", "Accept", "text/plain")
		for _, want := range wants {
			if !strings.Contains(regexp.MustCompile(`\s+`).ReplaceAllString(text, " "), want) {
				t.Errorf("the page lacks %q:\n%s", want, text)
			}
		}
		_, html := get(t, pages, "/")
		if wellFormed(t, html); !strings.Contains(html, "Row outcomes") {
			t.Errorf("the page has no account of rows:\n%s", html)
		}
	}
}
