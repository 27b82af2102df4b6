package member

import (
	"slices"
	"sync"
	"unsafe"

	"github.com/twmb/franz-go/pkg/kgo"
)

// recordPool lets kgo reuse the memory of records that were applied. They are most of
// what a membership would leave to the garbage collector. It implements kgo.PoolRecords,
// for several clients at once. kgo would take memory back record by record
// (kgo.Record.Recycle), at half of what decoding costs. Here the memory of a poll comes
// back as a whole.
//
// Batches are carved from slabs, one after the other, so a small batch costs little
// more than a large one. A slab counts the records that were carved and those that came
// back. Nothing of it is given out again before the two counts are equal. That is the
// invariant: a record that kgo or the worker may still hold, or that was dropped, is
// never used again. It requires that others give a record back at most once, and do not
// use it afterwards. If nothing happens to a slab for long, as when a record of it was
// dropped, the pool gives it up, and it belongs to the garbage collector.
type recordPool struct {
	mu           sync.Mutex
	slabs        []*slab // all but those that were given up
	current      *slab   // the slab from which batches are carved; nil: none
	out          int     // records that were carved and have not come back, of slabs
	period       period
	previousPeak int // the most records that were out at once in the period before
}

// period is a span in which the memory that was out at its beginning has time to come
// back. It is measured by how much comes back.
type period struct {
	number     int
	polls      int // polls that came back in it
	outAtStart int // records that were out at its beginning
	returned   int // records that came back in it
	peak       int // records that were out at once
}

const (
	maxSlabRecords = 4096 // records of a slab, unless one batch has more
	minSlabRecords = 64   // for a membership that reads little
	slabFit        = 4    // a slab this many times larger than needed is too large
	slabSpare      = 32   // a new slab is 1/32 larger than needed: full batches differ a little in size
	minPeriodPolls = 8    // the fewest polls of a period
	maxPeriodPolls = 64   // the most polls of a period: then dropped records are no longer waited for
)

