package backfill_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/worker/backfill"
)

func TestBackfillWarnsOfWhatItMayHaveMissed(t *testing.T) {
	overwrite := func(from, to float64) backfill.Request {
		return backfill.Request{From: atHour(from), To: atHour(to), Mode: backfill.Overwrite}
	}
	dryCase(t, "sessions without their first records", 1, func(w dryWorld) {
		const warning = "Some sessions are left out, because retention may have removed their first records."
		text := hourlySums(halfHourSessions)
		w.put(0, "a", 0.9, 1, 1.2, 3, 12)
		w.runLive(text)
		w.WantNoLog(program.WantBackfill(w.World, text, overwrite(0, 5), 2, 0), warning)
		w.DeleteBefore("t1", 1)
		w.WantLog(program.MustBackfill(w.World, text, overwrite(0, 5)), warning)
	})
	dryCase(t, "records after --max-lateness", 1, func(w dryWorld) {
		const warning = "Records that came after --max-lateness are missing in the new results"
		text := hourlySums(sourceWith("time: at"))
		w.putDated(0.5, "1")
		w.putDated(1.5, "1")
		w.runLive(text)
		w.putText(0, 2, `{"id":"a","at":"2026-04-01T00:50:00Z","x":1}`)
		w.putText(0, 3, `{"id":"late","at":"2026-04-01T00:40:00Z","x":1}`)
		request := overwrite(0, 1)
		request.Lateness = 2 * time.Hour
		w.WantLog(program.WantBackfill(w.World, text, request, 1, 0), warning)
		w.WantNoLog(strings.Join(w.Texts("out"), "\n"), "late")
		request.Lateness += time.Millisecond
		w.WantNoLog(program.MustBackfill(w.World, text, request), warning)
		w.WantLog(strings.Join(w.Texts("out"), "\n"), "late")
	})
	dryCase(t, "windows that have not ended", 1, func(w dryWorld) {
		w.put(0, "a", 0.5)
		request := overwrite(0, 1)
		request.To = time.Now().Add(59 * time.Minute)
		w.WantNoLog(program.MustBackfill(w.World, hourlySums(), request), "have not ended yet")
		request.To = request.To.Add(time.Minute)
		w.WantLog(program.MustBackfill(w.World, hourlySums(), request), "The windows after 2026-06-01T00:00:00Z have not ended yet")
	})
	dryCase(t, "duplicates of lost records", 1, func(w dryWorld) {
		const warning = "The first windows may count duplicates"
		text := hourlySums(sourceWith("unique: {by: id, within: 2h}"))
		for i := range 7 {
			w.put(0, fmt.Sprint(i), float64(i)+0.5)
		}
		w.runLive(text)
		w.DeleteBefore("t1", 1)
		w.WantLog(program.MustBackfill(w.World, text, overwrite(2, 3)), warning)
		w.WantNoLog(program.MustBackfill(w.World, text, overwrite(5, 6)), warning)
	})
}
