package page

import (
	"fmt"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/status"
)

const exported = "databases: {billing: {postgres: {env: DATABASE_URL}}}\n" +
	"pipelines:\n  p: {source: \"dome-*\", window: 1s, operations: [mean], export: usage}\n"

func TestTablesAreShown(t *testing.T) {
	p := reading("p", 1, 1)
	p.Exports = []status.Export{
		{Database: "billing", Table: "usage", Sink: "a", Lag: 1200, Current: now.Add(-time.Hour), Rows: 40, Withdrawn: 1},
		{Database: "billing", Table: "usage", Sink: "b", Lag: 34, Current: now.Add(-time.Second), Rows: 2},
	}
	for i := range 2 * tableRows {
		p.Exports = append(p.Exports, status.Export{Database: "billing", Table: fmt.Sprintf("t%02d", i), Sink: fmt.Sprint(i), Current: now})
	}
	one := serving(t, exported, nil, p)
	shows(t, one, "/", "text/html", `class="lead waits"`, `data-key="billing/usage" class="waits"`, "1,234", "t08", "!t09", "tables=2")
	shows(t, one, "/?tables=3", "text/html", "t19", "!t18")
	shows(t, one, "/", "text/plain", "Table usage is 1 h behind (the worst of 21 tables)", "1,234", "tables 1 to 10 of 21")
	shows(t, one, "/status.json", "", `"grade":"waits"`,
		`"exports":[{"database":"billing","table":"usage","sinks":2,"lag":1234,"behind_seconds":3600,"blocked":false,"rows":42,"withdrawn":1}`)

	shows(t, serving(t, exported, nil, reading("p", 1, 1)), "/", "text/html", exportsElsewhere)
	shows(t, serving(t, simple, nil, reading("p", 1, 1)), "/", "text/html", "!Export")
}

func TestWorkerWithoutShardsExports(t *testing.T) {
	p := reading("p", 0, 0)
	p.State = status.StandingBy
	other := p
	other.Name = "other"
	p.Exports = []status.Export{{Database: "billing", Table: "usage", Sink: "a", Current: now}}
	pages := serving(t, exported, nil, p, other)
	for _, accept := range []string{"text/html", "text/plain"} {
		shows(t, pages, "/", accept, "This worker is only exporting results", "Exporting 1 sink", "Table usage is up to date")
		shows(t, pages, "/?pipeline=p", accept, "billing", "up to date")
	}
}
