package memory

import (
	"context"
	"maps"
	"math"
	"runtime/debug"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// This file has the one budget of the process for bytes that it has read from Kafka, and has not applied or written yet.
//
// Each poll and each sample is a claim on the budget, and stops growing at its share. With a budget of 128 MiB, each of
// two claims may take 64 MiB, and each of 200 may take 650 KiB. A reader has two or three: the poll that it decodes, the
// next one, and what is still being applied. A batch cannot be divided, so claims can exceed their shares. If that fills
// the budget, the readers take turns.
//
// Nobody can be starved, and there is no deadlock. Small claims never wait, so a pipeline that keeps up is not delayed.
// A large one is admitted as soon as any room is left, however large it is. And a claim that has not been used for two
// seconds keeps nobody waiting, because its pipeline is waiting for something else. It still has its share.

const (
	largestBudget = 128 << 20
	// LargestShare is the most bytes that a share of ReadBudget can have.
	LargestShare = largestBudget / 2
	// SmallClaim is the size in bytes below which a claim is not counted, unless it is a successor. A share is never smaller.
	SmallClaim = 256 << 10
	// blocksFor is for how long after its last use a claim can keep others waiting.
	blocksFor = 2 * time.Second
	// forgottenAfter is when a claim counts as released, as those of a pipeline that has ended in the middle of a poll.
	forgottenAfter = time.Minute
	// awaitedFor is for how long a successor counts while nothing arrives for it. Its reader has then probably caught up.
	awaitedFor = 5 * time.Second
	// turnCheck is how often a claim that waits looks whether it is its turn.
	turnCheck = 2 * time.Millisecond
)

// Budget is a number of bytes that claims share. It is safe for concurrent use.
type Budget struct {
	size func() int64

	mu      sync.Mutex
	usedAt  map[*Claim]time.Time // the claims that count
	waiting []*Claim             // the oldest first
}

// ReadBudget is the budget of the process. It has a quarter of Go's memory limit, but at most 128 MiB.
var ReadBudget = NewBudget(func() int64 {
	return min(debug.SetMemoryLimit(-1)/4, largestBudget) // A negative argument only reads the limit.
})

// NewBudget returns a budget whose size in bytes may change.
func NewBudget(size func() int64) *Budget {
	return &Budget{size: size, usedAt: map[*Claim]time.Time{}}
}

// Claims returns how many claims share the budget.
func (b *Budget) Claims() int64 {
	b.mu.Lock()
	defer b.mu.Unlock()
	now := time.Now()
	maps.DeleteFunc(b.usedAt, func(c *Claim, at time.Time) bool {
		idle := now.Sub(at).Abs()
		return idle > forgottenAfter || idle > awaitedFor && c.Bytes() < SmallClaim
	})
	return int64(len(b.usedAt) + len(b.waiting))
}

// Share returns how many bytes a claim may have at present.
func (b *Budget) Share() int64 { return max(b.size()/max(b.Claims(), 2), SmallClaim) }

// HasWaiters reports whether a claim is waiting for its turn.
func (b *Budget) HasWaiters() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return len(b.waiting) > 0
}

// isFull reports whether the claims that have been used lately leave no room. The caller holds mu.
func (b *Budget) isFull() bool {
	now := time.Now()
	taken := int64(0)
	for c, at := range b.usedAt {
		if now.Sub(at).Abs() <= blocksFor {
			taken += c.Bytes()
		}
	}
	return taken >= b.size()
}

// Claim is a part of a budget. It is safe for concurrent use.
type Claim struct {
	budget  *Budget
	bytes   atomic.Int64
	hadTurn atomic.Bool
	isEarly bool         // it has counted from the start
	share   atomic.Int64 // the share when the claim was last counted; a small claim has no limit
}

// Claim returns a claim without any bytes.
func (b *Budget) Claim() *Claim {
	c := &Claim{budget: b}
	c.share.Store(math.MaxInt64)
	return c
}

// Successor returns the claim for the fetch after this one. If this one is large, the next counts at once, since an answer
// takes memory while it is still arriving. Otherwise a crowd that waits for slow brokers would look like a few readers.
func (c *Claim) Successor() *Claim {
	next := c.budget.Claim()
	if c.Bytes() >= SmallClaim {
		next.isEarly = true
		next.count()
	}
	return next
}

// Bytes returns the size of the claim.
func (c *Claim) Bytes() int64 { return c.bytes.Load() }

// Share returns how many bytes the claim may have. It changes only when the claim does.
func (c *Claim) Share() int64 { return c.share.Load() }

// IsFull reports whether the claim has reached its share.
func (c *Claim) IsFull() bool { return c.Bytes() >= c.Share() }

// Add notes bytes that are already in memory, so it never waits.
func (c *Claim) Add(n int64) {
	after := c.bytes.Add(n)
	if after/SmallClaim == (after-n)/SmallClaim {
		return // The lock is not worth a small batch.
	}
	c.count()
}

// count notes that the claim is in use, and renews its share.
func (c *Claim) count() {
	b := c.budget
	b.mu.Lock()
	if !slices.Contains(b.waiting, c) {
		b.usedAt[c] = time.Now()
	}
	b.mu.Unlock()
	c.share.Store(b.Share())
}

// AwaitTurn waits until the other claims leave room for this one, or until ctx ends. A claim waits only once.
func (c *Claim) AwaitTurn(ctx context.Context) {
	if c.hadTurn.Swap(true) || c.Bytes() < SmallClaim {
		return
	}
	b := c.budget
	b.mu.Lock()
	defer b.mu.Unlock()
	delete(b.usedAt, c) // Otherwise those who wait could fill the budget themselves.
	b.waiting = append(b.waiting, c)
	for ctx.Err() == nil && (b.waiting[0] != c || b.isFull()) {
		b.mu.Unlock()
		time.Sleep(turnCheck)
		b.mu.Lock()
	}
	b.waiting = slices.DeleteFunc(b.waiting, func(other *Claim) bool { return other == c })
	b.usedAt[c] = time.Now()
	c.hadTurn.Store(ctx.Err() == nil)
}

// Release gives the bytes back. It may be called more than once, and on nil.
func (c *Claim) Release() {
	if c == nil || c.Bytes() < SmallClaim && !c.isEarly {
		return // It has not been counted.
	}
	c.budget.mu.Lock()
	defer c.budget.mu.Unlock()
	delete(c.budget.usedAt, c)
}
