// Package gctuning tunes Go's garbage collector for reading a backlog. The commands run, backfill and bench call
// MakeRoom, which watches the size of the heap and the frequency of collections, and keeps adjusting the GC percentage
// (GOGC).
//
// By default, Go collects garbage whenever the heap has doubled. A worker that reads a backlog has little live data but
// allocates fetch responses at hundreds of MB/s, so its heap doubles dozens of times per second. That is expensive,
// because each collection scans all live memory and slows down pointer writes while it runs. This package therefore
// lets a small heap grow further between collections.
//
// A large heap has the opposite problem, since doubling it takes gigabytes. If it consists mostly of numbers, which the
// collector does not have to scan, it is cheap to collect it more often.
//
// In a container with a memory limit, the package also derives Go's memory limit from that of the container, and gives
// the heap less room if necessary.
package gctuning

import (
	"context"
	"os"
	"runtime/debug"
	"runtime/metrics"
	"time"

	"github.com/KimMachineGun/automemlimit/memlimit"
)

// Room is the size, in bytes, to which a heap may grow if collections follow each
// other within a second. With less frequent collections it at most doubles. A heap
// with more than two thirds of Room in use may grow by half. A heap with more than
// Room in use may grow by a sixth of Room if it has hardly any pointers. The more
// a collection has to scan of it, the more it may grow, until it doubles as by default.
const Room = 136 << 20

const (
	often    = time.Second
	usual    = 100 // percent that the heap may grow by, the runtime's default
	least    = 50  // of a heap that fits its room
	tight    = 12  // of a larger heap
	tightest = 3   // of a large heap with hardly any pointers
	most     = 400
	step     = 10 // the percentage changes in steps
)

// perScannedByte is by how many bytes a large heap may grow for each further byte that a collection has to scan. That
// keeps the share of the CPU time that collections take about the same for all large heaps.
const perScannedByte = 4

// The intervals at which the tuner looks. The runtime applies the percentage to the
// memory in use after a collection, which may be several times what it was before.
// Until the tuner looks again, the heap may then grow too much. So the tuner looks
// often while the percentage is above the usual one. A cleanup would come too late:
// the runtime runs the cleanups of a collection only after the sweep, which busy
// processors delay. While collections are rare, as in a worker that keeps up, it looks
// seldom: to wake the process costs more than the look.
const (
	alert = 10 * time.Millisecond
	calm  = 50 * time.Millisecond
	quiet = 500 * time.Millisecond
)

// What the parts of a container's memory are for. The rest is for the program itself,
// and for what the system keeps for its connections.
const (
	ofContainer = 0.8 // Go's memory limit, as a part of the container's
	ofLimit     = 0.6 // the room of the heap, at most, as a part of Go's memory limit
	refresh     = time.Minute
)

// MakeRoom lets the heap use Room until ctx ends, or less if the memory of the control
// group is limited. It does nothing if GOMEMLIMIT is set in the environment, because the
// user has then chosen how much memory to use. If GOGC is set, only the limit is followed.
func MakeRoom(ctx context.Context) { MakeRoomWithin(ctx, Limit{}) }

// MakeRoomWithin is like MakeRoom, and treats a size in limit like the limit of a control group.
func MakeRoomWithin(ctx context.Context, limit Limit) { makeRoom(ctx, limit, Room) }

// auditRoom takes the place of Room in an audit. The indexes of a million results and their rows take a little more than twice
// Room, and collecting that heap tightly would cost a tenth of the CPU time.
const auditRoom = 160 << 20

// MakeAuditRoom is MakeRoom for aggrun audit.
func MakeAuditRoom(ctx context.Context) { makeRoom(ctx, Limit{}, auditRoom) }

func makeRoom(ctx context.Context, limit Limit, wanted float64) {
	if os.Getenv("GOMEMLIMIT") != "" {
		return
	}
	// The error says that there are no control groups, or that their files cannot be read.
	_, _ = memlimit.Set(memlimit.WithProvider(limit.ofProcess), memlimit.WithRatio(ofContainer), memlimit.WithRefreshInterval(ctx, refresh))
	if os.Getenv("GOGC") == "" {
		go tune(ctx, wanted)
	}
}

// room returns the size to which the heap may grow under Go's current memory limit.
func room(wanted float64) uint64 {
	return uint64(min(wanted, float64(debug.SetMemoryLimit(-1))*ofLimit))
}

func tune(ctx context.Context, wanted float64) {
	tick := time.NewTicker(calm)
	defer tick.Stop()
	defer debug.SetGCPercent(usual)
	t := tuner{set: usual, last: time.Now()}
	t.collections, _ = look()
	for {
		select {
		case <-ctx.Done():
			return
		case now := <-tick.C:
			collections, h := look()
			had := t.set
			if t.next(now, collections, h, room(wanted)); t.set != had {
				debug.SetGCPercent(t.set)
			}
			tick.Reset(t.interval(now))
		}
	}
}

// heap is the memory in use, bytes.
type heap struct {
	used    uint64 // the runtime applies the percentage to it
	scanned uint64 // what may hold pointers
}

// look returns the number of collections so far, and the memory in use.
func look() (collections uint64, h heap) {
	parts := []metrics.Sample{
		{Name: "/gc/cycles/total:gc-cycles"}, {Name: "/gc/scan/heap:bytes"},
		{Name: "/gc/heap/live:bytes"}, {Name: "/gc/scan/stack:bytes"}, {Name: "/gc/scan/globals:bytes"},
	}
	metrics.Read(parts)
	for _, p := range parts[2:] {
		h.used += p.Value.Uint64()
	}
	h.scanned = parts[1].Value.Uint64()
	return parts[0].Value.Uint64(), h
}

// tuner computes the percentage.
type tuner struct {
	collections uint64
	last        time.Time // when it last found collections, or started
	set         int
}

// next sets the percentage from the current measurements.
func (t *tuner) next(now time.Time, collections uint64, h heap, room uint64) {
	since := now.Sub(t.last)
	switch n := collections - t.collections; {
	case n > 0:
		t.collections, t.last = collections, now
		t.set = percent(h, room, since/time.Duration(n))
	case since >= often:
		t.set = min(t.set, usual)
	}
}

// percent returns by how much a heap may grow that has room to grow to so many
// bytes, and was last collected so long ago.
func percent(h heap, room uint64, since time.Duration) int {
	cheapToScan := room / 4 // The fetched records of any backlog take about this much.
	switch {
	case h.used > 2*room && h.scanned < cheapToScan:
		// A collection of such a heap costs no more than one of a small heap, so it can be collected often.
		return int(max(room/6/max(h.used/100, 1), tightest))
	case h.used > room:
		more := min(max(h.used/4, room/2), room/4*3)
		more = max(more, perScannedByte*(h.scanned-min(h.scanned, cheapToScan)))
		return int(min(max(more/max(h.used/100, 1), tight), usual))
	}
	fits := int(min(max((room-h.used)*100/max(h.used, 1), least), most)) / step * step
	if since >= often {
		return min(fits, usual)
	}
	return fits
}

// interval returns when to look again.
func (t *tuner) interval(now time.Time) time.Duration {
	switch {
	case t.set > usual:
		return alert
	case now.Sub(t.last) >= often:
		return quiet
	}
	return calm
}