// GetRecords implements kgo.PoolRecords.
func (p *recordPool) GetRecords(n int) []kgo.Record {
	if n == 0 {
		return nil
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	s := p.current
	if s == nil || s.room() < n {
		if s = p.freeSlab(n); p.current == nil || p.current.room() < s.room()-n {
			p.current = s
		}
	}
	p.out += n
	p.period.peak = max(p.period.peak, p.out)
	s.touched = p.period.number
	return s.carve(n)
}

// freeSlab returns a free slab with room for n records, and for as many as are likely to be
// out together with them.
func (p *recordPool) freeSlab(n int) *slab {
	n = max(n, minSlabRecords, min(maxSlabRecords, max(p.previousPeak, p.period.peak)))
	for _, s := range p.slabs {
		if s.carved == 0 && len(s.records) >= n && len(s.records) <= slabFit*n {
			return s
		}
	}
	s := &slab{records: make([]kgo.Record, n+n/slabSpare)}
	p.slabs = append(p.slabs, s)
	return s
}

// PutRecords implements kgo.PoolRecords. It takes back records of which kgo kept none.
func (p *recordPool) PutRecords(records []kgo.Record) {
	p.mu.Lock()
	var whole []*slab
	if s, _ := p.find(&records[0], nil); s != nil && p.takeBack(s, len(records)) {
		whole = append(whole, s)
	}
	p.mu.Unlock()
	p.clearSlabs(whole)
}

// release takes back the memory of what one poll brought, once all of its chunks have come
// back.
func (p *recordPool) release(of *pollResult) {
	if of.references.Add(-1) == 0 {
		p.put(of.fetches)
	}
}

// put takes back the memory of what one poll brought. None of it may be in use.
func (p *recordPool) put(fetches kgo.Fetches) {
	var whole []*slab
	var s *slab
	p.mu.Lock()
	fetches.EachPartition(func(f kgo.FetchTopicPartition) {
		for i := 0; i < len(f.Records); {
			var at int
			if s, at = p.find(f.Records[i], s); s == nil {
				i++ // of a slab that was given up, or not of a slab
				continue
			}
			n := s.runLength(at, f.Records[i:])
			if i += n; p.takeBack(s, n) {
				whole = append(whole, s)
			}
		}
	})
	p.countPoll()
	p.mu.Unlock()
	p.clearSlabs(whole)
}

// find returns the slab of a record and the record's place in it, or nil if there is
// none. Neighbours are mostly in one slab, so it looks at likely first.
func (p *recordPool) find(r *kgo.Record, likely *slab) (*slab, int) {
	if likely != nil {
		if at, ok := likely.index(r); ok {
			return likely, at
		}
	}
	for _, s := range p.slabs {
		if at, ok := s.index(r); ok {
			return s, at
		}
	}
	return nil, 0
}

// takeBack takes back n records of s. It reports, once, that s came back as a whole. Then
// the caller has to clear s, and nobody else uses it meanwhile.
func (p *recordPool) takeBack(s *slab, n int) bool {
	p.out -= n
	p.period.returned += n
	s.returned += n
	s.touched = p.period.number
	if s.returned < s.carved {
		return false
	}
	if p.current == s {
		p.current = nil
	}
	return true
}

// clearSlabs makes slabs free that came back as a whole. Until then, their records hold on
// to what was fetched, mostly together with other records of the same fetch that are
// still used. Clearing each run when it comes back is no faster, and kgo would wait for
// it: clearing takes longer than everything else here.
func (p *recordPool) clearSlabs(whole []*slab) {
	if len(whole) == 0 {
		return
	}
	for _, s := range whole {
		clear(s.records[:s.carved])
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, s := range whole {
		s.carved, s.returned = 0, 0
	}
}

// countPoll counts a poll. At the end of a period it gives up all slabs to which nothing
// happened in this period and the one before. In the first of the two, everything that
// was out had time to come back, and a membership that reads as much as before would have
// used the free slabs. The end of a period depends on what came back, and not on polls
// alone, since one of two clients may poll a lot more often than the other.
func (p *recordPool) countPoll() {
	if p.period.polls++; p.period.polls < minPeriodPolls || p.period.returned < p.period.outAtStart && p.period.polls < maxPeriodPolls {
		return
	}
	old := func(s *slab) bool { return s.touched < p.period.number-1 }
	p.slabs = slices.DeleteFunc(p.slabs, old)
	p.current, p.out = nil, 0 // a slab from which something was dropped must not last for long
	for _, s := range p.slabs {
		p.out += s.carved - s.returned
	}
	p.previousPeak, p.period = p.period.peak, period{number: p.period.number + 1, outAtStart: p.out, peak: p.out}
}

// slab is memory for records. The first used records were carved, and back of these
// came back.
type slab struct {
	records          []kgo.Record
	carved, returned int
	touched          int // the period in which records were last carved or came back
}

func (s *slab) room() int { return len(s.records) - s.carved }

// carve returns n records. Their capacity is no larger, since kgo gives back as much as
// the capacity.
func (s *slab) carve(n int) []kgo.Record {
	from := s.carved
	s.carved += n
	return s.records[from:s.carved:s.carved]
}

// index returns where in the slab a record lies. The address only gives the place where
// the record would have to be, and a comparison decides. No pointer is made from an
// address.
func (s *slab) index(r *kgo.Record) (int, bool) {
	at := (uintptr(unsafe.Pointer(r)) - uintptr(unsafe.Pointer(&s.records[0]))) / unsafe.Sizeof(*r)
	if at >= uintptr(s.carved) || &s.records[at] != r {
		return 0, false
	}
	return int(at), true
}

// runLength returns how many of the records lie in a row in the slab, from at on.
func (s *slab) runLength(at int, records []*kgo.Record) int {
	carved := s.records[at:s.carved]
	n := min(len(carved), len(records))
	for i, r := range records[:n] {
		if r != &carved[i] {
			return i
		}
	}
	return n
}
