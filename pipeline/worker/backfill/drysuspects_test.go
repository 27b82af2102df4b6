package backfill_test

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/unique"
	"github.com/aggrun/aggrun/pipeline/worker/backfill"
)

func suspectsText(s backfill.Suspects) string {
	var times []string
	for _, r := range s.Times {
		times = append(times, periodText(engine.Gap{From: r.From, To: r.To}))
	}
	return fmt.Sprintf("%d %s %v", s.Records, s.Example, times)
}

func TestDryRunFindsStrayCopies(t *testing.T) {
	byID := sourceWith("unique: {by: id, within: 1h}")
	// The original is in partition 0 at 0.5. Either partition may be read first, so the example is not known.
	for _, c := range []struct {
		name      string
		partition int32
		id        string
		at        float64
		want      string
	}{
		{"at the same time", 1, "a", 0.5, `^1 t1/[01]/0 \[0-1\]$`},
		{"exactly within apart", 1, "a", 1.5, `^2 t1/[01]/0 \[0-2\]$`},
		{"further apart", 1, "a", 1.51, `^0  \[\]$`},
		{"in the same partition", 0, "a", 0.6, `^0  \[\]$`},
		{"at the same time in the same partition", 0, "a", 0.5, `^0  \[\]$`},
		{"with another id", 1, "b", 0.5, `^0  \[\]$`},
	} {
		dryCase(t, c.name, 2, func(w dryWorld) {
			w.put(0, "a", 0.5)
			w.put(c.partition, c.id, c.at)
			w.put(0, "y", 5.5)
			w.put(1, "z", 5.5)
			w.runLive(hourlySums(byID))
			doubts := w.dry(hourlySums(byID), 0, 5).Doubts()
			if got := suspectsText(doubts.StrayCopies); !regexp.MustCompile(c.want).MatchString(got) {
				w.T.Errorf("got %s, want %s", got, c.want)
			}
			w.want("HasUncomparedIDs", doubts.HasUncomparedIDs, false)
			w.want("UncheckedAdvice", doubts.UncheckedAdvice, "")
		})
	}
	dryCase(t, "of an id that is used again", 2, func(w dryWorld) {
		w.put(0, "a", 0.5)
		w.put(1, "a", 0.6)
		for partition := range int32(2) { // Whichever partition is read first, its last use of the id is a later one.
			w.put(partition, "a", 2.5+2*float64(partition))
			w.put(partition, fmt.Sprint("last", partition), 5.5)
		}
		w.runLive(hourlySums(byID))
		w.want("has stray copies", w.dry(hourlySums(byID), 0, 5).Doubts().StrayCopies.Records > 0, true)
	})
	dryCase(t, "the rows of a record share its id", 1, func(w dryWorld) {
		text := hourlySums(sourceWith("unique: $partition"))
		w.putText(0, 0.5, `{"id":"a","x":1}`+"\n"+`{"id":"b","x":1}`)
		w.put(0, "y", 5.5)
		w.runLive(text)
		w.want("stray copies", w.dry(text, 0, 5).Doubts().StrayCopies.Records, 0)
	})
	dryCase(t, "too many ids", 2, func(w dryWorld) {
		text := hourlySums(byID, fmt.Sprint("max_samples: ", 4*unique.Values))
		w.put(0, "a", 0.5)
		w.put(1, "b", 0.5)
		w.put(0, "c", 1.5)
		w.put(1, "d", 1.5)
		w.put(0, "e", 2.5)
		w.put(0, "y", 5.5)
		w.put(1, "z", 5.5)
		w.runLive(hourlySums(byID))
		w.want("four ids", w.dry(text, 0, 2).Doubts().HasUncomparedIDs, false)
		w.want("five ids", w.dry(text, 0, 3).Doubts().HasUncomparedIDs, true)
	})
}

// A dry run begins to forget ids when it has 65,536. It must keep those that a partition which it reads later can repeat.
func TestDryRunForgetsOnlyOldIDs(t *testing.T) {
	dryCase(t, "a copy follows many ids", 2, func(w dryWorld) {
		text := hourlySums(sourceWith("unique: {by: n, within: 1h}"))
		w.putText(0, 0.1, `{"id":"a","n":-1,"x":1}`)
		w.putText(1, 0.1, `{"id":"a","n":-2,"x":1}`)
		w.runLive(text)
		const perRecord = 1000
		for record := range 70 {
			var lines strings.Builder
			for i := range perRecord {
				fmt.Fprintf(&lines, `{"id":"a","n":%d,"x":1}`+"\n", record*perRecord+i)
			}
			w.putText(0, 0.5+float64(record)/20, lines.String())
		}
		w.putText(1, 1.4, `{"id":"a","n":0,"x":1}`)
		request := hoursBetween(0, 5)
		request.WithOpen = true
		w.want("stray copies", w.locate(text, request).compute().Doubts().StrayCopies.Records, 2)
	})
}
