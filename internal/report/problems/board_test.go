package problems

import (
	"bytes"
	"fmt"
	"log/slog"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
)

type testBoard struct {
	*Board
	t   *testing.T
	out *bytes.Buffer
}

func withBoard(t *testing.T, test func(b testBoard)) {
	synctest.Test(t, func(t *testing.T) {
		out := &bytes.Buffer{}
		test(testBoard{New(slog.New(slog.NewTextHandler(out, nil))), t, out})
	})
}

// expect checks the number of active problems, and that the new lines of the log contain one text each.
func (b testBoard) expect(active int, texts ...string) {
	b.t.Helper()
	lines := strings.FieldsFunc(b.out.String(), func(r rune) bool { return r == '\n' })
	b.out.Reset()
	if len(b.Active()) != active || len(lines) != len(texts) {
		b.t.Fatalf("got %d problems and the lines %q, want %d and %q", len(b.Active()), lines, active, texts)
	}
	for i, text := range texts {
		if !strings.Contains(lines[i], text) {
			b.t.Errorf("the line %s lacks %s", lines[i], text)
		}
	}
}

func (b testBoard) wait(d time.Duration) {
	time.Sleep(d)
	b.Tick()
}

func blocked(topic string) finding.Finding {
	return finding.Problem(finding.SinkBlocked, "Cannot write to %s.", topic).On(topic).Do("Grant Write.")
}

func late(n int) finding.Finding {
	return finding.Problem(finding.LateRecords, "%d records were late.", n).On("a")
}

func TestARaisedProblemLastsUntilItIsCleared(t *testing.T) {
	withBoard(t, func(b testBoard) {
		b.Raise(blocked("a"))
		b.expect(1, `level=ERROR msg="Cannot write to a." code=sink-blocked topic=a advice="Grant Write."`)
		b.wait(time.Hour)
		b.Raise(blocked("a"))
		b.expect(1)
		b.Set(finding.SinkBlocked, blocked("a"), blocked("b"))
		b.expect(1, "Cannot write to b.")
		b.Clear(finding.SinkBlocked, "a")
		b.expect(1)
		b.Set(finding.SinkBlocked)
		b.expect(0, `level=INFO msg="Cleared: Results cannot be written." code=sink-blocked lasted=1h0m0s`)
	})
}

func TestAnObservedProblemClearsWhenItStopsRecurring(t *testing.T) {
	withBoard(t, func(b testBoard) {
		for n := 2; n < 9; n++ {
			b.Observe(late(n))
			b.wait(Linger - time.Second)
		}
		b.expect(1, "2 records were late.")
		b.wait(time.Second)
		b.expect(0, `last="8 records were late."`)
		if events := b.Events(); len(events) != 1 || events[0].Detail != "8 records were late." {
			t.Errorf("the history is %+v", events)
		}
	})
}

// A worker may be killed at any time, so the log must not be left with a repair that covers too little.
func TestAChangedCommandIsLoggedAgain(t *testing.T) {
	withBoard(t, func(b testBoard) {
		b.Observe(late(2).Run("short"))
		b.Observe(late(3).Run("long"))
		b.expect(1, "repair=short")
		b.wait(newsEvery)
		b.expect(1, "repair=long")
		b.Observe(late(4).Run("long"))
		b.Flush()
		b.expect(1, "4 records")
	})
}

func TestACommandThatOnlyLooksIsNoRepair(t *testing.T) {
	withBoard(t, func(b testBoard) {
		b.Observe(late(1).Do("Run this.").Inspecting("audit 1"))
		b.expect(1, "advice=\"Run this: `audit 1`\" help=\"aggrun help late-records\"")
		b.Observe(late(2).Do("Run this.").Inspecting("audit 2"), late(3).On("b").Do("Repair it.").RunForAll("backfill"))
		b.expect(1, "repair=backfill")
		b.Observe(late(4).Do("Run this.").Inspecting("audit 4"))
		b.wait(2 * newsEvery)
		b.expect(1)
		if examples := b.Active()[0].Examples; examples[0].Command != "audit 4" || examples[1].Command != "backfill" {
			t.Errorf("got %+v, want each action with its own command", examples)
		}
	})
}

func TestACaseWithoutASubjectIsNamed(t *testing.T) {
	withBoard(t, func(b testBoard) {
		b.Raise(blocked("a"), blocked(""))
		b.expect(1, "There are 2 cases like this, including the whole pipeline.")
	})
}

func TestMentionsAndNotesAreNeverActive(t *testing.T) {
	withBoard(t, func(b testBoard) {
		for range 2 {
			b.Mention(finding.New(finding.NameUnused, "First name."), finding.New(finding.NameUnused, "Second name."))
			b.Raise(finding.New(finding.UniqueMemory, "A note."))
		}
		b.wait(Linger)
		b.expect(0, "First name.", "Second name.", `level=INFO msg="A note."`)
	})
}

func TestTheWorstComesFirst(t *testing.T) {
	withBoard(t, func(b testBoard) {
		b.Raise(finding.Problem(finding.NoTopic, "No topic."))
		for i := range 2 * maxExamples {
			b.Observe(late(2).On(fmt.Sprint(i)))
		}
		worst := late(900)
		worst.Severity = finding.Error
		b.Observe(worst)
		if p := b.Active()[0]; p.Severity != finding.Error || p.Examples[0].Subject != "topic a" {
			t.Errorf("the first problem is %+v", p)
		}
	})
}

