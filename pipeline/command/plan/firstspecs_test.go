package plan_test

import (
	"strings"
	"testing"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/world"
)

// These specs are valid, but give another number than their authors probably expect.

func TestPlanNotesRowsWithoutAnOperand(t *testing.T) {
	w := world.New(t, 1, nil)
	w.Create("orders", nil)
	const shipping = `{"name":"shipping","type":"double"}`
	w.PutAs(world.Record(shipping), "orders", 0, "", world.Epoch, world.Fields{"shipping": 7.0})
	w.PutAs(world.Record(shipping), "orders", 0, "", world.Epoch, world.Fields{"shipping": 9.0})
	w.PutAs(world.Record(shipping+`,{"name":"discount","type":"double"}`), "orders", 0, "", world.Epoch, world.Fields{"shipping": 5.0, "discount": 1.0})

	const first = `pipelines: {t: {source: orders, window: 1s, aggregates: {net: "sum(shipping - discount)"}}}`
	if got := program.Planned(w, first, finding.OperandMissing); !strings.HasPrefix(got, "note: ") || !strings.Contains(got, "leaves out 2 rows") {
		t.Errorf("the note is: %s", got)
	}
	if got := program.Planned(w, strings.Replace(first, "discount", "(discount ?? 0)", 1), finding.OperandMissing); got != "" {
		t.Errorf("with a default: %s", got)
	}
}

func TestWorkerStartsWithACountedCondition(t *testing.T) {
	w := world.New(t, 1, nil)
	w.Create("orders", nil)
	w.PutAs(world.Record(`{"name":"x","type":"double"}`), "orders", 0, "", world.Epoch, world.Fields{"x": 1.0})
	log := program.MustRun(w, `pipelines: {t: {source: orders, window: 1s, sink: {format: json}, aggregates: {n: count(x > 5)}}}`, program.WithRegistry(w))
	if n := strings.Count(log, "count_if(x > 5)"); n != 1 {
		t.Errorf("the log names count_if %d times:\n%s", n, log)
	}
}
