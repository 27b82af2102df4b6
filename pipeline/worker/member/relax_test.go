package member

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/aggrun/aggrun/spec"
)

func TestHasTime(t *testing.T) {
	f := func(what string, want bool, change func(*spec.Pipeline)) {
		t.Helper()
		p := spec.Pipeline{Window: spec.Window{Size: time.Minute, Advance: time.Minute}, Idle: 10 * time.Second}
		change(&p)
		if got := canWait(&p); got != want {
			t.Errorf("%s: got %v", what, got)
		}
	}
	f("a minute", true, func(*spec.Pipeline) {})
	f("idle: off", true, func(p *spec.Pipeline) { p.Idle = 0 })
	f("long sessions", true, func(p *spec.Pipeline) { p.Window = spec.Window{Session: time.Minute} })
	f("short sessions", false, func(p *spec.Pipeline) { p.Window = spec.Window{Session: time.Second} })
	f("short hops", false, func(p *spec.Pipeline) { p.Window.Advance = 30 * time.Second })
	f("a short idle", false, func(p *spec.Pipeline) { p.Idle = 2 * time.Second })
	f("spans", false, func(p *spec.Pipeline) { p.Window.Spans = &spec.Spans{} })
	f("updates", false, func(p *spec.Pipeline) { p.Updates = spec.Updates{Every: time.Second, Topic: "u"} })
}

// Whatever ends the relaxation also frees a fetch that is already being held back, within one short turn.
func TestRelaxedTurns(t *testing.T) {
	f := func(what string, happens func(*pacer), want time.Duration) {
		t.Helper()
		synctest.Test(t, func(t *testing.T) {
			p := newPacer(func() bool { return true })
			if p.awaitTurn(-1); p.relaxed() || time.Since(p.began) > 0 {
				t.Errorf("%s: the pipeline is relaxed at its start", what)
			}
			p.sleepUntil(100 * relaxedTurns)
			began := time.Now()
			time.AfterFunc(fetchEvery*3/2, func() { happens(p) })
			p.awaitTurn(p.turn())
			if got := time.Since(began); got != want {
				t.Errorf("%s: the fetch waited %v, want %v", what, got, want)
			}
		})
	}
	f("nothing", func(*pacer) {}, 660*time.Millisecond)
	f("a backlog", (*pacer).hurry, 2*fetchEvery)
	f("a change", (*pacer).stir, 2*fetchEvery)
	f("results", func(p *pacer) { p.resultsWait.Store(true) }, 2*fetchEvery)
}
