package simulation

import "iter"

// clock is virtual time, ns. Events happen in the order of their times. Events of the
// same time happen in the order in which they were planned.
type clock struct {
	now    int64
	grain  int64 // if not 0, times are rounded to multiples of it, and short durations to 0, ns
	seq    uint64
	events []event // a heap
}

type event struct {
	at  int64
	seq uint64
	of  *thread // the thread whose sleep ends; nil: none
	*note
	do func()
}

// note describes an event, for where every choice is tried. If an event has no note and
// ends no thread's sleep, no process can tell whether it has happened yet.
type note struct {
	what  string
	of    *session
	holds any         // the content of the event
	moot  func() bool // reports that the event no longer has an effect; nil: it always has
	still func() bool // reports that no process could notice the event now; nil: one always could
}

func (e event) before(f event) bool { return e.at < f.at || e.at == f.at && e.seq < f.seq }

// at plans do for a time. If this time is past, do is next.
func (c *clock) at(t int64, do func()) { c.add(event{at: t, do: do}) }

func (c *clock) after(d int64, do func()) { c.at(c.now+d, do) }

// post plans an event with a note.
func (c *clock) post(d int64, n note, do func()) { c.add(event{at: c.now + d, note: &n, do: do}) }

func (c *clock) add(e event) {
	c.seq++
	e.at, e.seq = c.round(max(e.at, c.now)), c.seq
	c.events = append(c.events, e)
	h := c.events
	for i := len(h) - 1; i > 0; {
		up := (i - 1) / 2
		if !h[i].before(h[up]) {
			break
		}
		h[i], h[up] = h[up], h[i]
		i = up
	}
}

// round rounds a time to grains.
func (c *clock) round(t int64) int64 {
	switch {
	case c.grain == 0 || t%c.grain == 0:
		return t
	case t-c.now < 20*ms:
		return c.now
	}
	return t - t%c.grain + c.grain
}

// first removes and returns the next event. It returns false when there is none.
func (c *clock) first() (event, bool) {
	h := c.events
	if len(h) == 0 {
		return event{}, false
	}
	e, n := h[0], len(h)-1
	h[0], h[n] = h[n], event{}
	c.events = h[:n]
	c.sink()
	return e, true
}

// void reports that an event no longer has an effect.
func (e *event) void() bool { return e.note != nil && e.moot != nil && e.moot() }

// sink moves the first event of the heap down to its place.
func (c *clock) sink() {
	h := c.events
	for i := 0; ; {
		least := i
		for child := 2*i + 1; child <= 2*i+2 && child < len(h); child++ {
			if h[child].before(h[least]) {
				least = child
			}
		}
		if least == i {
			return
		}
		h[i], h[least] = h[least], h[i]
		i = least
	}
}

// thread is code that takes virtual time. It runs until it sleeps, and nothing else runs
// meanwhile.
type thread struct {
	clock  *clock
	next   func() (struct{}, bool)
	end    func()
	yield  func(struct{}) bool
	turn   int // counts sleeps; a wake that was planned for an earlier sleep is void
	killed bool
	where  uint64 // the place in the code where it sleeps, if time has a grain
}

// crash is the panic by which a process dies.
type crash struct{}

// start runs body from the next event on. If the thread is killed or ended during a
// sleep, body panics with crash.
func (t *thread) start(c *clock, body func()) {
	t.clock = c
	t.next, t.end = iter.Pull(func(yield func(struct{}) bool) {
		t.yield = yield
		body()
	})
	c.add(event{at: c.now, of: t, do: func() { t.next() }})
}

// sleep makes virtual time pass.
func (t *thread) sleep(d int64) {
	t.turn++
	turn := t.turn
	if t.clock.grain > 0 {
		t.where = stack(4)
	}
	t.clock.add(event{at: t.clock.now + d, of: t, do: func() {
		if t.turn == turn {
			t.next()
		}
	}})
	if !t.yield(struct{}{}) || t.killed {
		t.killed = false
		panic(crash{})
	}
}

// kill makes a sleeping thread die at once.
func (t *thread) kill() {
	t.killed = true
	t.turn++
	t.next()
}
