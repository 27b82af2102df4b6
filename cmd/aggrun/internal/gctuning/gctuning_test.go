package gctuning

import (
	"context"
	"math"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"testing"
	"time"
)

func TestPercent(t *testing.T) {
	for _, c := range []struct {
		used  uint64
		since time.Duration
		want  int
	}{
		{0, 0, 400},
		{1 << 20, time.Millisecond, 400},
		{Room / 4, time.Millisecond, 300},
		{Room / 16 * 7, time.Millisecond, 120}, // 128, in steps
		{Room / 2, time.Millisecond, 100},
		{Room / 4 * 3, time.Millisecond, 50},
		{Room, time.Millisecond, 50},
		{1 << 20, time.Second, 100}, // there are few collections, so no memory is taken
		{1 << 20, time.Hour, 100},
		{Room / 4 * 3, time.Hour, 50}, // a slow machine takes no more than a fast one
	} {
		if got := percent(heap{used: c.used}, Room, c.since); got != c.want {
			t.Errorf("%d bytes, %v: %d %%, want %d", c.used, c.since, got, c.want)
		}
	}
}

// A large heap is collected often, unless that is expensive.
func TestPercentOfLargeHeaps(t *testing.T) {
	for h, want := range map[heap]int{
		{Room + 1, 0}: 50, {2 * Room, 0}: 25, {4 * Room, 0}: 4, {4 * Room, Room / 4}: 18, {4 * Room, Room}: 75, {4 * Room, 2 * Room}: 100,
		{100 * Room, 0}: 3, {100 * Room, Room}: 12, {1 << 60, 1 << 60}: 100,
	} {
		if got := percent(h, Room, 0); got != want {
			t.Errorf("%+v: %d %%, want %d", h, got, want)
		}
	}
}

// In a small container the heap has less room, and with little memory in use it still
// grows by more than usual.
func TestRoomOfAContainer(t *testing.T) {
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(math.MaxInt64))
	for limit, want := range map[int64]uint64{math.MaxInt64: Room, 1 << 30: Room, 100 << 20: 60 << 20} {
		if debug.SetMemoryLimit(limit); room(Room) != want {
			t.Errorf("a limit of %d MiB leaves %d MiB, want %d", limit>>20, room(Room)>>20, want>>20)
		}
	}
	if got := percent(heap{used: 20 << 20}, 60<<20, 0); got != 200 {
		t.Errorf("20 of 60 MiB in use: %d %%", got)
	}
}

// TestNext checks the percentages that the tuner sets from one look to the next.
func TestNext(t *testing.T) {
	now := time.Unix(1, 0)
	tuner := tuner{set: usual, collections: 7, last: now.Add(-often)}
	for i, c := range []struct {
		pass        time.Duration
		collections uint64
		used        uint64
		want        int
	}{
		{calm, 7, 1 << 20, 100},
		{calm, 8, 1 << 20, 100}, // the first one after a long time
		{calm, 9, 1 << 20, 400},
		{alert, 9, 1 << 20, 400},
		{alert, 10, Room / 4, 300},
		{alert, 10, Room / 4, 300},
		{alert, 11, Room, 50}, // more memory is in use
		{calm, 13, Room / 4, 300},
		{often - alert, 13, Room / 4, 300},
		{alert, 13, Room / 4, 100}, // no collections for a while
		{calm, 14, Room / 4, 100},  // the first one after that
		{calm, 15, Room / 4, 300},
		{2 * often, 19, Room / 4, 300}, // a late look: there was a collection every half second
	} {
		now = now.Add(c.pass)
		if tuner.next(now, c.collections, heap{used: c.used}, Room); tuner.set != c.want {
			t.Errorf("look %d: %d %%, want %d", i, tuner.set, c.want)
		}
	}
}

// held is the memory that a test has in use.
var held []byte

func TestInterval(t *testing.T) {
	now := time.Now()
	f := func(set int, since, want time.Duration) {
		t.Helper()
		if got := (&tuner{set: set, last: now.Add(-since)}).interval(now); got != want {
			t.Errorf("at %d %%, %v after a collection: %v, want %v", set, since, got, want)
		}
	}
	f(most, 0, alert)
	f(usual, often/2, calm)
	f(usual, often, quiet)
}

// TestMakeRoom checks that the heap has room while collections follow each other,
// none while much memory is in use, room again after that, and none when ctx has
// ended.
func TestMakeRoom(t *testing.T) {
	t.Setenv("GOGC", "")
	t.Setenv("GOMEMLIMIT", "")
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	MakeRoom(ctx)
	until(t, "room", func(goal, used uint64) bool { return goal > 3*used })
	held = make([]byte, Room)
	until(t, "no room", func(goal, used uint64) bool { return used > Room && goal < 3*used })
	held = nil
	until(t, "room again", func(goal, used uint64) bool { return used < Room/8 && goal > 3*used })
	cancel()
	until(t, "no room at the end", func(goal, used uint64) bool { return used < Room/8 && goal < 3*used })
}

// until runs collections until the heap may grow as far as ok wants.
func until(t *testing.T, what string, ok func(goal, used uint64) bool) {
	t.Helper()
	goal := []metrics.Sample{{Name: "/gc/heap/goal:bytes"}}
	for end := time.Now().Add(time.Minute); time.Now().Before(end); time.Sleep(calm / 5) {
		runtime.GC()
		metrics.Read(goal)
		if _, h := look(); ok(goal[0].Value.Uint64(), max(h.used, 2<<20)) { // the runtime has a smallest heap
			return
		}
	}
	t.Fatalf("%s: never", what)
}

// TestEnvironment checks that MakeRoom does nothing if the environment sets the
// variables.
func TestEnvironment(t *testing.T) {
	const other = 150
	defer debug.SetGCPercent(debug.SetGCPercent(other))
	for name, value := range map[string]string{"GOGC": "150", "GOMEMLIMIT": "1GiB"} {
		t.Run(name, func(t *testing.T) {
			t.Setenv("GOGC", "")
			t.Setenv("GOMEMLIMIT", "")
			t.Setenv(name, value)
			ctx, cancel := context.WithCancel(context.Background())
			defer cancel()
			MakeRoom(ctx)
			for range 12 {
				runtime.GC()
				time.Sleep(calm)
			}
			if p := debug.SetGCPercent(other); p != other {
				t.Errorf("%d %%", p)
			}
		})
	}
}