func TestAProblemOutlastsItsExamples(t *testing.T) {
	withBoard(t, func(b testBoard) {
		topics := strings.Fields("a b c d e f g")
		for _, topic := range topics {
			b.Raise(blocked(topic))
		}
		b.Clear(finding.SinkBlocked, topics[:6]...)
		if p := b.Active()[0]; p.Count != 1 || p.Examples[0].Subject != "topic g" || p.Examples[0].Message == "" {
			t.Errorf("got %+v", p)
		}
	})
}

func TestTenThousandTopicsAreOneProblem(t *testing.T) {
	withBoard(t, func(b testBoard) {
		var all []finding.Finding
		for i := range 10_000 {
			all = append(all, blocked(fmt.Sprint("topic-", i)))
		}
		b.Set(finding.SinkBlocked, all...)
		b.wait(time.Hour)
		b.Set(finding.SinkBlocked, all...)
		b.expect(1, "affected=10000")
		if p := b.Active()[0]; p.Count != 10_000 || len(p.Examples) != maxExamples {
			t.Errorf("%d cases with %d examples", p.Count, len(p.Examples))
		}
	})
}

func TestMemoryIsBounded(t *testing.T) {
	heap := func() int64 {
		var stats runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&stats)
		return int64(stats.HeapAlloc)
	}
	b := New(slog.New(slog.DiscardHandler))
	before := heap()
	for i := range 10 * MaxCount {
		b.Observe(blocked(fmt.Sprint("topic-", i)))
	}
	for i := range 10 * maxTitles {
		b.Observe(late(2).Titled(fmt.Sprint(i)))
		b.Info(fmt.Sprint(i))
	}
	grown := heap() - before
	t.Logf("the board takes %d KB", grown>>10)
	if grown > 8<<20 || len(b.Active()) > maxTitles || len(b.Events()) > maxEvents {
		t.Errorf("%d bytes for %d problems and %d events", grown, len(b.Active()), len(b.Events()))
	}
}

func TestASharedCommandReplacesEarlierOnes(t *testing.T) {
	withBoard(t, func(b testBoard) {
		b.Observe(late(2).RunForAll("short"), late(2).On("b").RunForAll("short"))
		b.Observe(late(3).On("b").RunForAll("long"))
		b.wait(Linger)
		b.expect(0, "repair=short", "repair=long", "repair=long")
	})
}

func TestItemizedFindingsAreAllLogged(t *testing.T) {
	withBoard(t, func(b testBoard) {
		var want []string
		for i := range 2 * maxExamples {
			b.Observe(late(i).Keyed(i).Itemize(), late(i).Keyed(i).Itemize())
			want = append(want, fmt.Sprint(i, " records"))
		}
		b.Flush()
		b.expect(1, want...)
	})
}

// The severity is a label of the alert, so each change would restart that alert.
func TestSeverityDoesNotFlap(t *testing.T) {
	withBoard(t, func(b testBoard) {
		many := late(900)
		many.Severity = finding.Error
		b.Observe(many)
		for _, want := range []finding.Severity{finding.Error, finding.Warning} {
			b.wait(Linger - time.Second)
			b.Observe(late(901))
			if got := b.Active()[0].Severity; got != want {
				t.Errorf("got %v, want %v", got, want)
			}
		}
	})
}

func TestARestartIsNoRepair(t *testing.T) {
	withBoard(t, func(b testBoard) {
		b.Raise(blocked("a"))
		b.Restart(b.log)
		b.expect(0, "Cannot write", "No longer tracked: ")
	})
}

type writerFunc func([]byte) (int, error)

func (f writerFunc) Write(p []byte) (int, error) { return f(p) }

// Health checks read the board, so they must not have to wait for a log that blocks.
func TestTheBoardCanBeReadWhileItLogs(t *testing.T) {
	var b *Board
	seen := 0
	b = New(slog.New(slog.NewTextHandler(writerFunc(func(p []byte) (int, error) {
		seen = len(b.Active())
		return len(p), nil
	}), nil)))
	b.Raise(blocked("a"))
	if seen != 1 {
		t.Errorf("the log saw %d problems", seen)
	}
}

func TestNotesOfOneKindAreOneEvent(t *testing.T) {
	withBoard(t, func(b testBoard) {
		b.Mention(finding.Problem(finding.SinkRetention, "One warning."))
		b.Restart(b.log)
		b.Mention(finding.Problem(finding.SinkRetention, "Another warning."))
		for i := range 60 {
			b.Restart(b.log)
			b.InfoUnder("Taken over", fmt.Sprint("Window ", i))
			b.Mention(finding.New(finding.UniqueMemory, "About %d ids.", i))
			b.SetNotes(finding.HeldTooLong, finding.New(finding.HeldTooLong, "For %d minutes.", i))
		}
		events := b.Events()
		if len(events) != 5 || events[0].Detail != "About 59 ids." || events[0].Times != 60 {
			t.Fatalf("got %d events, beginning with %+v", len(events), events[0])
		}

		b.Mention(finding.New(finding.StartEstimated, "Hours.").Keyed("1h"), finding.New(finding.StartEstimated, "Days.").Keyed("1d"))
		if events = b.Events(); len(events) != 6 || events[0].Detail != "Days. Hours." {
			t.Errorf("got %d events, beginning with %+v", len(events), events[0])
		}
	})
}
