package engine

import (
	"testing"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
)

// When a commit is due depends on what waits, for how long, and whether the commit before it is
// complete.
func TestShouldCommit(t *testing.T) {
	const now, live, past = int64(1e18), int64(1e18 - 1e9), int64(1e17)
	for name, c := range map[string]struct {
		due    pending
		busy   bool
		waited int64 // ns; None
		since  int64 // since the last commit, ns
		want   bool
	}{
		"nothing waits":                     {pending{}, false, stream.None, 0.9e9, false},
		"offsets":                           {pending{}, false, stream.None, 1e9, true},
		"offsets, busy":                     {pending{}, true, stream.None, 9e9, false},
		"of a backlog":                      {pending{results: 9, shardsWithResults: 15, closedThrough: past}, false, 1e9, 1e9, true},
		"of a backlog, busy":                {pending{results: 9, shardsWithResults: 15, closedThrough: past}, true, 9e9, 9e9, false},
		"of a backlog, of 100 sinks":        {pending{results: 900, shardsWithResults: 100, closedThrough: past}, false, 7e9, 7e9, false},
		"of a backlog, of 100 sinks, later": {pending{results: 900, shardsWithResults: 100, closedThrough: past}, false, 7e9, 8e9, true},
		"live":                              {pending{results: 9, closedThrough: live}, false, 0.2e9, 0.2e9, true},
		"live, of 100 sinks":                {pending{results: 900, shardsWithResults: 100, closedThrough: live}, false, 0.2e9, 0.2e9, true},
		"live, busy":                        {pending{results: 9, closedThrough: live}, true, 9e9, 9e9, false},
		"letters, busy":                     {pending{deadLetters: 9, closedThrough: live}, true, 0.9e9, 0.9e9, false},
		"many":                              {pending{results: 2500, shardsWithResults: 1, closedThrough: past}, false, 0, 0, true},
		"many, busy":                        {pending{results: 4999, shardsWithResults: 1, closedThrough: past}, true, 0, 0, false},
		"most, busy":                        {pending{results: 5000, shardsWithResults: 1, closedThrough: past}, true, 0, 0, true},
		"much room":                         {pending{results: 1, states: 2048, shardsWithResults: 1, closedThrough: past}, false, 0, 0, true},
		"much room, busy":                   {pending{results: 1, states: 4095, shardsWithResults: 1, closedThrough: past}, true, 0, 0, false},
		"all room, busy":                    {pending{results: 1, states: 4096, shardsWithResults: 1, closedThrough: past}, true, 0, 0, true},
		"all room, of 100 sinks":            {pending{results: 1, states: 8192, shardsWithResults: 100, closedThrough: past}, false, 0, 0, true},
		"a beginning, busy":                 {pending{hasNewPartition: true}, true, stream.None, 0, true},
		"all is read, busy":                 {pending{allRead: true}, true, stream.None, 0, true},
	} {
		w := NewWorker(testkit.Compiled(t, nil), nil, false).firstSize()
		w.now, w.cadence.lastCommitAt, w.pending, w.brokerBusy, w.synced = now, now-c.since, c.due, c.busy, true
		w.store.Held = c.due.states
		if c.waited != stream.None {
			w.cadence.pendingSince = now - c.waited
		}
		if got := w.shouldCommit(); got != c.want {
			t.Errorf("%s: due %v, want %v", name, got, c.want)
		}
	}
}

