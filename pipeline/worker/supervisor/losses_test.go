package supervisor_test

import (
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/world"
)

// The log names records that are in no result: how many of how many, one of them, the reason, and
// what would help.
func TestLossesAreLogged(t *testing.T) {
	const text = `
pipelines:
  p:
    source: {topics: [mount], format: json}
    sink: {format: json}
    group_by: [dev]
    max_groups: 1
    max_future: 1m
    window: 1s
    operations: [mean]
`
	w := world.New(t, 1, map[string]int32{"mount": 1})
	w.PutTexts("mount", 0, world.Epoch, `{"dev":1,"x":1}`, `{"dev":2,"x":1}`, `{"dev":1,"x":1}`, `{"dev":3,"x":1}`)
	w.PutTexts("mount", 0, world.Epoch.Add(time.Minute), `{"dev":1,"x":1}`)
	w.PutTexts("mount", 0, time.Now().Add(time.Hour), `{"dev":1,"x":1}`)
	log, err := program.RunLogged(w, text)
	if err != nil {
		t.Error(err)
	}
	w.PutTexts("mount", 0, world.Epoch.Add(500*time.Millisecond), `{"dev":1,"x":1}`, "nonsense")
	again, err := program.RunLogged(w, text) // after a first run, nothing but refused records is no error
	if err != nil {
		t.Error(err)
	}
	for _, want := range []string{
		`code=too-many-groups records=2 of=6 topic=mount partition=0 offset=1 reason="its window has more groups than max_groups (1)" advice="Check group_by for a field`,
		`code=future-records records=1 of=6 topic=mount partition=0 offset=5`,
		`code=late-records records=1 of=2 topic=mount partition=0 offset=6`,
		"1 record from topic mount arrived after the window had closed, and was dropped.",
		"lack this record, run this command: `aggrun audit ",
		`code=bad-records records=1 of=2 topic=mount partition=0 offset=7`,
	} {
		if strings.Count(log+again, want) != 1 {
			t.Errorf("want once %s", want)
		}
	}
	if t.Failed() {
		t.Logf("%s\n%s", log, again)
	}
}
