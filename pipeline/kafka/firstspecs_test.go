package kafka

import (
	"strings"
	"testing"

	"github.com/aggrun/aggrun/internal/report/finding"
)

// These specs are valid, but give another number than their authors probably expect.

func TestPlanNotesRowsWithoutAnOperand(t *testing.T) {
	w := newWorld(t, 1, nil)
	w.create("orders", nil)
	const shipping = `{"name":"shipping","type":"double"}`
	w.putAs(record(shipping), "orders", 0, "", epoch, fields{"shipping": 7.0})
	w.putAs(record(shipping), "orders", 0, "", epoch, fields{"shipping": 9.0})
	w.putAs(record(shipping+`,{"name":"discount","type":"double"}`), "orders", 0, "", epoch, fields{"shipping": 5.0, "discount": 1.0})

	const first = `pipelines: {t: {source: orders, window: 1s, aggregates: {net: "sum(shipping - discount)"}}}`
	if got := w.planned(first, finding.OperandMissing); !strings.HasPrefix(got, "note: ") || !strings.Contains(got, "leaves out 2 rows") {
		t.Errorf("the note is: %s", got)
	}
	if got := w.planned(strings.Replace(first, "discount", "(discount ?? 0)", 1), finding.OperandMissing); got != "" {
		t.Errorf("with a default: %s", got)
	}
}

func TestWorkerStartsWithACountedCondition(t *testing.T) {
	w := newWorld(t, 1, nil)
	w.create("orders", nil)
	w.putAs(record(`{"name":"x","type":"double"}`), "orders", 0, "", epoch, fields{"x": 1.0})
	log := w.mustRun(`pipelines: {t: {source: orders, window: 1s, sink: {format: json}, aggregates: {n: count(x > 5)}}}`, w.withRegistry)
	if n := strings.Count(log, "count_if(x > 5)"); n != 1 {
		t.Errorf("the log names count_if %d times:\n%s", n, log)
	}
}