// A relaxed client gets offsets alone less often. Results wait for liveDelay, but otherwise no longer than usual.
func TestShouldCommitWhileRelaxed(t *testing.T) {
	const now, live, past = int64(1e18), int64(1e18 - 1e9), int64(1e17)
	f := func(what string, due pending, waited, sinceCommit int64, want bool) {
		t.Helper()
		w := NewWorker(testkit.Compiled(t, nil), nil, false).firstSize()
		w.now, w.pending, w.relaxed, w.synced = now, due, true, true
		w.cadence.lastCommitAt, w.cadence.pendingSince = now-sinceCommit, now-waited
		if got := w.shouldCommit(); got != want {
			t.Errorf("%s: due %v, want %v", what, got, want)
		}
	}
	f("offsets", pending{}, 0, 6.9e9, false)
	f("offsets, later", pending{}, 0, 7e9, true)
	f("results of just now", pending{results: 9, closedThrough: live}, 0.1e9, 7e9, false)
	f("many results of just now", pending{results: 1e6, closedThrough: live}, 0.1e9, 7e9, false)
	f("live results", pending{results: 9, closedThrough: live}, 0.2e9, 0.2e9, true)
	f("results of old records", pending{results: 9, closedThrough: past}, 0.2e9, 1e9, true)
	f("dead letters", pending{deadLetters: 1, closedThrough: live}, 0.2e9, 0.2e9, true)
	f("a beginning", pending{hasNewPartition: true}, 0, 0, true)
}

// A commit is due if it frees enough values of exact quantiles. All group states count with the
// same share of them.
func TestSamplesTrigger(t *testing.T) {
	const most = int64(2400)
	for name, c := range map[string]struct {
		samples      int64
		held, states int // all group states, and those that the commit frees
		busy, want   bool
	}{
		"few":             {99, 10, 10, false, false},
		"enough":          {100, 10, 10, false, true},
		"enough, held on": {198, 10, 5, false, false},
		"a share":         {200, 10, 5, false, true},
		"few, busy":       {199, 10, 10, true, false},
		"enough, busy":    {200, 10, 10, true, true},
		"overfull, busy":  {1300, 10, 1, true, true},
		"nothing waits":   {1300, 10, 0, false, false},
	} {
		w := NewWorker(testkit.Compiled(t, nil), nil, false).firstSize()
		w.plan.MaxSamples, w.store.Samples, w.store.Held, w.brokerBusy = most, c.samples, c.held, c.busy
		w.pending = pending{results: c.states, states: c.states, shardsWithResults: 1}
		if got := w.freesEnoughSamples(); got != c.want {
			t.Errorf("%s: heavy %v, want %v", name, got, c.want)
		}
		if got := w.shouldCommit(); c.want && !got {
			t.Errorf("%s: not due", name)
		}
	}
}

// While transactions are completed in the background, the worker reads on. Commits of a backlog
// come once the last one is complete, and so do those of live results.
func TestReadingGoesOnWhileBusy(t *testing.T) {
	for name, c := range map[string]struct {
		live        bool
		lags, every int64 // ns
	}{
		"backlog":          {false, 3e9, 3e9},
		"live":             {true, 0.7e9, 1e9},
		"live, for long":   {true, 3e9, 3e9},
		"backlog, at once": {false, 0, 1e9},
	} {
		client := &slow{plan: testkit.Compiled(t, nil), lags: c.lags, now: 1e18}
		w := NewWorker(client.plan, client, false)
		for client.now < 1e18+60e9 {
			if c.live {
				client.next = client.now / 1e9
			}
			if err := w.Step(); err != nil {
				t.Fatal(err)
			}
		}
		want := 60e9 / c.every
		if n := int64(len(client.commits)); n < want-3 || n > want+3 || client.polls < 5900 {
			t.Errorf("%s: %d commits and %d polls in a minute, want about %d and 6,000", name, n, client.polls, want)
		}
	}
}

// A client is busy from its commit on, whatever the last poll said. What is left waits until it
// is no longer busy.
func TestCommitMakesBusy(t *testing.T) {
	client := &slow{plan: testkit.Compiled(t, nil), now: 1e18}
	w := NewWorker(client.plan, client, false)
	for len(client.commits) == 0 {
		if w.brokerBusy {
			t.Fatal("busy before a commit")
		}
		if err := w.Step(); err != nil {
			t.Fatal(err)
		}
	}
	if !w.brokerBusy {
		t.Error("not busy after a commit")
	}
}
