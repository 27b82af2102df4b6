package kafka_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/world"
)

// A dead letter holds no object that was aggregated, so it can be sent again.
func TestDeadLettersHoldWhatDidNotCount(t *testing.T) {
	w := world.New(t, 1, map[string]int32{"mount": 1})
	text := fmt.Sprintf(debeziumSums, ", within: after, fields: x, time: {field: at, unit: s}, where: x > 0") + "    late: dead_letter\n"
	object := func(at int64, x int) string { return fmt.Sprintf(`{"after":{"at":%d,"x":%d}}`, at, x) }
	const deleted, ahead = `{"after":null}`, 4102444800
	late, open := world.Epoch.Unix(), world.Epoch.Unix()+5
	w.PutTexts("mount", 0, world.Epoch, object(late, 1))
	if _, err := program.RunPlain(w, text, true); err != nil {
		t.Fatal(err)
	}
	refused := "[" + object(open, 2) + "," + object(ahead, 4) + "]"
	w.PutTexts("mount", 0, world.Epoch, refused, strings.Join([]string{deleted, object(open, 8), object(late, 16), object(ahead, -1)}, "\n"), deleted, "")
	sum, err := program.RunPlain(w, text, true)
	records := engine.Outcomes{Aggregated: 1, LatePartial: 1, Bad: 1, Deleted: 1, Tombstones: 1}
	rows := engine.Outcomes{Aggregated: 1, Late: 1, Bad: 2, Filtered: 1, Deleted: 2}
	if err != nil || sum.Records() != records || sum.Rows() != rows || sum.Offsets() != 4 {
		t.Errorf("records %+v, rows %+v, %v; want %+v and %+v", sum.Records(), sum.Rows(), err, records, rows)
	}
	letters := strings.Join(w.Texts("p-dead-letter"), "\n") + "\n"
	if !strings.Contains(letters, " "+refused+"\n") || !strings.Contains(letters, " "+object(late, 16)+"\n") || strings.Count(letters, "\n") != 2 {
		t.Errorf("the dead letters are\n%s", letters)
	}
	if got := w.Texts("mount-aggregated"); len(got) != 2 || !strings.Contains(got[1], `"count":1,"sum_x":8`) {
		t.Errorf("the results are %s", got)
	}
}
