package results

import (
	"encoding/json"
	"strings"
	"testing"
)

func TestGroupThatIsAnObject(t *testing.T) {
	const tags = `{"cpu":"cpu0","host":"a\u001b","id":1661382530015060001}`
	r := Record{
		Topic: "t", Key: `["cpu",` + tags + `]`,
		Names:  []string{Time, WindowSize, Count, "name", "tags", "mean_x"},
		Values: []any{30.0, 60.0, 2.0, "cpu", json.RawMessage(tags), 1.5},
	}
	if got := (Series{Key: r.Key}).Name(); got != "cpu, cpu=cpu0 host=a\x1b id=1661382530015060001" {
		t.Errorf("the series is called %q", got)
	}
	var table strings.Builder
	if err := NewFormatter("table", &table, nil, 0).Write(&r); err != nil {
		t.Fatal(err)
	}
	const want = "SINK TIME COUNT NAME TAGS MEAN_X t 1970-01-01T00:00:30.000Z 2 cpu cpu=cpu0 host=a\ufffd id=1661382530015060001 1.5"
	if got := strings.Join(strings.Fields(table.String()), " "); got != want {
		t.Errorf("got %s", got)
	}
}
