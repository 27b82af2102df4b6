package backfill_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/worker/backfill"
)

// rejected returns the offset and the warning of each listed record.
func (r *testedRun) rejected() (all []string) {
	for _, rejected := range r.Rejections().Listed {
		all = append(all, fmt.Sprint(rejected.Offset, " ", rejected.Warning))
	}
	return all
}

// putDated writes a record whose field at has its time. x is JSON.
func (w dryWorld) putDated(hours float64, x string) {
	w.putText(0, hours, fmt.Sprintf(`{"id":"a","at":%q,"x":%s}`, atHour(hours).Format(time.RFC3339), x))
}

func TestDryRunListsRejectedRecords(t *testing.T) {
	byField := hourlySums(sourceWith("time: at"))
	dryCase(t, "dated records", 1, func(w dryWorld) {
		w.putDated(0.5, "1")
		w.runLive(byField)
		w.want("HasBadRecords", w.dry(byField, 0, 5).HasBadRecords(), false)
		for _, h := range []float64{0.99, 1, 1.99, 2} {
			w.putDated(h, `"one"`)
		}
		w.want("in windows that are open", w.dry(byField, 1, 2).rejected(), "[2 bad-records 3 bad-records]")
		w.putDated(3.5, "1")
		w.runLive(byField)
		run := w.dry(byField, 1, 2)
		w.want("rejected", run.rejected(), "[2 bad-records 3 bad-records]")
		w.want("counts", run.Rejections().Counts, "map[bad-records:2]")
		w.WantLog(run.Rejections().Listed[0].Reason, "x")
		w.WantNoLog(run.Rejections().Listed[0].Reason, "max_future")
		w.want("HasBadRecords", run.HasBadRecords(), true)
	})
	dryCase(t, "an undated record goes with either neighbour", 1, func(w dryWorld) {
		w.putDated(4.5, "1")
		w.putText(0, 4.6, `{"id":"a","at":"2026-04-01T01:30:00Z","x":1}`)
		w.putText(0, 4.6, "not JSON")
		w.putText(0, 4.6, `{"id":"a","at":"2026-04-01T02:30:00Z","x":1}`)
		w.putDated(4.7, "1")
		w.putDated(6.5, "1")
		w.runLive(byField)
		for from, want := range map[float64]string{0: "[] 0  []", 1: "[2 bad-records] 1 t1/0/1 [1-2]", 2: "[2 bad-records] 1 t1/0/3 [2-3]", 4: "[2 bad-records] 0  []"} {
			run := w.dry(byField, from, from+1)
			w.want(fmt.Sprint("from ", from), fmt.Sprint(run.rejected(), " ", suspectsText(run.Doubts().BesideUndated)), want)
		}
	})
	dryCase(t, "a record is far ahead of the clock", 1, func(w dryWorld) {
		w.putDated(0.5, "1")
		w.putText(0, 0.6, `{"id":"a","at":"2030-01-01T00:00:00Z","x":1}`)
		w.putDated(0.7, "1")
		w.putDated(3.5, "1")
		w.runLive(byField)
		run := w.dry(byField, 0, 1)
		w.want("rejected", run.rejected(), "[1 future-records]")
		w.WantLog(fmt.Sprint(run.Rejections().Listed), "further ahead of the clock than max_future allows")
	})
	dryCase(t, "a record with two rows is refused for its groups", 1, func(w dryWorld) {
		text := hourlySums("max_groups: 1")
		w.put(0, "a", 0.1)
		w.putText(0, 0.2, `{"id":"a","x":"one"}`)
		w.putText(0, 0.3, `{"id":"b","x":1}`+"\n"+`{"id":"c","x":1}`)
		w.put(0, "a", 0.4, 1.5)
		w.runLive(text)
		run := w.dry(text, 0, 1)
		w.want("rejected", run.rejected(), "[1 bad-records 2 too-many-groups]")
		w.want("counts", run.Rejections().Counts, map[stream.Warnings]int{stream.BadRecords: 1, stream.TooManyGroups: 1})
	})
	dryCase(t, "only the first records are listed", 1, func(w dryWorld) {
		w.putDated(0.1, "1")
		w.putDated(1.5, "1")
		w.runLive(byField)
		w.putDated(0.2, "1")
		w.PutTexts("t1", 0, atHour(1.6), slices.Repeat([]string{"not JSON"}, backfill.MostRejected+2)...)
		rejections := w.dry(byField, 0, 1).Rejections()
		w.want("listed", len(rejections.Listed), 1000)
		w.want("counts", rejections.Counts, "map[bad-records:1002]")
	})
	dryCase(t, "dismissed records", 1, func(w dryWorld) {
		text := hourlySums(sourceWith("dismiss: [t1/0/1, t1/0/2]"))
		w.put(0, "a", 0.5)
		w.putText(0, 0.6, "not JSON")
		w.put(0, "a", 1.5, 2.5)
		w.runLive(text)
		run := w.dry(text, 0, 2)
		w.want("rejected", run.rejected(), "[]")
		w.want("HasBadRecords", run.HasBadRecords(), true)
		w.want("Dismissed", suspectsText(run.Doubts().Dismissed), "1 t1/0/2 [1-2]")
		w.want("warnings", len(run.DismissWarnings()), 1)
		w.WantLog(strings.Join(run.DismissWarnings(), ""), "t1/0/2", " [dismissed-readable]")
		w.want("Dismissed in other windows", suspectsText(w.dry(text, 0, 1).Doubts().Dismissed), "0  []")
	})
}
