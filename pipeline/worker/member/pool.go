package member

import (
	"slices"
	"sync"
	"unsafe"

	"github.com/aggrun/aggrun/pipeline/broker/batchbuffers"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file lets kgo reuse the memory of the kgo.Record structs that it has fetched, once they have been applied. They
// are most of what a membership would otherwise leave to the garbage collector. kgo can take them back one by one
// (Record.Recycle), but that costs half as much as decoding them. Here all records of a poll come back at once.
//
// A slab is an array of records. kgo asks for the records of one batch at a time, and the batches are carved from a slab
// one after the other, so a small batch costs hardly more for each record than a large one. The slab counts how many
// records were carved, and how many were returned. A record is "out" between the two.
//
// The invariant is that nothing of a slab is handed out again until the two counts are equal. So a record that kgo or
// the worker may still hold is never reused. This requires that a record is returned at most once, and is not used
// afterwards. For example:
//
//  1. kgo gets batches of 40 and 500 records from one slab, which has then carved 540.
//  2. The poll with the first batch comes back. 40 are returned, and they stay unused for now.
//  3. The poll with the second batch comes back. All 540 are returned, so the slab is cleared and is free again.
//
// kgo also drops records without returning them, such as those of a batch that lie before the offset to be read. Their
// slab never becomes free. So the pool gives up any slab to which nothing has happened for a while, and leaves it to the
// garbage collector. That also frees the slabs that only a burst of records needed.

// recordPool implements kgo.PoolRecords for the clients of all readers of a membership. kgo's goroutines get records
// from it. The readers return them, and so does the worker when the membership becomes idle.
type recordPool struct {
	buffers batchbuffers.Pool // the bytes of the records that were compressed (poolbytes.go)

	mu       sync.Mutex // guards the following fields, and the counts of the slabs
	slabs    []*slab    // all slabs, free or not, except those that were given up
	current  *slab      // the slab from which the next batch is carved if it fits, or nil
	out      int        // how many records of the slabs are out
	period   period     // the current period
	pollSize int        // how many records the last poll that came back has had
}

// period is the pool's unit of time. It is long enough for the records that were out at its start to come back, and is
// measured by what comes back, not by the clock.
type period struct {
	number     int // counts the periods from 0
	polls      int // how many polls have come back in this period
	outAtStart int // how many records were out when it began
	returned   int // how many records have come back in it
}

const (
	maxSlabRecords = 4096 // the size that a slab needs at most, unless one batch has more records
	minSlabRecords = 64   // the size of a slab for a membership that reads little
	slabFit        = 4    // a free slab is not used if it is more than this many times as large as needed
	slabSpare      = 32   // a new slab is 1/32 larger than needed, since full batches differ a little in size
	minPeriodPolls = 8    // a period has at least this many polls
	maxPeriodPolls = 64   // and at most this many, after which we no longer wait for records that were dropped
)

// GetRecords implements kgo.PoolRecords. It returns n zeroed records for one batch.
func (p *recordPool) GetRecords(n int) []kgo.Record {
	if n == 0 {
		return nil
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	s := p.current
	if s == nil || s.room() < n {
		s = p.freeSlab(n)
		// The next batch is carved from whichever of the two slabs has more room after this one.
		roomLeft := s.room() - n
		if p.current == nil || p.current.room() < roomLeft {
			p.current = s
		}
	}
	p.out += n
	s.touched = p.period.number
	return s.carve(n)
}

// freeSlab returns a free or new slab with room for n records, and for as many as are likely to be polled together with
// them. The caller holds the lock.
func (p *recordPool) freeSlab(n int) *slab {
	// A single record that is out holds up its whole slab, and maxSlabRecords limits how much memory that is.
	size := max(n, minSlabRecords, min(maxSlabRecords, p.pollSize))
	for _, s := range p.slabs {
		// A slab that is much too large is left alone, so that it is given up when little is read.
		if s.carved == 0 && len(s.records) >= size && len(s.records) <= slabFit*size {
			return s
		}
	}
	s := &slab{records: make([]kgo.Record, size+size/slabSpare)}
	p.slabs = append(p.slabs, s)
	return s
}

// PutRecords implements kgo.PoolRecords. Since we never call Record.Recycle, kgo calls it only for a batch of which it
// has kept no record, such as one of an aborted transaction. The slice is never empty.
func (p *recordPool) PutRecords(records []kgo.Record) {
	p.mu.Lock()
	var allReturned []*slab
	s, _ := p.find(&records[0], nil)
	if s != nil {
		noneOut := p.takeBack(s, len(records))
		if noneOut {
			allReturned = append(allReturned, s)
		}
	}
	p.mu.Unlock()
	p.clearSlabs(allReturned)
}

// release gives up one reference to a poll. Each chunk of decoded rows holds one, and so does the reader while it
// decodes. When the last one is gone, the poll's records are taken back.
func (p *recordPool) release(poll *pollResult) {
	remaining := poll.references.Add(-1)
	if remaining == 0 {
		p.put(poll.fetches)
		poll.claim.Release()
	}
}

// put takes back all records that one poll has brought. None of them may be in use any more.
func (p *recordPool) put(fetches kgo.Fetches) {
	var allReturned []*slab
	var s *slab // the slab of the previous record, which most likely has the next one too
	p.mu.Lock()
	fetches.EachPartition(func(f kgo.FetchTopicPartition) {
		for i := 0; i < len(f.Records); {
			var index int
			s, index = p.find(f.Records[i], s)
			if s == nil { // The record's slab was given up, or kgo did not get the record from this pool.
				p.buffers.GiveUp(someBytes(f.Records[i]))
				*f.Records[i] = kgo.Record{} // Any pointer to its slab that is left would keep its bytes alive.
				i++
				continue
			}
			n := s.runLength(index, f.Records[i:])
			i += n
			noneOut := p.takeBack(s, n)
			if noneOut {
				allReturned = append(allReturned, s)
			}
		}
	})
	p.current = nil // A slab that served many polls would keep the bytes of all of them alive.
	p.pollSize = fetches.NumRecords()
	p.countPoll()
	p.mu.Unlock()
	p.clearSlabs(allReturned)
}

// find returns the slab of a record and the record's index in it, or nil if it is in none of the pool's slabs. It looks
// at likely first, which may be nil. The caller holds the lock.
func (p *recordPool) find(r *kgo.Record, likely *slab) (*slab, int) {
	if likely != nil {
		if index, ok := likely.index(r); ok {
			return likely, index
		}
	}
	for _, s := range p.slabs {
		if index, ok := s.index(r); ok {
			return s, index
		}
	}
	return nil, 0
}

// takeBack counts n records of s as returned, and reports whether they were the last ones that were out. In that case
// the caller, who holds the lock, has to pass s to clearSlabs after unlocking.
func (p *recordPool) takeBack(s *slab, n int) (noneOut bool) {
	p.out -= n
	p.period.returned += n
	s.returned += n
	s.touched = p.period.number
	if s.returned < s.carved {
		return false
	}
	if p.current == s {
		p.current = nil // Nothing may be carved from the slab while it is being cleared.
	}
	return true
}

// clearSlabs zeroes slabs whose records have all been returned, and makes them free. The caller does not hold the lock.
//
// Zeroing takes longer than everything else here, so it is done without the lock, for which kgo would have to wait.
// Nobody else can use such a slab meanwhile. It is not the current one, freeSlab passes over it until its count of
// carved records is reset, and none of its records is out and could be returned.
//
// Until a slab is cleared, its returned records still point to the bytes that were fetched. That costs little, since
// other records of the same fetch mostly need those bytes anyway. Clearing each run as it comes back is no faster.
func (p *recordPool) clearSlabs(allReturned []*slab) {
	if len(allReturned) == 0 {
		return
	}
	for _, s := range allReturned {
		p.returnBytes(s)
		clear(s.records[:s.carved])
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, s := range allReturned {
		s.carved = 0
		s.returned = 0
		s.batchEnds = s.batchEnds[:0]
	}
}

// countPoll counts a poll that has come back, and ends the period if it is over. The caller holds the lock.
//
// At the end of a period, it gives up the slabs to which nothing has happened in this period and the one before. In the
// first of the two, all records that were out had time to come back. In the second, a membership that reads as much as
// before would have used the free slabs.
func (p *recordPool) countPoll() {
	p.period.polls++
	// The number of polls alone is no measure, because one of two clients may poll far more often than the other.
	awaitsRecords := p.period.returned < p.period.outAtStart && p.period.polls < maxPeriodPolls
	if p.period.polls < minPeriodPolls || awaitsRecords {
		return
	}

	p.giveUpSlabs(func(s *slab) bool { return s.touched < p.period.number-1 })
	p.buffers.EndPeriod()
	p.period = period{number: p.period.number + 1, outAtStart: p.out}
}

// giveUpBytes leaves all fetched bytes to the garbage collector. That includes the slabs that are not free, since a
// record that kgo has dropped keeps a whole buffer alive. It is for an idle membership, whose period never ends.
func (p *recordPool) giveUpBytes() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.giveUpSlabs(func(s *slab) bool { return s.returned < s.carved })
	p.buffers.GiveUpAll()
}

// giveUpSlabs leaves some slabs to the garbage collector. The caller holds the lock.
func (p *recordPool) giveUpSlabs(isUnwanted func(*slab) bool) {
	p.slabs = slices.DeleteFunc(p.slabs, isUnwanted)
	// A record of the current slab may have been dropped. As long as we carved from that slab, it would not become stale.
	p.current = nil
	p.out = 0
	for _, s := range p.slabs {
		p.out += s.carved - s.returned
	}
}

// slab is memory for records. It is free if carved is 0.
type slab struct {
	records  []kgo.Record
	carved   int // records[:carved] have been handed out
	returned int // how many of those have come back, in any order
	touched  int // the number of the last period in which records were carved or returned
	// batchEnds has, for each batch that was carved, the index after its last record.
	batchEnds []int
}

// room returns how many more records can be carved.
func (s *slab) room() int { return len(s.records) - s.carved }

// carve hands out the next n records. The slice has no spare capacity, because kgo zeroes and returns a slice up to its
// capacity, which would include the records of the next batch.
func (s *slab) carve(n int) []kgo.Record {
	from := s.carved
	s.carved += n
	s.batchEnds = append(s.batchEnds, s.carved)
	return s.records[from:s.carved:s.carved]
}

// index returns the index of a record among the carved ones, and false if it is not one of them.
//
// The addresses only give the index that the record would have, and a comparison of pointers decides. No pointer is
// made from an address, so this use of unsafe is safe. For a record that lies before the slab in memory, the unsigned
// subtraction wraps around, and gives an index that is too large.
func (s *slab) index(r *kgo.Record) (int, bool) {
	i := (uintptr(unsafe.Pointer(r)) - uintptr(unsafe.Pointer(&s.records[0]))) / unsafe.Sizeof(*r)
	if i >= uintptr(s.carved) || &s.records[i] != r {
		return 0, false
	}
	return int(i), true
}

// runLength returns how many of the first records lie in the slab one after the other, beginning at the given index.
// Such a run can be taken back without looking up each of its records.
func (s *slab) runLength(index int, records []*kgo.Record) int {
	carved := s.records[index:s.carved]
	n := min(len(carved), len(records))
	for i, r := range records[:n] {
		if r != &carved[i] {
			return i
		}
	}
	return n
}
