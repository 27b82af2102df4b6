package main

import (
	"testing"

	"github.com/aggrun/aggrun/internal/tools/bench/nexmark"
)

func TestTableSubtractsTheStartOfFlink(t *testing.T) {
	o := outcome{query: nexmark.Query{Name: "q5"}, samples: map[string][]sample{
		aggrun:     {{cpu: 9}, {cpu: 4}, {cpu: 5}},
		consumer:   {{cpu: 1}, {cpu: 2}},
		flink:      {{cpu: 30}, {cpu: 35}, {cpu: 28}},
		flinkStart: {{cpu: 14}, {cpu: 10}, {cpu: 9}},
	}}
	const want = `| Query | aggrun, CPU s | Flink, CPU s | Flink / aggrun | Read-only consumer, CPU s |
|---|---|---|---|---|
| q5 | 5.0 (4.0 to 9.0) | 20.0 (18.0 to 25.0) | 4.00 | 1.5 (1.0 to 2.0) |
`
	if got := table([]outcome{o}, outcome.cpuCells); got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
}
