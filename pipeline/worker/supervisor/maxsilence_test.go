package supervisor_test

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/aggrun/aggrun/internal/report/problems"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/kafka"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/aggrun/aggrun/pipeline/worker/member"
	"github.com/aggrun/aggrun/pipeline/worker/monitor"
	"github.com/aggrun/aggrun/spec"
)

// watchedWorker is a worker that runs in virtual time until its test ends.
type watchedWorker struct {
	*world.World
	monitor *monitor.Monitor
	board   *atomic.Pointer[problems.Board] // is set once the worker has joined its group
}

// startWatched runs a spec whose source has some further settings.
func startWatched(w *world.World, settings string) watchedWorker {
	plan := testkit.Parsed(w.T, `pipelines: {p: {source: {topics: "dome*", format: json, fields: x`+settings+`}, window: 1m, idle: off, operations: sum}}`)
	cfg := program.Config(w, "w")
	cfg.Timing = member.Timing{}
	var board atomic.Pointer[problems.Board]
	cfg.Between = func(c engine.Client) engine.Client {
		board.Store(c.(*member.Membership).Problems)
		return c
	}
	ctx, cancel := context.WithCancel(w.T.Context())
	var running sync.WaitGroup
	running.Go(func() {
		if _, err := kafka.Run(ctx, cfg, []*planner.Plan{plan}); err != nil {
			w.T.Error(err)
		}
	})
	w.T.Cleanup(func() {
		cancel()
		running.Wait()
	})
	return watchedWorker{w, cfg.Monitor, &board}
}

// send writes a record to partition 0 of each topic every two seconds, dated age ago.
func (w watchedWorker) send(d, age time.Duration, topics ...string) {
	for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(2 * time.Second) {
		for _, topic := range topics {
			w.PutTexts(topic, 0, time.Now().Add(-age), `{"x":1}`)
		}
	}
}

// shows checks all problems and notes, each of which is a line.
func (w watchedWorker) shows(want string) {
	w.T.Helper()
	is, got := w.monitor.Pipelines()[0], ""
	for _, p := range slices.Concat(is.Problems, is.Notes) {
		got += fmt.Sprintf("%s %s of %d: %s\n", p.Severity, p.Code, p.Count, p.First().Text())
	}
	if !regexp.MustCompile("^" + want + "\n?$").MatchString(got) {
		w.T.Errorf("got  %s\nwant %s", got, want)
	}
}

// The virtual clock begins at midnight on 1 June 2026.
func TestMaxSilence(t *testing.T) {
	const limit = ", max_silence: 5m"
	topics := map[string]int32{"dome": 2, "dome2": 1}
	t.Run("one of two topics stops", world.Virtually(func(t *testing.T) {
		w := startWatched(world.New(t, 1, topics), limit)
		w.send(3*time.Minute, 0, "dome", "dome2")
		w.send(290*time.Second, 0, "dome2")
		w.shows("")
		w.send(30*time.Second, 0, "dome2")
		w.shows(`error topic-silent of 1: Topic dome has received no records since 2026-06-01T00:0[23]:..Z or earlier, and max_silence allows 5m\..*`)
		w.send(10*time.Second, 0, "dome", "dome2")
		w.shows("")
	}))
	t.Run("it died before the start", world.Virtually(func(t *testing.T) {
		stale := world.New(t, 1, topics)
		stale.PutTexts("dome", 1, time.Now(), `{"x":1}`)
		time.Sleep(time.Hour)
		w := startWatched(stale, limit)
		time.Sleep(80 * time.Second)
		w.shows(`error topic-silent of 1: Topic dome has received no records since 2026-06-01T00:00:00Z.*`)
		time.Sleep(4 * time.Minute) // The other topic has never had a record.
		w.shows(`error topic-silent of 2: .*`)
	}))
	t.Run("its timestamps are old", world.Virtually(func(t *testing.T) {
		stale := world.New(t, 1, map[string]int32{"dome": 1})
		time.Sleep(time.Hour)
		stale.PutTexts("dome", 0, time.Now().Add(-time.Hour), `{"x":1}`)
		w := startWatched(stale, limit)
		for range 10 {
			time.Sleep(40 * time.Second)
			w.shows("")
			w.send(time.Second, time.Hour, "dome")
		}
	}))
	t.Run("without the setting", world.Virtually(func(t *testing.T) {
		w := startWatched(world.New(t, 1, topics), "")
		w.send(3*time.Minute, 0, "dome", "dome2")
		w.shows("")
		w.send(10*time.Minute, 0, "dome2")
		w.shows(`note topic-silent of 1: Topic dome was busy, but has received no records since 2026-06-01T00:02:5.Z\. .* write .*max_silence: 5m.*`)
		w.send(4*time.Second, 0, "dome", "dome2")
		w.shows("")
	}))
}

func TestRejectedReloadIsAProblem(t *testing.T) {
	world.Virtually(func(t *testing.T) {
		w := startWatched(world.New(t, 1, map[string]int32{"dome": 1}), "")
		w.send(10*time.Second, 0, "dome")
		price := spec.Error{Pos: spec.Position{File: "prices.csv", Line: 3}, Msg: `found "3,5", but expected a number`}
		w.monitor.NoteReload(errors.Join(spec.Errors{price}, errors.New("something else")))
		w.board.Load().Restart(program.Config(w.World, "w").Log) // This happens when a pipeline is short of memory.
		time.Sleep(10 * time.Minute)
		w.shows(`error reload-rejected of 2: The reload at 2026-06-01T00:00:10Z was rejected, .*prices.csv:3.*"3,5".*`)
		w.monitor.NoteReload(nil)
		w.shows("")
	})(t)
}

func TestShareOfLossesIsNotKeptAfterTheyEnd(t *testing.T) {
	world.Virtually(func(t *testing.T) {
		w := startWatched(world.New(t, 1, map[string]int32{"dome": 1}), "")
		w.send(10*time.Second, 0, "dome")
		w.PutTexts("dome", 0, time.Now(), slices.Repeat([]string{"bad"}, 20)...)
		w.send(10*time.Second, 0, "dome")
		w.shows(`error bad-records of 1: 20 records .* This affects \d+% of the topic's recent records\..*`)
		w.send(2*time.Minute, 0, "dome")
		w.shows(`error bad-records of 1: 20 records [^%]* This last happened at 2026-06-01T00:00:1.Z\. For example[^%]*`)
	})(t)
}
