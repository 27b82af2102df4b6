package main

import (
	"strings"
	"testing"

	"github.com/aggrun/aggrun/pipeline"
	"github.com/aggrun/aggrun/pipeline/kafka"
)

func TestSummaryOfRecordsAndRows(t *testing.T) {
	counts := pipeline.Counts{Aggregated: 5, Bad: 3, Filtered: 2, Deleted: 2, Other: 3, Tombstones: 1, Further: 7, Extra: pipeline.Fates{Aggregated: 4, Bad: 2, Deleted: 1}}
	var got strings.Builder
	summarise(&got, []kafka.Report{{Pipeline: "p", Counts: map[pipeline.Partition]pipeline.Counts{{}: counts}, Results: 1}})
	const want = "" +
		"  pipeline  aggregated  late  skipped  dead letters  other  results  deleted  tombstones\n" +
		"         p           1     0        0             1      2        1        1           1\n" +
		"    (rows)           5     0        0             3      -        -        2           -\n"
	if got.String() != want {
		t.Errorf("got\n%swant\n%s", &got, want)
	}
}
