package memory

import (
	"context"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

const testBudget = 64 << 20

func newTestBudget() *Budget { return NewBudget(func() int64 { return testBudget }) }

// admitted returns a claim of some size, and how long it has waited for its turn.
func admitted(ctx context.Context, b *Budget, bytes int64) (*Claim, time.Duration) {
	c := b.Claim()
	c.Add(bytes)
	began := time.Now()
	c.AwaitTurn(ctx)
	return c, time.Since(began)
}

// Some batches are larger than what is left, and some than the whole budget. synctest fails the test at a deadlock.
func TestReadersTakeTurns(t *testing.T) {
	const readers, polls, largest = 40, 20, testBudget + testBudget/2
	synctest.Test(t, func(t *testing.T) {
		b := newTestBudget()
		var inUse atomic.Int64
		var wg sync.WaitGroup
		for seed := range uint64(readers) {
			wg.Go(func() {
				rng := rand.New(rand.NewPCG(seed, 1))
				for range polls {
					c, waited := admitted(t.Context(), b, SmallClaim+rng.Int64N(largest>>rng.IntN(8)))
					if now := inUse.Add(c.Bytes()); now > testBudget+SmallClaim+largest {
						t.Errorf("%d bytes are in use, which exceeds the budget by more than one batch", now)
					}
					if waited > readers*100*time.Millisecond {
						t.Errorf("a reader has waited %v, longer than all others need for one poll", waited)
					}
					time.Sleep(time.Duration(1+rng.IntN(90)) * time.Millisecond)
					inUse.Add(-c.Bytes())
					c.Release()
				}
			})
		}
		wg.Wait()
		if b.Claims() != 0 {
			t.Errorf("%d claims are left", b.Claims())
		}
	})
}

func TestStuckPipelineStarvesNobody(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newTestBudget()
		admitted(t.Context(), b, testBudget) // It is never released.
		if _, waited := admitted(t.Context(), b, SmallClaim-1); waited != 0 {
			t.Errorf("a small claim has waited %v", waited)
		}
		limited, cancel := context.WithTimeout(t.Context(), time.Second/10)
		defer cancel()
		if _, waited := admitted(limited, b, SmallClaim); waited > time.Second/5 {
			t.Errorf("a claim has waited %v, although its context has ended", waited)
		}
		if _, waited := admitted(t.Context(), b, SmallClaim); waited < time.Second || waited > blocksFor {
			t.Errorf("a large claim has waited %v, want nearly %v", waited, blocksFor)
		}
		time.Sleep(2 * forgottenAfter)
		if b.Share() != testBudget/2 {
			t.Errorf("a share has %d bytes long after the last claim", b.Share())
		}
	})
}

func TestClaimsShareTheBudget(t *testing.T) {
	b := newTestBudget()
	for range 15 {
		b.Claim().Add(SmallClaim)
	}
	c := b.Claim()
	for !c.IsFull() {
		c.Add(1 << 10)
	}
	if c.Bytes() != testBudget/16 {
		t.Errorf("one of 16 claims is full at %d bytes", c.Bytes())
	}
}

// A reader that waits for its broker has released one poll, and does not know the size of the next.
func TestReadersOfABacklogCountBetweenTheirPolls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newTestBudget()
		large, _ := admitted(t.Context(), b, SmallClaim)
		small := large.Successor()
		large.Successor() // Nothing arrives for this one.
		large.Release()
		if b.Claims() != 2 {
			t.Errorf("two readers with a backlog have %d claims", b.Claims())
		}
		small.Successor()
		small.Release()
		if b.Claims() != 1 {
			t.Errorf("one of them has had a small poll, and they have %d claims", b.Claims())
		}
		time.Sleep(2 * awaitedFor)
		if b.Claims() != 0 {
			t.Errorf("the topic of the other is quiet, and they have %d claims", b.Claims())
		}
	})
}
